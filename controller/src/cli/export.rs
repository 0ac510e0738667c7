//! `baton export`: prints all that is declared, as a file for `baton apply`.

use super::args::View;
use super::declared::list;
use super::exit::{Exit, Failure};
use super::out::{self, Format};
use super::{Api, connection, policy};
use balance::{Input, LOAD_OF_ONE, NodeId, Rule};
use baton_proto::admin::{Declared, ListDeclaredReply, Policy, ShowPlacementRequest, Switch};
use baton_server::file::rules_among;
use network::declared::Written;
use openflow::Dpid;
use serde::Serialize;
use serde_json::{Map, Value, json};
use state::{ObjectKind, is_managed};
use std::collections::{BTreeMap, BTreeSet};

/// The sections of the file. Those that the user may not read are left out.
#[derive(Debug, Serialize)]
struct File {
    /// The sections of the policy, apart from the rules. Empty ones are there, since `apply` keeps those that a file omits.
    #[serde(flatten)]
    policy: Map<String, Value>,
    switches: BTreeMap<String, Objects>,
    #[serde(skip_serializing_if = "Option::is_none")]
    connections: Option<Vec<Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    placement: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    apps: Option<BTreeMap<String, Value>>,
}

/// What one switch has, by its keys in the file.
type Objects = BTreeMap<String, Value>;

pub(super) async fn export(api: &mut Api, view: View) -> Result<(), Failure> {
    let switches = list(api, None, None, view, false).await?;
    let policy = policy::show(api, view).await?;
    let known = super::switch::all(api).await?;
    let name = naming(&known);
    // A tenant sees neither the mode nor the list of `*`.
    let (is_tenant, every) = (policy.forwarding.is_empty(), network::EVERY_SWITCH.to_string());
    let listed = BTreeSet::from_iter(policy.lists.iter().flat_map(|list| &list.switches));
    let may_have_list =
        |dpid: &String| is_tenant || listed.contains(&every) || listed.contains(dpid);
    let switches =
        switches.into_iter().map(|it| (name(&it.dpid), objects(may_have_list(&it.dpid), it)));
    let mut switches = BTreeMap::from_iter(switches);
    for (dpid, list) in
        policy.lists.iter().flat_map(|list| list.switches.iter().map(move |dpid| (dpid, list)))
    {
        let is_all = *dpid == every;
        let objects = switches.entry(if is_all { "*".to_owned() } else { name(dpid) }).or_default();
        objects.insert("rules".to_owned(), list.rules.iter().map(rule).collect());
        objects.extend(list.default_deny.then(|| ("default".to_owned(), "deny".into())));
    }
    for all in policy.bonds.chunk_by(|one, other| one.dpid == other.dpid) {
        switches
            .entry(name(&all[0].dpid))
            .or_default()
            .insert("bonds".to_owned(), all.iter().map(|it| json!(it.ports)).collect());
    }
    switches.retain(|_, objects| !objects.is_empty());
    // `--prune` empties only the switches that a file names.
    let all = (!is_tenant).then(|| "*".to_owned()).into_iter();
    for switch in all.chain(known.iter().map(|it| name(&it.dpid))) {
        if switches.len() < state::MAX_SWITCHES {
            switches.entry(switch).or_default();
        }
    }
    let file = File {
        policy: if is_tenant { Map::new() } else { sections(&policy) },
        switches,
        connections: if_permitted("connections", connections(api, view).await)?,
        placement: if_permitted("placement", placement(api, view, name).await)?,
        apps: if_permitted("apps", super::apps::configs(api).await)?,
    };
    let format = if api.output() == Format::Json { Format::Json } else { Format::Yaml };
    out::show(format, &file, |_| String::new())
}

/// Returns the text for a datapath id.
type Naming = fn(&str) -> String;

/// Chooses datapath ids if a bridge is named like the id of another switch, since `apply` refuses such a name as ambiguous.
fn naming(switches: &[Switch]) -> Naming {
    let misleads = |switch: &Switch| {
        let as_id = switch.bridge.as_deref().and_then(baton_config::switch);
        as_id.is_some_and(|dpid| dpid.to_string() != switch.dpid)
    };
    if switches.iter().any(misleads) { str::to_owned } else { out::short }
}

/// Returns a section, unless the user belongs to a tenant and may not read it.
fn if_permitted<T>(section: &str, read: Result<T, Failure>) -> Result<Option<T>, Failure> {
    match read {
        Err(Failure { exit: Exit::NotAuthorised, why, .. }) => {
            out::notice(format!("warning: the section {section} is left out: {why}"));
            Ok(None)
        }
        read => read.map(Some),
    }
}

/// Flows in the form of release 0.2's rules become rules, unless those would replace a list, be it the switch's own or that of `*`.
fn objects(may_have_list: bool, switch: ListDeclaredReply) -> Objects {
    let ListDeclaredReply { mut objects, table, .. } = switch;
    // Connections and services get their flows again.
    objects.retain(|object| !is_managed(&object.name, &object.actor));
    let (rules, of_rules) = rules_among(if may_have_list { &[] } else { &objects }, table);
    objects.retain(|object| object.kind != "flow" || !of_rules.contains(&object.name));
    let mut lists = BTreeMap::<_, Vec<Value>>::new();
    for object in objects {
        lists.entry(format!("{}s", object.kind)).or_default().push(item(object));
    }
    for (fields, allows) in rules {
        let verdict = if allows { "allow" } else { "deny" };
        lists.entry("rules".to_owned()).or_default().push(json!({ verdict: fields }));
    }
    lists.into_iter().map(|(key, list)| (key, list.into())).collect()
}

