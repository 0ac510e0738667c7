//! Authentication of nodes and people by certificates.

use super::common::*;
use std::fs;
use std::path::Path;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn a_certificate_grants_its_role_and_others_are_refused() {
    let lab = start_with(1, secured()).await;
    let (cluster, switch) = (&lab.cluster, &lab.switches[0]);
    let pki = cluster.pki().unwrap();
    let person = |role: &str| pki.folder(&format!("person-{role}"));
    let (dpid, owner) = (switch.dpid().to_string(), lab.owner(switch).await.unwrap());
    let target = lab.another(owner).to_string();
    let migrate = ["migrate", &*dpid, "--to", &*target];

    let viewed = cluster.baton_as(Some(&person("viewer")), &["status"]).await.unwrap();
    assert_eq!(viewed.code, DONE, "{viewed}");
    // Each node reports its own session, which the answering one asks for as a node.
    let shown =
        cluster.baton_as(Some(&person("viewer")), &["switch", "show", &dpid]).await.unwrap();
    let seats = shown.json["seats"].as_array().unwrap();
    assert!(seats.len() == 3 && seats.iter().all(|seat| seat["session"].is_object()), "{shown}");
    let refused = cluster.baton_as(Some(&person("viewer")), &migrate).await.unwrap();
    assert_eq!(refused.code, NOT_AUTHORISED, "{refused}");
    let expected = "viewer is a viewer; Migrate needs an operator";
    assert!(refused.stderr.contains(expected), "{refused}");

    let other = cluster.other_pki("other").await.unwrap();
    // People of an authority of this cluster, but not of the one for people.
    let forged = cluster.other_pki("forged").await.unwrap();
    for end in ["crt", "key"] {
        let own = pki.folder("ca").join(format!("switch.{end}"));
        fs::copy(own, forged.folder("ca").join(format!("admin.{end}"))).unwrap();
    }
    forged.call(&["issue", "person", "eve", "--role", "admin"]).await.unwrap();
    fs::copy(pki.folder("ca/node.crt"), forged.folder("person-eve/ca.pem")).unwrap();
    let (other, forged) = (other.folder("person-admin"), forged.folder("person-eve"));
    let strangers: [(Option<&Path>, i32, &str); 4] = [
        (None, NOT_AUTHORISED, "--tls DIR or BATON_TLS"),
        (Some(&other), UNHEALTHY, "the certificate is signed by nobody whom we trust here"),
        (Some(&forged), NOT_AUTHORISED, "it does not know who signed our certificate"),
        (Some(&pki.folder("node-1")), USAGE, "not of a person"),
    ];
    for (folder, code, hint) in strangers {
        for arguments in [&["status"][..], &migrate] {
            let call = cluster.baton_as(folder, arguments).await.unwrap();
            assert_eq!(call.code, code, "{folder:?} {call}");
            assert!(call.stderr.contains(hint), "{folder:?} {call}");
        }
    }
    assert_eq!(lab.owner(switch).await.unwrap(), owner);
    let logged = cluster.ids().any(|node| log_lines(cluster, node, "refused a request") > 0);
    assert!(logged, "who was refused what is in a log");

    let moved = cluster.baton_as(Some(&person("operator")), &migrate).await.unwrap();
    assert_eq!(moved.code, DONE, "{moved}");
    let history = cluster.baton(&["switch", "history", &dpid]).await.unwrap();
    let last = history.json["changes"].as_array().unwrap().last().unwrap();
    assert_eq!(last["actor"], "operator", "{history}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn certificates_are_replaced_under_load_without_effect() {
    let mut lab = start_with(2, secured()).await;
    lab.set_rate(200);
    let before = lab.cluster.switches().await.unwrap();
    for node in lab.cluster.ids() {
        let folder = format!("node-{node}");
        lab.cluster.pki().unwrap().call(&["rotate", &folder]).await.unwrap();
        lab.cluster.reload(node).unwrap();

        until_logged(&lab.cluster, node, "new certificates are in use").await;
        lab.switches[0].answers(50).await.unwrap();
    }
    assert_eq!(lab.cluster.switches().await.unwrap(), before, "no owner, token or session");
    // Connections that are made anew show the new ones.
    let owner = lab.owner(&lab.switches[0]).await.unwrap();
    let other = lab.another(owner);
    place(&lab, &lab.switches[1], owner).await;
    lab.cluster.kill(other).await.unwrap();
    lab.cluster.run(other).unwrap();
    lab.cluster.healthy().await.unwrap();
    lab.settled().await.unwrap();
    nothing_lost(&lab).await;
}
