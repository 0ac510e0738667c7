//! Flows, groups and meters in the notation of Open vSwitch's `ovs-ofctl`, read and printed.
//!
//! ```
//! use openflow::{key, ofctl};
//!
//! let flow = ofctl::parse_flow("priority=100,tcp,tp_dst=23,actions=drop", &())?;
//! assert_eq!(flow.fields.get(key::TCP_DST), Some(23));
//! assert_eq!(ofctl::flow(&flow).to_string(), "priority=100,tcp,tp_dst=23 actions=drop");
//!
//! let error = ofctl::parse_flow("tcp,tp_dts=23,actions=drop", &()).unwrap_err();
//! assert_eq!(error.to_string(), "tp_dts: unknown field or setting; did you mean tp_dst?");
//! # Ok::<(), ofctl::ParseError>(())
//! ```
//!
//! A text gives the message that `ovs-ofctl -O OpenFlow13` of Open vSwitch 3.1 sends for it, and prints as
//! its `dump-flows --no-stats`. [`can_say`] tells which other versions can say it.
//!
//! What differs: where `ovs-ofctl` leaves out a part of a match that the packets do not have, such as
//! `tp_dst` without `tcp`, or cuts a number that is too long, the text is refused here. Masks that it does
//! not print are printed. A port may have any number of 32 bits. The fields and actions of OpenFlow that Open
//! vSwitch does not have go by their names in the specification, such as `pbb_isid` and `push_pbb`.

mod actions;
mod asked;
mod error;
mod fields;
mod flags;
mod flow;
mod group;
mod instructions;
mod matching;
mod meter;
mod number;
mod option;
mod ports;
mod selection;
mod shown;
mod shown_match;
mod subfield;
mod text;
mod value;

pub use error::{ParseError, Reason};
pub use ports::{Ports, unquoted};
pub use shown::Shown;

use text::Piece;

use crate::{
    Action, EncodeError, FlowMod, FlowStats, GroupDesc, GroupMod, Match, Message, MeterConfig,
    MeterMod, Version, Xid, encode,
};

/// Reads a flow, such as `priority=100,tcp,tp_dst=23,actions=drop`.
///
/// It is one to add, unless the text starts with `modify`, `modify_strict`, `delete` or `delete_strict`.
/// Without `table=` it is of table 0, and a deletion of all tables.
pub fn parse_flow(text: &str, ports: &dyn Ports) -> Result<FlowMod, ParseError> {
    flow::parse(Piece::new(text), ports)
}

/// Reads a match alone, such as `in_port=1,tcp,nw_dst=10.0.0.2,tp_dst=80`.
pub fn parse_match(text: &str, ports: &dyn Ports) -> Result<Match, ParseError> {
    let mut fields = matching::MatchReader::new(ports);
    for item in Piece::new(text).items() {
        if !fields.item(item)? {
            let known = matching::MatchReader::names();
            return Err(item.name.wrong(Reason::unknown("field", item.name.text(), known)));
        }
    }
    fields.finish()
}

/// Refuses a flow or a match that gives one field two values. `ovs-ofctl` and the readers here take the last.
///
/// ```
/// use openflow::ofctl::check_repeats;
///
/// assert!(check_repeats("tcp,tp_dst=22,tcp_dst=23,actions=drop", &()).is_err());
/// assert!(check_repeats("ip,tcp,tp_dst=22,actions=mod_tp_dst:23", &()).is_ok());
/// ```
pub fn check_repeats(text: &str, ports: &dyn Ports) -> Result<(), ParseError> {
    let mut fields = matching::MatchReader::new(ports);
    let items = Piece::new(text).items();
    for item in items.take_while(|item| !item.name.text().starts_with("action")) {
        fields.item(item)?;
    }
    fields.repeated.map_or(Ok(()), |name| Err(name.wrong(Reason::Twice)))
}

/// Reads a group, such as `group_id=1,type=select,bucket=weight:1,output:2`.
///
/// It is one to add, unless the text starts with `modify`, `delete`, `insert_bucket` or `remove_bucket`.
pub fn parse_group(text: &str, ports: &dyn Ports) -> Result<GroupMod, ParseError> {
    group::parse(Piece::new(text), ports)
}

/// Reads a meter, such as `meter=1,kbps,burst,band=type=drop,rate=1000,burst_size=5`.
///
/// It is one to add, unless the text starts with `modify` or `delete`.
pub fn parse_meter(text: &str) -> Result<MeterMod, ParseError> {
    meter::parse(Piece::new(text))
}

/// Returns the text of a flow.
pub fn flow(flow: &FlowMod) -> Shown<'_, FlowMod> {
    Shown::new(flow)
}

/// Returns the text of a flow that a switch reports, without what it counted.
pub fn flow_stats(flow: &FlowStats) -> Shown<'_, FlowStats> {
    Shown::new(flow)
}

/// Returns the text of a match; nothing if it takes every packet.
pub fn fields(fields: &Match) -> Shown<'_, Match> {
    Shown::new(fields)
}

/// Returns the text of a list of actions.
pub fn actions(actions: &[Action]) -> Shown<'_, [Action]> {
    Shown::new(actions)
}

/// Returns the text of a group.
pub fn group(group: &GroupMod) -> Shown<'_, GroupMod> {
    Shown::new(group)
}

/// Returns the text of a group that a switch reports.
pub fn group_desc(group: &GroupDesc) -> Shown<'_, GroupDesc> {
    Shown::new(group)
}

/// Returns the text of a meter, which has a line for each band.
pub fn meter(meter: &MeterMod) -> Shown<'_, MeterMod> {
    Shown::new(meter)
}

/// Returns the text of a meter that a switch reports.
pub fn meter_config(meter: &MeterConfig) -> Shown<'_, MeterConfig> {
    Shown::new(meter)
}

/// Tells whether a version of OpenFlow can say a message, such as a flow; the error names what it lacks.
pub fn can_say(version: Version, message: &Message) -> Result<(), EncodeError> {
    encode(version, Xid(0), message, &mut Vec::with_capacity(USUAL_MESSAGE_BYTES))
}

const USUAL_MESSAGE_BYTES: usize = 256;

/// Priority of a flow that says none (`OFP_DEFAULT_PRIORITY`).
pub const DEFAULT_PRIORITY: u16 = 0x8000;
