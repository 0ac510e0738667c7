//! Declared flows, groups and meters, beside the pipeline.

use super::*;
use network::declared::{State, cookie};
use openflow::{GroupId, GroupMod, MeterId, MeterMod, TableId};
use worlds::sim::pipeline::dump;

/// Returns a flow that uses a meter and a group, which uses another group.
fn objects() -> Target {
    let group = |text| ofctl::parse_group(text, &()).unwrap();
    let meter = ofctl::parse_meter("meter=7,pktps,band=type=drop,rate=100").unwrap();
    Target::new(
        1,
        [Declared::new("web", flow("priority=100,tcp,tp_dst=80,actions=meter:7,group:1"))],
        [
            Declared::new("1", group("group_id=1,type=all,bucket=group:2")),
            Declared::new("2", group("group_id=2,type=all,bucket=output:2")),
        ],
        [Declared::new("7", meter)],
    )
}

/// Returns the declared objects that were written, in order.
fn written(writes: &[Write]) -> Vec<String> {
    let name = |write: &Write| match &write.message {
        Message::FlowMod(flow) if cookie::is_declared(flow.cookie) => Some("flow".to_owned()),
        Message::GroupMod(group) => Some(format!("group {}", group.group_id.0)),
        Message::MeterMod(meter) if meter.meter_id == MeterId(7) => Some("meter".to_owned()),
        _ => None,
    };
    writes.iter().filter_map(name).collect()
}

fn declared_flows(cluster: &Scripted) -> Vec<Flow> {
    let flows = cluster.switch.flows().iter();
    flows.filter(|flow| cookie::is_declared(flow.cookie)).cloned().collect()
}

fn assert_installed(cluster: &Scripted) {
    let states: Vec<State> =
        cluster.declared_states().into_iter().map(|status| status.state).collect();
    assert_eq!(states, [const { State::Installed }; 4]);
    let switch = &cluster.switch;
    assert_eq!((declared_flows(cluster).len(), switch.groups().len()), (1, 2));
    assert!(switch.meters().iter().any(|meter| meter.meter_id == MeterId(7)));
}

#[test]
fn objects_come_before_their_users_and_go_after_them() {
    let mut cluster = installed(denying(&[23]));
    cluster.declare(objects());
    cluster.run_for(2 * SECOND);
    assert_installed(&cluster);
    let writes = cluster.take_writes();
    assert_eq!(written(&writes), ["meter", "group 2", "group 1", "flow"]);
    assert!(writes.iter().all(|write| !write.is_refused));

    cluster.declare(Target::new(2, [], [], []));
    cluster.run_for(SOON);
    let writes = cluster.take_writes();
    let mut removed = written(&writes);
    assert_eq!(removed[0], "flow");
    removed.retain(|name| name.starts_with("group"));
    assert_eq!(removed, ["group 1", "group 2"]);
    assert!(writes.iter().all(|write| !write.is_refused));
    assert!(declared_flows(&cluster).is_empty() && cluster.switch.groups().is_empty());
    assert_eq!(dump(&cluster.switch), installation(denying(&[23])).objects);
}

#[test]
fn a_new_or_restarted_switch_gets_its_rules_before_declared_flows() {
    let rules = installation(denying(&[23]));
    let mut cluster = cluster(Version::V1_3);
    cluster.change_policy(switched([DPID], denying(&[23])));
    cluster.declare(objects());
    for start in [Scripted::connect, Scripted::restart_switch] {
        start(&mut cluster);
        cluster.run_for(2 * SECOND);
        assert_installed(&cluster);
        for write in cluster.take_writes() {
            let has_declared = write.flows.iter().any(|flow| cookie::is_declared(flow.cookie));
            assert!(rules.is_in_force(&write.flows) || !has_declared, "{:?}", write.message);
        }
    }
}

