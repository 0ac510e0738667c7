//! The next transaction that brings a switch's lists of controllers and managers closer to the cluster's nodes.
//!
//! Every node may write. Each change begins with a `wait` for the list that it was planned for, so of several nodes only the first
//! succeeds. The caller reads the cluster after the database, so it never undoes the change of a node that knew more.

use crate::cluster::{Address, Cluster, Sessions, by_address};
use crate::database::{Bridge, Database, MARK, Remote};
use crate::value::row;
use names::NodeId;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// One transaction.
#[derive(Debug, Default)]
pub struct Plan {
    operations: Vec<Value>,
    changes: Vec<String>,
}

/// What to set besides the lists.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Settings {
    /// Whether bridges get the fail mode `secure`.
    pub secure: bool,
    /// Silence after which the switch probes a node.
    pub inactivity_probe_ms: Option<u64>,
    /// Longest pause between the switch's attempts to reach a node.
    pub max_backoff_ms: Option<u64>,
}

/// A column that lists controllers or managers.
struct List<'a> {
    kind: &'a Kind,
    /// Its name in the log.
    name: &'a str,
    /// The row that has the column.
    parent: &'a str,
    uuids: &'a [String],
    nodes: &'a BTreeMap<NodeId, Address>,
    /// Nodes that the switch is known to reach.
    reached: &'a BTreeSet<NodeId>,
    /// Whether this node replaces settings that have a value. Only one may, since their configurations can differ.
    overwrites: bool,
}

struct Kind {
    parent_table: &'static str,
    column: &'static str,
    table: &'static str,
}

struct Planner<'a> {
    database: &'a Database,
    cluster: &'a Cluster,
    settings: Settings,
    plan: Plan,
}

impl Plan {
    /// Returns what node `me` should change next, if anything.
    pub fn next(
        me: NodeId,
        database: &Database,
        cluster: &Cluster,
        settings: Settings,
    ) -> Option<Self> {
        let mut planner = Planner { database, cluster, settings, plan: Self::default() };
        let mut owns_first = None;
        for (parent, bridge) in &database.bridges {
            let Some(sessions) = planner.managed(bridge) else { continue };
            let overwrites = sessions.owner == Some(me);
            owns_first.get_or_insert(overwrites);
            let list = List {
                kind: &CONTROLLERS,
                name: &bridge.name,
                parent,
                uuids: &bridge.controllers,
                nodes: &cluster.controllers,
                reached: &sessions.connected,
                overwrites,
            };
            // The fail mode is the owner's choice, unless it has no OVSDB port.
            let chooser = sessions.owner.filter(|owner| cluster.managers.contains_key(owner));
            planner.guarded(&list, |planner| {
                planner.keep_list(&list);
                if settings.secure && !bridge.is_secure && chooser.is_none_or(|it| it == me) {
                    planner.update(&list, "Bridge", parent, "fail_mode", "secure".into());
                }
            });
        }
        let overwrites = owns_first?;
        if let Some((parent, uuids)) = database.roots.first_key_value() {
            let (nodes, reached) = (&cluster.managers, &BTreeSet::from([me]));
            let list = List {
                kind: &MANAGERS,
                name: "managers",
                parent,
                uuids,
                nodes,
                reached,
                overwrites,
            };
            planner.guarded(&list, |planner| planner.keep_list(&list));
        }
        Some(planner.plan).filter(|plan| !plan.operations.is_empty())
    }

    /// Returns the operations (RFC 7047 §5.2).
    pub fn operations(&self) -> &[Value] {
        &self.operations
    }

    /// Describes each change, like `s1: add tcp:10.0.0.4:6653`.
    pub fn changes(&self) -> &[String] {
        &self.changes
    }
}

