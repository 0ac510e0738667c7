//! The lease: proof of recent contact with a majority, required for every write to a switch.

use crate::clock::Instant;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// A cheap handle to this node's current lease.
///
/// While it is valid, no other node can have waited long enough ([`crate::Timing::detection`]) to declare this one dead.
#[derive(Clone, Debug)]
pub struct Lease(Arc<Inner>);

/// A reading of the lease's clock.
#[derive(Clone, Copy, Debug)]
pub struct Moment(u64);

#[derive(Debug)]
struct Inner {
    base: Instant,
    /// Nanoseconds after `base`; [`UNLIMITED`] for the only voter.
    until_ns: AtomicU64,
    /// Whether it has been given up for ever.
    renounced: AtomicBool,
    /// How often it became valid.
    began: AtomicU64,
    /// The highest count of lapses that was reported.
    lapses: AtomicU64,
}

impl Lease {
    pub(crate) fn lapsed() -> Self {
        Self(Arc::new(Inner {
            base: Instant::now(),
            until_ns: AtomicU64::new(0),
            renounced: AtomicBool::new(false),
            began: AtomicU64::new(0),
            lapses: AtomicU64::new(0),
        }))
    }

    /// Returns whether this node may act on what it owns: one load and one reading of the clock.
    pub fn is_valid(&self) -> bool {
        self.is_valid_at(self.read_clock())
    }

    /// Reads the clock once for several checks of the lease.
    pub fn read_clock(&self) -> Moment {
        Moment(self.stamp(Instant::now()))
    }

    /// Returns whether this node may act at `now`, which must be a fresh reading.
    #[inline]
    pub fn is_valid_at(&self, now: Moment) -> bool {
        self.0.until_ns.load(Ordering::Acquire) > now.0
    }

    /// Returns what is left; zero once it has lapsed.
    pub fn remaining(&self) -> Duration {
        let until = self.0.until_ns.load(Ordering::Acquire);
        Duration::from_nanos(until.saturating_sub(self.stamp(Instant::now())))
    }

    /// Returns `instant` as nanoseconds of this process.
    pub(crate) fn stamp(&self, instant: Instant) -> u64 {
        let since = instant.saturating_duration_since(self.0.base);
        u64::try_from(since.as_nanos()).unwrap_or(UNLIMITED - 1)
    }

    /// Returns the instant of a stamp.
    pub(crate) fn instant(&self, stamp: u64) -> Option<Instant> {
        self.0.base.checked_add(Duration::from_nanos(stamp))
    }

    /// Makes the lease last until `instant`, if it does not last longer already.
    pub(crate) fn extend(&self, instant: Instant) {
        self.extend_to(self.stamp(instant));
    }

    /// Makes the lease last until [`Self::limit`] or [`Self::renounce`].
    pub(crate) fn extend_unlimited(&self) {
        self.extend_to(UNLIMITED);
    }

    fn extend_to(&self, until: u64) {
        let before = self.0.until_ns.fetch_max(until, Ordering::SeqCst);
        let now = self.stamp(Instant::now());
        if before <= now && now < until && !self.0.renounced.load(Ordering::SeqCst) {
            self.0.began.fetch_add(1, Ordering::SeqCst);
        }
        self.stay_renounced();
    }

    /// Returns how often the lease has ended.
    pub(crate) fn lapses(&self) -> u64 {
        let began = self.0.began.load(Ordering::SeqCst);
        let ended = began.saturating_sub(u64::from(self.is_valid()));
        // An extension that is under way is valid before it is counted.
        self.0.lapses.fetch_max(ended, Ordering::SeqCst).max(ended)
    }

    /// Makes an unlimited lease end at `instant`. Any other lease is unchanged.
    pub(crate) fn limit(&self, instant: Instant) {
        let (acquired, seen) = (Ordering::AcqRel, Ordering::Acquire);
        let until = self.stamp(instant);
        let _ = self.0.until_ns.compare_exchange(UNLIMITED, until, acquired, seen);
    }

    /// Ends the lease now and permanently.
    pub(crate) fn renounce(&self) {
        self.0.renounced.store(true, Ordering::SeqCst);
        self.0.until_ns.store(0, Ordering::SeqCst);
    }

    /// Undoes an extension that raced with [`Self::renounce`].
    fn stay_renounced(&self) {
        if self.0.renounced.load(Ordering::SeqCst) {
            self.0.until_ns.store(0, Ordering::SeqCst);
        }
    }
}

const UNLIMITED: u64 = u64::MAX;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_lasts_until_its_instant_and_never_shrinks() {
        let lease = Lease::lapsed();
        assert!(!lease.is_valid());
        assert_eq!(lease.remaining(), Duration::ZERO);

        let hour = Duration::from_secs(3_600);
        lease.extend(Instant::now() + hour);
        lease.extend(Instant::now() + Duration::from_secs(1));
        assert!(lease.is_valid());
        assert!(lease.remaining() > hour - Duration::from_secs(60));
    }

    #[test]
    fn each_lapse_counts_once() {
        let lease = Lease::lapsed();
        lease.extend(Instant::now());
        assert_eq!(lease.lapses(), 0, "it was never valid");
        for lapses in 0..3 {
            lease.extend_unlimited();
            lease.extend_unlimited();
            assert_eq!(lease.lapses(), lapses);
            lease.limit(Instant::now());
            assert_eq!(lease.lapses(), lapses + 1);
        }
    }

    #[test]
    fn an_unlimited_lease_can_be_limited_or_renounced() {
        let lease = Lease::lapsed();
        lease.extend_unlimited();
        lease.extend(Instant::now());
        assert!(lease.is_valid());
        lease.limit(Instant::now());
        assert!(!lease.is_valid());

        lease.extend(Instant::now() + Duration::from_secs(60));
        lease.limit(Instant::now());
        assert!(lease.is_valid(), "it was not unlimited");
        lease.renounce();
        assert!(!lease.is_valid());
        lease.extend_unlimited();
        lease.extend(Instant::now() + Duration::from_secs(60));
        assert!(!lease.is_valid(), "it is given up for ever");
    }
}