fn sections(policy: &Policy) -> Map<String, Value> {
    let sets = policy.sets.iter().map(|set| (set.name.clone(), json!(set.members)));
    let all = [
        ("forwarding", json!(policy.forwarding)),
        ("sets", sets.collect()),
        ("gateways", json!(policy.gateways)),
        ("routes", json!(policy.routes)),
        ("expect", policy.expect.iter().map(rule).collect()),
    ];
    all.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
}

fn rule(rule: &baton_proto::admin::Rule) -> Value {
    let stateful = rule.stateful.then(|| ("stateful".to_owned(), true.into()));
    [(rule.verdict.clone(), Value::from(&*rule.packets))].into_iter().chain(stateful).collect()
}

/// Returns the text of an object, with its name and options unless they are the default.
fn item(object: Declared) -> Value {
    let Declared { kind, name, spec, adopts, permanent, .. } = object;
    let known = ObjectKind::ALL.into_iter().find(|known| known.name() == kind);
    let usual = known.and_then(|kind| Written::read(kind, &spec).ok()).map(|it| it.usual_name());
    // A meter has a line for each band.
    let spec = Value::from(spec.replace('\n', " "));
    let mut item = Map::new();
    item.extend((usual.as_ref() != Some(&name)).then(|| ("name".to_owned(), name.into())));
    item.extend(adopts.then(|| ("adopt".to_owned(), true.into())));
    item.extend(permanent.then(|| ("permanent".to_owned(), true.into())));
    if item.is_empty() || known == Some(ObjectKind::Port) {
        return spec;
    }
    item.insert(kind, spec);
    item.into()
}

async fn connections(api: &mut Api, view: View) -> Result<Vec<Value>, Failure> {
    let connections = connection::list(api, view).await?.connections.into_iter();
    let items = connections.map(|it| {
        let optional = it
            .vlan
            .map(|vlan| ("vlan", vlan.into()))
            .into_iter()
            .chain(it.protect.then(|| ("protect", true.into())));
        [("name", json!(it.name)), ("hosts", json!(it.hosts))]
            .into_iter()
            .chain(optional)
            .collect::<Value>()
    });
    Ok(items.collect())
}

async fn placement(api: &mut Api, view: View, name: Naming) -> Result<Value, Failure> {
    const WHAT: &str = "the placement could not be read";
    let asked = api.request(ShowPlacementRequest { outlook: true, stale: view.stale });
    let reply = api.client.show_placement(asked).await;
    let outlook = reply.map_err(|status| Failure::from_status(WHAT, &status))?.into_inner().outlook;
    let cluster = serde_json::from_str(&outlook);
    let cluster = cluster.map_err(|error| Failure::new(Exit::Failed, WHAT, error))?;
    Ok(placement_of(&cluster, name))
}

/// Returns the section `placement` that gives a cluster its regions and rules.
fn placement_of(cluster: &Input, name: Naming) -> Value {
    let mut nodes = BTreeMap::<NodeId, Map<String, Value>>::new();
    let mut set = |node: NodeId, key: &str, value: Value| {
        nodes.entry(node).or_default().extend([("id".into(), node.0.into()), (key.into(), value)]);
    };
    for (&id, node) in cluster.nodes.iter().filter(|(_, node)| !node.region.is_empty()) {
        set(id, "region", node.region.clone().into());
    }
    let name = |dpid: &Dpid| name(&dpid.to_string());
    let names = |switches: &BTreeSet<Dpid>| switches.iter().map(name).collect::<Vec<_>>();
    let mut rules = Vec::new();
    for rule in &cluster.rules {
        match rule {
            Rule::Pin { node, .. } | Rule::Room { node, .. } | Rule::Capacity { node, .. }
                if !cluster.nodes.contains_key(node) =>
            {
                out::notice(format!("warning: a rule for a removed node is left out: {rule}"));
            }
            Rule::Room { node, most } => set(*node, "max_switches", json!(most)),
            Rule::Capacity { node, load } => {
                set(*node, "max_packet_ins", json!(load / LOAD_OF_ONE))
            }
            Rule::Pin { dpid, node } => {
                rules.push(json!({ "switches": [name(dpid)], "node": node.0 }));
            }
            Rule::Region { switches, regions } => {
                rules.push(json!({ "switches": names(switches), "regions": regions }));
            }
            Rule::Together { switches } => {
                rules.push(json!({ "switches": names(switches), "keep": "together" }));
            }
            Rule::Apart { switches } => {
                rules.push(json!({ "switches": names(switches), "keep": "apart" }));
            }
            Rule::Spread { tenant, most } => {
                rules.push(json!({ "tenant": tenant, "max_per_node": most }));
            }
        }
    }
    json!({ "nodes": nodes.into_values().collect::<Vec<_>>(), "rules": rules })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_that_are_set_by_hand_are_written_out() {
        const ID: &str = "00000000000003e7";
        for (bridge, written) in [("s999", "s999"), ("leaf", "s999"), ("s7", ID)] {
            let switch = Switch { dpid: ID.into(), bridge: Some(bridge.into()), ..<_>::default() };
            assert_eq!(naming(&[switch])(ID), written);
        }
    }
}
