//! The node's clock. Durations are monotonic. Wall time is for display and timelines, and includes suspension.

pub use baton_pki::utc::{millis, moment, unix_ms};
use std::sync::LazyLock;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// A clock whose wall time never jumps: it reads the system time once, and adds the elapsed time.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    started: Instant,
    /// The same moment on a clock that counts suspensions.
    awake_since: consensus::Instant,
    unix_us: u64,
}

impl Clock {
    /// Starts the clock at zero.
    pub fn start() -> Self {
        // The first reading of this clock makes system calls, which take milliseconds on a busy machine.
        let awake_since = consensus::Instant::now();
        let unix = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Self {
            started: Instant::now(),
            awake_since,
            unix_us: u64::try_from(unix.as_micros()).unwrap_or(0),
        }
    }

    /// Returns the time since the process started.
    pub fn elapsed(&self) -> Duration {
        self.at(Instant::now())
    }

    /// Returns the time from the start of the process to `now`.
    #[inline]
    pub fn at(&self, now: Instant) -> Duration {
        now.saturating_duration_since(self.started)
    }

    /// Returns microseconds since 1970.
    pub fn unix_us(&self) -> u64 {
        self.unix_us + u64::try_from(self.awake_since.elapsed().as_micros()).unwrap_or(0)
    }

    /// Returns milliseconds since 1970.
    pub fn unix_ms(&self) -> u64 {
        self.unix_us() / 1_000
    }
}

/// Waits for the next round of periodic work, at most for `period`.
///
/// Rounds whose periods are multiples of each other begin together, so that an idle node wakes once for all of them.
pub async fn next_round(period: Duration) {
    tokio::time::sleep_until(aligned(Instant::now(), period).into()).await;
}

/// Returns the first instant after `at` that is a whole number of periods from a process-wide origin.
pub fn aligned(at: Instant, period: Duration) -> Instant {
    static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);
    let past = at.saturating_duration_since(*ORIGIN).as_nanos() % period.as_nanos().max(1);
    at + period - Duration::from_nanos(past as u64)
}
