//! The writes with which a guest starts: its configuration.
//!
//! ```text
//!   Writing ──the guest is quiet──> Quiet ──it gets an event, or OPEN_FOR has passed──> Over
//! ```
//!
//! Packet-ins wait while the guest is writing, so that no answer is taken for configuration.
//!
//! The nodes pass on the digests of the configuration that is in force. A guest that starts later is compared with those, and not
//! with the switch alone: the switch also has what guests have learnt and what users have changed since.

use crate::change::{Change, Key};
use crate::inventory::Inventory;
use crate::place::is_permanent;
use crate::wanted::{Difference, Request, Wanted};
use openflow::{FlowMod, Match, Message, Version};
use seat::GuestConfiguration;
use std::collections::BTreeSet;
use std::time::Duration;

/// The start of one connection.
#[derive(Debug)]
pub(crate) struct Opening {
    version: Version,
    phase: Phase,
    /// When the guest last began to write its configuration.
    began_at: Duration,
    /// Ticks at which the guest had answered an echo, and had done nothing else.
    quiet_ticks: u8,
    has_put: bool,
    /// Whether the guest began by deleting all flows. It then counts on knowing every flow.
    claims: bool,
    writes: Vec<(Request, Duration)>,
    digests: BTreeSet<u64>,
    /// Digests of the keys of the objects that were put before the guest became quiet.
    keys: BTreeSet<u64>,
    id: u64,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Phase {
    Writing,
    Quiet,
    Over,
}

/// The opening that is in force at a switch.
#[derive(Clone, Debug, Default)]
pub(crate) struct Configuration {
    pub(crate) id: u64,
    digests: BTreeSet<u64>,
    keys: BTreeSet<u64>,
    /// Its guest had run for `age` at the time `at`. That may have begun before this node's clock did.
    age: Duration,
    at: Duration,
}

/// Time that an opening may last.
pub(crate) const OPEN_FOR: Duration = Duration::from_secs(5);
/// Time for which the owner's packet-ins may wait for it.
const OWNER_WAITS: Duration = Duration::from_secs(1);
/// Ryu answers an echo before it has handled earlier messages, so one tick proves nothing.
const QUIET_TICKS: u8 = 2;
/// Writes that are kept.
const MAX_WRITES: usize = 250_000;
/// Digests of each kind; they fit into one message between nodes. Further writes are compared with the switch alone.
const MAX_DIGESTS: usize = 32_768;

impl Opening {
    pub(crate) fn new(version: Version, now: Duration) -> Self {
        Self {
            version,
            phase: Phase::Writing,
            began_at: now,
            quiet_ticks: 0,
            has_put: false,
            claims: false,
            writes: Vec::new(),
            digests: BTreeSet::new(),
            keys: BTreeSet::new(),
            id: 0,
        }
    }

    pub(crate) fn is_writing(&self) -> bool {
        self.phase == Phase::Writing
    }

    pub(crate) fn claims(&self) -> bool {
        self.claims
    }

    pub(crate) fn id(&self) -> u64 {
        self.id
    }

    /// Takes in a request of the guest; returns whether it is a write of the opening.
    pub(crate) fn note(&mut self, request: &Request, now: Duration) -> bool {
        if self.phase == Phase::Over && self.has_put {
            return false;
        }
        let message = match &request.message {
            Message::BundleAdd(add) => &add.message,
            message => message,
        };
        let Some(change) = Change::of(message, self.version) else {
            if !self.has_put && !matches!(message, Message::PacketOut(_)) {
                self.quiet_ticks = 0;
            }
            // The commit decides about the writes of a bundle.
            return self.phase != Phase::Over && matches!(message, Message::BundleControl(_));
        };
        let is_first = !self.has_put && now < self.began_at + OPEN_FOR;
        let claims = is_first && change.deletes_all_flows();
        if claims || (is_first && self.phase == Phase::Quiet) {
            self.phase = Phase::Writing;
        }
        self.claims |= claims;
        self.has_put |= change.is_put() || matches!(change, Change::Opaque(_));
        if self.phase == Phase::Over || self.writes.len() == MAX_WRITES {
            return false;
        }
        self.quiet_ticks = 0;
        self.remember(&change);
        self.writes.push((Request { xid: request.xid, message: message.clone() }, now));
        true
    }

    /// Records the end of a handshake: the switch's features, or the request for a role that Floodlight makes much later.
    pub(crate) fn greeted(&mut self, now: Duration) {
        if !self.has_put {
            (self.began_at, self.quiet_ticks) = (now, 0);
        }
    }

    /// Records that the guest was told of an event, which its next write may answer.
    pub(crate) fn end(&mut self) {
        self.phase = Phase::Over;
    }

    pub(crate) fn tick(&mut self, now: Duration, has_answered: bool, is_owner: bool) {
        self.quiet_ticks = self.quiet_ticks.saturating_add(has_answered.into());
        let is_due =
            self.quiet_ticks > QUIET_TICKS || (is_owner && now >= self.began_at + OWNER_WAITS);
        if now >= self.began_at + OPEN_FOR {
            self.phase = Phase::Over;
        } else if self.is_writing() && is_due {
            self.phase = Phase::Quiet;
        }
    }

