//! One session's packet-ins beyond what it may have: how many go on now, and when to look again.

use super::backlog::Backlog;
use crate::config::Admission;
use crate::registry::{Cause, Ceiling};
use bytes::Bytes;
use network::Budget;
use std::time::Duration;

/// What a session has read and not dealt with, and what it may.
#[derive(Debug)]
pub(crate) struct Queue {
    backlog: Backlog,
    /// The switch's own rate, as configured.
    own: Ceiling,
    own_burst: u32,
    ceiling: Ceiling,
    /// On whose account packet-ins are shed that wait still.
    cause: Cause,
    packets: Budget,
    /// Whether there has been budget for a look's worth since there was none: a few at a time cost more each.
    is_running: bool,
    /// Discovery frames that pass all others.
    discovery: Budget,
    /// Bytes that may be read when no packet-in may go on, to find what is none among them.
    read_ahead: Budget,
    /// When to read again.
    resumes_at: Duration,
}

/// Packet-ins that a session which is held back deals with before others have their turn.
pub(crate) const QUANTUM: usize = 128;
/// Time between looks at what may go on.
pub(crate) const LOOK_EVERY: Duration = Duration::from_millis(1);
/// Parts of a second whose packet-ins may come at once: five looks' worth, for a timer may be late.
const BURSTS_PER_SECOND: u32 = 200;
/// Discovery frames a second that pass all others, and at once.
const DISCOVERY: [u32; 2] = [500, 50];
/// Bytes a second that are read beyond what may go on, and at once: some 300,000 packet-ins, for 3 % of a processor. What
/// comes beyond that waits in the switch.
const READ_AHEAD: [u32; 2] = [32 << 20, 128 << 10];
/// Bytes that may be read at once.
const READ_AT_ONCE: usize = 64 << 10;

impl Queue {
    /// Returns the queue of a session that has just begun.
    pub(crate) fn new(config: &Admission) -> Self {
        let own = Ceiling::configured(config);
        let mut queue = Self {
            backlog: Backlog::new(config.waiting),
            own,
            own_burst: config.switch_burst,
            ceiling: Ceiling::NONE,
            cause: Cause::Share,
            packets: Budget::new(0, 0),
            is_running: false,
            discovery: Budget::new(DISCOVERY[0], DISCOVERY[1]),
            read_ahead: Budget::new(READ_AHEAD[0], READ_AHEAD[1]),
            resumes_at: Duration::ZERO,
        };
        if let Some(rate) = config.switch_rate {
            queue.ceiling = own;
            queue.cause = Cause::Switch;
            queue.packets = Budget::new(rate, config.switch_burst);
        }
        queue
    }

