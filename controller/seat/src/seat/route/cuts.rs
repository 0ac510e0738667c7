//! Lets source and target compare their [cuts](crate::seat::cuts), and wait for the packet-in that they need for it.

use crate::seat::cx::cx;
use crate::seat::hand_over::encode;
use crate::seat::{Body, Cut, Io, Seat, Timer};
use migration::engine::Side;
use migration::protocol::{Fact, Table};
use migration::{MigrationId, NodeId};
use network::App;
use openflow::{Message, PacketIn, Role};
use std::time::Duration;

/// How long a target waits for a packet-in that its source already has.
const MAX_LAG: Duration = Duration::from_millis(200);

impl<A: App> Seat<A> {
    /// Records a cut here, if the hand-over cuts by a change of role.
    pub(super) fn mark_by_role(&mut self, out: &impl Io) {
        if let Some(marker) = self.hand_over.marker().filter(|_| self.cuts_by_role()) {
            self.cuts.mark(marker, out.now());
        }
    }

    fn cuts_by_role(&self) -> bool {
        self.hand_over.follows(Table::needs_role_status)
    }

    /// Takes in that a source has sent its rest. Open vSwitch sends a slave without copies only what it had queued for the master,
    /// and the winner never gets that.
    pub(super) fn expect_stragglers(&mut self, winner: NodeId) {
        let status = &self.view.status;
        let is_deaf =
            status.is_open_vswitch && status.role == Role::Slave && !self.delivery.is_on();
        let expects = is_deaf && self.cuts_by_role() && self.hand_over.is(Side::Source);
        self.cuts.successor = self.hand_over.id().filter(|_| expects).map(|id| (id, winner));
    }

    /// Passes such a packet-in on; returns whether it is one.
    pub(super) fn forward_straggler(&mut self, out: &mut impl Io, packet: &PacketIn) -> bool {
        let Some((id, winner)) = self.cuts.successor else { return false };
        let owner = self.view.log.owner.filter(|owner| *owner != out.me()).unwrap_or(winner);
        let frame = encode(self.exit.version, Message::PacketIn(packet.clone()));
        cx!(self, out).tell(owner, id, Body::Earlier(Vec::from_iter(frame)));
        true
    }

    /// Returns where this node has cut, if it has.
    pub(super) fn cut(&self) -> Option<Cut> {
        // Until the engine has heard of the cut, the gate cannot tell what lies after it.
        let is_known = self.hand_over.knows(Fact::Marked);
        self.cuts.of(self.hand_over.marker()?, self.gate.since_cut().take_while(|_| is_known))
    }

    /// Returns whether a source must keep its last word until a packet-in has followed its cut.
    pub(super) fn awaits_next_packet(&self, out: &mut impl Io) -> bool {
        // A source that has become a slave gets only copies, which do not reach its gate.
        let may_come = !self.delivery.hears_copies(&self.view.status);
        let cut = self.cut().filter(|_| may_come && self.compares_next_packet());
        cut.and_then(|cut| self.cuts.source_waits_until(cut))
            .is_some_and(|due| waits_until(out, due))
    }

    /// Returns whether a target must wait for that packet-in too. If it does not come, the target gives the switch back.
    pub(super) fn must_compare_later(
        &mut self,
        out: &mut impl Io,
        id: MigrationId,
        source: Cut,
    ) -> bool {
        let ours = self.cut();
        let is_target = self.hand_over.id() == Some(id) && self.hand_over.is(Side::Target);
        if !is_target
            || !self.compares_next_packet()
            || !ours.unwrap_or_default().lacks_next_of(source)
        {
            return false;
        }
        // The time counts once the marker is here.
        let waits =
            if ours.is_some() { self.may_lag(out) } else { waits_until(out, out.now() + MAX_LAG) };
        if !waits && let Some(event) = self.note_divergence(out) {
            self.drive(out, event);
        }
        waits
    }

    /// Returns whether the target may know no packet-in before its cut.
    fn compares_next_packet(&self) -> bool {
        !self.delivery.is_on() || self.hand_over.has_late_target()
    }

    /// Returns whether a target may still wait for what its source has got from the switch.
    pub(super) fn may_lag(&mut self, out: &mut impl Io) -> bool {
        out.look_at_clock();
        waits_until(out, self.hand_over.compares_since(out.now()) + MAX_LAG)
    }

    /// Ends these waits, if the packet-in has come or the time is up.
    pub(super) fn follow_cut(&mut self, out: &mut impl Io) {
        for message in self.hand_over.take_early() {
            self.handle_peer(out, message);
        }
        if !self.hand_over.put_off().is_empty() {
            self.answer_backlog(out);
        }
    }
}

/// Returns whether `due` lies ahead; the seat then looks again at that time.
fn waits_until(out: &mut impl Io, due: Duration) -> bool {
    let left = due.saturating_sub(out.now());
    if !left.is_zero() {
        out.set_timer(Timer::Cut, left);
    }
    !left.is_zero()
}
