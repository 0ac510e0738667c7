//! Where a working cluster would not survive a failure.

use super::Operations;
use baton_config::Named;
use baton_metrics::health::Health;
use baton_metrics::health::conditions::{self, Warning};
use baton_proto::admin::{Condition, Node};
use migration::NodeId;
use openflow::Dpid;
use state::{AlarmKind, Ownership, Subject};
use std::collections::BTreeSet;

impl Operations {
    /// Returns the node whose guest decides for all switches.
    pub(crate) fn decider(&self) -> Option<NodeId> {
        self.node.consensus.read(Ownership::decider).map(|it| it.node)
    }

    /// Returns the risks. They are no problems, since a user may have chosen them.
    pub(super) fn warnings(&self, health: &Health, state: &Ownership) -> Vec<Condition> {
        let nodes = self.nodes(state);
        let mut warnings = Vec::new();
        if health.lease_valid {
            if nodes.len() == 2 {
                let what = "a cluster of two nodes tolerates no failure: each needs the other for a majority";
                let next = "add a third node: baton run --config FILE --join HOST:PORT";
                warnings.push(Warning::TwoVoters.with(what, next));
            }
            let former = state.lineage().peers.len();
            if nodes.len() == 1 && former > 1 {
                let what = format!(
                    "the cluster had {former} nodes before its recovery, and now one node has the only copy of its data"
                );
                let next = format!(
                    "start or add the other nodes, and then: baton wait --for nodes={former} --for healthy"
                );
                warnings.push(Warning::SingleCopy.with(what, next));
            }
            let others = warnings.len();
            warnings.extend(self.single_connections(state));
            warnings.extend(undialled(&nodes, state));
            let guards: Vec<_> = missing_guards(state).collect();
            if !guards.is_empty() {
                // Those nodes report no sessions, so advice about connections would mislead.
                warnings.truncate(others);
            }
            warnings.extend(guards.into_iter().chain(differing_settings(state)));
        }
        warnings.extend(conditions::of_disk(self.node.id.0, self.node.consensus.free_bytes()));
        warnings.extend(conditions::of_releases(&nodes));
        warnings
    }

    fn single_connections(&self, state: &Ownership) -> Vec<Condition> {
        let scheme = if self.node.security.switches().is_some() { "ssl" } else { "tcp" };
        let addresses = state.nodes().values().map(|node| &node.addresses.openflow);
        let targets: String = addresses.map(|address| format!(" {scheme}:{address}")).collect();
        let remedy = |what: String, bridge: &str| {
            let next = format!(
                "give it every node: ovs-vsctl set-controller {bridge}{targets} -- set-fail-mode {bridge} secure"
            );
            Warning::NoStandby.with(what, next)
        };
        let alone = self.without_standby(state);
        let named = alone.iter().take(NAMED_SWITCHES).map(|&(dpid, node)| {
            let what =
                format!("switch {} has no standby: only node {node} is connected", Named(dpid));
            remedy(what, Named(dpid).bridge().as_deref().unwrap_or("BRIDGE"))
        });
        let more = alone.len().checked_sub(NAMED_SWITCHES).filter(|more| *more > 0);
        let more =
            more.map(|more| remedy(format!("{more} more switches have no standby"), "BRIDGE"));
        named.chain(more).collect()
    }

    /// Returns the switches that have one node, although another would accept them.
    fn without_standby(&self, state: &Ownership) -> Vec<(Dpid, NodeId)> {
        let nodes = state.nodes().iter().filter(|(id, it)| it.is_up() && !refuses(state, **id));
        let accepting: Vec<NodeId> = nodes.map(|(&id, _)| id).collect();
        let awaited = accepting.iter().flat_map(|&node| self.node.monitor.awaited(node, state));
        let awaited: BTreeSet<Dpid> = awaited.collect();
        let single = state.switches().iter().filter(|(_, switch)| switch.connected.len() == 1);
        let single = single.filter_map(|(&dpid, it)| Some((dpid, *it.connected.keys().next()?)));
        let lacks_one = |(dpid, only): &(Dpid, NodeId)| {
            !awaited.contains(dpid) && accepting.iter().any(|node| node != only)
        };
        single.filter(lacks_one).collect()
    }
}

fn missing_guards(state: &Ownership) -> impl Iterator<Item = Condition> {
    state.nodes().iter().filter(|(_, node)| node.is_up()).filter_map(|(&id, _)| {
        let guard = state.missing_guard(id, &state.profile(id).chain)?;
        let what = format!("node {id} takes no switch, because it lacks the guard {guard}");
        let next = "give all nodes the same apps.chain; to remove a guard without a pause, first run it everywhere with guards=False";
        Some(Warning::GuardMissing.with(what, next))
    })
}

fn differing_settings(state: &Ownership) -> impl Iterator<Item = Condition> {
    state.differing_settings().into_iter().map(|(key, values)| {
        let values = values.into_iter().map(|(value, nodes)| {
            let nodes: Vec<_> = nodes.iter().map(ToString::to_string).collect();
            format!("{} at {}", value.as_deref().unwrap_or("not set"), nodes.join(","))
        });
        let what = format!("the nodes differ in {key}: {}", Vec::from_iter(values).join("; "));
        Warning::SettingsDiffer.with(what, "give every node the same value, and restart it")
    })
}

/// Returns a warning for each node that has no session, while another has one.
fn undialled(nodes: &[Node], state: &Ownership) -> impl Iterator<Item = Condition> {
    let has_switches = nodes.iter().any(|node| node.connected > 0);
    let is_undialled = move |node: &&Node| {
        let id = NodeId(node.id);
        let accepts = state.nodes().get(&id).is_some_and(|record| record.takes_switches())
            && !refuses(state, id);
        has_switches && accepts && node.connected + node.awaited == 0
    };
    nodes.iter().filter(is_undialled).map(|Node { id, openflow, .. }| {
        let what = format!("no switch dials node {id}, so it can take over none");
        let next =
            format!("add {openflow} to the controllers of each switch, and see that they reach it");
        Warning::NodeUndialled.with(what, next)
    })
}

/// Returns whether an alarm says that `node` accepts no further switch.
fn refuses(state: &Ownership, node: NodeId) -> bool {
    let kinds = [AlarmKind::GuestAway, AlarmKind::SessionsFull];
    let mut alarms = state.alarms().keys();
    alarms.any(|alarm| alarm.subject == Subject::Node(node) && kinds.contains(&alarm.kind))
}

/// Switches without a standby that are named one by one.
const NAMED_SWITCHES: usize = 5;
