//! The way of a packet-in: gate, application, fence. What the gate releases later takes the same way.

use crate::delivery::{Checkpoint, Stamp};
use crate::engine::{self, Side};
use crate::gate::Order;
use crate::seat::cx::cx;
use crate::seat::packets::{Held, check_lease};
use crate::seat::{Disposition, Forger, Io, Marker, Reading, Right, Seat, SeatEvent};
use baton_app::protocol::Event;
use baton_app::{Forwarding, Packet, Runner, Verdict};
use network::{App, Choice, Egress, Route};
use openflow::{Dpid, PacketIn};
use std::collections::VecDeque;

/// Where a packet-in comes from.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Origin {
    /// The switch has sent it to this node for an answer.
    Switch,
    /// It is a copy of one that the last owner has not confirmed.
    Replay,
}

impl<A: App> Seat<A> {
    pub(super) fn handle_packet_in(&mut self, out: &mut impl Io, packet: &PacketIn) {
        if let Some(checkpoint) = Checkpoint::read(packet) {
            return self.handle_checkpoint(out, checkpoint);
        }
        let (stamp, status) = (self.delivery.stamp(packet), &self.view.status);
        if (self.exit.has_guest && self.guest.overhear(packet, status, self.gate.mode()))
            || self.delivery.hears_copies(status)
        {
            return self.keep_copy(out, packet, stamp);
        }
        let reading = Marker::read(packet);
        if self.gate.is_open() && !out.had_lease() {
            self.suspend(out);
        }
        match reading {
            Reading::Ordinary => {}
            Reading::Marker(marker) => {
                self.flush(out);
                self.handle_marker(out, marker);
                return out.look_at_clock();
            }
            // It is a packet like any other: the application drops what bears that ethertype.
            Reading::Forged => out.report(SeatEvent::ForgedMarker(Forger::Host)),
        }
        self.pace.count(1);
        // What the gate would let through is not copied.
        if self.gate.is_open() {
            out.report(SeatEvent::Heard(Disposition::Processed));
            if !self.process(out, packet, stamp, Origin::Switch, Right::Owner) {
                // The fence has stopped it.
                self.keep_copy(out, packet, stamp);
                self.hold_again(out, [Held::Packet(packet.clone(), stamp)]);
            }
            return;
        }
        self.keep_copy(out, packet, stamp);
        let disposition = self.gate.offer(packet, stamp);
        out.report(SeatEvent::Heard(disposition));
        if disposition == Disposition::Overflowed {
            self.drive(out, engine::Event::Overflow);
        }
    }

    fn keep_copy(&mut self, out: &mut impl Io, packet: &PacketIn, stamp: Option<Stamp>) {
        let kept = self.delivery.keep_copy(packet, stamp);
        self.note_gap(out, kept);
    }

    /// Has the application answer a packet-in; returns whether the fence let all of the answer through.
    fn process(
        &mut self,
        out: &mut impl Io,
        packet: &PacketIn,
        stamp: Option<Stamp>,
        origin: Origin,
        right: Right,
    ) -> bool {
        let fenced = self.exit.fenced();
        if self.exit.has_guest {
            self.guest.answer(packet);
        } else if self.apps.is_some() && !out.had_lease() {
            return false;
        } else {
            self.answer(out, packet, origin, right);
        }
        out.report(SeatEvent::Processed);
        let has_passed = self.exit.fenced() == fenced;
        if has_passed && self.delivery.note_answer(stamp) && !self.exit.has_guest {
            self.send_checkpoint(out);
        }
        has_passed
    }

