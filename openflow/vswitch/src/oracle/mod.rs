//! The oracle: which packet-ins were lost, repeated or out of order, and whether the manual permits that.
//!
//! ```text
//!   the switch ──> History ─┐
//!   the injector ──> Fault ─┼─> Case::judge ──> Violation
//!   the settings ─> Promise ┘
//! ```
//!
//! The simulator, the harness and the fault campaigns all use it. It decides for each packet-in, and never asks a controller. A gap
//! that a controller reports permits nothing: the oracle only checks that each permitted loss has such a report.
//!
//! All times are microseconds on the switch's clock.

mod history;
mod judge;
#[cfg(test)]
mod tests;

pub use history::{Answer, Arrival, History, Packet, Recipients};
pub use judge::{Case, Fault, Harm, MAX_REPEATS, Mode, Promise, Span, Violation, Wrong};
