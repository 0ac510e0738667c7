//! The table-miss flow and the overload meter.

use super::*;
use crate::layout::meters::OVERLOAD;
use crate::miss::COMPARE_EVERY;
use crate::{MeterChange, Needs, miss};
use openflow::{Instruction, MeterFlags, MultipartRequestBody};
use vswitch::Quirks;

const NEEDS: Needs = Needs {
    has_miss: true,
    may_meter: false,
    pipeline: crate::PipelineUse::Absent,
    is_moving: false,
    awaits_rules: false,
    slowness: 1,
};
const SET: MeterChange = MeterChange::Set(5_000, MeterFlags::PKTPS);

/// Returns a lab whose switch has just got its first owner.
fn refilled(mut lab: Lab, needs: Needs) -> Lab {
    lab.reconciler.need(needs);
    lab.reconciler.refill(lab.now);
    lab.step();
    lab
}

fn metered() -> Lab {
    let mut lab = refilled(Lab::new(), Needs { may_meter: true, ..NEEDS });
    lab.reconciler.change_meter(SET);
    lab.step();
    lab
}

fn has_miss(lab: &Lab) -> bool {
    lab.switch.flows().iter().any(|flow| (flow.cookie, flow.priority) == (miss().cookie, 0))
}

#[test]
fn what_somebody_deletes_now_and_then_is_put_back_at_once() {
    let mut lab = refilled(Lab::new(), NEEDS);
    for repairs in 1..=15 {
        lab.pass(1);
        lab.delete_flows();
        while lab.exchange() {}
        lab.step();
        assert!(has_miss(&lab), "{repairs}");
        assert_eq!(lab.reconciler.report().miss_repairs, repairs);
    }
}

#[test]
fn a_switch_that_throws_it_out_at_once_is_no_loop() {
    let mut lab = refilled(Lab::new(), NEEDS);
    for _ in 0..10_000 {
        lab.delete_flows();
        lab.step();
        lab.now += Duration::from_millis(100);
    }
    let (sent, _) = lab.changes_and_queries();
    assert!((200..220).contains(&sent), "{sent} times in 1,000 s");
}

#[test]
fn a_switch_that_refuses_it_is_asked_ever_more_rarely() {
    let mut lab = Lab::new();
    lab.fill_tables(true);
    let mut lab = refilled(lab, NEEDS);
    for _ in 0..1_000 {
        lab.pass(1);
        assert_eq!(lab.reconciler.report().miss_refusal, Some(ErrorCode::FLOW_MOD_TABLE_FULL));
    }
    let (sent, _) = lab.changes_and_queries();
    assert!((10..30).contains(&sent), "{sent} times in 1,000 s");
    lab.fill_tables(false);
    lab.pass(66);
    assert!(has_miss(&lab));
    assert_eq!(lab.reconciler.report().miss_refusal, None);
}

#[test]
fn a_comparison_finds_what_no_message_told() {
    for version in Version::ALL {
        let mut lab = refilled(Lab::speaking(version), NEEDS);
        let learnt = miss().with_priority(10).with_match(at(1));
        lab.send_foreign([miss().with_cookie(7), learnt].map(Message::FlowMod));
        assert!(!has_miss(&lab), "{version}");
        lab.pass(COMPARE_EVERY.as_secs() + 1);
        assert!(has_miss(&lab), "{version}");
    }
}

#[test]
fn a_new_owner_compares_at_once_and_writes_nothing() {
    let mut lab = refilled(Lab::new(), NEEDS);
    lab.change_owner();
    lab.changes_and_queries();
    lab.reconciler.need(NEEDS);
    lab.step();
    assert_eq!(lab.changes_and_queries(), (0, 1));
}

#[test]
fn a_switch_that_does_not_answer_is_not_asked_again() {
    let mut lab = refilled(Lab::new(), NEEDS);
    lab.received = |message| !matches!(message, Message::MultipartRequest(_));
    lab.pass(1_000);
    assert_eq!(lab.changes_and_queries(), (1, 1));
}

