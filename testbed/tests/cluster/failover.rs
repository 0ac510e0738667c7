//! Another node takes over when an owner dies, stops or loses its switch.

use super::common::*;
use openflow::{Dpid, Role};
use std::collections::BTreeMap;
use std::time::Duration;
use testbed::harness::proxy::Mode;

#[tokio::test(flavor = "multi_thread")]
async fn another_node_answers_after_the_owner_is_killed_and_the_owner_comes_back_as_standby() {
    let mut lab = start_with(2, Options::default()).await;
    let [switch, other] = &lab.switches[..] else { unreachable!("two switches were started") };
    let owner = lab.owner(switch).await.unwrap();
    lab.set_rate(500);
    switch.answers(500).await.unwrap();

    lab.cluster.kill(owner).await.unwrap();
    let successor = master_but(switch, owner).await;
    until("the new owner's first answer", async || {
        ensure(switch.counters(successor).answers > 0, "none")
    })
    .await;
    switch.answers(500).await.unwrap();
    other.answers(500).await.unwrap();
    lab.agrees().await.unwrap();
    assert_eq!(lab.owner(switch).await.unwrap(), successor);

    // docs/delivery.md: the default "loses none, and answers at most 32 twice".
    switch.settle(LONG).await.unwrap();
    let report = VirtualSwitch::verdict([switch]);
    assert!(report.lost == 0 && report.twice <= 32 && report.stray == 0, "{report:?}");
    assert!(report.longest_gap_us < 5_000_000, "{report:?}");

    lab.cluster.run(owner).unwrap();
    lab.cluster.healthy().await.unwrap();
    lab.settled().await.unwrap();
    assert_eq!(lab.owner(switch).await.unwrap(), successor, "a node that comes back takes nothing");
    assert_eq!(switch.role(owner), Some(Role::Slave));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_newcomer_that_takes_a_switch_over_answers_all_that_it_is_sent() {
    let mut lab = start_with(1, Options::default()).await;
    let leader = lab.cluster.leader().await.unwrap();
    let owner = lab.another(leader);
    place(&lab, &lab.switches[0], owner).await;
    let newcomer = lab.cluster.ids().find(|id| ![leader, owner].contains(id)).unwrap();
    let Lab { switches, cluster, .. } = &mut lab;
    let switch = &switches[0];
    let connected = async |cluster: &Cluster, wanted: bool| {
        let is = |seen: &SwitchState| seen.connected.contains(&newcomer) == wanted;
        cluster.wait_for_switch(switch.dpid(), "the newcomer", LONG, is).await.unwrap();
    };
    switch.set_rate(200);
    switch.answers(100).await.unwrap();
    let cordoned = cluster.baton(&["node", "cordon", &leader.to_string()]).await.unwrap();
    cordoned.done().unwrap();
    cluster.kill(newcomer).await.unwrap();
    connected(cluster, false).await;
    cluster.run(newcomer).unwrap();
    connected(cluster, true).await;

    cluster.kill(owner).await.unwrap();
    assert_eq!(master_but(switch, owner).await, newcomer);
    switch.answers(100).await.unwrap();
    switch.quiesce(Duration::from_secs(1)).await;
    let ledger = switch.ledger();
    let sent = |(_, recipients): &(u64, Recipients)| recipients.numbers().contains(&newcomer);
    assert_eq!(ledger.unanswered().filter(sent).count(), 0, "{}", switch.missing());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn two_nodes_that_fall_silent_together_make_one_change_of_each_switch() {
    lose_two_nodes(|cluster, node| cluster.pause(node), 1).await;
}

/// docs/failover.md: the switches of a process that ends move "at once". Two processes close their ports one after the other.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn two_nodes_that_are_killed_together_make_at_most_one_change_each() {
    lose_two_nodes(|cluster, node| cluster.kill_at_once(node), 2).await;
}

async fn lose_two_nodes(strike: fn(&mut Cluster, u64) -> Result<(), Failure>, most_changes: usize) {
    let mut lab = start_with(8, Options { nodes: 5, ..Default::default() }).await;
    let leader = lab.cluster.leader().await.unwrap();
    let before = owners(&lab).await;
    let victims: Vec<u64> = lab.cluster.ids().filter(|&id| id != leader).take(2).collect();
    let orphaned = |dpid: &Dpid| victims.contains(&before[dpid].0);
    assert!(before.keys().any(orphaned), "switches are spread over all nodes: {before:?}");

    for &victim in &victims {
        strike(&mut lab.cluster, victim).unwrap();
    }
    for switch in &lab.switches {
        let is_live = || switch.master().is_some_and(|master| !victims.contains(&master));
        until("a live master", async || ensure(is_live(), switch.master())).await;
    }
    for &victim in &victims {
        lab.cluster.kill(victim).await.unwrap();
    }
    lab.agrees().await.unwrap();
    for (dpid, (owner, changes)) in owners(&lab).await {
        let expected = if orphaned(&dpid) { 1..=most_changes } else { 0..=0 };
        let changes = changes - before[&dpid].1;
        assert!(expected.contains(&changes), "{dpid} has changed hands {changes} times");
        assert!(!victims.contains(&owner) && (orphaned(&dpid) || owner == before[&dpid].0));
    }
}

/// Returns each switch's owner, and how often that has changed.
async fn owners(lab: &Lab) -> BTreeMap<Dpid, (u64, usize)> {
    let mut owners = BTreeMap::new();
    for SwitchState { dpid, owner, .. } in lab.cluster.switches().await.unwrap() {
        let reported = lab.cluster.baton(&["switch", "history", &dpid.to_string()]).await.unwrap();
        let changes = reported.done().unwrap()["changes"].as_array().unwrap().len();
        owners.insert(dpid, (owner.unwrap(), changes));
    }
    owners
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_node_that_is_asked_to_stop_leaves_its_switches_to_others() {
    let mut lab = start_with(1, Options::default()).await;
    let owner = lab.owner(&lab.switches[0]).await.unwrap();
    lab.switches[0].set_rate(500);
    lab.switches[0].answers(250).await.unwrap();
    lab.cluster.stop(owner).await.unwrap();
    master_but(&lab.switches[0], owner).await;
    lab.switches[0].answers(250).await.unwrap();
    lab.agrees().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_switch_that_restarts_is_claimed_and_programmed_again() {
    let lab = start_with(1, Options::default()).await;
    let switch = &lab.switches[0];
    switch.set_rate(500);
    switch.answers(250).await.unwrap();
    switch.restart();
    let has_flow = || switch.look(|it| it.flows().iter().any(|flow| flow.is_table_miss()));
    until("a table-miss flow again", async || ensure(has_flow(), "no flow")).await;
    switch.answers(250).await.unwrap();
    lab.agrees().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn an_owner_probes_the_ports_of_a_switch_that_restarts_anew() {
    let lab = start_with(1, Options { nodes: 1, ..long_leases() }).await;
    let switch = &lab.switches[0];
    switch.set_rate(500);
    switch.answers(250).await.unwrap();
    let restarted_at = switch.now();
    switch.restart();
    let took_us = switch.recovery_us(restarted_at).await.unwrap();
    assert!(took_us >= 500_000, "{took_us}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_switch_that_its_owner_cannot_reach_any_more_moves_to_a_node_that_can() {
    let lab = Lab::start_proxied(start_cluster(Options::default()).await, 1).await.unwrap();
    let switch = &lab.switches[0];
    let owner = lab.owner(switch).await.unwrap();
    switch.set_rate(500);
    switch.answers(250).await.unwrap();

    lab.links[0][owner as usize - 1].set(Mode::Cut);
    master_but(switch, owner).await;
    switch.answers(250).await.unwrap();
    lab.agrees().await.unwrap();

    lab.links[0][owner as usize - 1].set(Mode::Forward);
    let successor = lab.owner(switch).await.unwrap();
    lab.settled().await.unwrap();
    assert_eq!(lab.owner(switch).await.unwrap(), successor, "a way that comes back moves nothing");
}
