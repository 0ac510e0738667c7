//! How far a guest has answered. Its writes do not name their packet-ins, so a packet-in counts as answered when the guest has
//! replied to two later echo requests, or has sent [`STEP`] later packets on.

use super::Checkpoints;
use crate::stream::Stamp;
use crate::stream::buffer::{Origin, Run};
use bytes::Bytes;
use migration::delivery::Position;
use std::collections::VecDeque;

/// The packet-ins that a guest has been given.
#[derive(Clone, Debug, Default)]
pub(super) struct Given {
    /// The last one before each of the last two echo requests, if it is news.
    before_echoes: [Option<Stamp>; 2],
    /// Those after the last one that the guest has sent on.
    waiting: VecDeque<(Stamp, Bytes)>,
    /// That packet. Further packet-outs with it belong to the same answer.
    last_sent: Bytes,
    /// The unconfirmed ones that were sent on, or left to the guest of a former owner. A crash repeats them.
    sent: VecDeque<Stamp>,
    /// This node's first checkpoint, if the former owner has left an unknown number of unconfirmed ones before it.
    unseen_until: Option<Stamp>,
    /// Whether this node has opened its gate since another one answered.
    is_owner: bool,
    /// Whether the guest has lost those that wait.
    is_lost: bool,
    /// The number of the last confirmed packet-in. Standbys cannot go back.
    confirmed: u64,
}

/// Packets that a guest sends on between two checkpoints. A crash repeats two steps at most.
const STEP: usize = super::MAX_UNCONFIRMED as usize / 2;
/// Packet-ins that are remembered: as many as a guest has at once.
const MAX_WAITING: usize = 4_096;
/// The oldest of them, with which a packet-out is compared.
const MAX_COMPARED: usize = 256;

impl Checkpoints {
    /// Takes in that the guest has lost its packet-ins; returns whether the next release replays them.
    pub(crate) fn lose_guest(&mut self) -> bool {
        let has_lost = self.given.is_owner && !self.given.waiting.is_empty();
        self.is_interrupted |= has_lost;
        self.given.is_lost |= has_lost;
        has_lost
    }

    /// Takes in what the gate releases to a guest. After a move, the copies before that are the former guest's.
    pub(crate) fn guest_takes_over(&mut self, released: &VecDeque<Run>, is_replay: bool) {
        if is_replay && (self.given.is_lost || self.copies.own_stamp().is_none()) {
            self.given = Given { is_owner: true, ..Given::default() };
            return;
        }
        let stamps = || self.copies.unanswered().map(|(stamp, _)| stamp);
        let earlier = match released.iter().find(|held| held.packet().is_some()) {
            None => Some(usize::MAX),
            Some(first) if let Origin::Handed(first) = first.origin() => {
                stamps().position(|stamp| Some(stamp.position) == first)
            }
            Some(first) => stamps().position(|stamp| Some(stamp) == first.stamp()),
        };
        if !is_replay && !self.given.is_owner && !self.copies.is_in_step() {
            let mut packets = released.iter().filter(|held| held.packet().is_some());
            self.given.unseen_until = self.copies.first_checkpoint_stamp().filter(|first| {
                packets.all(|held| held.stamp().is_some_and(|it| it.number > first.number))
            });
        }
        self.given.inherit(
            stamps().take(earlier.unwrap_or(0)).filter(|stamp| stamp.position != Position::NONE),
        );
    }
}

impl Given {
    pub(super) fn give(&mut self, stamp: Stamp, data: &Bytes) {
        if self.waiting.len() < MAX_WAITING {
            self.waiting.push_back((stamp, data.clone()));
        }
    }

    /// Takes in an echo request behind the packet-in `last`.
    pub(super) fn ask(&mut self, last: Option<Stamp>) {
        self.before_echoes[1] = last;
    }

    /// Takes in an echo reply; returns what a checkpoint can now confirm.
    pub(super) fn handle_reply(&mut self) -> Option<Position> {
        let [answered, next] = self.before_echoes;
        self.before_echoes = [next, None];
        self.confirm(answered?)
    }

    /// The same for a packet-out.
    pub(super) fn handle_packet_out(&mut self, data: &Bytes) -> Option<Position> {
        if *data == self.last_sent {
            return None;
        }
        let place = self.waiting.iter().take(MAX_COMPARED).position(|(_, it)| it == data)?;
        let (stamp, data) = self.waiting.drain(..=place).next_back()?;
        self.last_sent = data;
        self.sent.push_back(stamp);
        let surplus = self.sent.len().checked_sub(2 * STEP);
        mark!(guest_follows_unseen_packet_ins, self.unseen_until.is_some());
        let due = surplus.map(|it| self.sent[it + STEP - 1]).or(self.unseen_until.take());
        self.confirm(due?)
    }

