//! The clock of leases, which keeps running while the machine is suspended.
//!
//! [`std::time::Instant`] stands still meanwhile (`CLOCK_MONOTONIC`). A laptop or a virtual machine that wakes up after an
//! hour would find a lease of 320 ms still valid, and would write to switches that others have served since.

use std::ops::{Add, Sub};
use std::time::Duration;

/// A moment since the machine was started, time in suspension included (`CLOCK_BOOTTIME`).
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct Instant(Duration);

impl Instant {
    /// Returns the current time.
    pub fn now() -> Self {
        Self(platform::simulated::machine().map_or_else(platform::uptime, |it| it.uptime()))
    }

    /// Returns the time since then.
    pub fn elapsed(self) -> Duration {
        Self::now().saturating_duration_since(self)
    }

    /// Returns the time from `earlier` to this moment; zero if it is later.
    pub(crate) fn saturating_duration_since(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }

    pub(crate) fn checked_add(self, duration: Duration) -> Option<Self> {
        self.0.checked_add(duration).map(Self)
    }

    pub(crate) fn checked_sub(self, duration: Duration) -> Option<Self> {
        self.0.checked_sub(duration).map(Self)
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0 + duration)
    }
}

impl Sub<Duration> for Instant {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0 - duration)
    }
}

impl Sub for Instant {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.saturating_duration_since(earlier)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rustix::time::{ClockId, clock_gettime};
    use std::process::Command;

    /// Set for the copy of this test that runs where the machine seems to have been suspended for a day.
    const AFTER_SLEEP: &str = "BATON_TEST_AFTER_SLEEP";
    const DAY: Duration = Duration::from_secs(86_400);

    /// A time namespace moves `CLOCK_BOOTTIME` on and leaves `CLOCK_MONOTONIC`, as a suspension does.
    #[test]
    #[ignore = "test-all: needs root"]
    fn time_in_suspension_counts() {
        if std::env::var_os(AFTER_SLEEP).is_some() {
            let awake: Duration = clock_gettime(ClockId::Monotonic).try_into().unwrap();
            let slept = Instant::now().saturating_duration_since(Instant(awake));
            assert!(slept >= DAY, "{slept:?}");
            return;
        }
        let this = std::env::current_exe().unwrap();
        let test = "clock::tests::time_in_suspension_counts";
        let day = DAY.as_secs().to_string();
        let slept = Command::new("unshare")
            .args(["--user", "--map-root-user", "--time", "--boottime", &day, "--fork"])
            .arg(this)
            .args(["--ignored", "--exact", test])
            .env(AFTER_SLEEP, "1")
            .output()
            .expect("unshare of util-linux");
        let output =
            String::from_utf8_lossy(&slept.stdout) + String::from_utf8_lossy(&slept.stderr);
        assert!(slept.status.success() && output.contains("1 passed"), "{output}");
    }
}
