//! What to do about a problem, and where a working cluster would not survive a failure.

use super::Operations;
use baton_node::config::{Named, bridge};
use baton_node::health::{Health, Problem};
use baton_proto::admin::Remedy;
use migration::NodeId;
use migration::ownership::{AlarmKind, Ownership, Subject};
use openflow::Dpid;
use std::collections::BTreeSet;

impl Operations {
    /// Returns the lacks of redundancy. They are no problems, since a user may have chosen them.
    pub(super) fn risks(&self, health: &Health, state: &Ownership) -> Vec<Remedy> {
        let has_two_voters = health.members.len() - health.learners.len() == 2;
        let two_voters = has_two_voters.then(|| Remedy {
            what:
                "a cluster of two nodes tolerates no failure: each needs the other for a majority"
                    .to_owned(),
            next: "add a third node: baton run --config FILE --join HOST:PORT".to_owned(),
        });
        let scheme = if self.node.security.switches().is_some() { "ssl" } else { "tcp" };
        let addresses = state.nodes().values().map(|node| &node.addresses.openflow);
        let targets: String = addresses.map(|address| format!(" {scheme}:{address}")).collect();
        let remedy = |what, bridge: &str| Remedy {
            what,
            next: format!(
                "give it every node: ovs-vsctl set-controller {bridge}{targets} -- set-fail-mode {bridge} secure"
            ),
        };
        let alone = self.without_standby(state);
        let named = alone.iter().take(NAMED_SWITCHES).map(|&(dpid, node)| {
            let what =
                format!("switch {} has no standby: only node {node} is connected", Named(dpid));
            remedy(what, bridge(dpid).as_deref().unwrap_or("BRIDGE"))
        });
        let more = alone.len().checked_sub(NAMED_SWITCHES).filter(|more| *more > 0);
        let more =
            more.map(|more| remedy(format!("{more} more switches have no standby"), "BRIDGE"));
        two_voters.into_iter().chain(named).chain(more).collect()
    }

    /// Returns the switches that have one node, although another would accept them.
    fn without_standby(&self, state: &Ownership) -> Vec<(Dpid, NodeId)> {
        let refuses = |node| {
            let kinds = [AlarmKind::GuestAway, AlarmKind::SessionsFull];
            let mut alarms = state.alarms().keys();
            alarms.any(|it| it.subject == Subject::Node(node) && kinds.contains(&it.kind))
        };
        let nodes = state.nodes().iter().filter(|(id, it)| it.is_up() && !refuses(**id));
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

/// Returns the next step for a problem that clients of earlier releases do not know.
pub(super) fn of(problem: &Problem) -> Option<Remedy> {
    let next = match problem {
        Problem::Reconnecting { .. } => {
            "stop no other node until they are: baton wait --for healthy"
        }
        Problem::LevelRises(_) => "wait for it: baton wait --for healthy",
        Problem::WritesStall { .. } => {
            "look for a disk that hangs, at this node or at a majority, and for links that lose large packets"
        }
        _ => return None,
    };
    Some(Remedy { what: problem.to_string(), next: next.to_owned() })
}

/// Switches without a standby that are named one by one.
const NAMED_SWITCHES: usize = 5;
