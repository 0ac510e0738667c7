//! Flows that are declared, changed and lost.

use super::*;

fn telnet() -> Declared<FlowMod> {
    flow("telnet", to(1, 2))
}

#[test]
fn what_is_declared_gets_there_and_stays_as_it_is() {
    let mut lab = Lab::with_flows([telnet(), flow("web", drops(2))]);
    assert_eq!(lab.flows(), ["5 in_port=1 -> 2", "5 in_port=2 -> "]);
    assert_eq!((lab.state("telnet"), lab.state("web")), (State::Installed, State::Installed));
    assert_eq!(lab.changes_and_queries().0, 2);
    lab.pass(100);
    let (changes, queries) = lab.changes_and_queries();
    assert_eq!(changes, 0);
    assert!((8..12).contains(&queries), "{queries}");
}

#[test]
fn a_switch_for_which_nothing_was_ever_declared_is_left_alone() {
    let mut lab = Lab::new();
    lab.pass(100);
    assert!(lab.sent.is_empty());
}

#[test]
fn a_change_is_one_message_and_a_flow_that_moves_is_there_before_the_old_one_goes() {
    let mut lab = Lab::with_flows([telnet()]);
    lab.sent.clear();
    lab.watch = |switch| assert!(!switch.flows().is_empty());
    lab.declare_flows([flow("telnet", to(1, 3))]);
    lab.pass(1);
    assert_eq!(lab.flows(), ["5 in_port=1 -> 3"]);
    assert_eq!(lab.changes_and_queries().0, 1);
    lab.declare_flows([flow("telnet", to(1, 3).with_priority(9))]);
    lab.pass(1);
    assert_eq!(lab.flows(), ["9 in_port=1 -> 3"]);
    assert_eq!(lab.changes_and_queries().0, 2);
    assert_eq!(lab.state("telnet"), State::Installed);
}

#[test]
fn foreign_flows_are_not_touched_even_in_the_place_of_a_declared_one() {
    let mut lab = Lab::new();
    lab.send_foreign([Message::FlowMod(to(1, 4).with_cookie(7)), Message::FlowMod(drops(3))]);
    lab.declare_flows([telnet(), flow("web", drops(2))]);
    lab.pass(20);
    assert_eq!((lab.state("telnet"), lab.state("web")), (State::Taken, State::Installed));
    assert_eq!(lab.flows()[0], "5 in_port=1 -> 4");
    lab.send_foreign([Message::FlowMod(FlowMod::delete().with_cookie_filter(7, u64::MAX))]);
    lab.pass(70);
    assert_eq!(lab.state("telnet"), State::Installed);
    assert_eq!(lab.flows().len(), 3);
}

#[test]
fn a_held_flow_replaces_a_foreign_one() {
    let mut lab = Lab::new();
    lab.send_foreign([Message::FlowMod(to(1, 4))]);
    lab.declare_flows([telnet().with_claim(Claim::Held)]);
    lab.pass(1);
    assert_eq!(lab.flows(), ["5 in_port=1 -> 2"]);
}

#[test]
fn a_refused_flow_blocks_no_other_and_is_retried_with_backoff() {
    let mut lab = Lab::new();
    let beyond = to(1, 2).with_table(TableId(200));
    lab.declare_flows([flow("beyond", beyond), flow("web", drops(2))]);
    lab.pass(1_000);
    assert_eq!(lab.flows().len(), 1);
    let State::Refused(error) = lab.state("beyond") else { panic!() };
    assert_eq!(error.code, ErrorCode::FLOW_MOD_TABLE_ID);
    let (changes, _) = lab.changes_and_queries();
    assert!((15..25).contains(&changes), "{changes}");
}

#[test]
fn a_flow_that_keeps_being_deleted_is_retried_with_backoff() {
    let mut lab = Lab::new();
    lab.declare_flows([telnet()]);
    for _ in 0..10_000 {
        lab.step();
        lab.delete_flows();
        lab.now += Duration::from_millis(100);
    }
    let (changes, _) = lab.changes_and_queries();
    assert!((15..40).contains(&changes), "{changes}");
}

#[test]
fn a_flow_that_is_deleted_every_second_returns_at_once_each_time() {
    let mut lab = Lab::new();
    lab.declare_flows([telnet()]);
    for round in 0..40 {
        lab.step();
        assert_eq!(lab.flows().len(), 1, "{round}");
        lab.now += Duration::from_secs(1);
        lab.delete_flows();
    }
}

