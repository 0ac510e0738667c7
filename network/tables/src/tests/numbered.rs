//! Groups and meters: they come before the flows that use them, and go after.

use super::*;

/// Returns a flow that sends to a group.
fn by_group(port: u32, number: u32) -> FlowMod {
    drops(port).with_actions([Action::Group(GroupId(number))])
}

fn leads_to(number: u32) -> Action {
    Action::Group(GroupId(number))
}

fn out_of(port: u32) -> Action {
    Action::output(PortNo(port))
}

impl Lab {
    fn declare_all(
        &mut self,
        flows: impl IntoIterator<Item = Declared<FlowMod>>,
        groups: impl IntoIterator<Item = Declared<GroupMod>>,
        meters: impl IntoIterator<Item = Declared<MeterMod>>,
    ) {
        self.target = Target::new(self.target.revision, flows, groups, meters);
        self.declare();
    }

    fn group_numbers(&self) -> Vec<u32> {
        self.switch.groups().iter().map(|group| group.group_id.0).collect()
    }

    /// Returns what was sent that changes the switch, in its order, and forgets it.
    fn order(&mut self) -> Vec<String> {
        let sent = std::mem::take(&mut self.sent).into_iter();
        sent.filter_map(|message| match message {
            Message::FlowMod(flow) => Some(format!("{:?} flow", flow.command)),
            Message::GroupMod(group) => {
                Some(format!("{:?} group {}", group.command, group.group_id.0))
            }
            Message::MeterMod(meter) => {
                Some(format!("{:?} meter {}", meter.command, meter.meter_id.0))
            }
            _ => None,
        })
        .collect()
    }
}

#[test]
fn what_is_used_comes_first_and_goes_last() {
    let mut lab = Lab::new();
    let metered = drops(2).with_instructions([openflow::Instruction::Meter(MeterId(1))]);
    let flows = [flow("a", by_group(1, 1)), flow("b", metered)];
    let groups =
        [Declared::new("a", group(1, leads_to(2))), Declared::new("b", group(2, out_of(3)))];
    lab.declare_all(flows, groups, [Declared::new("slow", meter(1, 10))]);
    lab.pass(1);
    assert_eq!(lab.order(), ["Add meter 1", "Add group 2", "Add group 1", "Add flow", "Add flow"]);
    assert!(lab.reconciler.states().iter().all(|status| status.state == State::Installed));
    lab.declare_all([], [], []);
    lab.pass(2);
    let gone = "DeleteStrict flow";
    assert_eq!(lab.order(), [gone, gone, "Delete group 1", "Delete group 2", "Delete meter 1"]);
    assert_eq!((lab.group_numbers(), lab.switch.meters().len()), (vec![], 0));
    lab.pass(100);
    assert!(lab.order().is_empty());
}

#[test]
fn a_new_owner_finds_groups_and_meters_in_place() {
    let mut lab = Lab::new();
    let groups = [Declared::new("a", group(1, out_of(3)))];
    lab.declare_all([flow("a", by_group(1, 1))], groups, [Declared::new("slow", meter(1, 10))]);
    lab.pass(1);
    lab.change_owner();
    lab.sent.clear();
    lab.step();
    assert_eq!(lab.changes_and_queries(), (0, 3));
}

#[test]
fn a_group_is_changed_in_place() {
    let mut lab = Lab::new();
    lab.declare_all([flow("a", by_group(1, 1))], [Declared::new("a", group(1, out_of(3)))], []);
    lab.pass(1);
    lab.order();
    lab.watch = |switch| assert_eq!((switch.groups().len(), switch.flows().len()), (1, 1));
    lab.target.groups = Target::new(0, [], [Declared::new("a", group(1, out_of(4)))], []).groups;
    lab.declare();
    lab.pass(1);
    assert_eq!(lab.order(), ["Modify group 1"]);
    assert_eq!(lab.switch.groups()[0].buckets[0].actions, [out_of(4)]);
}

