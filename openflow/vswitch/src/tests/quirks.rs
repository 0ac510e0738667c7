//! Switches that differ from Open vSwitch.

use super::*;
use crate::{Quirks, Roles};
use openflow::{FlowModFlags, TableId};

fn lab(version: Version, quirks: Quirks) -> Lab {
    let mut lab = Lab::new(version, &[A, B]);
    lab.switch.set_quirks(quirks);
    lab
}

#[test]
fn a_switch_without_roles_answers_in_its_way_and_obeys_everybody() {
    for (roles, version, refused) in [
        (Roles::Unknown, Version::V1_3, Some(ErrorCode::BAD_REQUEST_TYPE)),
        (Roles::Fixed, Version::V1_3, Some(ErrorCode::ROLE_UNSUPPORTED)),
        (Roles::AlwaysMaster, Version::V1_3, None),
    ] {
        let mut lab = lab(version, Quirks { roles, ..Quirks::default() });
        assert_eq!(lab.error(A, role(Role::Slave, 5)), refused, "{roles:?}");
        assert_eq!(lab.error(A, table_miss()), None, "{roles:?}");
        assert_eq!(lab.switch.generation(), None);
    }
    let mut lab = lab(Version::V1_3, Quirks { roles: Roles::AlwaysMaster, ..Quirks::default() });
    assert_eq!(lab.ask(A, role(Role::Slave, 5)), granted(Role::Master, GenerationId(0)));
}

#[test]
fn rules_go_to_the_first_table_that_takes_them_and_packets_too() {
    let first_table = TableId(2);
    let mut lab = lab(Version::V1_3, Quirks { first_table, ..Quirks::default() });
    assert_eq!(lab.error(A, table_miss()), Some(ErrorCode::FLOW_MOD_TABLE_ID));
    let to_port = FlowMod::add().with_actions(vec![Action::output(PortNo(2))]);
    assert_eq!(lab.error(A, Message::FlowMod(to_port.with_table(first_table))), None);
    lab.receive(1, PACKET);
    assert_eq!(lab.emitted(), [2]);
}

#[test]
fn deleted_flows_are_told_to_who_asked_for_that() {
    let mut lab = lab(Version::V1_3, Quirks::default());
    let told = FlowMod::add().with_flags(FlowModFlags::SEND_FLOW_REM);
    lab.send(A, Message::FlowMod(told));
    lab.out.clear();
    let now = lab.now;
    lab.switch.delete_flows(now, &mut lab.out);
    let heard: Vec<_> = lab.sent().into_iter().map(|(to, _)| to).collect();
    assert_eq!((heard, lab.switch.flows().len()), (vec![A, B], 0));
}
