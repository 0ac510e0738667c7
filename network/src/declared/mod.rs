//! Declared state: the flows, groups and meters that users want at one switch, and their reconciler.
//!
//! ```text
//!   Target ──> Reconciler ──queries, changes──────────────> switch
//!                   ^───────replies, FLOW_REMOVED, errors─────┘
//! ```
//!
//! A declared flow is identified by its [cookie]. Groups and meters have none, so a number in foreign use is left alone.

pub mod cookie;
mod entry;
mod expiry;
mod normal;
mod notation;
mod objects;
mod port_names;
mod query;
mod reconciler;
mod removals;
pub(crate) mod setup;
mod spec;
pub(crate) mod standard;
mod state;
mod target;
#[cfg(test)]
mod tests;
mod written;

pub use crate::compat::declared::*;
pub use expiry::Expiry;
pub use notation::{NoSpec, Spec};
pub use port_names::PortNames;
pub use reconciler::Reconciler;
pub use setup::{RULES_PRIORITY, Setup, UserFlows};
pub use state::{Kind, State, Status};
pub use target::{Claim, Declared, Target};
pub use written::Written;

use openflow::{Message, Xid};

/// Sends messages to the switch.
pub trait Sender {
    /// Sends a message and returns its transaction id, or `None` if it may not be sent now.
    fn send(&mut self, message: &Message) -> Option<Xid>;
}
