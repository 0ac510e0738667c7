//! The channel, JSON and the notation of `ovs-ofctl`. Tests that count allocations are in `wire`.
#![allow(clippy::unwrap_used)]

mod channel;
#[cfg(feature = "serde")]
mod json;
mod ofctl;
