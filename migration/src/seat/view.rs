//! What the log says of one switch.

use crate::delivery::Delivery;
use crate::ownership::{Level, Migration, Ownership};
use crate::{MigrationId, NodeId, Token};
use openflow::Dpid;
use std::collections::BTreeSet;

/// What the log said of one switch, when last looked at.
#[derive(Clone, Debug, Default)]
pub(super) struct LogView {
    pub(super) level: Level,
    pub(super) owner: Option<NodeId>,
    /// Whether the owner is up and connected.
    pub(super) is_served: bool,
    pub(super) token: Token,
    pub(super) delivery: Delivery,
    pub(super) has_one_node: bool,
    /// How many switches the cluster has.
    pub(super) switches: usize,
    /// Nodes that are to be `EQUAL`.
    pub(super) equals: BTreeSet<NodeId>,
    /// Nodes that are up.
    pub(super) up: Vec<NodeId>,
    /// Whether no other node can serve the switch.
    pub(super) is_alone: bool,
    /// Whether an owner has probed the ports.
    pub(super) probed: bool,
    /// The newest migration of any switch.
    pub(super) last: Option<MigrationId>,
    /// The running migration.
    pub(super) running: Option<(MigrationId, Migration)>,
    /// The migration that this node is a party of, which may be over.
    pub(super) ours: Option<Migration>,
}

impl LogView {
    pub(super) fn of(state: &Ownership, dpid: Dpid, me: NodeId, ours: Option<MigrationId>) -> Self {
        let switch = state.switches().get(&dpid);
        let owner = switch.and_then(|switch| switch.owner);
        let running = switch.and_then(|switch| switch.migration);
        let record = |id: MigrationId| state.migrations().get(&id).cloned();
        Self {
            level: state.level(),
            owner,
            delivery: state.delivery_of(dpid),
            has_one_node: state.nodes().len() == 1,
            switches: state.switches().len(),
            is_served: owner.is_some_and(|owner| state.can_serve(owner, dpid)),
            token: switch.map(|switch| switch.token).unwrap_or_default(),
            equals: switch.map(|switch| switch.equals.clone()).unwrap_or_default(),
            up: state.nodes().iter().filter(|(_, node)| node.is_up()).map(|(id, _)| *id).collect(),
            is_alone: switch.is_none_or(|switch| switch.connected.keys().all(|node| *node == me)),
            probed: switch.is_some_and(|switch| switch.probed),
            last: state.migrations().last_key_value().map(|(&id, _)| id),
            running: running.and_then(|id| Some((id, record(id)?))),
            ours: ours.and_then(record),
        }
    }
}
