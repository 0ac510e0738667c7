//! The wire format of host records between nodes.

use baton_proto::peer;
use network::{HostRecord, MAX_ADDRESSES, Station};
use openflow::{Dpid, MacAddr, PortNo};
use std::net::IpAddr;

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
    }
}

/// Decodes a record from another node, if it is valid.
pub(super) fn decode(host: &peer::Host) -> Option<HostRecord> {
    let address = MacAddr(host.address.as_slice().try_into().ok()?);
    let ip = |bytes: &Vec<u8>| {
        let v4 = <[u8; 4]>::try_from(bytes.as_slice()).map(IpAddr::from);
        v4.or_else(|_| <[u8; 16]>::try_from(bytes.as_slice()).map(IpAddr::from)).ok()
    };
    let mut addresses: Vec<IpAddr> = host.ips.iter().filter_map(ip).collect();
    addresses.sort_unstable();
    addresses.dedup();
    addresses.truncate(MAX_ADDRESSES);
    Some(HostRecord {
        station: Station { vlan: host.vlan.try_into().ok()?, address },
        dpid: Dpid(host.dpid),
        port: PortNo(host.port),
        moves: host.moves,
        gone: host.gone,
        is_router: host.router,
        addresses,
        since_s: host.since_s,
        heard_s: host.heard_s,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_round_trip_and_invalid_ones_are_rejected() {
        let record = HostRecord {
            station: Station { vlan: 7, address: MacAddr([2, 0, 0, 0, 0, 1]) },
            dpid: Dpid(3),
            port: PortNo(4),
            moves: 5,
            gone: true,
            is_router: true,
            addresses: vec![[10, 0, 0, 1].into(), [0xfe; 16].into()],
            since_s: 8,
            heard_s: 9,
        };
        let host = encode(&record);
        assert_eq!(decode(&host), Some(record.clone()));
        let mixed = [&[vec![1, 2, 3]], &host.ips[..], &host.ips[..]].concat();
        assert_eq!(decode(&peer::Host { ips: mixed, ..host.clone() }), Some(record));
        assert_eq!(decode(&peer::Host { address: vec![1; 5], ..host.clone() }), None);
        assert_eq!(decode(&peer::Host { vlan: 1 << 16, ..host }), None);
    }
}
