//! Restores the flows of applications. A switch that has lost them would otherwise forward what they stop.

use super::Apps;

use crate::seat::cx::Cx;
use crate::seat::{Io, Right};
use baton_app::{Change, limits};
use network::declared::select::{Filter, Place};
use openflow::framing::Frames;
use openflow::{
    Action, FlowMod, FlowModCommand, FlowModFlags, Instruction, Message, PortNo, Version, Xid,
};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// The key of those flows, beside the agenda and in the log.
const FLOWS: &str = "guard";

/// A loss of the switch's flows. Until all flows of the applications are back, one of them may send a packet that another stops.
#[derive(Clone, Debug, Default)]
pub(super) struct Wipe {
    /// Whether the applications have yet to write their flows.
    is_open: bool,
    /// The commands of those that have answered, until all have.
    commands: Vec<Message>,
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
            self.wipe = Wipe { is_open: true, turns: first..u64::MAX, ..Wipe::default() };
            self.desks.iter_mut().for_each(|desk| desk.is_unguarded = true);
            self.chain.regain();
            self.start_over();
        }
    }

    /// Returns whether Baton's forwarding must not return yet.
    pub(crate) fn is_wiped(&self) -> bool {
        self.wipe.is_open
    }

    /// Sends commands of applications. After a loss of the flows, they wait until all applications have answered it.
    pub(super) fn send(&mut self, cx: &mut Cx<'_, impl Io>, right: Right, mut new: Vec<Message>) {
        if self.wipe.is_open {
            self.wipe.commands.append(&mut new);
            if self.chain.have_all_gained() {
                new = with_guards_ahead(std::mem::take(&mut self.wipe.commands));
            }
        }
        new.iter().for_each(|command| _ = cx.sending(right).command(command));
    }

    /// Returns whether the applications' flows have just returned.
    pub(crate) fn end_wipe(&mut self, out: &mut impl Io) -> bool {
        let are_back = self.chain.have_all_gained() && self.wipe.commands.is_empty();
        let is_over = self.wipe.is_open && (!self.leads || are_back);
        if is_over {
            self.wipe.commands.clear();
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

    /// Keeps an application's flows that stop packets, as these commands leave them. Its first commands begin anew.
    pub(super) fn note_guards(
        &mut self,
        app: usize,
        commands: &[Message],
        are_first: bool,
        version: Version,
    ) {
        let desk = &mut self.desks[app];
        desk.is_unguarded &= !are_first;
        if !are_first && !commands.iter().any(|it| matches!(it, Message::FlowMod(_))) {
            return;
        }
        let kept = self.replica.state(&desk.key).and_then(|state| state.get(FLOWS));
        let earlier = kept.filter(|_| !are_first).map(|it| decode(it)).unwrap_or_default();
        let mut bytes = Vec::new();
        for guard in guards_after(earlier.iter().chain(commands)).filter(|_| desk.options.guards) {
            // The reply was checked against this version.
            let _ = openflow::encode(version, Xid(0), guard, &mut bytes);
        }
        // An empty value hides the log's until that has followed.
        let value = (!bytes.is_empty() || !are_first && kept.is_some()).then(|| bytes.into());
        if kept != value.as_ref() {
            self.conditions.unaligned.insert(app);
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
        if std::mem::take(&mut desk.is_unguarded) {
            let kept = self.replica.state(&desk.key).and_then(|state| state.get(FLOWS).cloned());
            let bytes = kept.or_else(|| logged(cx, &desk.key)).unwrap_or_default();
            self.send(cx, Right::Owner, decode(&bytes));
        }
    }
}

fn logged(cx: &Cx<'_, impl Io>, key: &str) -> Option<Arc<[u8]>> {
    cx.out.read(|log| log.app_record(cx.view.dpid, key)?.durable.get(FLOWS).cloned())
}

fn decode(bytes: &[u8]) -> Vec<Message> {
    Frames::of(bytes.to_vec().into()).flatten().map(|frame| frame.message).collect()
}

/// Returns those of the commands that add a flow which stops packets, unless a later one changes or deletes that flow.
/// The highest priority comes first.
fn guards_after<'a>(
    commands: impl Iterator<Item = &'a Message>,
) -> impl Iterator<Item = &'a Message> {
    let mut guards = BTreeMap::new();
    for command in commands {
        let Message::FlowMod(flow) = command else { continue };
        let place = (Reverse(flow.priority), Place::of(flow));
        match as_guard(command) {
            Some(guard) => _ = guards.insert(place, (guard, command)),
            None if flow.command == FlowModCommand::Add => _ = guards.remove(&place),
            None => {
                let filter = Filter::of(flow);
                guards.retain(|_, (guard, _)| !filter.selects(guard));
            }
        }
    }
    guards.into_values().map(|(_, command)| command).take(limits::MAX_COMMANDS)
}

/// Puts copies of the flows that stop packets first. The other order would leak packets for longer
/// than it lasts, because Open vSwitch caches what the lower flow does.
fn with_guards_ahead(commands: Vec<Message>) -> Vec<Message> {
    let copy = |flow: &FlowMod| Message::FlowMod(flow.clone().with_flags(FlowModFlags::empty()));
    let copies = Vec::from_iter(guards_after(commands.iter()).filter_map(as_guard).map(copy));
    [copies, commands].concat()
}

/// Returns the flow of a command if it lasts, and drops its packets or sends them only to the controller.
fn as_guard(command: &Message) -> Option<&FlowMod> {
    let Message::FlowMod(flow) = command else { return None };
    let asks = |action: &Action| matches!(action, Action::Output { port: PortNo::CONTROLLER, .. });
    let only_asks = |it: &Instruction| matches!(it, Instruction::ApplyActions(actions) if actions.iter().all(asks));
    let lasts = (flow.command, flow.idle_timeout, flow.hard_timeout) == (FlowModCommand::Add, 0, 0);
    (lasts && flow.instructions.iter().all(only_asks)).then_some(flow)
}