impl<'a> Planner<'a> {
    /// Returns the sessions of a bridge that names a node and is connected, or that has a marked row from such a time.
    fn managed(&self, bridge: &Bridge) -> Option<&'a Sessions> {
        let sessions = self.cluster.switches.get(&bridge.dpid?)?;
        let is_node = |address| {
            let address = Address::Known(address);
            self.cluster.controllers.values().any(|known| *known == address)
        };
        let is_ours = |(_, remote): (&str, &Remote)| {
            self.cluster.marked(remote).is_some()
                || !sessions.connected.is_empty() && remote.address().is_some_and(is_node)
        };
        self.database.remotes(&bridge.controllers).any(is_ours).then_some(sessions)
    }

    /// Makes the operations that `change` adds depend on an unchanged list.
    fn guarded(&mut self, list: &List<'_>, change: impl FnOnce(&mut Self)) {
        let start = self.plan.operations.len();
        if start < BATCH_OPERATIONS {
            change(self);
        }
        if self.plan.operations.len() > start {
            let uuids = Vec::from_iter(list.uuids.iter().map(|uuid| ["uuid", uuid]));
            let wait = json!({
                "op": "wait", "timeout": 0, "table": list.kind.parent_table, "where": row(list.parent),
                "columns": [list.kind.column], "until": "==", "rows": [{ list.kind.column: ["set", uuids] }],
            });
            self.plan.operations.insert(start, wait);
        }
    }

    fn keep_list(&mut self, list: &List<'_>) {
        let mut missing = by_address(list.nodes);
        let (mut obsolete, mut model, mut has_foreign, mut keeps_contact) =
            (Vec::new(), None, false, false);
        // A row never changes back to plain text: while TLS is turned on node by node, the nodes would undo each other's changes.
        let has_tls = self.cluster.has_tls;
        let is_plain = |remote: &Remote| has_tls && remote.target.starts_with("tcp:");
        let mut rows = Vec::from_iter(self.database.remotes(list.uuids));
        // Of two rows for one node, the first stays.
        rows.sort_by_key(|(_, remote)| is_plain(remote));
        for (uuid, remote) in rows {
            let Some(address) = remote.address() else { continue };
            match (missing.remove(address.as_str()), self.cluster.marked(remote)) {
                (Some(node), _) => {
                    keeps_contact |= list.reached.contains(&node);
                    let mark = self.cluster.mark(node, &address);
                    if remote.mark != mark {
                        self.adopt(list, uuid, remote, &mark);
                    }
                    // A node that the switch reaches in plain text has no TLS yet.
                    if is_plain(remote) && !(remote.is_connected && list.reached.contains(&node)) {
                        let target = self.cluster.target(&address);
                        self.update(list, list.kind.table, uuid, "target", target.into());
                    }
                    self.keep_settings(list, uuid, remote);
                }
                (None, Some(node)) if list.nodes.get(&node) == Some(&Address::Unknown) => {}
                (None, Some(_)) => obsolete.push((uuid, remote)),
                (None, None) => {
                    has_foreign = true;
                    continue;
                }
            }
            model.get_or_insert(remote);
        }
        // A foreign row may lead to a node by another address, and a node refuses a second session.
        missing.retain(|_, node| !(has_foreign && list.reached.contains(node)));
        for (address, &node) in &missing {
            self.add(list, node, address, model);
        }
        // An empty list of controllers deletes all flows, and nobody could repair one of managers.
        if missing.is_empty() && keeps_contact {
            for (uuid, remote) in obsolete.into_iter().take(BATCH_OPERATIONS) {
                self.mutate_list(list, "delete", ["uuid", uuid]);
                self.describe(list, "remove", &remote.target);
            }
        }
    }

    /// Adds a row that reaches its node in the same way as `model`.
    fn add(&mut self, list: &List<'_>, node: NodeId, address: &str, model: Option<&Remote>) {
        let (target, mark) = (self.cluster.target(address), self.cluster.mark(node, address));
        let mut new = json!({ "target": target, "external_ids": ["map", [[MARK, mark]]] });
        let Settings { inactivity_probe_ms, max_backoff_ms, .. } = self.settings;
        for (column, value) in [
            ("inactivity_probe", inactivity_probe_ms.or_else(|| model?.inactivity_probe)),
            ("max_backoff", max_backoff_ms.or_else(|| model?.max_backoff)),
            ("controller_queue_size", model.and_then(|model| model.queue_size)),
        ] {
            if let Some(value) = value {
                new[column] = value.into();
            }
        }
        if model.is_some_and(|model| model.is_out_of_band) {
            new["connection_mode"] = "out-of-band".into();
        }
        if let Some(dscp) = model.and_then(|model| model.dscp) {
            new["other_config"] = json!(["map", [["dscp", dscp.to_string()]]]);
        }
        let (table, name) = (list.kind.table, format!("row{}", self.plan.operations.len()));
        self.push(json!({ "op": "insert", "table": table, "uuid-name": name, "row": new }));
        self.mutate_list(list, "insert", ["named-uuid", &name]);
        self.describe(list, "add", &target);
    }

    fn adopt(&mut self, list: &List<'_>, uuid: &str, remote: &Remote, mark: &str) {
        self.push(json!({
            "op": "mutate", "table": list.kind.table, "where": row(uuid),
            "mutations": [["external_ids", "delete", MARK], ["external_ids", "insert", ["map", [[MARK, mark]]]]],
        }));
        self.describe(list, "adopt", &remote.target);
    }

    fn keep_settings(&mut self, list: &List<'_>, uuid: &str, remote: &Remote) {
        for (column, wanted, found) in [
            ("inactivity_probe", self.settings.inactivity_probe_ms, remote.inactivity_probe),
            ("max_backoff", self.settings.max_backoff_ms, remote.max_backoff),
        ] {
            if wanted.is_some() && wanted != found && (found.is_none() || list.overwrites) {
                self.update(list, list.kind.table, uuid, column, wanted.into());
            }
        }
    }

    fn update(&mut self, list: &List<'_>, table: &str, uuid: &str, column: &str, value: Value) {
        self.describe(list, "set", &format!("{column}={value}"));
        let new = json!({ column: value });
        self.push(json!({ "op": "update", "table": table, "where": row(uuid), "row": new }));
    }

    /// Changes the list. The switch deletes a row that no list has.
    fn mutate_list(&mut self, list: &List<'_>, mutator: &str, element: [&str; 2]) {
        self.push(json!({
            "op": "mutate", "table": list.kind.parent_table, "where": row(list.parent),
            "mutations": [[list.kind.column, mutator, element]],
        }));
    }

    fn push(&mut self, operation: Value) {
        self.plan.operations.push(operation);
    }

    fn describe(&mut self, list: &List<'_>, verb: &str, object: &str) {
        self.plan.changes.push(format!("{}: {verb} {object}", list.name));
    }
}

const CONTROLLERS: Kind =
    Kind { parent_table: "Bridge", column: "controller", table: "Controller" };
const MANAGERS: Kind =
    Kind { parent_table: "Open_vSwitch", column: "manager_options", table: "Manager" };
/// A transaction of this size takes no further list.
const BATCH_OPERATIONS: usize = 256;
