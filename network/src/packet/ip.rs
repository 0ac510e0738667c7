//! The headers of IPv4 (RFC 791) and IPv6 (RFC 8200).

use super::ethernet::{Header, IPV4, IPV6};
use etherparse::checksum::Sum16BitWords;
use ipnet::IpNet;
use openflow::{Field, MacAddr, key};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// An IP packet.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Datagram<'a> {
    pub(crate) source: IpAddr,
    pub(crate) destination: IpAddr,
    /// The protocol of the payload, after hop-by-hop options and a fragment header.
    pub(crate) protocol: u8,
    pub(crate) hop_limit: u8,
    pub(crate) fragment: Fragment,
    pub(crate) payload: &'a [u8],
}

/// Which part of a datagram a packet is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Fragment {
    Whole,
    First,
    Later,
}

pub(crate) const ICMP: u8 = 1;
pub(crate) const IGMP: u8 = 2;
pub(crate) const TCP: u8 = 6;
pub(crate) const UDP: u8 = 17;
pub(crate) const ICMPV6: u8 = 58;
pub(crate) const PIM: u8 = 103;
pub(crate) const SCTP: u8 = 132;
const HOP_BY_HOP: u8 = 0;
pub(super) const FRAGMENT_HEADER: u8 = 44;

impl<'a> Datagram<'a> {
    /// Parses the packet in a frame; `None` if it is truncated or not IP.
    pub(crate) fn of(header: &Header, frame: &'a [u8]) -> Option<Self> {
        match header.ethertype {
            IPV4 => Self::of_ipv4(header.payload(frame)),
            IPV6 => Self::of_ipv6(header.payload(frame)),
            _ => None,
        }
    }

    fn of_ipv4(packet: &'a [u8]) -> Option<Self> {
        let head: &[u8; 20] =
            packet.first_chunk().filter(|head: &&[u8; 20]| (0x45..0x50).contains(&head[0]))?;
        let address = |at: usize| Some(Ipv4Addr::from(*head[at..].first_chunk::<4>()?).into());
        let word = |at: usize| u16::from_be_bytes([head[at], head[at + 1]]);
        Some(Self {
            source: address(12)?,
            destination: address(16)?,
            protocol: head[9],
            hop_limit: head[8],
            fragment: Fragment::of(word(6) & 0x1fff, word(6) & 0x2000 != 0),
            payload: packet.get(usize::from(head[0] & 0xf) * 4..usize::from(word(2)))?,
        })
    }

    fn of_ipv6(packet: &'a [u8]) -> Option<Self> {
        let (head, rest) =
            packet.split_first_chunk::<40>().filter(|(head, _)| head[0] >> 4 == 6)?;
        let address = |at: usize| Some(Ipv6Addr::from(*head[at..].first_chunk::<16>()?).into());
        let mut payload = rest.get(..usize::from(u16::from_be_bytes([head[4], head[5]])))?;
        let (mut protocol, mut fragment) = (head[6], Fragment::Whole);
        if protocol == HOP_BY_HOP {
            let &[next, length] = payload.first_chunk()?;
            (protocol, payload) = (next, payload.get(8 + usize::from(length) * 8..)?);
        }
        if protocol == FRAGMENT_HEADER {
            let (&[next, _, high, low, ..], rest) = payload.split_first_chunk::<8>()?;
            fragment = Fragment::of(u16::from_be_bytes([high, low]) >> 3, low & 1 != 0);
            (protocol, payload) = (next, rest);
        }
        let (source, destination, hop_limit) = (address(8)?, address(24)?, head[7]);
        Some(Self { source, destination, protocol, hop_limit, fragment, payload })
    }
}

#[cold]
pub(crate) fn is_later_fragment(frame: &[u8]) -> bool {
    let packet = Header::of(frame).and_then(|header| Datagram::of(&header, frame));
    packet.is_some_and(|it| it.fragment == Fragment::Later)
}

impl Fragment {
    fn of(offset: u16, has_more: bool) -> Self {
        match (offset, has_more) {
            (0, false) => Self::Whole,
            (0, true) => Self::First,
            _ => Self::Later,
        }
    }
}

/// An ICMP, IGMP or MLD message to send. Its checksum, in bytes 2 and 3, is filled in.
#[derive(Clone, Debug)]
pub(crate) struct Outgoing {
    pub(crate) source: IpAddr,
    pub(crate) destination: IpAddr,
    pub(crate) hop_limit: u8,
    /// Whether it is IGMP or MLD, which have the router alert option.
    pub(crate) is_membership: bool,
    pub(crate) message: Vec<u8>,
}

