//! What a switch has and has counted, asked of the switch itself.

use super::{Operations, parse};
use baton_node::cluster::query::{Peer, ask_each, peer_of};
use baton_node::registry::{answer, parts, question};
use baton_proto::admin as proto;
use baton_proto::peer::SwitchQuestion;
use migration::ownership::Refusal;
use network::declared::{Spec, cookie};
use openflow::{
    Dpid, FlowStats, FlowStatsRequest, GroupId, MeterId, MultipartReplyBody, MultipartRequestBody,
    PortNo, QueueId, QueueRequest,
};
use std::collections::BTreeMap;
use tonic::Status;

impl Operations {
    /// Returns flows, ports, tables, groups, meters or queues of a switch, with their counters.
    pub(crate) async fn dump_switch(
        &self,
        request: proto::DumpSwitchRequest,
    ) -> Result<proto::DumpSwitchReply, Status> {
        let dpid: Dpid = parse(&request.dpid)?;
        let answer = self.ask_switch(dpid, body_of(&request.what)?).await?;
        let rows = answer.iter().flat_map(rows).collect();
        Ok(proto::DumpSwitchReply { answered_by: self.node.id.0, dpid: dpid.to_string(), rows })
    }

    /// Asks a switch over this node's session with it, or over that of its owner.
    pub(crate) async fn ask_switch(
        &self,
        dpid: Dpid,
        body: MultipartRequestBody,
    ) -> Result<Vec<MultipartReplyBody>, Status> {
        let own = self.node.registry.session(dpid).map(|_| (self.node.id, String::new()));
        let connected = self.look(|state| {
            let switch = state.switches().get(&dpid).ok_or(Refusal::UnknownSwitch(dpid))?;
            let node = switch.owner.or_else(|| switch.connected.keys().next().copied());
            Ok(node.and_then(|node| peer_of(state, node)))
        });
        let nobody =
            || Err(Status::unavailable(format!("no node has a session with switch {dpid}")));
        let asked = match own {
            Some(own) => own,
            None => match connected.await? {
                Some(connected) => connected,
                None => return nobody(),
            },
        };
        let question = question(body);
        let own = || answer(&self.node.registry, dpid, question.clone());
        let others = question.clone();
        let ask = move |mut peer: Peer| {
            let (dpid, question) = (dpid.to_string(), others.clone());
            async move { peer.ask_switch(SwitchQuestion { dpid, question }).await }
        };
        let mut answers = ask_each(self.node.id, &self.node.security, vec![asked], own, ask).await;
        answers.pop().map_or_else(nobody, |(_, answer)| answer.and_then(parts))
    }
}

fn body_of(what: &str) -> Result<MultipartRequestBody, Status> {
    Ok(match what {
        "flows" => MultipartRequestBody::Flow(FlowStatsRequest::all()),
        "ports" => MultipartRequestBody::PortStats(PortNo::ANY),
        "tables" => MultipartRequestBody::Table,
        "groups" => MultipartRequestBody::Group(GroupId::ALL),
        "meters" => MultipartRequestBody::Meter(MeterId::ALL),
        "queues" => {
            let (port_no, queue_id) = (PortNo::ANY, QueueId::ALL);
            MultipartRequestBody::Queue(QueueRequest { port_no, queue_id })
        }
        _ => {
            let expected = "expected flows, ports, tables, groups, meters or queues";
            return Err(Status::invalid_argument(format!("{expected}, not {what:?}")));
        }
    })
}

/// Returns the flows of other programs.
pub(super) fn foreign(part: MultipartReplyBody) -> Vec<FlowStats> {
    let MultipartReplyBody::Flow(mut flows) = part else { return Vec::new() };
    flows.retain(|flow| whose(flow) == FOREIGN);
    flows
}

/// Returns who has put a flow there.
pub(super) fn whose(flow: &FlowStats) -> &'static str {
    match flow.cookie {
        it if cookie::is_declared(it) => "declared",
        it if cookie::is_batons(it) => "baton",
        _ => FOREIGN,
    }
}

const FOREIGN: &str = "foreign";

fn rows(part: &MultipartReplyBody) -> Vec<proto::Counted> {
    match part {
        MultipartReplyBody::Flow(flows) => flows
            .iter()
            .map(|flow| {
                let whose = whose(flow);
                let counters = [
                    ("packets", flow.packet_count),
                    ("bytes", flow.byte_count),
                    ("seconds", flow.duration_sec.into()),
                ];
                let spec = Spec::reported(flow);
                proto::Counted {
                    whose: whose.to_owned(),
                    name: spec.usual_name(),
                    cookie: format!("{:#x}", flow.cookie),
                    ..counted(spec.text(), &counters)
                }
            })
            .collect(),
        MultipartReplyBody::PortStats(ports) => ports
            .iter()
            .map(|port| {
                counted(
                    port.port_no,
                    &[
                        ("rx_packets", port.rx_packets),
                        ("rx_bytes", port.rx_bytes),
                        ("rx_dropped", port.rx_dropped),
                        ("rx_errors", port.rx_errors),
                        ("tx_packets", port.tx_packets),
                        ("tx_bytes", port.tx_bytes),
                        ("tx_dropped", port.tx_dropped),
                        ("tx_errors", port.tx_errors),
                    ],
                )
            })
            .collect(),
        MultipartReplyBody::Table(tables) => {
            let used = tables.iter().filter(|it| it.active_count > 0 || it.lookup_count > 0);
            let row = |table: &openflow::TableStats| {
                counted(
                    table.table_id.0,
                    &[
                        ("flows", table.active_count.into()),
                        ("lookups", table.lookup_count),
                        ("matched", table.matched_count),
                    ],
                )
            };
            used.map(row).collect()
        }
        MultipartReplyBody::Group(groups) => groups
            .iter()
            .map(|group| {
                counted(
                    group.group_id.0,
                    &[
                        ("packets", group.packet_count),
                        ("bytes", group.byte_count),
                        ("users", group.ref_count.into()),
                    ],
                )
            })
            .collect(),
        MultipartReplyBody::Meter(meters) => meters
            .iter()
            .map(|meter| {
                counted(
                    meter.meter_id.0,
                    &[
                        ("packets", meter.packet_in_count),
                        ("bytes", meter.byte_in_count),
                        ("flows", meter.flow_count.into()),
                    ],
                )
            })
            .collect(),
        MultipartReplyBody::Queue(queues) => queues
            .iter()
            .map(|queue| {
                counted(
                    format!("{}:{}", queue.port_no, queue.queue_id.0),
                    &[
                        ("packets", queue.tx_packets),
                        ("bytes", queue.tx_bytes),
                        ("errors", queue.tx_errors),
                    ],
                )
            })
            .collect(),
        _ => Vec::new(),
    }
}

/// Returns a row without the counters that the switch does not keep: all their bits are set.
fn counted(what: impl ToString, counters: &[(&str, u64)]) -> proto::Counted {
    let kept = counters.iter().filter(|(_, count)| *count != u64::MAX);
    let counters: BTreeMap<_, _> = kept.map(|&(name, count)| (name.to_owned(), count)).collect();
    proto::Counted { what: what.to_string(), counters, ..proto::Counted::default() }
}
