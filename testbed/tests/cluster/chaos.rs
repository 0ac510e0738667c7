//! Short runs of `testbed faults`, with all of its checks.

use super::common::*;
use std::time::Duration;
use testbed::faults::chaos::leader;
use testbed::faults::chaos::{self, Kind, Plan};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn randomised_faults_break_no_promise() {
    admit(8).await;
    let kinds = vec![Kind::Kill, Kind::Stop, Kind::Isolate, Kind::MinorityLeader, Kind::OneWay];
    let plan = Plan {
        nodes: 3,
        faults: 10,
        lasts: Duration::ZERO,
        seed: 1,
        kinds,
        at_once: 3,
        // So many that a victim owns some, and a broken replay loses their packet-ins.
        switches: 8,
        rate: 30,
        baton: None,
    };
    let outcome = chaos::run(&plan, |line| println!("{line}")).await.unwrap();
    assert!(outcome.is_good(), "{outcome:#?}");
    assert!(outcome.faults.len() == plan.kinds.len(), "{:?}", outcome.faults);
    assert!(outcome.migrations > 10 && outcome.operations > 500, "{outcome:#?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "test-all: slow"]
async fn leaders_die_while_nodes_come_and_go() {
    admit(8).await;
    let plan = leader::Plan { nodes: 3, kills: 2, seed: 31, baton: None };
    let outcome = leader::run(&plan, |line| println!("{line}")).await.unwrap();
    assert!(outcome.is_good(), "{outcome:#?}");
    assert_eq!((outcome.membership.joined, outcome.membership.left), (1, 1));
}
