//! Digests of this node's state at recent entries of the log.

use migration::ownership::Ownership;
use parking_lot::Mutex;
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(crate) struct Digests {
    recent: Mutex<BTreeMap<u64, u64>>,
    /// A copy of the state whose digest is due, with its index.
    copy: Mutex<Option<(u64, Ownership)>>,
}

impl Digests {
    /// Follows an applied entry. All nodes keep the state of the same few, because a busy log never rests at one.
    pub(crate) fn observe(&self, state: &Ownership, index: u64) {
        if index.is_multiple_of(COPY_EVERY) {
            *self.copy.lock() = Some((index, state.clone()));
        }
    }

    pub(crate) fn take_copy(&self) -> Option<(u64, Ownership)> {
        self.copy.lock().take()
    }

    pub(crate) fn add(&self, index: u64, digest: u64) {
        let mut recent = self.recent.lock();
        recent.insert(index, digest);
        if recent.len() > KEPT {
            recent.pop_first();
        }
    }

    /// Returns the digests by the index of their entry.
    pub(crate) fn recent(&self) -> BTreeMap<u64, u64> {
        self.recent.lock().clone()
    }
}

const COPY_EVERY: u64 = 4_096;
const KEPT: usize = 16;
