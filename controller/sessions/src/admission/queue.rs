//! Rate limiting of one session's packet-ins.

use super::class::is_checkpoint;
use baton_config::Admission;
use baton_registry::{Cause, Ceiling};
use bytes::Bytes;
use migration::gate::Limit;
use network::TokenBucket;
use openflow::framing;
use seat::stream::buffer::{Buffer, Run};
use std::time::Duration;

/// A session's queued packet-ins and its token buckets.
#[derive(Debug)]
pub(crate) struct Queue {
    waiting: Buffer,
    limit: Limit,
    /// The switch's own rate, as configured.
    own: Ceiling,
    own_burst: u32,
    ceiling: Ceiling,
    /// The cause to which shed packet-ins are attributed.
    cause: Cause,
    packets: TokenBucket,
    /// Whether the bucket has refilled for one [`POLL_INTERVAL`] since it was empty. Smaller batches cost more per packet.
    is_running: bool,
    /// Limits the discovery frames that bypass the queue.
    discovery: TokenBucket,
    /// Limits the bytes read in search of control messages while packet-ins are blocked.
    read_ahead: TokenBucket,
    /// When to read again.
    resumes_at: Duration,
}

/// Packet-ins that a limited session processes before it yields.
pub(crate) const QUANTUM: usize = 128;
/// Interval between checks of a blocked queue.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// The burst is the rate divided by this: five poll intervals, because a timer may be late.
const BURSTS_PER_SECOND: u32 = 200;
/// Rate per second and burst of discovery frames that bypass the queue.
const DISCOVERY: [u32; 2] = [500, 50];
/// Rate per second and burst of read-ahead, in bytes: about 300,000 packet-ins, for 3 % of a processor. The rest waits in the switch.
const READ_AHEAD: [u32; 2] = [32 << 20, 128 << 10];
/// Bytes that may be read at once.
const READ_AT_ONCE: usize = 64 << 10;

impl Queue {
    pub(crate) fn new(config: &Admission) -> Self {
        let own = Ceiling::configured(config);
        let mut queue = Self {
            waiting: Buffer::default(),
            limit: config.waiting,
            own,
            own_burst: config.switch_burst,
            ceiling: Ceiling::NONE,
            cause: Cause::Share,
            packets: TokenBucket::new(0, 0),
            is_running: false,
            discovery: TokenBucket::new(DISCOVERY[0], DISCOVERY[1]),
            read_ahead: TokenBucket::new(READ_AHEAD[0], READ_AHEAD[1]),
            resumes_at: Duration::ZERO,
        };
        if let Some(rate) = config.switch_rate {
            queue.ceiling = own;
            queue.cause = Cause::Switch;
            queue.packets = TokenBucket::new(rate, config.switch_burst);
        }
        queue
    }

    /// Applies the ceiling, and returns whether packet-ins bypass the queue.
    pub(crate) fn is_open(&mut self, shared: Ceiling, now: Duration) -> bool {
        let ceiling = self.own.min(shared);
        if ceiling != self.ceiling {
            self.change(ceiling, now);
        }
        self.ceiling == Ceiling::NONE && self.waiting.is_empty()
    }

    fn change(&mut self, ceiling: Ceiling, now: Duration) {
        self.ceiling = ceiling;
        let (Some(rate), Some(cause)) = (ceiling.per_second(), ceiling.cause()) else { return };
        let burst = match cause {
            Cause::Switch => self.own_burst,
            Cause::Share | Cause::Tenant => (rate / BURSTS_PER_SECOND).max(QUANTUM as u32),
        };
        self.cause = cause;
        self.packets.change(rate, burst, now);
    }

    /// Queues whole packet-ins.
    pub(crate) fn push(&mut self, messages: &[u8]) {
        Run::of_messages(messages).into_iter().for_each(|run| self.waiting.push(run));
    }

    /// Returns whether a discovery frame may bypass the queue.
    pub(crate) fn lets_discovery_pass(&mut self, now: Duration) -> bool {
        self.discovery.spend(now)
    }

