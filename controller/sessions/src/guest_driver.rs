//! Connects a relay to a real node: the seat with its fence, the link to the guest, other nodes.

use crate::driver::Driver;
use crate::guest::Link;
use baton_metrics::clock::millis;
use guest::deciding::{Courier, Exit};
use guest::{Answered, Count, Host, Sightings};
use migration::{MigrationId, NodeId};
use network::Forwarding;
use network::declared::Target;
use openflow::{Frame, Message, Xid};
use parking_lot::MutexGuard;
use seat::{Body, GuestNote, HandOver, Io, Seat, Writer};
use state::{Decider, Ownership};
use std::sync::atomic::Ordering;
use std::time::Duration;

/// A seat with its node, during one call.
pub(crate) struct SeatContext<'a> {
    pub(crate) seat: &'a mut Seat<Forwarding>,
    pub(crate) driver: Driver<'a>,
}

/// What the log says of the guest that decides for all switches.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Mandate {
    pub(crate) decider: Option<Decider>,
    /// What a relay takes for the switch's owner.
    pub(crate) say: Writer,
}

/// The node, as a relay sees it during one call.
pub(crate) struct GuestDriver<'a, 'b> {
    pub(crate) ctx: &'a mut SeatContext<'b>,
    pub(crate) link: &'a mut Link,
    pub(crate) declared: &'a Target,
    pub(crate) mandate: Option<Mandate>,
    pub(crate) courier: &'a mut Courier,
    pub(crate) counts: &'a mut [u64; Count::ALL.len()],
    /// Late answers, which share one message so that they do not crowd out those of hand-overs.
    pub(crate) late: Option<(NodeId, Vec<u8>)>,
    /// Changes for the standbys, which share one message too.
    pub(crate) changes: Vec<u8>,
}

/// Bytes of late answers or changes after which the next message between nodes begins.
const LATE_CHUNK: usize = 256 << 10;

impl Mandate {
    /// Returns nothing if each guest decides for the switches of its own node.
    pub(crate) fn read(driver: &Driver<'_>) -> Option<Self> {
        let of = |state: &Ownership| {
            let say = match state.decider().map(|it| it.node) {
                Some(node) if node == driver.me() => Writer::Ours,
                Some(node) if state.can_serve(node, driver.state.dpid) => Writer::Theirs(node),
                Some(_) | None => Writer::Vacant,
            };
            Self { decider: state.decider(), say }
        };
        driver.has_one_guest().then(|| driver.read(of))
    }
}

impl Exit for SeatContext<'_> {
    fn writer(&self) -> Writer {
        self.seat.say(&self.driver)
    }

    fn decider(&self) -> Option<Decider> {
        self.driver.read(Ownership::decider)
    }

    fn send(&mut self, message: &Message, xid: Option<Xid>) -> Option<Xid> {
        let Self { seat, driver } = self;
        if !seat.lets_guest(driver, message) {
            return None;
        }
        let Some(xid) = xid else { return Some(driver.send_command(message)) };
        let version = driver.state.shared.version;
        driver.io.send_frame(&Frame { version, xid, message: message.clone() });
        Some(xid)
    }
}

impl GuestDriver<'_, '_> {
    pub(crate) fn sightings(&self) -> MutexGuard<'_, Sightings> {
        self.ctx.driver.io.node.registry.shared_guest.sightings.lock()
    }

    /// Sends the late answers that were collected.
    pub(crate) fn send_late(&mut self) {
        let Some((owner, bytes)) = self.late.take() else { return };
        self.tell(owner, Body::Late(bytes));
    }

    /// Sends the changes that were collected to every other node that follows the switch.
    pub(crate) fn send_changes(&mut self) {
        if self.changes.is_empty() {
            return;
        }
        let (driver, changes) = (&self.ctx.driver, std::mem::take(&mut self.changes));
        let standbys: Vec<_> = driver.read(|state| {
            let connected = state.switches().get(&driver.state.dpid).map(|it| it.connected.keys());
            let others =
                connected.into_iter().flatten().copied().filter(|node| *node != driver.me());
            others
                .filter(|node| driver.guest_hears_all() || state.follows(*node, driver.state.dpid))
                .collect()
        });
        for node in standbys {
            self.send_note(node, GuestNote::Changed(changes.clone()));
        }
    }

    fn tell(&mut self, to: NodeId, body: Body) {
        let driver = &mut self.ctx.driver;
        let (dpid, migration, from) = (driver.state.dpid, MigrationId::default(), driver.me());
        driver.tell(to, HandOver { dpid, migration, from, body });
    }
}

impl Host for GuestDriver<'_, '_> {
    fn now(&self) -> Duration {
        self.ctx.driver.now()
    }

