//! What others do to the pipeline is undone.

use super::*;
use openflow::{Action, Instruction, MeterConfig, MeterId, MeterMod, MeterModCommand, PortNo};
use worlds::sim::pipeline::{dump, forwards};

/// Returns the flow that drops the packets of a rule.
fn rule(cluster: &Scripted) -> Flow {
    let mut rules = of_stage(cluster.switch.flows(), Stage::Rules);
    rules.find(|flow| flow.instructions.is_empty()).unwrap().clone()
}

/// Asserts that the switch has the pipeline again, and that this has taken one flow.
fn assert_repaired(cluster: &mut Scripted) {
    assert_eq!(dump(&cluster.switch), installation(denying(&[23])).objects);
    let added = additions(&cluster.take_writes());
    assert_eq!(added.len(), 1, "{added:#?}");
}

#[test]
fn a_deleted_flow_is_back_at_once() {
    let mut cluster = installed(denying(&[23]));
    let deletion = at_place_of(&rule(&cluster), FlowModCommand::DeleteStrict);
    ofctl(&mut cluster, deletion);
    cluster.run_for(SECOND);
    assert_repaired(&mut cluster);
}

#[test]
fn a_replaced_flow_is_back_soon() {
    let mut cluster = installed(denying(&[23]));
    let replacement = at_place_of(&rule(&cluster), FlowModCommand::Add);
    ofctl(&mut cluster, replacement.with_actions([Action::output(PortNo(1))]));
    assert_ne!(dump(&cluster.switch), installation(denying(&[23])).objects);
    cluster.run_for(SOON);
    assert_repaired(&mut cluster);
}

#[test]
fn a_modified_flow_is_back_after_the_first_or_a_later_reading() {
    for age in [Duration::ZERO, LONG] {
        let mut cluster = installed(denying(&[23]));
        cluster.run_for(age);
        let modification = at_place_of(&rule(&cluster), FlowModCommand::ModifyStrict);
        ofctl(&mut cluster, modification.with_actions([Action::output(PortNo(1))]));
        assert_ne!(dump(&cluster.switch), installation(denying(&[23])).objects);
        cluster.run_for(LONG);
        assert_repaired(&mut cluster);
    }
}

#[test]
fn a_flow_with_a_cookie_of_the_pipeline_that_is_not_wanted_goes() {
    let mut cluster = installed(denying(&[23]));
    let cookie = rule(&cluster).cookie ^ 1;
    ofctl(&mut cluster, flow("table=243,priority=9,udp,actions=drop").with_cookie(cookie));
    cluster.run_for(SOON);
    assert_eq!(dump(&cluster.switch), installation(denying(&[23])).objects);
}

#[test]
fn deleted_meters_are_back_with_their_flows() {
    let mut cluster = installed(denying(&[23]));
    let (meters, flows) = (cluster.switch.meters(), cluster.switch.flows().to_vec());
    for meter in meters.iter().map(|it| it.meter_id).chain([MeterId::ALL]) {
        cluster.send_as_outsider(Message::MeterMod(MeterMod::delete(meter))).unwrap();
        cluster.run_for(SOON);
        assert_eq!(dump(&cluster.switch), installation(denying(&[23])).objects, "{meter:?}");
        let is_used = flows.iter().any(|it| it.instructions.contains(&Instruction::Meter(meter)));
        let has_lost_flows = !additions(&cluster.take_writes()).is_empty();
        assert_eq!(has_lost_flows, is_used || meter == MeterId::ALL, "{meter:?}");
    }
}

#[test]
fn an_emptied_or_restarted_switch_is_filled_again_with_its_rules_first() {
    let rules = installation(denying(&[23]));
    let delete_all: fn(&mut Scripted) = |cluster| ofctl(cluster, FlowMod::delete());
    for empty in [delete_all, Scripted::restart_switch] {
        let mut cluster = installed(denying(&[23]));
        empty(&mut cluster);
        cluster.run_for(SECOND);
        assert_eq!(dump(&cluster.switch), rules.objects);
        let writes = cluster.take_writes();
        assert!(writes.len() >= cluster.switch.flows().len());
        assert!(
            writes.iter().all(|write| rules.is_in_force(&write.flows) || !forwards(&write.flows))
        );
    }
}

#[test]
fn a_switch_that_is_emptied_every_second_is_filled_again_each_time() {
    let (mut cluster, wanted) = (installed(denying(&[23])), installation(denying(&[23])).objects);
    for round in 0..24 {
        ofctl(&mut cluster, FlowMod::delete());
        cluster.run_for(SECOND);
        assert!(dump(&cluster.switch) == wanted, "{round}");
    }
}

#[test]
fn each_modified_meter_gets_its_rate_back() {
    let mut cluster = installed(denying(&[23]));
    let wanted = cluster.switch.meters();
    assert_eq!(wanted.len(), 2);
    for MeterConfig { flags, meter_id, mut bands } in wanted.clone() {
        bands[0].rate = 1;
        let change = MeterMod { command: MeterModCommand::Modify, flags, meter_id, bands };
        cluster.send_as_outsider(Message::MeterMod(change)).unwrap();
        cluster.run_for(SOON);
        assert_eq!(cluster.switch.meters(), wanted);
    }
}
