//! A cluster on this machine, with a network of virtual switches: what `baton lab` starts.
//!
//! ```text
//!   node 1   node 2   node 3        processes, as `baton run` starts them
//!      \        |        /
//!       each switch knows all
//!   ┌─ s1 ──── s2 ──── s3 ─┐        a ring or another topology in this process, with two hosts at each switch
//!   └──────────────────────┘
//! ```

mod fabric;
mod frames;
mod nodes;
mod wires;

pub(crate) use fabric::ArpStats;
pub(crate) use nodes::{Lab, LabError, MAX_NODES, PORTS_APART, Plan};
