//! The backlog that a source is handing over. It may be longer than this node has memory for.

use crate::stream::buffer::{Buffer, Run};
use std::time::Duration;

/// What has arrived of a source's backlog.
#[derive(Clone, Debug, Default)]
pub(super) struct Handed {
    kept: Buffer,
    shed: usize,
}

impl Handed {
    /// Returns how many packet-ins have arrived, including those that were shed.
    pub(super) fn count(&self) -> u64 {
        (self.kept.len() + self.shed) as u64
    }

    pub(super) fn bytes(&self) -> usize {
        self.kept.bytes()
    }

    /// Adds a packet-in, and sheds the oldest ones beyond `max_bytes`. The first stays: its position says how far the source has answered.
    pub(super) fn push(&mut self, packet: Run, max_bytes: usize) {
        self.kept.push(packet);
        while self.bytes() > max_bytes
            && self.kept.len() > 1
            && let (Some(first), _) = (self.kept.take(1), self.kept.take(1))
        {
            self.kept.push_front(first);
            self.shed += 1;
        }
    }

    pub(super) fn shed(&self) -> usize {
        self.shed
    }

    /// Returns the packet-ins, of which the oldest has `waited` at the source. They are taken to have come at even intervals.
    pub(super) fn into_packets(mut self, now: Duration, waited: Duration) -> Vec<Run> {
        let (count, mut all) = (self.kept.len() as f64, self.kept.split_off(0));
        for (newer, packet) in (1..).zip(all.iter_mut().rev()) {
            packet.arrived = Some(now.saturating_sub(waited.mul_f64(f64::from(newer) / count)));
        }
        all.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stream::buffer::tests::packet;

    #[test]
    fn the_first_and_the_newest_stay() {
        let held = |cookie| Run::owning(packet(cookie, 1_000), None);
        let (max_bytes, mut handed) = (3 * held(0).bytes(), Handed::default());
        (0..10).for_each(|it| handed.push(held(it), max_bytes));
        assert_eq!((handed.count(), handed.bytes(), handed.shed()), (10, max_bytes, 7));
        let kept = handed.into_packets(Duration::from_secs(9), Duration::from_secs(3));
        let kept = kept.iter().map(|it| (it.unpack(), it.arrived.unwrap().as_secs()));
        assert_eq!(
            Vec::from_iter(kept),
            [(0, 6), (8, 7), (9, 8)].map(|(it, at)| (packet(it, 1_000), at))
        );
    }
}
