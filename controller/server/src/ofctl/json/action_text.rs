//! Formats actions and instructions of OpenFlow 1.3 and later as Ryu does, like `OUTPUT:2`.

use super::number::TABLES;
use super::{GROUPS, METERS, PORTS, QUEUES, matching};
use base64::prelude::{BASE64_STANDARD, Engine};
use openflow::{Action, FlowMod, Instruction, Message, Version, Xid, encode};
use serde_json::{Value, json};

/// Returns one item for each action and instruction.
pub(super) fn instructions(instructions: &[Instruction]) -> Vec<Value> {
    instructions.iter().flat_map(instruction).collect()
}

fn instruction(instruction: &Instruction) -> Vec<Value> {
    let text = match instruction {
        Instruction::ApplyActions(actions) => return texts(actions),
        Instruction::WriteActions(actions) if actions.is_empty() => return vec![],
        Instruction::WriteActions(actions) => {
            return vec![json!({ "WRITE_ACTIONS": texts(actions) })];
        }
        Instruction::ClearActions => "CLEAR_ACTIONS".to_owned(),
        Instruction::GotoTable(table) => format!("GOTO_TABLE:{}", TABLES.text(table.0.into())),
        Instruction::WriteMetadata { metadata, mask: 0 } => format!("WRITE_METADATA:{metadata:#x}"),
        Instruction::WriteMetadata { metadata, mask } => {
            format!("WRITE_METADATA:{metadata:#x}/{mask:#x}")
        }
        Instruction::Meter(meter) => format!("METER:{}", METERS.text(meter.0)),
        Instruction::StatTrigger { .. } | Instruction::Unknown { .. } => return vec![],
    };
    vec![text.into()]
}

/// Returns the texts of a list of actions.
pub(super) fn texts(actions: &[Action]) -> Vec<Value> {
    actions.iter().map(|action| text(action).into()).collect()
}

fn text(action: &Action) -> String {
    match action {
        Action::Output { port, .. } => format!("OUTPUT:{}", PORTS.text(port.0)),
        Action::CopyTtlOut => "COPY_TTL_OUT".to_owned(),
        Action::CopyTtlIn => "COPY_TTL_IN".to_owned(),
        Action::SetMplsTtl(ttl) => format!("SET_MPLS_TTL:{ttl}"),
        Action::DecMplsTtl => "DEC_MPLS_TTL".to_owned(),
        Action::PushVlan(ethertype) => format!("PUSH_VLAN:{ethertype}"),
        Action::PopVlan => "POP_VLAN".to_owned(),
        Action::PushMpls(ethertype) => format!("PUSH_MPLS:{ethertype}"),
        Action::PopMpls(ethertype) => format!("POP_MPLS:{ethertype}"),
        Action::SetQueue(queue) => format!("SET_QUEUE:{}", QUEUES.text(*queue)),
        Action::Group(group) => format!("GROUP:{}", GROUPS.text(group.0)),
        Action::SetNwTtl(ttl) => format!("SET_NW_TTL:{ttl}"),
        Action::DecNwTtl => "DEC_NW_TTL".to_owned(),
        Action::SetField(field) => matching::render_set_field(field),
        Action::PushPbb(ethertype) => format!("PUSH_PBB:{ethertype}"),
        Action::PopPbb => "POP_PBB".to_owned(),
        Action::Meter(meter) => format!("METER:{}", METERS.text(meter.0)),
        Action::Nicira(_) | Action::Unknown(_) => experimenter(action).unwrap_or_else(unknown),
        Action::Enqueue { .. } | Action::CopyField(_) => unknown(),
    }
}

fn unknown() -> String {
    "UNKNOWN".to_owned()
}

/// Returns an experimenter's action with its bytes, if it is one.
fn experimenter(action: &Action) -> Option<String> {
    let flow = FlowMod::add().with_actions([action.clone()]);
    let mut bytes = Vec::new();
    encode(Version::V1_3, Xid(0), &Message::FlowMod(flow), &mut bytes).ok()?;
    // An instruction with its padding and then type and length of the action, which is the last.
    let (kind, body) = bytes.get(FLOW_MOD + INSTRUCTION..)?.split_first_chunk::<4>()?;
    let (experimenter, data) = body.split_first_chunk::<4>()?;
    let number = u32::from_be_bytes(*experimenter);
    let data = BASE64_STANDARD.encode(data);
    let is_it = kind.starts_with(&Action::EXPERIMENTER.to_be_bytes());
    is_it.then(|| format!("EXPERIMENTER: {{experimenter:{number}, data:{data}}}"))
}

/// Bytes of a flow-mod before its instructions, if it matches every packet (OpenFlow 1.3.5 §7.3.4.1).
const FLOW_MOD: usize = 56;
/// Bytes of an instruction before its actions.
const INSTRUCTION: usize = 8;

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::ofctl::parse_flow;

    #[test]
    fn an_action_of_an_experimenter_is_shown_with_its_bytes() {
        let flow = parse_flow("actions=resubmit(,2)", &()).unwrap();
        let shown = instructions(&flow.instructions);
        assert_eq!(shown, [json!("EXPERIMENTER: {experimenter:8992, data:AA7/+AIAAAA=}")]);
    }
}
