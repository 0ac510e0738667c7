//! Crashes with copies at the standbys, and moves that commit before their cut.

use super::common::*;
use openflow::Role;
use serde_json::Value;
use testbed::harness::switches::{Moment, What};
use vswitch::Quirks;

const RATE: u64 = 300;

async fn until_in_force(lab: &Lab, mode: &str) -> Value {
    let holds = |it: &Value| it["delivery"]["in_force"] == mode && items(&it["seats"]).count() == 3;
    until_json(&lab.cluster, "switch show s1", mode, holds).await
}

/// Returns the node that was killed, and its successor.
async fn kill_the_owner(lab: &mut Lab) -> (u64, u64) {
    lab.set_rate(RATE);
    lab.answers(100).await.unwrap();
    let owner = lab.owner(&lab.switches[0]).await.unwrap();
    lab.cluster.kill(owner).await.unwrap();
    let successor = master_but(&lab.switches[0], owner).await;
    lab.answers(100).await.unwrap();
    (owner, successor)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn a_killed_owner_loses_and_repeats_nothing_with_bundles_and_returns_as_a_standby() {
    let mut lab = start_with(1, Options::default()).await;
    until_in_force(&lab, "exactly-once").await;
    let (killed, successor) = kill_the_owner(&mut lab).await;
    let report = once_and_in_order(&lab).await;
    assert!(report.stray == 0 && report.longest_gap_us < 5_000_000, "{report:?}");
    let delivery = &expect(&lab.cluster, "switch show s1", DONE).await.json["delivery"];
    assert!(delivery["replayed"].as_u64() > Some(0) && delivery["gaps"] == 0, "{delivery}");
    expect(&lab.cluster, "switch set s1 --delivery Exactly-Once", DONE).await;

    lab.cluster.run(killed).unwrap();
    lab.cluster.healthy().await.unwrap();
    lab.settled().await.unwrap();
    assert_eq!(lab.owner(&lab.switches[0]).await.unwrap(), successor, "it takes nothing back");
    assert_eq!(lab.switches[0].role(killed), Some(Role::Slave));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn an_owner_that_returns_in_a_new_session_replays_what_its_standbys_hold() {
    // Long leases keep the owner from being replaced when the log goes on.
    let lab = start_with(1, Options { proxied: true, ..long_leases() }).await;
    let switch = &lab.switches[0];
    for (delivery, most_repeats) in [("at-least-once", 32), ("exactly-once", 0)] {
        expect(&lab.cluster, &format!("cluster set --delivery {delivery}"), DONE).await;
        until_in_force(&lab, delivery).await;
        switch.record_all();
        lab.set_rate(RATE);
        lab.answers(50).await.unwrap();
        let owner = lab.owner(switch).await.unwrap();

        lab.cluster.ids().for_each(|node| lab.cluster.isolate(node).unwrap());
        // Only the standbys get these packet-ins.
        switch.mute(owner, true);
        (0..50).for_each(|_| switch.raise());
        let cut_at = switch.now();
        switch.cut(owner);
        until("the owner's new session", async || {
            let asks = |moment: &Moment| moment.by == owner && matches!(moment.what, What::Role(_));
            let moments = switch.moments();
            ensure(
                moments.iter().any(|moment| moment.at > cut_at && asks(moment)),
                "no role request",
            )
        })
        .await;
        lab.cluster.heal();

        lab.answers(200).await.unwrap();
        let report = lab.report(LONG).await;
        assert_eq!((report.lost, report.reordered), (0, 0), "{delivery}: {report:?}");
        assert!(report.twice <= most_repeats, "{delivery}: {report:?}");
        assert_eq!(switch.master(), Some(owner), "another node has replayed");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn copies_without_a_position_are_answered_once_the_ports_are_probed() {
    let lab = start_with(1, Options { proxied: true, ..long_leases() }).await;
    let switch = &lab.switches[0];
    until_in_force(&lab, "exactly-once").await;
    let owner = lab.owner(switch).await.unwrap();
    switch.record_all();
    lab.cluster.ids().for_each(|node| lab.cluster.isolate(node).unwrap());
    lab.cluster.ids().for_each(|node| switch.cut(node));
    until("the owner's new session", async || {
        let log = std::fs::read_to_string(lab.cluster.log(owner)).unwrap();
        ensure(log.matches("session up").count() > 1, "its handshake is not over")
    })
    .await;
    (0..50).for_each(|_| switch.raise());
    lab.cluster.heal();
    let report = lab.report(LONG).await;
    assert!(report.lost == 0 && report.answered >= 50, "{report:?}");
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn a_switch_without_bundles_gets_at_least_once_and_says_why() {
        let mut lab = start_with(1, Options::default()).await;
        lab.switches[0].set_quirks(Quirks { has_no_bundles: true, ..Quirks::default() });
        lab.cluster.ids().for_each(|node| lab.switches[0].cut(node));
        let shown = until_in_force(&lab, "at-least-once").await;
        assert!(shown["delivery"]["why"].as_str().unwrap().contains("bundle"), "{shown}");
        kill_the_owner(&mut lab).await;
        let report = lab.report(LONG).await;
        assert!(report.lost == 0 && report.twice <= 32, "{report:?}");
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn a_drain_takes_the_cluster_s_protocol() {
        let lab = start(1).await;
        lab.set_rate(RATE);
        expect(&lab.cluster, "cluster set --protocol naive", 2).await;
        expect(&lab.cluster, "switch set s9 --delivery exactly-once", 3).await;
        expect(&lab.cluster, "cluster set --protocol erc-precopy --delivery exactly-once", DONE)
            .await;
        expect(&lab.cluster, "cluster set --protocol erc --dry-run", DONE).await;
        let owner = until_in_force(&lab, "exactly-once").await["switch"]["owner"].clone();
        expect(&lab.cluster, &format!("node drain {owner}"), DONE).await;
        let listed = expect(&lab.cluster, "migration list", DONE).await.json;
        assert_eq!(listed["migrations"][0]["protocol"], "erc-precopy", "{listed}");
        expect(&lab.cluster, "cluster set --delivery best-effort", DONE).await;
        until("the cursor to go", async || {
            let cursors = |it: &vswitch::Switch| {
                it.flows().iter().filter(|it| it.cookie >> 48 == 0xba03).count()
            };
            ensure(lab.switches[0].look(cursors) == 0, "it is there")
        })
        .await;
        once_and_in_order(&lab).await;
    }
}
