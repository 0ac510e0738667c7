//! Scripts for Ryu's `ofctl_rest`, as they ask Baton.

use super::common::*;
use super::rest::curl_text;
use serde_json::{Value, json};

/// A flow as tutorials have it.
const FLOW: &str = r#"{"dpid": 1, "cookie": 17, "priority": 100, "match": {"dl_type": 2048, "nw_dst": "10.0.0.2"},
    "actions": [{"type": "OUTPUT", "port": 2}]}"#;

/// Returns the flows for packets of IP, as a script lists them.
async fn flows(lab: &Lab, node: u64) -> Vec<Value> {
    let filter = r#"{"match": {"dl_type": 2048}}"#;
    let (code, body) = curl_text(lab, node, "/stats/flow/1", &["-d", filter]).await;
    assert_eq!(code, 200, "{body}");
    let answer: Value = serde_json::from_str(&body).unwrap();
    answer["1"].as_array().unwrap().clone()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: needs curl"]
async fn a_script_adds_a_flow_that_survives_a_migration_and_deletes_it() {
    let lab = start(1).await;
    assert_eq!(curl_text(&lab, 1, "/stats/switches", &[]).await, (200, "[1]".to_owned()));
    assert_eq!(flows(&lab, 1).await, Vec::<Value>::new());

    let added = curl_text(&lab, 1, "/stats/flowentry/add", &["-d", FLOW]).await;
    assert_eq!(added, (200, String::new()));
    let [flow] = &flows(&lab, 1).await[..] else { panic!("one flow was added") };
    for (name, value) in [
        ("priority", json!(100)),
        ("cookie", json!(17)),
        ("match", json!({ "dl_type": 2048, "nw_dst": "10.0.0.2" })),
        ("actions", json!(["OUTPUT:2"])),
    ] {
        assert_eq!(flow[name], value, "{flow}");
    }

    let next = lab.another(lab.owner(&lab.switches[0]).await.unwrap());
    place(&lab, &lab.switches[0], next).await;
    lab.settled().await.unwrap();
    assert_eq!(flows(&lab, 2).await.len(), 1);

    let request = r#"{"dpid": 1, "match": {"dl_type": 2048, "nw_dst": "10.0.0.0/8"}}"#;
    let deleted = curl_text(&lab, 3, "/stats/flowentry/delete", &["-d", request]).await;
    assert_eq!(deleted, (200, String::new()));
    assert_eq!(flows(&lab, 1).await, Vec::<Value>::new());

    for (path, arguments, code, why) in [
        ("/stats/flow/9", &[][..], 404, "9"),
        ("/stats/flowentry/add", &["-d", "{\"dpid\": 1"], 400, "the body"),
        ("/stats/flowentry/add", &["-d", "{\"dpid\": 1, \"prioritty\": 1}"], 400, "prioritty"),
        ("/stats/role", &["-d", "{\"dpid\": 1, \"role\": \"SLAVE\"}"], 501, "master"),
    ] {
        let (is, body) = curl_text(&lab, 1, path, arguments).await;
        assert!(is == code && body.contains(why), "{path} {arguments:?}: {is} {body}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: needs curl"]
async fn a_viewer_lists_flows_and_changes_nothing() {
    let lab = start_with(1, secured()).await;
    for (kind, changes) in [
        ("flow", &["add", "modify", "modify_strict", "delete", "delete_strict"][..]),
        ("group", &["add", "modify", "delete"]),
        ("meter", &["add", "modify", "delete"]),
    ] {
        for change in changes {
            let path = format!("/stats/{kind}entry/{change}");
            assert_eq!(curl_text(&lab, 1, &path, &["-d", FLOW]).await.0, 403, "{path}");
        }
    }
    let clear = curl_text(&lab, 1, "/stats/flowentry/clear/1", &["-X", "DELETE"]).await;
    assert_eq!(clear.0, 403);
    assert_eq!(flows(&lab, 1).await, Vec::<Value>::new());
}
