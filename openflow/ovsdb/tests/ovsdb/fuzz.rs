//! The fuzz target `ovsdb`.

use names::NodeId;
use openflow::Dpid;
use ovsdb::{Address, Client, Cluster, Plan, Sessions, Settings, check};

/// Checks that a stream has the same effect however it arrives, and that its rows can be planned for and checked.
pub(crate) fn stream(input: &[u8]) {
    let (mut whole, mut split) = (Client::start(), Client::start());
    let events: Result<Vec<_>, _> = input.chunks(3).map(|part| split.handle(part)).collect();
    assert_eq!(whole.handle(input), events.map(|events| events.concat()));
    assert_eq!((whole.take_output(), whole.database()), (split.take_output(), split.database()));

    let nodes = [1, 2].map(|node| (NodeId(node), Address::Known(format!("10.0.0.{node}:6653"))));
    let cluster = Cluster {
        controllers: nodes.clone().into(),
        managers: nodes.into(),
        switches: [(Dpid(1), Sessions { owner: None, connected: [NodeId(1)].into() })].into(),
        ..Cluster::default()
    };
    let database = whole.database();
    if let Some(plan) = Plan::next(NodeId(1), database, &cluster, Settings::default()) {
        assert_eq!(plan.operations()[0]["op"], "wait");
    }
    for finding in database.bridges().flat_map(|bridge| check(database, bridge, &cluster)) {
        assert!(!(finding.what + &finding.next).contains(char::is_control));
    }
}
