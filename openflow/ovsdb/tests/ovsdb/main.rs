//! Plans, checks and the client. `testbed/mininet/managers.py` runs them against Open vSwitch.

#![allow(clippy::unwrap_used)]

mod fuzz;

use names::NodeId;
use openflow::Dpid;
use ovsdb::{Address, Client, Cluster, Database, Error, Event, Plan, Sessions, Settings, check};
use proptest::prelude::*;
use serde_json::{Value, json};

/// A cluster whose node 1 owns switch 1.
fn cluster(nodes: &[u64], connected: &[u64]) -> Cluster {
    let address = |&node: &u64| (NodeId(node), Address::Known(format!("10.0.0.{node}:6653")));
    let connected = connected.iter().copied().map(NodeId).collect();
    Cluster {
        id: 7,
        controllers: nodes.iter().map(address).collect(),
        switches: [(Dpid(1), Sessions { owner: Some(NodeId(1)), connected })].into(),
        ..Cluster::default()
    }
}

fn marked(node: u64) -> Value {
    let mark = format!("0000000000000007/{node}/10.0.0.{node}:6653");
    json!({ "target": format!("tcp:10.0.0.{node}:6653"), "external_ids": ["map", [["baton", mark]]] })
}

fn with(mut row: Value, column: &str, value: impl Into<Value>) -> Value {
    row[column] = value.into();
    row
}

fn insert(database: &mut Database, table: &str, rows: &[Value]) -> Value {
    let uuids = rows.iter().enumerate().map(|(index, row)| {
        let uuid = format!("{table}{index}");
        database.set(table, &uuid, Some(row));
        json!(["uuid", uuid])
    });
    json!(["set", Vec::from_iter(uuids)])
}

fn bridge(controllers: &[Value]) -> Database {
    let mut database = Database::default();
    let list = insert(&mut database, "Controller", controllers);
    let row =
        json!({ "name": "s1", "datapath_id": "1", "fail_mode": "secure", "controller": list });
    insert(&mut database, "Bridge", &[row]);
    database
}

fn plan(database: &Database, cluster: &Cluster) -> Plan {
    Plan::next(NodeId(1), database, cluster, Settings::default()).unwrap_or_default()
}

fn changes(controllers: &[Value], cluster: &Cluster) -> String {
    plan(&bridge(controllers), cluster).changes().join(", ")
}

#[test]
fn a_row_goes_only_after_all_are_added_and_one_is_connected() {
    let add = "s1: add tcp:10.0.0.3:6653";
    assert_eq!(changes(&[1, 2].map(marked), &cluster(&[2, 3], &[2])), add);
    assert_eq!(changes(&[1, 2, 3].map(marked), &cluster(&[2, 3], &[])), "");
    assert_eq!(changes(&[1, 2, 3].map(marked), &cluster(&[], &[1])), "");
    let remove = "s1: remove tcp:10.0.0.1:6653";
    assert_eq!(changes(&[1, 2, 3].map(marked), &cluster(&[2, 3], &[3])), remove);
}

#[test]
fn only_a_bridge_that_names_a_node_and_is_connected_is_changed() {
    let named = [json!({ "target": "tcp:10.0.0.1" })];
    let expected = "s1: adopt tcp:10.0.0.1, s1: add tcp:10.0.0.2:6653";
    assert_eq!(changes(&named, &cluster(&[1, 2], &[1])), expected);
    assert_eq!(changes(&named, &cluster(&[1, 2], &[])), "");
    assert_eq!(changes(&named, &cluster(&[2, 3], &[2])), "");
    assert_eq!(changes(&[], &cluster(&[1, 2], &[1])), "");
    assert_eq!(changes(&[marked(1)], &Cluster { switches: [].into(), ..cluster(&[2], &[]) }), "");
}