#[test]
fn declared_flows_wait_while_the_switch_refuses_its_rules() {
    let mut cluster = cluster(Version::V1_3);
    cluster.refuses = |flow| Stage::of(flow.cookie) == Some(Stage::Rules);
    cluster.change_policy(switched([DPID], denying(&[23])));
    cluster.declare(objects());
    cluster.connect();
    cluster.run_for(SOON);
    assert_eq!(declared_flows(&cluster), []);
    cluster.refuses = |_| false;
    cluster.run_for(LONG);
    assert_installed(&cluster);
}

#[test]
fn a_new_owner_rewrites_no_declared_object() {
    for change_owner in [Scripted::migrate, Scripted::fail_over] {
        let mut cluster = installed(denying(&[23]));
        cluster.declare(objects());
        cluster.run_for(2 * SECOND);
        cluster.take_writes();
        change_owner(&mut cluster);
        cluster.run_for(SOON);
        assert_installed(&cluster);
        assert_eq!(written(&cluster.take_writes()), [""; 0]);
    }
}

#[test]
fn deleted_and_modified_objects_are_repaired() {
    let mut cluster = installed(denying(&[23]));
    cluster.declare(objects());
    cluster.run_for(SOON);
    let web = declared_flows(&cluster).remove(0);
    for damage in [
        Message::FlowMod(at_place_of(&web, FlowModCommand::DeleteStrict)),
        Message::FlowMod(at_place_of(&web, FlowModCommand::ModifyStrict)),
        Message::GroupMod(GroupMod::delete(GroupId::ALL)),
        Message::MeterMod(MeterMod::delete(MeterId(7))),
    ] {
        cluster.take_writes();
        cluster.send_as_outsider(damage.clone()).unwrap();
        cluster.run_for(SOON);
        assert_installed(&cluster);
        assert_eq!(declared_flows(&cluster)[0].instructions, web.instructions, "{damage:?}");
        assert_eq!(written(&cluster.take_writes()).last().unwrap(), "flow", "{damage:?}");
    }
}

#[test]
fn a_foreign_flow_keeps_its_place() {
    let mut cluster = installed(denying(&[23]));
    ofctl(&mut cluster, flow("priority=100,udp,actions=output:1"));
    let flows = cluster.switch.flows().to_vec();
    cluster.declare(only("udp", flow("priority=100,udp,actions=drop")));
    cluster.run_for(SOON);
    assert_eq!(cluster.declared_states()[0].state, State::Taken);
    assert_eq!(cluster.switch.flows(), flows);
}

#[test]
fn a_declared_table_miss_flow_takes_the_place_of_batons_while_it_is_declared() {
    let table_miss = |cluster: &Scripted| {
        let mut flows = cluster.switch.flows().iter();
        flows.find(|flow| flow.table_id == TableId(0) && flow.is_table_miss()).unwrap().cookie
    };
    let mut reactive = cluster(Version::V1_3);
    reactive.connect();
    for mut cluster in [reactive, installed(denying(&[23]))] {
        cluster.run_for(SECOND);
        let batons = table_miss(&cluster);
        cluster.declare(only("miss", flow("priority=0,actions=drop")));
        cluster.run_for(SOON);
        assert!(cookie::is_declared(table_miss(&cluster)));
        cluster.take_writes();
        cluster.run_for(LONG);
        assert_eq!(additions(&cluster.take_writes()), [""; 0], "nobody fights for the place");
        cluster.declare(Target::new(2, [], [], []));
        cluster.run_for(SOON);
        assert_eq!(table_miss(&cluster), batons);
    }
}

#[test]
fn the_pipeline_leaves_a_table_that_a_declared_flow_takes() {
    let mut cluster = installed(denying(&[23]));
    let table = of_stage(cluster.switch.flows(), Stage::Rules).next().unwrap().table_id;
    let flows = cluster.switch.flows().len();
    cluster.declare(only("high", flow("udp,actions=drop").with_table(table)));
    cluster.run_for(SOON);
    let in_table = cluster.switch.flows().iter().filter(|flow| flow.table_id == table);
    assert_eq!(Vec::from_iter(in_table.cloned()), declared_flows(&cluster));
    assert_eq!(cluster.switch.flows().len(), flows + 1);
}
