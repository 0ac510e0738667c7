//! When a declared flow ends by its timeouts.
//!
//! A hard timeout counts from the declaration, so a flow that is installed again gets only the rest of it. An idle timeout is for the
//! switch to judge, and begins again if the switch loses the flow.

use openflow::FlowMod;
use std::time::Duration;

/// The timeouts of a declared flow, on the reconciler's clock.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Expiry {
    /// The revision that declared the flow.
    pub(super) revision: u64,
    /// When the hard timeout is over.
    hard_at: Option<Duration>,
    /// When the idle timeout is over if no packet comes.
    idle_at: Option<Duration>,
}

impl Expiry {
    /// Returns the expiry of a flow that `revision` declared `age` before `now`.
    pub fn new(flow: &FlowMod, revision: u64, age: Duration, now: Duration) -> Self {
        let end = |timeout: u16| {
            (timeout > 0).then(|| now + Duration::from_secs(timeout.into()).saturating_sub(age))
        };
        Self { revision, hard_at: end(flow.hard_timeout), idle_at: end(flow.idle_timeout) }
    }

    /// Returns whether the hard timeout is over.
    pub(super) fn is_over(self, now: Duration) -> bool {
        self.hard_at.is_some_and(|at| at <= now)
    }

    /// Returns whether the flow can have been idle for long enough. If not, the switch has removed an earlier declaration's flow.
    pub(super) fn may_be_idle(self, now: Duration) -> bool {
        self.idle_at.is_some_and(|at| at <= now)
    }

    /// Returns the hard timeout of a flow that is installed now: the remaining seconds, rounded up.
    pub(super) fn hard_timeout(self, now: Duration) -> u16 {
        let seconds = |at: Duration| at.saturating_sub(now).as_millis().div_ceil(1_000).max(1);
        self.hard_at.map_or(0, |at| u16::try_from(seconds(at)).unwrap_or(u16::MAX))
    }
}