#[test]
fn rows_of_users_and_of_other_clusters_stay() {
    let other = json!(["map", [["baton", "0000000000000008/3/10.0.0.3:6653"]]]);
    let rows = [
        marked(1),
        with(marked(2), "target", "tcp:10.9.9.9:6653"),
        with(marked(3), "external_ids", other),
        json!({ "target": "ptcp:6654" }),
    ];
    assert_eq!(changes(&rows, &cluster(&[1], &[1])), "");
    // Node 4 is connected, so one of these rows leads to it.
    assert_eq!(changes(&rows, &cluster(&[1, 4], &[1, 4])), "");
}

#[test]
fn rows_of_ancestors_are_adopted_or_removed() {
    let restored = Cluster { id: 9, ancestors: vec![8, 7], ..cluster(&[1], &[1]) };
    let expected = "s1: adopt tcp:10.0.0.1:6653, s1: remove tcp:10.0.0.2:6653";
    assert_eq!(changes(&[1, 2].map(marked), &restored), expected);
}

#[test]
fn with_tls_a_plain_row_changes_unless_it_is_in_use() {
    let secured = |connected| Cluster { has_tls: true, ..cluster(&[1], connected) };
    assert_eq!(changes(&[marked(1)], &secured(&[])), r#"s1: set target="ssl:10.0.0.1:6653""#);
    assert_eq!(changes(&[with(marked(1), "is_connected", true)], &secured(&[1])), "");
    let both = [marked(1), with(marked(1), "target", "ssl:10.0.0.1:6653")];
    assert_eq!(changes(&both, &secured(&[1])), "s1: remove tcp:10.0.0.1:6653");
    assert_eq!(changes(&both[1..], &cluster(&[1], &[])), "");
}

#[test]
fn a_replacement_at_the_same_address_takes_the_row_over() {
    let mut cluster = cluster(&[1, 2], &[1]);
    cluster.controllers.insert(NodeId(9), cluster.controllers[&NodeId(2)].clone());
    assert_eq!(changes(&[1, 2].map(marked), &cluster), "s1: adopt tcp:10.0.0.2:6653");
}

#[test]
fn a_manager_stays_while_its_node_is_silent() {
    let (mut database, mut cluster) = (bridge(&[marked(1)]), cluster(&[1], &[1]));
    let list = insert(&mut database, "Manager", &[1, 2, 3].map(marked));
    insert(&mut database, "Open_vSwitch", &[json!({ "manager_options": list })]);
    cluster.managers = cluster.controllers.clone();
    cluster.managers.insert(NodeId(2), Address::Unknown);
    assert_eq!(plan(&database, &cluster).changes(), ["managers: remove tcp:10.0.0.3:6653"]);
}

#[test]
fn only_the_owner_replaces_a_setting() {
    let settings = Settings { max_backoff_ms: Some(1_000), ..Settings::default() };
    let writes = |node, row| {
        Plan::next(NodeId(node), &bridge(&[row]), &cluster(&[1], &[1]), settings).is_some()
    };
    let set_to = |ms| with(marked(1), "max_backoff", ms);
    assert!(writes(2, marked(1)) && writes(1, set_to(2_000)));
    assert!(!writes(2, set_to(2_000)) && !writes(1, set_to(1_000)));

    let (mut database, mut cluster) = (bridge(&[marked(1)]), cluster(&[1], &[1]));
    let row = json!({ "datapath_id": "1", "controller": ["uuid", "Controller0"] });
    insert(&mut database, "Bridge", &[row]);
    let secure = Settings { secure: true, ..Settings::default() };
    let secures = |node, of: &Cluster| Plan::next(NodeId(node), &database, of, secure).is_some();
    assert!(secures(2, &cluster), "the owner has no OVSDB port");
    cluster.managers = cluster.controllers.clone();
    assert!(secures(1, &cluster) && !secures(2, &cluster));
    cluster.switches.insert(Dpid(1), Sessions::default());
    assert!(secures(2, &cluster), "there is no owner");
}

#[test]
fn a_new_row_depends_on_the_list_and_is_like_its_neighbour() {
    let row = with(with(marked(1), "connection_mode", "out-of-band"), "controller_rate_limit", 100);
    let plan = plan(&bridge(&[row]), &cluster(&[1, 2], &[1]));
    let [wait, insert, _] = plan.operations() else { panic!("{plan:?}") };
    assert_eq!(wait["rows"], json!([{ "controller": ["set", [["uuid", "Controller0"]]] }]));
    assert_eq!(insert["row"], with(marked(2), "connection_mode", "out-of-band"));
}

#[test]
fn harmful_settings_are_found_in_the_rows_of_nodes() {
    for (column, value) in [
        ("controller_rate_limit", json!(100)),
        ("controller_queue_size", json!(99)),
        ("enable_async_messages", json!(false)),
        ("type", json!("service")),
    ] {
        let database = bridge(&[marked(1), with(marked(2), column, value)]);
        let next = |nodes: &[u64]| {
            let found = check(&database, database.bridges().next().unwrap(), &cluster(nodes, &[1]));
            Vec::from_iter(found.into_iter().map(|finding| finding.next))
        };
        assert_eq!(next(&[1, 2]), [format!("ovs-vsctl clear Controller Controller1 {column}")]);
        assert_eq!(next(&[1]), [""; 0]);
        assert!(include_str!("../../../../docs/switches.md").contains(&format!("| `{column}")));
    }
}

#[test]
fn a_lost_race_is_no_refusal() {
    for (result, event) in [
        (json!([{}, { "count": 1 }]), Event::Committed),
        (json!([{ "error": "timed out" }, null]), Event::Outdated),
        (json!([{}, { "error": "not allowed" }]), Event::Refused("not allowed".to_owned())),
    ] {
        let mut client = Client::start();
        client.transact(&Plan::default());
        let reply = json!({ "id": "transact", "result": result, "error": null }).to_string();
        assert_eq!(client.handle(reply.as_bytes()), Ok(vec![event]));
        assert!(!client.is_transacting());
    }
}

#[test]
fn messages_and_rows_are_bounded() {
    assert_eq!(Client::start().handle(&[4, 0, 0, 8]), Err(Error::NotJson));
    assert_eq!(Client::start().handle(&vec![b'{'; 5 << 20]), Err(Error::LongMessage(4 << 20)));
    let tiny = format!(r#"{{"a":[{}0]}}"#, r#"{"":0},"#.repeat(120_000));
    assert_eq!(Client::start().handle(tiny.as_bytes()), Err(Error::LargeDatabase(96 << 20)));
    let fill = |rows: usize| {
        let mut client = Client::start();
        (0..1_200).try_for_each(|n| {
            let tables = json!({ "Bridge": { format!("{:4000}", n % rows): { "new": {} } } });
            let update = json!({ "method": "update", "params": [null, tables] });
            client.handle(update.to_string().as_bytes()).map(drop)
        })
    };
    assert_eq!((fill(10), fill(1_200)), (Ok(()), Err(Error::LargeDatabase(4 << 20))));
}

const SESSION: &[u8] = include_bytes!("../../../fuzz/corpus/ovsdb/session");

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn every_echo_is_answered_however_it_is_split(text in r#"[{}"\\é a]{0,12}"#, size in 1..40usize) {
        let mut client = Client::start();
        client.take_output();
        let request = format!("{}\n", json!({ "id": 1, "method": "echo", "params": [{ "a": text }] }));
        for part in request.repeat(2).as_bytes().chunks(size) {
            client.handle(part).unwrap();
        }
        let reply = json!({ "id": 1, "result": [{ "a": text }], "error": null });
        prop_assert_eq!(client.take_output(), reply.to_string().repeat(2).into_bytes());
    }

    #[test]
    fn a_damaged_session_is_read_or_refused(at in 0..SESSION.len(), byte in 0..128u8) {
        let mut session = SESSION.to_vec();
        session[at] = byte;
        fuzz::stream(&session);
    }
}
