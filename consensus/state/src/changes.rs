//! What an entry of the log has changed, so that nobody needs to look at everything after each entry.

use super::{Done, MigrationId, NodeId, ObjectKind, Refusal, Reply};
use openflow::Dpid;
use std::collections::{BTreeMap, BTreeSet};

/// What an entry of the log came to.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Applied {
    /// What was done, or why nothing changed.
    pub result: Result<Done, Refusal>,
    /// Which records differ now.
    pub changes: Changes,
}

/// Records that were added, changed or removed. The audit trail is not among them.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Changes {
    /// Switches. The record of its migration and its pin count as part of a switch.
    pub switches: BTreeSet<Dpid>,
    /// Migrations.
    pub migrations: BTreeSet<MigrationId>,
    /// Nodes.
    pub nodes: BTreeSet<NodeId>,
    /// Whether links between switches changed, or which of them nodes use.
    pub links: bool,
    /// Declared objects that were added, changed or taken back, by switch.
    pub declared: BTreeMap<Dpid, BTreeSet<(ObjectKind, String)>>,
    /// Whether alarms were raised or cleared. Those of a node's earlier runs go with the change of that node.
    pub alarms: bool,
    /// Whether connections were declared or taken back. Their routes count as declared objects.
    pub connections: bool,
    /// Whether the policy of the network changed.
    pub policy: bool,
    /// Whether an application's state of the cluster has.
    pub apps: bool,
    /// Switches of whose applications the log keeps something else.
    pub ledgers: BTreeSet<Dpid>,
}

impl Changes {
    /// Adds what later entries have changed.
    pub fn add(&mut self, later: Self) {
        let Self {
            switches,
            migrations,
            nodes,
            links,
            declared,
            alarms,
            connections,
            policy,
            apps,
            ledgers,
        } = later;
        for (dpid, objects) in declared {
            self.declared.entry(dpid).or_default().extend(objects);
        }
        self.switches.extend(switches);
        self.migrations.extend(migrations);
        self.nodes.extend(nodes);
        self.links |= links;
        self.alarms |= alarms;
        self.connections |= connections;
        self.policy |= policy;
        self.apps |= apps;
        self.ledgers.extend(ledgers);
    }
}

impl From<&Applied> for Reply {
    fn from(applied: &Applied) -> Self {
        let Applied { result, changes } = applied;
        let touched = changes.switches.iter().copied().collect();
        Self { result: result.clone(), touched, links_changed: changes.links }
    }
}
