//! Nodes come and go while switches are served.

use super::common::*;
use openflow::Dpid;
use serde_json::Value;
use std::collections::BTreeMap;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_killed_node_is_replaced_by_one_command_and_never_comes_back() {
    let options = Options { joiners: 2, ..long_leases() };
    let mut lab = start_with(3, options).await;
    let dead = lab.owner(&lab.switches[0]).await.unwrap();
    lab.cluster.kill(dead).await.unwrap();
    lab.cluster.forget(dead).unwrap();
    let member = lab.cluster.ids().next().unwrap();
    until_state(&lab.cluster, dead, "down").await;
    lab.cluster.run_joining(4, member, Some(dead)).unwrap();
    votes(&lab.cluster, 4).await;
    lab.settled().await.unwrap();
    assert_eq!(members(&lab.cluster).await, lab.cluster.ids().collect::<Vec<_>>());

    lab.cluster.run(dead).unwrap();
    assert!(!lab.cluster.ended(dead).await.unwrap(), "it is told that it is not wanted");
    assert!(lab.cluster.log_tail(dead).contains("choose a new one"));
    expect(&lab.cluster, &format!("node show {dead}"), REFUSED).await;

    // A node that is told to join after it has joined just goes on.
    lab.cluster.stop(4).await.unwrap();
    lab.cluster.run(4).unwrap();
    lab.cluster.healthy().await.unwrap();
    lab.settled().await.unwrap();

    // A number that votes needs the disk that remembers its votes.
    let other = lab.cluster.ids().find(|node| *node != 4).unwrap();
    let address = lab.cluster.peer(5).to_string();
    expect(&lab.cluster, &format!("node add {other} {address}"), REFUSED).await;
    lab.cluster.kill(other).await.unwrap();
    std::fs::remove_dir_all(lab.cluster.data(other)).unwrap();
    lab.cluster.run_joining(other, 4, None).unwrap();
    assert!(!lab.cluster.ended(other).await.unwrap(), "it forgot what it voted for");
    assert!(lab.cluster.log_tail(other).contains("an empty disk cannot stand in"));
    lab.set_rate(200);
    lab.answers(100).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_first_member_that_lost_its_disk_does_not_found_the_cluster_again() {
    let mut lab = start(1).await;
    let owner = lab.owner(&lab.switches[0]).await.unwrap();
    let others: Vec<u64> = lab.cluster.ids().filter(|node| *node != owner).collect();
    let [wiped, other] = others[..] else { unreachable!("there are three nodes") };
    for node in [wiped, other] {
        lab.cluster.kill(node).await.unwrap();
    }
    std::fs::remove_dir_all(lab.cluster.data(wiped)).unwrap();
    // With its vote the two would be a majority, of which one knows nothing of what was acknowledged.
    lab.cluster.run(wiped).unwrap();
    assert!(!lab.cluster.ended(wiped).await.unwrap(), "it forgot what it voted for");
    assert!(lab.cluster.log_tail(wiped).contains("an empty disk cannot stand in"));
    lab.cluster.forget(wiped).unwrap();
    lab.cluster.run(other).unwrap();
    lab.settled().await.unwrap();
    lab.switches[0].set_rate(200);
    lab.switches[0].answers(100).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn what_would_cost_the_quorum_or_a_switch_is_refused_and_changes_nothing() {
    let options = Options { joiners: 2, ..long_leases() };
    let mut lab = start_with(1, options).await;
    // The first is killed later. If it led, its successor has no record of its own that it is silent.
    let first = lab.cluster.leader().await.unwrap();
    let (owner, second) = (lab.another(first), lab.another(lab.another(first)));
    place(&lab, &lab.switches[0], owner).await;
    let address = lab.cluster.peer(4).to_string();
    for (call, code) in [
        (format!("node remove {owner}"), REFUSED),
        (format!("node remove {first} --force-dead"), REFUSED),
        ("node remove 9".to_owned(), NOT_FOUND),
        ("node drain 9".to_owned(), NOT_FOUND),
        ("node cordon 9 --dry-run".to_owned(), NOT_FOUND),
        (format!("node add 4 {address} --replace {first}"), REFUSED),
        (format!("node cordon {first} --dry-run"), DONE),
        (format!("node remove {first} --dry-run"), DONE),
        (format!("node drain {owner} --dry-run"), DONE),
    ] {
        expect(&lab.cluster, &call, code).await;
    }
    assert_eq!(state_of(&lab.cluster, first).await.as_deref(), Some("up"));
    assert_eq!(members(&lab.cluster).await.len(), 3);

    // With both others cordoned, no node could take the switch.
    for node in [first, second] {
        expect(&lab.cluster, &format!("node cordon {node} --reason test"), DONE).await;
    }
    expect(&lab.cluster, &format!("node drain {owner}"), REFUSED).await;
    expect(&lab.cluster, &format!("node uncordon {second}"), DONE).await;

    // A cordon outlives its process.
    lab.cluster.kill(first).await.unwrap();
    until_state(&lab.cluster, first, "down").await;
    expect(&lab.cluster, &format!("node remove {first}"), REFUSED).await;
    expect(&lab.cluster, &format!("node remove {second}"), REFUSED).await;
    assert_eq!(members(&lab.cluster).await.len(), 3, "two of which a majority would be dead");
    lab.cluster.run(first).unwrap();
    lab.cluster.healthy().await.unwrap();
    until_state(&lab.cluster, first, "cordoned").await;

    // A node that is announced and never starts does not block other joins.
    expect(&lab.cluster, &format!("node add 4 {address} --timeout 1s"), STILL_RUNNING).await;
    lab.cluster.run_joining(5, owner, None).unwrap();
    votes(&lab.cluster, 5).await;
    expect(&lab.cluster, "node remove 4 --force-dead", DONE).await;
    expect(&lab.cluster, &format!("node add 4 {address}"), REFUSED).await;
    assert_eq!(members(&lab.cluster).await.len(), 4);
}

async fn nodes(cluster: &Cluster) -> Vec<Value> {
    let list = cluster.baton(&["node", "list"]).await.unwrap();
    list.json["nodes"].as_array().cloned().unwrap_or_default()
}

async fn state_of(cluster: &Cluster, node: u64) -> Option<String> {
    let nodes = nodes(cluster).await;
    let found = nodes.iter().find(|one| one["id"] == node)?;
    found["state"].as_str().map(ToOwned::to_owned)
}

async fn until_state(cluster: &Cluster, node: u64, state: &str) {
    until(state, async || ensure(state_of(cluster, node).await.as_deref() == Some(state), node))
        .await;
}

/// Returns the members, voters or not.
async fn members(cluster: &Cluster) -> Vec<u64> {
    let nodes = nodes(cluster).await;
    let members = nodes.iter().filter(|node| node["raft"].as_str().unwrap() != "none");
    members.filter_map(|node| node["id"].as_u64()).collect()
}

/// Waits until a newcomer votes and serves.
async fn votes(cluster: &Cluster, newcomer: u64) {
    until("a newcomer that votes", async || {
        let nodes = nodes(cluster).await;
        let found = nodes.iter().find(|node| node["id"] == newcomer).cloned().unwrap_or_default();
        let votes = ["leader", "follower"].contains(&found["raft"].as_str().unwrap_or_default());
        if votes && found["state"] == "up" { Ok(()) } else { Err(found.to_string()) }
    })
    .await;
}

async fn histories(lab: &Lab) -> BTreeMap<Dpid, Vec<Value>> {
    let mut all = BTreeMap::new();
    for dpid in lab.switches.iter().map(VirtualSwitch::dpid) {
        let history = expect(&lab.cluster, &format!("switch history {dpid}"), DONE).await.json;
        all.insert(dpid, items(&history["changes"]).cloned().collect());
    }
    all
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn a_cluster_grows_from_one_node_to_five_and_shrinks_to_three_and_forgets_nothing() {
        let options = Options { nodes: 1, joiners: 4, ..long_leases() };
        let mut lab = start_with(6, options).await;
        lab.set_rate(50);
        for (newcomer, member) in [(2, 1), (3, 2), (4, 3), (5, 1)] {
            lab.cluster.run_joining(newcomer, member, None).unwrap();
            votes(&lab.cluster, newcomer).await;
            lab.settled().await.unwrap();
            // Each newcomer is given a switch, so that the history passes through all of them.
            place(&lab, &lab.switches[newcomer as usize - 2], newcomer).await;
        }
        let grown = histories(&lab).await;
        for leaver in [1, 2] {
            let node = leaver.to_string();
            expect(&lab.cluster, &format!("node remove {node}"), REFUSED).await;
            expect(&lab.cluster, &format!("node drain {leaver} --timeout 30s"), DONE).await;
            expect(&lab.cluster, &format!("node remove {node}"), DONE).await;
            lab.cluster.forget(leaver).unwrap();
            lab.cluster.kill(leaver).await.unwrap();
        }
        lab.answers(50).await.unwrap();
        nothing_lost(&lab).await;
        assert_eq!(members(&lab.cluster).await, [3, 4, 5]);
        lab.cluster.healthy().await.unwrap();
        lab.settled().await.unwrap();
        let shrunk = histories(&lab).await;
        for (dpid, changes) in &grown {
            let now = &shrunk[dpid];
            assert_eq!(now[..changes.len()], changes[..], "{dpid:?}: what was is still told");
        }
        same_digest(&lab.cluster).await;
    }
}
