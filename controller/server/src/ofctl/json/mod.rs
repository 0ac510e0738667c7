//! Ryu's JSON, read and written: flows, groups, meters and counters as `ofctl_rest` has them. Pure.
//!
//! ```text
//! 1.3   fields of a match are OXM fields, some under the names of OpenFlow 1.0   matching, actions
//! 1.0   matches and actions mirror the wire structures                           v10
//! ```
//!
//! Switches with OpenFlow 1.4 and 1.5 have the form of 1.3.

mod action_text;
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
#[cfg(test)]
mod tests;
mod v10;
mod v10_actions;
mod v10_match;

pub(super) use counters::{aggregate, desc, port_desc, ports, queues, tables};
pub(super) use features::{group_features, meter_features, table_features};
use fields::Fields;
pub(super) use fields::ParseError;
pub(super) use flow::{Filter, flow, read_filter, read_flow, read_port};
pub(super) use group::{group_desc, groups, read_group};
pub(super) use meter::{meter_config, meters, read_meter};
use number::PORTS;
pub(super) use number::{GROUPS, METERS, QUEUES, Reserved, read_number};
