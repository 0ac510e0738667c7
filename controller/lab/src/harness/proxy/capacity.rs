//! A node that needs time for each packet-in: one queue in front of it, for all its switches.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// The queue of one node; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Capacity {
    per_packet: Duration,
    busy_until: Arc<Mutex<Option<Instant>>>,
}

/// Counts the packet-ins in an OpenFlow stream.
#[derive(Debug, Default)]
pub(super) struct PacketIns {
    /// Version, type and length of the next message, as far as they have come.
    header: Vec<u8>,
    /// Bytes of the present message that are still to come.
    rest: usize,
}

const PACKET_IN: u8 = 10;

impl Capacity {
    /// Returns the queue of a node that takes this many packet-ins a second.
    pub(crate) fn new(per_second: u32) -> Self {
        Self { per_packet: Duration::from_secs(1) / per_second.max(1), busy_until: Arc::default() }
    }

    /// Returns when packet-ins that came at `came` have had their turn.
    pub(super) fn serve(&self, came: Instant, count: u32) -> Instant {
        if count == 0 {
            return came;
        }
        let mut busy_until = self.busy_until.lock().unwrap_or_else(PoisonError::into_inner);
        let begins = busy_until.map_or(came, |it| it.max(came));
        *busy_until.insert(begins + self.per_packet * count)
    }
}

impl PacketIns {
    /// Returns how many packet-ins begin in the next chunk.
    pub(super) fn count(&mut self, mut chunk: &[u8]) -> u32 {
        let mut count = 0;
        loop {
            let skipped = self.rest.min(chunk.len());
            (self.rest, chunk) = (self.rest - skipped, &chunk[skipped..]);
            let Some((&byte, rest)) = chunk.split_first() else { return count };
            chunk = rest;
            self.header.push(byte);
            if let [_, kind, high, low] = self.header[..] {
                count += u32::from(kind == PACKET_IN);
                self.rest = usize::from(u16::from_be_bytes([high, low])).saturating_sub(4);
                self.header.clear();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packet_ins_are_counted_wherever_the_stream_is_split() {
        let message = |kind| [4, kind, 0, 12, 0, 0, 0, 0, 4, PACKET_IN, 0, 4];
        let stream = [PACKET_IN, 2, PACKET_IN, PACKET_IN].map(message).concat();
        for size in 1..=stream.len() {
            let mut counter = PacketIns::default();
            assert_eq!(stream.chunks(size).map(|it| counter.count(it)).sum::<u32>(), 3, "{size}");
        }
    }

    #[test]
    fn packet_ins_wait_for_those_before_them() {
        let (capacity, now, ms) = (Capacity::new(1_000), Instant::now(), Duration::from_millis(1));
        assert_eq!(capacity.serve(now, 3), now + 3 * ms);
        assert_eq!(capacity.clone().serve(now + ms, 1), now + 4 * ms);
        assert_eq!(capacity.serve(now + ms, 0), now + ms);
        assert_eq!(capacity.serve(now + 9 * ms, 1), now + 10 * ms);
    }
}
