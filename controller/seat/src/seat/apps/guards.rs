//! Restores the flows of applications. A switch that has lost them would otherwise forward what they stop.

use super::Apps;
use crate::apps::chain::Presence;
use crate::seat::cx::Cx;
use crate::seat::{Io, Right};
use baton_app::Change;
use openflow::framing::Frames;
use openflow::{Action, FlowMod, FlowModCommand, Instruction, Message, PortNo, Version, Xid};
use std::sync::Arc;

/// The key of those flows, beside the agenda and in the log.
const FLOWS: &str = "guard";

impl Apps {
    /// Takes in that somebody has deleted Baton's flows, and so probably those of the applications too.
    pub(crate) fn lose_flows(&mut self) {
        if self.leads && !std::mem::replace(&mut self.is_wiped, true) {
            self.desks.iter_mut().for_each(|desk| desk.is_unguarded = true);
            self.chain.regain();
            self.start_over();
        }
    }

    /// Returns whether Baton's forwarding must not return yet.
    pub(crate) fn is_wiped(&self) -> bool {
        self.is_wiped
    }

    /// Returns whether the applications' flows have just returned.
    pub(crate) fn end_wipe(&mut self) -> bool {
        let is_over = self.is_wiped && (!self.leads || self.chain.have_all_gained());
        self.is_wiped &= !is_over;
        is_over
    }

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

    /// Returns the change that gives the log those flows, unless it has them.
    pub(super) fn unlogged_guard(
        &self,
        cx: &Cx<'_, impl Io>,
        app: usize,
    ) -> Option<(String, u32, Vec<Change>)> {
        let key = &self.desks[app].key;
        let value = self.replica.state(key).and_then(|state| state.get(FLOWS)).cloned();
        (value != logged(cx, key))
            .then(|| (key.clone(), 0, vec![Change { key: FLOWS.to_owned(), value }]))
    }

    /// The caller has checked the lease.
    pub(super) fn restore_guard(&mut self, cx: &mut Cx<'_, impl Io>, app: usize) {
        let desk = &mut self.desks[app];
        if matches!(self.chain.presence(app), Presence::Away | Presence::Out)
            && std::mem::take(&mut desk.is_unguarded)
            && let Some(bytes) = self
                .replica
                .state(&desk.key)
                .and_then(|state| state.get(FLOWS).cloned())
                .or_else(|| logged(cx, &desk.key))
        {
            for frame in Frames::of(bytes.to_vec().into()).flatten() {
                cx.sending(Right::Owner).command(&frame.message);
            }
        }
    }
}

fn logged(cx: &Cx<'_, impl Io>, key: &str) -> Option<Arc<[u8]>> {
    cx.out.read(|log| log.app_record(cx.view.dpid, key)?.durable.get(FLOWS).cloned())
}

/// Returns whether a flow lasts, and drops its packets or sends them only to the controller.
fn stops(flow: &FlowMod) -> bool {
    let asks = |action: &Action| matches!(action, Action::Output { port: PortNo::CONTROLLER, .. });
    let only_asks = |it: &Instruction| matches!(it, Instruction::ApplyActions(actions) if actions.iter().all(asks));
    (flow.command, flow.idle_timeout, flow.hard_timeout) == (FlowModCommand::Add, 0, 0)
        && flow.instructions.iter().all(only_asks)
}
