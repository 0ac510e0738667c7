//! Misbehaving switches never cause endless messages.

use super::*;
use openflow::{Field, Match, MultipartReplyBody};

fn telnet() -> Declared<FlowMod> {
    let fields = at(1)
        .with(key::ETH_TYPE, 0x0800_u16)
        .with_masked(key::IPV4_SRC, [10, 1, 2, 3].into(), [255, 0, 0, 0].into())
        .with(key::IP_PROTO, 6_u8)
        .with(key::TCP_DST, 23_u16);
    flow("telnet", to(1, 2).with_match(fields))
}

/// Changes each flow that the switch reports.
fn rewrite_stats(message: &mut Message, change: impl Fn(&mut openflow::FlowStats)) -> bool {
    if let Message::MultipartReply(reply) = message
        && let MultipartReplyBody::Flow(flows) = &mut reply.body
    {
        flows.iter_mut().for_each(change);
    }
    true
}

#[test]
fn an_equivalent_flow_is_not_repaired() {
    let mut lab = Lab::new();
    lab.reported = |message| {
        rewrite_stats(message, |flow| {
            let implied = [key::ETH_TYPE.id(), key::IP_PROTO.id()];
            let fields = flow.fields.fields().iter().rev();
            let fields: Vec<Field> =
                fields.filter(|field| !implied.contains(&field.id())).cloned().collect();
            flow.fields = fields.into_iter().collect();
            flow.flags = openflow::FlowModFlags::empty();
        })
    };
    lab.declare_flows([telnet()]);
    lab.pass(1);
    assert_eq!((lab.state("telnet"), lab.changes_and_queries().0), (State::Installed, 1));
    lab.change_owner();
    lab.pass(100);
    assert_eq!((lab.state("telnet"), lab.changes_and_queries().0), (State::Installed, 0));
}

#[test]
fn a_rewritten_flow_is_accepted_and_a_later_change_is_repaired() {
    let mut lab = Lab::new();
    lab.reported = |message| rewrite_stats(message, |flow| flow.hard_timeout += 9);
    lab.declare_flows([telnet()]);
    lab.pass(100);
    assert_eq!((lab.state("telnet"), lab.changes_and_queries().0), (State::Rewritten, 2));
    lab.send_foreign([Message::FlowMod(FlowMod::modify())]);
    lab.pass(100);
    assert_eq!((lab.state("telnet"), lab.changes_and_queries().0), (State::Rewritten, 1));
    assert!(lab.flows()[0].ends_with("-> 2"));
    lab.change_owner();
    lab.pass(100);
    assert_eq!((lab.state("telnet"), lab.changes_and_queries().0), (State::Rewritten, 2));
}

#[test]
fn a_foreign_change_just_after_a_write_is_not_taken_for_the_switchs_form() {
    for messages in 0..12 {
        let mut lab = Lab::new();
        lab.declare_flows([telnet()]);
        lab.tick();
        (0..messages).for_each(|_| _ = lab.exchange());
        let elsewhere = FlowMod::modify().with_actions([Action::output(PortNo(7))]);
        lab.send_foreign([Message::FlowMod(elsewhere)]);
        lab.pass(100);
        assert!(lab.flows()[0].ends_with("-> 2"), "after {messages}: {:?}", lab.flows());
    }
}

#[test]
fn a_switch_that_moves_flows_to_another_place_keeps_one_of_each() {
    let mut lab = Lab::new();
    lab.received = |message| {
        if let Message::FlowMod(flow) = message {
            flow.priority |= 1 << 12;
        }
        true
    };
    lab.declare_flows([telnet()]);
    lab.pass(20);
    assert_eq!((lab.state("telnet"), lab.flows().len()), (State::Rewritten, 1));
    lab.declare_flows([flow("telnet", to(1, 3).with_priority(9))]);
    lab.pass(20);
    assert_eq!(lab.flows(), ["4105 in_port=1 -> 3"]);
    lab.sent.clear();
    lab.pass(100);
    assert_eq!(lab.changes_and_queries().0, 0);
}

#[test]
fn a_flow_that_vanishes_without_an_error_is_tried_with_backoff() {
    let mut lab = Lab::new();
    lab.received = |message| !matches!(message, Message::FlowMod(_));
    lab.declare_flows([telnet()]);
    lab.pass(1_000);
    assert_eq!(lab.state("telnet"), State::Vanished);
    let (changes, _) = lab.changes_and_queries();
    assert!((15..25).contains(&changes), "{changes}");
}

