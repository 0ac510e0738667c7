//! The clusters that a restored cluster replaces.

use super::apply::{Entry, Outcome};
use super::{Done, Ownership};
use serde::{Deserialize, Serialize};

/// What a cluster knows of its restore. It is empty in a cluster that was founded.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Lineage {
    /// The id of the cluster that it describes. Right after a restore, the state still has that of the saved cluster.
    pub cluster: u64,
    /// The ids of the clusters that it replaces, the latest first.
    pub ancestors: Vec<u64>,
    /// Wall clock of the restore, in milliseconds since 1970.
    pub restored_at_ms: u64,
    /// Whether the operator wants the ancestors' nodes to set their data aside, and to join.
    pub rejoins: bool,
    /// Peer addresses of the saved cluster's nodes.
    pub peers: Vec<String>,
}

/// How many commands have changed stored state since level 6. Those of applications and guests are not in the audit trail.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(super) struct Writes {
    pub(super) all: u64,
    /// Those before the last restore.
    pub(super) restored: u64,
}

impl Lineage {
    /// Returns whether `other` must stop when the two meet. Of two clusters with a common ancestor, the later restore counts.
    pub fn replaces(&self, other: &Self) -> bool {
        let descends = self.ancestors.contains(&other.cluster);
        if descends != other.ancestors.contains(&self.cluster) {
            return descends;
        }
        self.cluster != other.cluster
            && self.ancestors.iter().any(|id| other.ancestors.contains(id))
            && self.restored_at_ms > other.restored_at_ms
    }
}

impl Ownership {
    /// Returns the clusters that this one replaces.
    pub fn lineage(&self) -> &Lineage {
        &self.later.lineage
    }

    /// Returns how many commands have changed stored state, and how many had done so at the last restore.
    pub fn writes(&self) -> (u64, u64) {
        (self.later.writes.all, self.later.writes.restored)
    }
}

impl Entry<'_> {
    /// Each restored member proposes its own record, and the first one counts.
    pub(super) fn descend(&mut self, lineage: Lineage) -> Outcome {
        if self.state.later.lineage.cluster != lineage.cluster {
            self.state.later.lineage = lineage;
            // Their owners now remove the flows that were declared after the snapshot.
            self.changes.switches.extend(self.state.switches.keys());
        }
        Ok(Done::Applied)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_replaces_its_ancestors_and_their_earlier_restores_and_no_stranger() {
        let of = |cluster, ancestors: &[u64], restored_at_ms| Lineage {
            cluster,
            ancestors: ancestors.to_vec(),
            restored_at_ms,
            ..Lineage::default()
        };
        let second = of(2, &[1], 50);
        for (other, expected) in [
            (of(1, &[], 0), (true, false)),
            (of(2, &[1], 51), (false, false)),
            (of(3, &[1], 60), (false, true)),
            // Its clock is behind.
            (of(4, &[2, 1], 40), (false, true)),
            (of(9, &[8], 99), (false, false)),
        ] {
            assert_eq!((second.replaces(&other), other.replaces(&second)), expected, "{other:?}");
        }
    }
}
