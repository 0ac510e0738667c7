//! Groups and meters that are no longer declared, and that their switch may still have.
//!
//! They have no cookie, so an owner recognises them by their content. The log keeps that until an owner reports them gone.

use super::apply::{Entry, Outcome};
use super::{Done, ObjectKind, Ownership};
use openflow::Dpid;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A text that was withdrawn or replaced.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Withdrawn {
    /// Group or meter.
    pub kind: ObjectKind,
    /// What it was.
    pub spec: String,
    /// The first revision without it.
    pub revision: u64,
}

/// Bytes that are kept for each switch; the oldest text is forgotten first.
const MAX_BYTES: usize = 256 << 10;
/// Bytes of a record besides its text. All replicas must count alike, so this is no `size_of`.
const OVERHEAD: usize = 40;

impl Ownership {
    /// Returns the groups and meters that the owner of a switch must still delete, the oldest first.
    pub fn withdrawn(&self, dpid: Dpid) -> Arc<[Withdrawn]> {
        self.later.withdrawn.get(&dpid).cloned().unwrap_or_default()
    }

    /// Adds to them. A switch that the cluster does not know has nothing to delete.
    pub(super) fn add_withdrawn(&mut self, dpid: Dpid, new: &[Withdrawn]) {
        if new.is_empty()
            || self.level() < super::Level::FOURTH
            || !self.switches.contains_key(&dpid)
        {
            return;
        }
        let (all, mut bytes) = ([&self.withdrawn(dpid), new].concat(), 0);
        let too_old = all.iter().rposition(|object| {
            bytes += object.spec.len() + OVERHEAD;
            bytes > MAX_BYTES
        });
        self.set_withdrawn(dpid, &all[too_old.map_or(0, |place| place + 1)..]);
    }

    fn set_withdrawn(&mut self, dpid: Dpid, objects: &[Withdrawn]) {
        if objects.is_empty() {
            self.later.withdrawn.remove(&dpid);
        } else {
            self.later.withdrawn.insert(dpid, objects.into());
        }
    }
}

impl Entry<'_> {
    /// Forgets what was withdrawn up to a revision. Another program may use the numbers from now on.
    pub(super) fn removed(&mut self, dpid: Dpid, revision: u64) -> Outcome {
        let all = self.state.withdrawn(dpid);
        let gone = all.partition_point(|object| object.revision <= revision);
        self.state.set_withdrawn(dpid, &all[gone..]);
        self.changes.switches.extend((gone > 0).then_some(dpid));
        Ok(Done::Applied)
    }
}
