//! What a node keeps on disk.
//!
//! ```text
//! DATA_DIR/identity       which node of which cluster this is
//! DATA_DIR/name           its lasting name, if it has one        (crate::named)
//! DATA_DIR/lock           held by the running process
//! DATA_DIR/release        which releases can read what is here   (level)
//! DATA_DIR/log/           vote, log and marks, in sled           (disk, written by one thread: writer)
//! DATA_DIR/log.mark       how far sled is known to have got      (mark)
//! DATA_DIR/snapshot       the state machine as of one log entry  (snapshot)
//! DATA_DIR/lineage        the clusters that a restore replaces   (lineage)
//! DATA_DIR/set-aside/     the data of former memberships         (aside)
//! ```
//!
//! The log in use is also held in memory, so that reads never touch the disk and appended entries can be
//! read before they are durable. The state machine lives in memory alone: at the start it is the snapshot
//! plus the entries after it.

mod archive;
pub(crate) mod aside;
mod disk;
pub(crate) mod file;
mod identity;
mod level;
mod lineage;
mod log;
mod machine;
mod mark;
mod presence;
mod record;
mod restore;
mod snapshot;
mod space;
#[cfg(test)]
pub(crate) mod tests;
mod writer;

pub use archive::{Archive, ArchiveError, Origin};
pub use aside::{KeptState, Replacement, diverged_in, set_aside_in};
pub(crate) use disk::{Disk, LogData, intact_beginning, whole_log};
pub use identity::IdentityError;
pub(crate) use identity::{DirLock, Identity};
pub(crate) use level::DataLevel;
pub use lineage::{read_lineage, take_record, write_lineage, write_record};
pub(crate) use log::Log;
pub use machine::{Observer, Revision, StateChange};
pub(crate) use machine::{Replica, SharedState};
pub use presence::SeenFiles;
pub use record::{Damage, Flaw};
pub use restore::{RestoreError, check as check_restore, check_members, restore};
pub(crate) use snapshot::SnapshotFile;
pub(crate) use space::Space;
pub use space::{RESERVE_BYTES, free_bytes};
pub(crate) use writer::WriterThread;

use crate::metrics::Metrics;
use crate::tasks::Tasks;
use state::Level;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The opened storage of a node.
pub(crate) struct Store {
    pub(crate) log: Log,
    pub(crate) replica: Replica,
    pub(crate) writer: WriterThread,
    pub(crate) space: Space,
    pub(crate) data_level: DataLevel,
}

impl Store {
    /// Opens everything under `dir` but the identity, and checks that the parts fit together.
    pub(crate) fn open(
        dir: &Path,
        observer: Observer,
        metrics: Arc<Metrics>,
        tasks: Tasks,
    ) -> Result<Self, StoreError> {
        let (space, data_level) = (Space::of(dir), DataLevel::open(dir)?);
        let snapshot = SnapshotFile::open(dir, space.clone())?;
        let (disk, recovered) = Disk::open(dir, data_level.clone())?;
        check_fit(dir, &snapshot, &recovered)?;
        let writer = WriterThread::start(disk, space.clone(), metrics, tasks.clone())?;
        let log = Log::new(recovered, writer.queue());
        let replica = Replica::open(snapshot, data_level.clone(), observer, tasks)?;
        Ok(Self { log, replica, writer, space, data_level })
    }
}

/// Checks that neither the snapshot nor the log is missing beside the other.
pub(crate) fn check_fit(
    dir: &Path,
    snapshot: &SnapshotFile,
    log: &LogData,
) -> Result<(), StoreError> {
    let covered = snapshot.covers();
    if let Some(purged) = log.purged
        && covered.is_none_or(|covered| covered.index < purged.index)
    {
        let record = format!("snapshot up to entry {}", purged.index);
        return Err(Damage { path: dir.join("snapshot"), record, flaw: Flaw::Missing }.into());
    }
    // A snapshot implies a vote or an earlier log.
    let blank = log.vote.is_none() && log.purged.is_none() && log.entries.is_empty();
    if covered.is_some() && blank {
        let record = "the log, with this node's vote,".to_owned();
        return Err(Damage { path: dir.join("log"), record, flaw: Flaw::Missing }.into());
    }
    Ok(())
}

/// Why what is on disk cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A record is not what was written.
    #[error(
        "{0}; the node does not start. If the cluster has its majority, move the data directory away and let this machine join \
         again with a node id that was never used: a node that forgot its votes must not come back as itself. Otherwise take \
         what is intact: baton snapshot recover --config FILE"
    )]
    Damaged(#[from] Damage),
    /// A later release wrote it, in a form that this build does not know.
    #[error(
        "{dir} was written at cluster level {level} by Baton {release}; this is Baton {}, which supports levels up to \
         {}: the node does not start, and nothing was changed. Next: start it with Baton {release} or later",
        env!("CARGO_PKG_VERSION"),
        Level::NEWEST,
        dir = dir.display()
    )]
    Newer {
        /// The data directory.
        dir: PathBuf,
        /// Its level.
        level: Level,
        /// The release that reached the level.
        release: String,
    },
    /// The file that names the release is not what was written.
    #[error(
        "{path} is damaged: it does not say any more which release can read what is beside it; the node does not start, \
         and nothing was changed. Next: restore the file, or let this machine join again with a node id that was never used. \
         If the cluster has no majority: baton snapshot recover --config FILE",
        path = .0.display()
    )]
    UnknownRelease(PathBuf),
    /// The operating system refused.
    #[error("{path}: {source}", path = path.display())]
    Io {
        /// File or directory.
        path: PathBuf,
        /// The error.
        source: io::Error,
    },
}

impl StoreError {
    /// Returns whether the disk was full.
    pub(crate) fn is_full(&self) -> bool {
        matches!(self, Self::Io { source, .. } if space::is_full(source))
    }

    pub(crate) fn io(path: &Path) -> impl Fn(io::Error) -> Self + use<> {
        let path = path.to_owned();
        move |source| Self::Io { path: path.clone(), source }
    }
}
