//! Restores the flows of a guard that is down. A switch that has restarted would otherwise forward what they stop.

use super::Apps;
use crate::apps::chain::Presence;
use crate::seat::cx::Cx;
use crate::seat::{Io, Right};
use baton_app::Change;
use openflow::framing::Frames;
use openflow::{Action, FlowMod, FlowModCommand, Instruction, Message, PortNo, Version, Xid};

/// The key of those flows, beside the agenda.
const FLOWS: &str = "guard";

impl Apps {
    /// Keeps those of an application's first commands that stop packets.
    pub(super) fn note_first_commands(
        &mut self,
        app: usize,
        commands: &[Message],
        version: Version,
    ) {
        let (desk, mut bytes) = (&mut self.desks[app], Vec::new());
        desk.is_unguarded = false;
        for command in commands
            .iter()
            .filter(|it| desk.options.guards && matches!(it, Message::FlowMod(flow) if stops(flow)))
        {
            // The reply was checked against this version.
            let _ = openflow::encode(version, Xid(0), command, &mut bytes);
        }
        let value = (!bytes.is_empty()).then(|| bytes.into());
        if self.replica.state(&desk.key).and_then(|state| state.get(FLOWS)) != value.as_ref() {
            self.replica.change(&desk.key, 0, vec![Change { key: FLOWS.to_owned(), value }]);
        }
    }

    /// The caller has checked the lease.
    pub(super) fn restore_guard(&mut self, cx: &mut Cx<'_, impl Io>, app: usize) {
        let desk = &mut self.desks[app];
        if matches!(self.chain.presence(app), Presence::Away | Presence::Out)
            && std::mem::take(&mut desk.is_unguarded)
            && let Some(bytes) = self.replica.state(&desk.key).and_then(|state| state.get(FLOWS))
        {
            for frame in Frames::of(bytes.to_vec().into()).flatten() {
                cx.sending(Right::Owner).command(&frame.message);
            }
        }
    }
}

/// Returns whether a flow lasts, and drops its packets or sends them only to the controller.
fn stops(flow: &FlowMod) -> bool {
    let asks = |action: &Action| matches!(action, Action::Output { port: PortNo::CONTROLLER, .. });
    let only_asks = |it: &Instruction| matches!(it, Instruction::ApplyActions(actions) if actions.iter().all(asks));
    (flow.command, flow.idle_timeout, flow.hard_timeout) == (FlowModCommand::Add, 0, 0)
        && flow.instructions.iter().all(only_asks)
}
