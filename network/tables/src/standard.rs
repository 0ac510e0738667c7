//! Nicira's actions and fields in the forms of OpenFlow 1.5. In that version Open vSwitch takes and reports only these.

use openflow::nicira::{RegLoad, RegMove, Subfield};
use openflow::{Action, CopyField, Field, FieldId, Instruction, NiciraAction, key, nxm};

/// Rewrites the actions of a flow.
pub(crate) fn rewrite_instructions(instructions: &mut [Instruction]) {
    for instruction in instructions {
        if let Instruction::ApplyActions(actions) | Instruction::WriteActions(actions) = instruction
        {
            actions.iter_mut().for_each(rewrite);
        }
    }
}

/// Rewrites an action, and those inside it.
pub fn rewrite(action: &mut Action) {
    let Action::Nicira(nicira) = action else { return };
    match &mut **nicira {
        &mut NiciraAction::RegMove(RegMove { bits, source, target }) => {
            *action = Action::CopyField(Box::new(CopyField { bits, source, target }));
        }
        NiciraAction::RegLoad(load) => {
            if let Some(field) = field_of(load) {
                *action = Action::SetField(Box::new(field));
            }
        }
        NiciraAction::Ct(conntrack) => conntrack.actions.iter_mut().for_each(rewrite),
        NiciraAction::Clone(actions) => actions.iter_mut().for_each(rewrite),
        _ => {}
    }
}

/// Returns the two registers that a 64-bit register consists of, the high one first.
pub fn halves(id: FieldId) -> Option<[FieldId; 2]> {
    let is_wide = (nxm::XREG0.id()..=nxm::XREG7.id()).contains(&id);
    is_wide.then(|| [0, 1].map(|half| FieldId { number: 2 * id.number + half, ..nxm::REG0.id() }))
}

/// Returns the standard id of a field that Nicira's actions name in their own way.
pub fn standard_id(id: FieldId) -> FieldId {
    let names = [
        (nxm::ETH_DST.id(), key::ETH_DST.id()),
        (nxm::ETH_SRC.id(), key::ETH_SRC.id()),
        (nxm::IP_SRC.id(), key::IPV4_SRC.id()),
        (nxm::IP_DST.id(), key::IPV4_DST.id()),
        (nxm::IPV6_SRC.id(), key::IPV6_SRC.id()),
        (nxm::IPV6_DST.id(), key::IPV6_DST.id()),
        (nxm::UDP_SRC.id(), key::UDP_SRC.id()),
        (nxm::UDP_DST.id(), key::UDP_DST.id()),
        (nxm::TCP_SRC.id(), key::TCP_SRC.id()),
        (nxm::TCP_DST.id(), key::TCP_DST.id()),
        (nxm::ETH_TYPE.id(), key::ETH_TYPE.id()),
        (nxm::IP_PROTO.id(), key::IP_PROTO.id()),
        (nxm::ARP_OP.id(), key::ARP_OP.id()),
        (nxm::ARP_SPA.id(), key::ARP_SPA.id()),
        (nxm::ARP_TPA.id(), key::ARP_TPA.id()),
        (nxm::ARP_SHA.id(), key::ARP_SHA.id()),
        (nxm::ARP_THA.id(), key::ARP_THA.id()),
    ];
    names.into_iter().find(|(own, _)| *own == id).map_or(id, |(_, standard)| standard)
}

/// Returns the field that a load sets, unless it has more than 128 bits.
fn field_of(load: &RegLoad) -> Option<Field> {
    let Subfield { field, offset, bits } = load.target;
    let unused = size_of::<u128>().checked_sub(field.width.into())?;
    let octets =
        |value: u128| Some(value.checked_shl(offset.into())?.to_be_bytes()[unused..].to_vec());
    let mask = octets(1_u128.checked_shl(bits.into())? - 1)?;
    let is_partial = bits < 8 * u16::from(field.width);
    Field::raw(field.id, &octets(load.value.into())?, is_partial.then_some(&mask))
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::ofctl::parse_flow;

    #[test]
    fn loads_become_set_fields_at_any_depth() {
        let of = |actions| parse_flow(&format!("ip,actions={actions}"), &()).unwrap().instructions;
        for (nicira, standard) in [
            ("load:5->reg0[]", "SetField(reg0=0x5)"),
            ("load:5->reg0[4..11]", "SetField(reg0=0x50/0xff0)"),
            ("clone(load:1->reg1[],output:1)", "SetField(reg1=0x1)"),
            (
                "ct(commit,exec(load:1->ct_label[64..65]))",
                "SetField(ct_label=0x10000000000000000/0x30000000000000000)",
            ),
        ] {
            let mut instructions = of(nicira);
            rewrite_instructions(&mut instructions);
            let shown = format!("{instructions:?}");
            assert!(shown.contains(standard) && !shown.contains("RegLoad"), "{nicira}: {shown}");
        }
    }
}
