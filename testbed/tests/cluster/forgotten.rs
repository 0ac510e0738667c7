//! A switch that is taken out of service for good.

use super::common::*;

const FORGET: &str = "switch forget 0000000000000002 --reason sold";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_switch_that_is_gone_is_missed_until_it_is_forgotten() {
    let mut lab = start(2).await;
    assert!(expect(&lab.cluster, FORGET, REFUSED).await.to_string().contains("has a session"));
    let gone = lab.switches.pop().unwrap();
    let dpid = gone.dpid();
    let token = lab.cluster.switch(dpid).await.unwrap().token;
    drop(gone);
    lab.cluster.wait_for_switch(dpid, "gone", LONG, |it| it.connected.is_empty()).await.unwrap();
    expect(&lab.cluster, FORGET, DONE).await;
    expect(&lab.cluster, FORGET, NOT_FOUND).await;
    let status = lab.cluster.baton(&["status"]).await.unwrap();
    assert_eq!(status.json["verdict"], "healthy", "{status}");

    lab.add_switch(|switch| switch);
    lab.settled().await.unwrap();
    let seen = lab.cluster.switch(dpid).await.unwrap();
    assert!(seen.token > token, "{seen:?} after token {token}");
}
