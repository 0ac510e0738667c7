//! What an operator has said about a machine that is no member now, and may join again under another number.
//!
//! Its region and its rules stay in the constraints under its last number.

use super::apply::{Entry, Outcome};
use super::{Done, Level, NodeId, Note, Ownership, Refusal};
use serde::{Deserialize, Serialize};

/// The reason of an automatic removal. Release 0.4 has stored these words too, so they never change.
pub const STOPPED_TOO_LONG: &str = "it has been stopped for longer than cluster.remove_after_ms";

/// A machine that was removed, was left out of a restore, or has not registered under its new number yet.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(super) struct Absent {
    pub(super) name: Option<String>,
    /// Its peer address, which identifies a machine without a name.
    pub(super) peer: String,
    pub(super) cordon: Option<Note>,
}

impl Ownership {
    /// Returns whether `node` was removed, and must not join again by itself.
    pub fn is_removed_for_good(&self, node: NodeId) -> bool {
        self.retired.get(&node).is_some_and(|note| note.reason != STOPPED_TOO_LONG)
    }

    /// Returns the number of the node without a name that was at `peer`, if a restore has left it out and it is still free.
    pub fn free_number_at(&self, peer: &str) -> Option<NodeId> {
        let is_free = |node| !self.retired.contains_key(node) && !self.names().contains_key(node);
        let mut unnamed = self.later.absent.iter().filter(|(_, absent)| absent.name.is_none());
        unnamed.find(|(node, absent)| absent.peer == peer && is_free(*node)).map(|(&node, _)| node)
    }

    /// Returns the name of a node, also after its removal, until the name gets another number.
    pub fn last_name_of(&self, node: NodeId) -> Option<&str> {
        self.name_of(node).or_else(|| self.later.absent.get(&node)?.name.as_deref())
    }

    /// Returns the node with whose removal an operator has blocked `name`.
    pub fn blocker_of(&self, name: &str) -> Option<NodeId> {
        self.later.blocked_names.iter().find(|(_, blocked)| *blocked == name).map(|(&node, _)| node)
    }

    /// Returns the last number of a name that has none now.
    pub(super) fn last_number_of(&self, name: &str) -> Option<NodeId> {
        let mut all = self.later.absent.iter();
        all.rfind(|(_, absent)| absent.name.as_deref() == Some(name)).map(|(&node, _)| node)
    }

    /// Takes a node out of the nodes and the names.
    pub(super) fn make_absent(&mut self, node: NodeId) {
        let (record, naming) = (self.nodes.remove(&node), self.later.names.remove(&node));
        if self.level() < Level::FIFTH {
            return;
        }
        let absent = self.later.absent.entry(node).or_default();
        absent.name = naming.map(|naming| naming.name);
        if let Some(record) = record {
            (absent.peer, absent.cordon) = (record.addresses.peer, record.cordon);
        }
    }
}

impl Entry<'_> {
    pub(super) fn block_name(&mut self, node: NodeId, blocks: bool) -> Outcome {
        if blocks {
            let name = self.state.last_name_of(node).ok_or(Refusal::UnknownNode(node))?.to_owned();
            self.state.later.blocked_names.insert(node, name);
        } else {
            self.state.later.blocked_names.remove(&node);
        }
        Ok(Done::Applied)
    }

    /// Retires a node. An operator's removal also makes an automatic one final, and ends the cordon that prepared it.
    pub(super) fn remove_node(&mut self, node: NodeId, reason: String) -> Outcome {
        let note = self.note(reason.clone());
        let done = self.retire(node, reason)?;
        if self.state.level() >= Level::FIFTH && note.reason != STOPPED_TOO_LONG {
            self.state.later.absent.entry(node).and_modify(|absent| absent.cordon = None);
            if !self.state.is_removed_for_good(node) {
                self.state.retired.insert(node, note);
            }
        }
        Ok(done)
    }
}