    /// Lets the replies of users' applications take effect. If they pass the packet on, Baton's forwarding is asked.
    #[inline]
    fn answer(&mut self, out: &mut impl Io, packet: &PacketIn, origin: Origin, right: Right) {
        let mut chosen = None;
        if let Some(job) = self.apps.as_mut().and_then(|apps| apps.take_ready()) {
            let asked = if let Event::Packet(it) = &job.event { it.route } else { Route::Unknown };
            match self.carry_out_job(out, job, Some(packet), right) {
                Verdict::Pass => {}
                Verdict::Consume => return,
                Verdict::Deliver(egress) => chosen = Some((asked, egress)),
            }
        }
        let (dpid, is_replay) = (self.view.dpid, origin == Origin::Replay);
        let egress = &mut |in_port, route| match chosen {
            None => forward(dpid, Packet { in_port, metadata: 0, route, data: &packet.data }),
            // A flow would outlast the route that it was chosen for.
            Some((asked, Egress::Flow(port))) if asked != route => Egress::Once(port),
            Some((_, egress)) => egress,
        };
        self.exit.bundles.is_filling = self.delivery.bundles();
        self.with_app_now(out, right, |app, cx, commands| {
            app.answer(cx, packet, Choice { is_replay, egress }, commands)
        });
        self.exit.bundles.is_filling = false;
        self.tables.note_answer();
    }

    /// As [`Self::process`], for what was held back.
    pub(super) fn process_held(&mut self, out: &mut impl Io, held: &Held, right: Right) -> bool {
        // A bundle is filled and committed at one reading of the clock.
        if !self.exit.bundles.is_open() && self.apps.is_none() {
            out.look_at_clock();
        }
        let stamp = held.stamp();
        match held {
            _ if self.delivery.is_answered(stamp) => true,
            Held::Packet(packet, _) => self.process(out, packet, stamp, Origin::Switch, right),
            Held::Copy(packet, _) => self.process(out, packet, stamp, Origin::Replay, right),
            Held::Marker(marker) => {
                self.hand_over.pass(*marker);
                true
            }
        }
    }

    /// Holds back, as an owner whose lease has lapsed: it may be the owner no more.
    pub(super) fn suspend(&mut self, out: &mut impl Io) {
        self.order(out, Order::Shadow);
        self.gate.await_lease(out, Order::Release);
    }

    /// Holds back what the fence has stopped, before all that comes, until the lease is back.
    fn hold_again(&mut self, out: &mut impl Io, packets: impl IntoIterator<Item = Held>) {
        self.gate.shadow(packets);
        self.gate.await_lease(out, Order::Release);
    }

    /// Goes on as owner, if the lease is back and the log still says so.
    pub(super) fn resume(&mut self, out: &mut impl Io) {
        if !check_lease(out) {
            return;
        }
        // What was decided meanwhile comes first: it may take the switch away.
        self.follow_log(out);
        // A keeper hands it over instead: another may answer for the switch by now.
        if !self.hand_over.is(Side::Keeper) {
            let overdue = self.gate.take_overdue();
            self.answer_before_the_cut(out, overdue);
        }
        if self.gate.overdue().is_empty() {
            for step in self.hand_over.take_postponed() {
                if self.hand_over.still_needs(&step) {
                    self.take_step(out, step);
                }
            }
        }
        let Some(order) = self.gate.resume() else { return };
        if !self.delivery.is_recovering() {
            out.report(SeatEvent::LeaseBack(self.gate.held()));
        }
        self.order(out, order);
        // A migration that opened meanwhile waits for this, and the end of one that this node has won.
        if self.party().is_none() {
            self.join_running(out);
        } else {
            self.drive(out, engine::Event::Timeout(engine::Timer::Proposal));
        }
    }

    /// Changes what becomes of packet-ins, and processes what is let go.
    pub(super) fn order(&mut self, out: &mut impl Io, order: Order) {
        self.send_due_checkpoint(out);
        if matches!(order, Order::Release | Order::ReleaseAll) {
            return self.release(out, order);
        }
        let released = self.switch_gate(out, order);
        self.delivery.cancel_recovery();
        self.answer_before_the_cut(out, released);
    }

    fn switch_gate(&mut self, out: &mut impl Io, order: Order) -> VecDeque<Held> {
        if self.exit.has_guest {
            self.guest.copy(self.gate.dropped_by(order));
        }
        let (held, released) = (self.gate.held(), self.gate.order(order));
        self.view.show(out, |status| status.gate = self.gate.mode());
        out.report(SeatEvent::Gate { order, released: released.len(), held });
        released
    }

