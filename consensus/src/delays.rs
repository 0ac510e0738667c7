//! Round trips and sync times, as each node measures them.
//!
//! A follower times its renewals, which the leader answers from memory, and every node times its log's syncs. Each renewal
//! carries the follower's figures and the answers those of all nodes, so that any node can lead with them.

use crate::clock::Instant;
use crate::proto;
use crate::votes::MAX_VOTERS;
use migration::NodeId;
use state::LeaseTiming;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// What one node has measured.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Delays {
    /// The round trip to the leader, with its jitter; zero at the leader.
    pub round_trip: Duration,
    /// The time to make a write to the log durable.
    pub sync: Duration,
    /// How often the node's lease has lapsed since its process began.
    pub leases_lapsed: u64,
    /// For how long its oldest unfinished sync has run.
    pub pending_sync: Duration,
    /// The last entry on its disk, as the leader knows it.
    pub stored: Option<u64>,
}

impl Delays {
    /// Returns how long a follower's proposal may take: it goes to the leader, then to a majority, and waits for a sync that
    /// is under way and for its own.
    pub fn commit(&self) -> Duration {
        2 * (self.round_trip + self.sync)
    }

    /// Returns the longest round trip and the longest sync of `all`.
    pub(crate) fn worst(all: impl IntoIterator<Item = Self>) -> Self {
        all.into_iter().fold(Self::default(), |worst, it| Self {
            round_trip: worst.round_trip.max(it.round_trip),
            sync: worst.sync.max(it.sync),
            leases_lapsed: worst.leases_lapsed.max(it.leases_lapsed),
            ..worst
        })
    }

    pub(crate) fn to_wire(self, node: NodeId) -> proto::Delays {
        proto::Delays {
            node: node.0,
            round_trip_us: self.round_trip.as_micros() as u64,
            sync_us: self.sync.as_micros() as u64,
            leases_lapsed: self.leases_lapsed,
            pending_sync_us: self.pending_sync.as_micros() as u64,
            stored: self.stored,
            awaits_probe: false,
        }
    }

    pub(crate) fn from_wire(wire: &proto::Delays) -> Self {
        Self {
            round_trip: Duration::from_micros(wire.round_trip_us).min(MAX_DELAY),
            sync: Duration::from_micros(wire.sync_us).min(MAX_DELAY),
            leases_lapsed: wire.leases_lapsed,
            pending_sync: Duration::from_micros(wire.pending_sync_us),
            stored: wire.stored,
        }
    }
}

/// What the timing in force depends on.
#[derive(Debug, Default)]
pub(crate) struct Inputs {
    /// A copy of the applied state's, so that it can be read while the state is locked.
    pub(crate) agreed: LeaseTiming,
    pub(crate) round_trips: RoundTrips,
    pub(crate) reports: Reports,
    /// When each follower of a large cluster last got the figures of all.
    shared_at: BTreeMap<NodeId, Instant>,
}

impl Inputs {
    /// Returns whether an answer to `node` carries the figures of all. Their cost grows with the square of the nodes.
    pub(crate) fn shares_with(&mut self, node: NodeId, now: Instant) -> bool {
        if self.reports.0.len() < MAX_VOTERS {
            return true;
        }
        let is_recent = |at: &Instant| now - *at < SHARE_INTERVAL;
        if self.shared_at.get(&node).is_some_and(is_recent) {
            return false;
        }
        self.shared_at.retain(|_, at| is_recent(at));
        self.shared_at.insert(node, now);
        true
    }
}

/// The figures of the other nodes.
#[derive(Debug, Default)]
pub(crate) struct Reports(BTreeMap<NodeId, (Instant, Delays)>);

impl Reports {
    /// Records what a follower has reported.
    pub(crate) fn record(&mut self, node: NodeId, delays: Delays, now: Instant) {
        self.0.retain(|_, (at, _)| now - *at < WINDOW);
        self.0.insert(node, (now, delays));
    }

    /// Takes the leader's figures in place of all others.
    pub(crate) fn replace(&mut self, all: &[proto::Delays], now: Instant) {
        self.0 = all.iter().map(|it| (NodeId(it.node), (now, Delays::from_wire(it)))).collect();
    }

    /// Returns the figures that are not stale.
    pub(crate) fn recent(&self, now: Instant) -> impl Iterator<Item = (NodeId, Delays)> {
        let recent = self.0.iter().filter(move |(_, (at, _))| now - *at < WINDOW);
        recent.map(|(&node, &(_, delays))| (node, delays))
    }
}

/// This node's recent round trips.
#[derive(Debug, Default)]
pub(crate) struct RoundTrips {
    samples: VecDeque<(Instant, Duration)>,
    estimate: Duration,
    latest: Duration,
}

impl RoundTrips {
    /// Records a round trip. One or two long ones change nothing: a process that pauses causes those.
    pub(crate) fn record(&mut self, round_trip: Duration, now: Instant) {
        self.note(round_trip);
        let is_stale = |(at, _): &(Instant, Duration)| now - *at >= WINDOW;
        while self.samples.len() >= MAX_SAMPLES || self.samples.front().is_some_and(is_stale) {
            self.samples.pop_front();
        }
        match self.samples.back_mut() {
            // Requests that were on their way together have waited for the same thing.
            Some((at, last)) if now - *at < round_trip / 2 => {
                *last = round_trip.clamp(*last, MAX_DELAY)
            }
            _ => self.samples.push_back((now, round_trip.min(MAX_DELAY))),
        }
        let newest_first = || self.samples.iter().rev().map(|&(_, it)| it);
        let usual = nth_longest(newest_first().take(MEDIAN_OF), MEDIAN_OF / 2);
        // A single late answer uses half as much of a lease as a series of them does.
        let jitter = newest_first().filter(|it| *it <= MAX_JITTER.max(4 * usual));
        self.estimate = usual.max(nth_longest(jitter, IGNORED_PEAKS) / 2);
    }

