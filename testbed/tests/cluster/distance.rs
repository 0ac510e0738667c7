//! Nodes that are far apart, or have slow disks.

use super::common::*;
use serde_json::Value;
use testbed::faults::chaos::{Conditions, Sites, Span};
use worlds::seeded::Seeded;

fn set(cluster: &Cluster, round_trip_ms: u64, sync_ms: u64) {
    let (round_trip_ms, sync_ms) = (Span(round_trip_ms, round_trip_ms), Span(sync_ms, sync_ms));
    let conditions = Conditions { round_trip_ms, sync_ms };
    Sites::draw(3, conditions, &mut Seeded::new(1)).apply(cluster).unwrap();
}

/// Founds a cluster under these conditions.
async fn found(extra: &str, round_trip_ms: u64, sync_ms: u64) -> Cluster {
    found_with(Options { extra: extra.to_owned(), ..Options::default() }, round_trip_ms, sync_ms)
        .await
}

async fn found_with(options: Options, round_trip_ms: u64, sync_ms: u64) -> Cluster {
    let mut cluster = Cluster::prepare(Options { proxied: true, ..options }).await.unwrap();
    cluster.allow_slow_disks().await.unwrap();
    set(&cluster, round_trip_ms, sync_ms);
    cluster.run_all().unwrap();
    cluster
}

/// Like [`until_status`], with time for many slow commits.
async fn until_slow(cluster: &Cluster, what: &str, wanted: impl Fn(&Value) -> bool) -> Value {
    let polled = wait_until(what, 4 * LONG, async || {
        let call = cluster.baton(&["status"]).await?;
        ensure(wanted(&call.json), format_args!("{call}")).map(|()| call.json)
    });
    polled.await.unwrap()
}

fn is_healthy(status: &Value) -> bool {
    status["verdict"] == "healthy" && has_newest_level(status)
}

fn longest(status: &Value, field: &str) -> u64 {
    items(&status["timing"]["nodes"]).filter_map(|it| it[field].as_u64()).max().unwrap_or(0)
}

fn lease_ms(status: &Value) -> u64 {
    status["timing"]["lease_ms"].as_u64().unwrap_or(0)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn distant_nodes_with_slow_disks_become_healthy_and_show_why_their_timing_is_long() {
    let cluster = found("", 120, 120).await;
    let is_adapted = |status: &Value| is_healthy(status) && lease_ms(status) > 320;
    let status = until_slow(&cluster, "health", is_adapted).await;
    assert!(longest(&status, "sync_us") >= 120_000, "{status}");
    let is_far = |status: &Value| longest(status, "round_trip_us") >= 84_000;
    until_status(&cluster, "round trips", is_far).await;
    let doctor = cluster.baton(&["doctor"]).await.unwrap().json;
    assert!(lease_ms(&doctor) > 320 && longest(&doctor, "sync_us") >= 120_000, "{doctor}");
    assert!(cluster.metric(1, "baton_timing_sync_seconds").await.unwrap() >= 0.12);
    expect(&cluster, "node cordon 2", DONE).await;
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn with_pre_copy_packet_ins_wait_for_no_commit_and_for_no_state() {
        let baton = Some(beside_this_executable("troubled").unwrap());
        let cluster = found_with(Options { baton, ..Options::default() }, 40, 100).await;
        until_slow(&cluster, "health", is_healthy).await;
        let mut lab = Lab::new(cluster);
        lab.add_switch(|switch| switch);
        lab.settled().await.unwrap();
        expect(&lab.cluster, "app set troubled blocks 50", DONE).await;
        until_json(&lab.cluster, "app state troubled s1", "10 MB", |it| it["keys"] == 50).await;
        lab.set_rate(200);
        let mut medians = Vec::new();
        for protocol in ["erc", "erc-precopy"] {
            let mut windows = Vec::new();
            for _ in 0..5 {
                let line = format!("migrate s1 --auto=1 --protocol {protocol}");
                let moved = expect(&lab.cluster, &line, DONE).await.json;
                windows.push(moved["phases"]["window_us"].as_u64().unwrap());
            }
            windows.sort_unstable();
            println!("{protocol}: windows of {windows:?} us");
            medians.push(windows[2]);
        }
        assert!(2 * medians[1] < medians[0], "{medians:?}");
        once_and_in_order(&lab).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn the_longest_round_trips_and_syncs_allow_a_migration_and_an_election() {
        let cluster = found("", 300, 500).await;
        until_slow(&cluster, "health", is_healthy).await;
        let mut lab = Lab::new(cluster);
        lab.add_switch(|switch| switch);
        lab.settled().await.unwrap();
        lab.set_rate(50);
        let (switch, cluster) = (&lab.switches[0], &lab.cluster);
        let leader = until_slow(cluster, "health", is_healthy).await["leader"].as_u64().unwrap();
        let owner = lab.owner(switch).await.unwrap();
        let target = if owner == leader { lab.another(leader) } else { leader };
        expect(cluster, &format!("migrate {} --to {target}", switch.dpid()), DONE).await;
        exactly_once(&lab).await;
        lab.cluster.kill(leader).await.unwrap();
        let has_failed_over = |status: &Value| {
            let is_down =
                items(&status["nodes"]).any(|it| it["id"] == leader && it["state"] == "down");
            is_down && status["verdict"] == "degraded"
        };
        until_slow(&lab.cluster, "another leader", has_failed_over).await;
        master_but(&lab.switches[0], leader).await;
    }
}
