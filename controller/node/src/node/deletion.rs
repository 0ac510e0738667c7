//! Stops a node whose data is deleted while it runs.

use super::RunError;
use baton_metrics::clock::next_round;
use consensus::{Consensus, KeptState, SeenFiles};
use platform::spawn_blocking;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Returns a file of the node once it is gone.
pub(super) async fn watch(dir: PathBuf) -> PathBuf {
    let mut seen = SeenFiles::default();
    loop {
        let dir = dir.clone();
        match spawn_blocking(move || seen.check(&dir)).await.unwrap_or(Ok(seen)) {
            Ok(now) => seen = now,
            Err(gone) => return gone,
        }
        next_round(CHECK_INTERVAL).await;
    }
}

/// Saves the state in memory, which may be the last copy. Returns why the node stops.
pub(super) async fn rescue(gone: &Path, consensus: &Consensus) -> RunError {
    let kept = match consensus.keep_state(KeptState::Deleted).await {
        Ok(file) => format!(
            "Its state is saved in {}, for baton snapshot recover if the majority is gone",
            file.display()
        ),
        Err(error) => format!("Its state could not be saved: {error}"),
    };
    RunError::Fatal(format!(
        "{} was deleted or replaced while this node ran; treat it as a node that has lost its disk. {kept}",
        gone.display()
    ))
}

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
