//! Leases while the timing changes.

use super::harness::{Cluster, numbered, until, wait};
use migration::NodeId;
use state::{Command, LeaseTiming, Op};
use std::time::Duration;

/// The follower is cut off with a long lease. Its leader resigns, and the next one shortens the timing.
#[tokio::test(flavor = "multi_thread")]
async fn a_long_lease_ends_before_its_node_is_found_dead_though_the_timing_shrinks() {
    let cluster = Cluster::tuned(3, |it| it.shrink_after = Duration::from_millis(600)).await;
    let (first, cut_off) = (cluster.leader().await, cluster.follower().await);
    let long = LeaseTiming { version: 1, lease_ms: 4_800, detect_ms: 6_000 };
    cluster.node(first).propose(Command { op: Op::Retime(long), ..numbered(0) }).await.unwrap();
    let lease = cluster.node(cut_off).lease();
    until("a long lease", || lease.remaining() > Duration::from_secs(3)).await;
    cluster.isolate(cut_off, true);
    let others = || cluster.nodes.keys().copied().filter(|&node| node != cut_off);
    // Only the node that has the newest entry is chosen.
    cluster.node(first).propose(numbered(7)).await.unwrap();
    cluster.node(first).resign().await;

    let finds_dead = |&node: &u64| !cluster.node(node).deny_leases(&[NodeId(cut_off)]).is_empty();
    let leader = wait("detection", || others().find(finds_dead)).await;
    assert!(!lease.is_valid(), "{:?} are left", lease.remaining());
    let timing = || cluster.node(leader).read(|state| state.timing());
    until("the short timing", || timing().detect_ms < long.detect_ms).await;
}
