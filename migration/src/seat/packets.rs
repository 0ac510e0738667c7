//! The way of a packet-in: gate, application, fence.

use super::exit::Sending;
use super::{
    Disposition, Forger, GuestPacket, Held, Io, Marker, Party, Reading, Right, Seat, SeatEvent,
    Timer,
};
use crate::delivery::{Checkpoint, Stamp};
use crate::engine::{self, Side};
use crate::gate::{Mode, Order, Verdict};
use baton_app::protocol::Event;
use baton_app::{Forwarding, Packet, Runner};
use network::{App, Choice, Context, Egress, Out, Route};
use openflow::{Dpid, Message, PacketIn, Xid};
use std::collections::VecDeque;
use std::time::Duration;

/// Time between looks at a lapsed lease.
const LEASE_EVERY: Duration = Duration::from_millis(10);

/// Bytes that a held packet-in takes besides its data.
pub(super) const PACKET_OVERHEAD: usize = size_of::<Held>() + 64;

/// Returns the [`Context`] of a seat. Unlike a method, it leaves the seat's other fields free to be changed.
macro_rules! context {
    ($seat:ident, $now:expr) => {
        network::Context {
            dpid: $seat.dpid,
            now: $now,
            ports: &$seat.ports,
            probed: $seat.stood_by && $seat.log.probed,
            topology: &$seat.topology,
            // While any node is too old to tell of its hosts, none does.
            directory: $seat.directory.as_deref().filter(|_| $seat.topology.has_segments()),
            vlans: &$seat.declared.target().vlans,
            setup: &$seat.declared.target().setup,
            keys: &$seat.keys,
        }
    };
}
pub(super) use context;

