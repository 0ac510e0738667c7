//! How much of the audit trail one person can fill.
//!
//! The trail keeps a number of entries, and each new one pushes out the oldest. So everybody but admins has a share: a few
//! hundred entries at once, then one a minute. What goes beyond it is done or refused all the same, and told as a number.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The shares of those who have taken something of theirs lately.
#[derive(Debug, Default)]
pub(super) struct Shares(BTreeMap<String, Share>);

#[derive(Clone, Copy, Debug)]
struct Share {
    left: u32,
    /// Since when nothing was given back.
    since: Instant,
}

impl Shares {
    /// Takes one entry of a person's share, and returns whether there was one left.
    ///
    /// Those of whom no certificate says who they are share one, under an empty name: they could invent others.
    pub(super) fn take(&mut self, name: &str, now: Instant) -> bool {
        if !self.0.contains_key(name) && self.0.len() >= MAX_SHARES {
            self.0.retain(|_, share| share.refreshed(now).left < AT_ONCE);
            if self.0.len() >= MAX_SHARES {
                return false;
            }
        }
        let share = self.0.entry(name.to_owned()).or_insert(Share { left: AT_ONCE, since: now });
        *share = share.refreshed(now);
        let has_one = share.left > 0;
        share.left -= u32::from(has_one);
        has_one
    }
}

impl Share {
    fn refreshed(self, now: Instant) -> Self {
        let waited = now.saturating_duration_since(self.since);
        let back = u32::try_from(waited.as_secs() / ONE_EVERY.as_secs()).unwrap_or(u32::MAX);
        let left = self.left.saturating_add(back);
        if left >= AT_ONCE {
            return Self { left: AT_ONCE, since: now };
        }
        Self { left, since: self.since + ONE_EVERY * back }
    }
}

/// Entries that somebody can add at once: more than a day of work by hand.
const AT_ONCE: u32 = 256;
/// How long one takes to come back.
const ONE_EVERY: Duration = Duration::from_secs(60);
/// People whose shares are not whole: more than a cluster has.
const MAX_SHARES: usize = 1_024;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_is_used_up_and_comes_back_one_by_one() {
        let (mut shares, start) = (Shares::default(), Instant::now());
        let mut taken = |name, seconds, times: u32| {
            let now = start + Duration::from_secs(seconds);
            (0..times).filter(|_| shares.take(name, now)).count()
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
    fn many_names_take_no_more_room_than_there_is() {
        let (mut shares, start) = (Shares::default(), Instant::now());
        let taken = (0..9_999).filter(|it: &u32| shares.take(&it.to_string(), start)).count();
        assert_eq!((taken, shares.0.len()), (MAX_SHARES, MAX_SHARES));
        assert!(
            shares.take("later", start + ONE_EVERY),
            "whose share is whole again needs no place"
        );
    }
}
