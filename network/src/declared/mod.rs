//! Declared state: the flows, groups, meters and ports that users want at one switch. The crate `tables` keeps them there.

mod notation;
mod port_names;
pub mod select;
pub(crate) mod setup;
mod target;
mod user_flows;
mod written;

pub use notation::{NoSpec, Spec, parse_flow};
pub use port_names::PortNames;
pub use setup::{Former, RULES_PRIORITY, Setup, actions_of};
pub use tables::{
    Claim, Declared, Expiry, Flows, Kind, Leftovers, Sender, SharedMap, State, Status, cookie,
    shows_rules,
};
pub use target::Target;
pub use user_flows::{Effects, UserFlows};
pub use written::Written;

/// Keeps one switch as its [`Target`] says.
pub type Reconciler = tables::Reconciler<Target>;