    /// Returns whether packet-ins go on as they come, with this ceiling.
    pub(crate) fn is_open(&mut self, shared: Ceiling, now: Duration) -> bool {
        let ceiling = self.own.min(shared);
        if ceiling != self.ceiling {
            self.change(ceiling, now);
        }
        self.ceiling == Ceiling::NONE && self.backlog.is_empty()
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

    /// Returns the ceiling that was looked at last.
    #[cfg(test)]
    pub(crate) fn ceiling(&self) -> Ceiling {
        self.ceiling
    }

    /// Has `packets` packet-ins wait, which are all that is in `run`.
    pub(crate) fn push(&mut self, run: Bytes, packets: usize) {
        self.backlog.push(run, packets);
    }

    /// Returns whether a discovery frame may pass what waits.
    pub(crate) fn lets_discovery_pass(&mut self, now: Duration) -> bool {
        self.discovery.spend(now)
    }

    /// Takes out what goes on now: up to `most` of the oldest, as far as the budget goes.
    pub(crate) fn take(&mut self, most: usize, now: Duration) -> (Bytes, usize) {
        let before = self.backlog.len();
        let most = match self.ceiling {
            Ceiling::NONE => most,
            _ => self.packets.look(now).min(most),
        };
        let taken = self.backlog.take(most);
        let packets = before - self.backlog.len();
        if self.ceiling != Ceiling::NONE {
            self.packets.take(packets, now);
        }
        (taken, packets)
    }

    /// Takes out the oldest, whatever the budget says: their place in the stream matters.
    pub(crate) fn take_all(&mut self) -> Bytes {
        self.backlog.take(usize::MAX)
    }

    /// Sheds the oldest that are too many; returns how many, and on whose account.
    pub(crate) fn shed(&mut self) -> (usize, Cause) {
        (self.backlog.shed(), self.cause)
    }

    /// Forgets all that waits; returns how many that were.
    pub(crate) fn clear(&mut self) -> usize {
        self.backlog.clear()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.backlog.is_empty()
    }

    /// Returns whether something waits that may go on.
    pub(crate) fn has_turn(&mut self, now: Duration) -> bool {
        !self.backlog.is_empty() && self.has_budget(now)
    }

    /// Takes note that so many bytes were read and sorted, and whether `more` is likely to be there: once nothing may go on,
    /// reading goes on in large pieces, or a little later.
    pub(crate) fn rest(&mut self, bytes: usize, more: bool, now: Duration) {
        if self.has_budget(now) {
            return;
        }
        self.read_ahead.take(bytes, now);
        if !more {
            self.resumes_at = now + LOOK_EVERY;
        }
    }

    /// Returns whether more may be read.
    pub(crate) fn may_read(&mut self, now: Duration) -> bool {
        let reads_ahead = now >= self.resumes_at && self.read_ahead.look(now) >= READ_AT_ONCE;
        self.has_budget(now) || reads_ahead
    }

    fn has_budget(&mut self, now: Duration) -> bool {
        if self.ceiling == Ceiling::NONE {
            return true;
        }
        let left = self.packets.look(now);
        self.is_running = left >= self.packets.back_in(LOOK_EVERY) || (self.is_running && left > 0);
        self.is_running
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use migration::gate::Limit;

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

    fn run(packets: usize) -> (Bytes, usize) {
        (Bytes::from([4, 10, 0, 12, 0, 0, 0, 0, 0, 0, 0, 0].repeat(packets)), packets)
    }

    fn push(queue: &mut Queue, packets: usize) {
        let (bytes, packets) = run(packets);
        queue.push(bytes, packets);
    }

    #[test]
    fn without_a_ceiling_everything_goes_on_and_nothing_is_counted() {
        let mut queue = queue(None);
        assert!(queue.is_open(Ceiling::NONE, SECOND));
        assert!(queue.may_read(SECOND) && !queue.has_turn(SECOND));
    }

    #[test]
    fn the_budget_lets_so_many_go_on_and_the_rest_waits_its_turn() {
        let mut queue = queue(Some(1_000));
        assert!(!queue.is_open(Ceiling::NONE, SECOND));
        push(&mut queue, 90);
        assert_eq!(queue.take(QUANTUM, SECOND).1, 10, "the burst");
        assert!(!queue.has_turn(SECOND));
        assert!(queue.has_turn(SECOND + LOOK_EVERY));
        assert_eq!(queue.take(QUANTUM, SECOND + 4 * LOOK_EVERY).1, 4);
        push(&mut queue, 40);
        assert_eq!(queue.shed(), (16, Cause::Switch));
        assert_eq!(queue.take_all().len(), 12 * 60, "the rest of a run");
        assert_eq!(queue.clear(), 40);
    }

    #[test]
    fn a_ceiling_that_is_lifted_lets_all_go_on_in_turns() {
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
        assert_eq!((queue.ceiling().per_second(), queue.shed().1), (Some(10), Cause::Share));
        queue.is_open(Ceiling::at(5_000, Cause::Share), SECOND);
        assert_eq!((queue.ceiling().per_second(), queue.shed().1), (Some(1_000), Cause::Switch));
    }

    #[test]
    fn reading_ahead_and_discovery_have_bounds() {
        let mut queue = queue(Some(1));
        assert!(queue.may_read(SECOND), "it may go on");
        push(&mut queue, 20);
        queue.take(QUANTUM, SECOND);
        queue.rest(1_000, false, SECOND);
        assert!(!queue.may_read(SECOND), "there was no more");
        assert!(queue.may_read(SECOND + LOOK_EVERY));
        queue.rest(READ_AHEAD[1] as usize, true, SECOND + LOOK_EVERY);
        assert!(!queue.may_read(SECOND + LOOK_EVERY), "that was enough");
        assert!(queue.may_read(SECOND + 3 * LOOK_EVERY));
        let passed = (0..1_000).filter(|_| queue.lets_discovery_pass(SECOND)).count();
        assert_eq!(passed, DISCOVERY[1] as usize);
    }
}
