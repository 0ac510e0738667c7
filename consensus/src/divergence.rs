//! Keeps the changes of a node whose leader lacks them.
//!
//! That happens only if a voter has forgotten entries, and [`crate::set_back`] could not know. Raft assumes that it never does, so each
//! message of a leader is checked here first. The node then ends its run, sets its data aside, and gets the leader's log.
//!
//! In two cases a node cannot tell whether it loses an acknowledged change. It then saves its state to a file, and goes on:
//!
//! - It has crashed as the leader, and its last commands are replaced. The disk gets the commit index after the client's answer.
//! - It gets a snapshot whose audit trail no longer reaches back to its own.

use crate::core::Core;
use crate::store::KeptState;
use crate::types::{LogId, Snapshot, TypeConfig, Vote};
use openraft::raft::AppendEntriesRequest;
use platform::spawn_blocking;
use state::{Broken, Level, Ownership};
use std::sync::PoisonError;
use tonic::Status;

pub(crate) const DIVERGED: &str =
    "the leader lacks acknowledged changes that this node has, so this node sets its data aside";

impl Core {
    /// Refuses entries that contradict this node's committed ones.
    pub(crate) fn check_entries(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<(), Status> {
        let ids = request.entries.iter().map(|entry| entry.log_id).chain(request.prev_log_id);
        self.check_ids(&request.vote, ids)
    }

    /// Refuses a snapshot that does not continue this node's state.
    pub(crate) async fn check_snapshot(
        &self,
        vote: &Vote,
        snapshot: Snapshot,
    ) -> Result<Snapshot, Status> {
        self.check_ids(vote, snapshot.meta.last_log_id.into_iter())?;
        let (applied, head, level) = {
            let own = self.state.read();
            (own.upto, own.state.trail().head(), own.state.level())
        };
        if self.is_outdated(vote) || head.sequence == 0 || snapshot.meta.last_log_id <= applied {
            return Ok(snapshot);
        }
        let compare = move || {
            let theirs = Ownership::from_bytes(&snapshot.snapshot).ok();
            (theirs.and_then(|state| state.trail().continues(head).err()), snapshot)
        };
        let (broken, snapshot) = spawn_blocking(compare)
            .await
            .map_err(|error| Status::unavailable(error.to_string()))?;
        match broken {
            Some(Broken::Rewritten { .. } | Broken::Truncated { .. }) if level >= Level::FIFTH => {
                return Err(self.diverge());
            }
            Some(_) => drop(self.keep_state(KeptState::Unconfirmed)),
            None => {}
        }
        Ok(snapshot)
    }

    fn check_ids(
        &self,
        vote: &Vote,
        ids: impl Iterator<Item = LogId> + Clone,
    ) -> Result<(), Status> {
        // In this order: a leader that is not outdated afterwards must have all that was committed before.
        let committed = self.log.committed().max(self.state.read().upto);
        if self.is_outdated(vote) {
            return Ok(());
        }
        let is_replaced = |own: LogId| ids.clone().any(|id| !fit_one_log(id, own));
        if committed.is_some_and(is_replaced) {
            return Err(self.diverge());
        }
        let replaced = self
            .unconfirmed
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take_if(|own| is_replaced(*own));
        if replaced.is_some() {
            drop(self.keep_state(KeptState::Unconfirmed));
        }
        Ok(())
    }

    fn is_outdated(&self, vote: &Vote) -> bool {
        self.log.promise().is_some_and(|own| vote.leader_id < own.leader_id)
    }

    fn diverge(&self) -> Status {
        self.lease.renounce();
        self.diverged.send_replace(true);
        Status::unavailable(DIVERGED)
    }
}

/// Ids are ordered by their leaders first, and leaders never go back within one log.
fn fit_one_log(one: LogId, other: LogId) -> bool {
    one.cmp(&other) == one.index.cmp(&other.index)
}
