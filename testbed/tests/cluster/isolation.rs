use super::common::*;
use openflow::Role;
use std::time::Duration;

/// `timing.lease_ms` by default.
const LEASE: Duration = Duration::from_millis(320);
/// For a process to be scheduled, and its last bytes to arrive, on a busy machine.
const SLACK: Duration = Duration::from_millis(400);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: judges timing"]
async fn an_isolated_owner_falls_silent_within_its_lease_and_takes_nothing_back() {
    admit_alone().await;
    let lab = start_with(1, Options { proxied: true, ..Options::default() }).await;
    let switch = &lab.switches[0];
    let owner = lab.owner(switch).await.unwrap();
    switch.set_rate(500);
    switch.answers(250).await.unwrap();
    let before = (switch.look(|s| s.generation()).unwrap(), switch.counters(owner));

    let cut_at = switch.now();
    lab.cluster.isolate(owner).unwrap();
    let successor = master_but(switch, owner).await;
    let first_seen = switch.now();
    switch.answers(500).await.unwrap();
    let last_write = switch.counters(owner).last_write.unwrap();
    assert!(last_write <= cut_at + LEASE + SLACK, "wrote {:?} after the cut", last_write - cut_at);
    assert!(last_write < first_seen, "two writers");
    assert_eq!(switch.role(owner), Some(Role::Slave), "and it is still connected");

    // Its view is old, and it must not act on it: neither now nor when the partition ends.
    let asked = lab.cluster.switches_at(successor).await.unwrap();
    assert_eq!(asked[0].owner, Some(successor));
    lab.cluster.heal();
    let knows =
        |seen: &[SwitchState]| seen.first().is_some_and(|seen| seen.owner == Some(successor));
    until("the old owner to learn the new one", async || {
        let seen = lab.cluster.switches_at(owner).await?;
        ensure(knows(&seen), &seen)
    })
    .await;
    lab.settled().await.unwrap();
    switch.answers(500).await.unwrap();
    assert_eq!(lab.owner(switch).await.unwrap(), successor);
    let after = switch.counters(owner);
    assert_eq!(after.masters, before.1.masters, "it claimed the switch again");
    assert_eq!(after.last_write, Some(last_write));
    assert!(switch.look(|s| s.generation()).unwrap() > before.0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_frozen_owner_that_wakes_up_writes_nothing() {
    let mut lab = start_with(1, Options::default()).await;
    let owner = lab.owner(&lab.switches[0]).await.unwrap();
    lab.switches[0].set_rate(500);
    lab.switches[0].answers(250).await.unwrap();
    lab.cluster.pause(owner).unwrap();
    let successor = master_but(&lab.switches[0], owner).await;
    lab.switches[0].answers(250).await.unwrap();
    let asleep = lab.switches[0].counters(owner);
    lab.cluster.resume(owner).unwrap();
    lab.cluster.healthy().await.unwrap();
    lab.settled().await.unwrap();
    let awake = lab.switches[0].counters(owner);
    assert_eq!((awake.last_write, awake.masters), (asleep.last_write, asleep.masters));
    assert_eq!(lab.owner(&lab.switches[0]).await.unwrap(), successor);
}
