//! Sends the leader's heartbeats. openraft's timer is off: its interval is fixed, and is also the deadline of a call.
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
    let heartbeat = core.configured.heartbeat;
    let (mut changes, mut last_entry) = (core.standing.clone(), None);
    loop {
        if core.server().state != ServerState::Leader {
            if changes.changed().await.is_err() {
                return;
            }
            continue;
        }
        let is_aside = core.progress().is_aside;
        if !is_aside && core.raft.trigger().heartbeat().await.is_err() {
            return;
        }
        core.beat.notify_waiters();
        let entry = core.raft.metrics().borrow_watched().last_log_index;
        let is_idle = std::mem::replace(&mut last_entry, entry) == entry;
        sleep(if is_idle { core.timing().renewal().min(2 * heartbeat) } else { heartbeat }).await;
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
