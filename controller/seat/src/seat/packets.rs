//! The packet gate: holds packet-ins back, and keeps all that waits for the lease.

use super::backlog::Queue;
use super::{Disposition, Io, Marker, SeatEvent, Timer};
use crate::stream::buffer::{Buffer, Run};
use migration::NodeId;
use migration::gate::{Gate, Limit, Mode, Order, Verdict};
use openflow::{Message, PacketIn};
use std::collections::VecDeque;
use std::time::Duration;

/// A [`Gate`] that opens only under a lease.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(super) struct PacketGate {
    /// The configured limit in bytes. The node's budget of memory may lower that of the gate.
    held_bytes: usize,
    gate: Gate<Run, Buffer>,
    /// The release that waits until the lease is back, or until a replay can begin.
    suspended: Option<Order>,
    backlog: Queue,
    /// Commands that the switch has refused. They are sent again before the next release.
    unsent: Vec<Message>,
}

/// What is always accepted from another node. Small shares differ between nodes from one moment to the next.
const LEAST_INTAKE: usize = 4 << 20;
/// Markers that may wait, also in a gate that is full: those of many races.
const MAX_MARKERS: usize = 1_000;
/// Time between looks at a lapsed lease.
const LEASE_EVERY: Duration = Duration::from_millis(10);

/// Returns whether this node may act on what it knows; if not, looks again in a moment.
pub(super) fn check_lease(out: &mut impl Io) -> bool {
    let valid = out.has_lease();
    if !valid {
        out.set_timer(Timer::Lease, LEASE_EVERY);
    }
    valid
}

impl PacketGate {
    pub(super) fn new(limit: Limit) -> Self {
        Self {
            held_bytes: limit.bytes,
            gate: Gate::on(Buffer::default(), limit),
            suspended: None,
            backlog: Queue::new(limit),
            unsent: vec![],
        }
    }

    #[inline]
    pub(super) fn mode(&self) -> Mode {
        self.gate.mode()
    }

    /// Returns whether this node answers packet-ins as they come.
    #[inline]
    pub(super) fn is_open(&self) -> bool {
        self.mode() == Mode::Process
    }

    /// Returns whether this node may change the switch as its owner, as of the last look at the clock.
    pub(super) fn may_write(&self, out: &impl Io) -> bool {
        self.is_open() && out.had_lease()
    }

    pub(super) fn held(&self) -> usize {
        self.gate.held()
    }

    /// Returns the memory of what is held back.
    pub(super) fn bytes(&self) -> usize {
        self.gate.bytes()
    }

    /// Returns how many bytes of packet-ins to accept from another node. Unless memory is short here, that node's limits suffice.
    pub(super) fn max_intake(&self) -> usize {
        let max_bytes = self.gate.max_bytes();
        if max_bytes < self.held_bytes { max_bytes.max(LEAST_INTAKE) } else { usize::MAX }
    }

    pub(super) fn set_max_bytes(&mut self, bytes: usize) {
        self.gate.set_max_bytes(bytes);
        self.backlog.set_max_bytes(bytes);
    }

    /// Returns whether a release waits for the lease, or for a replay.
    pub(super) fn is_suspended(&self) -> bool {
        self.suspended.is_some()
    }

    #[inline]
    pub(super) fn backlog(&self) -> &Queue {
        &self.backlog
    }

    pub(super) fn backlog_mut(&mut self) -> &mut Queue {
        &mut self.backlog
    }

    pub(super) fn kept(&self) -> impl Iterator<Item = &Run> {
        self.gate.kept()
    }

    pub(super) fn marker_waits(&self) -> bool {
        self.gate.kept().any(|held| held.marker().is_some())
    }

    /// Returns whether an owner holds back behind the marker of a migration that it has not joined yet.
    pub(super) fn awaits_move(&self) -> bool {
        self.mode() == Mode::Shadow && self.marker_waits()
    }

