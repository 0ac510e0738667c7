//! Flows in requests and replies, and flow filters.

use super::actions::{read_instructions, read_table};
use super::number::{TABLES, V10_PORTS};
use super::{Fields, GROUPS, PORTS, ParseError, action_text, matching, v10_actions, v10_match};
use openflow::ofctl::DEFAULT_PRIORITY;
use openflow::{
    FlowMod, FlowModCommand, FlowModFlags, FlowStats, FlowStatsRequest, GroupId, Match, Message,
    MultipartReply, MultipartReplyBody, PortNo, TableId, Version, Xid, encode,
};
use serde_json::{Map, Value, json};

/// Reads the body of `/stats/flowentry/…`; `buffer_id` is ignored.
pub(in crate::ofctl) fn read_flow(
    version: Version,
    command: FlowModCommand,
    body: &Value,
) -> Result<FlowMod, ParseError> {
    let fields = Fields::of("the flow", body, &[&SETTINGS[..], &COUNTERS].concat())?;
    let deletes = matches!(command, FlowModCommand::Delete | FlowModCommand::DeleteStrict);
    // A deletion ignores actions, so a script can send back a response, whose actions are strings.
    let actions = if deletes { &[] } else { fields.list("actions")? };
    let is_v10 = version == Version::V1_0;
    let instructions =
        if is_v10 { v10_actions::read(actions)? } else { read_instructions(actions)? };
    let table = match is_v10 {
        // OpenFlow 1.0 has no table id in a flow-mod.
        true if deletes => TableId::ALL,
        true => TableId(0),
        false => read_table(fields.reserved("table_id", &TABLES, 0)?)?,
    };
    let priority = if is_v10 { DEFAULT_PRIORITY } else { 0 };
    let flags = FlowModFlags::from_bits_retain(fields.number("flags", 0)?);
    Ok(FlowMod {
        command,
        cookie: fields.number("cookie", 0)?,
        cookie_mask: if is_v10 { 0 } else { fields.number("cookie_mask", 0)? },
        idle_timeout: fields.number("idle_timeout", 0)?,
        hard_timeout: fields.number("hard_timeout", 0)?,
        out_port: read_out_port(version, &fields)?,
        out_group: GroupId(fields.reserved("out_group", &GROUPS, GroupId::ANY.0)?),
        flags,
        ..FlowMod::add()
            .with_table(table)
            .with_priority(fields.number("priority", priority)?)
            .with_match(read_match(version, &fields)?)
            .with_instructions(instructions)
    })
}

fn read_match(version: Version, fields: &Fields<'_>) -> Result<Match, ParseError> {
    match fields.get("match") {
        None => Ok(Match::any()),
        Some(fields) if version == Version::V1_0 => v10_match::read(fields),
        Some(fields) => matching::read(fields),
    }
}

/// Reads the port that flows have to send to.
fn read_out_port(version: Version, fields: &Fields<'_>) -> Result<PortNo, ParseError> {
    fields.get("out_port").map_or(Ok(PortNo::ANY), |port| read_port(version, "out_port", port))
}

/// Reads the number or the name of a port.
pub(in crate::ofctl) fn read_port(
    version: Version,
    name: &str,
    port: &Value,
) -> Result<PortNo, ParseError> {
    if version > Version::V1_0 {
        return PORTS.read(name, port).map(PortNo);
    }
    let port = V10_PORTS.read(name, port)?;
    // Reserved ports have the highest numbers in 16 bits as in 32.
    Ok(PortNo(if port > 0xff00 { port | 0xffff_0000 } else { port }))
}

/// The fields of a flow.
const SETTINGS: [&str; 13] = [
    "dpid",
    "table_id",
    "priority",
    "match",
    "actions",
    "cookie",
    "cookie_mask",
    "idle_timeout",
    "hard_timeout",
    "flags",
    "buffer_id",
    "out_port",
    "out_group",
];
/// Extra fields of responses, which scripts send back unchanged.
const COUNTERS: [&str; 5] =
    ["length", "byte_count", "packet_count", "duration_sec", "duration_nsec"];

/// A filter for flow statistics.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(in crate::ofctl) struct Filter {
    /// The part that the switch applies.
    pub(in crate::ofctl) request: FlowStatsRequest,
    cookie: u64,
    cookie_mask: u64,
    priority: Option<u16>,
}

/// Reads a filter; `Null` matches all flows.
pub(in crate::ofctl) fn read_filter(version: Version, body: &Value) -> Result<Filter, ParseError> {
    let nothing = json!({});
    let body = if body.is_null() { &nothing } else { body };
    let fields = Fields::of("the filter", body, &[&SETTINGS[..], &COUNTERS].concat())?;
    let priority = match fields.get("priority") {
        // As Ryu's own default.
        Some(number) if *number == json!(-1) => None,
        Some(_) => Some(fields.required("priority")?),
        None => None,
    };
    Ok(Filter {
        request: FlowStatsRequest {
            table_id: read_table(fields.reserved("table_id", &TABLES, 0xff)?)?,
            out_port: read_out_port(version, &fields)?,
            out_group: GroupId(fields.reserved("out_group", &GROUPS, GroupId::ANY.0)?),
            fields: read_match(version, &fields)?,
            ..FlowStatsRequest::all()
        },
        cookie: fields.number("cookie", 0)?,
        cookie_mask: fields.number("cookie_mask", 0)?,
        priority,
    })
}

impl Filter {
    /// Returns whether a reported flow passes the filter.
    pub(in crate::ofctl) fn accepts(&self, flow: &FlowStats) -> bool {
        let has_cookie = (flow.cookie ^ self.cookie) & self.cookie_mask == 0;
        has_cookie && self.priority.is_none_or(|priority| priority == flow.priority)
    }
}

/// Returns a flow that a switch reports.
pub(in crate::ofctl) fn flow(version: Version, flow: &FlowStats) -> Value {
    let mut shown = Map::new();
    let mut put = |name: &str, value: Value| shown.insert(name.to_owned(), value);
    put("priority", flow.priority.into());
    put("cookie", flow.cookie.into());
    put("idle_timeout", flow.idle_timeout.into());
    put("hard_timeout", flow.hard_timeout.into());
    put("byte_count", flow.byte_count.into());
    put("packet_count", flow.packet_count.into());
    put("duration_sec", flow.duration_sec.into());
    put("duration_nsec", flow.duration_nsec.into());
    if version == Version::V1_0 {
        put("table_id", flow.table_id.0.into());
        put("match", v10_match::render(&flow.fields));
        put("actions", v10_actions::render(&flow.instructions).into());
    } else {
        put("table_id", TABLES.render(flow.table_id.0.into()));
        put("match", matching::render(&flow.fields));
        put("actions", action_text::instructions(&flow.instructions).into());
        put("flags", flow.flags.bits().into());
        put("length", length(MultipartReplyBody::Flow(vec![flow.clone()])).into());
    }
    shown.into()
}

/// Returns the length of a reply's only item in OpenFlow 1.3.
pub(super) fn length(body: MultipartReplyBody) -> usize {
    let mut bytes = Vec::new();
    let reply = Message::MultipartReply(MultipartReply::new(body));
    match encode(Version::V1_3, Xid(0), &reply, &mut bytes) {
        Ok(()) => bytes.len().saturating_sub(HEAD),
        Err(_) => 0,
    }
}

/// Bytes of a multipart reply before its body.
const HEAD: usize = 16;
