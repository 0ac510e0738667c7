//! A cluster that balances itself.

use super::common::*;
use super::pages::{chapter, run};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn two_busy_switches_of_one_node_come_apart_once_the_balancer_is_on() {
    let lab = start_with(6, configured("balance_ms = 1500\n")).await;
    let owners: Vec<_> = lab.switches.iter().map(VirtualSwitch::master).collect();
    let twin = (1..owners.len()).find(|&it| owners[..it].contains(&owners[it])).unwrap();
    let first = owners.iter().position(|owner| *owner == owners[twin]).unwrap();
    for (place, switch) in lab.switches.iter().enumerate() {
        switch.set_rate(if place == first || place == twin { 400 } else { 10 });
    }

    let on = lab.cluster.baton(&["balance", "on", "--reason", "a test"]).await.unwrap();
    assert_eq!((on.code, on.json["reason"].as_str()), (0, Some("a test")), "{on}");
    until("the busy switches to have nodes of their own", async || {
        let (one, other) = (&lab.switches[first], &lab.switches[twin]);
        let owners = (lab.owner(one).await.unwrap(), lab.owner(other).await.unwrap());
        if owners.0 == owners.1 { Err(format!("{owners:?}")) } else { Ok(()) }
    })
    .await;
    let list = lab.cluster.baton(&["migration", "list"]).await.unwrap();
    assert!(list.to_string().contains("balance: node"), "{list}");
    until_status(&lab.cluster, "an alarm", |it| it["alarms"].to_string().contains("oversized"))
        .await;
    lab.cluster.call(&["balance", "off"]).await.unwrap();

    let dir = tempfile::tempdir().unwrap();
    let moment = dir.path().join("moment").display().to_string();
    let plan = ["balance", "plan", "--over", "500ms", "--record", &moment];
    let plan = lab.cluster.baton(&plan).await.unwrap();
    let again = lab.cluster.baton(&["balance", "replay", &moment]).await.unwrap();
    assert_eq!(again.done().unwrap(), plan.done().unwrap());
    // The page turns it off at its end.
    let section = chapter(include_str!("../../../docs/balancing.md"), "Balance the load");
    run(section, dir.path(), &lab.cluster.admin()).await;
    let status = lab.cluster.baton(&["status"]).await.unwrap();
    assert!(status.json["balancer"].is_null(), "{status}");
}