    /// Dequeues up to `most` packet-ins, as far as tokens allow.
    pub(crate) fn take(&mut self, most: usize, now: Duration) -> (Bytes, usize) {
        let most = match self.ceiling {
            Ceiling::NONE => most,
            _ => self.packets.look(now).min(most),
        };
        let (taken, packets) =
            self.waiting.take(most).map(|it| (it.messages(), it.count())).unwrap_or_default();
        if self.ceiling != Ceiling::NONE {
            self.packets.take(packets, now);
        }
        (taken, packets)
    }

    /// Dequeues the oldest run regardless of tokens, to preserve the stream's order.
    pub(crate) fn take_all(&mut self) -> Bytes {
        self.waiting.take(usize::MAX).map(|it| it.messages()).unwrap_or_default()
    }

    /// Sheds the oldest packet-ins beyond the limit, or beyond `max_bytes`; returns their number and the cause.
    pub(crate) fn shed(&mut self, max_bytes: usize) -> (usize, Cause) {
        let excess = |it: &Buffer| {
            let is_large = it.wire_bytes() > self.limit.bytes.min(max_bytes);
            it.len().saturating_sub(self.limit.packets).max(is_large.into())
        };
        let runs = std::iter::from_fn(|| self.waiting.take(excess(&self.waiting)));
        (runs.map(|run| packets_in(&run.messages())).sum(), self.cause)
    }

    /// Drops all packet-ins; returns their number.
    pub(crate) fn clear(&mut self) -> usize {
        self.shed(0).0
    }

    pub(crate) fn bytes(&self) -> usize {
        self.waiting.wire_bytes()
    }

    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Returns whether a queued packet-in may be processed now.
    pub(crate) fn is_ready(&mut self, now: Duration) -> bool {
        !self.waiting.is_empty() && self.has_tokens(now)
    }

    /// Records a read, and whether `more` input is likely. Without tokens, reading continues in large chunks or after a pause.
    pub(crate) fn record_read(&mut self, bytes: usize, more: bool, now: Duration) {
        if self.has_tokens(now) {
            return;
        }
        self.read_ahead.take(bytes, now);
        if !more {
            self.resumes_at = now + POLL_INTERVAL;
        }
    }

    /// Returns whether more may be read.
    pub(crate) fn may_read(&mut self, now: Duration) -> bool {
        let reads_ahead = now >= self.resumes_at && self.read_ahead.look(now) >= READ_AT_ONCE;
        self.has_tokens(now) || reads_ahead
    }

    fn has_tokens(&mut self, now: Duration) -> bool {
        if self.ceiling == Ceiling::NONE {
            return true;
        }
        let left = self.packets.look(now);
        self.is_running =
            left >= self.packets.back_in(POLL_INTERVAL) || (self.is_running && left > 0);
        self.is_running
    }
}

