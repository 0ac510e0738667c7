//! What the relays of one switch tell each other.
//!
//! ```text
//!   standby                          owner                 its guest
//!      |──── Ask ──────────────────────>|                      |
//!      |<─── Configuration ─────────────|                      |   if the standby knows another one
//!      |                                |──── echo request ───>|
//!      |<─── Confirm ───────────────────|<─── echo reply ──────|   it has had its turn at all events before the Ask
//!      |<─── Changed ───────────────────|<─── a deletion ──────|
//! ```
//!
//! Any of these may be lost.

use super::late::Poll;
use super::{Relay, Tenure};
use crate::Host;
use crate::change::Change;
use crate::opening::{Configuration, OPEN_FOR};
use migration::NodeId;
use openflow::framing::Frames;
use seat::{GuestNote, Writer};
use std::collections::BTreeMap;
use std::time::Duration;

/// The state of these exchanges at one node.
#[derive(Debug, Default)]
pub(super) struct Peers {
    /// When this node asks again, even if its guest writes nothing.
    ask_at: Duration,
    /// The count of writes in the owner's last confirmation.
    owners_writes: Option<u64>,
    /// This guest's changes that have gone to the switch.
    pub(super) writes: u64,
    /// Stamps of standbys that await the next echo request, and those that await its reply.
    asked: BTreeMap<NodeId, u64>,
    echoed: BTreeMap<NodeId, u64>,
    echoed_at: Duration,
}

/// The configuration that is in force at the switch.
#[derive(Clone, Debug, Default)]
pub(super) enum InForce {
    #[default]
    Unknown,
    /// That of this connection.
    Own,
    Other(Configuration),
}

/// What a connection to a guest leaves to the next one.
#[derive(Debug, Default)]
pub struct Memory {
    pub(super) in_force: InForce,
    pub(super) has_served: bool,
    pub(super) had_late: bool,
    pub(super) poll: Poll,
}

/// Time between two questions of a standby whose guest writes nothing.
const ASK_EVERY: Duration = Duration::from_secs(1);

impl Relay {
    /// Takes in a note of another node's relay.
    pub fn handle_note(&mut self, host: &mut impl Host, from: NodeId, note: GuestNote) {
        self.follow_tenure(host);
        let now = host.now();
        let is_owners = matches!(self.tenure, Tenure::Standby { owner, .. } if owner == Some(from));
        match note {
            GuestNote::Ask { stamp_us, configuration } if host.say() == Writer::Ours => {
                self.peers.asked.insert(from, stamp_us);
                if self.id_in_force().is_some_and(|id| Some(id) != configuration)
                    && let Some(in_force) = self.configuration()
                {
                    host.send_note(from, GuestNote::Configuration(in_force.to_note(now)));
                }
            }
            GuestNote::Confirm { stamp_us, writes } if is_owners => {
                let asked_at = Duration::from_micros(stamp_us).min(now);
                self.missed.confirm(asked_at);
                self.reload.confirm(asked_at);
                self.swept_at.take_if(|at| *at <= asked_at);
                if self.peers.owners_writes.replace(writes) != Some(writes) {
                    self.comparison.note_change(now);
                }
            }
            GuestNote::Configuration(note) if is_owners => {
                self.in_force = InForce::Other(Configuration::from_note(note, now));
            }
            GuestNote::Changed(bytes) if host.say() != Writer::Ours => {
                for frame in Frames::of(bytes.into()).flatten() {
                    let change = Change::of(&frame.message, self.version);
                    change
                        .iter()
                        .for_each(|change| self.reload.note_owners(change, &self.view, now));
                    if change.is_some_and(|it| it.deletes_all_flows()) {
                        (self.swept_at, self.peers.ask_at) = (Some(now), now);
                    }
                    self.missed.owner_changed(frame.message, now);
                }
            }
            GuestNote::Received(count) => self.late.handle_receipt(count),
            GuestNote::AskLate { stamp_us } => self.answer_poll(host, from, stamp_us),
            GuestNote::HasLate { stamp_us, age_us, has_late } => {
                let [asked_at, age] = [stamp_us, age_us].map(Duration::from_micros);
                self.poll.handle_reply(host, from, asked_at, age, has_late);
            }
            _ => {}
        }
    }

    /// Ends the connection.
    pub fn close(self) -> Memory {
        let has_served = self.has_restarted || self.liveness.is_some();
        // Where no owner has told its configuration, this guest's is the best guess.
        let own = || Some(self.opening.configuration(self.opened_at)).filter(|it| it.id != 0);
        let in_force = self.configuration().or_else(own).map_or(InForce::Unknown, InForce::Other);
        Memory { in_force, has_served, had_late: self.has_late(), poll: self.poll }
    }

    pub(super) fn ask_owner(&mut self, host: &mut impl Host) {
        let (now, Writer::Theirs(owner)) = (host.now(), host.say()) else { return };
        self.missed.expire(now, self.timeouts.timeout);
        let configuration = self.id_in_force();
        let is_new = configuration.is_none() && now < self.opened_at + OPEN_FOR;
        if now >= self.peers.ask_at || !self.missed.is_empty() || is_new {
            self.peers.ask_at = now + ASK_EVERY;
            let stamp_us = u64::try_from(now.as_micros()).unwrap_or(u64::MAX);
            host.send_note(owner, GuestNote::Ask { stamp_us, configuration });
        }
    }

    /// Records that the guest was sent an echo request, behind all events so far.
    pub(super) fn note_echo_request(&mut self, host: &mut impl Host) {
        self.peers.echoed_at = host.now();
        if self.delayed.is_empty() {
            host.guest_was_asked();
            self.peers.echoed.append(&mut self.peers.asked);
        }
    }

    pub(super) fn note_echo_reply(&mut self, host: &mut impl Host) {
        self.count_late_echo();
        self.missed.caught_up(self.peers.echoed_at, host.now());
        let has_answered =
            host.say() == Writer::Ours && self.waiting.is_empty() && self.parked.is_empty();
        if has_answered {
            host.guest_has_replied();
        }
        for (node, stamp_us) in std::mem::take(&mut self.peers.echoed) {
            if has_answered {
                host.send_note(node, GuestNote::Confirm { stamp_us, writes: self.peers.writes });
            }
        }
    }

    fn id_in_force(&self) -> Option<u64> {
        match &self.in_force {
            InForce::Own if !self.opening.is_writing() => Some(self.opening.id()),
            InForce::Other(other) => Some(other.id),
            InForce::Own | InForce::Unknown => None,
        }
    }

    fn configuration(&self) -> Option<Configuration> {
        match &self.in_force {
            InForce::Own => Some(self.opening.configuration(self.opened_at)),
            InForce::Other(other) => Some(other.clone()),
            InForce::Unknown => None,
        }
    }
}

impl Peers {
    pub(super) fn owner_changed(&mut self) {
        *self = Self { writes: self.writes, echoed_at: self.echoed_at, ..Self::default() };
    }
}
