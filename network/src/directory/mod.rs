//! Where the hosts of the whole network are, as all nodes tell each other.
//!
//! The owner of a switch speaks for the hosts at its ports. Each node keeps a [`Directory`] and merges what it hears:
//!
//! ```text
//! owner of s1                               every other node
//!    | a host speaks up at port 3              |
//!    | observe ──> HostRecord, moves 0 ──────> | merge
//! owner of s2                                  |
//!    | the same host speaks up at port 7       |
//!    | observe ──> HostRecord, moves 1 ──────> | merge: it has moved, and flows to it go
//! ```
//!
//! A record with more moves wins, so that the order in which records arrive makes no difference, and neither does one that arrives
//! twice. Nothing of this is in the log. A node that was away is told everything again.
//!
//! A copy of the directory is cheap: sessions look at one that does not change under them.

mod name;
mod record;

pub use name::{HostName, Names, NoHost, NoHostName};
pub use record::{HostRecord, MAX_ADDRESSES};

use crate::hosts::Station;
use crate::resolution::Said;
use crate::shards::Shards;
use openflow::{Dpid, PortNo};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// The hosts of the whole network.
#[derive(Clone, Debug)]
pub struct Directory {
    /// Those that have gone are kept for a while: older news of them may still be under way.
    records: Shards<Station, Entry>,
    /// Who uses an address in a VLAN.
    users: Shards<(u16, IpAddr), Arc<[Station]>>,
}

/// What this node keeps of one host.
#[derive(Clone, Debug)]
struct Entry {
    record: Arc<HostRecord>,
    /// When this node heard that it is there, by its own clock: others may not know yet.
    placed_at: Duration,
    has_moved: bool,
}

/// Where a host is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Place {
    pub(crate) dpid: Dpid,
    pub(crate) port: PortNo,
    /// When this node heard that it is there.
    pub(crate) placed_at: Duration,
    /// Whether it was elsewhere before.
    pub(crate) has_moved: bool,
}

/// Hosts that are kept, those that have gone among them; one more is not, and frames to it are flooded.
pub const MAX_RECORDS: usize = 1 << 18;
/// How long a record is kept that nobody renews, in seconds. Owners tell more often of hosts that speak, and tell when one has gone.
const FORGET_AFTER_S: u64 = 1_800;

/// What the owner of a switch has seen of a host.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Sighting {
    /// The host.
    pub station: Station,
    /// Port of the switch that it is behind.
    pub port: PortNo,
    /// An address that it says it has.
    pub address: Option<IpAddr>,
    /// Whether it says that it is an IPv6 router.
    pub is_router: bool,
}

/// What a record that has come in changes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Merged {
    /// Nothing about where hosts are, but that one may have gone.
    Same,
    /// There is one host more.
    New,
    /// A host is at another place than the last one that was known: flows to it lead astray.
    Displaced,
    /// There was no room.
    Refused,
}

impl Sighting {
    /// Returns that a host is behind `port`, and what it has said of itself.
    pub(crate) fn of(station: Station, port: PortNo, said: Option<Said>) -> Self {
        let Said { has: address, is_router, .. } = said.unwrap_or_default();
        Self { station, port, address, is_router }
    }

    /// Returns whether the host has said anything of itself.
    pub(crate) fn says_something(&self) -> bool {
        self.address.is_some() || self.is_router
    }

    /// Returns whether `known` says all that this does of the host itself.
    pub(crate) fn is_in(&self, known: &HostRecord) -> bool {
        let has = |address| known.addresses.contains(&address) || !known.is_complete();
        self.address.is_none_or(has) && (known.is_router || !self.is_router)
    }
}

impl Default for Directory {
    fn default() -> Self {
        Self::new(0)
    }
}

impl Directory {
    /// Returns an empty directory; `seed` is a number that hosts do not know.
    pub fn new(seed: u64) -> Self {
        Self { records: Shards::new(seed), users: Shards::new(seed) }
    }

    /// Returns what is known of a host, if it has not gone.
    pub fn find(&self, station: Station) -> Option<&HostRecord> {
        self.records.get(&station).map(|entry| &*entry.record).filter(|record| !record.gone)
    }

    /// Returns where a host is, if it has not gone.
    pub(crate) fn place_of(&self, station: Station) -> Option<Place> {
        let &Entry { ref record, placed_at, has_moved } = self.records.get(&station)?;
        let &HostRecord { dpid, port, gone, .. } = &**record;
        (!gone).then_some(Place { dpid, port, placed_at, has_moved })
    }

    /// Returns the only host that uses an address in a VLAN.
    pub fn user_of(&self, vlan: u16, address: IpAddr) -> Option<&HostRecord> {
        match **self.users.get(&(vlan, address))? {
            [station] => self.find(station),
            _ => None,
        }
    }

