//! What a new owner sends for its guest.

use super::*;
use openflow::{
    Action, GenerationId, GroupId, GroupMod, GroupType, Instruction, MacAddr, MeterFlags, MeterId,
    MeterMod, PortConfig, PortMod, PortNo, Role, RoleRequest,
};

#[test]
fn a_restarted_standby_changes_nothing_until_it_sends_the_difference() {
    let mut rig = Rig::new(STANDBY);
    [1, 2].into_iter().for_each(|priority| rig.other_writes(flow(priority)));
    for change in [FlowMod::delete(), flow(2), flow(3)] {
        rig.write(change);
    }
    assert_eq!((rig.flows(), rig.count(Count::Suppressed)), (vec![1, 2], 3));
    rig.turn(Say::Ours);
    assert_eq!((rig.flows(), rig.count(Count::Replayed)), (vec![2, 3], 2));
}

#[test]
fn learnt_flows_survive_a_restarted_standby_that_wants_the_same_permanent_flows() {
    for (say, permanent, expected) in [
        (STANDBY, vec![1], vec![1, 5]),
        (STANDBY, vec![2], vec![2]),
        (STANDBY, vec![1, 2], vec![1, 2]),
        (STANDBY, vec![], vec![]),
        (Say::Ours, vec![1], vec![1]),
    ] {
        let mut rig = Rig::new(say);
        rig.other_writes(flow(1));
        rig.other_writes(flow(5).with_idle_timeout(60));
        rig.pass(1);
        rig.write(FlowMod::delete());
        permanent.into_iter().for_each(|priority| drop(rig.write(flow(priority))));
        rig.turn(Say::Ours);
        assert_eq!(rig.flows(), expected);
    }
}

#[test]
fn changes_through_another_guest_stay_unless_this_one_claims_the_switch() {
    for (claims, expected) in [(false, [2, 3]), (true, [1, 3])] {
        let mut rig = Rig::new(Say::Ours);
        rig.pass(if claims { 0 } else { 10 });
        rig.write(FlowMod::delete());
        rig.write(flow(1));
        rig.turn(STANDBY);
        for change in [FlowMod::delete(), flow(2), flow(3).with_idle_timeout(60)] {
            rig.other_writes(change);
        }
        rig.pass(5);
        rig.turn(Say::Ours);
        assert_eq!(rig.flows(), expected, "claims: {claims}");
    }
}

#[test]
fn a_guest_claims_the_switch_after_its_role_request_and_before_its_first_flow() {
    let role = Message::RoleRequest(RoleRequest::new(Role::Master, GenerationId(0)));
    for (seconds, first, expected) in [(10, role, vec![]), (0, Message::FlowMod(flow(1)), vec![2])]
    {
        let mut rig = Rig::new(Say::Ours);
        rig.pass(seconds);
        rig.send(first);
        rig.write(FlowMod::delete());
        rig.turn(STANDBY);
        rig.other_writes(flow(2));
        rig.pass(5);
        rig.turn(Say::Ours);
        assert_eq!(rig.flows(), expected);
    }
}

#[test]
fn a_suppressed_deletion_spares_later_flows() {
    let mut rig = Rig::new(STANDBY);
    rig.other_writes(flow(1));
    rig.pass(10);
    rig.write(FlowMod::delete());
    rig.pass(1);
    rig.other_writes(flow(2));
    rig.turn(Say::Ours);
    assert_eq!(rig.flows(), [2]);
}

#[test]
fn a_flow_is_replayed_for_the_rest_of_its_life() {
    let mut rig = Rig::new(STANDBY);
    rig.write(flow(1).with_idle_timeout(3));
    rig.write(flow(2).with_hard_timeout(30));
    rig.write(flow(3).with_hard_timeout(30));
    rig.other_writes(flow(3).with_hard_timeout(33));
    rig.pass(4);
    rig.turn(Say::Ours);
    assert_eq!(rig.writes(), [Message::FlowMod(flow(2).with_hard_timeout(26))]);
}

#[test]
fn flows_of_built_in_forwarding_are_removed() {
    let mut rig = Rig::new(STANDBY);
    rig.other_writes(network::miss());
    assert_eq!((rig.turn(Say::Ours), rig.flows()), (vec![], vec![]));
}

#[test]
fn groups_and_meters_come_before_the_flows_that_use_them() {
    let mut rig = Rig::new(STANDBY);
    for number in [1, 2] {
        let (group, meter) = (GroupId(number.into()), MeterId(number.into()));
        rig.send(Message::GroupMod(GroupMod::add(GroupType::All, group, vec![])));
        rig.send(Message::MeterMod(MeterMod::add(meter, MeterFlags::KBPS, vec![])));
        let uses = [Instruction::Meter(meter), Instruction::apply_actions([Action::Group(group)])];
        rig.write(flow(number).with_instructions(uses));
    }
    rig.send(Message::GroupMod(GroupMod::delete(GroupId(2))));
    assert_eq!((rig.turn(Say::Ours), rig.flows()), (vec![], vec![1]));
}

#[test]
fn port_mods_are_merged() {
    let change = |config, mask| {
        Message::PortMod(PortMod {
            port_no: PortNo(1),
            hw_addr: MacAddr([2; 6]),
            config,
            mask,
            properties: vec![],
        })
    };
    let both = PortConfig::NO_FWD | PortConfig::NO_RECV;
    let mut rig = Rig::new(STANDBY);
    rig.send(change(both, both));
    rig.send(change(PortConfig::empty(), PortConfig::NO_RECV));
    rig.turn(Say::Ours);
    assert_eq!(rig.writes(), [change(PortConfig::NO_FWD, both)]);
}
