//! What follows from the keys of `[timing]` that are written.

use super::file::TimingSection;
use consensus::Fixed;

impl TimingSection {
    /// Fixes the values that `written` has, and lengthens a default that is too short beside one of them.
    pub(super) fn completed(mut self, written: Option<&toml::Value>) -> Self {
        let has = |key| written.is_some_and(|section| section.get(key).is_some());
        let (min, max) = (has("election_min_ms"), has("election_max_ms"));
        let (lease, detect) = (has("lease_ms"), has("detect_ms"));
        self.fixed = Fixed { leases: lease || detect, elections: min || max };
        let beats = self.heartbeat_ms.saturating_mul(2);
        if max && !min {
            let least = (self.election_max_ms / 2).saturating_add(beats);
            self.election_min_ms = self.election_min_ms.max(least);
        }
        if min && !max && self.election_min_ms >= self.election_max_ms {
            self.election_max_ms = self.election_min_ms.saturating_add(self.election_min_ms / 3);
        }
        if lease && !detect {
            self.detect_ms = self.detect_ms.max(self.lease_ms.saturating_add(self.lease_ms / 4));
        }
        self
    }

    /// Comments out the keys that follow the round trips: in a copy of `text` they would fix the timing.
    pub(super) fn comment_out_unset(&self, mut text: String) -> String {
        let Fixed { leases, elections } = self.fixed;
        for (key, is_fixed) in [
            ("election_min_ms", elections),
            ("election_max_ms", elections),
            ("lease_ms", leases),
            ("detect_ms", leases),
        ] {
            if !is_fixed {
                text = text.replace(&format!("\n{key} = "), &format!("\n#{key} = "));
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use crate::{Config, Timing};
    use consensus::Fixed;

    fn timing(keys: &str) -> Timing {
        let text = format!("[node]\nid = 1\ndata_dir = \"d\"\n[timing]\n{keys}");
        Config::parse("node.toml", &text, []).unwrap().1.timing
    }

    #[test]
    fn only_written_values_are_fixed() {
        assert_eq!(timing("settle_ms = 5").fixed, Fixed::default());
        assert_eq!(timing("lease_ms = 320").fixed, Fixed { leases: true, elections: false });
        assert_eq!(timing("election_max_ms = 500").fixed, Fixed { leases: false, elections: true });
    }

    #[test]
    fn one_value_of_a_pair_is_enough() {
        assert_eq!(timing("election_max_ms = 6000").election_min.as_millis(), 3_100);
        assert_eq!(timing("election_min_ms = 900").election_max.as_millis(), 1_200);
        assert_eq!(timing("lease_ms = 1000").detect.as_millis(), 1_250);
    }
}
