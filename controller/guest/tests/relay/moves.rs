//! Messages that are under way when the switch changes hands.

use super::*;
use openflow::{MultipartReply, MultipartReplyBody, PacketIn, PacketOut};
use seat::GuestPacket;

impl Rig {
    /// Passes on a packet-in of one byte; returns what the guest is sent.
    pub(super) fn hear(&mut self, heard: fn(PacketIn) -> GuestPacket, byte: u8) -> Vec<Message> {
        self.relay.handle_heard(&mut self.node, heard(packet(byte)));
        self.deliver()
    }
}

pub(super) fn packet(byte: u8) -> PacketIn {
    PacketIn::miss(PortNo(1), vec![byte])
}

fn answer(byte: u8) -> Message {
    Message::PacketOut(PacketOut::new([], vec![byte].into()))
}

#[test]
fn late_answers_go_to_the_new_owner_while_copies_wait() {
    let mut rig = Rig::started(Writer::Ours);
    rig.turn(Writer::Undecided);
    rig.send(answer(1));
    rig.turn(STANDBY);
    assert_eq!(rig.hear(GuestPacket::Copy, 3), []);
    rig.send(answer(2));
    assert_eq!(rig.pass(1), [Message::PacketIn(packet(3))]);
    rig.write(flow(3));
    assert_eq!((rig.writes(), rig.node.to_owner), (vec![], vec![answer(1), answer(2)]));
}

#[test]
fn a_standby_forwards_only_what_no_other_guest_sends() {
    let mut rig = Rig::started(Writer::Ours);
    rig.hear(GuestPacket::Own, 1);
    rig.turn(STANDBY);
    rig.pass(2);
    rig.hear(GuestPacket::Copy, 2);
    let lldp = PacketOut::new([], [&[0; 12][..], &[0x88, 0xcc]].concat().into());
    let flooded = Message::PacketOut(PacketOut { in_port: PortNo(1), ..lldp.clone() });
    let probe = Message::PacketOut(lldp);
    let arp = |operation| {
        let data = [&[0; 12][..], &[0x08, 0x06, 0, 1, 8, 0, 6, 4, 0, operation]].concat();
        Message::PacketOut(PacketOut::new([], data.into()))
    };
    for message in [answer(1), answer(2), answer(3), probe.clone(), flooded, arp(1), arp(2)] {
        rig.send(message);
    }
    assert_eq!(rig.node.to_owner, [answer(1), probe, arp(1)]);
}

#[test]
fn a_former_owner_forwards_changes_up_to_a_deletion_of_all_flows() {
    let mut rig = Rig::new(Writer::Ours).configured([FlowMod::delete()]);
    rig.turn(STANDBY);
    for change in [flow(1), FlowMod::delete(), flow(2)] {
        rig.write(change);
    }
    assert_eq!(rig.node.to_owner, [Message::FlowMod(flow(1))]);
}

#[test]
fn a_late_answer_waits_until_the_node_knows_that_it_decides() {
    let mut rig = Rig::started(STANDBY);
    rig.relay.handle_late(&mut rig.node, Message::FlowMod(flow(1)));
    rig.turn(Writer::Ours);
    assert_eq!(rig.flows(), [1]);
}

#[test]
fn a_late_answer_waits_until_the_guest_has_written_its_configuration() {
    let mut rig = Rig::new(STANDBY);
    rig.turn(Writer::Ours);
    rig.relay.handle_late(&mut rig.node, answer(1));
    rig.pass(2);
    assert_eq!(rig.writes(), [answer(1)]);
}

#[test]
fn a_flow_for_a_copy_stays_out_though_the_guest_has_answered_echoes_out_of_turn() {
    let mut rig = Rig::started(STANDBY);
    rig.hear(GuestPacket::Copy, 1);
    rig.turn(Writer::Ours);
    let echo = encoded(Xid(1), &Message::EchoReply(Bytes::new()));
    let (for_copy, by_user) = (Message::FlowMod(flow(1)), Message::FlowMod(flow(2)));
    let [for_copy, packet, by_user] = [for_copy, answer(1), by_user].map(|it| encoded(XID, &it));
    for message in [&echo, &echo, &for_copy, &packet, &echo, &by_user, &echo] {
        rig.relay.handle_guest(&mut rig.node, message).unwrap();
        rig.deliver();
    }
    assert_eq!(rig.flows(), [2]);
}

