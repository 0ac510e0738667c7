//! Benchmarks: hand-overs, packet-in rates, floods, and clusters with many switches.

pub mod environment;
pub mod fleet;
pub mod flood;
pub mod handover;
pub mod load;
pub mod rivals;

pub use baton_lab::stats;
