//! When a guest got the packet-ins that it has not answered yet.

use crate::recent::digest;
use openflow::{BufferId, PacketIn};
use std::collections::VecDeque;
use std::time::Duration;

/// Times the answers of one connection.
#[derive(Debug)]
pub(crate) struct Stopwatch {
    /// The unanswered packet-ins, the oldest first.
    waiting: VecDeque<(u64, Answered)>,
    answered_at: Duration,
    /// The recent time for one packet-in, without its wait for earlier ones.
    each: Option<Duration>,
}

/// A packet-in that a guest has answered with a packet-out.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Answered {
    /// When the guest got it.
    pub given_at: Duration,
    /// Whether another guest answers it for the network.
    pub is_copy: bool,
}

/// Packet-ins that are timed at once; the oldest gives way.
const MAX_WAITING: usize = 4_096;
/// The longest time between two answers of a busy guest.
const LONGEST_GAP: Duration = Duration::from_millis(50);

impl Default for Stopwatch {
    /// A new guest counts as slow: what it has been given cannot move any more.
    fn default() -> Self {
        Self {
            waiting: VecDeque::new(),
            answered_at: Duration::ZERO,
            each: Some(Duration::from_millis(5)),
        }
    }
}

impl Stopwatch {
    pub(crate) fn start(&mut self, packet: &PacketIn, answered: Answered) {
        if self.waiting.len() == MAX_WAITING {
            self.waiting.pop_front();
        }
        self.waiting.push_back((digest(packet.buffer_id, &packet.data), answered));
    }

    /// Returns the packet-in that a packet-out answers. Guests answer in order, so those before it need no packet-out.
    pub(crate) fn stop(
        &mut self,
        buffer_id: BufferId,
        data: &[u8],
        now: Duration,
    ) -> Option<Answered> {
        let digest = digest(buffer_id, data);
        let place = self.waiting.iter().position(|(known, _)| *known == digest)?;
        let (_, answered) = self.waiting.drain(..=place).next_back()?;
        let since = std::mem::replace(&mut self.answered_at, now).max(answered.given_at);
        let took = now.saturating_sub(since) / (place as u32 + 1);
        self.each = Some(self.each.map_or(took, |each| (7 * each + took) / 8));
        Some(answered)
    }

    /// Estimates how many packet-ins the guest has yet to handle, and the time for each.
    pub(crate) fn work(&self, now: Duration) -> Option<(u64, Duration)> {
        let each = self.each.filter(|each| !each.is_zero())?;
        let since = self.waiting.front().map_or(now, |(_, it)| it.given_at.max(self.answered_at));
        // These may have needed no packet-out.
        let passed = now.saturating_sub(since).div_duration_f64(each) as u64;
        Some(((self.waiting.len() as u64).saturating_sub(passed), each))
    }

    /// Returns whether packet-ins wait, and the guest has answered one a moment ago.
    pub(crate) fn is_running(&self, now: Duration) -> bool {
        !self.waiting.is_empty() && now < self.answered_at + LONGEST_GAP
    }

    /// Drops the estimate if packet-ins have had no answer since this time: they are of another kind.
    pub(crate) fn doubt(&mut self, since: Duration) {
        if self.waiting.front().is_some_and(|(_, it)| it.given_at.max(self.answered_at) < since) {
            self.each = None;
        }
    }

    /// Forgets what the guest has left unanswered since before this time, so that a repeated frame is not timed from then.
    pub(crate) fn expire(&mut self, before: Duration) {
        while self.waiting.pop_front_if(|(_, it)| it.given_at < before).is_some() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packet_ins_without_an_answer_stop_counting_as_work() {
        let (ms, mut watch) = (Duration::from_millis, Stopwatch::default());
        watch.waiting.extend((0..30).map(|id| (id, Answered { given_at: ms(0), is_copy: false })));
        watch.stop(BufferId(9), &[], ms(50)).unwrap();
        assert_eq!([50, 100].map(|at| watch.work(ms(at))), [Some((20, ms(5))), Some((10, ms(5)))]);
        assert_eq!([60, 100].map(|at| watch.is_running(ms(at))), [true, false]);
        watch.doubt(ms(51));
        assert_eq!(watch.work(ms(51)), None);
    }
}
