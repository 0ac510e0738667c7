//! The part of a seat's state by which a model checker recognises visited states.

use super::{HandOver, Held, Party, Right, Seat, SwitchStatus};
use crate::MigrationId;
use crate::engine::{self, Engine};
use crate::gate::{Gate, Order};
use crate::reconcile::Reconciler;
use openflow::{Message, PacketIn, Role, Xid};
use std::collections::VecDeque;

/// All that further decisions depend on, besides the log, the application and the time. Counters and reports are left out.
#[derive(Debug, Eq, Hash, PartialEq)]
pub struct StateKey<'a> {
    status: &'a SwitchStatus,
    gate: &'a Gate<Held>,
    suspended: Option<Order>,
    party: Option<PartyKey<'a>>,
    began_in: Option<MigrationId>,
    words: &'a [HandOver],
    overdue: &'a VecDeque<Held>,
    postponed: &'a [engine::Action],
    unsent: &'a [Message],
    right: Right,
    reconciler: &'a Reconciler,
    role_request: Option<Xid>,
    party_role: Option<(Xid, Role)>,
    markers: &'a [Option<Xid>; 2],
}

/// The same of a party.
#[derive(Debug, Eq, Hash, PartialEq)]
pub(super) struct PartyKey<'a> {
    pub(super) engine: &'a Engine,
    pub(super) role_request: Option<Xid>,
    pub(super) barrier: Option<(Xid, engine::Barrier)>,
    pub(super) refused: &'a [Message],
    pub(super) kept: &'a (Vec<PacketIn>, Vec<Message>),
    pub(super) state_told: bool,
}

impl<A> Seat<A> {
    /// Returns the state that further decisions depend on.
    pub fn state_key(&self) -> StateKey<'_> {
        StateKey {
            status: &self.status,
            gate: &self.gate,
            suspended: self.suspended,
            party: self.party.as_ref().map(Party::state_key),
            began_in: self.began_in,
            words: &self.words,
            overdue: &self.overdue,
            postponed: &self.postponed,
            unsent: &self.unsent,
            right: self.right,
            reconciler: &self.reconciler,
            role_request: self.role_request,
            party_role: self.party_role,
            markers: &self.markers,
        }
    }
}
