//! Answers to what a controller asks about the switch.

use super::counters::port_stats;
use super::flow_table::Flow;
use super::{Quirks, Switch};
use openflow::{
    AggregateStats, Capabilities, Desc, ErrorCode, Features, FlowStats, FlowStatsRequest, Message,
    MeterConfig, MeterFeatures, MeterFlags, MeterId, MultipartFlags, MultipartReply,
    MultipartReplyBody, MultipartRequest, MultipartRequestBody, PortNo, TableId, TableStats,
};
use std::time::Duration;

pub(super) fn features(switch: &Switch) -> Message {
    Message::FeaturesReply(Features {
        dpid: switch.dpid,
        n_buffers: switch.quirks.buffers.into(),
        n_tables: switch.tables(),
        auxiliary_id: 0,
        capabilities: Capabilities::FLOW_STATS
            | Capabilities::TABLE_STATS
            | Capabilities::PORT_STATS,
        actions: 0,
        // OpenFlow 1.0 tells them here, and only there.
        ports: switch.ports.values().cloned().collect(),
    })
}

/// Returns the parts of the answer to a multipart request, in order.
pub(super) fn multipart(
    switch: &Switch,
    request: &MultipartRequest,
    now: Duration,
) -> Result<Vec<MultipartReply>, ErrorCode> {
    Ok(match &request.body {
        MultipartRequestBody::Desc => {
            vec![MultipartReply::new(MultipartReplyBody::Desc(Box::new(Desc {
                mfr_desc: if switch.has_extensions { "Nicira, Inc." } else { "Baton" }.into(),
                hw_desc: hardware(switch).into(),
                sw_desc: env!("CARGO_PKG_VERSION").into(),
                ..Desc::default()
            })))]
        }
        MultipartRequestBody::Flow(request) => {
            parts(flow_stats(switch, request, now), MultipartReplyBody::Flow)
        }
        MultipartRequestBody::Aggregate(request) if switch.has_extensions => {
            vec![MultipartReply::new(MultipartReplyBody::Aggregate(aggregate(switch, request)))]
        }
        MultipartRequestBody::MeterFeatures if switch.has_extensions => {
            vec![MultipartReply::new(MultipartReplyBody::MeterFeatures(METER_FEATURES))]
        }
        MultipartRequestBody::Table => parts(
            (0..switch.tables()).map(|n| table_stats(switch, n)).collect(),
            MultipartReplyBody::Table,
        ),
        MultipartRequestBody::PortStats(asked) => {
            parts(port_stats(switch, *asked), MultipartReplyBody::PortStats)
        }
        MultipartRequestBody::GroupDesc(_) => parts(switch.groups(), MultipartReplyBody::GroupDesc),
        MultipartRequestBody::MeterConfig(asked) => {
            let is_asked = |meter: &MeterConfig| [MeterId::ALL, meter.meter_id].contains(asked);
            let meters = switch.meters().into_iter().filter(is_asked).collect();
            parts(meters, MultipartReplyBody::MeterConfig)
        }
        MultipartRequestBody::PortDesc(asked) => {
            let ports =
                switch.ports.values().filter(|port| [PortNo::ANY, port.port_no].contains(asked));
            parts(ports.cloned().collect(), MultipartReplyBody::PortDesc)
        }
        // The rest nobody has asked this switch for yet.
        _ => return Err(ErrorCode::BAD_REQUEST_MULTIPART),
    })
}

/// Returns what the switch calls itself: who behaves as Open vSwitch does says so.
fn hardware(switch: &Switch) -> &'static str {
    let is_alike = switch.has_extensions || switch.quirks == Quirks::default();
    if is_alike { "Open vSwitch, virtual" } else { "virtual switch" }
}

/// Cuts a list into messages that fit into their length fields; an empty list is one empty part.
fn parts<T: Clone>(list: Vec<T>, body: fn(Vec<T>) -> MultipartReplyBody) -> Vec<MultipartReply> {
    let mut chunks: Vec<Vec<T>> = list.chunks(PER_PART).map(<[T]>::to_vec).collect();
    let last = chunks.pop().unwrap_or_default();
    let more = chunks
        .into_iter()
        .map(|chunk| MultipartReply { flags: MultipartFlags::MORE, body: body(chunk) });
    more.chain([MultipartReply::new(body(last))]).collect()
}

/// Returns the flows that a request asks for.
fn selected<'a>(switch: &'a Switch, request: &FlowStatsRequest) -> impl Iterator<Item = &'a Flow> {
    switch.flows().iter().filter(|flow| {
        (request.table_id == TableId::ALL || request.table_id == flow.table_id)
            && (flow.cookie ^ request.cookie) & request.cookie_mask == 0
            && (request.out_port == PortNo::ANY || flow.sends_to(request.out_port))
            && request.fields.includes(&flow.fields)
    })
}

fn aggregate(switch: &Switch, request: &FlowStatsRequest) -> AggregateStats {
    AggregateStats {
        packet_count: selected(switch, request).map(|flow| flow.packets).sum(),
        byte_count: selected(switch, request).map(|flow| flow.bytes).sum(),
        flow_count: selected(switch, request).count() as u32,
        other_stats: vec![],
    }
}

fn flow_stats(switch: &Switch, request: &FlowStatsRequest, now: Duration) -> Vec<FlowStats> {
    let stats = |flow: &Flow| FlowStats {
        table_id: flow.table_id,
        duration_sec: flow.age(now).as_secs() as u32,
        duration_nsec: flow.age(now).subsec_nanos(),
        priority: flow.priority,
        idle_timeout: flow.idle_timeout,
        hard_timeout: flow.hard_timeout,
        flags: flow.flags,
        importance: 0,
        cookie: flow.cookie,
        packet_count: flow.packets,
        byte_count: flow.bytes,
        other_stats: vec![],
        fields: flow.fields.clone(),
        instructions: flow.instructions.clone(),
    };
    selected(switch, request).map(stats).collect()
}

fn table_stats(switch: &Switch, number: u8) -> TableStats {
    let flows = || switch.flows().iter().filter(|flow| flow.table_id == TableId(number));
    let matched = flows().map(|flow| flow.packets).sum();
    TableStats {
        table_id: TableId(number),
        active_count: flows().count() as u32,
        lookup_count: matched,
        matched_count: matched,
        abilities: None,
    }
}

/// Meters with one band that drops (`OFPMBT_DROP`), as Open vSwitch has them.
const METER_FEATURES: MeterFeatures = MeterFeatures {
    max_meter: 200_000,
    band_types: 1 << 1,
    capabilities: MeterFlags::all().bits() as u32,
    max_bands: 1,
    max_color: 0,
    features: None,
};

/// A flow with a dozen fields and actions has less than 600 bytes: 100 of them fit into 65,535.
const PER_PART: usize = 100;
