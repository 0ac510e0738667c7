//! The flows, groups and meters of a switch: who may write which ([`layout`], [`Owner`]), and the [`Reconciler`] that keeps them there.
//!
//! ```text
//!   the table-miss flow ──┐
//!   the overload meter ───┤                  changes, barriers, queries
//!   the pipeline ─────────┼──> Reconciler ─────────────────────────────> switch
//!   declared objects ─────┘         ^──── replies, errors, FLOW_REMOVED ───┘
//! ```
//!
//! Producers say what the switch should have, and send nothing themselves. The crate has no sockets, clock, randomness or logging.

mod bundle;
pub mod cookie;
mod declared;
mod exchange;
pub mod layout;
mod leftovers;
mod meter;
mod miss;
mod owner;
mod pipeline;
mod reconciler;
mod removal;
mod shared_map;
mod stage;
pub mod standard;
#[cfg(test)]
mod tests;

pub use declared::{
    Claim, Declarations, Declared, Expiry, Flows, Kind, State, Status, TRANSPORT_FIELDS, Target,
    numbers_used_by_flow, numbers_used_by_group,
};
pub use exchange::Sender;
pub use leftovers::{Leftovers, is_place_of_rule, shows_rules};
pub use meter::{MeterChange, MeterStatus, drop_meter};
pub use miss::miss;
pub use owner::Owner;
pub use pipeline::{Pipeline, PipelineUse, Section};
pub use reconciler::{Needs, Reconciler, Report};
pub use removal::removal;
pub use shared_map::SharedMap;
pub use stage::Stage;
