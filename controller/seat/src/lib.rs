//! All that one node decides at one switch, without sockets, a clock, randomness or logging.
//!
//! - [`Seat`] takes the messages of the switch and of other nodes, and acts through [`Io`]. Its parts are in `seat/`.
//! - [`stream`] keeps the packet-ins that wait, and the copies that a standby replays after a crash.
//! - [`apps`] has the chain of users' applications, their replicated state and their agenda.
//! - [`reconcile`] compares the role seen at the switch with the log, and repairs it.

/// Tells a test that its run has reached a rare case (`docs/testing.md`). A release build leaves
/// out the mark and its condition.
macro_rules! mark {
    ($case:ident $(, $condition:expr)?) => {
        if cfg!(debug_assertions) $(&& $condition)? {
            cov_mark::hit!($case);
        }
    };
}

pub mod apps;
pub mod reconcile;
mod seat;
pub mod stream;

pub use seat::*;
