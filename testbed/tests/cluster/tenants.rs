//! People of a tenant: they see and change its switches, and no others.

use super::common::*;
use super::rest::{curl_as, parsed};
use std::path::PathBuf;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: needs curl"]
async fn people_of_a_tenant_see_and_change_its_switches_only() {
    let lab = start_with(3, secured()).await;
    let pki = lab.cluster.pki().unwrap();
    pki.call(&["issue", "person", "bob", "--role", "operator", "--tenant", "blue"]).await.unwrap();
    let label = ["switch", "label", "s1", "tenant=blue"];
    assert_eq!(lab.cluster.baton(&label).await.unwrap().code, DONE);
    let bob: PathBuf = pki.folder("person-bob");
    let bob = async |arguments: &[&str]| lab.cluster.baton_as(Some(&bob), arguments).await.unwrap();

    let listed = bob(&["switch", "list"]).await;
    let dpids: Vec<_> =
        listed.json["switches"].as_array().unwrap().iter().map(|it| it["dpid"].clone()).collect();
    assert_eq!(dpids, ["0000000000000001"], "{listed}");
    for of_links in [["link", "list"], ["host", "list"]] {
        let listed = bob(&of_links).await;
        assert!(
            listed.code == DONE && !listed.to_string().contains("0000000000000002"),
            "{listed}"
        );
    }

    let stats = async |path: &str| {
        let admin = lab.cluster.admin();
        let url = format!("https://{}/stats/{path}", admin.split(',').next().unwrap());
        parsed(curl_as(Some(&pki.folder("person-bob")), &url, &[]).await)
    };
    assert_eq!(stats("switches").await.1, serde_json::json!([1]));
    assert_eq!((stats("desc/1").await.0, stats("desc/2").await.0), (200, 404));

    let target = lab.another(lab.owner(&lab.switches[0]).await.unwrap()).to_string();
    lab.cluster.call(&["migrate", "s2", "--to", "1", "--atomic"]).await.unwrap();
    for (arguments, code) in [
        (&["migrate", "s1", "--to", &*target][..], DONE),
        (&["flow", "add", "s1", "tcp,tp_dst=23,actions=drop"], DONE),
        (&["flow", "add", "s2", "tcp,tp_dst=23,actions=drop"], NOT_FOUND),
        (&["switch", "show", "s2"], NOT_FOUND),
        (&["migrate", "s2", "--to", "1"], NOT_FOUND),
        (&["migrate", "s1", "s2", "--to", "1", "--atomic"], NOT_FOUND),
        (&["migrate", "--undo", "1"], NOT_FOUND),
        (&["migration", "group", "1"], NOT_FOUND),
        (&["migrate", "--tenant", "blue", "--to", "1"], DONE),
        (&["migrate", "--undo", "2"], DONE),
        (&["connect", "10.0.0.1", "10.0.0.2"], NOT_AUTHORISED),
        (&["placement"], NOT_AUTHORISED),
        (&["switch", "label", "s1", "tenant=red"], NOT_AUTHORISED),
        (&["node", "drain", "2"], NOT_AUTHORISED),
        (&["audit", "list"], NOT_AUTHORISED),
    ] {
        let call = bob(arguments).await;
        assert_eq!(call.code, code, "{call}");
    }
}
