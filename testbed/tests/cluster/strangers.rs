//! Refused connections get a clear alert, a metric and an audit record.
//!
//! The client is OpenSSL, which presents any certificate and prints the alert.

use super::common::*;
use baton_pki::certificate::Identity;
use baton_pki::issuer::{Pki, Subject, Validity};
use serde_json::Value;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Stdio;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpSocket;
use tokio::process::Command;

const DAY_MS: u64 = 86_400_000;

/// Connects from `from` with the certificate in `shown`, and returns OpenSSL's error output.
async fn handshake(from: &str, at: SocketAddr, shown: &Path, trusted: &Path) -> String {
    let mut command = Command::new("openssl");
    command.args(["s_client", "-quiet", "-no_ign_eof", "-connect", &at.to_string()]);
    command.args(["-bind", &format!("{from}:0")]);
    for (option, file) in [("-cert", "cert.pem"), ("-key", "key.pem")] {
        command.arg(option).arg(shown.join(file));
    }
    command.arg("-CAfile").arg(trusted.join("ca.pem"));
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut client = command.spawn().unwrap();
    // Standard input stays open: at its end, OpenSSL exits without printing the alert.
    let input = client.stdin.take();
    let printed = tokio::time::timeout(LONG, client.wait_with_output()).await;
    drop(input);
    String::from_utf8_lossy(&printed.expect("the node hangs up").unwrap().stderr).into_owned()
}

