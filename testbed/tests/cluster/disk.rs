//! A node with a full disk gives up its switches, reports why, and returns once there is room.

use super::common::*;
use std::fs;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: needs root"]
async fn a_full_disk_costs_a_node_its_switches_until_there_is_room() {
    let mut cluster = prepare_cluster(long_leases()).await;
    let victim = 1;
    let disk = SmallDisk::mount(cluster.data(victim), 128).unwrap();
    cluster.form().await.unwrap();
    let mut lab = Lab::new(cluster);
    lab.add_switch(|switch| switch);
    // Goes before the directory that it is in.
    let disk = disk;
    lab.settled().await.unwrap();
    let mut acknowledged = move_about(&lab, &[victim, 2, 3, victim]).await;

    disk.fill().unwrap();
    until("the node to step aside", async || {
        let (status, body) = lab.cluster.http(victim, "/readyz").await?;
        let printed = body.starts_with("disk full: ") && body.contains("bytes free, and");
        if (status, printed) == (503, true) { Ok(()) } else { Err(format!("{status} {body}")) }
    })
    .await;
    let (_, metrics) = lab.cluster.http(victim, "/metrics").await.unwrap();
    assert!(metrics.contains("baton_disk_full 1\n"), "{metrics}");
    assert!(metrics.contains("# TYPE baton_disk_free_bytes gauge"), "{metrics}");
    let log = fs::read_to_string(lab.cluster.log(victim)).unwrap();
    assert!(log.contains("ERROR") && log.contains("the disk is full"), "{log}");

    // The others have the switch, go on, and know why the third does not.
    until("others to say why the node is down", async || {
        let status = lab.cluster.baton_at(2, &["status"]).await?;
        let reported = status.json["problems"].to_string();
        if reported.contains("node 1 is down: disk full: ") { Ok(()) } else { Err(reported) }
    })
    .await;
    acknowledged.extend(move_about(&lab, &[2, 3, 2, 3]).await);

    disk.free().unwrap();
    lab.cluster.healthy().await.unwrap();
    lab.settled().await.unwrap();
    acknowledged.extend(move_about(&lab, &[victim, 2]).await);
    assert_eq!(same_digest(&lab.cluster).await.len(), 16);
    let known = lab.cluster.baton(&["migration", "list"]).await.unwrap().json;
    for id in &acknowledged {
        let done = |it: &serde_json::Value| it["id"] == *id && it["state"] == "done";
        assert!(known["migrations"].as_array().unwrap().iter().any(done), "migration {id} is gone");
    }
    let (_, metrics) = lab.cluster.http(victim, "/metrics").await.unwrap();
    assert!(metrics.contains("baton_disk_full 0\n"), "{metrics}");
}

/// Moves the lab's switch to each of `targets` in turn, and returns the migrations that were acknowledged as done.
async fn move_about(lab: &Lab, targets: &[u64]) -> Vec<u64> {
    let mut acknowledged = Vec::new();
    for &target in targets {
        acknowledged.extend(place(lab, &lab.switches[0], target).await.map(|moved| moved.id));
    }
    acknowledged
}
