//! Declared flows, groups and meters. They share their tables with other programs, so each is compared by its normal form, and has a state.
//!
//! A declared flow is identified by its [cookie](crate::cookie). Groups and meters have none, so a number in foreign use is left alone.

mod entries;
mod entry;
mod expiry;
mod flows;
mod normal;
mod objects;
mod query;
mod removals;
mod spec;
mod state;
mod target;
mod tracking;

pub use expiry::Expiry;
pub use flows::Flows;
pub use normal::TRANSPORT_FIELDS;
pub(crate) use normal::content;
pub(crate) use objects::Objects;
pub use spec::{numbers_used_by_flow, numbers_used_by_group};
pub use state::{Kind, State, Status};
pub use target::{Claim, Declarations, Declared, Target};
pub(crate) use tracking::Tracking;