impl Outgoing {
    /// Returns the Ethernet type and the packet. Both addresses must have one family.
    pub(crate) fn encode(mut self) -> (u16, Vec<u8>) {
        let addresses = [octets(self.source), octets(self.destination)].concat();
        let length = self.message.len() as u16;
        let [high, low] = length.to_be_bytes();
        if self.source.is_ipv4() {
            let sum = checksum(&self.message);
            self.message[2..4].copy_from_slice(&sum);
            let (protocol, options): (_, &[u8]) =
                if self.is_membership { (IGMP, &[0x94, 4, 0, 0]) } else { (ICMP, &[]) };
            let size = 20 + options.len() as u8;
            let [high, low] = (length + u16::from(size)).to_be_bytes();
            // The reply to a long ping may be fragmented, and then needs an id.
            let ([a, b], flags) = if length > 548 { (sum, 0) } else { ([0, 0], 0x40) };
            let start =
                [0x40 | (size / 4), 0, high, low, a, b, flags, 0, self.hop_limit, protocol, 0, 0];
            let mut head = [&start[..], &addresses, options].concat();
            let sum = checksum(&head);
            head[10..12].copy_from_slice(&sum);
            return (IPV4, [head, self.message].concat());
        }
        let sum = checksum(
            &[&addresses[..], &[0, 0, high, low, 0, 0, 0, ICMPV6], &self.message].concat(),
        );
        self.message[2..4].copy_from_slice(&sum);
        let (next, options): (_, &[u8]) = if self.is_membership {
            (HOP_BY_HOP, &[ICMPV6, 0, 5, 2, 0, 0, 1, 0])
        } else {
            (ICMPV6, &[])
        };
        let [high, low] = (length + options.len() as u16).to_be_bytes();
        (
            IPV6,
            [
                &[0x60, 0, 0, 0, high, low, next, self.hop_limit],
                &addresses[..],
                options,
                &self.message,
            ]
            .concat(),
        )
    }
}

/// Returns the Ethernet type of packets with such an address.
pub(crate) fn ethertype(address: IpAddr) -> u16 {
    if address.is_ipv4() { IPV4 } else { IPV6 }
}

/// Returns the fields that match a source and a destination in a network.
pub(crate) fn in_network(network: IpNet) -> [Field; 2] {
    match network {
        IpNet::V4(it) => {
            [key::IPV4_SRC, key::IPV4_DST].map(|key| Field::masked(key, it.network(), it.netmask()))
        }
        IpNet::V6(it) => {
            [key::IPV6_SRC, key::IPV6_DST].map(|key| Field::masked(key, it.network(), it.netmask()))
        }
    }
}

/// Returns the Ethernet address of a multicast group (RFC 1112 §6.4, RFC 2464 §7).
pub(crate) fn group_address(group: IpAddr) -> MacAddr {
    match group {
        IpAddr::V4(group) => {
            let [_, b, c, d] = group.octets();
            MacAddr([0x01, 0x00, 0x5e, b & 0x7f, c, d])
        }
        IpAddr::V6(group) => {
            let [.., a, b, c, d] = group.octets();
            MacAddr([0x33, 0x33, a, b, c, d])
        }
    }
}

pub(crate) fn octets(address: IpAddr) -> Vec<u8> {
    match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    }
}

/// The Internet checksum (RFC 1071).
pub(super) fn checksum(bytes: &[u8]) -> [u8; 2] {
    // The library adds words in the byte order of the machine (RFC 1071 §2).
    Sum16BitWords::new().add_slice(bytes).ones_complement().to_ne_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn the_checksum_is_that_of_the_example_in_rfc_1071() {
        let bytes = [0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7];
        assert_eq!(checksum(&bytes), [0x22, 0x0d]);
        assert_eq!(checksum(&bytes[..7]), [0x23, 0x04], "an odd length is padded with zero");
    }

    proptest! {
        #[test]
        fn a_packet_is_read_as_it_was_written_and_no_prefix_of_it(
            (source, destination) in prop_oneof![
                any::<[Ipv4Addr; 2]>().prop_map(|[a, b]| (IpAddr::from(a), IpAddr::from(b))),
                any::<[Ipv6Addr; 2]>().prop_map(|[a, b]| (IpAddr::from(a), IpAddr::from(b))),
            ],
            is_membership: bool,
            body in prop::collection::vec(any::<u8>(), 40..90),
        ) {
            let message = [&[8, 0, 0, 0], &body[..]].concat();
            let (ethertype, packet) = Outgoing { source, destination, hop_limit: 9, is_membership, message }.encode();
            let header = Header { dst: MacAddr::BROADCAST, src: MacAddr([2; 6]), tag: Some(7), vlan: 7, ethertype };
            let frame = header.frame(&packet);
            prop_assert_eq!(Header::of(&frame), Some(header));
            let read = Datagram::of(&header, &frame).unwrap();
            prop_assert_eq!((read.source, read.destination, read.hop_limit), (source, destination, 9));
            prop_assert_eq!((read.fragment, &read.payload[4..]), (Fragment::Whole, &body[..]));
            prop_assert!(source.is_ipv6() || checksum(read.payload) == [0, 0]);
            prop_assert!((0..frame.len()).all(|length| Datagram::of(&header, &frame[..length]).is_none()));
        }
    }
}
