//! Max-min fair shares.
//!
//! A demand below the equal share is met in full. The rest is divided among the others in the same way.

/// Returns the level up to which each demand is served from `capacity`. Spare capacity goes to the largest demand.
pub(super) fn level(capacity: u64, demands: impl Iterator<Item = u64>) -> u64 {
    let mut demands: Vec<u64> = demands.collect();
    demands.sort_unstable();
    let mut left = capacity;
    for (served, &demand) in demands.iter().enumerate() {
        let equal = left / (demands.len() - served) as u64;
        if demand > equal {
            return equal;
        }
        left -= demand;
    }
    demands.last().map_or(left, |most| most + left)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn served(capacity: u64, demands: &[u64]) -> Vec<u64> {
        let level = level(capacity, demands.iter().copied());
        demands.iter().map(|&demand| demand.min(level)).collect()
    }

    #[test]
    fn small_demands_are_met_and_the_rest_is_divided_equally() {
        assert_eq!(served(100, &[10, 20, 30]), [10, 20, 30], "there is enough");
        assert_eq!(served(100, &[10, 80, 80]), [10, 45, 45]);
        assert_eq!(served(100, &[1_000, 5, 5]), [90, 5, 5]);
        assert_eq!(served(100, &[50, 50]), [50, 50]);
        assert_eq!(served(100, &[60, 60]), [50, 50]);
        assert_eq!(level(100, [10, 20, 30].into_iter()), 70, "nobody else asks for the rest");
        assert_eq!(level(100, [].into_iter()), 100);
    }

    #[test]
    fn capacity_is_neither_exceeded_nor_wasted() {
        for seed in 0..500_u64 {
            let demands: Vec<u64> = (1..8).map(|n| seed * n * 7_919 % 1_000).collect();
            let given: u64 = served(1_500, &demands).iter().sum();
            let wanted: u64 = demands.iter().sum();
            assert!(given <= 1_500.min(wanted), "{demands:?}");
            assert!(given + 7 >= 1_500.min(wanted), "{demands:?}: what division leaves over");
        }
    }
}
