//! What users have declared for the switch, kept there while this node answers for it; during a hand-over nothing is sent.

use super::exit::Sending;
use super::{Io, Right, Seat, SeatEvent};
use crate::gate::Mode;
use crate::ownership::Op;
use network::declared::{Kind, Reconciler, Sender, State, Status};
use network::pipeline::{self, flat::RULE_FLOWS};
use network::{App, AppEvent};
use openflow::{ErrorMessage, FlowMod, FlowRemoved, Message, MultipartReply, Version, Xid};

/// The way out for what is declared.
struct DeclaredSender<'a, O> {
    sending: Sending<'a, O>,
    is_shut: bool,
}

impl<O: Io> Sender for DeclaredSender<'_, O> {
    fn send(&mut self, message: &Message) -> Option<Xid> {
        let passes = !self.is_shut && self.sending.lets(message);
        passes.then(|| self.sending.out.send(message))
    }
}

impl<A: App> Seat<A> {
    /// Returns what keeps the switch as declared.
    pub fn declared(&self) -> &Reconciler {
        &self.declared
    }

    /// Returns the state of each declared object.
    pub fn declared_states(&self) -> Vec<Status> {
        let mut states = self.declared.states();
        let ports = states.iter_mut().filter(|status| status.kind == Kind::Port);
        for (status, port) in ports.zip(self.declared.target().vlans.ports()) {
            if self.view.ports.get(port).is_none() {
                status.state = State::NoPort(port.to_string());
            } else if self.view.topology.is_cable(self.view.dpid, port) {
                status.state = State::OnLink;
            } else if self.exit.has_guest || self.exit.version == Version::V1_0 {
                status.state = State::Unsupported;
            }
        }
        states
    }

    /// Deletes flows that nobody declared, as the switch's owner; returns whether all of it was sent.
    pub fn delete_flows(&mut self, out: &mut impl Io, flows: &[FlowMod]) -> bool {
        self.view.log.owner == Some(out.me())
            && self.with_reconciler(out, |_, sender| {
                let delete =
                    |flow: &FlowMod| sender.send(&Message::FlowMod(flow.clone())).is_some();
                // Whoever asks after the barrier sees what has become of it.
                flows.iter().all(delete) && sender.send(&Message::BarrierRequest).is_some()
            })
    }

    /// Takes in what is declared. A standby does so too, so that a hand-over never waits for thousands of flows to be read.
    pub(super) fn follow_declared(&mut self, out: &mut impl Io) {
        self.declared.declare(&out.declared(), out.now());
        if self.view.log.owner != Some(out.me()) {
            self.declared.stand_by();
        }
        self.make_room_for_declared(out);
    }

    /// Does what is due; called with every tick while this node answers, under its lease.
    pub(super) fn look_after_declared(&mut self, out: &mut impl Io) {
        let now = out.now();
        if !self.declared.is_owner() {
            self.declared.owned(now);
        }
        self.with_reconciler(out, |declared, sender| declared.tick(now, sender));
        for op in Op::expire(self.view.dpid, self.declared.take_expired(now)) {
            out.propose(op);
        }
        self.make_room_for_declared(out);
        self.remove_pipeline(out);
    }

    /// Deletes the pipeline that an Open vSwitch may have from a time when it could run it, once it has its rules as flat flows.
    fn remove_pipeline(&mut self, out: &mut impl Io) {
        let setup = &self.declared.target().setup;
        if self.has_removed_pipeline || setup.has_pipeline || !setup.is_open_vswitch {
            return;
        }
        let is_awaited =
            |it: &Status| it.name.starts_with(RULE_FLOWS) && it.state == State::Pending;
        let removal = pipeline::removal(self.exit.version);
        self.has_removed_pipeline = !self.declared.states().iter().any(is_awaited)
            && self.with_reconciler(out, |_, sender| sender.send(&removal).is_some());
        if self.has_removed_pipeline {
            out.tell_cluster(AppEvent::Switching(false));
        }
    }

    /// Takes in a part of an answer; returns whether it was about what is declared.
    pub(super) fn handle_declared(
        &mut self,
        out: &mut impl Io,
        xid: Xid,
        reply: &MultipartReply,
    ) -> bool {
        let now = out.now();
        self.with_reconciler(out, |declared, sender| declared.multipart(xid, reply, now, sender))
    }

    pub(super) fn handle_declared_barrier(&mut self, out: &mut impl Io, xid: Xid) {
        let now = out.now();
        self.with_reconciler(out, |declared, sender| declared.barrier(xid, now, sender));
    }

    /// Takes in that the switch refused something; returns whether that was declared.
    pub(super) fn is_declared_refused(
        &mut self,
        out: &impl Io,
        xid: Xid,
        error: &ErrorMessage,
    ) -> bool {
        self.declared.refused(xid, error, out.now())
    }

    pub(super) fn handle_declared_removed(&mut self, out: &mut impl Io, removed: &FlowRemoved) {
        // A standby notes it too: if it takes over, it must not install an expired flow again.
        self.declared.flow_removed(removed, out.now());
        if self.gate.mode() == Mode::Process && out.has_lease() {
            self.look_after_declared(out);
        }
    }

    fn with_reconciler<O: Io, T>(
        &mut self,
        out: &mut O,
        act: impl FnOnce(&mut Reconciler, &mut dyn Sender) -> T,
    ) -> T {
        // Users' flows must not forward what the rules deny, and the rules of release 0.2 go only once their successors are there.
        let is_shut = self.party().is_some()
            || self.app.is_preparing(&self.declared.target().setup, self.view.dpid);
        let sending =
            Sending { exit: &mut self.exit, out, right: Right::Owner, gate: self.gate.mode() };
        act(&mut self.declared, &mut DeclaredSender { sending, is_shut })
    }

    /// Leaves the place of Baton's own flow to a declared one, as long as there is one.
    fn make_room_for_declared(&mut self, out: &mut impl Io) {
        let yields = self.declared.has_place_of(&self.exit.miss)
            || self.declared.target().setup.is_switched();
        if yields == std::mem::replace(&mut self.exit.yields_miss, yields) {
            return;
        }
        if std::mem::take(&mut self.exit.miss_flow).is_refused() {
            out.report(SeatEvent::MissFlow(Ok(())));
        }
        if !yields {
            self.exit.miss_flow.lose(out.now());
        }
    }
}
