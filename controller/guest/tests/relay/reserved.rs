//! Declared objects beside a guest.

use super::*;
use openflow::{FlowModFlags, GroupId, GroupMod, GroupType, MultipartReply, MultipartReplyBody};

#[test]
fn a_declared_flow_is_hidden_and_safe() {
    let mut rig = Rig::new(Writer::Ours);
    rig.declare(flow(9).with_flags(FlowModFlags::SEND_FLOW_REM));
    let declared = rig.node.switch.flows().to_vec();
    rig.write(flow(1));
    rig.write(FlowMod::modify());
    rig.write(FlowMod::delete());
    for taken in [flow(9), flow(1).with_cookie(cookie::FLOW)] {
        assert_eq!(error(&rig.write(taken)), ErrorCode::FLOW_MOD_PERMISSIONS);
    }
    assert_eq!(rig.node.switch.flows(), declared);
    let empty = MultipartReply::new(MultipartReplyBody::Flow(vec![]));
    assert_eq!(rig.send(ask_flows()), [Message::MultipartReply(empty)]);
    rig.other_writes(FlowMod::delete());
    assert_eq!(rig.deliver(), []);
}

#[test]
fn a_barrier_waits_for_a_deletion_that_spares_declared_flows() {
    let mut rig = Rig::new(Writer::Ours);
    rig.declare(flow(9));
    rig.write(flow(1).with_flags(FlowModFlags::SEND_FLOW_REM));
    let deletion = encoded(XID, &Message::FlowMod(FlowMod::delete()));
    rig.relay.handle_guest(&mut rig.node, &deletion).unwrap();
    let told = rig.send(Message::BarrierRequest);
    assert!(matches!(told[..], [Message::FlowRemoved(_), Message::BarrierReply]), "{told:?}");
}

#[test]
fn deleting_all_groups_spares_a_declared_one() {
    let group = |number| GroupMod::add(GroupType::All, GroupId(number), vec![]);
    let mut rig = Rig::new(Writer::Ours);
    rig.send(Message::GroupMod(group(1)));
    rig.send(Message::GroupMod(group(2)));
    rig.node.declared = Target::new(1, [], [Declared::new("2", group(2))], []);
    rig.send(Message::GroupMod(GroupMod::delete(GroupId::ALL)));
    assert!(rig.node.switch.groups().iter().map(|it| it.group_id).eq([GroupId(2)]));
    assert_eq!(error(&rig.send(Message::GroupMod(group(2)))), ErrorCode::GROUP_MOD_PERMISSIONS);
}
