//! The wire format of host records between nodes.

use baton_proto::peer;
use network::{Claim, HostRecord, Station};
use openflow::{Dpid, MacAddr, PortNo};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

/// Returns a record as it is sent to other nodes.
pub(super) fn encode(record: &HostRecord) -> peer::Host {
    let ip = |address: &IpAddr| match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    };
    peer::Host {
        vlan: record.station.vlan.into(),
        address: record.station.address.0.to_vec(),
        dpid: record.dpid.0,
        port: record.port.0,
        moves: record.moves,
        gone: record.gone,
        router: record.is_router,
        ips: record.addresses.iter().map(ip).collect(),
        since_s: record.since_s,
        heard_s: record.heard_s,
        claims: record
            .claims
            .iter()
            .map(|(address, claim)| peer::AddressClaim {
                ip: ip(address),
                order: claim.order,
                given_up: claim.is_given_up,
            })
            .collect(),
    }
}

/// Splits records into the contents of messages.
pub(super) fn split(records: Vec<Arc<HostRecord>>) -> Vec<Vec<Arc<HostRecord>>> {
    baton_proto::batch::split(records, MESSAGE_BYTES, |record| 100 + 50 * record.claims.len())
}

/// Estimated bytes of the hosts in one message.
const MESSAGE_BYTES: usize = 128 << 10;

/// Decodes a record from another node, if it is valid.
pub(super) fn decode(host: &peer::Host) -> Option<HostRecord> {
    let address = MacAddr(host.address.as_slice().try_into().ok()?);
    let ip = |bytes: &Vec<u8>| {
        let v4 = <[u8; 4]>::try_from(bytes.as_slice()).map(IpAddr::from);
        v4.or_else(|_| <[u8; 16]>::try_from(bytes.as_slice()).map(IpAddr::from)).ok()
    };
    let claim = |it: &peer::AddressClaim| {
        Some((ip(&it.ip)?, Claim { order: it.order, is_given_up: it.given_up }))
    };
    let oldest = host.ips.iter().filter_map(ip).map(|address| (address, Claim::default()));
    let mut record = HostRecord {
        station: Station { vlan: host.vlan.try_into().ok()?, address },
        dpid: Dpid(host.dpid),
        port: PortNo(host.port),
        moves: host.moves,
        gone: host.gone,
        is_router: host.router,
        addresses: Vec::new(),
        claims: BTreeMap::new(),
        since_s: host.since_s,
        heard_s: host.heard_s,
    };
    record.add_claims(oldest.chain(host.claims.iter().filter_map(claim)));
    Some(record)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_round_trip_and_invalid_ones_are_rejected() {
        let mut record = HostRecord {
            station: Station { vlan: 7, address: MacAddr([2, 0, 0, 0, 0, 1]) },
            dpid: Dpid(3),
            port: PortNo(4),
            moves: 5,
            gone: true,
            is_router: true,
            addresses: Vec::new(),
            claims: BTreeMap::new(),
            since_s: 8,
            heard_s: 9,
        };
        let claim = |is_given_up| Claim { order: 6, is_given_up };
        record.add_claims([
            ([10, 0, 0, 1].into(), claim(false)),
            ([10, 0, 0, 2].into(), claim(true)),
            ([0xfe; 16].into(), claim(false)),
        ]);
        let host = encode(&record);
        let of_old_release = decode(&peer::Host { claims: Vec::new(), ..host.clone() });
        assert_eq!(of_old_release.unwrap().addresses, record.addresses);
        assert_eq!(decode(&host), Some(record.clone()));
        let mixed = [&[vec![1, 2, 3]], &host.ips[..], &host.ips[..]].concat();
        assert_eq!(decode(&peer::Host { ips: mixed, ..host.clone() }), Some(record));
        assert_eq!(decode(&peer::Host { address: vec![1; 5], ..host.clone() }), None);
        assert_eq!(decode(&peer::Host { vlan: 1 << 16, ..host }), None);
    }
}