#[test]
fn a_foreign_group_is_not_overwritten_unless_it_is_held() {
    let mut lab = Lab::new();
    lab.send_foreign([Message::GroupMod(group(1, out_of(4)))]);
    lab.declare_all([], [Declared::new("a", group(1, out_of(3)))], []);
    lab.pass(20);
    assert_eq!((lab.state("a"), lab.order()), (State::Taken, vec![]));
    lab.declare_all([], [], []);
    lab.pass(20);
    assert_eq!(lab.group_numbers(), [1]);
    let held = Declared::new("a", group(1, out_of(3))).with_claim(Claim::Held);
    lab.declare_all([], [held], []);
    lab.pass(1);
    assert_eq!((lab.state("a"), lab.order()), (State::Installed, vec!["Modify group 1".into()]));
}

#[test]
fn a_group_that_was_deleted_comes_back_with_its_flows() {
    let mut lab = Lab::new();
    lab.declare_all([flow("a", by_group(1, 1))], [Declared::new("a", group(1, out_of(3)))], []);
    lab.pass(1);
    lab.send_foreign([Message::GroupMod(GroupMod::delete(GroupId::ALL))]);
    assert!(lab.flows().is_empty());
    lab.pass(1);
    assert_eq!(lab.flows(), ["5 in_port=1 -> group 1"]);
}

#[test]
fn a_group_that_a_foreign_flow_uses_stays_until_that_is_gone() {
    let mut lab = Lab::new();
    lab.declare_all([], [Declared::new("a", group(1, out_of(3)))], []);
    lab.pass(1);
    lab.send_foreign([Message::FlowMod(by_group(2, 1).with_cookie(7))]);
    let retired = Declared::new("a", group(1, out_of(3))).with_claim(Claim::Retired);
    lab.declare_all([], [retired], []);
    lab.pass(30);
    assert_eq!((lab.flows().len(), lab.state("a")), (1, State::InUse));
    lab.send_foreign([Message::FlowMod(FlowMod::delete())]);
    lab.pass(15);
    assert_eq!((lab.group_numbers(), lab.state("a")), (vec![], State::Removed));
}

#[test]
fn a_flow_without_its_group_is_refused_until_that_is_there() {
    let mut lab = Lab::new();
    lab.declare_all([flow("a", by_group(1, 1)), flow("b", to(2, 3))], [], []);
    lab.pass(20);
    let State::Refused(error) = lab.state("a") else { panic!() };
    assert_eq!(error.code, ErrorCode::BAD_ACTION_OUT_GROUP);
    assert_eq!(lab.state("b"), State::Installed);
    let flows = [flow("a", by_group(1, 1)), flow("b", to(2, 3))];
    lab.declare_all(flows, [Declared::new("g", group(1, out_of(3)))], []);
    lab.pass(1);
    assert_eq!(lab.state("a"), State::Installed);
}

#[test]
fn a_refused_group_is_tried_with_backoff() {
    let mut lab = Lab::new();
    let groups =
        [Declared::new("a", group(1, Action::PopVlan)), Declared::new("b", group(2, out_of(3)))];
    lab.declare_all([flow("a", by_group(1, 1))], groups, []);
    lab.pass(1_000);
    assert!(matches!(lab.state("a"), State::Refused(_)));
    let (changes, _) = lab.changes_and_queries();
    assert!((30..50).contains(&changes), "{changes}");
}

#[test]
fn a_deleted_meter_or_group_is_repaired_with_its_flows_although_the_switch_reports_nothing() {
    let deletions = [
        Message::MeterMod(MeterMod::delete(MeterId::ALL)),
        Message::GroupMod(GroupMod::delete(GroupId::ALL)),
    ];
    for deletion in deletions {
        let mut lab = Lab::new();
        lab.reported = |message| !matches!(message, Message::FlowRemoved(_));
        let metered = drops(2).with_instructions([openflow::Instruction::Meter(MeterId(1))]);
        let flows = [flow("a", by_group(1, 1)), flow("b", metered)];
        let meters = [Declared::new("used", meter(1, 10)), Declared::new("spare", meter(2, 10))];
        lab.declare_all(flows, [Declared::new("a", group(1, out_of(3)))], meters);
        lab.pass(2);
        lab.send_foreign([deletion]);
        assert_eq!(lab.flows().len(), 1);
        lab.pass(1);
        let switch = &lab.switch;
        assert_eq!((switch.meters().len(), switch.groups().len(), switch.flows().len()), (2, 1, 2));
    }
}