    /// Returns all hosts that have not gone, in no order.
    pub fn iter(&self) -> impl Iterator<Item = &HostRecord> {
        self.records.iter().map(|(_, entry)| &*entry.record).filter(|record| !record.gone)
    }

    /// Returns all that another node should know: what `speaks_for` says that this one tells, hosts that have gone among it.
    pub fn records(
        &self,
        speaks_for: impl Fn(Dpid) -> bool,
    ) -> impl Iterator<Item = Arc<HostRecord>> {
        let all = self.records.iter().map(|(_, entry)| &entry.record);
        all.filter(move |record| speaks_for(record.dpid)).cloned()
    }

    /// Takes in what this node has seen at a switch of its own; returns what the others are to be told. The time is given in seconds
    /// since 1970, and as the time since this node started.
    pub fn observe(
        &mut self,
        dpid: Dpid,
        seen: &Sighting,
        now_s: u64,
        now: Duration,
    ) -> (Merged, Option<Arc<HostRecord>>) {
        let known = self.records.get(&seen.station);
        let record =
            Arc::new(HostRecord::seen(known.map(|known| &*known.record), dpid, seen, now_s));
        let merged = self.merge(&record, now);
        (merged, (merged != Merged::Refused).then_some(record))
    }

    /// Records that a host is at this switch no more; returns what the others are to be told.
    pub fn depart(&mut self, dpid: Dpid, station: Station, now_s: u64) -> Option<Arc<HostRecord>> {
        let known = self.find(station).filter(|known| known.dpid == dpid)?;
        let record = Arc::new(HostRecord { gone: true, heard_s: now_s, ..known.clone() });
        // It has not moved.
        self.merge(&record, Duration::ZERO);
        Some(record)
    }

    /// Takes in a record of another node; `now` is the time since this one started.
    pub fn merge(&mut self, record: &Arc<HostRecord>, now: Duration) -> Merged {
        let Some(known) = self.records.get(&record.station).cloned() else {
            if self.records.len() >= MAX_RECORDS {
                return Merged::Refused;
            }
            self.set(None, Entry { record: Arc::clone(record), placed_at: now, has_moved: false });
            return if record.gone { Merged::Same } else { Merged::New };
        };
        let Entry { record: known, placed_at, has_moved: had_moved } = known;
        let next = known.merged(record);
        if next == *known {
            return Merged::Same;
        }
        let (has_moved, is_new) = (next.place() != known.place(), known.gone && !next.gone);
        let next = if next == **record { Arc::clone(record) } else { Arc::new(next) };
        let placed_at = if has_moved || is_new { now } else { placed_at };
        self.set(
            Some(&known),
            Entry { record: next, placed_at, has_moved: has_moved || had_moved },
        );
        match (has_moved, is_new) {
            (true, _) => Merged::Displaced,
            (false, true) => Merged::New,
            (false, false) => Merged::Same,
        }
    }

    /// Forgets what nobody has renewed for long.
    pub fn expire(&mut self, now_s: u64) {
        let is_old = |record: &HostRecord| record.heard_s + FORGET_AFTER_S < now_s;
        let old = self.records.iter().map(|(_, entry)| &entry.record).filter(|it| is_old(it));
        for record in old.cloned().collect::<Vec<_>>() {
            self.leave_addresses(&record, &[]);
            self.records.remove(&record.station);
        }
    }

    fn set(&mut self, before: Option<&HostRecord>, entry: Entry) {
        let record = Arc::clone(&entry.record);
        let addresses = record.addresses_in_use();
        if let Some(before) = before {
            self.leave_addresses(before, addresses);
        }
        for &address in addresses {
            self.change_users(record.station, address, true);
        }
        self.records.insert(record.station, entry);
    }

    fn leave_addresses(&mut self, before: &HostRecord, kept: &[IpAddr]) {
        for &address in before.addresses_in_use().iter().filter(|it| !kept.contains(it)) {
            self.change_users(before.station, address, false);
        }
    }

    fn change_users(&mut self, station: Station, address: IpAddr, uses: bool) {
        let key = (station.vlan, address);
        let before = self.users.get(&key).map(|users| &**users).unwrap_or_default();
        if before.contains(&station) == uses {
            return;
        }
        let others = before.iter().copied().filter(|other| *other != station);
        let users: Arc<[Station]> = others.chain(uses.then_some(station)).collect();
        if users.is_empty() {
            self.users.remove(&key);
        } else {
            self.users.insert(key, users);
        }
    }
}

#[cfg(test)]
mod tests;