impl<A: App> Seat<A> {
    pub(super) fn handle_packet_in(&mut self, out: &mut impl Io, packet: &PacketIn) {
        if let Some(checkpoint) = Checkpoint::read(packet) {
            return self.handle_checkpoint(out, checkpoint);
        }
        let stamp = self.stamp(packet);
        if (self.exit.has_guest && self.overhear(packet)) || self.hears_copies() {
            return self.keep_copy(out, packet, stamp);
        }
        let reading = Marker::read(packet);
        if self.gate.mode() == Mode::Process && !out.had_lease() {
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
        self.packet_ins += 1;
        // What the gate would let through is not copied.
        if self.gate.mode() == Mode::Process {
            out.report(SeatEvent::Heard(Disposition::Processed));
            if !self.process(out, packet, stamp, false) {
                // The fence has stopped it.
                self.keep_copy(out, packet, stamp);
                self.hold_again(out, [Held::Packet(packet.clone(), stamp)]);
            }
            return;
        }
        self.keep_copy(out, packet, stamp);
        let bytes = packet.data.len() + PACKET_OVERHEAD;
        let disposition = match self.gate.offer(Held::Packet(packet.clone(), stamp), bytes) {
            Verdict::Process(_) => Disposition::Processed,
            Verdict::Held => Disposition::Held,
            Verdict::Discarded(_) => Disposition::Discarded,
            Verdict::Overflow(_) => Disposition::Overflowed,
        };
        out.report(SeatEvent::Heard(disposition));
        if disposition == Disposition::Overflowed {
            self.drive(out, engine::Event::Overflow);
        }
    }

    /// Has the application answer a packet-in; returns whether the fence let all of the answer through.
    fn process(
        &mut self,
        out: &mut impl Io,
        packet: &PacketIn,
        stamp: Option<Stamp>,
        is_replay: bool,
    ) -> bool {
        let fenced = self.exit.fenced;
        if self.exit.has_guest {
            self.heard.push(GuestPacket::Own(packet.clone()));
        } else if self.apps.is_some() && !out.had_lease() {
            return false;
        } else {
            self.answer(out, packet, is_replay);
        }
        out.report(SeatEvent::Processed);
        let has_passed = self.exit.fenced == fenced;
        if has_passed {
            self.note_answer(out, stamp);
        }
        has_passed
    }

    /// Lets the replies of users' applications take effect. If they pass the packet on, Baton's forwarding is asked.
    #[inline]
    fn answer(&mut self, out: &mut impl Io, packet: &PacketIn, is_replay: bool) {
        let mut chosen = None;
        if let Some(job) = self.apps.as_mut().and_then(|apps| apps.ready.take()) {
            let asked = if let Event::Packet(it) = &job.event { it.route } else { Route::Unknown };
            match self.carry_out_job(out, job, Some(packet)) {
                baton_app::Verdict::Pass => {}
                baton_app::Verdict::Consume => return,
                baton_app::Verdict::Deliver(egress) => chosen = Some((asked, egress)),
            }
        }
        let dpid = self.dpid;
        let egress = &mut |in_port, route| match chosen {
            None => forward(dpid, Packet { in_port, metadata: 0, route, data: &packet.data }),
            // A flow would outlast the route that it was chosen for.
            Some((asked, Egress::Flow(port))) if asked != route => Egress::Once(port),
            Some((_, egress)) => egress,
        };
        self.exit.bundles.is_filling = self.checkpoints.bundles();
        self.with_app_now(out, |app, cx, it| {
            app.answer(cx, packet, Choice { is_replay, egress }, it)
        });
        self.exit.bundles.is_filling = false;
    }

    /// As [`Self::process`], for what was held back.
    pub(super) fn process_held(&mut self, out: &mut impl Io, held: &Held) -> bool {
        // A bundle is filled and committed at one reading of the clock.
        if !self.exit.bundles.is_open() && self.apps.is_none() {
            out.look_at_clock();
        }
        match held {
            _ if held.stamp().is_some_and(|it| self.checkpoints.copies.is_answered(it)) => true,
            Held::Packet(packet, stamp) => self.process(out, packet, *stamp, false),
            Held::Copy(packet, stamp) => self.process(out, packet, Some(*stamp), true),
            Held::Marker(marker) => {
                self.passed_marker = Some(*marker);
                true
            }
        }
    }

    /// Processes packet-ins as far as the lease goes, which may lapse at any instruction; returns the rest.
    fn process_while_leased(
        &mut self,
        out: &mut impl Io,
        mut packets: VecDeque<Held>,
    ) -> VecDeque<Held> {
        while let Some(held) = packets.pop_front() {
            if !self.process_held(out, &held) {
                packets.push_front(held);
                break;
            }
        }
        self.flush(out);
        packets
    }

    /// Holds back, as an owner whose lease has lapsed: it may be the owner no more.
    pub(super) fn suspend(&mut self, out: &mut impl Io) {
        self.order(out, Order::Shadow);
        self.await_lease(out, Order::Release);
    }

    pub(super) fn await_lease(&mut self, out: &mut impl Io, then: Order) {
        out.report(SeatEvent::LeaseLapsed);
        if self.gate.mode() == Mode::Discard {
            drop(self.gate.order(Order::Buffer));
        }
        self.suspended = Some(then);
        out.set_timer(Timer::Lease, LEASE_EVERY);
    }

    /// Returns whether this node may act on what it knows; if not, looks again in a moment.
    pub(super) fn has_lease(&self, out: &mut impl Io) -> bool {
        let valid = out.has_lease();
        if !valid {
            out.set_timer(Timer::Lease, LEASE_EVERY);
        }
        valid
    }

    /// Goes on as owner, if the lease is back and the log still says so.
    pub(super) fn resume(&mut self, out: &mut impl Io) {
        if !self.has_lease(out) {
            return;
        }
        // What was decided meanwhile comes first: it may take the switch away.
        self.follow_log(out);
        // A keeper hands it over instead: another may answer for the switch by now.
        let keeps = |party: &Party| party.engine.side() == Side::Keeper;
        if !self.party.as_ref().is_some_and(keeps) {
            let overdue = std::mem::take(&mut self.overdue);
            self.answer_before_the_cut(out, overdue);
        }
        if self.overdue.is_empty() {
            for action in std::mem::take(&mut self.postponed) {
                if self.is_source() || self.cuts_after_commit(&action) {
                    self.carry_out(out, action);
                }
            }
        }
        if let Some(order) = self.suspended.take() {
            if self.checkpoints.recovery.is_none() {
                out.report(SeatEvent::LeaseBack(self.gate.held()));
            }
            self.order(out, order);
            // A migration that opened meanwhile waits for this, and the end of one that this node has won.
            if self.party.is_none() {
                self.join_running(out);
            } else {
                self.drive(out, engine::Event::Timeout(engine::Timer::Proposal));
            }
        }
    }

    /// Changes what becomes of packet-ins, and processes what is let go.
    pub(super) fn order(&mut self, out: &mut impl Io, order: Order) {
        let releases = matches!(order, Order::Release | Order::ReleaseAll);
        self.send_due_checkpoint(out);
        if releases && !out.has_lease() {
            // The party may be over by the time that the lease is back.
            self.unsent.extend(self.party.iter_mut().flat_map(|party| party.refused.drain(..)));
            return self.await_lease(out, order);
        }
        let replays = self.needs_replay(order) || (releases && self.checkpoints.recovery.is_some());
        if replays && self.awaits_switch(out, order) {
            return;
        }
        self.suspended = None;
        let held = self.gate.held();
        if self.exit.has_guest {
            self.copy_dropped(order);
        }
        let released = self.gate.order(order);
        let mode = self.gate.mode();
        self.show(out, |status| status.gate = mode);
        out.report(SeatEvent::Gate { order, released: released.len(), held });
        if !releases {
            self.checkpoints.recovery = None;
            return self.answer_before_the_cut(out, released);
        }
        self.wake(out);
        let mut refused = std::mem::take(&mut self.unsent);
        if let Some(party) = &mut self.party {
            refused.append(&mut party.refused);
            if party.engine.side() != Side::Source {
                party.report.buffered = released.len() as u64;
            }
        }
        // It came before all that is held.
        let mut unanswered = std::mem::take(&mut self.overdue);
        unanswered.extend(released);
        if replays && let Some(replay) = self.replay(out, &unanswered) {
            unanswered = replay;
            // The replay answers anew what the switch has refused another node.
            let is_own = self.checkpoints.copies.own_position().is_some();
            if !is_own || self.party.as_ref().is_some_and(Party::has_rest) {
                refused.clear();
            }
        }
        // What the switch refused was answered before all that is held.
        for command in refused {
            out.look_at_clock();
            // The next hand-over may come while it is on its way.
            if !self.command(out, &command, Right::Owner) {
                self.unsent.push(command);
            }
        }
        // A session that began in the midst of it may be that of a switch that has restarted.
        let anew = self.party.as_ref().is_some_and(|party| self.began_in == Some(party.id()));
        if order == Order::ReleaseAll || anew {
            self.forget_meter(out);
            self.furnish(out);
        }
        self.pass_all(out, unanswered);
        self.send_due_checkpoint(out);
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
            } else if self.gate.mode() != Mode::Process {
                // A release let it in already: it is within the bounds.
                let _ = self.gate.offer(held, 0);
            } else if !self.process_held(out, &held) {
                released.push_front(held);
                return self.hold_again(out, released);
            }
        }
    }

    /// Holds back what the fence has stopped, before all that comes, until the lease is back.
    fn hold_again(&mut self, out: &mut impl Io, packets: impl IntoIterator<Item = Held>) {
        self.shadow(packets);
        self.await_lease(out, Order::Release);
    }

    /// Holds back what was let go and is nothing else's yet, in its order.
    pub(super) fn shadow(&mut self, packets: impl IntoIterator<Item = Held>) {
        drop(self.gate.order(Order::Shadow));
        for held in packets {
            // It was held back before: it is within the bounds.
            let _ = self.gate.offer(held, 0);
        }
    }

    /// Answers what a source has held back until it had chosen, and is its own after all.
    fn answer_before_the_cut(&mut self, out: &mut impl Io, released: VecDeque<Held>) {
        if released.is_empty() {
            return;
        }
        if let Some(apps) = &mut self.apps {
            apps.restart();
        }
        if self.apps.is_some() || !self.has_lease(out) {
            self.overdue.extend(released);
            return;
        }
        self.right = Right::Party;
        let rest = self.process_while_leased(out, released);
        self.right = Right::Owner;
        if !rest.is_empty() {
            self.overdue.extend(rest);
            out.set_timer(Timer::Lease, LEASE_EVERY);
        }
    }

    /// Lets the application see something, and does what it wants.
    pub(super) fn with_app(
        &mut self,
        out: &mut impl Io,
        see: impl FnOnce(&mut A, &Context<'_>, &mut dyn Out),
    ) {
        out.look_at_clock();
        if !self.exit.has_guest {
            self.with_app_now(out, see);
        }
    }

    /// As [`Self::with_app`], by the clock as it was last looked at.
    fn with_app_now(
        &mut self,
        out: &mut impl Io,
        see: impl FnOnce(&mut A, &Context<'_>, &mut dyn Out),
    ) {
        self.follow_directory(out);
        let cx = context!(self, out.now());
        let (exit, right, gate) = (&mut self.exit, self.right, self.gate.mode());
        see(&mut self.app, &cx, &mut Sending { exit, out, right, gate });
    }

    #[inline]
    pub(super) fn follow_directory(&mut self, out: &mut impl Io) {
        if let Some(directory) = out.new_directory() {
            self.directory = Some(directory);
        }
    }

    /// Lets go of the hosts' directory. The next [`Io::new_directory`] must return one.
    pub fn release_directory(&mut self) {
        self.directory = None;
    }

    pub(super) fn sending<'a, O: Io>(&'a mut self, out: &'a mut O, right: Right) -> Sending<'a, O> {
        Sending { exit: &mut self.exit, out, right, gate: self.gate.mode() }
    }

    /// Sends `message`, if the fence lets it through.
    pub(super) fn write(
        &mut self,
        out: &mut impl Io,
        message: &Message,
        right: Right,
    ) -> Option<Xid> {
        out.look_at_clock();
        let mut sending = self.sending(out, right);
        if !sending.lets(message) || sending.exit.yields(message) {
            return None;
        }
        let xid = sending.out.send(sending.in_its_table(message).as_ref().unwrap_or(message));
        if right == Right::Party {
            self.note_marker(message, xid);
        }
        Some(xid)
    }

    /// Sends a command, which can be taken back, if the fence lets it through; returns whether it does.
    pub(super) fn command(&mut self, out: &mut impl Io, command: &Message, right: Right) -> bool {
        self.sending(out, right).command(command)
    }
}

/// Asks Baton's forwarding. It reads no state and no metadata, and cannot hang, so it needs no thread of its own.
#[inline]
fn forward(dpid: Dpid, packet: Packet<'_>) -> Egress {
    match Runner::verdict(&mut Forwarding, dpid, &packet) {
        baton_app::Verdict::Deliver(egress) => egress,
        baton_app::Verdict::Pass | baton_app::Verdict::Consume => Egress::Drop,
    }
}
