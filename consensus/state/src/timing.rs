//! How long leases last, and after what silence a node counts as dead, when nodes are far apart.
//!
//! ```text
//!            round trips grow         they have been short for a while      the longest lease has ended
//!  lease     ______/‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾\___________________________________________________
//!  detection ______/‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾\________________
//! ```
//!
//! A leader grants leases and detects failures only after it has applied every earlier entry. It grants a longer lease only
//! after it has applied the entry that allows it, so each successor's detection has grown by then. Detection shrinks in an
//! entry of its own, once a leader has led and seen the shorter lease for a whole detection time: its own longer leases have
//! ended by then, and so have those of its predecessors, which count from before its election.

use super::apply::{Entry, Outcome};
use super::{Done, Ownership};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The lease and the detection time that the log holds. A node uses its configured values where those are longer.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct LeaseTiming {
    /// Counts the changes, so that a late proposal has no effect.
    pub version: u64,
    /// The longest lease that a leader may grant.
    pub lease_ms: u64,
    /// The shortest silence after which a leader may declare a node dead.
    pub detect_ms: u64,
}

impl LeaseTiming {
    /// Returns the lease in force at a node that is configured with `least`.
    pub fn lease(&self, least: Duration) -> Duration {
        least.max(Duration::from_millis(self.lease_ms))
    }

    /// Returns the detection time in force at a node that is configured with `least`.
    pub fn detection(&self, least: Duration) -> Duration {
        least.max(Duration::from_millis(self.detect_ms))
    }

    /// Returns the shortest lease that does not lapse at `round_trip`.
    ///
    /// A grant rests on a majority's proof that is up to two renewals old, takes a round trip, and must last until the next
    /// one. Renewals are a quarter of a lease apart, which leaves a quarter for the round trip and its jitter.
    pub fn lease_needed(round_trip: Duration) -> Duration {
        round_trip.saturating_mul(6).min(MAX_LEASE)
    }

    /// Returns the timing for `round_trip`, with a quarter to spare.
    pub fn for_round_trip(round_trip: Duration) -> Self {
        let lease = (Self::lease_needed(round_trip) * 5 / 4).min(MAX_LEASE);
        let lease_ms = (lease.as_millis() as u64).next_multiple_of(STEP_MS);
        Self { version: 0, lease_ms, detect_ms: detect_ms_for(lease_ms) }
    }

    /// Returns whether `next` may follow: its detection must outlast its own leases and the present ones.
    fn may_become(&self, next: &Self) -> bool {
        Some(next.version) == self.version.checked_add(1)
            && Duration::from_millis(next.lease_ms) <= MAX_LEASE
            && next.detect_ms >= detect_ms_for(next.lease_ms.max(self.lease_ms))
    }
}

/// Decides the changes of the timing during one leadership. A new leadership needs a new one.
#[derive(Clone, Debug)]
pub struct LeaseTuner {
    /// The configured lease.
    least: Duration,
    /// The version in force, and when this leader first saw it.
    seen: Option<(u64, Duration)>,
    /// Since when a much shorter lease would do, and the longest round trip since.
    calm: Option<(Duration, Duration)>,
    /// How long a much shorter lease must do before the lease shrinks.
    shrink_after: Duration,
}

impl LeaseTuner {
    /// Returns the tuner of a leader that is configured with the lease `least`, and has applied an entry of its own.
    pub fn new(least: Duration, shrink_after: Duration) -> Self {
        Self { least, seen: None, calm: None, shrink_after }
    }

    /// Returns the change to propose, if any. `now` is any monotonic time, read after `current` was.
    pub fn poll(
        &mut self,
        current: LeaseTiming,
        round_trip: Duration,
        now: Duration,
    ) -> Option<LeaseTiming> {
        let seen = self.seen.filter(|&(version, _)| version == current.version);
        let (_, since) = *self.seen.insert(seen.unwrap_or((current.version, now)));
        let version = current.version + 1;
        if let Some(lease_ms) = self.next_lease_ms(current, round_trip, now) {
            let detect_ms = detect_ms_for(lease_ms).max(current.detect_ms);
            return Some(LeaseTiming { version, lease_ms, detect_ms });
        }
        let detect_ms = detect_ms_for(current.lease_ms);
        let have_ended = now.saturating_sub(since) >= Duration::from_millis(current.detect_ms);
        let shorter = LeaseTiming { version, detect_ms, ..current };
        (detect_ms < current.detect_ms && have_ended).then_some(shorter)
    }

