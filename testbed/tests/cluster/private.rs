//! A node's private state: data, snapshots, keys and pending audit records.

use super::common::*;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use tokio::process::Command;

const NOBODY: u32 = 65_534;

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

fn one_node() -> Options {
    Options { nodes: 1, ..long_leases() }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn no_other_user_reads_a_nodes_data_nor_a_saved_snapshot() {
    let mut cluster = start_cluster(one_node()).await;
    let data = cluster.data(1);
    assert_eq!(mode(&data), 0o700);
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("state.snapshot");
    fs::write(&file, "there before, and open to all").unwrap();
    fs::set_permissions(&file, Permissions::from_mode(0o666)).unwrap();
    let save = ["snapshot", "save", file.to_str().unwrap()];
    cluster.call(&save).await.unwrap();
    assert_eq!(mode(&file), 0o600);

    // As a node of an older release has left it.
    cluster.stop(1).await.unwrap();
    for open in [&data, &data.join("log"), &data.join("log/db")] {
        fs::set_permissions(open, Permissions::from_mode(0o755)).unwrap();
    }
    cluster.run(1).unwrap();
    cluster.healthy().await.unwrap();
    assert_eq!([mode(&data), mode(&data.join("log")), mode(&data.join("log/db"))], [0o700; 3]);
    let log = fs::read_to_string(cluster.log(1)).unwrap();
    assert!(log.contains("the data directory is this user's alone from now on"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: needs root"]
async fn another_user_of_the_machine_controls_no_plain_port() {
    let mut cluster = prepare_cluster(one_node()).await;
    let rest = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let guest = format!(
        "[guest]\naddress = '127.0.0.1:9'\nmode = 'one'\nrest_address = '127.0.0.1:19'\nrest_listen = '{rest}'\n"
    );
    let config = cluster.configuration(1);
    fs::write(&config, fs::read_to_string(&config).unwrap() + &guest).unwrap();
    cluster.run(1).unwrap();
    until_json(&cluster, "status", "a quorum", |it| it["quorum"] == true).await;

    let home = tempfile::tempdir().unwrap();
    fs::set_permissions(&home, Permissions::from_mode(0o777)).unwrap();
    let as_nobody = async |line: String| {
        let mut shell = Command::new("sh");
        let done = shell.args(["-c", &line]).current_dir(&home).uid(NOBODY).gid(NOBODY).output();
        let done = done.await.expect("root may become another user");
        (done.status.code(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
    };
    let mut install = Command::new("install");
    let install = install.arg(beside_this_executable("baton").unwrap()).arg(home.path());
    assert!(install.status().await.unwrap().success());
    let (admin, curl) = (cluster.admin(), "curl -qsS --noproxy '*' --fail-with-body");
    let http = cluster.http_address(1);
    for (line, code) in [
        (format!("./baton snapshot save theirs --admin {admin}"), NOT_AUTHORISED),
        (format!("./baton node cordon 1 --admin {admin}"), NOT_AUTHORISED),
        (format!("{curl} http://{admin}/v1/status"), 22),
        (format!("{curl} http://{http}/ui/v1/status"), 22),
        (format!("{curl} -d '{{}}' http://{rest}/stats/flowentry/add"), 22),
    ] {
        let (ended, text) = as_nobody(line).await;
        assert!(ended == Some(code) && text.contains("next: use sudo"), "{ended:?}: {text}");
    }
    assert_eq!(as_nobody(format!("{curl} http://{http}/metrics")).await.0, Some(0));
    let join = "baton.peer.v1.Peer/Join";
    let peer = format!("{curl} -i --http2-prior-knowledge http://{}/{join}", cluster.peer(1));
    let text = as_nobody(peer).await.1;
    assert!(text.contains("grpc-status: 14") && text.contains("admits%20only%20root"), "{text}");
    assert!(!home.path().join("theirs").exists());
    let nodes = expect(&cluster, "node list", DONE).await.json;
    assert_eq!(nodes["nodes"][0]["cordoned"], false);
    let refused = cluster.total(r#"baton_connections_refused_total{port="peer",reason="user"}"#);
    assert_eq!(refused.await.unwrap(), 1.0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_copy_of_a_key_opens_nothing_once_the_key_is_rotated() {
    let cluster = start_cluster(Options { tls: Tls::ButSwitches, ..one_node() }).await;
    let pki = cluster.pki().unwrap();
    let (folder, dir) = (pki.folder("person-operator"), tempfile::tempdir().unwrap());
    for file in ["key.pem", "cert.pem", "ca.pem"] {
        fs::copy(folder.join(file), dir.path().join(file)).unwrap();
    }
    let cordon = ["node", "cordon", "1"];
    let before = cluster.baton_as(Some(dir.path()), &cordon).await.unwrap();
    assert_eq!(before.code, DONE, "{before}");
    pki.call(&["rotate", "person-operator"]).await.unwrap();
    // The node gets no signal.
    until("the copy to be refused", async || {
        let call = cluster.baton_as(Some(dir.path()), &cordon).await?;
        if call.code == NOT_AUTHORISED { Ok(()) } else { Err(call.to_string()) }
    })
    .await;
    let owner = cluster.baton_as(Some(&folder), &cordon).await.unwrap();
    assert_eq!(owner.code, DONE, "{owner}");
    // Revoking by name after the rotation does not lock the owner out.
    assert!(pki.call(&["revoke", "person-operator"]).await.is_err());
    cluster.reload(1).unwrap();
    let owner = cluster.baton_as(Some(&folder), &cordon).await.unwrap();
    assert_eq!(owner.code, DONE, "{owner}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn what_a_node_has_refused_is_in_the_trail_though_it_stops_at_once() {
    let options = Options { tls: Tls::ButSwitches, ..one_node() };
    let mut cluster = start_cluster(options).await;
    let viewer = cluster.pki().unwrap().folder("person-viewer");
    // The first is told within a second; the others wait for their turn.
    for _ in 0..12 {
        let call = cluster.baton_as(Some(&viewer), &["node", "remove", "1"]).await.unwrap();
        assert_eq!(call.code, NOT_AUTHORISED, "{call}");
    }
    cluster.stop(1).await.unwrap();
    cluster.run(1).unwrap();
    cluster.healthy().await.unwrap();
    let list = cluster.baton(&["audit", "list", "--refused"]).await.unwrap();
    let entries = list.json["entries"].as_array().unwrap();
    let times = entries.iter().filter(|entry| entry["action"] == "node remove");
    assert_eq!(times.map(|entry| entry["times"].as_u64().unwrap()).sum::<u64>(), 12, "{list}");
}