/// Returns a standby of a switch that has group 1 and meter 1 from its owner.
fn standby() -> Lab {
    let mut lab = Lab::new();
    let groups = [Declared::new("g", group(1, out_of(3)))];
    lab.declare_all([flow("a", by_group(1, 1))], groups, [Declared::new("m", meter(1, 5))]);
    lab.pass(1);
    lab.change_owner();
    lab.reconciler.stand_by();
    lab
}

fn retired<T>(spec: T) -> Declared<T> {
    Declared::new("", spec).with_claim(Claim::Retired)
}

#[test]
fn a_successor_deletes_what_is_retired_unless_its_content_has_changed() {
    let replaced = [GroupMod::delete(GroupId(1)), group(1, out_of(4))].map(Message::GroupMod);
    for (is_listed, foreign, left) in
        [(true, &[][..], (0, 0)), (true, &replaced, (1, 0)), (false, &[], (1, 1))]
    {
        let mut lab = standby();
        lab.declare_all(
            [],
            [2, 3].map(|port| retired(group(1, out_of(port)))),
            [retired(meter(1, 5))],
        );
        if !is_listed {
            lab.declare_all([], [], []);
        }
        lab.reconciler.stand_by();
        lab.send_foreign(foreign.iter().cloned());
        lab.pass(200);
        lab.reconciler.owned(lab.now);
        assert_eq!(lab.reconciler.has_no_leftovers(), !is_listed);
        lab.pass(2);
        assert_eq!((lab.switch.groups().len(), lab.switch.meters().len()), left);
        assert!(lab.reconciler.has_no_leftovers());
    }
}

#[test]
fn a_group_uses_the_group_that_it_watches() {
    let mut watching = group(1, out_of(3));
    watching.buckets[0].watch_group = GroupId(2);
    assert_eq!(crate::numbers_used_by_group(&watching), [(crate::Kind::Group, 2)]);
    let cloning = openflow::ofctl::parse_flow("actions=clone(group:5)", &()).unwrap();
    assert_eq!(crate::numbers_used_by_flow(&cloning), [(crate::Kind::Group, 5)]);
}

#[test]
fn a_new_session_deletes_and_replaces_what_was_withdrawn_while_the_switch_was_away() {
    let mut lab = standby();
    let groups = [retired(group(1, out_of(3))), Declared::new("other", group(1, out_of(4)))];
    lab.declare_all([], groups, [retired(meter(1, 5))]);
    lab.change_owner();
    lab.pass(2);
    assert!(lab.reconciler.has_no_leftovers());
    assert_eq!((lab.state("other"), lab.switch.meters().len()), (State::Installed, 0));
    assert_eq!(lab.state(""), State::Removed, "the meter");
    assert_eq!(lab.switch.groups()[0].buckets[0].actions, [out_of(4)]);
}

#[test]
fn no_declaration_takes_a_meter_of_the_pipeline_or_the_entry_of_its_rules() {
    use crate::layout::meters;
    let mut lab = Lab::new();
    let entry =
        openflow::ofctl::parse_flow("priority=59999,reg15=0/0x2000,actions=1", &()).unwrap();
    let [floods, logs] = [("m", meters::FLOODS), ("n", meters::LOGS)]
        .map(|(name, id)| Declared::new(name, meter(id.0, 1)).with_claim(Claim::Held));
    lab.declare_all([flow("a", entry)], [], [floods, logs]);
    lab.pass(20);
    assert_eq!((lab.state("a"), lab.state("m"), lab.order()), (State::Taken, State::Taken, vec![]));
}

#[test]
fn a_restored_cluster_keeps_another_programs_group_and_meter_that_only_removed_flows_use() {
    let mut lab = Lab::new();
    lab.send_foreign([Message::GroupMod(group(1, out_of(1))), Message::MeterMod(meter(1, 10))]);
    lab.send_foreign([Message::FlowMod(drops(4))]);
    let metered = drops(2).with_instructions([openflow::Instruction::Meter(MeterId(1))]);
    lab.declare_flows([flow("a", by_group(1, 1)), flow("b", metered)]);
    lab.pass(1);
    assert_eq!(lab.flows().len(), 3);
    lab.target = Target::default();
    lab.change_owner();
    lab.reconciler.treat(crate::Leftovers { keeps_rules: true, removes_flows: true });
    lab.pass(30);
    assert_eq!(
        (lab.flows().len(), lab.group_numbers(), lab.switch.meters().len()),
        (1, vec![1], 1)
    );
}
