//! REST, as programs use it.

use super::common::*;
use super::pages::run;
use serde_json::Value;
use std::path::Path;
use std::process::Stdio;
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::time::timeout;

/// Asks node 1 with curl. Returns the status and the JSON.
async fn curl(lab: &Lab, path: &str, arguments: &[&str]) -> (u16, Value) {
    parsed(curl_text(lab, 1, path, arguments).await)
}

/// Asks a node with curl, as a viewer if it speaks TLS.
pub(super) async fn curl_text(lab: &Lab, node: u64, path: &str, more: &[&str]) -> (u16, String) {
    let viewer = lab.cluster.pki().ok().map(|pki| pki.folder("person-viewer"));
    let scheme = if viewer.is_some() { "https" } else { "http" };
    let url = format!("{scheme}://{}{path}", lab.cluster.admin_address(node));
    curl_as(viewer.as_deref(), &url, more).await
}

pub(super) fn parsed((status, body): (u16, String)) -> (u16, Value) {
    (status, serde_json::from_str(&body).unwrap_or_default())
}

/// Asks with curl; returns the status and the body.
pub(super) async fn curl_as(tls: Option<&Path>, url: &str, arguments: &[&str]) -> (u16, String) {
    let mut curl = Command::new("curl");
    if let Some(folder) = tls {
        curl.current_dir(folder)
            .args(["--cacert", "ca.pem", "--cert", "cert.pem", "--key", "key.pem"]);
    }
    curl.args(["-sS", "-w", "\n%{http_code}", url]).args(arguments);
    let output = curl.output().await.unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    let (body, code) = printed.rsplit_once('\n').unwrap();
    assert_ne!(code, "000", "{url}: {}", String::from_utf8_lossy(&output.stderr));
    (code.parse().unwrap(), body.to_owned())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: needs curl"]
async fn the_page_about_the_api_works_as_it_stands_there() {
    let lab = start(1).await;
    let admin = lab.cluster.admin();
    let first = admin.split(',').next().unwrap();
    let page = include_str!("../../../docs/api.md").replace("127.0.0.1:6655", first);
    run(&page, &std::env::temp_dir(), &admin).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: needs curl"]
async fn a_viewer_sees_everything_and_changes_nothing() {
    let lab = start_with(1, secured()).await;
    let (code, described) = curl(&lab, "/v1/openapi.json", &[]).await;
    assert_eq!(code, 200);
    let mut changes = 0;
    for (path, verbs) in described["paths"].as_object().unwrap() {
        let path = path
            .replace("{dpid}", "0000000000000001")
            .replace("{what}", "ports")
            .replace("{node}", "2")
            .replace("{id}", "7");
        for verb in verbs.as_object().unwrap().keys() {
            let verb = verb.to_uppercase();
            if verb == "GET" {
                // A stream without an end has a status at once.
                let (code, _) = curl(&lab, &path, &["--max-time", "5", "-N", "-r", "0-0"]).await;
                assert!(matches!(code, 200 | 400 | 404), "{path}: {code}");
                continue;
            }
            changes += 1;
            let (code, problem) = curl(&lab, &path, &["-X", &verb]).await;
            assert_eq!(code, 403, "{verb} {path}: {problem}");
            assert_eq!(problem["title"], "Forbidden", "{problem}");
        }
    }
    assert!(changes > 10, "{changes}");
    for version in ["--http1.1", "--http2"] {
        assert_eq!(curl(&lab, "/v1/status", &[version]).await.0, 200, "{version}");
    }
}

/// A program that follows the cluster by server-sent events, from one node at a time.
struct Watcher {
    curl: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Watcher {
    /// Goes on after the revision `last`, at `node`.
    fn at(lab: &Lab, node: u64, last: u64) -> Self {
        let url = format!("http://{}/v1/watch?declared=true", lab.cluster.admin_address(node));
        let mut curl = Command::new("curl");
        curl.args(["-sSN", &url, "-H", &format!("Last-Event-ID: {last}")]);
        let mut curl = curl.stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
        let lines = BufReader::new(curl.stdout.take().unwrap()).lines();
        Self { curl, lines }
    }

    /// Returns the next event; nothing once the node has gone away.
    async fn next(&mut self) -> Option<Value> {
        while let Ok(Some(line)) = timeout(LONG, self.lines.next_line()).await.expect("an event") {
            if let Some(data) = line.strip_prefix("data: ") {
                return Some(serde_json::from_str(data).unwrap());
            }
        }
        self.curl.wait().await.unwrap();
        None
    }
}

mod long {
    use super::*;

    /// `BATON_FAILURES` sets how many nodes the watcher loses.
    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: needs curl"]
    async fn a_watcher_that_loses_its_node_goes_on_at_another_without_gap_or_repetition() {
        let mut lab = start(1).await;
        let failures = std::env::var("BATON_FAILURES").map_or(3, |count| count.parse().unwrap());
        let (mut last, mut seen) = (0, Vec::new());
        for failure in 0..failures {
            let node = failure % 3 + 1;
            let mut watcher = Watcher::at(&lab, node, last);
            let flow = format!("priority={},tcp,actions=drop", failure + 1);
            expect(&lab.cluster, &format!("flow add s1 {flow}"), 0).await;
            let mut is_lost = false;
            while let Some(event) = watcher.next().await {
                let revision = event["revision"].as_u64().unwrap();
                assert!(revision > last, "{revision} after {last}");
                last = revision;
                for change in event["declared"].as_array().unwrap() {
                    let objects = change["objects"].as_array().unwrap().iter();
                    seen.extend(objects.map(|it| it["spec"].as_str().unwrap().to_owned()));
                }
                // Other events may come before the flow.
                if !is_lost
                    && seen
                        .iter()
                        .any(|it| *it == format!("priority={},tcp actions=drop", failure + 1))
                {
                    is_lost = true;
                    lab.cluster.kill_at_once(node).unwrap();
                }
            }
            assert!(is_lost, "the node went away before it told of the flow");
            lab.cluster.kill(node).await.unwrap();
            lab.cluster.run(node).unwrap();
            lab.settled().await.unwrap();
        }
        let all: Vec<_> =
            (1..=failures).map(|it| format!("priority={it},tcp actions=drop")).collect();
        assert_eq!(seen, all);
    }
}
