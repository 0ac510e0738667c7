//! Waiting to within tens of microseconds: tokio's timers have a grain of a millisecond, the kernel's a
//! nanosecond, and a `timerfd` brings them to where tokio waits for sockets.
//!
//! ```text
//!   now ------------ the kernel's timer ------------> due - LEAD -- wake-up, and turns of other tasks --> due
//! ```
//!
//! A wake-up takes some tens of microseconds itself, so the timer fires that much early; what is left of it is
//! spent in letting other tasks run.

use std::io;

use std::time::Duration;
use tokio::task::yield_now;
use tokio::time::Instant;

/// One kernel timer.
#[derive(Debug)]
pub(super) struct PreciseTimer(platform::Timer);

impl PreciseTimer {
    pub(super) fn new() -> io::Result<Self> {
        platform::Timer::new().map(Self)
    }

    /// Waits until `due`; returns at once if that is over.
    pub(super) async fn until(&self, due: Instant) -> io::Result<()> {
        let left = due.saturating_duration_since(Instant::now()).saturating_sub(LEAD);
        if !left.is_zero() {
            self.0.sleep(left).await?;
        }
        while Instant::now() < due {
            yield_now().await;
        }
        Ok(())
    }
}

/// How long a wake-up takes, about.
const LEAD: Duration = Duration::from_micros(80);

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn it_never_fires_early_and_is_reusable() {
        let timer = PreciseTimer::new().unwrap();
        for micros in [1, 100, 700, 3_000, 0] {
            let due = Instant::now() + Duration::from_micros(micros);
            timer.until(due).await.unwrap();
            assert!(Instant::now() >= due, "{micros}");
        }
    }
}
