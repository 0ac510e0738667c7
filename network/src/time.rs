//! The clock of one switch. It moves from node to node with what is known of the switch, so no time in that needs converting.

use serde::{Deserialize, Serialize};
use std::hash::{Hash, Hasher};
use std::ops::{Add, Sub};
use std::time::Duration;

/// A moment on a switch's clock. The default lies long before any other.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct Time(Duration);

/// How far a switch's clock is ahead of this node's.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock(Duration);

/// Where a new clock begins. No node runs for so long, so a switch's clock is always ahead.
const EPOCH: Duration = Duration::from_secs(1 << 31);

impl Clock {
    /// Returns the clock that shows `time` when the node's shows `now`.
    pub(crate) fn showing(time: Time, now: Duration) -> Self {
        Self(time.0.saturating_sub(now))
    }

    /// Returns what it shows when the node's clock shows `now`.
    #[inline(always)]
    pub(crate) fn at(self, now: Duration) -> Time {
        Time(self.0.saturating_add(now))
    }

    /// Returns what the node's clock shows at `time`, or zero if the node was not running yet.
    pub(crate) fn local(self, time: Time) -> Duration {
        time.0.saturating_sub(self.0)
    }
}

impl Default for Clock {
    fn default() -> Self {
        Self(EPOCH)
    }
}

impl Time {
    /// Returns the time since `earlier`, or zero if that is later.
    pub(crate) fn since(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }

    /// Returns the time since the clock's zero, for types that work with any clock.
    pub(crate) fn elapsed(self) -> Duration {
        self.0
    }

    /// Returns the moment so long after that zero.
    pub(crate) fn from_millis(millis: u64) -> Self {
        Self(Duration::from_millis(millis))
    }
}

impl Add<Duration> for Time {
    type Output = Self;

    fn add(self, later: Duration) -> Self {
        Self(self.0.saturating_add(later))
    }
}

impl Sub<Duration> for Time {
    type Output = Self;

    fn sub(self, earlier: Duration) -> Self {
        Self(self.0.saturating_sub(earlier))
    }
}

/// A digest leaves times out, so it stays the same while routine work only renews them.
impl Hash for Time {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