    /// Returns the round trip that leases must allow for.
    pub(crate) fn estimate(&self) -> Duration {
        self.estimate
    }

    /// Returns the newest round trip, which shows a change first.
    pub(crate) fn latest(&self) -> Duration {
        self.latest
    }

    /// Takes in a round trip that may have waited for the end of an outage. It lengthens only the next election.
    pub(crate) fn note(&mut self, round_trip: Duration) {
        self.latest = round_trip.min(MAX_DELAY);
    }
}

/// What the log's writer does, and how long its syncs take.
#[derive(Debug, Default)]
pub(crate) struct DiskActivity(Mutex<Activity>);

#[derive(Debug, Default)]
struct Activity {
    is_busy: bool,
    since: Option<Instant>,
    probed_since: Option<Instant>,
    syncs: VecDeque<Duration>,
    median: Duration,
}

impl DiskActivity {
    /// Records that the writer begins or ends its work.
    pub(crate) fn set_busy(&self, is_busy: bool) {
        let mut activity = self.lock();
        (activity.is_busy, activity.since) = (is_busy, Some(Instant::now()));
    }

    /// Records that a probe begins or ends.
    pub(crate) fn set_probed(&self, is_probed: bool) {
        self.lock().probed_since = is_probed.then(Instant::now);
    }

    pub(crate) fn record_sync(&self, took: Duration) {
        let mut activity = self.lock();
        activity.syncs.truncate(MEDIAN_OF - 1);
        activity.syncs.push_front(took.min(MAX_DELAY));
        activity.median = nth_longest(activity.syncs.iter().copied(), activity.syncs.len() / 2);
    }

    /// Returns the median of the last syncs.
    pub(crate) fn sync(&self) -> Duration {
        self.lock().median
    }

    /// Returns when the oldest unfinished write or probe began.
    pub(crate) fn busy_since(&self) -> Option<Instant> {
        let activity = self.lock();
        activity.since.filter(|_| activity.is_busy).into_iter().chain(activity.probed_since).min()
    }

    /// Returns for how long the writer has had nothing to do.
    pub(crate) fn idle_for(&self) -> Duration {
        match &*self.lock() {
            Activity { is_busy: true, .. } => Duration::ZERO,
            Activity { since, .. } => since.map_or(Duration::MAX, Instant::elapsed),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Activity> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the duration that `n` others are at least as long as; zero if there are too few.
fn nth_longest(durations: impl Iterator<Item = Duration>, n: usize) -> Duration {
    let mut longest = [Duration::ZERO; IGNORED_PEAKS + 1];
    for duration in durations {
        if duration > longest[IGNORED_PEAKS] {
            longest[IGNORED_PEAKS] = duration;
            longest.sort_unstable_by(|a, b| b.cmp(a));
        }
    }
    longest[n]
}

/// How long a round trip or a report counts.
const WINDOW: Duration = Duration::from_secs(10);
/// How often a follower of a large cluster gets the figures of all.
const SHARE_INTERVAL: Duration = Duration::from_secs(1);
/// Round trips that are kept.
const MAX_SAMPLES: usize = 64;
/// The usual round trip or sync is the median of so many.
const MEDIAN_OF: usize = 5;
/// So many of the longest round trips that are kept do not count as jitter.
const IGNORED_PEAKS: usize = 3;
/// A round trip that takes longer, and far longer than usual, has waited for a broken link.
const MAX_JITTER: Duration = Duration::from_millis(400);
/// A longer delay is a failure, and counts as this.
const MAX_DELAY: Duration = Duration::from_secs(5);

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the estimate after round trips in milliseconds, one after the other.
    fn estimate(samples: &[u64]) -> u128 {
        let (mut round_trips, mut now) = (RoundTrips::default(), Instant::now());
        for &ms in samples {
            now = now + Duration::from_millis(ms.max(100));
            round_trips.record(Duration::from_millis(ms), now);
        }
        round_trips.estimate().as_millis()
    }

    #[test]
    fn a_pause_is_no_distance() {
        assert_eq!(estimate(&[900]), 0);
        assert_eq!(estimate(&[2, 2, 2, 2, 900, 700, 2]), 2);
    }

    #[test]
    fn three_long_round_trips_show_distance() {
        assert_eq!(estimate(&[1, 1, 1, 1, 1, 300, 310, 320]), 300);
    }

    #[test]
    fn repeated_failures_of_a_cable_are_no_distance() {
        assert_eq!(estimate(&[2, 2, 2, 2, 1_500].repeat(6)), 2);
        let (mut round_trips, healed_at) = (RoundTrips::default(), Instant::now());
        for ms in [1_500, 1_100, 900, 700] {
            round_trips.record(Duration::from_millis(ms), healed_at);
        }
        assert_eq!(round_trips.estimate(), Duration::ZERO, "pre-votes are answered all at once");
    }

    #[test]
    fn frequent_peaks_count_until_they_are_old() {
        let jitter = [20, 20, 20, 20, 300].repeat(4);
        assert_eq!(estimate(&jitter), 150);
        assert_eq!(estimate(&[jitter, vec![20; MAX_SAMPLES]].concat()), 20);
    }

    #[test]
    fn the_report_of_a_silent_node_expires() {
        let (mut reports, start) = (Reports::default(), Instant::now());
        reports.record(NodeId(2), Delays::default(), start);
        assert_eq!(reports.recent(start).count(), 1);
        assert_eq!(reports.recent(start + WINDOW).count(), 0);
    }
}
