//! Hand-overs that others than the nodes interrupt: the switch, its connections, and controllers that are none of ours.
//!
//! A muted candidate never receives its own marker, so the hand-over stays committed until the test unmutes it. A muted source
//! prevents the commit.

use super::common::*;
use openflow::Role;
use testbed::harness::switches::Barriers;

/// Waits until a migration is in one of these states.
async fn until_state(lab: &Lab, id: u64, states: &[&str]) -> Migrated {
    until(&format!("migration {id} to be {states:?}"), async || {
        let seen = lab.cluster.migration_at(1, id).await?;
        if states.contains(&seen.state.as_str()) { Ok(seen) } else { Err(format!("{seen:?}")) }
    })
    .await
}

/// Opens a migration whose commit is in the log, and whose winner waits for its marker; returns it and the winner.
async fn committed(lab: &Lab, switch: &VirtualSwitch) -> (Migrated, u64) {
    let winner = lab.another(lab.owner(switch).await.unwrap());
    switch.mute(winner, true);
    let how = ["--to", &winner.to_string()];
    let open = lab.cluster.open_migration_at(1, switch.dpid(), &how).await.unwrap();
    (until_state(lab, open.id, &["committed"]).await, winner)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn another_controller_that_takes_the_switch_before_the_end_has_it_for_a_moment_only() {
    let lab = start(1).await;
    let switch = &lab.switches[0];
    let (migration, winner) = committed(&lab, switch).await;
    switch.connect_foreign_master();
    assert_eq!(switch.master(), Some(u64::MAX));
    switch.set_rate(200);
    switch.mute(winner, false);
    switch.answers(20).await.unwrap();
    assert_eq!(until_state(&lab, migration.id, &["done"]).await.winner, Some(winner));
    lab.agrees().await.unwrap();
    switch.settle(LONG).await.unwrap();
    assert_eq!(switch.tally().twice, 0, "{:?}", switch.tally());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_migration_ends_when_its_switch_leaves_for_good_and_so_does_the_drain_that_asked_for_it()
{
    let mut lab = start(1).await;
    let switch = lab.switches.remove(0);
    let owner = lab.owner(&switch).await.unwrap();
    for other in lab.cluster.ids().filter(|node| *node != owner) {
        switch.mute(other, true);
    }
    let drain = ["node", "drain", &owner.to_string(), "--no-wait"];
    lab.cluster.call(&drain).await.unwrap();
    let id = 1;
    until_state(&lab, id, &["committed"]).await;
    drop(switch);
    until_state(&lab, id, &["aborted"]).await;
    let show = format!("node show {owner}");
    until_json(&lab.cluster, &show, "the end", |it| it["node"]["drain"]["state"] == "done").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_barrier_that_is_refused_delays_nothing_and_doubles_nothing() {
    let lab = start(1).await;
    let switch = &lab.switches[0];
    switch.set_barriers(Barriers::Refused);
    switch.set_rate(300);
    for _ in 0..4 {
        switch.answers(50).await.unwrap();
        let target = lab.another(lab.owner(switch).await.unwrap());
        let moved = lab.cluster.migrate(switch.dpid(), target).await.unwrap();
        let phases = moved.phases.unwrap();
        assert!(phases.total_us < WAITS_US, "it waited for the source: {phases:?}");
    }
    switch.answers(50).await.unwrap();
    exactly_once(&lab).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_barrier_that_is_answered_late_doubles_nothing() {
    let lab = start(1).await;
    let switch = &lab.switches[0];
    let source = lab.owner(switch).await.unwrap();
    let winner = lab.another(source);
    switch.set_rate(300);
    switch.answers(50).await.unwrap();
    switch.set_barriers(Barriers::Late);
    let how = ["--to", &winner.to_string()];
    let open = lab.cluster.open_migration_at(1, switch.dpid(), &how).await.unwrap();
    let committed = switch.now();
    // The winner must keep waiting beyond its reminder timeout.
    until("the winner's reminder timeout", async || {
        assert_eq!(switch.role(winner).filter(|role| *role == Role::Master), None, "too early");
        let waited = switch.now() - committed;
        ensure(waited.as_micros() > u128::from(WAITS_US) + 500_000, waited)
    })
    .await;
    switch.set_barriers(Barriers::Answered);
    assert_eq!(until_state(&lab, open.id, &["done"]).await.winner, Some(winner));
    switch.answers(50).await.unwrap();
    exactly_once(&lab).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn what_a_candidate_received_while_the_source_had_no_session_is_answered() {
    let lab = start(1).await;
    let switch = &lab.switches[0];
    let source = lab.owner(switch).await.unwrap();
    let target = lab.another(source);
    switch.mute(source, true);
    let how = ["--to", &target.to_string()];
    let open = lab.cluster.open_migration_at(1, switch.dpid(), &how).await.unwrap();
    until("the candidate", async || ensure(switch.role(target) == Some(Role::Equal), "absent"))
        .await;
    switch.set_rate(500);
    until("unanswered packet-ins", async || ensure(switch.waiting() >= 50, switch.tally())).await;
    switch.cut(source);
    until_state(&lab, open.id, &["done", "aborted"]).await;
    switch.answers(100).await.unwrap();
    switch.settle(LONG).await.unwrap();
}

/// How long a winner waits before it reminds its source.
const WAITS_US: u64 = 5_000_000;