#[test]
fn an_error_may_come_after_the_barrier_reply() {
    let mut lab = Lab::new();
    lab.declare_flows([telnet()]);
    lab.step();
    let (code, data) = (ErrorCode::FLOW_MOD_TABLE_FULL, bytes::Bytes::new());
    let error = openflow::ErrorMessage { code, data };
    // The query, the flow and the barrier had xids before this one.
    let sent_as = lab.sent.iter().position(|message| matches!(message, Message::FlowMod(_)));
    let xid = Xid(sent_as.unwrap() as u32 + 1);
    lab.deliver(xid, &Message::Error(error.clone()));
    assert_eq!(lab.state("telnet"), State::Refused(error.clone()));
    assert!(!lab.reconciler.handle(Xid(99), &Message::Error(error), lab.now));
}

#[test]
fn a_switch_that_reports_nothing_gets_the_flows_once() {
    let silent: fn(&mut Message) -> bool =
        |message| !matches!(message, Message::MultipartRequest(_));
    let mut lab = Lab::new();
    lab.received = silent;
    lab.declare_flows([telnet()]);
    lab.pass(1_000);
    assert_eq!((lab.state("telnet"), lab.flows().len()), (State::Unknown, 1));
    let (changes, queries) = lab.changes_and_queries();
    assert!((changes, queries) <= (1, 4), "{changes} {queries}");
    lab.delete_flows();
    lab.pass(1);
    assert_eq!(lab.flows().len(), 1);
}

#[test]
fn a_switch_that_refuses_to_report_gets_the_flows_at_once() {
    let mut lab = Lab::new();
    lab.reported = |message| {
        if let Message::MultipartReply(_) = message {
            let (code, data) = (ErrorCode::BAD_REQUEST_MULTIPART, bytes::Bytes::new());
            *message = Message::Error(openflow::ErrorMessage { code, data });
        }
        true
    };
    lab.declare_flows([telnet()]);
    lab.pass(1);
    assert_eq!((lab.state("telnet"), lab.flows().len()), (State::Unknown, 1));
}

#[test]
fn a_switch_that_answers_no_barriers_is_given_time() {
    let mut lab = Lab::new();
    lab.received = |message| *message != Message::BarrierRequest;
    lab.declare_flows([telnet()]);
    lab.pass(40);
    assert_eq!(lab.state("telnet"), State::Installed);
}

#[test]
fn openflow_1_0_has_flows_without_groups_and_meters() {
    let mut lab = Lab::speaking(Version::V1_0);
    lab.send_foreign([Message::FlowMod(drops(3).with_cookie(7))]);
    let groups = [Declared::new("g", group(1, Action::output(PortNo(3))))];
    let flows = [telnet_1_0(), flow("later", to(1, 2).with_table(TableId(2)))];
    lab.target = Target::new(0, flows, groups, [Declared::new("m", meter(1, 5))]);
    lab.declare();
    lab.pass(1);
    assert_eq!(lab.state("telnet"), State::Installed);
    for name in ["g", "m", "later"] {
        assert_eq!(lab.state(name), State::Unsupported, "{name}");
    }
    assert_eq!(lab.flows().len(), 2);
    lab.declare_flows([flow("telnet", to(1, 4).with_priority(8))]);
    lab.pass(1);
    assert_eq!(lab.flows(), ["5 in_port=3 -> ", "8 in_port=1 -> 4"]);
    lab.declare_flows([]);
    lab.pass(1);
    assert_eq!(lab.flows(), ["5 in_port=3 -> "]);
}

#[test]
fn openflow_1_0_lists_all_flows_only_if_one_more_is_not_in_its_place() {
    let widens: fn(&mut Message) -> bool = |message| {
        if let Message::FlowMod(flow) = message {
            flow.fields = Match::any();
        }
        true
    };
    let keeps: fn(&mut Message) -> bool = |_| true;
    for (received, state, lists) in
        [(keeps, State::Installed, false), (widens, State::Rewritten, true)]
    {
        let mut lab = Lab::speaking(Version::V1_0);
        lab.declare_flows([telnet_1_0()]);
        lab.pass(1);
        (lab.received, lab.sent) = (received, Vec::new());
        lab.declare_flows([telnet_1_0(), flow("more", to(1, 4).with_priority(8))]);
        lab.pass(1);
        let all = openflow::MultipartRequestBody::Flow(openflow::FlowStatsRequest::all());
        let is_list = |it: &Message| matches!(it, Message::MultipartRequest(it) if it.body == all);
        assert_eq!((lab.state("more"), lab.sent.iter().any(is_list)), (state, lists));
    }
}

/// OpenFlow 1.0 has masks of prefixes only.
fn telnet_1_0() -> Declared<FlowMod> {
    let fields = Match::any()
        .with(key::ETH_TYPE, 0x0800_u16)
        .with_masked(key::IPV4_SRC, [10, 0, 0, 0].into(), [255, 0, 0, 0].into())
        .with(key::IP_PROTO, 6_u8)
        .with(key::TCP_DST, 23_u16);
    flow("telnet", to(1, 2).with_match(fields))
}
