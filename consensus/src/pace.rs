//! Pauses openraft's ticker, which otherwise wakes several times per heartbeat even when nothing is due.
//!
//! ```text
//!   leader                           ticker paused; this task triggers each heartbeat
//!   follower with a live leader      ticker paused: no election can be due
//!   any other node                   ticker runs
//! ```
//!
//! While the log does not grow, heartbeats come as often as leases are renewed, but at least half as often as configured. Other
//! periodic work waits for them ([`Core::rest`]), so that an idle node wakes once for all of it.

use crate::core::Core;
use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Runs until openraft stops.
pub(crate) async fn run(core: Arc<Core>) {
    let heartbeat = core.timing.heartbeat;
    let (mut changes, mut last_entry) = (core.raft.server_metrics(), None);
    loop {
        let leads = changes.borrow_watched().state == ServerState::Leader;
        let delay = (heartbeat * SILENT_AFTER).saturating_sub(core.unled_for());
        core.raft.runtime_config().tick(!leads && delay.is_zero());
        if !leads {
            tokio::select! {
                () = core.beat.notified() => {}
                () = sleep(delay), if !delay.is_zero() => {}
                changed = changes.changed() => if changed.is_err() { return },
            }
            continue;
        }
        if core.raft.trigger().heartbeat().await.is_err() {
            return;
        }
        core.beat.notify_waiters();
        let entry = core.raft.metrics().borrow_watched().last_log_index;
        let is_idle = std::mem::replace(&mut last_entry, entry) == entry;
        sleep(if is_idle { core.timing.renewal().min(2 * heartbeat) } else { heartbeat }).await;
    }
}

impl Core {
    /// Waits for about `period`: until a heartbeat in its last quarter, or a sixteenth longer if none comes.
    pub(crate) async fn rest(&self, period: Duration) {
        let earliest = Instant::now() + period * 3 / 4;
        let beat = async {
            while Instant::now() < earliest {
                self.beat.notified().await;
            }
        };
        // A timeout is no error here.
        let _ = timeout(period + period / 16, beat).await;
    }
}

/// Missed heartbeats after which a follower's ticker runs. [`Timing`](crate::config::Timing) ensures that an election needs
/// more than four.
const SILENT_AFTER: u32 = 3;
