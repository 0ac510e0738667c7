//! What an application can ask a switch, and the answers as JSON.

use openflow::{
    Dpid, FlowStatsRequest, GroupId, Message, MeterId, MultipartReplyBody, MultipartRequest,
    MultipartRequestBody, PortNo, QueueId, QueueRequest, ofctl,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::str::FromStr;

/// A question to a switch. The answer is a list of objects with the fields that each kind names.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[non_exhaustive]
pub enum Question {
    /// The flows within this match: `table`, `priority`, `cookie`, `match`, `flow`, `packets`, `bytes`, `seconds`.
    Flows(String),
    /// `port`, `seconds`, and `packets`, `bytes`, `dropped` and `errors` after `rx_` and `tx_`.
    Ports,
    /// `group`, `packets`, `bytes`, and `buckets` with the last two.
    Groups,
    /// `meter`, `packets`, `bytes`, and `bands` with the last two.
    Meters,
    /// `port`, `queue`, `packets`, `bytes`, `errors`.
    Queues,
    /// `table`, `flows`, `lookups`, `matches`.
    Tables,
    /// The answer is one number: the seconds from the switch's owner to the switch and back.
    Echo,
    /// The answer is `null`, and comes when the earlier commands of the event are carried out.
    Barrier,
    /// All switches of the cluster: `dpid`, the `owner`, and the `nodes` that could own it. The log answers.
    Switches,
}

impl FromStr for Question {
    type Err = String;

    /// Reads a kind in lower case. A match may follow `flows`, after a space.
    fn from_str(text: &str) -> Result<Self, String> {
        let (kind, rest) = text.trim().split_once(' ').unwrap_or((text.trim(), ""));
        let question = match (&*kind.to_ascii_lowercase(), rest) {
            ("flows", fields) => Self::Flows(fields.to_owned()),
            ("ports", "") => Self::Ports,
            ("groups", "") => Self::Groups,
            ("meters", "") => Self::Meters,
            ("queues", "") => Self::Queues,
            ("tables", "") => Self::Tables,
            ("echo", "") => Self::Echo,
            ("barrier", "") => Self::Barrier,
            ("switches", "") => Self::Switches,
            _ => {
                return Err(format!(
                    "{text:?}: expected flows, ports, groups, meters, queues, tables, echo, barrier or switches"
                ));
            }
        };
        question.message().map(|_| question)
    }
}

impl Question {
    /// Returns the request to the switch.
    pub fn message(&self) -> Result<Message, String> {
        use MultipartRequestBody as Body;
        Ok(Message::MultipartRequest(MultipartRequest::new(match self {
            Self::Flows(text) => {
                let fields = ofctl::parse_match(text, &())
                    .map_err(|error| format!("the match {text:?}: {error}"))?;
                Body::Flow(FlowStatsRequest { fields, ..FlowStatsRequest::all() })
            }
            Self::Ports => Body::PortStats(PortNo::ANY),
            Self::Groups => Body::Group(GroupId::ALL),
            Self::Meters => Body::Meter(MeterId::ALL),
            Self::Queues => {
                Body::Queue(QueueRequest { port_no: PortNo::ANY, queue_id: QueueId::ALL })
            }
            Self::Tables => Body::Table,
            Self::Echo => return Ok(Message::EchoRequest(Default::default())),
            Self::Barrier | Self::Switches => return Ok(Message::BarrierRequest),
        })))
    }

    /// Returns the answer to [`Self::Switches`].
    pub fn switches(all: impl Iterator<Item = (Dpid, Option<u64>, Vec<u64>)>) -> String {
        Value::from_iter(
            all.map(
                |(dpid, owner, nodes)| json!({ "dpid": dpid.0, "owner": owner, "nodes": nodes }),
            ),
        )
        .to_string()
    }

    /// Returns the objects in one part of a switch's reply.
    pub fn rows(reply: &MultipartReplyBody) -> Vec<String> {
        use MultipartReplyBody as Body;
        let seconds = |whole: u32, nanos: u32| f64::from(whole) + f64::from(nanos) / 1e9;
        let counted = |all: &[openflow::Counters]| -> Value {
            all.iter()
                .map(|it| json!({ "packets": it.packet_count, "bytes": it.byte_count }))
                .collect()
        };
        match reply {
            Body::Flow(all) => each(all, |it| {
                json!({
                    "table": it.table_id.0, "priority": it.priority, "cookie": it.cookie,
                    "match": ofctl::fields(&it.fields).to_string(), "flow": ofctl::flow_stats(it).to_string(),
                    "packets": it.packet_count, "bytes": it.byte_count, "seconds": seconds(it.duration_sec, it.duration_nsec),
                })
            }),
            Body::PortStats(all) => each(all, |it| {
                json!({
                    "port": it.port_no.0, "seconds": seconds(it.duration_sec, it.duration_nsec),
                    "rx_packets": it.rx_packets, "rx_bytes": it.rx_bytes, "rx_dropped": it.rx_dropped, "rx_errors": it.rx_errors,
                    "tx_packets": it.tx_packets, "tx_bytes": it.tx_bytes, "tx_dropped": it.tx_dropped, "tx_errors": it.tx_errors,
                })
            }),
            Body::Group(all) => each(all, |it| {
                json!({
                    "group": it.group_id.0, "packets": it.packet_count, "bytes": it.byte_count, "buckets": counted(&it.bucket_stats),
                })
            }),
            Body::Meter(all) => each(all, |it| {
                json!({
                    "meter": it.meter_id.0, "packets": it.packet_in_count, "bytes": it.byte_in_count, "bands": counted(&it.band_stats),
                })
            }),
            Body::Queue(all) => each(all, |it| {
                json!({
                    "port": it.port_no.0, "queue": it.queue_id.0, "packets": it.tx_packets, "bytes": it.tx_bytes, "errors": it.tx_errors,
                })
            }),
            Body::Table(all) => each(all, |it| {
                json!({
                    "table": it.table_id.0, "flows": it.active_count, "lookups": it.lookup_count, "matches": it.matched_count,
                })
            }),
            _ => Vec::new(),
        }
    }
}

fn each<T>(all: &[T], row: impl Fn(&T) -> Value) -> Vec<String> {
    all.iter().map(|it| row(it).to_string()).collect()
}
