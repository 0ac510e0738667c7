//! The laboratory's pure part: what runs without a socket or a clock, and has to be fast.
//!
//! - [`numbered`] is the traffic of a virtual switch, whose answers can be counted.
//! - [`sim`] runs whole clusters in virtual time, with faults, from a seed.
//! - [`model`] visits every state of small hand-overs.
//! - [`crashes`] does the same for crashes of owners whose standbys keep copies.
//! - [`flood`] is the path of a packet-in by itself.
//! - [`seeded`] is chance that a seed replays.

mod answering;
pub mod crashes;
mod fixtures;
pub mod flood;
pub mod model;
mod shared;
pub mod sim;
mod stubs;

pub use vswitch::{seeded, traffic as numbered};
