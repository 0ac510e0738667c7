//! The flows of the learning bridge, and its packets.

use crate::packet::ethernet::Header;
use crate::{Out, Station};
use bytes::Bytes;
use openflow::{
    Action, BufferId, FlowMod, FlowModFlags, Instruction, Match, Message, PacketIn, PacketOut,
    PortNo, key,
};

/// Returns the table-miss flow, which sends packets to the controller. The switch reports its removal.
pub fn miss() -> FlowMod {
    let to_controller = [Action::output(PortNo::CONTROLLER)];
    let flow = FlowMod::add().with_cookie(COOKIE).with_actions(to_controller);
    flow.with_flags(FlowModFlags::SEND_FLOW_REM)
}

/// The flow for packets to a known host.
///
/// Such flows differ in a few values only, and there may be a million a second: one is kept, and changed for each packet.
#[derive(Debug)]
pub(super) struct UnicastFlow(Message);

impl Default for UnicastFlow {
    fn default() -> Self {
        let flow = FlowMod::add()
            .with_cookie(COOKIE)
            .with_priority(PRIORITY)
            .with_actions([Action::output(PortNo::ANY)]);
        let (idle_timeout, hard_timeout) = (IDLE_TIMEOUT_S, HARD_TIMEOUT_S);
        Self(Message::FlowMod(FlowMod { idle_timeout, hard_timeout, ..flow }))
    }
}

impl UnicastFlow {
    /// Returns the flow from `in_port` to `out_port` for these addresses, which also releases `buffer_id`; `retag` sets the egress tag.
    pub(super) fn to(
        &mut self,
        header: &Header,
        in_port: PortNo,
        out_port: PortNo,
        retag: &[Action],
        buffer_id: BufferId,
    ) -> &Message {
        if let Message::FlowMod(flow) = &mut self.0 {
            flow.buffer_id = buffer_id;
            flow.fields.set(key::IN_PORT, in_port);
            flow.fields.set(key::ETH_DST, header.dst);
            flow.fields.set(key::ETH_SRC, header.src);
            flow.fields.set(key::VLAN_VID, header.vlan_vid());
            let output = Action::output(out_port);
            flow.instructions[0] = if retag.is_empty() {
                Instruction::apply_actions([output])
            } else {
                Instruction::apply_actions(retag.iter().cloned().chain([output]))
            };
        }
        &self.0
    }
}

pub(super) fn packet_out(
    packet: &PacketIn,
    in_port: PortNo,
    actions: impl IntoIterator<Item = Action>,
) -> Message {
    let buffer_id = packet.buffer_id;
    let is_here = buffer_id == BufferId::NO_BUFFER;
    let data = if is_here { packet.data.clone() } else { Bytes::new() };
    Message::PacketOut(PacketOut { buffer_id, in_port, ..PacketOut::new(actions, data) })
}

/// Deletes our flows to and from a station, so that its next frame raises a packet-in. Flows of the same address in other VLANs are
/// deleted too, and reinstalled on demand.
pub(super) fn delete_flows_of(station: Station, out: &mut dyn Out) {
    delete_flows_to(station, out);
    delete_flows(Match::any().with(key::ETH_SRC, station.address), PortNo::ANY, out);
}

pub(super) fn delete_flows_to(station: Station, out: &mut dyn Out) {
    delete_flows(Match::any().with(key::ETH_DST, station.address), PortNo::ANY, out);
}

/// Deletes our flows that match `fields` and lead to `out_port`.
pub(super) fn delete_flows(fields: Match, out_port: PortNo, out: &mut dyn Out) {
    let delete = FlowMod::delete().with_cookie_filter(COOKIE, u64::MAX).with_match(fields);
    out.send(&Message::FlowMod(FlowMod { out_port, ..delete }));
}

/// Cookie of every flow of this application: "baton", then its number.
const COOKIE: u64 = 0x6261_746f_6e00_0001;
/// Above the table-miss flow, below what an operator would add.
const PRIORITY: u16 = 10;
/// Lifetime of an unused flow.
const IDLE_TIMEOUT_S: u16 = 60;
/// Lifetime of any flow. It limits how long a wrong flow lasts, and refreshes a busy host before its address ages out.
pub(super) const HARD_TIMEOUT_S: u16 = 240;
