//! `baton upgrade`: checks whether the next node can be upgraded now.

use super::args::{Common, UpgradeVerb};
use super::exit::{Exit, Failure};
use super::{out, request, status};
use baton_proto::admin::{ListSwitchesRequest, Node, StatusReply, Switch};
use baton_proto::client::Client;
use consensus::OldPeer;
use migration::NodeId;
use serde::Serialize;

pub(super) async fn execute(
    mut client: Client,
    common: &Common,
    verb: UpgradeVerb,
) -> Result<(), Failure> {
    let UpgradeVerb::Check = verb;
    let failed = |status| Failure::from_status("the cluster could not be checked", &status);
    let mut status = status::ask_newest(&mut client, common).await?;
    if status.quorum && !status.problems.is_empty() {
        // This node may lag behind the one that has just told `baton wait` that all is well.
        let newest = ListSwitchesRequest { owner: None, linearizable: true, bridge: None };
        if client.list_switches(request(common, newest)).await.is_ok() {
            status = status::ask_newest(&mut client, common).await?;
        }
    }
    let wanted = ListSwitchesRequest { owner: None, linearizable: false, bridge: None };
    let switches = client.list_switches(request(common, wanted)).await;
    let switches = switches.map_err(failed)?.into_inner().switches;
    let mut check = Check::of(&status, &switches);
    if check.ready {
        check.reasons = status::try_commit(&mut client, common, &status).await?;
        check.ready = check.reasons.is_empty();
    }
    out::show(common.output, &check, Check::describe)?;
    if check.reasons.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Exit::Refused, "no node should be stopped now", check.reasons.join("; "))
        .hint("see the state of the cluster: baton status"))
}

/// Result of the check whether one node can be stopped now.
#[derive(Debug, Eq, PartialEq, Serialize)]
struct Check {
    /// Whether a node can be stopped.
    ready: bool,
    /// Reasons against it.
    reasons: Vec<String>,
    /// Effects while the node is stopped.
    warnings: Vec<String>,
    /// Level of the cluster.
    level: u32,
    /// Release of each node, in the recommended order of upgrades: oldest first, the leader last among equals.
    order: Vec<Release>,
}

#[derive(Debug, Eq, PartialEq, Serialize)]
struct Release {
    node: u64,
    version: String,
}

impl Check {
    fn of(status: &StatusReply, switches: &[Switch]) -> Self {
        let (mut reasons, mut warnings) = (vec![], vec![]);
        if !status.quorum || status.leader.is_none() {
            reasons.push("the cluster has no quorum".to_owned());
        }
        let named = status.nodes.iter().filter(|node| !node.version.is_empty());
        let old = named.filter_map(|node| OldPeer::of(NodeId(node.id), &node.version)).next();
        reasons.extend(old.map(|old| format!("{old}: {}", OldPeer::NEXT)));
        let voters =
            status.nodes.iter().filter(|node| ["leader", "follower"].contains(&&*node.raft));
        let voters: Vec<&Node> = voters.collect();
        for node in &status.nodes {
            let (id, awaited) = (node.id, node.awaited);
            if awaited > 0 {
                reasons.push(format!("{awaited} switches are not back at node {id} yet"));
            }
            match (node.state.as_str(), node.raft.as_str()) {
                (_, "learner") => reasons.push(format!("node {id} has not caught up yet")),
                ("up" | "cordoned", _) | (_, "none") => {}
                ("draining", _) => reasons.push(format!("node {id} is being drained")),
                (state, _) => reasons.push(format!("node {id} is {state}: start it first")),
            }
        }
        if reasons.is_empty() {
            let stalls = status.alarms.iter().filter(|alarm| alarm.kind == "no-log");
            reasons.extend(stalls.map(|alarm| format!("{} {}", alarm.subject, alarm.text)));
        }
        if !status.orphans.is_empty() {
            reasons
                .push(format!("{} switches have no owner that serves them", status.orphans.len()));
        }
        // The restart may be what mends an application, so this is no reason against it.
        let failing = status.alarms.iter().filter(|alarm| alarm.kind == "app-fails");
        warnings.extend(failing.map(|it| {
            format!(
                "the node's switches may find no working application: {} {}",
                it.subject, it.text
            )
        }));
        if voters.len() < 3 {
            warnings.push(
                "nothing can be changed while the node restarts: too few others vote".to_owned(),
            );
        }
        let single = switches.iter().filter(|switch| switch.connected.len() == 1);
        let single: Vec<&Switch> = single.collect();
        if let Some(first) = single.first() {
            warnings.push(format!(
                "{} switches are connected to one node only, such as {} to node {}: nobody answers them while it restarts",
                single.len(),
                first.dpid,
                first.connected[0],
            ));
        }
        let mut order: Vec<&Node> =
            status.nodes.iter().filter(|node| node.raft != "none").collect();
        order.sort_by_key(|node| (numbers(&node.version), node.raft == "leader", node.id));
        let release = |node: &Node| Release { node: node.id, version: out::dash(&node.version) };
        Self {
            ready: reasons.is_empty(),
            reasons,
            warnings,
            level: status.level,
            order: order.into_iter().map(release).collect(),
        }
    }

