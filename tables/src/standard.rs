//! Nicira's loads and moves as the actions of OpenFlow 1.5, the only form that Open vSwitch takes in that version.

use openflow::nicira::{RegLoad, RegMove, Subfield};
use openflow::{Action, CopyField, Field, Instruction, NiciraAction};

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
