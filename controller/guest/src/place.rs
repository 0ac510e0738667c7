//! Compares flows by their places, and by what they do.

use network::declared::actions_of;
pub(crate) use network::declared::select::{Filter, Place, deletes, sends_to, uses_group};
use openflow::{Action, Field, FlowMod, GroupMod, Instruction, Match, MeterId, PortNo};
use std::collections::BTreeSet;

pub(crate) fn is_permanent(flow: &FlowMod) -> bool {
    (flow.idle_timeout, flow.hard_timeout) == (0, 0)
}

/// Returns whether one flow can stand for the other. The lengths of timeouts do not count: Faucet chooses them at random.
pub(crate) fn does_the_same(one: &FlowMod, other: &FlowMod) -> bool {
    (one.cookie, is_permanent(one)) == (other.cookie, is_permanent(other))
        && plain_instructions(one) == plain_instructions(other)
}

pub(crate) fn plain_instructions(flow: &FlowMod) -> BTreeSet<Instruction> {
    flow.instructions.iter().cloned().filter_map(plain_instruction).collect()
}

/// Returns whether a packet can match both.
pub(crate) fn overlap(one: &Match, other: &Match) -> bool {
    let agree = |one: &Field, other: &Field| {
        let mask = |field: &Field, at: usize| {
            field.mask().and_then(|it| it.get(at).copied()).unwrap_or(u8::MAX)
        };
        let mut bytes = one.value().iter().zip(other.value()).enumerate();
        bytes.all(|(at, (a, b))| (a ^ b) & mask(one, at) & mask(other, at) == 0)
    };
    one.fields()
        .iter()
        .all(|one| other.fields().iter().all(|it| it.id() != one.id() || agree(one, it)))
}

pub(crate) fn group_actions(group: &GroupMod) -> impl Iterator<Item = &Action> {
    group.buckets.iter().flat_map(|bucket| &bucket.actions)
}

pub(crate) fn uses_meter(flow: &FlowMod, id: MeterId) -> bool {
    let is_it = |used: &MeterId| [*used, MeterId::ALL].contains(&id);
    flow.instructions.iter().any(|it| matches!(it, Instruction::Meter(used) if is_it(used)))
        || actions_of(&flow.instructions).any(|it| matches!(it, Action::Meter(used) if is_it(used)))
}

/// Returns an instruction without what has no effect, which a switch need not report.
fn plain_instruction(mut instruction: Instruction) -> Option<Instruction> {
    let (Instruction::ApplyActions(actions) | Instruction::WriteActions(actions)) =
        &mut instruction
    else {
        return Some(instruction);
    };
    actions.iter_mut().for_each(make_plain);
    (!actions.is_empty()).then_some(instruction)
}

/// Clears what has no effect in an action.
pub(crate) fn make_plain(action: &mut Action) {
    if let Action::Output { port, max_len } = action
        && *port != PortNo::CONTROLLER
    {
        *max_len = 0;
    }
}
