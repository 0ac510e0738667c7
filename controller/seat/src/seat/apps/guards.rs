//! Restores the flows of applications. A switch that has lost them would otherwise forward what they stop.

use super::Apps;

use crate::seat::cx::Cx;
use crate::seat::{Io, Right};
use baton_app::Change;
use openflow::framing::Frames;
use openflow::{Action, FlowMod, FlowModCommand, Instruction, Message, PortNo, Version, Xid};
use std::ops::Range;
use std::sync::Arc;

/// The key of those flows, beside the agenda and in the log.
const FLOWS: &str = "guard";

/// A loss of the switch's flows. Until all flows of the applications are back, one of them may send a packet that another stops.
#[derive(Clone, Debug, Default)]
pub(super) struct Wipe {
    /// Whether the applications have yet to write their flows.
    is_open: bool,
    /// The barrier behind those flows, until it has returned.
    barrier: Option<Xid>,
    /// The turns of the packet-ins that were raised meanwhile.
    turns: Range<u64>,
}

impl Apps {
    fn next_arrival(&self, cx: &Cx<'_, impl Io>) -> u64 {
        self.turns + cx.gate.backlog().len() as u64 + 1
    }

    /// Takes in that somebody has deleted Baton's flows, and so probably those of the applications too.
    pub(crate) fn lose_flows(&mut self, cx: &mut Cx<'_, impl Io>) {
        if self.leads && !self.wipe.is_open {
            let is_over = self.wipe.turns.end <= self.turns + 1;
            let first = if is_over { self.next_arrival(cx) } else { self.wipe.turns.start };
            self.wipe = Wipe { is_open: true, barrier: None, turns: first..u64::MAX };
            self.desks.iter_mut().for_each(|desk| desk.is_unguarded = true);
            self.chain.regain();
            self.start_over();
        }
    }

    /// Returns whether Baton's forwarding must not return yet.
    pub(crate) fn is_wiped(&self) -> bool {
        self.wipe.is_open
    }

    /// Returns whether the applications' flows have just returned.
    pub(crate) fn end_wipe(&mut self, out: &mut impl Io) -> bool {
        let is_over = self.wipe.is_open && (!self.leads || self.chain.have_all_gained());
        if is_over {
            (self.wipe.is_open, self.wipe.barrier) =
                (false, Some(out.send(&Message::BarrierRequest)));
        }
        is_over
    }

    /// Takes in the end of a barrier; returns whether it is the one behind those flows.
    pub(super) fn confirm_flows(&mut self, cx: &Cx<'_, impl Io>, xid: Xid) -> bool {
        let is_ours = self.wipe.barrier.take_if(|barrier| *barrier == xid).is_some();
        if is_ours {
            self.wipe.turns.end = self.next_arrival(cx);
        }
        is_ours
    }

    /// Returns whether the packet-in at hand may have missed a flow that stops it.
    pub(super) fn has_missed_flows(&self) -> bool {
        self.wipe.turns.contains(&self.turns)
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

    /// Writes those flows for an application that cannot. The caller has checked the lease.
    pub(super) fn restore_guard(&mut self, cx: &mut Cx<'_, impl Io>, app: usize) {
        let desk = &mut self.desks[app];
        if std::mem::take(&mut desk.is_unguarded)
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
