//! What a switch has, read when a node takes it over.

use crate::Host;
use openflow::{
    FlowMod, FlowStats, Frame, GroupMod, Message, MeterMod, MultipartReplyBody, MultipartRequest,
    MultipartRequestBody, TableId, Version, Xid,
};
use std::time::Duration;

/// The switch's objects, each as the command that would add it. What the switch does not tell counts as missing.
#[derive(Debug, Default)]
pub(crate) struct Inventory {
    awaited: Vec<Xid>,
    pub(crate) asked_at: Duration,
    /// The flows, each with its age.
    pub(crate) flows: Vec<(FlowMod, Duration)>,
    pub(crate) groups: Vec<GroupMod>,
    pub(crate) meters: Vec<MeterMod>,
}

/// Objects that are read.
const MAX_OBJECTS: usize = 500_000;
/// Time that the switch has for its answers.
const TIMEOUT: Duration = Duration::from_secs(10);

impl Inventory {
    pub(crate) fn begin(
        host: &mut impl Host,
        questions: Vec<MultipartRequestBody>,
        asked_at: Duration,
    ) -> Self {
        // The answers must show the effect of all earlier writes.
        host.send_to_switch(&Message::BarrierRequest, None);
        let ask = |body| {
            host.send_to_switch(&Message::MultipartRequest(MultipartRequest::new(body)), None)
        };
        let awaited = questions.into_iter().filter_map(ask).collect();
        Self { awaited, asked_at, ..Self::default() }
    }

    pub(crate) fn is_over(&self, now: Duration) -> bool {
        self.awaited.is_empty() || now >= self.asked_at + TIMEOUT
    }

    /// Takes in a message if it answers a question; returns whether it does.
    pub(crate) fn hear(&mut self, frame: &Frame) -> bool {
        if !self.awaited.contains(&frame.xid) {
            return false;
        }
        if let Message::MultipartReply(reply) = &frame.message {
            self.learn(&reply.body, frame.version);
            if reply.has_more() {
                return true;
            }
        }
        self.awaited.retain(|xid| *xid != frame.xid);
        true
    }

    fn learn(&mut self, body: &MultipartReplyBody, version: Version) {
        if self.flows.len() + self.groups.len() + self.meters.len() >= MAX_OBJECTS {
            return;
        }
        match body {
            MultipartReplyBody::Flow(flows) => {
                self.flows.extend(flows.iter().map(|flow| with_age(flow, version)))
            }
            MultipartReplyBody::GroupDesc(groups) => {
                let groups = groups.iter().cloned();
                self.groups
                    .extend(groups.map(|it| GroupMod::add(it.kind, it.group_id, it.buckets)));
            }
            MultipartReplyBody::MeterConfig(meters) => {
                let meters = meters.iter().cloned();
                self.meters.extend(meters.map(|it| MeterMod::add(it.meter_id, it.flags, it.bands)));
            }
            _ => {}
        }
    }
}

fn with_age(flow: &FlowStats, version: Version) -> (FlowMod, Duration) {
    let age = Duration::new(flow.duration_sec.into(), flow.duration_nsec);
    let FlowStats { table_id, priority, cookie, idle_timeout, hard_timeout, .. } = *flow;
    // In OpenFlow 1.0 the switch chooses the table, and no flow-mod names it.
    let table_id = if version == Version::V1_0 { TableId(0) } else { table_id };
    let add =
        FlowMod::add().with_match(flow.fields.clone()).with_instructions(flow.instructions.clone());
    (FlowMod { table_id, priority, cookie, idle_timeout, hard_timeout, ..add }, age)
}
