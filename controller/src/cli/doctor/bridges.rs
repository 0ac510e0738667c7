//! The bridges of this machine's Open vSwitch, and whether the cluster controls them.

use super::checks::Finding;
use baton_proto::admin::{Node, Switch};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io;
use std::process::Command;

/// The bridges of this machine.
#[derive(Debug, Default, Eq, PartialEq)]
pub(super) struct Bridges(Vec<Bridge>);

#[derive(Debug, Eq, PartialEq)]
struct Bridge {
    name: String,
    /// Datapath id, 16 hexadecimal digits.
    dpid: String,
    is_secure: bool,
    /// Address of each controller, and whether the bridge is connected to it.
    controllers: Vec<(String, bool)>,
}

impl Bridges {
    /// Asks Open vSwitch. The error is `None` if this machine has none.
    pub(super) fn read() -> Result<Self, Option<String>> {
        let controllers = list("Controller", "_uuid,target,is_connected")?;
        let bridges = list("Bridge", "name,datapath_id,fail_mode,controller")?;
        Ok(Self::of(&bridges, &controllers))
    }

    fn of(bridges: &Table, controllers: &Table) -> Self {
        let controller = |row: BTreeMap<&str, &Value>| {
            let target = row.get("target")?.as_str()?.to_owned();
            let is_connected = row.get("is_connected")?.as_bool()?;
            Some((atoms(row.get("_uuid")?).pop()?, (target, is_connected)))
        };
        let controllers: BTreeMap<String, (String, bool)> =
            controllers.rows().filter_map(controller).collect();
        let bridge = |row: BTreeMap<&str, &Value>| {
            let of_bridge = atoms(row.get("controller")?);
            let of_bridge = of_bridge.iter().filter_map(|id| controllers.get(id).cloned());
            Some(Bridge {
                name: row.get("name")?.as_str()?.to_owned(),
                dpid: atoms(row.get("datapath_id")?).pop().unwrap_or_default(),
                is_secure: atoms(row.get("fail_mode")?) == ["secure"],
                controllers: of_bridge.collect(),
            })
        };
        Self(bridges.rows().filter_map(bridge).collect())
    }

    /// Returns what is wrong with the bridges, except for those that other controllers control.
    pub(super) fn check(
        &self,
        nodes: &[Node],
        switches: &[Switch],
        with_tls: bool,
    ) -> Vec<Finding> {
        let scheme = if with_tls { "ssl" } else { "tcp" };
        let addresses: Vec<&str> =
            nodes.iter().map(|node| node.openflow.as_str()).filter(|it| !it.is_empty()).collect();
        let all: String = addresses.iter().map(|address| format!(" {scheme}:{address}")).collect();
        let is_ours = |target: &str| {
            target.split_once(':').is_some_and(|(_, address)| addresses.contains(&address))
        };
        // Open vSwitch notes a new connection some seconds later.
        let has_session =
            |dpid: &str| switches.iter().any(|it| it.dpid == dpid && !it.connected.is_empty());
        let mut findings = Vec::new();
        for Bridge { name, dpid, is_secure, controllers } in &self.0 {
            let is_connected =
                has_session(dpid) || controllers.iter().any(|(_, is_connected)| *is_connected);
            let names_ours = controllers.iter().any(|(target, _)| is_ours(target));
            if is_connected && !names_ours && !has_session(dpid) {
                continue;
            }
            if controllers.is_empty() {
                let what = format!("bridge {name} of this machine has no controller");
                findings.push(Finding::new(what, format!("ovs-vsctl set-controller {name}{all}")));
            } else if !is_connected {
                let targets: Vec<&str> = controllers.iter().map(|(target, _)| &**target).collect();
                let what = format!(
                    "bridge {name} of this machine is connected to no controller: none answers at {}",
                    targets.join(", ")
                );
                let next = format!(
                    "see the reason: ovs-vsctl --columns=target,status list Controller; to name all nodes: ovs-vsctl set-controller {name}{all}"
                );
                findings.push(Finding::new(what, next));
            }
            if !is_secure {
                let what = format!(
                    "bridge {name} of this machine has fail mode standalone: without a controller it forwards by itself, in loops too"
                );
                findings.push(Finding::new(what, format!("ovs-vsctl set-fail-mode {name} secure")));
            }
        }
        findings
    }
}

/// A table as `ovs-vsctl --format=json` prints it.
#[derive(Debug, Deserialize)]
struct Table {
    headings: Vec<String>,
    data: Vec<Vec<Value>>,
}

impl Table {
    fn rows(&self) -> impl Iterator<Item = BTreeMap<&str, &Value>> {
        let names = move || self.headings.iter().map(String::as_str);
        self.data.iter().map(move |row| names().zip(row).collect())
    }
}

fn list(table: &str, columns: &str) -> Result<Table, Option<String>> {
    let failed = |why: &str| Some(format!("Open vSwitch of this machine: {}", why.trim()));
    let mut command = Command::new("ovs-vsctl");
    command.args(["--timeout=2", "--format=json", &format!("--columns={columns}"), "list", table]);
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

/// Returns the text of each value in a column: a single one, or a set (RFC 7047 §5.1).
fn atoms(value: &Value) -> Vec<String> {
    match value {
        Value::String(text) => vec![text.clone()],
        Value::Array(pair) => match &pair[..] {
            [Value::String(kind), Value::Array(all)] if kind == "set" => {
                all.iter().flat_map(atoms).collect()
            }
            [Value::String(kind), Value::String(id)] if kind == "uuid" => vec![id.clone()],
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bridges_of_other_controllers_are_left_alone() {
        let controllers = r#"{"headings":["_uuid","target","is_connected"],"data":[
            [["uuid","a"],"tcp:10.0.0.1:6653",true],[["uuid","b"],"tcp:10.0.0.2:6653",false],
            [["uuid","c"],"tcp:10.9.9.9:6653",true],[["uuid","d"],"tcp:10.0.0.1:6653",false]]}"#;
        let bridges = r#"{"headings":["name","datapath_id","fail_mode","controller"],"data":[
            ["good","01","secure",["set",[["uuid","a"],["uuid","b"]]]],
            ["other","02",["set",[]],["uuid","c"]],
            ["alone",["set",[]],"secure",["set",[]]],
            ["lost","04","secure",["uuid","d"]],
            ["new","05","secure",["uuid","d"]],
            ["open","06","standalone",["uuid","a"]]]}"#;
        let table = |text| serde_json::from_str::<Table>(text).unwrap();
        let bridges = Bridges::of(&table(bridges), &table(controllers));
        let node = |host| Node { openflow: format!("10.0.0.{host}:6653"), ..Node::default() };
        let new = Switch { dpid: "05".to_owned(), connected: vec![1], ..Switch::default() };
        let findings = bridges.check(&[node(1), node(2)], &[new], false);
        let subjects: Vec<&str> =
            findings.iter().map(|it| it.what.split(" of this machine ").next().unwrap()).collect();
        assert_eq!(subjects, ["bridge alone", "bridge lost", "bridge open"]);
        let next = "ovs-vsctl set-controller alone tcp:10.0.0.1:6653 tcp:10.0.0.2:6653";
        assert_eq!(findings[0].next, next);
        assert_eq!(findings[2].next, "ovs-vsctl set-fail-mode open secure");
    }
}
