//! What users have declared for the switch, kept there while this node answers for it; during a hand-over nothing is sent.

use super::exit::Sending;
use super::{News, Outside, Right, Seat};
use crate::gate::Mode;
use network::App;
use network::declared::{Keeper, Line};
use openflow::{ErrorMessage, FlowMod, FlowRemoved, Message, MultipartReply, Xid};

/// The way out for what is declared.
struct Way<'a, O> {
    sending: Sending<'a, O>,
    is_shut: bool,
}

impl<O: Outside> Line for Way<'_, O> {
    fn send(&mut self, message: &Message) -> Option<Xid> {
        let passes = !self.is_shut && self.sending.lets(message);
        passes.then(|| self.sending.out.send(message))
    }
}

impl<A: App> Seat<A> {
    /// Returns what keeps the switch as declared.
    pub fn keeper(&self) -> &Keeper {
        &self.keeper
    }

    /// Deletes flows that nobody declared, as the switch's owner; returns whether all of it was sent.
    pub fn delete_flows(&mut self, out: &mut impl Outside, flows: &[FlowMod]) -> bool {
        self.log.owner == Some(out.me())
            && self.with_keeper(out, |_, line| {
                let delete = |flow: &FlowMod| line.send(&Message::FlowMod(flow.clone())).is_some();
                // Whoever asks after the barrier sees what has become of it.
                flows.iter().all(delete) && line.send(&Message::BarrierRequest).is_some()
            })
    }

    /// Takes in what is declared. A standby does so too, so that a hand-over never waits for thousands of flows to be read.
    pub(super) fn follow_declared(&mut self, out: &mut impl Outside) {
        self.keeper.declare(&out.declared(), out.now());
        if self.log.owner != Some(out.me()) {
            self.keeper.stand_by();
        }
        self.make_room_for_declared(out);
    }

    /// Does what is due; called with every tick while this node answers, under its lease.
    pub(super) fn look_after_declared(&mut self, out: &mut impl Outside) {
        let now = out.now();
        if !self.keeper.is_owner() {
            self.keeper.owned(now);
        }
        self.with_keeper(out, |keeper, line| keeper.tick(now, line));
        self.make_room_for_declared(out);
    }

    /// Takes in a part of an answer; returns whether it was about what is declared.
    pub(super) fn handle_declared(
        &mut self,
        out: &mut impl Outside,
        xid: Xid,
        reply: &MultipartReply,
    ) -> bool {
        let now = out.now();
        self.with_keeper(out, |keeper, line| keeper.multipart(xid, reply, now, line))
    }

    pub(super) fn handle_declared_barrier(&mut self, out: &mut impl Outside, xid: Xid) {
        let now = out.now();
        self.with_keeper(out, |keeper, line| keeper.barrier(xid, now, line));
    }

    /// Takes in that the switch refused something; returns whether that was declared.
    pub(super) fn is_declared_refused(
        &mut self,
        out: &impl Outside,
        xid: Xid,
        error: &ErrorMessage,
    ) -> bool {
        self.keeper.refused(xid, error, out.now())
    }

    pub(super) fn handle_declared_removed(
        &mut self,
        out: &mut impl Outside,
        removed: &FlowRemoved,
    ) {
        if self.gate.mode() == Mode::Process {
            self.keeper.flow_removed(removed, out.now());
            if out.has_lease() {
                self.look_after_declared(out);
            }
        }
    }

    fn with_keeper<O: Outside, T>(
        &mut self,
        out: &mut O,
        act: impl FnOnce(&mut Keeper, &mut dyn Line) -> T,
    ) -> T {
        let sending =
            Sending { exit: &mut self.exit, out, right: Right::Owner, gate: self.gate.mode() };
        act(&mut self.keeper, &mut Way { sending, is_shut: self.party.is_some() })
    }

    /// Leaves the place of Baton's own flow to a declared one, as long as there is one.
    fn make_room_for_declared(&mut self, out: &mut impl Outside) {
        let yields = self.keeper.has_place_of(&self.exit.miss);
        if yields == std::mem::replace(&mut self.exit.yields_miss, yields) {
            return;
        }
        if std::mem::take(&mut self.exit.upkeep).is_refused() {
            out.report(News::MissFlow(Ok(())));
        }
        if !yields {
            self.exit.upkeep.lose(out.now());
        }
    }
}
