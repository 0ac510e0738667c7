//! Measures this node's packet-in load, backlog and stalls, and tells the other nodes.

use super::overload::Overload;
use crate::alarms::Alarms;
use crate::clock::{aligned, millis};
use crate::cluster::peers::Peers;
use crate::registry::Registry;
use baton_proto::peer::Busy;
use migration::NodeId;
use migration::ownership::{AlarmKind, Subject};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// Time that is spent on packet-ins, over all sessions.
#[derive(Debug, Default)]
pub(crate) struct Load {
    busy_ns: AtomicU64,
    permille: AtomicU32,
    /// When the guest last answered a packet-in of any switch, in microseconds since the node started.
    guest_answered_us: AtomicU64,
    /// The longest wait that a session has lately reported, and when.
    longest_wait: Mutex<Option<(Duration, Instant)>>,
    /// Whether a session has shed packet-ins in this window.
    has_shed: AtomicBool,
    /// Whether a switch has sent more than its session reads.
    is_behind: AtomicBool,
}

/// Timer lateness of the last windows. A message would have been delayed as long.
#[derive(Debug, Default)]
struct Stalls([Duration; 32]);

/// Lateness below this is timer jitter.
const MIN_STALL: Duration = Duration::from_millis(10);
/// Stalls that are ignored as outliers.
const OUTLIERS: usize = 2;
/// Length of one measurement.
const WINDOW: Duration = Duration::from_millis(500);
/// How long a reported wait counts. A session with a backlog reports every 100 ms.
const WAIT_TTL: Duration = Duration::from_millis(250);
/// A wait that is an overload: a host has repeated its request by then, or has given up.
const LONG_WAIT: Duration = Duration::from_secs(2);
/// Below this load a node at which nothing waits does not look at its sessions, and reports no demand.
const IDLE_PERMILLE: u32 = 20;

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
    pub(crate) fn permille(&self) -> u32 {
        self.permille.load(Ordering::Relaxed)
    }

    /// Records how long the oldest packet-in of a switch has waited.
    pub(crate) fn note_wait(&self, wait: Duration) {
        let mut longest = self.longest_wait.lock();
        if longest.is_none_or(|(known, at)| wait >= known || at.elapsed() >= WAIT_TTL / 2) {
            *longest = Some((wait, Instant::now()));
        }
    }

    /// Records that a session has shed packet-ins.
    pub(crate) fn note_shedding(&self) {
        self.has_shed.store(true, Ordering::Relaxed);
    }

    /// Records that a switch sends more than its session reads.
    pub(crate) fn note_behind(&self) {
        self.is_behind.store(true, Ordering::Relaxed);
    }

    /// Returns the longest wait of a packet-in at this node, if any waits.
    pub(crate) fn waiting(&self) -> Option<Duration> {
        let recent = self.longest_wait.lock().filter(|(_, at)| at.elapsed() < WAIT_TTL);
        recent.map(|(wait, _)| wait)
    }

    fn sample(&self, elapsed: Duration) {
        let busy = self.busy_ns.swap(0, Ordering::Relaxed);
        let share = busy.saturating_mul(1_000) / (elapsed.as_nanos() as u64).max(1);
        self.permille.store(u32::try_from(share).unwrap_or(u32::MAX), Ordering::Relaxed);
    }
}

impl Stalls {
    /// Adds a sample; returns the length of recurring stalls, in milliseconds.
    fn note(&mut self, late: Duration) -> u32 {
        self.0.rotate_right(1);
        self.0[0] = if late < MIN_STALL { Duration::ZERO } else { late };
        let mut longest_first = self.0;
        longest_first.sort_by(|one, other| other.cmp(one));
        u32::try_from(millis(longest_first[OUTLIERS])).unwrap_or(u32::MAX)
    }
}

/// Measures the load, sends it to the other nodes, and raises the alarm of an overload.
pub(crate) async fn run(
    node: NodeId,
    load: Arc<Load>,
    registry: Arc<Registry>,
    peers: Arc<Peers>,
    alarms: Alarms,
) {
    let mut overload = Overload::default();
    let (mut last, mut stalls) = (Instant::now(), Stalls::default());
    loop {
        let due = Instant::from(aligned(last.into(), WINDOW));
        sleep_until(due).await;
        let now = Instant::now();
        load.sample(now - last);
        last = now;
        let [has_shed, is_behind] =
            [&load.has_shed, &load.is_behind].map(|flag| flag.swap(false, Ordering::Relaxed));
        let is_late = is_behind || load.waiting().is_some_and(|wait| wait >= LONG_WAIT);
        match overload.judge(is_late, has_shed) {
            Some(text) => alarms.raise(Subject::Node(node), AlarmKind::Overloaded, text),
            None => alarms.clear(&Subject::Node(node), AlarmKind::Overloaded),
        }
        let is_idle = load.permille() < IDLE_PERMILLE && load.waiting().is_none();
        let demands = if is_idle { Busy::default() } else { registry.sum_demands() };
        let report =
            Busy { tenths: load.permille() / 100, stall_ms: stalls.note(now - due), ..demands };
        if report != Busy::default() {
            peers.broadcast_load(report);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stalls_count_from_the_third_and_are_forgotten() {
        let mut stalls = Stalls::default();
        let mut note = |ms| stalls.note(Duration::from_millis(ms));
        assert_eq!([9, 9, 9, 500, 0, 20, 30].map(&mut note), [0, 0, 0, 0, 0, 0, 20]);
        assert_eq!([0; 29].map(note)[27..], [20, 0]);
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
