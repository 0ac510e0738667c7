//! A seat whose packet-ins another controller answers: the node's guest.
//!
//! The application rests, and the seat keeps no flow at the switch. The switch sends packet-ins to standbys too. Each comes out
//! of [`Seat::take_heard`] once: to be answered if the gate lets it through, and as a copy if another node answers it.

use super::{Held, Io, Marker, Reading, Right, Seat};
use crate::NodeId;
use crate::gate::{Mode, Order};
use network::App;
use openflow::{Message, PacketIn, Role};
use serde::{Deserialize, Serialize};

/// A packet-in for the guest.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum GuestPacket {
    /// This node's guest answers it.
    Own(PacketIn),
    /// Another node's guest answers it.
    Copy(PacketIn),
}

/// Whose guest may change the switch.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Writer {
    /// This node's.
    Ours,
    /// That of another node, which serves the switch.
    Theirs(NodeId),
    /// A hand-over, a claim or a lease is awaited.
    Undecided,
    /// No node serves the switch.
    Vacant,
}

/// What the nodes of a switch tell each other about their guests.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum GuestNote {
    /// Standby to owner: confirm this once your guest has had its turn at every event so far.
    Ask {
        /// The standby's clock.
        stamp_us: u64,
        /// The id of the configuration that the standby takes to be in force.
        configuration: Option<u64>,
    },
    /// Owner to standby: it has.
    Confirm {
        /// That of the question.
        stamp_us: u64,
        /// Changes that the owner's guest has made so far.
        writes: u64,
    },
    /// Owner to a standby that knows another one: this configuration is in force.
    Configuration(GuestConfiguration),
    /// Owner to standbys: its guest's deletions, modifications, groups and meters, as a stream of OpenFlow messages.
    Changed(Vec<u8>),
}

/// The writes with which a guest has started.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct GuestConfiguration {
    /// The sum of `writes`.
    pub id: u64,
    /// Time since the guest connected.
    pub age_ms: u64,
    /// A digest of each write.
    pub writes: Vec<u64>,
    /// A digest of the place of each flow, and of the number of each group and meter.
    pub objects: Vec<u64>,
}

impl<A: App> Seat<A> {
    /// Returns the packet-ins for the guest since the last call, in the switch's order.
    pub fn take_heard(&mut self) -> Vec<GuestPacket> {
        std::mem::take(&mut self.heard)
    }

    /// Returns whose guest may change the switch, as of the last look at the clock.
    pub fn say(&self, out: &impl Io) -> Writer {
        match (self.gate.mode(), self.log.owner) {
            (Mode::Process, _) if out.had_lease() => Writer::Ours,
            (Mode::Process | Mode::Shadow, _) => Writer::Undecided,
            _ if !self.log.is_served => Writer::Vacant,
            (_, Some(owner)) if owner != out.me() => Writer::Theirs(owner),
            (Mode::Buffer | Mode::Discard, _) => Writer::Undecided,
        }
    }

    /// Returns whether the fence lets a message of a guest through at this moment, and counts it if not.
    pub fn lets_guest(&mut self, out: &mut impl Io, message: &Message) -> bool {
        out.look_at_clock();
        self.sending(out, Right::Owner).lets(message)
    }

    /// Takes in a packet-in that only the guest is to see; returns whether it is one.
    ///
    /// Hand-overs count on a slave hearing nothing, so the gate does not see what comes in that role.
    pub(super) fn overhear(&mut self, packet: &PacketIn) -> bool {
        let is_slave = self.status.role == Role::Slave && self.status.guarantees.roles;
        let is_marker = matches!(Marker::read(packet), Reading::Marker(_));
        let is_copy = !is_marker && (is_slave || self.gate.mode() == Mode::Discard);
        if is_copy {
            self.heard.push(GuestPacket::Copy(packet.clone()));
        }
        is_copy || is_slave
    }

    /// Makes copies of the packet-ins that `order` is about to leave to another node.
    pub(super) fn copy_dropped(&mut self, order: Order) {
        let dropped = self.gate.dropped_by(order).filter_map(Held::packet);
        self.heard.extend(dropped.cloned().map(GuestPacket::Copy));
    }
}
