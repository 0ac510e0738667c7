//! One guest decides for all switches, whichever nodes own them.
//!
//! ```text
//!   switch ──packet-ins──> Turns ──> Relay ──> deciding guest
//!     │ ^                    │                      │
//!     │ └── Carrier <────────│───── Courier <── Relay        the carrier is at the owner, behind its fence
//!     │                      v their order
//!     └─────packet-ins───> Turns ──> Relay ──> standby guest
//! ```
//!
//! Every relay takes the deciding guest's node for the owner. It therefore sees no move, and a new deciding guest is a take-over.

mod carrier;
mod courier;
#[cfg(test)]
mod tests;
mod turns;

pub use carrier::{Carrier, Exit};
pub use courier::Courier;
pub use turns::Turns;