    /// Opens the gate, once this node has a lease and knows what the last owner has answered.
    fn release(&mut self, out: &mut impl Io, order: Order) {
        if !out.has_lease() {
            // The party may be over by the time that the lease is back.
            self.gate.add_unsent(self.hand_over.take_refused());
            return self.gate.await_lease(out, order);
        }
        let replays = self.delivery.needs_replay(order, self.hand_over.has_rest());
        if replays && self.delivery.awaits_switch(cx!(self, out)) {
            return self.gate.suspend(order);
        }
        let released = self.switch_gate(out, order);
        self.wake(out);
        self.hand_over.note_release(released.len());
        let mut refused = self.gate.take_unsent();
        refused.extend(self.hand_over.take_refused());
        // What is overdue came before all that is held.
        let mut unanswered = self.gate.take_overdue();
        unanswered.extend(released);
        if replays && let Some(replay) = self.replay(out, &unanswered) {
            unanswered = replay;
            // The replay answers anew what the switch has refused another node.
            if !self.delivery.has_own_position() || self.hand_over.has_rest() {
                refused.clear();
            }
        }
        // What the switch refused was answered before all that is held.
        for command in refused {
            out.look_at_clock();
            // The next hand-over may come while it is on its way.
            if !self.sending(out).command(&command) {
                self.gate.add_unsent([command]);
            }
        }
        // A session that began in the midst of it may be that of a switch that has restarted.
        if order == Order::ReleaseAll || self.hand_over.has_begun_anew() {
            self.refill_tables(out);
        }
        self.pass_all(out, unanswered);
        self.send_due_checkpoint(out);
    }

    /// Returns what a take-over answers in place of what the gate has released, if the copies are in step.
    fn replay(&mut self, out: &mut impl Io, released: &VecDeque<Held>) -> Option<VecDeque<Held>> {
        let is_stale = self.delivery.follow_cursor();
        if let Some(apps) = &mut self.apps {
            apps.replay_state(is_stale);
        }
        let replay = self.delivery.replay(cx!(self, out), released, self.hand_over.id());
        self.show_delivery(out);
        replay
    }

    /// Processes what was let out, as far as lease and gate go: the lease may lapse at any instruction, and a marker
    /// that has waited in the midst of it closes the gate for what comes after.
    pub(super) fn pass_all(&mut self, out: &mut impl Io, released: VecDeque<Held>) {
        match &mut self.apps {
            Some(apps) if !released.is_empty() => apps.put_back(released),
            _ => self.pass_now(out, released),
        }
        self.flush(out);
    }

    pub(super) fn pass_now(&mut self, out: &mut impl Io, mut released: VecDeque<Held>) {
        while let Some(held) = released.pop_front() {
            if let Held::Marker(marker) = held {
                self.flush(out);
                self.handle_marker(out, marker);
            } else if !self.gate.is_open() {
                self.gate.hold(held);
            } else if !self.process_held(out, &held, Right::Owner) {
                released.push_front(held);
                return self.hold_again(out, released);
            }
        }
    }

    /// Answers what a source has held back until it had chosen, and is its own after all.
    fn answer_before_the_cut(&mut self, out: &mut impl Io, mut released: VecDeque<Held>) {
        if released.is_empty() {
            return;
        }
        if let Some(apps) = &mut self.apps {
            apps.restart();
        }
        if self.apps.is_some() || !check_lease(out) {
            return self.gate.add_overdue(released);
        }
        // The lease may lapse at any instruction.
        while released.front().is_some_and(|held| self.process_held(out, held, Right::Party)) {
            released.pop_front();
        }
        self.flush(out);
        if !released.is_empty() {
            self.gate.retry_overdue(out, released);
        }
    }
}

/// Asks Baton's forwarding. It reads no state and no metadata, and cannot hang, so it needs no thread of its own.
#[inline]
fn forward(dpid: Dpid, packet: Packet<'_>) -> Egress {
    match Runner::verdict(&mut Forwarding, dpid, &packet) {
        Verdict::Deliver(egress) => egress,
        Verdict::Pass | Verdict::Consume => Egress::Drop,
    }
}
