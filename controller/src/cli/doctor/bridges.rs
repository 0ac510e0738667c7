//! The bridges of this machine's Open vSwitch, and those that nodes see as managers.

use super::checks::Finding;
use baton_proto::admin::{Bridge, Node, Remedy, Switch};
use migration::NodeId;
use ovsdb::{Address, Cluster, Database, Sessions};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io;
use std::process::Command;

/// Checked bridges, by name and datapath id. Several nodes and this machine may see the same one.
#[derive(Debug, Default)]
pub(super) struct Bridges(BTreeMap<(String, String), Bridge>);

impl Bridges {
    /// Adds a bridge, or the findings that are new.
    pub(super) fn add(&mut self, mut bridge: Bridge) {
        let mut findings = std::mem::take(&mut bridge.findings);
        let known = self.0.entry((bridge.name.clone(), bridge.dpid.clone())).or_insert(bridge);
        findings.retain(|new| known.findings.iter().all(|old| old.what != new.what));
        known.findings.extend(findings);
    }

    /// Checks and adds the bridges of this machine.
    pub(super) fn add_local(&mut self, database: &Database, cluster: &Cluster) {
        for bridge in database.bridges() {
            let findings = ovsdb::check(database, bridge, cluster).into_iter();
            self.add(Bridge {
                dpid: bridge.dpid.map(|dpid| dpid.to_string()).unwrap_or_default(),
                name: bridge.name.clone(),
                host: "this machine".to_owned(),
                findings: findings
                    .map(|ovsdb::Finding { what, next }| Remedy { what, next })
                    .collect(),
            });
        }
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    pub(super) fn findings(&self) -> impl Iterator<Item = Finding> {
        self.0.values().flat_map(|Bridge { name, host, findings, .. }| {
            findings.iter().map(move |Remedy { what, next }| {
                Finding::new(format!("bridge {name} of {host} {what}"), next)
            })
        })
    }
}

/// Returns what the checks need to know of a cluster.
pub(super) fn cluster(nodes: &[Node], switches: &[Switch], has_tls: bool) -> Cluster {
    let listening = nodes.iter().filter(|node| !node.openflow.is_empty());
    let address = |node: &Node| (NodeId(node.id), Address::Known(node.openflow.clone()));
    let sessions = |switch: &Switch| {
        let connected = switch.connected.iter().copied().map(NodeId).collect();
        Some((switch.dpid.parse().ok()?, Sessions { owner: switch.owner.map(NodeId), connected }))
    };
    Cluster {
        has_tls,
        controllers: listening.map(address).collect(),
        switches: switches.iter().filter_map(sessions).collect(),
        ..Cluster::default()
    }
}

/// Asks the Open vSwitch of this machine. The error is `None` if there is none.
pub(super) fn read_local() -> Result<Database, Option<String>> {
    Ok(database(list("Bridge")?, list("Controller")?))
}

fn database(bridges: Table, controllers: Table) -> Database {
    let mut database = Database::default();
    for (name, Table { headings, data }) in [("Bridge", bridges), ("Controller", controllers)] {
        for columns in data {
            let row = Value::from_iter(headings.iter().zip(columns));
            database.set(name, row["_uuid"][1].as_str().unwrap_or_default(), Some(&row));
        }
    }
    database
}

/// A table as `ovs-vsctl --format=json` prints it.
#[derive(Debug, Deserialize)]
struct Table {
    headings: Vec<String>,
    data: Vec<Vec<Value>>,
}

fn list(table: &str) -> Result<Table, Option<String>> {
    let failed = |why: &str| Some(format!("Open vSwitch of this machine: {}", why.trim()));
    let mut command = Command::new("ovs-vsctl");
    command.args(["--timeout=2", "--format=json", "list", table]);
    let output = match command.output() {
        Ok(output) => output,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(None),
        Err(error) => return Err(failed(&error.to_string())),
    };
    if !output.status.success() {
        let why = String::from_utf8_lossy(&output.stderr);
        return Err(failed(why.lines().last().unwrap_or("ovs-vsctl failed")));
    }
    serde_json::from_slice(&output.stdout).map_err(|error| failed(&error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bridges_of_other_controllers_are_left_alone() {
        let controllers = r#"{"headings":["_uuid","target","is_connected"],"data":[
            [["uuid","a"],"tcp:10.0.0.1:6653",true],[["uuid","b"],"tcp:10.0.0.2:6653",false],
            [["uuid","c"],"tcp:10.9.9.9:6653",true],[["uuid","d"],"tcp:10.0.0.1:6653",false]]}"#;
        let bridges = r#"{"headings":["_uuid","name","datapath_id","fail_mode","controller"],"data":[
            [["uuid","good"],"good","01","secure",["set",[["uuid","a"],["uuid","b"]]]],
            [["uuid","other"],"other","02",["set",[]],["uuid","c"]],
            [["uuid","alone"],"alone",["set",[]],"secure",["set",[]]],
            [["uuid","lost"],"lost","04","secure",["uuid","d"]],
            [["uuid","new"],"new","05","secure",["uuid","d"]],
            [["uuid","open"],"open","06","standalone",["uuid","a"]]]}"#;
        let table = |text| serde_json::from_str::<Table>(text).unwrap();
        let database = database(table(bridges), table(controllers));
        let node = |id| Node { id, openflow: format!("10.0.0.{id}:6653"), ..Node::default() };
        let new = Switch { dpid: "05".to_owned(), connected: vec![1], ..Switch::default() };
        let mut bridges = Bridges::default();
        bridges.add_local(&database, &cluster(&[node(1), node(2)], &[new], false));
        let findings = Vec::from_iter(bridges.findings());
        let subjects: Vec<&str> =
            findings.iter().map(|it| it.what.split(" of this machine ").next().unwrap()).collect();
        assert_eq!(subjects, ["bridge alone", "bridge lost", "bridge open"]);
        let next = "ovs-vsctl set-controller alone tcp:10.0.0.1:6653 tcp:10.0.0.2:6653";
        assert_eq!(findings[0].next, next);
        assert_eq!(findings[2].next, "ovs-vsctl set-fail-mode open secure");
    }
}
