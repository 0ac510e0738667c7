//! A cluster that balances itself.

use super::pages::{chapter, run};
use super::{LONG, Lab, patient};
use testbed::cluster::Options;
use testbed::wait::wait_until;

#[tokio::test(flavor = "multi_thread")]
async fn two_busy_switches_of_one_node_come_apart_once_the_balancer_is_on() {
    let options = patient();
    let extra = format!("{}balance_ms = 1500\n", options.extra);
    let lab = Lab::with(6, Options { extra, ..options }).await;
    let mut owners = Vec::new();
    for switch in &lab.switches {
        owners.push(lab.owner(switch).await);
    }
    let twin = (1..owners.len()).find(|&it| owners[..it].contains(&owners[it])).unwrap();
    let first = owners.iter().position(|owner| *owner == owners[twin]).unwrap();
    for (place, switch) in lab.switches.iter().enumerate() {
        switch.set_rate(if place == first || place == twin { 400 } else { 10 });
    }

    let on = lab.cluster.baton(&["balance", "on", "--reason", "a test"]).await.unwrap();
    assert_eq!((on.code, on.json["reason"].as_str()), (0, Some("a test")), "{on}");
    wait_until("the busy switches to have nodes of their own", LONG, async || {
        let (one, other) = (&lab.switches[first], &lab.switches[twin]);
        let owners = (lab.owner(one).await, lab.owner(other).await);
        if owners.0 == owners.1 { Err(format!("{owners:?}")) } else { Ok(()) }
    })
    .await
    .unwrap();
    let list = lab.cluster.baton(&["migration", "list"]).await.unwrap();
    assert!(list.to_string().contains("balance: node"), "{list}");
    wait_until("word of a switch that is larger than a node's share", LONG, async || {
        let alarms = lab.cluster.baton(&["status"]).await.unwrap().json["alarms"].to_string();
        if alarms.contains("oversized") { Ok(()) } else { Err(alarms) }
    })
    .await
    .unwrap();
    lab.cluster.baton(&["balance", "off"]).await.unwrap().done().unwrap();

    let dir = tempfile::tempdir().unwrap();
    let moment = dir.path().join("moment").display().to_string();
    let plan = lab
        .cluster
        .baton(&["balance", "plan", "--over", "500ms", "--record", &moment])
        .await
        .unwrap();
    let again = lab.cluster.baton(&["balance", "replay", &moment]).await.unwrap();
    assert_eq!(again.done().unwrap(), plan.done().unwrap());
    // The page turns it off at its end.
    let section = chapter(include_str!("../../../docs/balancing.md"), "Balance the load");
    run(section, dir.path(), &lab.cluster.admin()).await;
    let status = lab.cluster.baton(&["status"]).await.unwrap();
    assert!(status.json["balancer"].is_null(), "{status}");
}
