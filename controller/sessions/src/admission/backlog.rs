//! A bounded FIFO of packet-ins in wire format.
//!
//! ```text
//!  <- take, shed        [ run | run | run ]        push <-
//!                 oldest                  newest
//! ```
//!
//! A run is a sequence of packet-ins from one read. Nothing is decoded, copied or allocated per packet-in, so a shed one costs only
//! its read.

use super::class::is_checkpoint;
use bytes::Bytes;
use migration::gate::Limit;
use openflow::framing;
use std::collections::VecDeque;

/// A bounded queue of packet-ins that forgets the oldest.
#[derive(Debug)]
pub(crate) struct Backlog {
    /// Each has one or more whole messages.
    runs: VecDeque<Run>,
    packets: usize,
    bytes: usize,
    limit: Limit,
}

#[derive(Debug)]
struct Run {
    bytes: Bytes,
    packets: usize,
}

/// Shorter runs are copied, because a slice keeps its read buffer of up to 64 KiB alive. Memory thus stays within 16 times the byte
/// limit.
const MIN_SLICE: usize = 4 << 10;

impl Backlog {
    pub(crate) fn new(limit: Limit) -> Self {
        Self { runs: VecDeque::new(), packets: 0, bytes: 0, limit }
    }

    /// Returns how many packet-ins wait.
    pub(crate) fn len(&self) -> usize {
        self.packets
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.packets == 0
    }

    /// Appends `run`, which consists of `packets` packet-ins.
    pub(crate) fn push(&mut self, run: Bytes, packets: usize) {
        if packets == 0 {
            return;
        }
        let short = run.len() < MIN_SLICE;
        let bytes = if short { Bytes::copy_from_slice(&run) } else { run };
        self.packets += packets;
        self.bytes += bytes.len();
        self.runs.push_back(Run { bytes, packets });
    }

    /// Dequeues up to `most` packet-ins from the oldest run.
    pub(crate) fn take(&mut self, most: usize) -> Bytes {
        let Some(run) = self.runs.front_mut() else { return Bytes::new() };
        let packets = run.packets.min(most);
        let whole = length_of(&run.bytes, packets);
        let taken = run.bytes.split_to(whole);
        self.forget(packets, whole);
        taken
    }

    /// Drops the oldest packet-ins beyond the limits; returns their number, without checkpoints.
    pub(crate) fn shed(&mut self) -> usize {
        let mut shed = 0;
        while self.packets > self.limit.packets || self.bytes > self.limit.bytes {
            let Some(run) = self.runs.front_mut() else { break };
            let beyond = self.packets.saturating_sub(self.limit.packets).max(1);
            let packets = run.packets.min(beyond);
            let whole = length_of(&run.bytes, packets);
            shed += packets - checkpoints_in(&run.bytes.split_to(whole));
            self.forget(packets, whole);
        }
        shed
    }

    /// Drops all packet-ins; returns their number, without checkpoints.
    pub(crate) fn clear(&mut self) -> usize {
        (self.bytes, self.packets) = (0, 0);
        self.runs.drain(..).map(|run| run.packets - checkpoints_in(&run.bytes)).sum()
    }

    fn forget(&mut self, packets: usize, bytes: usize) {
        self.packets -= packets;
        self.bytes -= bytes;
        if let Some(run) = self.runs.front_mut() {
            run.packets -= packets;
            if run.packets == 0 {
                self.runs.pop_front();
            }
        }
    }
}

/// Checkpoints wait in their place, which the standbys count from, but nobody loses a packet with them.
fn checkpoints_in(mut bytes: &[u8]) -> usize {
    let messages = std::iter::from_fn(|| bytes.split_off(..framing::first_length(bytes).ok()??));
    messages.filter(|message| is_checkpoint(message)).count()
}

/// Returns how long the first `messages` messages of `bytes` are together, in bytes.
fn length_of(bytes: &[u8], messages: usize) -> usize {
    let mut at = 0;
    for _ in 0..messages {
        // They were whole when they were sorted.
        let Ok(Some(length)) = framing::first_length(&bytes[at..]) else { return bytes.len() };
        at += length;
    }
    at
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Packet-ins with these numbers, 12 bytes each.
    fn run(numbers: std::ops::Range<u8>) -> Bytes {
        numbers.flat_map(|n| [4, 10, 0, 12, 0, 0, 0, n, 0, 0, 0, 0]).collect::<Vec<u8>>().into()
    }

    fn numbers(bytes: &[u8]) -> Vec<u8> {
        bytes.chunks(12).map(|message| message[7]).collect()
    }

    fn backlog(packets: usize, bytes: usize) -> Backlog {
        Backlog::new(Limit { packets, bytes })
    }

    #[test]
    fn runs_are_dequeued_in_order() {
        let mut backlog = backlog(10, 1_000);
        backlog.push(run(0..3), 3);
        backlog.push(run(0..0), 0);
        backlog.push(run(3..5), 2);
        assert_eq!(numbers(&backlog.take(2)), [0, 1]);
        assert_eq!(numbers(&backlog.take(9)), [2], "a turn may take several runs");
        assert_eq!((backlog.len(), backlog.shed()), (2, 0));
        assert_eq!(numbers(&backlog.take(9)), [3, 4]);
        assert!(backlog.is_empty() && backlog.take(9).is_empty());
        assert_eq!(backlog.bytes, 0);
    }

    #[test]
    fn the_oldest_go_first_when_there_are_too_many() {
        let mut backlog = backlog(4, 1_000);
        backlog.push(run(0..3), 3);
        backlog.push(run(3..9), 6);
        assert_eq!((backlog.shed(), backlog.len()), (5, 4));
        assert_eq!(numbers(&backlog.take(9)), [5, 6, 7, 8]);
    }

    #[test]
    fn bytes_are_bounded_too() {
        let mut backlog = backlog(100, 30);
        backlog.push(run(0..5), 5);
        assert_eq!((backlog.shed(), backlog.len()), (3, 2), "24 bytes of 30");
        assert_eq!(backlog.clear(), 2);
        assert_eq!((backlog.bytes, backlog.len()), (0, 0));
    }

    #[test]
    fn a_short_run_does_not_retain_its_read_buffer() {
        let read = Bytes::from(vec![0; 64 << 10]);
        let (mut backlog, short) = (backlog(100, 1_000), read.slice(..12));
        backlog.push(short.clone(), 1);
        assert_ne!(backlog.take(1).as_ptr(), short.as_ptr());
    }
}
