use super::common::*;
use std::collections::BTreeMap;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn after_a_cold_restart_of_all_every_switch_has_its_owner_and_no_older_token() {
    let mut lab = start(4).await;
    let moved = lab.switches[0].dpid();
    let target = lab.another(lab.owner(&lab.switches[0]).await.unwrap());
    lab.cluster.migrate(moved, target).await.unwrap();
    let before = seen(&lab).await;
    assert_eq!(before[&moved].0, Some(target));

    lab.cluster.kill_all().await.unwrap();
    lab.cluster.run_all().unwrap();
    lab.cluster.healthy().await.unwrap();
    lab.settled().await.unwrap();
    let after = seen(&lab).await;
    for (dpid, (owner, token)) in &before {
        assert_eq!(after[dpid].0, *owner, "owner of {dpid:?}");
        assert!(after[dpid].1 >= *token, "token of {dpid:?}");
    }
    lab.set_rate(200);
    lab.answers(100).await.unwrap();
}

async fn seen(lab: &Lab) -> BTreeMap<openflow::Dpid, (Option<u64>, u64)> {
    let switches = lab.cluster.switches().await.unwrap();
    switches.into_iter().map(|seen| (seen.dpid, (seen.owner, seen.token))).collect()
}
