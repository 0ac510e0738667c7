//! What Open vSwitch adds to OpenFlow, and what is special in OpenFlow 1.0.

use super::moves::packet;
use super::*;
use openflow::nicira::{PacketIn2, PacketIn2Property, PacketInFormat};
use openflow::{
    Bucket, FlowModCommand, GroupId, GroupMod, GroupType, NiciraMessage, PacketIn, PacketInReason,
    SwitchConfig,
};
use seat::GuestPacket;

fn nicira(message: NiciraMessage) -> Message {
    Message::Nicira(Box::new(message))
}

#[test]
fn add_or_modify_of_a_group_is_a_write_like_any_other() {
    let group = |number, port| {
        GroupMod::add(
            GroupType::All,
            GroupId(number),
            vec![Bucket::new(vec![Action::output(PortNo(port))])],
        )
    };
    let write = |number, port| group(number, port).to_add_or_modify(VERSION).unwrap();
    let mut rig = Rig::new(STANDBY);
    rig.send(write(1, 1));
    assert_eq!((rig.turn(Writer::Ours), rig.pass(1)), (vec![], vec![]));
    assert_eq!(rig.node.switch.groups()[0].buckets, group(1, 1).buckets);
    assert_eq!(rig.send(write(1, 2)), []);
    assert_eq!(rig.node.switch.groups()[0].buckets, group(1, 2).buckets);

    rig.node.declared = Target::new(1, [], [Declared::new("2", group(2, 1))], []);
    assert_eq!(error(&rig.send(write(2, 3))), ErrorCode::GROUP_MOD_PERMISSIONS);
    rig.turn(STANDBY);
    rig.send(write(1, 3));
    assert_eq!(rig.node.to_owner, [write(1, 3)]);
}

#[test]
fn a_guest_gets_packet_ins_in_the_form_that_it_has_asked_for() {
    let fields = Match::any().with(key::IN_PORT, PortNo(1));
    let standard = |byte| PacketIn { fields: fields.clone(), ..packet(byte) };
    let mut paused = PacketIn2::from(standard(1));
    paused.properties.push(PacketIn2Property::Continuation(Bytes::from_static(b"state")));
    for (format, original, made) in [
        (
            PacketInFormat::NXT_PACKET_IN,
            NiciraMessage::PacketIn(standard(1)),
            NiciraMessage::PacketIn(standard(2)),
        ),
        (
            PacketInFormat::NXT_PACKET_IN2,
            NiciraMessage::PacketIn2(paused.clone()),
            NiciraMessage::PacketIn2(standard(2).into()),
        ),
    ] {
        let mut rig = Rig::started(STANDBY);
        let request = nicira(NiciraMessage::SetPacketInFormat(format));
        rig.send(request.clone());
        assert_eq!(rig.node.to_switch.last().unwrap().message, request);

        let frame = Frame { version: VERSION, xid: Xid(0), message: nicira(original) };
        assert!(!rig.relay.handle_switch(&mut rig.node, &frame));
        assert_eq!(
            guest::standard_packet_in(&frame).unwrap().message,
            Message::PacketIn(standard(1))
        );
        // The second one has come through another node.
        for byte in [1, 2] {
            rig.relay.handle_heard(&mut rig.node, GuestPacket::Copy(standard(byte)));
        }
        assert_eq!(rig.deliver(), [frame.message, nicira(made)]);

        rig.turn(Writer::Ours);
        rig.send(nicira(NiciraMessage::Resume(paused.clone())));
        rig.pass(1);
        assert_eq!(rig.writes(), [], "the former owner's guest resumes it");
    }
}

#[test]
fn a_modification_of_openflow_1_0_sets_the_cookie_also_when_it_is_replayed() {
    let mut rig = Rig::of_version(Version::V1_0, Writer::Ours);
    rig.write(flow(1).with_cookie(1));
    rig.turn(Writer::Undecided);
    let modify = |flow: FlowMod| FlowMod { command: FlowModCommand::Modify, ..flow };
    rig.write(flow(2).with_cookie(2));
    rig.write(modify(flow(3).with_cookie(7)));
    rig.pass(4);
    rig.turn(Writer::Ours);
    let cookies =
        |rig: &Rig| rig.node.switch.flows().iter().map(|it| it.cookie).collect::<Vec<_>>();
    assert_eq!(cookies(&rig), [7, 7]);

    // A declared flow makes the relay carry it out flow by flow.
    rig.declare(flow(9));
    rig.write(modify(flow(3).with_cookie(8)));
    assert_eq!(cookies(&rig), [cookie::FLOW, 8, 8]);
}

#[test]
fn the_flag_of_openflow_1_0_asks_for_packets_with_an_invalid_ttl() {
    let fields = Match::any().with(key::IN_PORT, PortNo(1));
    let expired = PacketIn { reason: PacketInReason::INVALID_TTL, fields, ..packet(1) };
    for (say, heard) in
        [(Writer::Ours, GuestPacket::Own as fn(_) -> _), (STANDBY, GuestPacket::Copy)]
    {
        let mut rig = Rig::of_version(Version::V1_0, say);
        rig.pass(1);
        for (flags, packets) in [(SwitchConfig::INVALID_TTL_TO_CONTROLLER, 1), (0, 0)] {
            let config = SwitchConfig { flags, miss_send_len: 128 };
            rig.send(Message::SetConfig(config));
            assert_eq!(rig.send(Message::GetConfigRequest), [Message::GetConfigReply(config)]);
            rig.relay.handle_heard(&mut rig.node, heard(expired.clone()));
            assert_eq!(rig.deliver().len(), packets);
        }
    }
}
