//! What the busiest messages cost: neither decoding a packet-in nor answering it allocates anything.

use bytes::{Bytes, BytesMut};
use openflow::{
    Action, BufferId, FlowMod, Frame, MacAddr, Match, Message, PacketIn, PacketInReason, PacketOut,
    PortNo, TableId, Version, Xid, framing, key,
};

use crate::fuzz::counting::counted;
use crate::lengths::lists;
use crate::{hex, stamped};

fn packet_in(length: usize) -> Vec<u8> {
    let message = Message::PacketIn(PacketIn {
        buffer_id: BufferId::NO_BUFFER,
        total_len: length as u16,
        reason: PacketInReason::APPLY_ACTION,
        table_id: TableId(0),
        cookie: 7,
        fields: Match::any().with(key::IN_PORT, PortNo(3)).with(key::TUNNEL_ID, 9),
        data: Bytes::from(vec![0xab; length]),
    });
    let mut out = Vec::new();
    openflow::encode(Version::V1_3, Xid(0), &message, &mut out).expect("it fits");
    out
}

#[test]
fn decoding_a_packet_in_allocates_nothing() {
    let mut buffer = BytesMut::from(&[packet_in(64), packet_in(9_000)].concat()[..]);
    // The first cut of a buffer makes it shareable, once.
    let small = framing::next_frame(&mut buffer).expect("a frame").expect("all of it");
    let (large, cost) = counted(|| framing::next_frame(&mut buffer));
    assert_eq!(cost.times, 0, "cutting a message off the stream copies nothing");
    for message in [small, large.expect("a frame").expect("all of it")] {
        let (frame, cost) = counted(|| Frame::decode(&message).expect("it is valid"));
        assert_eq!(cost.times, 0, "the packet is a slice, and the fields are in place");
        drop(frame);
    }
}

/// The longest lists of the smallest elements that one message can hold.
#[test]
fn no_list_allocates_out_of_proportion_to_its_message() {
    let is_read = |name: &str, message: Bytes| {
        let (frame, cost) = counted(|| Frame::decode(&message));
        assert!(cost.largest <= 10 * message.len(), "{name}: {cost:?}");
        frame.is_ok()
    };
    let read = lists().filter(|list| is_read(list.name, list.message(list.room()))).count();
    assert!(read >= 35, "only {read} lists may fill their message");

    // The elements of these lists have no length field.
    let features = "01 06 0000 00000007 0000000000000001 00000000 01 000000 00000000 00000000";
    for (name, head, size) in [
        ("ports of 1.0", features, 48),
        ("tables of 1.0", "01 11 0000 00000007 0003 0000", 64),
        ("tables", "04 13 0000 00000007 0003 0000 00000000", 24),
        ("port statistics of 1.3", "04 13 0000 00000007 0004 0000 00000000", 112),
        ("queue statistics of 1.3", "04 13 0000 00000007 0005 0000 00000000", 40),
        ("ports of 1.3", "04 13 0000 00000007 000d 0000 00000000", 64),
    ] {
        let mut message = hex(head).to_vec();
        let times = (usize::from(u16::MAX) - message.len()) / size;
        message.resize(message.len() + times * size, 0);
        assert!(is_read(name, stamped(&message)), "{name}");
    }
}

/// What a learning switch does once it knows both hosts: the busiest path that there is.
#[test]
fn answering_a_packet_in_with_a_flow_allocates_nothing() {
    let message = Bytes::from(packet_in(64));
    let mac = |last| MacAddr([2, 0, 0, 0, 0, last]);
    let mut out = Vec::with_capacity(1_000);
    let answer = |out: &mut Vec<u8>| {
        let frame = Frame::decode(&message).expect("it is valid");
        let Message::PacketIn(packet) = frame.message else { panic!("it is a packet-in") };
        let to_port = || [Action::output(PortNo(2))];
        let fields = Match::any()
            .with(key::IN_PORT, PortNo(3))
            .with(key::ETH_DST, mac(1))
            .with(key::ETH_SRC, mac(2));
        let flow = FlowMod::add().with_priority(10).with_match(fields).with_actions(to_port());
        let packet_out = PacketOut::new(to_port(), packet.data);
        for message in [Message::FlowMod(flow), Message::PacketOut(packet_out)] {
            openflow::encode(Version::V1_3, frame.xid, &message, out).expect("it fits");
        }
    };
    let ((), cost) = counted(|| answer(&mut out));
    assert_eq!(cost.times, 0);
}

#[test]
fn encoding_into_a_buffer_with_room_allocates_nothing() {
    let frame = Frame::decode(&packet_in(1_500).into()).expect("it is valid");
    let mut out = Vec::with_capacity(2_000);
    let ((), cost) = counted(|| frame.encode(&mut out).expect("it fits"));
    assert_eq!(cost.times, 0);
}
