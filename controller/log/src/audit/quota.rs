//! Quotas of audit entries per person.
//!
//! The trail is bounded, and each new entry evicts the oldest. So each non-admin has a token bucket: a burst of a few hundred
//! entries, then one a minute. Requests beyond it are handled as usual, but only counted.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The quotas that were used recently.
#[derive(Debug, Default)]
pub(super) struct Quotas(BTreeMap<String, Quota>);

#[derive(Clone, Copy, Debug)]
struct Quota {
    left: u32,
    /// Time of the last refill.
    since: Instant,
}

impl Quotas {
    /// Takes one entry from a quota, and returns whether one was left.
    ///
    /// Unauthenticated clients share the quota of the empty name, because they could invent names.
    pub(super) fn take(&mut self, name: &str, now: Instant) -> bool {
        if !self.0.contains_key(name) && self.0.len() >= MAX_QUOTAS {
            self.0.retain(|_, quota| quota.refilled(now).left < BURST);
            if self.0.len() >= MAX_QUOTAS {
                return false;
            }
        }
        let quota = self.0.entry(name.to_owned()).or_insert(Quota { left: BURST, since: now });
        *quota = quota.refilled(now);
        let has_one = quota.left > 0;
        quota.left -= u32::from(has_one);
        has_one
    }
}

impl Quota {
    fn refilled(self, now: Instant) -> Self {
        let waited = now.saturating_duration_since(self.since);
        let refill =
            u32::try_from(waited.as_secs() / REFILL_INTERVAL.as_secs()).unwrap_or(u32::MAX);
        let left = self.left.saturating_add(refill);
        if left >= BURST {
            return Self { left: BURST, since: now };
        }
        Self { left, since: self.since + REFILL_INTERVAL * refill }
    }
}

/// More entries than a day of manual work produces.
const BURST: u32 = 256;
/// Time to refill one entry.
const REFILL_INTERVAL: Duration = Duration::from_secs(60);
/// Partly used quotas that are tracked: more than a cluster has users.
const MAX_QUOTAS: usize = 1_024;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quota_refills_one_entry_at_a_time() {
        let (mut quotas, start) = (Quotas::default(), Instant::now());
        let mut taken = |name, seconds, times: u32| {
            let now = start + Duration::from_secs(seconds);
            (0..times).filter(|_| quotas.take(name, now)).count()
        };
        assert_eq!(taken("ann", 0, 4_100), 256);
        assert_eq!(taken("bob", 0, 1), 1, "each has their own");
        assert_eq!(taken("ann", 59, 9), 0);
        assert_eq!(taken("ann", 61, 9), 1);
        assert_eq!(taken("ann", 119, 9), 0, "the rest of a minute is not lost, nor given twice");
        assert_eq!(taken("ann", 120, 9), 1);
        assert_eq!(taken("ann", 1 << 20, 4_100), 256, "and never more than that at once");
    }

    #[test]
    fn the_number_of_quotas_is_bounded() {
        let (mut quotas, start) = (Quotas::default(), Instant::now());
        let taken = (0..9_999).filter(|it: &u32| quotas.take(&it.to_string(), start)).count();
        assert_eq!((taken, quotas.0.len()), (MAX_QUOTAS, MAX_QUOTAS));
        assert!(quotas.take("later", start + REFILL_INTERVAL), "full quotas are evicted");
    }
}
