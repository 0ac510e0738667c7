//! Whole clusters, tested through the public interface.
#![allow(clippy::unwrap_used, reason = "a test that cannot go on panics")]

mod damage;
mod divergence;
mod harness;
mod kill;
mod lease;
mod progress;
mod replication;
mod timing;