    /// Takes in that the gate opens, and the unconfirmed packet-ins before those that it releases.
    pub(super) fn inherit(&mut self, earlier: impl Iterator<Item = Stamp>) {
        if !std::mem::replace(&mut self.is_owner, true) {
            // Another owner may have confirmed more since these requests.
            self.before_echoes = [None; 2];
            let known = self.sent.back().map(|stamp| stamp.number);
            self.sent.extend(earlier.filter(|stamp| Some(stamp.number) > known));
        }
    }

    /// Takes in that another node answers. The switch may return before that has confirmed anything.
    pub(super) fn disown(&mut self) {
        let Self { mut sent, waiting, .. } = std::mem::take(self);
        sent.extend(waiting.into_iter().map(|(stamp, _)| stamp));
        self.sent = sent;
    }

    /// Takes in what another node has confirmed; returns that packet-in if it is one of these.
    pub(super) fn follow(&mut self, position: Position) -> Option<Stamp> {
        self.unseen_until = None;
        let oldest = || self.sent.pop_front().or_else(|| Some(self.waiting.pop_front()?.0));
        std::iter::from_fn(oldest).find(|stamp| stamp.position.is_at(position))
    }

    /// Returns whether the guest has lost packet-ins, or its answers had to go through another owner that has confirmed none.
    pub(super) fn is_doubtful(&self) -> bool {
        mark!(guest_has_answered_through_another_owner, !self.is_owner && self.is_ahead());
        self.is_lost || (!self.is_owner && self.is_ahead())
    }

    /// Returns whether this node has dropped the copies of packet-ins that no checkpoint has confirmed.
    pub(super) fn is_ahead(&self) -> bool {
        !self.sent.is_empty() || !self.waiting.is_empty()
    }

    fn confirm(&mut self, Stamp { number, position }: Stamp) -> Option<Position> {
        while self.sent.pop_front_if(|stamp| stamp.number <= number).is_some() {}
        while self.waiting.pop_front_if(|(stamp, _)| stamp.number <= number).is_some() {}
        let is_news = number >= self.confirmed;
        self.confirmed = self.confirmed.max(number);
        is_news.then_some(position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use migration::delivery::Name;

    fn packet(number: u8) -> (Stamp, Bytes) {
        let position = Position { count: number.into(), ..Position::at(Name::default()) };
        (Stamp { number: number.into(), position }, vec![number].into())
    }

    #[test]
    fn packet_outs_confirm_a_step_behind_and_a_late_echo_does_not_go_back() {
        let mut given = Given::default();
        (1..=100).map(packet).for_each(|(stamp, data)| given.give(stamp, &data));
        given.ask(Some(packet(20).0));
        let confirms = |n| Some((n, given.handle_packet_out(&packet(n).1)?));
        let confirmed: Vec<_> = (2..=100).step_by(2).filter_map(confirms).collect();
        assert_eq!(confirmed, [(64, packet(32).0.position), (96, packet(64).0.position)]);
        assert_eq!([given.handle_reply(), given.handle_reply()], [None, None]);
    }

    #[test]
    fn what_a_former_owner_has_left_unconfirmed_counts_towards_the_limit() {
        let mut given = Given::default();
        given.inherit((1..=40).map(|n| packet(n).0));
        given.follow(packet(10).0.position);
        (41..=42).map(packet).for_each(|(stamp, data)| given.give(stamp, &data));
        let confirmed = [41, 42].map(|n| given.handle_packet_out(&packet(n).1));
        assert_eq!(confirmed, [None, Some(packet(26).0.position)]);
    }

    #[test]
    fn an_echo_from_the_time_of_another_owner_confirms_nothing() {
        let mut given = Given::default();
        given.ask(Some(packet(5).0));
        given.inherit(std::iter::empty());
        assert_eq!([given.handle_reply(), given.handle_reply()], [None, None]);
    }

    #[test]
    fn one_answer_with_many_packet_outs_confirms_no_equal_packet() {
        let (mut given, data) = (Given::default(), packet(0).1);
        (1..=100).for_each(|n| given.give(packet(n).0, &data));
        assert!((0..48).all(|_| given.handle_packet_out(&data).is_none()));
    }
}
