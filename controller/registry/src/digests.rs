//! Digests of this node's state at recent entries of the log.

use parking_lot::Mutex;
use state::Ownership;
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub struct Digests {
    recent: Mutex<BTreeMap<u64, u64>>,
    /// Excerpts of the state whose digest is due, with its index.
    copy: Mutex<Option<(u64, [Ownership; 2])>>,
}

impl Digests {
    /// Follows an applied entry. All nodes keep excerpts at the same few, because a busy log never rests at one.
    pub fn observe(&self, state: &Ownership, index: u64) {
        if index.is_multiple_of(COPY_EVERY) {
            // A whole copy would delay the next entries.
            let turn = (index / COPY_EVERY % state.excerpts() as u64) as usize;
            *self.copy.lock() = Some((index, [0, turn].map(|number| state.excerpt(number))));
        }
    }

    /// Returns whether the digest at this entry is of the whole state, and is still to be computed.
    pub fn lacks_whole(&self, index: u64) -> bool {
        !index.is_multiple_of(COPY_EVERY) && !self.recent.lock().contains_key(&index)
    }

    pub fn take_copy(&self) -> Option<(u64, [Ownership; 2])> {
        self.copy.lock().take()
    }

    pub fn add(&self, index: u64, digest: u64) {
        let mut recent = self.recent.lock();
        recent.insert(index, digest);
        if recent.len() > KEPT {
            recent.pop_first();
        }
    }

    /// Returns the digests by the index of their entry.
    pub fn recent(&self) -> BTreeMap<u64, u64> {
        self.recent.lock().clone()
    }
}

const COPY_EVERY: u64 = 4_096;
const KEPT: usize = 16;
