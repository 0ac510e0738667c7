//! The state of one node, for a cluster whose majority is gone for good.
//!
//! It includes the entries that the node does not know to be committed. Some of them may have been acknowledged, and the outcome
//! of the others was reported as unknown. What the node has never received is lost.

use crate::consensus::{Consensus, StartError};
use crate::core::Core;
use crate::store::{
    Archive, DataLevel, DirLock, Identity, KeptState, Origin, SnapshotFile, Space, StoreError,
    aside, check_fit, intact_beginning, whole_log,
};
use crate::types::{Entry, LogId};
use openraft::EntryPayload;
use platform::spawn_blocking;
use state::Ownership;
use std::io;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;
use tokio::task::JoinHandle;

impl Consensus {
    /// Returns the term and the index of the last entry that [`Self::local_archive`] would show.
    pub fn last_entry(&self) -> (u64, u64) {
        let applied = self.core.state.read().upto;
        self.core.log.last_id().max(applied).map_or((0, 0), |id| (id.leader_id.term, id.index))
    }

    /// Returns a backup of all that this node has, without asking any other; `None` if it has nothing.
    pub fn local_archive(&self, saved_at_ms: u64) -> Option<Archive> {
        self.core.local_archive(saved_at_ms)
    }

    /// Saves that backup in the data directory, and returns its file.
    pub async fn keep_state(&self, kind: KeptState) -> io::Result<PathBuf> {
        self.core.keep_state(kind).await?
    }
}

impl Core {
    /// Copies the state at once, and writes it in the background.
    pub(crate) fn keep_state(&self, kind: KeptState) -> JoinHandle<io::Result<PathBuf>> {
        let now_ms = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
        let (archive, dir) = (self.local_archive(now_ms), self.data_dir.clone());
        spawn_blocking(move || {
            let archive = archive.ok_or_else(|| io::Error::other("it has none"))?;
            aside::keep(&dir, kind, &archive)
                .inspect(|file| tracing::info!(file = %file.display(), "this node's state is kept"))
                .inspect_err(
                    |error| tracing::warn!(?kind, %error, "this node's state cannot be kept"),
                )
        })
    }

    fn local_archive(&self, saved_at_ms: u64) -> Option<Archive> {
        let applied = self.state.read();
        let (mut state, upto) = (applied.state.clone(), applied.upto);
        let entries = self.log.entries_after(upto);
        drop(applied);
        let last = replay(&mut state, upto, entries)?;
        Some(archive(self.identity.cluster(), last, saved_at_ms, state))
    }
}

impl Archive {
    /// Returns the cluster that a data directory belongs to, if that can be told.
    pub fn cluster_of(dir: &Path) -> Option<u64> {
        Identity::cluster_in(dir).ok()?
    }

    /// Returns a backup of the data directory of a stopped node; `None` if no node has stored anything there.
    pub fn of_directory(dir: &Path, saved_at_ms: u64) -> Result<Option<Self>, StartError> {
        aside::complete_replacement(dir)?;
        let Some(cluster) = Identity::cluster_in(dir)? else { return Ok(None) };
        // A damaged `release` costs nothing: each record names its level too.
        if let Err(newer @ StoreError::Newer { .. }) = DataLevel::open(dir) {
            return Err(newer.into());
        }
        let _lock = DirLock::take(dir)?;
        let file = SnapshotFile::open(dir, Space::of(dir))?;
        let log = whole_log(dir)?;
        check_fit(dir, &file, &log)?;
        let mut state = file.state()?.unwrap_or_default();
        let last = replay(&mut state, file.covers(), log.entries.into_values());
        Ok(last.map(|last| archive(cluster, last, saved_at_ms, state)))
    }

    /// Does the same, but takes the intact beginning of damaged data. It then also says what is left out.
    pub fn of_damaged_directory(
        dir: &Path,
        saved_at_ms: u64,
    ) -> Result<Option<(Self, Option<String>)>, StartError> {
        let damage = match Self::of_directory(dir, saved_at_ms) {
            Err(StartError::Store(StoreError::Damaged(damage))) => damage,
            whole => return whole.map(|found| found.map(|archive| (archive, None))),
        };
        let (_lock, cluster) =
            (DirLock::take(dir)?, Identity::cluster_in(dir)?.unwrap_or_default());
        let snapshot = SnapshotFile::open(dir, Space::of(dir));
        let snapshot = snapshot.and_then(|file| Ok((file.covers(), file.state()?)));
        let ((covered, state), log) = (snapshot.unwrap_or_default(), intact_beginning(dir)?);
        let mut state = state.unwrap_or_default();
        // Entries are of no use without all earlier ones.
        let follows = log.purged.map(|it| it.index) <= covered.map(|it| it.index);
        let last = replay(&mut state, covered, log.entries.into_values().filter(|_| follows));
        let Some(last) = last else { return Err(StoreError::Damaged(damage).into()) };
        let left_out =
            format!("any changes after entry {} of the log, because of {damage}", last.index);
        Ok(Some((archive(cluster, last, saved_at_ms, state), Some(left_out))))
    }
}

/// Applies the entries that follow `upto`, and returns the last one that the state shows.
pub(crate) fn replay(
    state: &mut Ownership,
    mut upto: Option<LogId>,
    entries: impl IntoIterator<Item = Entry>,
) -> Option<LogId> {
    for entry in entries {
        if upto.is_some_and(|upto| entry.log_id.index <= upto.index) {
            continue;
        }
        upto = Some(entry.log_id);
        if let EntryPayload::Normal(proposal) = entry.payload {
            state.apply(proposal.0);
        }
    }
    upto
}

fn archive(cluster: u64, last: LogId, saved_at_ms: u64, state: Ownership) -> Archive {
    let origin = Origin { cluster, applied: last.index, term: last.leader_id.term, saved_at_ms };
    Archive { origin, state }
}
