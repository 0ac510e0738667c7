//! The record of one host, and how two records merge.

use super::Sighting;
use crate::Station;
use openflow::{Dpid, PortNo};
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
    /// The IP addresses that it announced: the lowest [`MAX_ADDRESSES`].
    pub addresses: Vec<IpAddr>,
    /// Since when it has been there, in seconds since 1970.
    pub since_s: u64,
    /// When it was last seen there, or departed; accurate to about a minute.
    pub heard_s: u64,
}

/// Addresses that are kept of one host. A router that answers for others (RFC 1027) may have any number.
pub const MAX_ADDRESSES: usize = 8;

impl HostRecord {
    /// Returns the record of a host that is seen now, after what was known of it.
    pub(super) fn seen(known: Option<&Self>, dpid: Dpid, seen: &Sighting, now_s: u64) -> Self {
        let &Sighting { station, port, address, is_router } = seen;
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
                since_s: now_s,
                heard_s: now_s,
            },
        };
        record.heard_s = now_s;
        record.is_router |= is_router;
        record.add_addresses(address);
        record
    }

    /// Returns the switch and the port.
    pub fn place(&self) -> (Dpid, PortNo) {
        (self.dpid, self.port)
    }

    /// Returns whether a proxy reply for this address may be sent on the host's behalf.
    ///
    /// A host with many addresses may be a proxy itself. For an IPv6 router, the reply would lack the router flag.
    pub fn answers_for(&self, address: IpAddr) -> bool {
        self.is_complete() && !(self.is_router && address.is_ipv6())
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
        merged.add_addresses(other.addresses.iter().copied());
        merged
    }

    fn add_addresses(&mut self, addresses: impl IntoIterator<Item = IpAddr>) {
        for address in addresses {
            if let Err(place) = self.addresses.binary_search(&address) {
                self.addresses.insert(place, address);
            }
        }
        self.addresses.truncate(MAX_ADDRESSES);
    }
}
