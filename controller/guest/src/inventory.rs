//! What a switch has, read when a node takes it over or compares its guest with it.

use crate::place::{Place, group_actions, uses_group, uses_meter};
use crate::{Host, reserved};
use openflow::{
    Action, FlowMod, FlowStats, Frame, GroupId, GroupMod, Message, MeterId, MeterMod,
    MultipartReplyBody, MultipartRequest, MultipartRequestBody, TableId, Version, Xid,
};
use std::collections::BTreeMap;
use std::time::Duration;

/// The switch's objects, each as the command that would add it. What the switch does not tell counts as missing.
#[derive(Debug)]
pub(crate) struct Inventory {
    version: Version,
    awaited: Vec<Xid>,
    pub(crate) asked_at: Duration,
    has_told_flows: bool,
    /// Flows that differ only in what the version cannot report share their place.
    flows: BTreeMap<Place, Vec<Found>>,
    objects: usize,
    pub(crate) groups: BTreeMap<u32, GroupMod>,
    pub(crate) meters: BTreeMap<u32, MeterMod>,
}

/// A flow of the switch.
#[derive(Debug)]
pub(crate) struct Found {
    pub(crate) flow: FlowMod,
    age: Duration,
    /// Whether it has taken a packet.
    pub(crate) is_used: bool,
}

/// Objects that are read.
const MAX_OBJECTS: usize = 500_000;
/// Time that the switch has for its answers.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Fields of a match of OpenFlow 1.0 that has no wildcards, and no VLAN tag.
const EXACT_FIELDS: usize = 11;

impl Inventory {
    pub(crate) fn begin(
        host: &mut impl Host,
        version: Version,
        questions: Vec<MultipartRequestBody>,
        asked_at: Duration,
    ) -> Self {
        // The answers must show the effect of all earlier writes.
        host.send_to_switch(&Message::BarrierRequest, None);
        let ask = |body| {
            host.send_to_switch(&Message::MultipartRequest(MultipartRequest::new(body)), None)
        };
        Self {
            version,
            awaited: questions.into_iter().filter_map(ask).collect(),
            asked_at,
            has_told_flows: false,
            flows: BTreeMap::new(),
            objects: 0,
            groups: BTreeMap::new(),
            meters: BTreeMap::new(),
        }
    }

    pub(crate) fn is_over(&self, now: Duration) -> bool {
        self.awaited.is_empty() || now >= self.asked_at + TIMEOUT
    }

    /// Returns whether a flow that is not here is not at the switch.
    pub(crate) fn is_whole(&self) -> bool {
        self.has_told_flows && self.awaited.is_empty() && self.objects < MAX_OBJECTS
    }

    pub(crate) fn len(&self) -> usize {
        self.objects
    }

    pub(crate) fn flows(&self) -> impl Iterator<Item = &Found> {
        self.flows.values().flatten()
    }

    /// Returns the flows that are not Baton's.
    pub(crate) fn flows_of_guests(&self) -> impl Iterator<Item = &Found> {
        self.flows().filter(|Found { flow, .. }| {
            !reserved::is_flow(flow.cookie, &flow.fields, flow.hard_timeout)
        })
    }

    /// Returns the flow that adding `flow` would replace.
    pub(crate) fn flow_at(&self, flow: &FlowMod) -> Option<&Found> {
        let place = Place::of(flow);
        // An exact match has the highest priority, whatever the flow-mod says (OpenFlow 1.0.0 §3.4).
        let is_exact = self.version == Version::V1_0 && place.fields.fields().len() >= EXACT_FIELDS;
        let found = match self.flows.get(&place) {
            None if is_exact => self.flows.get(&Place { priority: u16::MAX, ..place }),
            found => found,
        };
        found?.first()
    }

    /// Returns whether the switch had the flow at that time already.
    pub(crate) fn had_at(&self, found: &Found, time: Duration) -> bool {
        time + found.age >= self.asked_at
    }

    pub(crate) fn group(&self, id: GroupId) -> Option<&GroupMod> {
        self.groups.get(&id.0)
    }

    pub(crate) fn meter(&self, id: MeterId) -> Option<&MeterMod> {
        self.meters.get(&id.0)
    }

    pub(crate) fn uses_group(&self, id: GroupId) -> bool {
        self.flows().any(|found| uses_group(&found.flow, id))
            || self.groups.values().flat_map(group_actions).any(|it| *it == Action::Group(id))
    }

    pub(crate) fn uses_meter(&self, id: MeterId) -> bool {
        self.flows().any(|found| uses_meter(&found.flow, id))
    }

    /// Takes in a message if it answers a question; returns whether it does.
    pub(crate) fn hear(&mut self, frame: &Frame) -> bool {
        if !self.awaited.contains(&frame.xid) {
            return false;
        }
        if let Message::MultipartReply(reply) = &frame.message {
            self.learn(&reply.body);
            if reply.has_more() {
                return true;
            }
        }
        self.awaited.retain(|xid| *xid != frame.xid);
        true
    }

    fn learn(&mut self, body: &MultipartReplyBody) {
        if self.objects >= MAX_OBJECTS {
            return;
        }
        match body {
            MultipartReplyBody::Flow(flows) => {
                self.has_told_flows = true;
                self.objects += flows.len();
                for found in flows.iter().map(|flow| Found::of(flow, self.version)) {
                    let same = self.flows.entry(Place::of(&found.flow));
                    same.or_insert_with(|| Vec::with_capacity(1)).push(found);
                }
            }
            MultipartReplyBody::GroupDesc(groups) => {
                self.objects += groups.len();
                let groups =
                    groups.iter().map(|it| GroupMod::add(it.kind, it.group_id, it.buckets.clone()));
                self.groups.extend(groups.map(|it| (it.group_id.0, it)));
            }
            MultipartReplyBody::MeterConfig(meters) => {
                self.objects += meters.len();
                let meters =
                    meters.iter().map(|it| MeterMod::add(it.meter_id, it.flags, it.bands.clone()));
                self.meters.extend(meters.map(|it| (it.meter_id.0, it)));
            }
            _ => {}
        }
    }
}

impl Found {
    fn of(stats: &FlowStats, version: Version) -> Self {
        let age = Duration::new(stats.duration_sec.into(), stats.duration_nsec);
        let FlowStats { table_id, priority, cookie, idle_timeout, hard_timeout, .. } = *stats;
        // In OpenFlow 1.0 the switch chooses the table, and no flow-mod names it.
        let table_id = if version == Version::V1_0 { TableId(0) } else { table_id };
        let add = FlowMod::add()
            .with_match(stats.fields.clone())
            .with_instructions(stats.instructions.clone());
        let flow = FlowMod { table_id, priority, cookie, idle_timeout, hard_timeout, ..add };
        Self { flow, age, is_used: stats.packet_count > 0 }
    }
}
