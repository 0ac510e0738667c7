//! The record of one host, and how two records merge.

use super::Sighting;
use crate::Station;
use openflow::{Dpid, PortNo};
use std::collections::BTreeMap;
use std::net::IpAddr;

/// One host, as reported by the owner of its switch.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct HostRecord {
    /// Its Ethernet address and VLAN.
    pub station: Station,
    /// The switch that it is at.
    pub dpid: Dpid,
    /// The port that it is behind.
    pub port: PortNo,
    /// How often it has moved: later places have higher numbers.
    pub moves: u32,
    /// Whether it has departed to an unknown location.
    pub gone: bool,
    /// Whether it announced itself as an IPv6 router.
    pub is_router: bool,
    /// The IP addresses that it has claimed and not given up, sorted.
    pub addresses: Vec<IpAddr>,
    /// The last word on each address: the newest `MAX_ADDRESSES`.
    pub claims: BTreeMap<IpAddr, Claim>,
    /// Since when it has been there, in seconds since 1970.
    pub since_s: u64,
    /// When it was last seen there, or departed; accurate to about a minute.
    pub heard_s: u64,
}

/// That a host has taken an address, or given it up. The greater claim is the later one.
#[derive(Clone, Copy, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
pub struct Claim {
    /// Milliseconds since 1970, raised above all earlier claims to the address, so that clocks need not agree.
    pub order: u64,
    /// Whether the host no longer answers for the address.
    pub is_given_up: bool,
}

/// Addresses that are kept of one host. A router that answers for others (RFC 1027) may have any number.
pub(crate) const MAX_ADDRESSES: usize = 1_024;

impl HostRecord {
    /// Returns the record of a host that is seen now, after what was known of it.
    pub(super) fn seen(known: Option<&Self>, dpid: Dpid, seen: &Sighting, now_s: u64) -> Self {
        let &Sighting { station, port, is_router, .. } = seen;
        let mut record = match known {
            Some(known) if !known.gone && known.place() == (dpid, port) => known.clone(),
            Some(known) => {
                let moves = known.moves.saturating_add(1);
                Self { dpid, port, moves, gone: false, since_s: now_s, ..known.clone() }
            }
            None => Self {
                station,
                dpid,
                port,
                moves: 0,
                gone: false,
                is_router,
                addresses: Vec::new(),
                claims: BTreeMap::new(),
                since_s: now_s,
                heard_s: now_s,
            },
        };
        record.heard_s = now_s;
        record.is_router |= is_router;
        record
    }

    /// Returns the switch and the port.
    pub fn place(&self) -> (Dpid, PortNo) {
        (self.dpid, self.port)
    }

    /// Returns whether requests for this address may be passed to this host alone: it is not at the limit of addresses.
    pub(crate) fn answers_for(&self, address: IpAddr) -> bool {
        self.is_complete() && self.addresses.binary_search(&address).is_ok()
    }

    pub(super) fn is_complete(&self) -> bool {
        self.addresses.len() < MAX_ADDRESSES
    }

    pub(super) fn addresses_in_use(&self) -> &[IpAddr] {
        if self.gone { &[] } else { &self.addresses }
    }

    /// Merges two records. The operation is commutative, associative and idempotent.
    pub(super) fn merged(&self, other: &Self) -> Self {
        let rank = |record: &Self| (record.moves, record.dpid, record.port);
        if rank(self) != rank(other) {
            return if rank(self) > rank(other) { self.clone() } else { other.clone() };
        }
        let mut merged = self.clone();
        merged.gone |= other.gone;
        merged.is_router |= other.is_router;
        merged.since_s = merged.since_s.min(other.since_s);
        merged.heard_s = merged.heard_s.max(other.heard_s);
        merged.add_claims(other.claims.iter().map(|(address, claim)| (*address, *claim)));
        merged
    }

    /// Takes in claims; of two to one address, the later counts.
    pub fn add_claims(&mut self, claims: impl IntoIterator<Item = (IpAddr, Claim)>) {
        for (address, claim) in claims {
            let known = self.claims.entry(address).or_insert(claim);
            *known = claim.max(*known);
        }
        if let Some(excess) = self.claims.len().checked_sub(MAX_ADDRESSES).filter(|it| *it > 0) {
            let mut by_age: Vec<_> =
                self.claims.iter().map(|(address, claim)| (*claim, *address)).collect();
            by_age.sort_unstable();
            for (_, address) in &by_age[..excess] {
                self.claims.remove(address);
            }
        }
        let held = self.claims.iter().filter(|(_, claim)| !claim.is_given_up);
        self.addresses = held.map(|(address, _)| *address).collect();
    }
}