/// Waits until the audit trail has a matching refusal.
pub(super) async fn until_audited(
    cluster: &Cluster,
    from: &str,
    action: &str,
    object: &str,
    words: &str,
) {
    let is_it = |entry: &Value| {
        let text = |key| entry[key].as_str().unwrap_or_default();
        text("address").starts_with(&format!("{from}:"))
            && (text("action"), text("object")) == (action, object)
            && text("outcome").contains(words)
    };
    until_json(cluster, "audit list --refused", words, |it| items(&it["entries"]).any(is_it)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: needs openssl"]
async fn each_refused_client_gets_an_alert_and_is_in_the_trail() {
    let options = Options { nodes: 1, tls: Tls::Everywhere, ..long_leases() };
    let cluster = start_cluster(options).await;
    let (switches, admin) = (cluster.openflow(1), cluster.admin_address(1));
    let ours = cluster.pki().unwrap();
    let other = cluster.other_pki("other").await.unwrap();
    ours.call(&["issue", "switch", "bound", "--dpid", "1"]).await.unwrap();
    ours.call(&["issue", "switch", "thief", "--dpid", "2"]).await.unwrap();
    other.call(&["issue", "switch", "bound", "--dpid", "1"]).await.unwrap();
    let now_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
    for (name, from_ms, until_ms) in [
        ("ended", now_ms - 2 * DAY_MS, now_ms - DAY_MS),
        ("early", now_ms + DAY_MS, now_ms + 2 * DAY_MS),
    ] {
        let identity = Identity::Switch { name: name.to_owned(), dpids: vec![] };
        let validity = Validity { not_before_ms: from_ms, not_after_ms: until_ms };
        let pki = Pki::open(ours.folder("ca").parent().unwrap()).unwrap();
        pki.issue(&Subject::new(identity, vec![]), validity).unwrap().write().unwrap();
    }
    let trusted = ours.folder("switch-bound");
    let nobody = "the certificate is signed by nobody whom we trust here";
    // Each from a host of its own: refusals of one host are gathered.
    let hosts = (10..).map(|last| format!("127.0.0.{last}"));
    let (openflow, admin) = ((switches, "openflow"), (admin, "admin"));
    let strangers = [
        (openflow, other.folder("switch-bound"), "alert unknown ca", nobody),
        (openflow, ours.folder("switch-ended"), "alert certificate expired", "has ended"),
        (openflow, ours.folder("switch-early"), "alert certificate expired", "not count yet"),
        (openflow, ours.folder("node-1"), "alert unknown ca", nobody),
        (admin, ours.folder("switch-bound"), "alert unknown ca", nobody),
        (admin, ours.folder("node-1"), "alert unknown ca", nobody),
    ];
    for (((at, port), shown, alert, words), from) in strangers.into_iter().zip(hosts) {
        let printed = handshake(&from, at, &shown, &trusted).await;
        assert!(printed.contains(alert), "{}: {printed}", shown.display());
        until_audited(&cluster, &from, "connect", &format!("port {port}"), words).await;
    }

    let plain = TcpSocket::new_v4().unwrap();
    plain.bind("127.0.0.99:0".parse().unwrap()).unwrap();
    let mut plain = plain.connect(switches).await.unwrap();
    plain.write_all(b"hello, who is there?").await.unwrap();
    assert_eq!(plain.read_u8().await.unwrap(), 21, "an alert (RFC 8446 §5.1)");
    until_audited(&cluster, "127.0.0.99", "connect", "port openflow", "does not speak TLS").await;

    let thief = credentials(&ours.folder("switch-thief")).unwrap();
    let thief = VirtualSwitch::start_with(switches::Options::new(1, vec![switches]), Some(thief));
    let object = format!("switch {}", thief.dpid());
    until_audited(&cluster, "127.0.0.1", "session", &object, "is bound to other datapath ids")
        .await;
    let handshakes = r#"baton_connections_refused_total{port="openflow",reason="handshake"}"#;
    until_metric(&cluster, 1, handshakes, 5).await;
    until_metric(&cluster, 1, r#"baton_switches_refused_total{reason="dpid"}"#, 1).await;
    assert_eq!(cluster.metric(1, "baton_sessions").await.unwrap(), 0.0);
    drop(thief);

    // A pin to another certificate ends a session, and one to the switch's own lets it in again.
    let own = credentials(&ours.folder("switch-bound")).unwrap();
    let switch = VirtualSwitch::start_with(switches::Options::new(1, vec![switches]), Some(own));
    cluster.connected(switch.dpid()).await.unwrap();
    expect(&cluster, "switch pin s1 --certificate another", DONE).await;
    let is_named =
        |it: &Value| it["actor"] == "switch bound" && it["outcome"].to_string().contains("pinned");
    until_json(&cluster, "audit list --refused", "the pin", |it| {
        items(&it["entries"]).any(is_named)
    })
    .await;
    let is_alone = |seen: &SwitchState| seen.connected.is_empty();
    cluster.wait_for_switch(switch.dpid(), "turned away", LONG, is_alone).await.unwrap();
    expect(&cluster, "switch pin s1 --certificate bound", DONE).await;
    cluster.connected(switch.dpid()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn a_switch_whose_certificate_is_revoked_is_cut_off_at_sighup_and_no_other() {
    let options = Options { tls: Tls::Everywhere, ..long_leases() };
    let cluster = start_cluster(options).await;
    let ours = cluster.pki().unwrap();
    let mut switches = vec![];
    for (dpid, name) in [(1, "kept"), (2, "stolen")] {
        ours.call(&["issue", "switch", name, "--dpid", &dpid.to_string()]).await.unwrap();
        let shown = credentials(&ours.folder(&format!("switch-{name}"))).unwrap();
        let options = switches::Options::new(dpid, cluster.controllers());
        let switch = VirtualSwitch::start_with(options, Some(shown));
        cluster.connected(switch.dpid()).await.unwrap();
        switches.push(switch);
    }
    let before = cluster.switch(switches[0].dpid()).await.unwrap();
    ours.call(&["revoke", "switch-stolen"]).await.unwrap();
    for node in cluster.ids() {
        cluster.reload(node).unwrap();
    }
    let none = |seen: &SwitchState| seen.connected.is_empty();
    cluster.wait_for_switch(switches[1].dpid(), "cut off by all", LONG, none).await.unwrap();
    until_audited(&cluster, "127.0.0.1", "connect", "port openflow", "is revoked: switch stolen")
        .await;
    assert_eq!(
        cluster.switch(switches[0].dpid()).await.unwrap(),
        before,
        "no session, owner or token"
    );
}
