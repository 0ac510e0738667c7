//! Links, hosts, forwarding and declared state of an OpenFlow network.
//!
//! An [`App`] serves one switch and keeps only that switch's state. The crate has no sockets, clock, randomness or logging, and
//! does not know which node owns a switch.
//!
//! Each module imports only those before it: `stats`, `time`, `packet`, `discovery`, `hosts`, `policy`, `declared`, `pipeline`, `app`, `forwarding`.

mod app;
pub mod declared;
mod discovery;
mod forwarding;
mod hosts;
mod packet;
pub mod pipeline;
mod policy;
mod stats;
#[cfg(test)]
mod tests;
mod time;

pub use app::{App, AppEvent, Choice, Context, Duplicate, Egress, Out, Route, Shedding};
pub use discovery::keyring::{Key, Keyring, Secret, Signer, Tag};
pub use discovery::link::Link;
pub use discovery::loops::{Loop, LoopCause};
pub use discovery::outage::{Outage, cut_off, has_detour};
pub use discovery::ports::{PortEntry, PortTable};
pub use discovery::topology::Topology;
pub use forwarding::{Forwarding, LINK_TIMEOUT, trace};
pub use hosts::directory::{
    Claim, Directory, HostName, HostRecord, Merged, Names, NoHost, NoHostName, Sighting,
};
pub use hosts::flapping::MacFlap;
pub use hosts::state::ImportError;
pub use hosts::transit::{NoPath, Transit, next_ports, paths_between};
pub use packet::ethernet::{Station, is_discovery};
pub use packet::frames;
pub use policy::gateways::{GATEWAY_MAC, Gateway, NoRouting, Routing, StaticRoute};
pub use policy::interfaces::{Interface, Interfaces};
pub use policy::site::{
    Assigned, EVERY_SWITCH, MAX_POLICY_BYTES, Mode, NoMode, NoPolicy, Numberings, Policy,
    PolicyChange,
};
pub use policy::token_bucket::TokenBucket;
pub use policy::vlans::{MAX_VLAN, NoPort, PortVlans, VlanMode, Vlans, WiredVlans, port_range};
pub use policy::{connection, entries, reach, rules};
pub use stats::{DropReason, Stats};
pub use tables::miss;
