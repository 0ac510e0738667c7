//! Measures stalls of the machine, which freeze all nodes at once.
//!
//! The default timing does not cover them. `docs/failover.md`: "On machines that pause for hundreds of milliseconds, raise all
//! values together".

use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// The times in which a timer was late by half a lease. It shares its threads with the proxies between the nodes.
#[derive(Debug)]
pub(crate) struct Stalls {
    seen: Arc<Mutex<Vec<Range<Instant>>>>,
    _task: JoinSet<()>,
}

impl Stalls {
    /// Measures until the result is dropped.
    pub(crate) fn watch() -> Self {
        let (seen, mut task) = (Arc::default(), JoinSet::new());
        task.spawn(measure(Arc::clone(&seen)));
        Self { seen, _task: task }
    }

    pub(crate) fn so_far(&self) -> Vec<Range<Instant>> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

async fn measure(seen: Arc<Mutex<Vec<Range<Instant>>>>) {
    let (mut last, limit) = (Instant::now(), PERIOD + consensus::Timing::default().lease / 2);
    loop {
        sleep(PERIOD).await;
        let now = Instant::now();
        if now - last > limit {
            seen.lock().unwrap_or_else(PoisonError::into_inner).push(last..now);
        }
        last = now;
    }
}

const PERIOD: Duration = Duration::from_millis(10);
