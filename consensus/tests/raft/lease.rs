//! A node's lease ends before a new leader may declare the node dead. Otherwise a switch could have two owners at once:
//! the old one, which still writes to it, and the one that the leader assigned.

use crate::harness::{Cluster, has, numbered, slow_down, until, wait};
use consensus::{Lease, Status};
use migration::NodeId;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

#[tokio::test(flavor = "multi_thread")]
async fn every_node_of_a_healthy_cluster_holds_a_lease() {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let longest = cluster.config(leader).timing.lease;
    assert!(cluster.leases().iter().all(|lease| lease.remaining() <= longest));
    let contact = cluster.node(leader).status().contact;
    assert_eq!(contact.len(), 2);
    assert!(!contact.contains_key(&NodeId(leader)));
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lone_node_always_holds_its_lease_while_it_leads() {
    let mut cluster = Cluster::start(1).await;
    let lease = cluster.node(1).lease();
    until("lease", || lease.is_valid()).await;
    assert!(lease.remaining() > Duration::from_secs(3_600));
    cluster.stop(1).await;
    assert!(!lease.is_valid());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_isolated_leader_loses_its_lease_before_its_successor_may_declare_it_dead() {
    let mut cluster = Cluster::start(3).await;
    let old = cluster.leader().await;
    let timing = cluster.config(old).timing;
    let lease = cluster.node(old).lease();
    cluster.isolate(old, true);
    let expired = expire_within(std::slice::from_ref(&lease), timing.lease).await;

    let new = cluster.leader_except(old).await;
    let contact = cluster.node(new).status().contact[&NodeId(old)];
    assert!(contact <= cluster.node(new).status().leader_for.unwrap(), "counted from before");
    let silence_of_old = || {
        let Status { silence, leader_for, .. } = cluster.node(new).status();
        silence.get(&NodeId(old)).copied().zip(leader_for)
    };
    let (silence, led_for) =
        wait("detection", || silence_of_old().filter(|(age, _)| *age > timing.detection())).await;
    let detected = Instant::now() - (silence - timing.detection());
    let after = detected.saturating_duration_since(expired);
    assert!(after >= timing.margin, "detected {after:?} after");
    assert!(
        silence > led_for,
        "{silence:?}, though both knew since when the old leader was silent"
    );
    assert!(!lease.is_valid(), "an isolated node got its lease back");
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_majority_nobody_keeps_a_lease_and_with_one_all_get_it_back() {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let timing = cluster.config(leader).timing;
    let leases = cluster.leases();
    for id in 1..=3 {
        cluster.isolate(id, true);
    }
    expire_within(&leases, timing.lease).await;

    for id in 1..=3 {
        cluster.isolate(id, false);
    }
    until("leases", || leases.iter().all(Lease::is_valid)).await;
    cluster.stop_all().await;
}

/// A leader that keeps one follower of four must renew nothing, though that follower keeps asking.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_in_the_minority_renews_nothing_for_its_follower() {
    let mut cluster = Cluster::start(5).await;
    let leader = cluster.leader().await;
    let timing = cluster.config(leader).timing;
    let follower = cluster.follower().await;
    let leases = [leader, follower].map(|id| cluster.node(id).lease());
    for id in (1..=5).filter(|id| ![leader, follower].contains(id)) {
        cluster.isolate(id, true);
    }
    expire_within(&leases, timing.lease).await;

    let expired = Instant::now();
    until("request a whole lease later", || {
        assert!(!leases.iter().any(Lease::is_valid));
        expired.elapsed() > timing.lease + cluster.node(leader).status().contact[&NodeId(follower)]
    })
    .await;
    cluster.stop_all().await;
}

/// A node that was away must not act on what it knew before it went.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_lease_comes_back_only_with_what_was_decided_meanwhile() {
    let mut cluster = Cluster::start(3).await;
    let away = cluster.follower().await;
    let lease = cluster.node(away).lease();
    for round in 0..5 {
        cluster.isolate(away, true);
        until("expiry", || !lease.is_valid()).await;
        let leader = cluster.leader_except(away).await;
        cluster.node(leader).propose(numbered(100 + round)).await.unwrap();
        cluster.isolate(away, false);
        until("lease", || lease.is_valid()).await;
        assert!(has(cluster.node(away), 100 + round), "round {round}");
    }
    cluster.stop_all().await;
}

async fn write_heavily() {
    // Unoptimised writers saturate the runtime, so the timeouts are scaled a second time.
    let mut cluster = Cluster::tuned(3, slow_down).await;
    let (leader, leases) = (cluster.leader().await, cluster.leases());
    // The writing outlasts every lease that was granted before it.
    let end = Instant::now() + cluster.config(leader).timing.detection();
    let writers = (0..64).map(|writer| {
        let node = cluster.node(leader).clone();
        tokio::spawn(async move {
            for n in (0..).take_while(|&n| n < 20 || Instant::now() < end) {
                node.propose(numbered(1_000 + writer * 100 + n % 20)).await.unwrap();
            }
        })
    });
    let writers: Vec<_> = writers.collect();
    let status = || [1, 2, 3].map(|id| cluster.node(id).status());
    until("end of the writing", || {
        assert!(leases.iter().all(Lease::is_valid), "{:?}", status());
        writers.iter().all(JoinHandle::is_finished)
    })
    .await;
    for writer in writers {
        writer.await.unwrap();
    }
    assert_eq!(cluster.leader().await, leader, "no election");
    cluster.stop_all().await;
}

/// Waits until `leases` have expired, and returns when they did. It checks their own deadlines against `limit`, so
/// the result does not depend on when this task runs.
async fn expire_within(leases: &[Lease], limit: Duration) -> Instant {
    let start = Instant::now();
    let mut end = start;
    until("expiry", || {
        let (now, left) = (Instant::now(), leases.iter().map(Lease::remaining).max().unwrap());
        if !left.is_zero() {
            end = end.max(now + left);
        }
        assert!(end - start <= limit, "{:?}", end - start);
        left.is_zero()
    })
    .await;
    end
}

mod timed {
    use super::*;

    #[test]
    #[ignore = "test-all: judges timing"]
    fn heavy_writing_interrupts_no_lease() {
        // A busy runtime normally polls its sockets after every 61 tasks, and a renewal would wait for that at each proxy.
        let runtime =
            tokio::runtime::Builder::new_multi_thread().event_interval(1).enable_all().build();
        runtime.unwrap().block_on(write_heavily());
    }
}
