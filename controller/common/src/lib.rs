//! What the sessions and the tasks of a node have in common.
//!
//! Programs use these modules through `baton-node`. An item that is hidden from this documentation, or that `baton-node` does
//! not export, is only for that crate and `baton-sessions`, and may change in any release.

pub mod alarms;
pub mod audit;
pub mod clock;
pub mod config;
pub mod feed;
pub mod health;
pub mod log;
pub mod log_target;
pub mod memory;
pub mod metrics;
pub mod registry;
pub mod transport;
