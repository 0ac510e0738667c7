//! The clock of the log's leader, as this node knows it. Three nodes take the times of one migration, and their own clocks may differ.

use baton_metrics::clock::Clock;
use std::sync::atomic::{AtomicI64, Ordering};

/// This node's clock, and how far the leader's is ahead of it.
#[derive(Debug)]
pub struct LeaderClock {
    own: Clock,
    offset_us: AtomicI64,
}

/// The leader's time, and this node's before the question and after the answer.
#[derive(Clone, Copy, Debug)]
pub struct Reading {
    /// When this node asked.
    pub asked_us: u64,
    /// What the leader answered.
    pub leader_us: u64,
    /// When the answer came.
    pub answered_us: u64,
}

impl LeaderClock {
    /// Returns microseconds since 1970.
    pub fn unix_us(&self) -> u64 {
        self.own_us().saturating_add_signed(self.offset_us.load(Ordering::Relaxed))
    }

    /// Returns the same by this node's own clock.
    pub fn own_us(&self) -> u64 {
        self.own.unix_us()
    }

    /// Follows the quickest of the readings, or this node's own clock if there is none.
    pub fn set(&self, readings: &[Reading]) {
        let best = readings.iter().min_by_key(|reading| reading.answered_us - reading.asked_us);
        self.offset_us.store(best.map_or(0, Reading::offset_us), Ordering::Relaxed);
    }
}

impl Default for LeaderClock {
    fn default() -> Self {
        Self { own: Clock::start(), offset_us: AtomicI64::new(0) }
    }
}

impl Reading {
    /// Clocks count as equal unless the reading disproves that: the two directions may take different times.
    fn offset_us(&self) -> i64 {
        if (self.asked_us..=self.answered_us).contains(&self.leader_us) {
            return 0;
        }
        self.leader_us.wrapping_sub(self.asked_us.midpoint(self.answered_us)) as i64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quickest_reading_corrects_a_clock_that_is_provably_off() {
        let clock = LeaderClock::default();
        let offset = |leader_us| {
            let slow = Reading { asked_us: 0, leader_us: 800, answered_us: 900 };
            clock.set(&[slow, Reading { asked_us: 1_000, leader_us, answered_us: 1_100 }]);
            clock.offset_us.load(Ordering::Relaxed)
        };
        assert_eq!([50, 1_001, 1_099, 9_001_050].map(offset), [-1_000, 0, 0, 9_000_000]);
        assert!(clock.own_us() + 9_000_000 <= clock.unix_us());
    }
}
