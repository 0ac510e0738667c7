//! When a pool gets a node or loses one, by the number that the cluster says it needs.

use std::cmp::Ordering;
use std::ops::RangeInclusive;
use std::time::Duration;

/// Follows `nodes_needed`, one node at a time, and ignores short peaks and pauses.
#[derive(Clone, Debug)]
pub struct Scaler {
    sizes: RangeInclusive<u64>,
    /// How the need compares with the size, and since when.
    trend: (Ordering, Duration),
}

const GROW_AFTER: Duration = Duration::from_secs(1);
const SHRINK_AFTER: Duration = Duration::from_secs(5);

impl Scaler {
    /// Returns the scaler of a pool that may have these sizes.
    pub fn new(sizes: RangeInclusive<u64>) -> Self {
        Self { sizes, trend: (Ordering::Equal, Duration::ZERO) }
    }

    /// Returns the nearest size that the pool may have.
    pub(crate) fn bounded(&self, size: u64) -> u64 {
        size.min(*self.sizes.end()).max(*self.sizes.start())
    }

    /// Returns the size that a pool of `size` nodes should have next.
    pub fn next_size(&mut self, size: u64, needed: u64, now: Duration) -> u64 {
        let trend = self.bounded(needed).cmp(&size);
        if trend != self.trend.0 {
            self.trend = (trend, now);
        }
        match trend {
            Ordering::Greater if now >= self.trend.1 + GROW_AFTER => size + 1,
            Ordering::Less if now >= self.trend.1 + SHRINK_AFTER => size - 1,
            _ => size,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pool_follows_a_lasting_need_within_its_bounds() {
        let (mut scaler, mut size, mut now) = (Scaler::new(3..=5), 3, Duration::ZERO);
        let sizes = [9, 1, 9, 9, 9, 9, 1, 1, 5, 1, 1, 1, 1, 1, 1, 1, 1].map(|needed| {
            now += Duration::from_secs(1);
            size = scaler.next_size(size, needed, now);
            size
        });
        assert_eq!(sizes, [3, 3, 3, 4, 5, 5, 5, 5, 5, 5, 5, 5, 5, 5, 4, 3, 3]);
    }
}
