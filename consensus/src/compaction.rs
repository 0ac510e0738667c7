//! Bounds the log by its bytes. openraft bounds only the number of its entries, which differ in size a thousandfold.

use crate::core::Core;
use openraft::async_runtime::watch::WatchReceiver;
use std::sync::Arc;

/// Encoded bytes of entries after which a snapshot follows, unless the state is larger. In memory they take a few times as much.
const SNAPSHOT_AFTER_BYTES: usize = 4 << 20;
/// The part of that which stays, for followers that lag.
const KEPT_DIVISOR: usize = 4;

/// Runs until openraft stops.
pub(crate) async fn run(core: Arc<Core>) {
    let (mut appended, mut due_at) = (core.log.appended_bytes(), SNAPSHOT_AFTER_BYTES);
    while let Ok(total) = appended.wait_for(|total| *total >= due_at).await.map(|total| *total) {
        let Some(state_bytes) = snapshot(&core).await else { return };
        let allowed = state_bytes.max(SNAPSHOT_AFTER_BYTES);
        due_at = total + allowed;
        if let Some(index) = core.log.index_before_last(allowed / KEPT_DIVISOR) {
            // openraft purges nothing that its snapshot lacks.
            let _ = core.raft.trigger().purge_log(index).await;
        }
    }
}

/// Waits for a newer snapshot; returns its size, or nothing if openraft has stopped.
async fn snapshot(core: &Core) -> Option<usize> {
    let (before, wait) = (core.raft.metrics().borrow_watched().snapshot, core.raft.wait(None));
    wait.metrics(|now| now.last_applied > before, "an entry to compact").await.ok()?;
    core.raft.trigger().snapshot().await.ok()?;
    wait.metrics(|now| now.snapshot > before, "a snapshot").await.ok()?;
    Some(core.raft.get_snapshot().await.ok()?.map_or(0, |it| it.snapshot.len()))
}
