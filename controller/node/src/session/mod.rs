//! Sessions with switches: one task for each connection.
//!
//! ```text
//! socket ─bytes─> framing ─frames─> channel (pure) ─after the handshake─> Seat (pure) ─┐
//!   ^                                                                                  │
//!   └───────────────────────────────── Outbox <────────── Driver <─────────────────────┘
//! ```
//!
//! No step takes a lock that another switch could hold, and no step waits for the log. `Registry::nudge` tells a session
//! that the log has changed, and separate tasks make the session's proposals.

mod anomalies;
mod apps;
mod declared;
mod demotions;
mod dependencies;
mod directory;
mod driver;
mod events;
mod flusher;
mod guest_driver;
mod guest_session;
mod listener;
mod network;
mod outbox;
mod queries;
mod round_trip;
mod setup;
mod slots;
mod socket;
mod switch;
mod task;
mod timers;

pub(crate) use dependencies::Dependencies;
pub(crate) use listener::listen;
pub(crate) use slots::MigrationSlots;