    /// Returns the packet-ins that this node has received since its cut, in the switch's order.
    pub(super) fn since_cut(&self) -> impl Iterator<Item = &PacketIn> {
        self.gate.kept().filter(|held| !held.is_handed()).filter_map(Run::packet)
    }

    /// Returns the packet-ins that `order` would leave to another node.
    pub(super) fn dropped_by(&self, order: Order) -> impl Iterator<Item = PacketIn> {
        let backlog = self.backlog.iter().take_while(move |_| order == Order::Drop);
        backlog.chain(self.gate.dropped_by(order).cloned()).filter_map(Run::into_packet)
    }

    /// Returns how many packet-ins `order` would let through, if there had been room for them.
    pub(super) fn lost_by(&self, order: Order) -> usize {
        self.gate.lost_by(order)
    }

    /// Returns the packet-ins that came before the marker of `winner`, once. They stay here, because the winner may die too.
    pub(super) fn show_before(&mut self, winner: NodeId) -> Vec<PacketIn> {
        self.gate.show_before(winner).filter_map(Run::packet).cloned().collect()
    }

    /// Decides what becomes of a packet-in while the gate is closed.
    pub(super) fn offer(&mut self, packet: Run) -> Disposition {
        let bytes = packet.bytes();
        match self.gate.offer(packet, bytes) {
            Verdict::Process(_) => Disposition::Processed,
            Verdict::Held => Disposition::Held,
            Verdict::Discarded(_) => Disposition::Discarded,
            Verdict::Overflow(_) => Disposition::Overflowed,
        }
    }

    /// Holds back a marker, or a packet-in that was within the bounds before. A standby discards it, as all else.
    pub(super) fn hold(&mut self, held: Run) {
        if held.marker().is_none() || self.kept().filter_map(Run::marker).count() < MAX_MARKERS {
            self.gate.keep(held);
        }
    }

    /// Closes the gate, and holds back again what it has let go.
    pub(super) fn shadow(&mut self, packets: impl IntoIterator<Item = Run>) {
        drop(self.gate.order(Order::Shadow));
        packets.into_iter().for_each(|held| self.hold(held));
    }

    /// Takes in the packet-ins that another party has kept.
    pub(super) fn take_over(&mut self, packets: Vec<Run>) {
        self.gate.take_over(packets);
    }

    /// Removes the markers that wait, and returns the last one.
    pub(super) fn remove_markers(&mut self) -> Option<Marker> {
        let last = self.kept().filter_map(Run::marker).last()?;
        let (lost, all) = (self.gate.lost_by(Order::Release), self.gate.order(Order::Release));
        self.shadow(all.into_iter().filter(|held| held.marker().is_none()));
        self.gate.add_overflows(lost);
        Some(last)
    }

    /// Carries `order` out in place of one that waits; returns what is let go.
    pub(super) fn order(&mut self, order: Order) -> VecDeque<Run> {
        self.suspended = None;
        if order == Order::Drop {
            self.backlog.clear();
        }
        self.gate.order(order)
    }

    /// Puts `order` off until [`Self::resume`].
    pub(super) fn suspend(&mut self, order: Order) {
        self.suspended = Some(order);
    }

    /// Returns the order that was put off.
    pub(super) fn resume(&mut self) -> Option<Order> {
        self.suspended.take()
    }

    /// Holds back what comes, and puts `order` off until the lease is back.
    pub(super) fn await_lease(&mut self, out: &mut impl Io, order: Order) {
        out.report(SeatEvent::LeaseLapsed);
        if self.mode() == Mode::Discard {
            drop(self.gate.order(Order::Buffer));
        }
        self.suspend(order);
        out.set_timer(Timer::Lease, LEASE_EVERY);
    }

    pub(super) fn add_unsent(&mut self, commands: impl IntoIterator<Item = Message>) {
        self.unsent.extend(commands);
    }

    pub(super) fn take_unsent(&mut self) -> Vec<Message> {
        std::mem::take(&mut self.unsent)
    }
}