    /// Returns this opening as the one in force, for a guest that has connected at `opened_at`.
    pub(crate) fn configuration(&self, opened_at: Duration) -> Configuration {
        let (digests, keys) = (self.digests.clone(), self.keys.clone());
        Configuration { id: self.id, digests, keys, age: Duration::ZERO, at: opened_at }
    }

    /// Returns the writes that bring this opening in; nothing if it has nothing new for the switch. `view` is all that the
    /// guest wants by now.
    pub(crate) fn news(
        &self,
        old: &Configuration,
        view: &Wanted,
        inventory: &Inventory,
    ) -> Option<Difference> {
        if self.digests.is_subset(&old.digests) && old.keys.is_subset(&self.keys) {
            return None;
        }
        let is_new = |change: &Change<'_>| !old.digests.contains(&change.digest(self.version));
        let changes =
            || self.writes.iter().filter_map(|(it, _)| Change::of(&it.message, self.version));
        let is_sweep = |change: &Change<'_>| !change.is_put() && change.key().is_some();
        let has_new_sweep = changes().any(|change| is_sweep(&change) && is_new(&change));

        let mut difference = self.difference(inventory);
        difference.retain(self.version, |change| !is_sweep(change) || !view.has(change));
        let has_news = difference.changes(self.version).any(|change| match &change {
            _ if !is_sweep(&change) => is_new(&change),
            _ if change.key().is_some_and(|key| old.has(&key)) => true,
            Change::Flow(flow) => has_new_sweep && is_permanent(flow),
            _ => has_new_sweep,
        });
        if !has_news {
            return None;
        }
        // A guest that only adds leaves the rest as users have changed it.
        let sweeps = changes().any(|change| is_sweep(&change));
        difference.retain(self.version, |change| sweeps || is_new(change));
        let keys: BTreeSet<Key> =
            difference.changes(self.version).filter_map(|it| it.key()).collect();
        let mut puts = view.difference(inventory);
        puts.retain(self.version, |change| {
            self.claims || change.key().is_some_and(|key| keys.contains(&key))
        });
        Some(difference.with_puts_of(puts))
    }

    /// Returns whether the switch lacks some of it.
    pub(crate) fn is_missing_from(&self, inventory: &Inventory) -> bool {
        self.difference(inventory).changes(self.version).any(|change| change.is_put())
    }

    /// Returns the first table-miss flow that it adds.
    pub(crate) fn table_miss(&self) -> Option<&FlowMod> {
        self.writes.iter().find_map(|(write, _)| match &write.message {
            Message::FlowMod(flow) if flow.priority == 0 && flow.fields == Match::any() => {
                Change::Flow(flow).is_put().then_some(flow)
            }
            _ => None,
        })
    }

    fn difference(&self, inventory: &Inventory) -> Difference {
        let mut wanted = Wanted::new(self.version);
        for (write, at) in &self.writes {
            // The deletion of all flows also covers those that the former configuration has added since.
            let is_claim =
                Change::of(&write.message, self.version).is_some_and(|it| it.deletes_all_flows());
            // The guest's view has counted what finds no room.
            let _ = wanted.note(write, if is_claim { inventory.asked_at } else { *at });
        }
        wanted.difference(inventory)
    }

    fn remember(&mut self, change: &Change<'_>) {
        let digest = change.digest(self.version);
        if self.digests.len() < MAX_DIGESTS && self.digests.insert(digest) {
            self.id = self.id.wrapping_add(digest);
        }
        if self.is_writing() && change.is_put() && self.keys.len() < MAX_DIGESTS {
            self.keys.extend(change.key().as_ref().map(Key::digest));
        }
    }
}

impl Configuration {
    pub(crate) fn from_note(note: GuestConfiguration, now: Duration) -> Self {
        let set = |digests: Vec<u64>| digests.into_iter().take(MAX_DIGESTS).collect();
        let age = Duration::from_millis(note.age_ms);
        Self { id: note.id, digests: set(note.writes), keys: set(note.objects), age, at: now }
    }

    pub(crate) fn to_note(&self, now: Duration) -> GuestConfiguration {
        let age = self.age + now.saturating_sub(self.at);
        GuestConfiguration {
            id: self.id,
            age_ms: u64::try_from(age.as_millis()).unwrap_or(u64::MAX),
            writes: self.digests.iter().copied().collect(),
            objects: self.keys.iter().copied().collect(),
        }
    }

    /// Returns whether its guest started at least `margin` before `time`.
    pub(crate) fn precedes(&self, time: Duration, margin: Duration) -> bool {
        time + self.age >= self.at + margin
    }

    pub(crate) fn has(&self, key: &Key) -> bool {
        self.keys.contains(&key.digest())
    }
}
