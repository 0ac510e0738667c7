//! Which nodes can fail together.

use super::{Level, NodeId, Ownership};
use std::collections::BTreeMap;

/// The region of each node, as a number. Nodes without a region count as one more region, as they do for votes.
pub(super) struct Regions(BTreeMap<NodeId, NodeId>);

impl Regions {
    /// Returns the regions that the choice of standbys follows. Older releases follow none, and all replicas must choose alike.
    pub(super) fn of(state: &Ownership) -> Self {
        let named = state.constraints().regions.iter().filter(|_| state.level() >= Level::FIFTH);
        let mut first_nodes = BTreeMap::new();
        Self(named.map(|(&node, name)| (node, *first_nodes.entry(name).or_insert(node))).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether two nodes are in different regions.
    pub(super) fn differ(&self, one: NodeId, other: NodeId) -> bool {
        self.0.get(&one) != self.0.get(&other)
    }
}
