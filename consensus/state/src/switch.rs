//! A switch, as the cluster knows it.

use super::{Identity, MigrationId, NodeId, Sighting, Token};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// What the cluster holds of one switch.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Switch {
    /// The node that answers for it.
    pub owner: Option<NodeId>,
    /// Fencing token of the newest change of ownership, or of an aborted attempt at one.
    pub token: Token,
    /// Connected nodes that are in step with the owner. During a move, its parties may follow those of
    /// [`Ownership::standbys_of`](super::Ownership::standbys_of).
    pub standbys: Vec<NodeId>,
    /// Nodes that are to be `EQUAL` at the switch: hot peers that hear every packet-in, and an owner in a group
    /// that has no master.
    pub equals: BTreeSet<NodeId>,
    /// Nodes that have a session with it, and by what each of them knows it.
    pub connected: BTreeMap<NodeId, Identity>,
    /// Whether an owner has probed its ports since nobody had a session with it.
    pub probed: bool,
    /// Whose switch it is: what its packet-ins are counted against; empty for nobody's.
    pub tenant: String,
    /// The migration that is moving it now.
    pub migration: Option<MigrationId>,
    /// The last [`super::KEPT_CHANGES`] changes of ownership, oldest first.
    pub history: VecDeque<Change>,
}

impl Switch {
    /// Returns its owner, if that has a session with it.
    pub(super) fn connected_owner(&self) -> Option<NodeId> {
        self.owner.filter(|owner| self.connected.contains_key(owner))
    }

    /// Returns whether this record says all that `node` saw of the switch, elections apart.
    pub(super) fn knows(&self, node: NodeId, seen: &Sighting) -> bool {
        self.connected.get(&node) == Some(&seen.identity)
            && (self.probed || !self.learns_of_ports(node, seen))
    }

    /// Returns whether `node` says as the owner that it has probed the ports.
    pub(super) fn learns_of_ports(&self, node: NodeId, seen: &Sighting) -> bool {
        seen.probed && self.owner == Some(node)
    }
}

/// One change of ownership: an entry of the audit trail.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Change {
    /// Token from which the change holds.
    pub token: Token,
    /// Owner before.
    pub from: Option<NodeId>,
    /// Owner after.
    pub to: NodeId,
    /// What brought it about.
    pub cause: Cause,
    /// Who asked for it.
    pub actor: String,
    /// Why, in the words of whoever asked.
    pub reason: String,
    /// Wall clock of the proposer, in milliseconds since 1970; for people, never compared.
    pub at_ms: u64,
}

/// What brought a change of ownership about.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum Cause {
    /// A switch without an owner got one.
    Assigned,
    /// A migration was committed.
    Migrated(MigrationId),
    /// The winner of a committed migration failed before it was done.
    RolledBack(MigrationId),
    /// The owner died.
    OwnerDied,
    /// The owner lost its session with the switch.
    ChannelLost,
    /// The owner's process ended in order, or was removed from the cluster.
    OwnerLeft,
}
