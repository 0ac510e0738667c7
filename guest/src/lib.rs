//! Plays a switch to a *guest*: an ordinary OpenFlow controller that runs beside a node.
//!
//! ```text
//!              ┌── owner ──── Relay ── guest     answers packet-ins; its writes pass the fence
//!   switch ────┤                ^ late answers
//!              └── standby ── Relay ── guest     gets copies; its writes are remembered, and replayed at take-over
//! ```
//!
//! Each guest believes that it is the only controller of the switch. Its reads and barriers reach the switch through its own
//! node, whoever the owner is, so a move does not interrupt them.
//!
//! The crate is pure. A [`Relay`] acts through a [`Host`].

mod bundles;
mod compat;
mod host;
mod inventory;
mod liveness;
mod place;
mod recent;
mod relay;
mod reserved;
mod wanted;
mod xids;

pub use compat::*;
pub use host::{Count, Host};
pub use liveness::{State, TICK_EVERY, Timeouts};
pub use relay::{Relay, Violation};