    fn describe(&self) -> String {
        let mut text = String::new();
        if let (true, Some(next)) = (self.ready, self.order.first()) {
            text += &format!("node {} can be upgraded now\n", next.node);
        }
        for warning in &self.warnings {
            text += &format!("! {warning}\n");
        }
        let rows = self.order.iter().map(|it| [it.node.to_string(), it.version.clone()]);
        text + &format!(
            "\n{}\ncluster level {}\n",
            out::table(["NODE", "VERSION"], rows),
            self.level
        )
    }
}

/// Returns a sort key that puts 0.10 after 0.9, and unknown versions first.
fn numbers(version: &str) -> Vec<u64> {
    version.split(['.', '-', '+']).map_while(|part| part.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: u64, state: &str, raft: &str, version: &str) -> Node {
        let (state, raft, version) = (state.to_owned(), raft.to_owned(), version.to_owned());
        Node { id, state, raft, version, ..Node::default() }
    }

    fn status(nodes: Vec<Node>) -> StatusReply {
        StatusReply { quorum: true, leader: Some(1), nodes, ..StatusReply::default() }
    }

    fn three() -> Vec<Node> {
        vec![
            node(1, "up", "leader", "0.9.0"),
            node(2, "up", "follower", "0.10.0"),
            node(3, "cordoned", "follower", "0.9.0"),
        ]
    }

    #[test]
    fn the_oldest_release_goes_first_and_its_leader_last() {
        let check = Check::of(&status(three()), &[]);
        assert!(check.ready && check.warnings.is_empty(), "{check:?}");
        let order: Vec<u64> = check.order.iter().map(|it| it.node).collect();
        assert_eq!(order, [3, 1, 2]);
    }

    #[test]
    fn an_unhealthy_cluster_blocks_the_upgrade() {
        for (state, raft, reason) in [
            ("down", "follower", "node 2 is down: start it first"),
            ("draining", "follower", "node 2 is being drained"),
            ("up", "learner", "node 2 has not caught up yet"),
        ] {
            let mut nodes = three();
            nodes[1] = node(2, state, raft, "");
            assert_eq!(Check::of(&status(nodes), &[]).reasons, [reason]);
        }
        let headless = StatusReply { leader: None, ..status(three()) };
        assert_eq!(Check::of(&headless, &[]).reasons, ["the cluster has no quorum"]);
        let orphan = StatusReply { orphans: vec!["1".to_owned()], ..status(three()) };
        assert!(!Check::of(&orphan, &[]).ready);
    }

    #[test]
    fn a_release_before_the_last_is_not_upgraded_node_by_node() {
        let mut nodes = three();
        nodes[2].version = "0.5.0".to_owned();
        let reasons = Check::of(&status(nodes), &[]).reasons.concat();
        assert!(reasons.starts_with("node 3 runs Baton 0.5.0") && reasons.ends_with(OldPeer::NEXT));
    }

    #[test]
    fn the_effects_of_a_restart_are_warnings() {
        let switch = Switch { dpid: "a".to_owned(), connected: vec![2], ..Switch::default() };
        let check = Check::of(&status(vec![node(1, "up", "leader", "")]), &[switch]);
        assert!(check.ready);
        assert_eq!(check.warnings.len(), 2, "{check:?}");
    }
}
