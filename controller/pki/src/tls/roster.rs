//! Which numbers a certificate with a node's name may use.

use crate::certificate::Identity;
use names::NodeId;
use std::collections::BTreeMap;
use tokio::sync::watch;

/// The name of each known node, or that it has none; a cheap handle.
#[derive(Clone, Debug, Default)]
pub struct Roster(watch::Sender<BTreeMap<NodeId, Option<String>>>);

impl Roster {
    /// Replaces all entries.
    pub fn set(&self, names: BTreeMap<NodeId, Option<String>>) {
        self.0.send_replace(names);
    }

    /// Returns whether the owner of a certificate may be `node`.
    ///
    /// Any name may have an unknown number: a node that lags learns the names from a leader that it does not know yet.
    pub fn allows(&self, owner: &Identity, node: NodeId) -> bool {
        match owner {
            Identity::Node(id) => *id == node,
            Identity::NamedNode(name) => {
                self.0.borrow().get(&node).is_none_or(|known| known.as_ref() == Some(name))
            }
            Identity::Switch { .. } | Identity::Person { .. } => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_cannot_use_the_number_of_another_known_node() {
        let roster = Roster::default();
        let names = [Some("a".to_owned()), Some("b".to_owned()), None];
        roster.set((1..).map(NodeId).zip(names).collect());
        let allowed = |owner| [1, 2, 3, 4].map(|node| roster.allows(&owner, NodeId(node)));
        assert_eq!(allowed(Identity::NamedNode("a".to_owned())), [true, false, false, true]);
        assert_eq!(allowed(Identity::Node(NodeId(2))), [false, true, false, false]);
    }
}
