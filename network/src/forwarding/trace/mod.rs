//! Traces a packet through the flows and groups that a switch reports.
//!
//! ```text
//!   Packet ──> table 0 ──goto, resubmit──> table n ──> Exit, by a port
//!                 └── the flow with the highest priority of those that take it
//! ```
//!
//! [`Trace::notes`] lists what only the switch knows, and actions that are not simulated.

mod packet;
#[cfg(test)]
mod tests;

pub use packet::{Masked, Packet};

use openflow::{
    Action, FlowStats, GroupDesc, GroupId, GroupType, Instruction, NiciraAction, PortNo, TableId,
    key, ofctl,
};
use std::mem::discriminant;

/// What happens to a packet at one switch.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Trace {
    /// The tables that it passes, in order.
    pub steps: Vec<Step>,
    /// Where it leaves; nowhere if it is dropped.
    pub exits: Vec<Exit>,
    /// Remarks for the user on where the real switch may differ.
    pub notes: Vec<String>,
}

/// One table on the way.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Step {
    /// The table.
    pub table: TableId,
    /// Index of the matching flow; `None` for a table miss.
    pub flow: Option<usize>,
}

/// A packet that leaves.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Exit {
    /// The port: a real one, or one like `CONTROLLER`.
    pub port: PortNo,
    /// The packet as it is then.
    pub packet: Packet,
}

/// Tables that a packet passes at most: Open vSwitch gives up later.
const MAX_STEPS: usize = 256;
/// Groups within groups.
const MAX_DEPTH: usize = 16;

/// Traces a packet through these flows and groups, starting at table `first`.
pub fn trace(flows: &[FlowStats], groups: &[GroupDesc], packet: Packet, first: TableId) -> Trace {
    let mut run = Run { flows, groups, trace: Trace::default(), written: Vec::new(), depth: 0 };
    let mut packet = packet;
    if run.pass(first, &mut packet) {
        run.carry_out_written(&mut packet);
    }
    run.trace
}

struct Run<'a> {
    flows: &'a [FlowStats],
    groups: &'a [GroupDesc],
    trace: Trace,
    /// The action set.
    written: Vec<Action>,
    depth: usize,
}

