//! Moves of a switch whose owner answers one packet-in in fifteen.

use super::node::HELD;
use super::{Move, SWITCH, World};
use migration::delivery::Delivery;
use migration::{MoveRequest, NodeId, Protocol};
use state::Op;

const PROTOCOLS: [Protocol; 3] = [Protocol::Erc, Protocol::Elasticon, Protocol::Direct];

#[test]
fn an_overloaded_owner_moves_and_every_packet_in_is_answered_or_counted() {
    for (delivery, protocol) in Delivery::ALL
        .into_iter()
        .flat_map(|delivery| PROTOCOLS.map(|protocol| (delivery, protocol)))
    {
        let mut world = World::flooded(delivery, 7);
        assert!(!world.has_gap(), "standbys stay in step");
        world.open(protocol, &[2]);
        world.finish();
        assert_eq!(
            (world.owner(), world.uncounted(), world.has_gap()),
            (1, 0, false),
            "{delivery} {protocol}"
        );
        assert!(world.shed() > 0);
    }
}

#[test]
fn full_gates_abort_only_the_move_of_a_source_that_loses_nothing() {
    for (rounds, candidates, has_moved) in
        [(0, &[2][..], false), (4, &[2], true), (4, &[2, 3], true)]
    {
        let mut world = World::flooded(Delivery::AtLeastOnce, rounds);
        world.open(Protocol::Erc, candidates);
        let spares_source = |_: &World, next| !matches!(next, Move::Read(0, _));
        world.settle_if(spares_source);
        world.raise(2 * HELD.packets);
        world.settle_if(spares_source);
        world.finish();
        assert_eq!(
            (world.owner() != 0, world.uncounted()),
            (has_moved, 0),
            "{rounds} {candidates:?}"
        );
    }
}

#[test]
fn streams_that_differ_abort_only_such_a_move_too_and_are_otherwise_a_gap() {
    for (rounds, has_moved) in [(0, false), (4, true)] {
        let mut world = World::flooded(Delivery::AtLeastOnce, rounds);
        world.raise(2);
        world.change(0, |node| node.unread.pop_back());
        world.open(Protocol::Erc, &[2]);
        world.settle();
        assert_eq!((world.owner() != 0, world.has_gap()), (has_moved, has_moved));
    }
}

#[test]
fn a_source_that_is_behind_cuts_without_a_marker_only_if_the_switch_has_dropped_it() {
    for is_dropped in [false, true] {
        let mut world = World::new(Delivery::AtLeastOnce, 3);
        world.step(0, |seat, _| seat.set_behind(true));
        world.raise(3);
        world.open(Protocol::Erc, &[2]);
        world.settle_if(|_, next| !matches!(next, Move::Read(0, _) | Move::Take(0)));
        world.change(0, |node| node.unread.pop_back_if(|_| is_dropped));
        world.finish();
        assert_eq!((world.owner(), world.uncounted(), world.has_gap()), (1, 0, is_dropped));
    }
}

#[test]
fn a_source_that_finishes_its_backlog_sheds_nothing_of_the_winner() {
    let mut world = World::flooded(Delivery::AtLeastOnce, 4);
    world.decide(Op::OpenFinishing(request(Protocol::Erc, &[2])));
    world.settle();
    world.raise(2 * HELD.packets);
    world.finish();
    assert_eq!((world.owner(), world.uncounted()), (1, 0));
}

fn request(protocol: Protocol, candidates: &[u64]) -> MoveRequest {
    MoveRequest {
        dpid: SWITCH,
        candidates: candidates.iter().copied().map(NodeId).collect(),
        protocol,
        deadline_ms: 5_000,
        nonce: 1,
        ..MoveRequest::default()
    }
}

impl World {
    /// Returns a world after so many rounds of fifteen packet-ins and one answer.
    fn flooded(delivery: Delivery, rounds: usize) -> Self {
        let mut world = Self::new(delivery, 3);
        (0..3).for_each(|node| world.step(node, |seat, io| seat.allow_answers(io, 0)));
        for _ in 0..rounds {
            world.raise(15);
            world.settle();
            world.step(0, |seat, io| seat.allow_answers(io, 1));
            world.take(Move::Tick(0));
            world.settle();
        }
        world
    }

    fn raise(&mut self, packet_ins: usize) {
        (0..packet_ins).for_each(|_| self.take(Move::Raise));
    }

    fn open(&mut self, protocol: Protocol, candidates: &[u64]) {
        self.decide(Op::Open(request(protocol, candidates)));
    }

    /// Lets the move end, and the owner answer all that it has.
    fn finish(&mut self) {
        self.settle();
        // Without copies, both nodes wait for a packet-in after the cut.
        self.raise(1);
        self.settle();
        assert!(self.log.migration_of(SWITCH).is_none());
        self.step(self.owner(), |seat, io| seat.allow_answers(io, usize::MAX));
        self.settle();
        assert!(!self.has_disorder(), "{:?}", self.answered);
    }

    fn shed(&self) -> usize {
        self.nodes.iter().map(|node| node.io.shed).sum()
    }

    fn uncounted(&self) -> usize {
        usize::from(self.raised).abs_diff(self.answered.len() + self.shed())
    }
}
