//! How busy the nodes are, as they have told this one. An idle node tells nothing.

use migration::NodeId;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Tenths of a processor that each node spends on packet-ins, and when it said so.
#[derive(Debug, Default)]
pub(crate) struct Busy(Mutex<BTreeMap<NodeId, (u32, Instant)>>);

/// How long a node counts as busy after its last word: longer than the pause between two bursts, as a rule.
const BELIEVED_FOR: Duration = Duration::from_secs(3);

impl Busy {
    pub(crate) fn note(&self, node: NodeId, tenths: u32) {
        let mut told = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        told.insert(node, (tenths, Instant::now()));
    }

    /// Returns the nodes that are busy.
    pub(crate) fn now(&self) -> BTreeMap<NodeId, u32> {
        let mut told = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        told.retain(|_, (_, at)| at.elapsed() < BELIEVED_FOR);
        told.iter().map(|(&node, &(tenths, _))| (node, tenths)).collect()
    }
}
