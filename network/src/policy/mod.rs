//! Rules for traffic: VLANs, connections between hosts, the choice among equal paths, and rate limits.

pub mod connection;
pub(crate) mod ecmp;
pub(crate) mod token_bucket;
pub(crate) mod vlans;