#[test]
fn the_flow_and_its_comparison_are_in_the_configured_table() {
    let mut lab = Lab::new();
    lab.switch.set_quirks(Quirks { first_table: TableId(2), ..Quirks::default() });
    lab.reconciler = Reconciler::new(Version::V1_3, TableId(2));
    let mut lab = refilled(lab, NEEDS);
    lab.pass(COMPARE_EVERY.as_secs() + 1);
    let Some(Message::MultipartRequest(query)) = lab.sent.last() else { panic!("{:?}", lab.sent) };
    let MultipartRequestBody::Flow(query) = &query.body else { panic!("{query:?}") };
    assert_eq!((query.table_id, lab.switch.flows()[0].table_id), (TableId(2), TableId(2)));
    assert_eq!(lab.changes_and_queries(), (1, 1));
}

#[test]
fn a_declared_flow_takes_its_place_and_gives_it_back() {
    let mut lab = refilled(Lab::new(), NEEDS);
    lab.declare_flows([flow("normal", FlowMod::add().with_actions([Action::output(PortNo(2))]))]);
    lab.pass(20);
    assert_eq!((has_miss(&lab), lab.state("normal")), (false, State::Installed));
    lab.declare_flows([]);
    lab.step();
    assert!(has_miss(&lab));
}

#[test]
fn declared_flows_wait_for_the_rules_and_for_the_end_of_a_move() {
    for needs in [Needs { awaits_rules: true, ..NEEDS }, Needs { is_moving: true, ..NEEDS }] {
        let mut lab = refilled(Lab::new(), needs);
        lab.declare_flows([flow("a", to(1, 2))]);
        lab.pass(5);
        assert_eq!((has_miss(&lab), lab.switch.flows().len()), (true, 1), "{needs:?}");
        lab.reconciler.need(NEEDS);
        lab.step();
        assert_eq!(lab.state("a"), State::Installed);
    }
}

#[test]
fn no_flow_uses_the_meter_when_it_goes_and_discovery_never_does() {
    let mut lab = metered();
    let uses_meter =
        |flow: &vswitch::Flow| flow.instructions.contains(&Instruction::Meter(OVERLOAD));
    let mut flows: Vec<_> =
        lab.switch.flows().iter().map(|it| (it.priority, uses_meter(it))).collect();
    flows.sort_unstable();
    assert_eq!(flows, [(0, true), (1, false), (1, false)]);
    lab.watch = |switch| assert!(switch.flows().iter().any(|flow| flow.priority == 0));
    lab.reconciler.change_meter(MeterChange::Take);
    lab.step();
    assert_eq!((lab.switch.flows().len(), lab.switch.meters().len()), (1, 0));
}

#[test]
fn a_changed_meter_gets_its_flows_back() {
    let mut lab = metered();
    lab.delete_flows();
    lab.pass(1);
    assert_eq!((lab.switch.flows().len(), lab.reconciler.report().meter.rate), (1, Some(0)));
    lab.reconciler.change_meter(MeterChange::Change(2_000, MeterFlags::PKTPS));
    lab.step();
    assert_eq!((lab.switch.flows().len(), lab.switch.meters()[0].bands[0].rate), (3, 2_000));
}

#[test]
fn a_new_owner_finds_the_meter_and_takes_no_other_for_it() {
    let mut other = Lab::new();
    other.send_foreign([Message::MeterMod(meter(1, 100))]);
    for (mut lab, rate) in [(metered(), Some(0)), (other, None)] {
        lab.change_owner();
        lab.reconciler.need(Needs { may_meter: true, ..NEEDS });
        lab.step();
        assert_eq!(lab.reconciler.report().meter.rate, rate);
    }
}

#[test]
fn a_switch_with_few_meters_gets_none() {
    let features = |max_meter| openflow::MeterFeatures {
        max_meter,
        capabilities: (MeterFlags::PKTPS | MeterFlags::STATS).bits().into(),
        ..Default::default()
    };
    assert_eq!(crate::meter::packet_flags(&features(16), OVERLOAD), None);
    assert_eq!(crate::meter::packet_flags(&features(65_535), OVERLOAD), Some(MeterFlags::PKTPS));
}
