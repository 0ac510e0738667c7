//! Baton's testbed: one [`harness`] of real processes and virtual switches, and the [`faults`] and benchmarks on it.
//! The simulator and the model checker need no sockets or clocks, and are in `worlds`.

pub mod bench;
pub mod faults;
pub mod harness;
pub mod verbs;
