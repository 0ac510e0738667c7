//! What a node does about a full disk: it steps aside in good order, and comes back by itself.
//!
//! ```text
//!           less than 32 MiB                    64 MiB or more
//!  serving ------------------> stopping --exec--> waiting ---------------> serving
//!     |  hands leadership over, gives its lease up   HTTP only
//!     |
//!     \-- a write finds no room: the log has ended, and nothing of that write was acknowledged
//! ```
//!
//! The first way is the usual one: the log still has room for its last words, its leader hands over, and other
//! nodes take the switches. The second is for a disk that fills at once; a failed write is never tried again.
//! Either way the process then replaces itself by a new one, as after a crash: nothing of the old run survives
//! in memory, the log is read back from the disk and checked as at every start, and the restart that an operator
//! would ask for needs nobody. The new process first waits for room. Meanwhile it keeps no switch and no vote,
//! and its HTTP port says what is the matter; switches and the other nodes see a node that is down.
//!
//! Two marks keep it from going to and fro: a node starts with twice the room that makes it stop.

use crate::clock::next_round;
use crate::log_target;
use consensus::{RESERVE_BYTES, free_bytes};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::interval;

/// Too little room under a directory.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("disk full: {dir} has {free} bytes free, and {needed} are needed", dir = .dir.display())]
pub struct Shortage {
    /// Data directory of the node.
    pub dir: PathBuf,
    /// Bytes that are free.
    pub free: u64,
    /// Bytes with which the node starts.
    pub needed: u64,
}

impl Shortage {
    pub fn under(dir: &Path) -> Self {
        // What cannot be asked is not known to be full; opening it will say what is wrong.
        let free = free_bytes(dir).unwrap_or(u64::MAX);
        Self { dir: dir.to_owned(), free, needed: ENOUGH_BYTES }
    }

    /// Returns whether there is enough room to start.
    pub(crate) fn is_over(&self) -> bool {
        self.free >= self.needed
    }

    /// Tells the operator, who has something to do.
    pub(crate) fn log(&self) {
        tracing::error!(
            target: log_target::DISK,
            dir = %self.dir.display(), free_bytes = self.free, needed_bytes = self.needed,
            "the disk is full: this node acknowledges nothing and leaves its switches to others until there is \
             room; free space there, nothing else is needed"
        );
    }
}

/// Waits until the room under `dir` runs low.
pub(crate) async fn runs_low(dir: &Path) {
    while Shortage::under(dir).free >= LITTLE_BYTES {
        next_round(ROUND_EVERY).await;
    }
}

/// Waits until there is room under `dir`.
pub(crate) async fn room(dir: &Path) {
    let mut rounds = interval(ROUND_EVERY);
    loop {
        rounds.tick().await;
        let now = Shortage::under(dir);
        if now.is_over() {
            tracing::info!(target: log_target::DISK, dir = %dir.display(), free_bytes = now.free, "there is room again: starting");
            return;
        }
    }
}

/// Replaces this process by a new one with the same command line; returns only why it could not.
pub fn start_anew() -> io::Error {
    // A disk that fills up again as soon as the node starts shall not be met in a busy loop.
    std::thread::sleep(PAUSE);
    let mut arguments = std::env::args_os();
    let name = arguments.next().unwrap_or_default();
    // By this name it is the same program even if its file was replaced meanwhile.
    std::process::Command::new("/proc/self/exe").arg0(name).args(arguments).exec()
}

/// With less than this the node steps aside: the log's reserve, and as much for its last words.
const LITTLE_BYTES: u64 = 2 * RESERVE_BYTES;
/// With this much it starts.
const ENOUGH_BYTES: u64 = 2 * LITTLE_BYTES;
const ROUND_EVERY: Duration = Duration::from_millis(250);
const PAUSE: Duration = Duration::from_secs(1);
