//! The hand-over of a switch from one controller to another.
//!
//! Everything here is pure: no sockets, no clock, no randomness, no logging. The same code runs behind
//! real sockets, in a seeded simulator and under a model checker. It knows nothing of forwarding or applications.
//!
//! - [`protocol`] holds the hand-over protocols as tables; [`engine`] runs any of them for one party, also in a race.
//! - [`gate`] decides what becomes of a packet-in meanwhile: processed, buffered, shadowed or discarded.
//! - [`delivery`] has the markers and checkpoints that name a place among the packet-ins.
//! - [`link`] numbers the messages between the parties.
//! - A [`Migration`] is the record of one hand-over in the log, and its [`report`] says where the time went.

/// Tells a test that its run has reached a rare case (`docs/testing.md`). A release build leaves
/// out the mark and its condition.
macro_rules! mark {
    ($case:ident $(, $condition:expr)?) => {
        if cfg!(debug_assertions) $(&& $condition)? {
            cov_mark::hit!($case);
        }
    };
}

pub mod delivery;
pub mod engine;
pub mod gate;
mod id;
pub mod link;
pub mod protocol;
mod record;
pub mod report;
mod token;

pub use id::MigrationId;
pub use names::NodeId;
pub use protocol::{Protocol, UnknownName};
pub use record::{AbortReason, Migration, MoveRequest, Rule, State};
pub use token::Token;
