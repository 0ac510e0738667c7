//! Snapshots on the worst day: without a majority, into pipes, and by the node itself.

use super::common::*;
use std::fs;
use std::path::{Path, PathBuf};
use tokio::process::Command;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn one_survivor_founds_a_cluster_with_all_that_was_declared() {
    let mut lab = start(1).await;
    let (dpid, folder) = (lab.switches[0].dpid(), tempfile::tempdir().unwrap());
    let [running, stopped] = ["running", "stopped"].map(|name| text(&folder.path().join(name)));
    expect(&lab.cluster, "flow add s1 priority=77,tcp,actions=drop", DONE).await;
    same_digest(&lab.cluster).await;
    let before = lab.cluster.switch(dpid).await.unwrap();
    for node in [2, 3] {
        lab.cluster.kill(node).await.unwrap();
    }

    let status = until_json(&lab.cluster, "status", "no quorum", |it| it["quorum"] == false).await;
    let states: Vec<_> = items(&status["nodes"]).map(|node| node["state"].as_str()).collect();
    assert_eq!(states, ["up", "unreachable", "unreachable"].map(Some));
    for (line, code) in [
        (format!("snapshot save {running} --timeout 500ms"), UNHEALTHY),
        ("node remove 3 --force-dead --timeout 500ms".to_owned(), UNHEALTHY),
        ("doctor".to_owned(), FAILED),
    ] {
        let call = expect(&lab.cluster, &line, code).await;
        assert!(call.to_string().contains("baton snapshot save FILE --stale"), "{call}");
    }

    let from_folder = format!("snapshot save {stopped} --data-dir {}", text(&lab.cluster.data(1)));
    expect(&lab.cluster, &from_folder, REFUSED).await;
    expect(&lab.cluster, &format!("snapshot save {running} --stale"), DONE).await;
    lab.cluster.kill(1).await.unwrap();
    expect(&lab.cluster, &from_folder, DONE).await;
    expect(&lab.cluster, &format!("{from_folder}-mistyped"), NOT_FOUND).await;

    let (config, peer) = (text(&lab.cluster.configuration(1)), lab.cluster.peer(1));
    for file in [running, stopped] {
        fs::remove_dir_all(lab.cluster.data(1)).unwrap();
        let restore = format!("snapshot restore {file} --config {config} --members 1={peer}");
        expect(&lab.cluster, &restore, DONE).await;
        lab.cluster.run(1).unwrap();
        expect(&lab.cluster, "wait --for switches=1 --for healthy", DONE).await;
        lab.agrees().await.unwrap();
        assert!(lab.cluster.switch(dpid).await.unwrap().token > before.token + (1 << 31));
        assert!(expect(&lab.cluster, "flow list", DONE).await.stdout.contains("priority=77"));
        lab.cluster.kill(1).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn a_lone_node_recovers_its_last_snapshot_or_all_before_a_damaged_record() {
    for has_snapshots in [true, false] {
        recover_from_a_flipped_bit(has_snapshots).await;
    }
}

async fn recover_from_a_flipped_bit(has_snapshots: bool) {
    let options = Options { nodes: 1, ..configured("[backup]\ninterval_ms = 1000\n") };
    let mut lab = start_with(1, options).await;
    let (data, config) = (lab.cluster.data(1), text(&lab.cluster.configuration(1)));
    for (priority, name) in [(1, "early"), (2, "the-last-flow")] {
        let add = format!("flow add s1 priority={priority},tcp,actions=drop --name {name}");
        expect(&lab.cluster, &add, DONE).await;
    }
    let kept = || fs::read_dir(data.join("snapshots")).map_or(0, Iterator::count);
    let has_it = |file: fs::DirEntry| {
        fs::read(file.path()).is_ok_and(|bytes| bytes.windows(13).any(|it| it == b"the-last-flow"))
    };
    let have_it = || fs::read_dir(data.join("snapshots")).unwrap().flatten().all(has_it);
    until("three new snapshots", async || ensure(kept() == 3 && have_it(), kept())).await;
    lab.cluster.stop(1).await.unwrap();
    if !has_snapshots {
        fs::remove_dir_all(data.join("snapshots")).unwrap();
    }
    let mut bytes = fs::read(data.join("log/db")).unwrap();
    let at = bytes.windows(13).position(|it| it == b"the-last-flow").unwrap();
    bytes[at] ^= 1;
    fs::write(data.join("log/db"), bytes).unwrap();

    lab.cluster.run(1).unwrap();
    assert!(!lab.cluster.ended(1).await.unwrap());
    assert!(lab.cluster.log_tail(1).contains("baton snapshot recover"));
    let recovered =
        expect(&lab.cluster, &format!("snapshot recover --config {config}"), DONE).await;
    assert!(recovered.json["left_out"].to_string().contains("after entry"), "{recovered}");
    lab.cluster.run(1).unwrap();
    lab.settled().await.unwrap();
    let flows = expect(&lab.cluster, "flow list", DONE).await.stdout;
    assert!(flows.contains("early") && flows.contains("last") == has_snapshots, "{flows}");
}

fn text(path: &Path) -> String {
    path.to_str().unwrap().to_owned()
}

fn names(dir: &Path) -> Vec<String> {
    let names = fs::read_dir(dir).unwrap().map(|entry| PathBuf::from(entry.unwrap().file_name()));
    let mut names: Vec<String> = names.map(|name| text(&name)).collect();
    names.sort();
    names
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: starts real nodes"]
    async fn a_snapshot_goes_through_pipes_and_links() {
        let cluster = start_cluster(Options { nodes: 1, ..long_leases() }).await;
        let folder = tempfile::tempdir().unwrap();
        for (script, is_done) in [
            ("$0 snapshot save - | $0 snapshot verify -", true),
            ("$0 snapshot save /dev/stdout > file && $0 snapshot verify file", true),
            ("mkfifo pipe; $0 snapshot save pipe & $0 snapshot verify pipe && test -p pipe", true),
            (": > real; ln -s real link; $0 snapshot save link && $0 snapshot verify real", true),
            ("$0 snapshot save - > /dev/full", false),
        ] {
            let mut shell = Command::new("sh");
            shell.args(["-c", script]).arg(beside_this_executable("baton").unwrap());
            let ran = shell.current_dir(&folder).env("BATON_ADMIN", cluster.admin()).output().await;
            assert_eq!(ran.as_ref().unwrap().status.success(), is_done, "{script}: {ran:?}");
        }
        assert_eq!(names(folder.path()), ["file", "link", "pipe", "real"]);
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: starts real nodes"]
    async fn a_node_keeps_its_newest_snapshots_and_says_when_it_cannot() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path().join("backups");
        fs::write(&dir, "a file is in the way").unwrap();
        let backup = format!("[backup]\ndir = '{}'\ninterval_ms = 1000\nkeep = 2\n", text(&dir));
        let mut cluster = start_cluster(Options { nodes: 1, ..configured(&backup) }).await;
        until_status(&cluster, "an alarm", |it| it["alarms"][0]["kind"] == "backup-fails").await;

        fs::remove_file(&dir).unwrap();
        fs::create_dir_all(&dir).unwrap();
        let others = ["baton-node1-by-hand.snapshot", "baton-node10-20000101T000000.000Z.snapshot"];
        others.iter().for_each(|name| fs::write(dir.join(name), "").unwrap());
        let own = || {
            let is_own = |name: &String| name.ends_with(".snapshot") && !others.contains(&&**name);
            names(&dir).into_iter().filter(is_own).collect::<Vec<_>>()
        };
        let first = until("a snapshot", async || own().first().cloned().ok_or(String::new())).await;
        until("its removal", async || ensure(own().len() == 2 && !own().contains(&first), own()))
            .await;
        expect(&cluster, "wait --for healthy", DONE).await;
        cluster.kill(1).await.unwrap();
        assert!(others.iter().all(|name| dir.join(name).exists()));
        let newest = dir.join(own().pop().unwrap());
        expect(&cluster, &format!("snapshot verify {}", text(&newest)), DONE).await;
    }
}
