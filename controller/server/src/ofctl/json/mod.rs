//! Ryu's JSON, read and written: flows, groups, meters and counters as `ofctl_rest` has them. Pure.
//!
//! ```text
//! 1.3   fields of a match are OXM fields, some under the names of OpenFlow 1.0   matching, actions
//! 1.0   a match and an action are the structures of the wire, with names         old
//! ```
//!
//! Switches with OpenFlow 1.4 and 1.5 have the form of 1.3.

mod actions;
mod counters;
mod features;
mod fields;
mod flow;
mod group;
mod matching;
mod meter;
mod number;
mod octets;
mod old;
mod old_actions;
mod old_match;
mod shown_actions;
#[cfg(test)]
mod tests;

pub(super) use counters::{aggregate, desc, port_desc, ports, queues, tables};
pub(super) use features::{group_features, meter_features, table_features};
pub(super) use fields::Fault;
use fields::Fields;
pub(super) use flow::{Filter, flow, read_filter, read_flow, read_port};
pub(super) use group::{group_desc, groups, read_group};
pub(super) use meter::{meter_config, meters, read_meter};
use number::PORTS;
pub(super) use number::{GROUPS, METERS, QUEUES, Reserved, read_number};
