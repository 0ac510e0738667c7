//! What a session with a switch decides around its seat, without sockets, a clock, randomness or logging.
//!
//! ```text
//!   switch, peers, log, timers ──> Dispatcher ──> Seat ──────────────────────┐
//!                                      │           │ packet-ins   ^ fence    ├──> Node
//!   the guest's connection ────────────┴─────> GuestSession ──> Relay ───────┘
//! ```
//!
//! A [`Dispatcher`] passes each input to the seat or to the guest's relay, and fixes the order of the steps that follow. It acts
//! through a [`Node`], which a real session implements with sockets, and `testbed sim` with virtual time.
//! A [`TargetBuilder`] computes all that the switch should have.

mod dispatcher;
mod guest;
mod node;
mod target;

pub use dispatcher::Dispatcher;
pub use guest::{GuestSession, GuestSettings, WrongVersion};
pub use node::{GuestStatus, GuestTimer, LinkEvent, Node};
pub use target::{TargetBuilder, TargetInputs, add_rule_state, unless_unchanged};