impl Run<'_> {
    /// Runs the pipeline; returns whether it ends without a table miss.
    fn pass(&mut self, first: TableId, packet: &mut Packet) -> bool {
        let mut table = first;
        loop {
            if self.trace.steps.len() >= MAX_STEPS {
                self.note(format!("it has passed {MAX_STEPS} tables and may go on for ever"));
                return false;
            }
            let takes = |flow: &FlowStats| flow.table_id == table && packet.is_in(&flow.fields);
            let found = self.flows.iter().enumerate().filter(|(_, flow)| takes(flow));
            // The first of those that are equal.
            let found = found.rev().max_by_key(|(_, flow)| flow.priority);
            self.trace.steps.push(Step { table, flow: found.map(|(place, _)| place) });
            let Some((_, flow)) = found else { return false };
            let mut instructions: Vec<&Instruction> = flow.instructions.iter().collect();
            instructions.sort_by_key(|instruction| rank(instruction));
            let mut next = None;
            for instruction in instructions {
                match instruction {
                    Instruction::ApplyActions(actions) => self.apply(actions, packet),
                    Instruction::ClearActions => self.written.clear(),
                    Instruction::WriteActions(actions) => self.write(actions),
                    Instruction::WriteMetadata { metadata, mask } => {
                        let before = packet.get(key::METADATA).unwrap_or_default();
                        packet.set(key::METADATA, before & !mask | metadata & mask);
                    }
                    Instruction::GotoTable(table) => next = Some(*table),
                    Instruction::Meter(meter) => {
                        self.note(format!("meter {} may drop it", meter.0));
                    }
                    Instruction::StatTrigger { .. } | Instruction::Unknown { .. } => {}
                }
            }
            match next {
                Some(next) => table = next,
                None => return true,
            }
        }
    }

    fn apply(&mut self, actions: &[Action], packet: &mut Packet) {
        for action in actions {
            match action {
                Action::Output { port, .. } => self.leave(*port, packet),
                Action::Enqueue { port, .. } => self.leave(*port, packet),
                Action::Group(group) => self.enter(*group, packet),
                Action::SetField(field) => packet.write(field),
                Action::PushVlan(_) => packet.push_tag(),
                Action::PopVlan => packet.pop_tag(),
                Action::Nicira(nicira) => match &**nicira {
                    NiciraAction::ResubmitTable { table, .. } if *table != TableId::ALL => {
                        self.pass(*table, packet);
                    }
                    NiciraAction::Controller { .. } | NiciraAction::Controller2(_) => {
                        self.leave(PortNo::CONTROLLER, packet);
                    }
                    NiciraAction::Note(_) | NiciraAction::FinTimeout { .. } => {}
                    _ => self.note_skipped(action),
                },
                // They change nothing that decides where it goes.
                Action::SetQueue(_)
                | Action::DecNwTtl
                | Action::SetNwTtl(_)
                | Action::Meter(_)
                | Action::CopyTtlIn
                | Action::CopyTtlOut => {}
                action => self.note_skipped(action),
            }
        }
    }

    fn leave(&mut self, port: PortNo, packet: &Packet) {
        let in_port = packet.get(key::IN_PORT);
        // A switch ignores an output to the ingress port (OpenFlow 1.3.5 §5.12).
        if Some(port) == in_port {
            self.note(format!("port {port} is where it comes from: that takes IN_PORT"));
            return;
        }
        let port = if port == PortNo::IN_PORT { in_port.unwrap_or(port) } else { port };
        self.trace.exits.push(Exit { port, packet: packet.clone() });
    }

    fn enter(&mut self, id: GroupId, packet: &Packet) {
        let Some(group) = self.groups.iter().find(|group| group.group_id == id) else {
            return self.note(format!("there is no group {}", id.0));
        };
        if self.depth >= MAX_DEPTH {
            return self.note(format!("group {} is in itself", id.0));
        }
        self.depth += 1;
        match group.kind {
            GroupType::All | GroupType::Indirect => {}
            GroupType::Select => self.note(format!("group {} takes one of its buckets only", id.0)),
            GroupType::FastFailover => {
                self.note(format!("group {} takes the first bucket that is live only", id.0));
            }
        }
        for bucket in &group.buckets {
            // Each bucket has a copy.
            self.apply(&bucket.actions, &mut packet.clone());
        }
        self.depth -= 1;
    }

    /// Adds to the action set, which has one action of each kind.
    fn write(&mut self, actions: &[Action]) {
        for action in actions {
            let is_same = |other: &Action| match (action, other) {
                (Action::SetField(new), Action::SetField(old)) => new.id() == old.id(),
                _ => discriminant(action) == discriminant(other),
            };
            self.written.retain(|other| !is_same(other));
            self.written.push(action.clone());
        }
    }

    /// Carries out the action set (OpenFlow 1.3.5 §5.10): what leaves the switch comes last, and a group before an output.
    fn carry_out_written(&mut self, packet: &mut Packet) {
        let mut written = std::mem::take(&mut self.written);
        let has_group = written.iter().any(|action| matches!(action, Action::Group(_)));
        written.retain(|action| !(has_group && matches!(action, Action::Output { .. })));
        written.sort_by_key(|action| match action {
            Action::PopVlan => 0,
            Action::PushVlan(_) => 1,
            Action::Group(_) | Action::Output { .. } => 3,
            _ => 2,
        });
        self.apply(&written, packet);
    }

    fn note_skipped(&mut self, action: &Action) {
        self.note(format!("not followed: {}", ofctl::actions(std::slice::from_ref(action))));
    }

    fn note(&mut self, note: String) {
        if !self.trace.notes.contains(&note) {
            self.trace.notes.push(note);
        }
    }
}

/// Returns when an instruction is carried out (OpenFlow 1.3.5 §5.9).
fn rank(instruction: &Instruction) -> u8 {
    match instruction {
        Instruction::Meter(_) | Instruction::StatTrigger { .. } => 0,
        Instruction::ApplyActions(_) => 1,
        Instruction::ClearActions => 2,
        Instruction::WriteActions(_) => 3,
        Instruction::WriteMetadata { .. } => 4,
        Instruction::GotoTable(_) | Instruction::Unknown { .. } => 5,
    }
}