/// Checkpoints wait in their place, which the standbys count from, but nobody loses a packet with them.
fn packets_in(mut bytes: &[u8]) -> usize {
    let messages = std::iter::from_fn(|| bytes.split_off(..framing::first_length(bytes).ok()??));
    messages.filter(|message| !is_checkpoint(message)).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn queue(switch_rate: Option<u32>) -> Queue {
        let waiting = Limit { packets: 100, bytes: 10_000 };
        Queue::new(&Admission {
            switch_rate,
            switch_burst: 10,
            tenant_rate: None,
            waiting,
            meters: false,
        })
    }

    fn push(queue: &mut Queue, packets: usize) {
        queue.push(&[4, 10, 0, 12, 0, 0, 0, 0, 0, 0, 0, 0].repeat(packets));
    }

    #[test]
    fn the_queue_is_bypassed_without_a_ceiling() {
        let mut queue = queue(None);
        assert!(queue.is_open(Ceiling::NONE, SECOND));
        assert!(queue.may_read(SECOND) && !queue.is_ready(SECOND));
    }

    #[test]
    fn packet_ins_wait_for_tokens() {
        let mut queue = queue(Some(1_000));
        assert!(!queue.is_open(Ceiling::NONE, SECOND));
        push(&mut queue, 90);
        assert_eq!(queue.take(QUANTUM, SECOND).1, 10, "the burst");
        assert!(!queue.is_ready(SECOND));
        assert!(queue.is_ready(SECOND + POLL_INTERVAL));
        assert_eq!(queue.take(QUANTUM, SECOND + 4 * POLL_INTERVAL).1, 4);
        push(&mut queue, 40);
        assert_eq!(queue.shed(usize::MAX), (16, Cause::Switch));
        assert_eq!(queue.take_all().len(), 12 * 60, "the rest of a run");
        assert_eq!((queue.shed(30).0, queue.bytes()), (38, 24), "bytes are bounded too");
        assert_eq!(queue.clear(), 2);
    }

    #[test]
    fn the_queue_drains_after_its_ceiling_is_lifted() {
        let mut queue = queue(None);
        let share = Ceiling::at(5_000, Cause::Share);
        assert!(!queue.is_open(share, SECOND));
        push(&mut queue, 90);
        assert_eq!(queue.take(QUANTUM, SECOND).1, 0, "a budget begins empty");
        assert_eq!(queue.take(64, 2 * SECOND).1, 64);
        assert!(!queue.is_open(Ceiling::NONE, 2 * SECOND), "some wait");
        assert_eq!(queue.take(QUANTUM, 2 * SECOND).1, 26);
        assert!(queue.is_open(Ceiling::NONE, 2 * SECOND));
    }

    #[test]
    fn the_lower_of_two_ceilings_counts_and_is_named() {
        let mut queue = queue(Some(1_000));
        queue.is_open(Ceiling::at(10, Cause::Share), SECOND);
        assert_eq!(
            (queue.ceiling.per_second(), queue.shed(usize::MAX).1),
            (Some(10), Cause::Share)
        );
        queue.is_open(Ceiling::at(5_000, Cause::Share), SECOND);
        assert_eq!(
            (queue.ceiling.per_second(), queue.shed(usize::MAX).1),
            (Some(1_000), Cause::Switch)
        );
    }

    #[test]
    fn reading_ahead_and_discovery_have_bounds() {
        let mut queue = queue(Some(1));
        assert!(queue.may_read(SECOND), "it may go on");
        push(&mut queue, 20);
        queue.take(QUANTUM, SECOND);
        queue.record_read(1_000, false, SECOND);
        assert!(!queue.may_read(SECOND), "there was no more");
        assert!(queue.may_read(SECOND + POLL_INTERVAL));
        queue.record_read(READ_AHEAD[1] as usize, true, SECOND + POLL_INTERVAL);
        assert!(!queue.may_read(SECOND + POLL_INTERVAL), "that was enough");
        assert!(queue.may_read(SECOND + 3 * POLL_INTERVAL));
        let passed = (0..1_000).filter(|_| queue.lets_discovery_pass(SECOND)).count();
        assert_eq!(passed, DISCOVERY[1] as usize);
    }

    #[test]
    fn the_oldest_are_shed_and_the_others_leave_in_order() {
        let packet = |number| [4, 10, 0, 12, 0, 0, 0, number, 0, 0, 0, 0];
        let mut queue = queue(None);
        queue.push(&[0, 1, 2].map(packet).concat());
        queue.push(&[3, 4, 5, 6, 7, 8].map(packet).concat());
        assert_eq!(queue.shed(usize::MAX).0, 0);
        assert_eq!((queue.shed(4 * 12).0, queue.len()), (5, 4));
        assert_eq!(queue.take(1, SECOND).0, packet(5)[..]);
        assert_eq!(queue.take_all(), [6, 7, 8].map(packet).concat());
        assert!(queue.is_empty() && queue.take_all().is_empty());
        assert_eq!(queue.bytes(), 0);
    }
}
