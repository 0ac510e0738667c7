//! Frames that the gateway and the handlers of services make.

use super::ethernet::{Header, IPV4};
use super::ip::{Datagram, FRAGMENT_HEADER, TCP, checksum};
use super::resolution::{ArpMessage, Request};
use openflow::MacAddr;
use siphasher::sip::SipHasher13;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The MTU of Ethernet.
pub(crate) const USUAL_MTU: u16 = 1_500;
const DO_NOT_FRAGMENT: u16 = 0x4000;
const MORE: u16 = 0x2000;

/// Returns an ARP or neighbour request for `address`, from which its host learns nothing of other hosts (RFC 5227 §2.1.1).
pub fn probe(address: IpAddr, from: MacAddr, tag: Option<u16>) -> Vec<u8> {
    let [a, b, c, d, e, f] = from.0;
    let link_local =
        Ipv6Addr::from([0xfe, 0x80, 0, 0, 0, 0, 0, 0, a ^ 2, b, c, 0xff, 0xfe, d, e, f]);
    let request = Request::new(
        if address.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { link_local.into() },
        address,
    );
    request.frame(from, request.audience(), tag)
}

/// Returns the addresses that the sender of an ARP or neighbour message says it has.
pub fn claim(frame: &[u8]) -> Option<(IpAddr, MacAddr)> {
    let header = Header::of(frame)?;
    Some((ArpMessage::parse(&header, frame)?.address?, header.src))
}

/// Returns the reply to an ARP or neighbour request, which names `mac`.
pub fn answer(frame: &[u8], mac: MacAddr) -> Option<Vec<u8>> {
    let header = Header::of(frame)?;
    Some(ArpMessage::parse(&header, frame)?.request?.reply(mac, header.src, header.tag))
}

/// Splits a frame again that the kernel's connection tracker may have reassembled. A switch would send it whole, and lose it.
pub fn as_it_came(frame: &[u8]) -> Option<Vec<Vec<u8>>> {
    let header = Header::of(frame)?;
    Datagram::of(&header, frame).filter(|it| it.protocol != TCP)?;
    fragments(&header, frame, USUAL_MTU)
}

/// Returns the fragments of a packet that exceeds `mtu`, unless it forbids them or is an IPv6 packet with extension headers.
pub(crate) fn fragments(header: &Header, frame: &[u8], mtu: u16) -> Option<Vec<Vec<u8>>> {
    let (Datagram { payload, protocol, .. }, packet) =
        (Datagram::of(header, frame)?, header.payload(frame));
    let (is_v4, flags) = (header.ethertype == IPV4, u16::from_be_bytes([packet[6], packet[7]]));
    let head = &packet[..if is_v4 { usize::from(packet[0] & 0xf) * 4 } else { 40 }];
    let may = if is_v4 { flags & DO_NOT_FRAGMENT == 0 } else { packet[6] == protocol };
    let room = usize::from(mtu).checked_sub(head.len() + if is_v4 { 0 } else { 8 })? & !7;
    if !may || room == 0 || head.len() + payload.len() <= mtu.into() {
        return None;
    }
    let id = (SipHasher13::new().hash(packet) as u32).to_be_bytes();
    let fragment = |(number, part): (usize, &[u8])| {
        let (mut head, offset) = (head.to_vec(), (number * room) as u16);
        let has_more = u16::from((number + 1) * room < payload.len());
        if is_v4 {
            let length = (head.len() + part.len()) as u16;
            head[2..4].copy_from_slice(&length.to_be_bytes());
            head[6..8].copy_from_slice(
                &(flags.wrapping_add(offset / 8) | (has_more * MORE)).to_be_bytes(),
            );
            head[10..12].fill(0);
            let sum = checksum(&head);
            head[10..12].copy_from_slice(&sum);
        } else {
            head[4..6].copy_from_slice(&(8 + part.len() as u16).to_be_bytes());
            head[6] = FRAGMENT_HEADER;
            head.extend([&[protocol, 0], &(offset | has_more).to_be_bytes(), &id[..]].concat());
        }
        [&frame[..header.length()], &head, part].concat()
    };
    Some(payload.chunks(room).enumerate().map(fragment).collect())
}

#[cfg(test)]
mod tests {
    use super::super::ip::{Fragment, Outgoing};
    use super::*;

    proptest::proptest! {
        #[test]
        fn fragments_fit_and_add_up(address: IpAddr, length in 1_500..65_000_usize, mtu in 576..1_500_u16) {
            let message = (0..length).map(|it| it as u8).collect();
            let outgoing = Outgoing { source: address, destination: address, hop_limit: 9, is_membership: false, message };
            let (ethertype, packet) = outgoing.encode();
            let header = Header { dst: MacAddr([2; 6]), src: MacAddr([4; 6]), tag: Some(7), vlan: 7, ethertype };
            let frame = header.frame(&packet);
            let all = fragments(&header, &frame, mtu).unwrap();
            assert!(all.iter().all(|it| it.len() <= header.length() + usize::from(mtu)));
            let parts = Vec::from_iter(all.iter().map(|it| Datagram::of(&header, it).unwrap()));
            assert_eq!([parts[0].fragment, parts[1].fragment], [Fragment::First, Fragment::Later]);
            assert!(parts.iter().flat_map(|it| it.payload).eq(Datagram::of(&header, &frame).unwrap().payload));
        }
    }
}
