//! The table-miss flow of reactive forwarding, and the meter of an overloaded switch.

use super::*;
use network::declared::Setup;
use network::pipeline::flat;
use network::{Mode, Policy, PolicyChange, Vlans};
use openflow::{Action, Instruction, PortNo};
use worlds::sim::pipeline::dump;

fn reactive(switch: Switch) -> Scripted {
    let mut cluster = Scripted::new(switch.with_versions(&[Version::V1_3]), Version::V1_3);
    cluster.connect();
    cluster.run_for(SECOND);
    cluster
}

/// Returns a switch that cannot run the pipeline, and one that can.
fn switches() -> [Switch; 2] {
    [Switch::new(DPID, 2), Switch::new(DPID, 2).with_extensions()]
}

/// Returns whether the switch has Baton's table-miss flow, as it is without a meter, and no other flow.
fn has_only_miss(cluster: &Scripted) -> bool {
    let miss = network::miss();
    let is_miss = |flow: &Flow| {
        flow.is_table_miss()
            && (flow.cookie, &flow.instructions) == (miss.cookie, &miss.instructions)
    };
    matches!(cluster.switch.flows(), [flow] if is_miss(flow))
}

#[test]
fn the_table_miss_flow_is_back_after_a_deletion_a_replacement_and_a_restart() {
    for switch in switches() {
        let mut cluster = reactive(switch);
        assert!(has_only_miss(&cluster));
        for round in 0..24 {
            ofctl(&mut cluster, FlowMod::delete());
            cluster.run_for(SECOND);
            assert!(has_only_miss(&cluster), "{round}");
        }
        ofctl(&mut cluster, flow("priority=0,actions=drop"));
        cluster.run_for(SOON);
        assert!(has_only_miss(&cluster));
        cluster.restart_switch();
        cluster.run_for(SECOND);
        assert!(has_only_miss(&cluster));
        cluster.take_writes();
        cluster.run_for(LONG);
        assert_eq!(cluster.take_writes().len(), 0, "a flow that is there is not written again");
    }
}

#[test]
fn a_refused_table_miss_flow_is_tried_again_after_pauses() {
    let mut cluster = cluster(Version::V1_3);
    cluster.refuses = |flow| flow.command == FlowModCommand::Add;
    cluster.connect();
    cluster.run_for(LONG);
    let tries = additions(&cluster.take_writes()).len();
    assert!((2..30).contains(&tries), "{tries}");
    cluster.refuses = |_| false;
    cluster.run_for(LONG);
    assert!(has_only_miss(&cluster));
}

#[test]
fn the_table_miss_flow_and_the_pipeline_take_each_others_place() {
    let mode = |mode| PolicyChange { mode: Some(mode), ..PolicyChange::default() };
    let mut cluster = reactive(Switch::new(DPID, 2).with_extensions());
    cluster.take_writes();
    cluster.change_policy(mode(Mode::Switched));
    cluster.run_for(SOON);
    assert!(cluster.switch.flows().iter().all(|flow| Stage::of(flow.cookie).is_some()));
    assert_eq!(dump(&cluster.switch), installation(RuleList::default()).objects);
    cluster.change_policy(mode(Mode::Reactive));
    cluster.run_for(SOON);
    assert!(has_only_miss(&cluster), "{:#?}", cluster.switch.flows());
    let has_miss = |flow: &Flow| flow.table_id.0 == 0 && flow.is_table_miss();
    assert!(cluster.take_writes().iter().all(|write| write.flows.iter().any(has_miss)));
}

#[test]
fn a_lasting_overload_is_metered_but_discovery_is_not() {
    let mut cluster = reactive(Switch::new(DPID, 2).with_extensions());
    cluster.is_overloaded = true;
    cluster.run_for(3 * SECOND);
    let [meter] = &cluster.switch.meters()[..] else { panic!("{:?}", cluster.switch.meters()) };
    let ask = Instruction::ApplyActions([Action::output(PortNo::CONTROLLER)].into_iter().collect());
    let [discovery @ .., miss] = cluster.switch.flows() else { panic!("no flow") };
    assert_eq!(miss.instructions[..], [Instruction::Meter(meter.meter_id), ask.clone()]);
    assert_eq!(discovery.len(), 2);
    assert!(discovery.iter().all(|flow| flow.instructions[..] == [ask.clone()]));

    let metered = cluster.switch.flows().to_vec();
    cluster.run_for(SOON);
    assert_eq!(cluster.switch.flows(), metered, "the comparisons take it for the table-miss flow");
    cluster.is_overloaded = false;
    cluster.run_for(SOON);
    assert!(has_only_miss(&cluster) && cluster.switch.meters().is_empty());
    for write in cluster.take_writes() {
        assert!(
            !write.is_refused && write.flows.iter().any(Flow::is_table_miss),
            "{:?}",
            write.message
        );
    }
}

#[test]
fn a_new_owner_takes_away_the_meter_that_the_last_one_has_left() {
    for change_owner in [Scripted::migrate, Scripted::fail_over] {
        let mut cluster = reactive(Switch::new(DPID, 2).with_extensions());
        cluster.is_overloaded = true;
        cluster.run_for(3 * SECOND);
        cluster.is_overloaded = false;
        change_owner(&mut cluster);
        assert_eq!(cluster.switch.meters().len(), 1);
        cluster.run_for(SOON);
        assert!(has_only_miss(&cluster) && cluster.switch.meters().is_empty());
    }
}

#[test]
fn an_overloaded_pipeline_gets_no_further_meter() {
    let mut cluster = installed(denying(&[23]));
    cluster.is_overloaded = true;
    cluster.run_for(SOON);
    assert_eq!(cluster.take_writes().len(), 0);
}

#[test]
fn a_plain_rule_takes_its_place_back_from_a_foreign_flow() {
    let policy = Policy::default().after(switched([DPID], denying(&[23]))).into();
    let setup = &Setup { policy, ..Setup::default() };
    let switch = flat::Switch { dpid: DPID, version: Version::V1_3, setup, vlans: Vlans::none() };
    let mut cluster = reactive(Switch::new(DPID, 2));
    cluster.declare(Target::new(1, switch.rules().0, [], []));
    cluster.run_for(SECOND);
    let drops = |cluster: &Scripted| {
        cluster.switch.flows().iter().find(|flow| flow.instructions.is_empty()).cloned()
    };
    let allow = at_place_of(&drops(&cluster).unwrap(), FlowModCommand::Add);
    ofctl(&mut cluster, allow.with_actions([Action::output(PortNo(1))]).with_cookie(0));
    assert_eq!(drops(&cluster), None);
    cluster.run_for(SOON);
    assert!(drops(&cluster).is_some(), "{:?}", cluster.declared_states());
}

#[test]
fn a_declared_flow_waits_for_no_tick() {
    for switch in switches() {
        let mut cluster = reactive(switch);
        let before = cluster.switch.flows().len();
        cluster.declare(only("telnet", flow("priority=9,tcp,actions=drop")));
        cluster.run_for(SECOND / 50);
        assert_eq!(cluster.switch.flows().len(), before + 1);
    }
}
