//! Handling of a full disk: the node stops gracefully, and restarts once there is space.
//!
//! ```text
//!           less than 32 MiB                    64 MiB or more
//!  serving ------------------> stopping --exec--> waiting ---------------> serving
//!     |  hands leadership over, gives its lease up   HTTP only
//!     |
//!     \-- a write finds no room: the log has ended, and nothing of that write was acknowledged
//! ```
//!
//! The first path is the usual one: the log has space for its final entries, leadership moves, and other nodes take the
//! switches. The second is for a disk that fills suddenly; a failed write is never retried. In both cases the process
//! re-executes itself, so no state survives in memory, and the log is read and checked as at every start. While the new process
//! waits for space, it serves no switch and does not vote; only its HTTP port answers, with the reason.
//!
//! For hysteresis, a node needs twice as much space to start as to keep running.

use baton_metrics::clock::next_round;
use consensus::{RESERVE_BYTES, free_bytes};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::interval;

/// Too little free space under a directory.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("disk full: {dir} has {free} bytes free, and {needed} are needed", dir = .dir.display())]
pub struct Shortage {
    /// Data directory of the node.
    pub dir: PathBuf,
    /// Bytes that are free.
    pub free: u64,
    /// Free bytes needed to start.
    pub needed: u64,
}

impl Shortage {
    /// Measures the free space under `dir`.
    pub fn under(dir: &Path) -> Self {
        // If the query fails, opening the directory will report the cause.
        let free = free_bytes(dir).unwrap_or(u64::MAX);
        Self { dir: dir.to_owned(), free, needed: HIGH_WATERMARK_BYTES }
    }

    /// Returns whether there is enough space to start.
    pub(crate) fn is_over(&self) -> bool {
        self.free >= self.needed
    }

    /// Logs what the operator must do.
    pub(crate) fn log(&self) {
        tracing::error!(
            dir = %self.dir.display(), free_bytes = self.free, needed_bytes = self.needed,
            "the disk is full: this node acknowledges nothing and leaves its switches to others until there is \
             room; free space there, nothing else is needed"
        );
    }
}

/// Waits until free space under `dir` runs low.
pub(crate) async fn runs_low(dir: &Path) {
    while Shortage::under(dir).free >= LOW_WATERMARK_BYTES {
        next_round(ROUND_INTERVAL).await;
    }
}

/// Waits until there is enough free space under `dir`.
pub(crate) async fn has_space(dir: &Path) {
    let mut rounds = interval(ROUND_INTERVAL);
    loop {
        rounds.tick().await;
        let now = Shortage::under(dir);
        if now.is_over() {
            tracing::info!(dir = %dir.display(), free_bytes = now.free, "there is room again: starting");
            return;
        }
    }
}

/// Re-executes this process with the same command line; returns only on failure.
pub fn start_anew() -> io::Error {
    // Avoids a busy loop if the disk fills again right after the start.
    std::thread::sleep(PAUSE);
    let mut arguments = std::env::args_os();
    let name = arguments.next().unwrap_or_default();
    std::process::Command::new(platform::own_program()).arg0(name).args(arguments).exec()
}

/// The node stops below this: the log's reserve, and as much again for its final entries.
const LOW_WATERMARK_BYTES: u64 = 2 * RESERVE_BYTES;
/// Free space needed to start.
const HIGH_WATERMARK_BYTES: u64 = 2 * LOW_WATERMARK_BYTES;
const ROUND_INTERVAL: Duration = Duration::from_millis(250);
const PAUSE: Duration = Duration::from_secs(1);