    /// Returns a longer lease at once, and a shorter one after a calm period.
    fn next_lease_ms(
        &mut self,
        current: LeaseTiming,
        round_trip: Duration,
        now: Duration,
    ) -> Option<u64> {
        let (needed, lease) = (LeaseTiming::lease_needed(round_trip), current.lease(self.least));
        if current.lease_ms == 0 || needed * 2 > lease {
            self.calm = None;
            return (needed > lease).then(|| LeaseTiming::for_round_trip(round_trip).lease_ms);
        }
        let (since, longest) = self.calm.get_or_insert((now, round_trip));
        *longest = round_trip.max(*longest);
        if now.saturating_sub(*since) < self.shrink_after {
            return None;
        }
        let longest = *longest;
        self.calm = None;
        let is_near = LeaseTiming::lease_needed(longest) <= self.least;
        Some(if is_near { 0 } else { LeaseTiming::for_round_trip(longest).lease_ms })
    }
}

impl Ownership {
    /// Returns the lease and the detection time that the cluster has agreed on.
    pub fn timing(&self) -> LeaseTiming {
        self.later.timing
    }
}

impl Entry<'_> {
    /// Changes the timing. A stale or unsafe change has no effect, and its leader decides again.
    pub(super) fn retime(&mut self, next: LeaseTiming) -> Outcome {
        if self.state.later.timing.may_become(&next) {
            self.state.later.timing = next;
        }
        Ok(Done::Applied)
    }
}

/// Adds the margin for clock drift, and for a writer that is slow to stop.
fn detect_ms_for(lease_ms: u64) -> u64 {
    lease_ms + lease_ms / 4
}

/// The longest lease that a cluster chooses by itself: enough for round trips of two seconds.
const MAX_LEASE: Duration = Duration::from_secs(12);
/// Leases are multiples of this.
const STEP_MS: u64 = 40;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Command, Level, Op};

    const MS: fn(u64) -> Duration = Duration::from_millis;

    fn tuner() -> LeaseTuner {
        LeaseTuner::new(MS(320), MS(10_000))
    }

    fn timing(version: u64, lease_ms: u64, detect_ms: u64) -> LeaseTiming {
        LeaseTiming { version, lease_ms, detect_ms }
    }

    #[test]
    fn near_nodes_change_nothing() {
        assert_eq!(tuner().poll(LeaseTiming::default(), MS(53), MS(0)), None);
    }

    #[test]
    fn lease_and_detection_grow_at_once() {
        let grown = tuner().poll(LeaseTiming::default(), MS(300), MS(0));
        assert_eq!(grown, Some(timing(1, 2_280, 2_850)));
    }

    #[test]
    fn the_lease_shrinks_after_a_calm_period_and_detection_after_the_last_long_lease() {
        let (mut tuner, long) = (tuner(), timing(1, 2_280, 2_850));
        assert_eq!(tuner.poll(long, MS(1), MS(0)), None);
        assert_eq!(tuner.poll(long, MS(200), MS(9_000)), None, "the calm period ends");
        assert_eq!(tuner.poll(long, MS(1), MS(10_000)), None);
        let short = timing(2, 0, 2_850);
        assert_eq!(tuner.poll(long, MS(1), MS(20_000)), Some(short));
        assert_eq!(tuner.poll(short, MS(1), MS(21_000)), None);
        assert_eq!(tuner.poll(short, MS(1), MS(23_849)), None);
        assert_eq!(tuner.poll(short, MS(1), MS(23_850)), Some(timing(3, 0, 0)));
    }

    #[test]
    fn a_new_leader_waits_for_the_leases_of_its_predecessor() {
        let (mut tuner, short) = (tuner(), timing(2, 0, 2_850));
        assert_eq!(tuner.poll(short, MS(1), MS(90_000)), None);
        assert_eq!(tuner.poll(short, MS(1), MS(92_850)), Some(timing(3, 0, 0)));
    }

    #[test]
    fn growing_again_never_shortens_detection() {
        let grown = tuner().poll(timing(2, 0, 2_850), MS(60), MS(0));
        assert_eq!(grown, Some(timing(3, 480, 2_850)));
    }

    #[test]
    fn the_log_ignores_a_stale_or_unsafe_change_and_keeps_the_timing_in_snapshots() {
        let mut state = Ownership::default();
        let mut apply = |op| {
            state.apply(Command { actor: String::new(), at_ms: 0, origin: None, op });
            Ownership::from_bytes(&state.to_bytes().unwrap()).unwrap().timing()
        };
        let long = timing(1, 2_000, 2_500);
        apply(Op::Raise(Level::SECOND));
        assert_eq!(apply(Op::Retime(long)), LeaseTiming::default(), "0.2 would not know of it");
        apply(Op::Raise(Level::THIRD));
        assert_eq!(apply(Op::Retime(long)), long);
        assert_eq!(apply(Op::Retime(timing(1, 0, 2_500))), long, "it is stale");
        assert_eq!(apply(Op::Retime(timing(2, 0, 0))), long, "long leases are still valid");
        assert_eq!(apply(Op::Retime(timing(2, 3_000, 2_500))), long, "it outlasts detection");
        assert_eq!(apply(Op::Retime(timing(2, u64::MAX, u64::MAX))), long);
    }
}
