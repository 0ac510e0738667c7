//! Wakes the tasks that wait for a change of this node's vote, its role, the leader or the members.
//!
//! openraft's server metrics also change with every message of the leader. A task that followed them would start anew for each
//! entry, so a busy log would keep a follower from renewing its lease.

use crate::core::Core;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::metrics::RaftServerMetrics;
use std::sync::Arc;
use tokio::sync::watch;

/// Runs until openraft stops, and then closes `changes`.
pub(crate) async fn run(core: Arc<Core>, changes: watch::Sender<()>) {
    let (mut metrics, mut known) = (core.raft.server_metrics(), None);
    loop {
        let standing = Some(RaftServerMetrics { last_leader_contact: None, ..core.server() });
        if standing != known {
            known = standing;
            changes.send_replace(());
        }
        if metrics.changed().await.is_err() {
            return;
        }
    }
}
