//! The state in a file, and a new cluster made of it under the switches of the old one.

use super::common::*;
use std::fs;
use std::path::{Path, PathBuf};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_cluster_that_is_gone_comes_back_from_a_file() {
    let mut lab = start(2).await;
    let dpid = lab.switches[0].dpid();
    let source = lab.owner(&lab.switches[0]).await.unwrap();
    let moved = lab.cluster.migrate(dpid, lab.another(source)).await.unwrap();
    let backup = tempfile::tempdir().unwrap();
    let file = backup.path().join("state.snapshot");
    let path = file.to_str().unwrap();
    let saved = lab.cluster.baton_at(2, &["snapshot", "save", path]).await.unwrap().done().unwrap();
    let verified = lab.cluster.call(&["snapshot", "verify", path]).await.unwrap();
    assert_eq!(saved, verified);
    assert_eq!(
        (&saved["switches"], &saved["nodes"], &saved["migrations"]),
        (&2.into(), &3.into(), &1.into())
    );
    assert_eq!(fs::read_dir(backup.path()).unwrap().count(), 1, "nothing is left beside it");

    let (damaged, mut bytes) = (format!("{path}.damaged"), fs::read(&file).unwrap());
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&damaged, bytes).unwrap();
    let checked = lab.cluster.baton(&["snapshot", "verify", &damaged]).await.unwrap();
    for refused in [checked, try_restore(&lab, 1, &damaged, &[]).await] {
        assert_eq!(refused.code, FAILED, "{refused}");
        assert!(refused.stderr.contains("the state: its checksum does not match"), "{refused}");
        assert!(refused.stderr.contains("nothing has changed"), "{refused}");
    }
    expect(&lab.cluster, "snapshot verify /nowhere", NOT_FOUND).await;

    // The old cluster goes on after the picture was taken.
    lab.cluster.migrate(dpid, source).await.unwrap();
    let before = lab.cluster.switch(dpid).await.unwrap();
    let revision = lab.cluster.call(&["status"]).await.unwrap()["applied"].as_u64().unwrap();
    for node in lab.cluster.ids() {
        lab.cluster.stop(node).await.unwrap();
        fs::rename(lab.cluster.data(node), old(&lab, node)).unwrap();
        assert_eq!(try_restore(&lab, node, path, &["--dry-run"]).await.code, 0);
        assert!(!lab.cluster.data(node).exists());
        try_restore(&lab, node, path, &[]).await.done().unwrap();
        let again = try_restore(&lab, node, path, &[]).await;
        assert!(again.code == 4 && again.stderr.contains("is not empty"), "{again}");
    }
    lab.cluster.run_all().unwrap();
    lab.cluster.healthy().await.unwrap();
    lab.settled().await.unwrap();
    let after = lab.cluster.switch(dpid).await.unwrap();
    assert!(after.token > before.token + (1 << 31), "{before:?}, {after:?}");
    let kept = lab.cluster.migration_at(1, moved.id).await.unwrap();
    assert_eq!(kept.outcome.as_deref(), Some("done"));
    let history = lab.cluster.baton(&["switch", "history", &dpid.to_string()]).await.unwrap();
    assert!(history.stdout.contains("\"migrated\""), "{history}");
    let next = lab.cluster.migrate(dpid, lab.another(after.owner.unwrap())).await.unwrap();
    assert!(next.id > moved.id);
    // The new log has had as many entries by now, but they are other ones.
    for since in [saved["applied"].as_u64().unwrap(), revision] {
        let resumed = expect(&lab.cluster, &format!("events --since {since}"), FAILED).await;
        assert!(resumed.stderr.contains("precedes a restore"), "{resumed}");
    }
    lab.set_rate(200);
    lab.answers(100).await.unwrap();

    // A node of the old cluster stops.
    lab.cluster.stop(3).await.unwrap();
    // It has handed over what it served.
    let token = lab.cluster.switch(dpid).await.unwrap().token;
    fs::rename(lab.cluster.data(3), backup.path().join("new3")).unwrap();
    fs::rename(old(&lab, 3), lab.cluster.data(3)).unwrap();
    lab.cluster.run(3).unwrap();
    assert!(!lab.cluster.ended(3).await.unwrap());
    assert_eq!(log_lines(&lab.cluster, 3, "a restore has replaced"), 1);
    assert_eq!(lab.cluster.switch(dpid).await.unwrap().token, token);
}

async fn try_restore(lab: &Lab, node: u64, file: &str, more: &[&str]) -> Call {
    let config = lab.cluster.configuration(node);
    let call = ["snapshot", "restore", file, "--config", config.to_str().unwrap()];
    lab.cluster.baton(&[&call, more].concat()).await.unwrap()
}

fn old(lab: &Lab, node: u64) -> PathBuf {
    Path::new(&lab.cluster.data(node)).with_extension("old")
}
