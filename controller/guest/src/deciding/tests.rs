use super::*;
use crate::Sightings;
use bytes::Bytes;
use migration::NodeId;
use openflow::framing::Frames;
use openflow::{Dpid, ErrorCode, ErrorMessage, FlowMod, Frame, Message, PacketIn, Version, Xid};
use proptest::prelude::*;
use seat::{GuestNote, Writer};
use state::Decider;
use std::time::Duration;

const DECIDER: Decider = Decider { node: NodeId(0), term: 7 };
const NOW: Duration = Duration::ZERO;

/// A node's connection, and the messages that the switch has not read from it.
struct Wire {
    writer: Writer,
    last_xid: u32,
    unread: Vec<Frame>,
}

impl Exit for Wire {
    fn writer(&self) -> Writer {
        self.writer
    }

    fn decider(&self) -> Option<Decider> {
        Some(DECIDER)
    }

    fn send(&mut self, message: &Message, _: Option<Xid>) -> Option<Xid> {
        self.last_xid += 1;
        self.unread.push(frame(self.last_xid, message.clone()));
        Some(Xid(self.last_xid))
    }
}

fn wire(writer: Writer) -> Wire {
    Wire { writer, last_xid: 1_000, unread: Vec::new() }
}

fn frame(xid: u32, message: Message) -> Frame {
    Frame { version: Version::V1_3, xid: Xid(xid), message }
}

fn write(number: u16) -> Frame {
    frame(number.into(), Message::FlowMod(FlowMod::add().with_priority(number)))
}

fn packet(data: &'static [u8]) -> PacketIn {
    PacketIn::miss(openflow::PortNo(1), data)
}

proptest! {
    /// In each step the guest writes, the switch may move after so many messages, and the batch or its receipt may be lost.
    #[test]
    fn moves_and_lost_notes_leave_each_request_once_and_in_order(steps in prop::collection::vec((0..3_u64, 0..6_usize, 0..6_u8), 1..10)) {
        let (mut courier, mut master) = (Courier::new(0), NodeId(0));
        let mut nodes = [0; 3].map(|_| (Carrier::default(), wire(Writer::Vacant)));
        let (count, mut written, mut confirmed) = (steps.len() as u16, Vec::new(), Vec::new());
        for (step, (target, moves_after, loss)) in (0..).zip(steps.into_iter().chain([(0, 0, 2); 9])) {
            if step < count {
                prop_assert!(courier.push(&write(step), NOW) && courier.push(&frame(100 + u32::from(step), Message::BarrierRequest), NOW));
            }
            let now = crate::TICK_EVERY * step.into();
            let Some((to, GuestNote::Carry { id, requests, .. })) = courier.next([DECIDER.node, master], DECIDER.term, now, |_| true).filter(|_| loss != 0) else { continue };
            let (carrier, wire) = &mut nodes[to.0 as usize];
            wire.writer = if to == master { Writer::Ours } else { Writer::Theirs(master) };
            carrier.accept(DECIDER, id, requests, now);
            let receipt = carrier.next(wire, now);
            for (place, Frame { xid, message, .. }) in wire.unread.drain(..).enumerate() {
                master = if place == moves_after { NodeId(target) } else { master };
                let reply = match message {
                    Message::FlowMod(flow) if to == master => { written.push(flow.priority); continue; }
                    Message::FlowMod(_) => Message::Error(ErrorMessage { code: ErrorCode::BAD_REQUEST_IS_SLAVE, data: Bytes::new() }),
                    _ => Message::BarrierReply,
                };
                prop_assert!(carrier.handle_switch(&frame(xid.0, reply)));
            }
            if let Some((_, GuestNote::Carried { id, done, replies })) = receipt.or_else(|| carrier.next(wire, now)).filter(|_| loss != 1) {
                prop_assert!(courier.handle_receipt(id, done as usize));
                confirmed.extend(Frames::of(replies.into()).flatten().map(|it| it.xid.0 as u16 - 100));
            }
        }
        prop_assert_eq!([written, confirmed], [(); 2].map(|()| Vec::from_iter(0..count)));
    }
}

#[test]
fn an_owner_sends_only_the_writes_of_the_term_in_the_log() {
    for (term, is_sent, is_refused) in [(6, false, true), (7, true, false), (8, false, false)] {
        let (mut carrier, mut wire, mut bytes) =
            (Carrier::default(), wire(Writer::Ours), Vec::new());
        write(1).encode(&mut bytes).unwrap();
        carrier.accept(Decider { term, ..DECIDER }, 1, bytes, NOW);
        let receipt = carrier.next(&mut wire, NOW);
        assert_eq!((!wire.unread.is_empty(), receipt.is_some()), (is_sent, is_refused), "{term}");
    }
}

#[test]
fn a_standby_hears_an_effect_after_its_cause_and_takes_over_the_unheard() {
    let [mut deciding, mut standby] = [(); 2].map(|()| (Turns::default(), Sightings::default()));
    for (turns, _) in [&mut deciding, &mut standby] {
        turns.push(packet(b"flooded"));
        turns.push(packet(b"unheard"));
    }
    deciding.1.note_sent(b"flooded", Dpid(1), NOW);
    standby.0.note_heard(vec![deciding.0.next_own(&deciding.1).unwrap().1], NOW);
    assert_eq!(standby.0.next_copy(&standby.1, NOW), None);
    standby.1.note_sent(b"flooded", Dpid(1), NOW);
    assert_eq!(standby.0.next_copy(&standby.1, NOW), Some(packet(b"flooded")));
    assert_eq!(standby.0.next_copy(&standby.1, NOW), None);
    assert_eq!(standby.0.next_own(&standby.1).unwrap().0, packet(b"unheard"));
}

#[test]
fn a_successor_gets_what_the_failed_guest_has_not_answered() {
    let (seen, [mut deciding, mut standby]) =
        (Sightings::default(), [(); 2].map(|()| Turns::default()));
    let names = [&b"dropped"[..], b"answered", b"copied", b"heard", b"unheard"];
    for name in names {
        deciding.push(packet(name));
        standby.push(packet(name));
    }
    let heard = Vec::from_iter((0..4).map(|_| deciding.next_own(&seen).unwrap().1));
    standby.note_heard(heard.clone(), NOW);
    (0..3).for_each(|_| assert!(standby.next_copy(&seen, NOW).is_some()));
    standby.note_answered(&[heard[1].0]);
    standby.reopen();
    let own = Vec::from_iter(std::iter::from_fn(|| Some(standby.next_own(&seen)?.0)));
    assert_eq!(own, [names[2], names[3], names[4]].map(packet));
}
