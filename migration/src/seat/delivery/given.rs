//! How far a guest has answered. Its writes do not name their packet-ins, so a packet-in counts as answered when the guest has
//! replied to two later echo requests, or has sent [`STEP`] later packets on.

use crate::delivery::{Position, Stamp};
use bytes::Bytes;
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
    /// The packet-in that ended the last step, and the packets sent on since.
    step: (Option<Stamp>, u32),
    /// The number of the last confirmed packet-in. Standbys cannot go back.
    confirmed: u64,
}

/// Packets that a guest sends on between two checkpoints. A crash repeats two steps at most.
const STEP: u32 = super::MAX_UNCONFIRMED / 2;
/// Packet-ins that are remembered: as many as a guest has at once.
const MAX_WAITING: usize = 4_096;
/// The oldest of them, with which a packet-out is compared.
const MAX_COMPARED: usize = 256;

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
        (self.last_sent, self.step.1) = (data, self.step.1 + 1);
        if self.step.1 < STEP {
            return None;
        }
        let (answered, _) = std::mem::replace(&mut self.step, (Some(stamp), 0));
        self.confirm(answered?)
    }

    fn confirm(&mut self, Stamp { number, position }: Stamp) -> Option<Position> {
        while self.waiting.pop_front_if(|(stamp, _)| stamp.number <= number).is_some() {}
        let is_news = number >= self.confirmed;
        self.confirmed = self.confirmed.max(number);
        is_news.then_some(position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::delivery::Name;

    fn packet(number: u8) -> (Stamp, Bytes) {
        let position = Position::at(Name::default()).then(&[number; 60]);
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
    fn one_answer_with_many_packet_outs_confirms_no_equal_packet() {
        let (mut given, data) = (Given::default(), packet(0).1);
        (1..=100).for_each(|n| given.give(packet(n).0, &data));
        assert!((0..48).all(|_| given.handle_packet_out(&data).is_none()));
    }
}
