//! Limits how many tests of one program run nodes at the same time, whatever `--test-threads` says.
//!
//! Nodes have timeouts in real time, and need open files. Without a limit, their tests would fail with many threads.

use std::sync::{Condvar, Mutex, PoisonError};
use std::thread::available_parallelism;

/// Blocks until this test may start nodes. The turn lasts until the thread ends, so call it only on the test's own thread.
pub fn wait() {
    thread_local!(static TURN: Turn = Turn::take());
    TURN.with(|_| {});
}

struct Turn;

impl Turn {
    fn take() -> Self {
        let limit = available_parallelism().map_or(1, usize::from).min(MAX_TURNS);
        let taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
        let taken = ENDED.wait_while(taken, |taken| *taken >= limit);
        *taken.unwrap_or_else(PoisonError::into_inner) += 1;
        Self
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        *TAKEN.lock().unwrap_or_else(PoisonError::into_inner) -= 1;
        ENDED.notify_one();
    }
}

static TAKEN: Mutex<usize> = Mutex::new(0);
static ENDED: Condvar = Condvar::new();

/// A cluster within the process takes about 100 of the usual 1,024 open files.
const MAX_TURNS: usize = 4;