#[test]
#[ignore = "test-all: slow"]
fn ten_thousand_flows_are_confirmed_by_one_query() {
    let mut lab = Lab::new();
    let many = (0..10_000_u32).map(|n| {
        let fields = at(1).with(key::METADATA, n.into());
        flow(&format!("flow {n}"), drops(1).with_match(fields))
    });
    lab.declare_flows(many);
    lab.pass(1);
    assert_eq!(lab.flows().len(), 10_000);
    let barriers = lab.sent.iter().filter(|it| **it == Message::BarrierRequest).count();
    assert_eq!((barriers, lab.changes_and_queries().0), (100, 10_000));
    lab.change_owner();
    lab.pass(90);
    let bytes: usize = lab.sent.iter().map(|it| encoded(Version::V1_3, Xid(1), it).len()).sum();
    assert_eq!((lab.changes_and_queries(), bytes), ((0, 1), 56));
    assert!(lab.reconciler.states().iter().all(|status| status.state == State::Installed));
}

/// Returns a switch with these flows of another cluster, and an owner that has never declared anything.
fn inherited(flows: &[(&str, u16)], leftovers: crate::Leftovers) -> Lab {
    let mut lab = Lab::new();
    lab.send_foreign(flows.iter().map(|&(name, priority)| {
        Message::FlowMod(drops(1).with_priority(priority).with_cookie(cookie::of_names([name])[0]))
    }));
    lab.reconciler.treat(leftovers);
    lab.pass(1);
    lab
}

#[test]
fn only_a_restored_cluster_removes_flows_where_it_has_declared_nothing() {
    for removes_flows in [false, true] {
        let lab =
            inherited(&[("later", 59_999)], crate::Leftovers { keeps_rules: true, removes_flows });
        assert_eq!(lab.flows().is_empty(), removes_flows);
        assert!(!lab.reconciler.has_foreign_rules());
    }
}

#[test]
fn rules_of_another_cluster_stay_until_this_one_has_a_list() {
    let flows = [("rule/5/54990/0", 54_990), ("rule/5/54999/0", 54_999), ("later", 7)];
    let mut lab = inherited(&flows, crate::Leftovers { keeps_rules: true, removes_flows: false });
    assert!(lab.reconciler.has_foreign_rules());
    lab.declare_flows([telnet()]);
    lab.pass(30);
    assert_eq!(lab.flows(), ["5 in_port=1 -> 2", "54990 in_port=1 -> ", "54999 in_port=1 -> "]);
    lab.reconciler.treat(crate::Leftovers::default());
    lab.pass(1);
    assert_eq!(lab.flows(), ["5 in_port=1 -> 2"]);
    assert!(!lab.reconciler.has_foreign_rules());
}

/// Declares one more flow, and leaves the others as they are.
fn add(lab: &mut Lab, flow: Declared<FlowMod>) {
    lab.target.flows.insert(flow);
    lab.declare();
}

#[test]
fn one_more_flow_asks_only_for_its_place_and_its_result() {
    let mut lab = Lab::with_flows([telnet()]);
    for (port, claim, queries) in [(2, Claim::Vacant, 2), (3, Claim::Held, 1)] {
        lab.sent.clear();
        add(&mut lab, flow(&port.to_string(), drops(port)).with_claim(claim));
        lab.tick();
        while lab.state(&port.to_string()) == State::Pending {
            assert!(!lab.reconciler.is_settled() && lab.exchange());
        }
        assert!(lab.reconciler.is_settled() && lab.reconciler.open_states().is_empty());
        assert_eq!(lab.changes_and_queries(), (1, queries), "{claim:?}");
    }
}

#[test]
fn a_withdrawal_is_settled_once_the_switch_has_deleted_the_flow() {
    let mut lab = Lab::with_flows([telnet()]);
    lab.declare_flows([]);
    lab.tick();
    while !lab.reconciler.is_settled() {
        assert!(lab.exchange());
    }
    assert!(lab.flows().is_empty());
}

#[test]
fn a_place_goes_to_the_first_name_whichever_is_declared_first() {
    let mut lab = Lab::with_flows([flow("b", to(1, 2))]);
    let first = flow("a", to(1, 3));
    add(&mut lab, first.clone());
    add(&mut lab, flow("c", to(1, 4)));
    lab.pass(1);
    assert_eq!(["a", "b", "c"].map(|name| lab.state(name) == State::Taken), [false, true, true]);
    assert_eq!(lab.flows(), ["5 in_port=1 -> 3"]);
    lab.target.flows.remove(&first);
    lab.declare();
    lab.pass(1);
    assert_eq!(["b", "c"].map(|name| lab.state(name)), [State::Installed, State::Taken]);
    assert_eq!(lab.flows(), ["5 in_port=1 -> 2"]);
    lab.sent.clear();
    lab.pass(100);
    assert_eq!(lab.changes_and_queries().0, 0, "the two do not take turns");
}
