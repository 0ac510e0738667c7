//! When this node last supported each leader. A new leader derives from it when its predecessors' leases expire.
//!
//! A leader grants leases on proof that a majority followed it at some instant ([`crate::tenure`]). This node's proof dates
//! from the leader's last stamp or, if it leads, from the last reading of its own vote. Both are recorded here before use.
//! After voting for leader `L`, the node gives no proof to any other leader, and reports the age of its last such proof to `L`.
//! Once a majority has reported, no predecessor's lease is based on an instant after the latest one reported.

use crate::clock::Instant;
use crate::types::LeaderId;
use std::time::Duration;

/// When this node last supported a leader.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Support {
    last: Option<(LeaderId, Instant)>,
    /// The latest support of any other leader. It starts at the process's start, which covers earlier runs.
    others: Instant,
}

impl Support {
    pub(crate) fn new(started: Instant) -> Self {
        Self { last: None, others: started }
    }

    /// Records support for `leader`, at an instant not before it is given.
    pub(crate) fn note(&mut self, leader: LeaderId, now: Instant) {
        match &mut self.last {
            Some((known, at)) if *known == leader => *at = now.max(*at),
            last => {
                if let Some((_, at)) = last.replace((leader, now)) {
                    self.others = at.max(self.others);
                }
            }
        }
    }

    /// Returns when any other than `leader` was supported last.
    pub(crate) fn of_others(&self, leader: LeaderId) -> Instant {
        match self.last {
            Some((known, at)) if known != leader => at.max(self.others),
            Some(_) | None => self.others,
        }
    }

    /// Returns how long ago that was.
    pub(crate) fn since_others(&self, leader: LeaderId, now: Instant) -> Duration {
        now.saturating_duration_since(self.of_others(leader))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_support_of_another_leader_is_reported() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let leader = |term| LeaderId { term, node_id: 1 };
        let mut support = Support::new(at(0));
        assert_eq!(support.of_others(leader(1)), at(0));
        support.note(leader(1), at(10));
        support.note(leader(1), at(20));
        assert_eq!(support.of_others(leader(1)), at(0));
        assert_eq!(support.of_others(leader(2)), at(20));
        support.note(leader(2), at(30));
        assert_eq!(support.of_others(leader(2)), at(20));
        assert_eq!(support.of_others(leader(1)), at(30));
        assert_eq!(support.since_others(leader(3), at(50)), Duration::from_millis(20));
    }
}
