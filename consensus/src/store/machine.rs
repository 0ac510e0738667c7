//! The replica of the ownership state that committed entries are applied to.

use super::record::Flaw;
use super::{DataLevel, SnapshotFile, StoreError};
use crate::tasks::Tasks;
use crate::types::{LogId, Snapshot, SnapshotMeta, StoredMembership, TypeConfig};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend};
use state::{Changes, Level, Ownership, Reply};
use std::fmt;
use std::io;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio_stream::{Stream, StreamExt};

/// A change of the ownership state.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum StateChange {
    /// What commands have changed.
    Applied(Changes),
    /// Anything may differ: a snapshot took the state's place.
    Anything,
}

impl StateChange {
    /// Merges a later change into this one.
    pub fn add(&mut self, later: Self) {
        match (self, later) {
            (Self::Applied(changes), Self::Applied(later)) => changes.add(later),
            (Self::Anything, Self::Applied(_)) => {}
            (change, Self::Anything) => *change = Self::Anything,
        }
    }
}

/// The entry of the log that brought a change.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Revision {
    /// Its index.
    pub index: u64,
    /// Wall clock of its proposer, in milliseconds since 1970; 0 if a snapshot took the state's place.
    pub at_ms: u64,
}

/// Called after every change, in the order of the log, by the task that applies it: must not block.
pub type Observer = Box<dyn Fn(&Ownership, StateChange, Revision) + Send + Sync>;

/// The state, shared with its readers.
#[derive(Clone, Debug, Default)]
pub(crate) struct SharedState(Arc<RwLock<Applied>>);

/// The state, and the last log entry applied to it.
#[derive(Debug, Default)]
pub(crate) struct Applied {
    pub(crate) state: Ownership,
    pub(crate) upto: Option<LogId>,
}

impl SharedState {
    pub(crate) fn read(&self) -> RwLockReadGuard<'_, Applied> {
        // `Ownership::apply` never panics; should it ever, the supervisor stops this node.
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, Applied> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The state machine as openraft drives it.
pub(crate) struct Replica {
    state: SharedState,
    membership: StoredMembership,
    file: SnapshotFile,
    data_level: DataLevel,
    observer: Observer,
    tasks: Tasks,
}

/// The name of the task in which openraft drives the replica.
const TASK: &str = "state machine";

impl Replica {
    /// Starts from the snapshot, if there is one; openraft applies what the log holds after it.
    pub(crate) fn open(
        file: SnapshotFile,
        data_level: DataLevel,
        observer: Observer,
        tasks: Tasks,
    ) -> Result<Self, StoreError> {
        let (state, membership) = (SharedState::default(), StoredMembership::default());
        let mut replica = Self { state, membership, file, data_level, observer, tasks };
        if let Some(Snapshot { meta, snapshot }) = replica.file.load()? {
            let state = read(&snapshot).map_err(|flaw| replica.file.damaged(flaw))?;
            replica.replace(&meta, state);
        }
        Ok(replica)
    }

    pub(crate) fn state(&self) -> SharedState {
        self.state.clone()
    }

    async fn apply_entries<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin,
    {
        while let Some((entry, responder)) = entries.next().await.transpose()? {
            let mut revision = Revision { index: entry.log_id.index, at_ms: 0 };
            let (applied, level) = {
                let mut replica = self.state.write();
                debug_assert!(
                    replica.upto < Some(entry.log_id),
                    "entries are applied once, in order"
                );
                replica.upto = Some(entry.log_id);
                let applied = match entry.payload {
                    EntryPayload::Blank => None,
                    EntryPayload::Membership(members) => {
                        self.membership = StoredMembership::new(Some(entry.log_id), members);
                        None
                    }
                    EntryPayload::Normal(proposal) => {
                        revision.at_ms = proposal.0.at_ms;
                        tracing::trace!(index = revision.index, op = ?proposal.0.op, "applying");
                        Some(replica.state.apply(proposal.0))
                    }
                };
                (applied, replica.state.level())
            };
            self.reach(level).await?;
            let reply = applied.as_ref().map(Reply::from);
            if let Some(applied) = applied {
                let change = StateChange::Applied(applied.changes);
                (self.observer)(&self.state.read().state, change, revision);
            }
            if let Some(responder) = responder {
                responder.send(reply);
            }
        }
        Ok(())
    }

    fn replace(&mut self, meta: &SnapshotMeta, state: Ownership) {
        *self.state.write() = Applied { state, upto: meta.last_log_id };
        self.membership = meta.last_membership.clone();
        let revision = Revision { index: meta.last_log_id.map_or(0, |id| id.index), at_ms: 0 };
        (self.observer)(&self.state.read().state, StateChange::Anything, revision);
    }

    /// Records a new level before anything acts on it or is written in its format.
    async fn reach(&self, level: Level) -> io::Result<()> {
        if level <= self.data_level.level() {
            return Ok(());
        }
        let data_level = self.data_level.clone();
        blocking(move || data_level.raise(level)).await?;
        tracing::info!(cluster_level = %level, "this node stores its data in the format of this cluster level");
        Ok(())
    }
}

fn read(state: &[u8]) -> Result<Ownership, Flaw> {
    Ownership::from_bytes(state).map_err(|error| Flaw::Body(error.to_string()))
}

impl RaftStateMachine<TypeConfig> for Replica {
    type SnapshotData = Vec<u8>;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        Ok((self.state.read().upto, self.membership.clone()))
    }

    async fn apply<S>(&mut self, entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        self.tasks.clone().named(TASK, self.apply_entries(entries)).await
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        let applied = self.state.read();
        let (last_log_id, last_membership) = (applied.upto, self.membership.clone());
        let meta = SnapshotMeta { last_log_id, last_membership };
        Builder { meta, state: Arc::new(applied.state.clone()), file: self.file.clone() }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, state: Vec<u8>) -> io::Result<()> {
        let (file, saved) = (self.file.clone(), meta.clone());
        let malformed = |flaw: Flaw| io::Error::new(io::ErrorKind::InvalidData, flaw.to_string());
        let (replacement, state) =
            blocking(move || Ok((read(&state).map_err(malformed)?, state))).await?;
        let level = replacement.level();
        self.reach(level).await?;
        blocking(move || file.save(level, &saved, &state)).await?;
        self.tasks.clone().run(TASK, || self.replace(meta, replacement));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let file = self.file.clone();
        blocking(move || file.load().map_err(io::Error::other)).await
    }
}

impl fmt::Debug for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Replica").field("applied", &self.state.read().upto).finish_non_exhaustive()
    }
}

/// A copy of the state that becomes a snapshot while entries go on being applied.
pub(crate) struct Builder {
    meta: SnapshotMeta,
    state: Arc<Ownership>,
    file: SnapshotFile,
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = Vec<u8>;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let (meta, state, file) = (self.meta.clone(), self.state.clone(), self.file.clone());
        blocking(move || {
            let snapshot = state.to_bytes().map_err(io::Error::other)?;
            file.save(state.level(), &meta, &snapshot)?;
            Ok(Snapshot { meta, snapshot })
        })
        .await
    }
}

async fn blocking<T: Send + 'static>(
    f: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    platform::spawn_blocking(f).await.map_err(io::Error::other)?
}
