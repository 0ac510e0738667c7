//! The load that all sessions of a node cause together.

use parking_lot::Mutex;
use seat::LongestWait;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// Time that is spent on packet-ins, over all sessions.
#[derive(Debug, Default)]
pub struct Load {
    busy_ns: AtomicU64,
    permille: AtomicU32,
    /// When the guest last answered a packet-in of any switch, in microseconds since the node started.
    guest_answered_us: AtomicU64,
    longest_wait: Mutex<LongestWait<Instant>>,
    /// Whether a session has shed packet-ins in this window.
    has_shed: AtomicBool,
    /// Whether a switch has sent more than its session reads.
    is_behind: AtomicBool,
    /// When the packet-ins that backlogs have shed are paid for, in microseconds since the node started.
    shed_until_us: AtomicU64,
}

/// The backlogs of a node shed one packet-in in this time at most. Beyond that rate, reading a flood
/// would take the processor from the applications that answer it.
const SHED_EVERY_US: u64 = 4;
/// How far they may be ahead of that.
const SHED_AHEAD: Duration = Duration::from_millis(20);

impl Load {
    /// Adds time that was spent on a packet-in.
    pub(crate) fn add(&self, time: Duration) {
        // Half a millennium fits.
        self.busy_ns.fetch_add(time.as_nanos() as u64, Ordering::Relaxed);
    }

    /// Returns the time that the guest has spent on the packet-in that it answers now, without its wait for earlier ones.
    pub(crate) fn guest_answered(&self, given_at: Duration, now: Duration) -> Duration {
        let last_us = self.guest_answered_us.fetch_max(now.as_micros() as u64, Ordering::Relaxed);
        now.saturating_sub(given_at.max(Duration::from_micros(last_us)))
    }

    /// Returns the share of the last window that was spent on packet-ins, in thousandths of one core.
    pub fn permille(&self) -> u32 {
        self.permille.load(Ordering::Relaxed)
    }

    /// Records how long the oldest packet-in of a switch has waited.
    pub(crate) fn note_wait(&self, wait: Duration) {
        self.longest_wait.lock().note(wait, Instant::now());
    }

    /// Records that a session has shed packet-ins.
    pub(crate) fn note_shedding(&self) {
        self.has_shed.store(true, Ordering::Relaxed);
    }

    /// Returns when a session whose backlog has shed `count` packet-ins may read again. Such sessions take turns.
    pub(crate) fn turn_after_shedding(&self, count: usize, now: Duration) -> Duration {
        self.shed_until_us.fetch_max(now.as_micros() as u64, Ordering::Relaxed);
        let before_us =
            self.shed_until_us.fetch_add(count as u64 * SHED_EVERY_US, Ordering::Relaxed);
        Duration::from_micros(before_us).saturating_sub(SHED_AHEAD)
    }

    /// Records that a switch sends more than its session reads.
    pub(crate) fn note_behind(&self) {
        self.is_behind.store(true, Ordering::Relaxed);
    }

    /// Returns the longest wait of a packet-in at this node, if any waits.
    pub fn waiting(&self) -> Option<Duration> {
        self.longest_wait.lock().get(Instant::now())
    }

    /// Returns whether a session has shed packet-ins since the last call.
    pub fn take_shedding(&self) -> bool {
        self.has_shed.swap(false, Ordering::Relaxed)
    }

    /// Returns whether a session has been behind its switch since the last call.
    pub fn take_behind(&self) -> bool {
        self.is_behind.swap(false, Ordering::Relaxed)
    }

    /// Ends a window that has lasted for `elapsed`.
    pub fn sample(&self, elapsed: Duration) {
        let busy = self.busy_ns.swap(0, Ordering::Relaxed);
        let share = busy.saturating_mul(1_000) / (elapsed.as_nanos() as u64).max(1);
        self.permille.store(u32::try_from(share).unwrap_or(u32::MAX), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sessions_pause_only_beyond_the_rate_of_shedding() {
        let (load, ms) = (Load::default(), Duration::from_millis);
        assert!((100..200).all(|at| load.turn_after_shedding(250, ms(at)) <= ms(at)));
        assert_eq!(
            [(); 3].map(|()| load.turn_after_shedding(5_000, ms(500))),
            [480, 500, 520].map(ms)
        );
    }

    #[test]
    fn a_guests_queue_is_not_its_work() {
        let (load, ms) = (Load::default(), Duration::from_millis);
        let spent = [(10, 60), (11, 110), (500, 520)]
            .map(|(given, now)| load.guest_answered(ms(given), ms(now)));
        assert_eq!(spent, [50, 50, 20].map(ms));
    }

    #[test]
    fn the_load_is_that_of_the_last_window() {
        let load = Load::default();
        load.add(Duration::from_millis(100));
        load.sample(Duration::from_millis(500));
        assert_eq!(load.permille(), 200);
        load.sample(Duration::from_millis(500));
        assert_eq!(load.permille(), 0);
    }
}
