//! Sessions with switches: one task for each connection.
//!
//! ```text
//! socket ─bytes─> framing ─frames─> channel (pure) ─after the handshake─> Seat (pure) ─┐
//!   ^                                                                                  │
//!   └───────────────────────────────── Outbox <──────────── Desk <─────────────────────┘
//! ```
//!
//! No step takes a lock that another switch could hold, and no step waits for the log. `Registry::nudge` tells a session
//! that the log has changed, and separate tasks make the session's proposals.

mod declared;
mod desk;
mod guest_desk;
mod hosting;
mod listener;
mod needs;
mod network;
mod news;
mod outbox;
mod outflow;
mod places;
mod questions;
mod suspicions;
mod switch;
mod task;
mod timers;

pub(crate) use listener::listen;
pub(crate) use needs::Needs;
pub(crate) use places::Places;