#[test]
fn an_answer_to_a_copy_stays_out_though_no_other_guest_has_decided_since() {
    for first in [Writer::Ours, STANDBY] {
        let mut rig = Rig::started(first);
        rig.other_writes(flow(1));
        rig.node.switch.receive(PortNo(1), vec![2; 60].into(), rig.node.now, &mut vec![]);
        rig.turn(Writer::Ours);
        rig.turn(Writer::Undecided);
        assert_eq!(
            [rig.hear(GuestPacket::Copy, 1), rig.pass(4)].concat(),
            [Message::PacketIn(packet(1))]
        );
        rig.write(flow(1).with_actions([]));
        rig.turn(Writer::Ours);
        assert_eq!(rig.writes(), []);
    }
}

#[test]
fn the_answer_to_a_packet_in_outlasts_a_long_wait() {
    for next in [Writer::Ours, STANDBY] {
        let mut rig = Rig::started(Writer::Ours);
        rig.hear(GuestPacket::Own, 1);
        rig.turn(Writer::Undecided);
        rig.send(answer(1));
        rig.pass(4);
        rig.turn(next);
        assert_eq!([rig.writes(), rig.node.to_owner].concat(), [answer(1)]);
    }
}

#[test]
fn a_new_owner_sends_late_answers_but_not_its_own_to_copies() {
    let mut rig = Rig::started(STANDBY);
    rig.hear(GuestPacket::Copy, 1);
    rig.hear(GuestPacket::Copy, 2);
    rig.turn(Writer::Ours);
    rig.tick();
    rig.relay.handle_late(&mut rig.node, answer(1));
    rig.send(answer(1));
    // A host repeats a frame.
    rig.hear(GuestPacket::Own, 2);
    rig.send(answer(2));
    assert_eq!(rig.writes(), [answer(1), answer(2)]);
}

#[test]
fn a_new_owners_packet_ins_wait_until_its_guest_has_answered_the_copies() {
    let mut rig = Rig::started(STANDBY);
    rig.hear(GuestPacket::Copy, 1);
    rig.node.say = Writer::Ours;
    rig.relay.follow(&mut rig.node);
    let echo = encoded(rig.node.to_guest[0].xid, &Message::EchoReply(Bytes::new()));
    assert_eq!(rig.hear(GuestPacket::Own, 2), []);
    // The guest answers the echo out of turn, and the copy with a packet of its own making.
    for message in [&echo, &encoded(XID, &answer(101)), &echo, &echo] {
        assert_eq!(rig.deliver(), []);
        rig.relay.handle_guest(&mut rig.node, message).unwrap();
    }
    assert_eq!(rig.deliver(), [Message::PacketIn(packet(2))]);
    rig.send(answer(102));
    assert_eq!(rig.writes(), [answer(102)]);
}

#[test]
fn a_write_that_the_fence_stops_waits_with_its_barrier() {
    let mut rig = Rig::started(Writer::Ours);
    rig.node.writes_left = 0;
    rig.write(flow(1));
    assert_eq!((rig.send(Message::BarrierRequest), rig.flows()), (vec![], vec![]));
    assert_eq!((rig.turn(Writer::Ours), rig.flows()), (vec![Message::BarrierReply], vec![1]));
}

#[test]
fn after_a_long_wait_flows_are_sent_and_packets_are_not() {
    let mut rig = Rig::started(Writer::Ours);
    rig.turn(Writer::Undecided);
    for message in [answer(1), Message::FlowMod(flow(1)), Message::BarrierRequest] {
        rig.send(message);
    }
    assert_eq!(rig.pass(4), [Message::BarrierReply]);
    rig.turn(Writer::Ours);
    assert_eq!(rig.writes(), [Message::FlowMod(flow(1))]);
}

#[test]
fn a_multipart_reply_is_whole_though_the_switch_moves_between_its_parts() {
    let mut rig = Rig::started(Writer::Ours);
    (0..350).for_each(|priority| rig.other_writes(flow(priority)));
    rig.relay.handle_guest(&mut rig.node, &encoded(XID, &ask_flows())).unwrap();
    for say in [Writer::Undecided, STANDBY, Writer::Ours] {
        let part = rig.node.from_switch.pop_front().unwrap();
        rig.relay.handle_switch(&mut rig.node, &part);
        rig.node.say = say;
        rig.relay.follow(&mut rig.node);
    }
    let sizes = rig.deliver().into_iter().map(|part| match part {
        Message::MultipartReply(MultipartReply {
            body: MultipartReplyBody::Flow(flows), ..
        }) => flows.len(),
        other => panic!("{other:?}"),
    });
    assert_eq!(sizes.collect::<Vec<_>>(), [100, 100, 100, 50]);
}