    fn say(&self) -> Writer {
        self.mandate.map_or_else(|| self.ctx.writer(), |it| it.say)
    }

    fn declared(&self) -> &Target {
        self.declared
    }

    fn send_to_switch(&mut self, message: &Message, xid: Option<Xid>) -> Option<Xid> {
        let is_write = message.changes_switch();
        // The switch may get an owner only once the guest has its features.
        let may_pass =
            !is_write && (self.courier.is_idle() || *message == Message::FeaturesRequest);
        let Some(mandate) = self.mandate.filter(|_| !may_pass) else {
            return self.ctx.send(message, xid);
        };
        let driver = &mut self.ctx.driver;
        let (version, xid) =
            (driver.state.shared.version, xid.unwrap_or_else(|| driver.io.out.reserve_xid()));
        let may_send = !is_write || mandate.say == Writer::Ours;
        (may_send
            && self.courier.push(&Frame { version, xid, message: message.clone() }, driver.now()))
        .then_some(xid)
    }

    fn send_to_guest(&mut self, frame: &Frame) {
        self.link.send(frame);
    }

    fn send_to_owner(&mut self, owner: NodeId, message: &Message) {
        let (_, bytes) = self.late.get_or_insert_with(|| (owner, Vec::new()));
        if let Err(error) =
            openflow::encode(self.ctx.driver.state.shared.version, Xid(0), message, bytes)
        {
            tracing::warn!(%error, kind = message.type_name(), "late answer not forwarded");
        }
        if bytes.len() >= LATE_CHUNK {
            self.send_late();
        }
    }

    fn serves(&self, node: NodeId) -> bool {
        self.ctx.driver.read(|state| state.can_serve(node, self.ctx.driver.state.dpid))
    }

    fn send_note(&mut self, to: NodeId, note: GuestNote) {
        self.tell(to, Body::Guest(note));
    }

    fn send_to_standbys(&mut self, message: &Message) {
        // The message was read in this version, so it can be written in it.
        let _ = openflow::encode(
            self.ctx.driver.state.shared.version,
            Xid(0),
            message,
            &mut self.changes,
        );
        if self.changes.len() >= LATE_CHUNK {
            self.send_changes();
        }
    }

    fn guest_has_room(&self) -> bool {
        self.link.has_room()
    }

    fn wants_copies(&self) -> bool {
        let guest = &self.ctx.driver.io.node.config.guest;
        guest.hears_all || (guest.gets_copies && self.ctx.seat.follows())
    }

    fn answered(&mut self, Answered { given_at, is_copy }: Answered) {
        let (now, io) = (self.now(), &mut *self.ctx.driver.io);
        let spent = io.node.load.guest_answered(given_at, now);
        if !is_copy {
            io.node.load.add(spent);
            io.tally.guest_answered(&io.node.metrics, now.saturating_sub(given_at), spent);
            self.ctx
                .driver
                .state
                .shared
                .guest_ms
                .store(millis(io.tally.guest_busy), Ordering::Relaxed);
        }
    }

    fn guest_was_asked(&mut self) {
        self.ctx.seat.guest_was_asked();
    }

    fn guest_has_replied(&mut self) {
        self.ctx.seat.guest_has_replied(&mut self.ctx.driver);
    }

    fn guest_has_restarted(&mut self) {
        self.ctx.seat.guest_has_restarted(&mut self.ctx.driver);
    }

    fn source_of_move(&self) -> Option<Writer> {
        self.ctx.seat.source_of_move(&self.ctx.driver)
    }

    fn signer(&self) -> Option<NodeId> {
        let driver = &self.ctx.driver;
        driver.read(|state| state.nodes().len() > 1).then(|| driver.me())
    }

    fn has_one_guest(&self) -> bool {
        self.mandate.is_some()
    }

    fn is_repeating(&self) -> bool {
        self.ctx.driver.io.node.registry.shared_guest.is_repeating.load(Ordering::Relaxed)
    }

    fn is_unfaithful(&self) -> bool {
        self.ctx.driver.io.node.registry.shared_guest.is_unfaithful.load(Ordering::Relaxed)
    }

    fn guest_hears(&mut self, packet: &[u8], is_own: bool) {
        self.sightings().note_heard(packet, is_own, self.now());
    }

    fn guest_has_heard(&self, packet: &[u8]) -> Option<bool> {
        self.sightings().heard(packet, self.now())
    }

    fn guest_sends(&mut self, packet: &[u8]) {
        if self.mandate.is_some() {
            self.sightings().note_sent(packet, self.ctx.driver.state.dpid, self.now());
        }
    }

    fn report_gap(&mut self) {
        self.ctx.seat.report_late_answer(&mut self.ctx.driver);
    }

    fn count(&mut self, count: Count) {
        self.counts[count as usize] += 1;
    }
}
