//! Every protocol under load: each packet-in is answered once, and the roles end as specified.

use super::common::*;
use migration::Protocol;
use openflow::{Role, Version};

const RATE: u64 = 500;

/// Moves the first switch by `protocol` while it carries traffic.
pub(super) async fn moved(lab: &Lab, protocol: Protocol, to: u64) -> Migrated {
    let switch = &lab.switches[0];
    switch.answers(20).await.unwrap();
    let how = ["--to", &to.to_string(), "--protocol", protocol.name()];
    let migrated = lab.cluster.migrate_by(switch.dpid(), &how).await.unwrap();
    assert_eq!(migrated.winner, Some(to), "{protocol}");
    migrated
}

/// Waits until each node has the role at the first switch that is told for it.
async fn roles(lab: &Lab, wanted: &[(u64, Role)]) {
    let switch = &lab.switches[0];
    until(&format!("roles {wanted:?}"), async || {
        let found: Vec<_> = wanted.iter().map(|&(node, _)| (node, switch.role(node))).collect();
        let agree = wanted.iter().all(|&(node, role)| switch.role(node) == Some(role));
        ensure(agree, &found)
    })
    .await;
}

/// Lets all other nodes race for the first switch, and checks that the losers end as slaves.
async fn race(lab: &Lab, protocol: &str, rule: &str) -> Migrated {
    let switch = &lab.switches[0];
    switch.answers(20).await.unwrap();
    let owner = lab.owner(switch).await.unwrap();
    let others = |than: u64| lab.cluster.ids().filter(move |&node| node != than);
    let list = others(owner).map(|node| node.to_string()).collect::<Vec<_>>().join(",");
    let how = ["--candidates", &list, "--rule", rule, "--protocol", protocol];
    let migrated = lab.cluster.migrate_by(switch.dpid(), &how).await.unwrap();
    lab.agrees().await.unwrap();
    let slaves: Vec<_> = others(migrated.winner.unwrap()).map(|node| (node, Role::Slave)).collect();
    roles(lab, &slaves).await;
    migrated
}

#[tokio::test(flavor = "multi_thread")]
async fn every_protocol_from_master_to_master_is_exact() {
    let lab = start(1).await;
    lab.switches[0].set_rate(RATE);
    let protocols = [
        Protocol::Erc,
        Protocol::ErcEarly,
        Protocol::ErcPrecopy,
        Protocol::ErcCheckpoint,
        Protocol::Elasticon,
        Protocol::Direct,
    ];
    for round in 0..8 {
        for protocol in protocols {
            let owner = lab.owner(&lab.switches[0]).await.unwrap();
            moved(&lab, protocol, (owner + round % 2) % 3 + 1).await;
            lab.agrees().await.unwrap();
        }
    }
    once_and_in_order(&lab).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: starts real nodes"]
async fn candidates_race_and_losers_are_slaves_again() {
    let lab = start_with(1, Options { nodes: 4, ..long_leases() }).await;
    let switch = &lab.switches[0];
    switch.set_rate(RATE);
    for _ in 0..3 {
        for protocol in ["erc", "elasticon"] {
            for rule in ["first", "ready-first", "score"] {
                let migrated = race(&lab, protocol, rule).await;
                let winner = migrated.candidates.iter().find(|it| Some(it.node) == migrated.winner);
                assert!(winner.unwrap().probe_us.is_some(), "{migrated:?}");
            }
        }
    }
    once_and_in_order(&lab).await;
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn a_switch_of_openflow_1_0_moves_by_the_roles_of_nicira() {
        let old = |switch| switches::Options { versions: vec![Version::V1_0], ..switch };
        let lab = start_adjusted(1, long_leases(), old).await;
        lab.switches[0].set_rate(RATE);
        for protocol in [Protocol::Erc, Protocol::Elasticon, Protocol::ErcEarly, Protocol::Erc] {
            let owner = lab.owner(&lab.switches[0]).await.unwrap();
            let next = owner % 3 + 1;
            moved(&lab, protocol, next).await;
            roles(&lab, &[(owner, Role::Slave), (next, Role::Master)]).await;
        }
        let dpid = lab.switches[0].dpid().to_string();
        let call = ["migrate", &dpid, "--auto", "--protocol", "direct"];
        let refused = lab.cluster.baton(&call).await.unwrap();
        assert!(refused.done().unwrap_err().0.contains("a switch of OpenFlow 1.0"));
        once_and_in_order(&lab).await;
    }
}
