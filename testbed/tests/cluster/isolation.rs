use super::common::*;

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
