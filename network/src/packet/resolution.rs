//! Address resolution: ARP (RFC 826) and IPv6 neighbour discovery (RFC 4861).
//!
//! | frame | what it says |
//! |---|---|
//! | ARP request or reply | the sender has this address |
//! | ARP request | who has that one? |
//! | ARP probe, announcement (RFC 5227) | not answered: it must reach all hosts |
//! | neighbour solicitation | who has that address? From `::` it must reach all hosts (RFC 4862 §5.4) |
//! | neighbour advertisement | the sender has this address, and is a router or not |
//! | router advertisement | the sender is a router |
//!
//! A solicitation does not show whether its sender is a router, but a proxy advertisement must: hosts stop using a router if the flag
//! is missing (RFC 4861 §7.2.5). Proxy replies are therefore sent only for addresses that a host has advertised itself.

use super::ethernet::{Header, MIN_FRAME};
use bytes::Bytes;
use openflow::MacAddr;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// An ARP message, or its IPv6 equivalent.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct ArpMessage {
    /// The sender has this address.
    pub(crate) address: Option<IpAddr>,
    /// The sender is an IPv6 router.
    pub(crate) is_router: bool,
    /// The sender's broadcast or multicast request.
    pub(crate) request: Option<Request>,
}

/// A request for the Ethernet address of `target`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Request {
    pub(crate) target: IpAddr,
    requester: IpAddr,
}

const ARP: u16 = 0x0806;
const IPV6: u16 = 0x86dd;
/// Ethernet, IPv4, and the lengths of their addresses.
const ARP_HEAD: [u8; 6] = [0, 1, 8, 0, 6, 4];
const REQUEST: u8 = 1;
const REPLY: u8 = 2;

const ICMPV6: u8 = 58;
const IPV6_HEADER: usize = 40;
const ROUTER_ADVERTISEMENT: u8 = 134;
const SOLICITATION: u8 = 135;
const ADVERTISEMENT: u8 = 136;
const FROM_ROUTER: u8 = 0x80;
const SOLICITED: u8 = 0x40;
const SOURCE_ADDRESS: u8 = 1;
const TARGET_ADDRESS: u8 = 2;

impl ArpMessage {
    /// Parses a frame; `None` if it is malformed or of another protocol.
    pub(crate) fn parse(header: &Header, frame: &[u8]) -> Option<Self> {
        match header.ethertype {
            ARP => arp(header, frame.get(header.length()..)?),
            IPV6 => neighbour_discovery(header, frame.get(header.length()..)?),
            _ => None,
        }
    }
}

fn arp(header: &Header, payload: &[u8]) -> Option<ArpMessage> {
    let [0, operation @ (REQUEST | REPLY), addresses @ ..] = payload.strip_prefix(&ARP_HEAD)?
    else {
        return None;
    };
    let (sender, rest) = addresses.split_first_chunk()?;
    let (requester, rest) = rest.split_first_chunk()?;
    let target = Ipv4Addr::from(*rest.get(6..)?.first_chunk::<4>()?);
    let requester = Ipv4Addr::from(*requester);
    // A proxy may answer for any number of hosts.
    let is_own = MacAddr(*sender) == header.src && !requester.is_unspecified();
    let is_request =
        *operation == REQUEST && header.dst == MacAddr::BROADCAST && requester != target;
    let request = Request { target: target.into(), requester: requester.into() };
    Some(ArpMessage {
        address: is_own.then_some(requester.into()),
        is_router: false,
        request: (is_own && is_request).then_some(request),
    })
}

fn neighbour_discovery(header: &Header, payload: &[u8]) -> Option<ArpMessage> {
    let (ip, message) = payload.split_at_checked(IPV6_HEADER)?;
    // A routed packet has a lower hop limit.
    let [0x60..0x70, _, _, _, length_high, length_low, ICMPV6, 255, addresses @ ..] = ip else {
        return None;
    };
    let length = usize::from(u16::from_be_bytes([*length_high, *length_low]));
    let message = message.get(..length)?;
    let (&kind, &flags) = (message.first()?, message.get(4)?);
    if kind == ROUTER_ADVERTISEMENT {
        return Some(ArpMessage { is_router: true, ..ArpMessage::default() });
    }
    let target = Ipv6Addr::from(*message.get(8..)?.first_chunk::<16>()?);
    let requester = Ipv6Addr::from(*addresses.first_chunk::<16>()?);
    let has_option = |kind| {
        message.get(24..32).is_some_and(|option| option == [&[kind, 1], &header.src.0[..]].concat())
    };
    match kind {
        SOLICITATION => {
            let is_request = header.dst.is_multicast()
                && !requester.is_unspecified()
                && has_option(SOURCE_ADDRESS);
            let request = Request { target: target.into(), requester: requester.into() };
            Some(ArpMessage { request: is_request.then_some(request), ..ArpMessage::default() })
        }
        ADVERTISEMENT => {
            let is_router = flags & FROM_ROUTER != 0;
            let is_own = has_option(TARGET_ADDRESS) || message.len() == 24;
            let address = is_own.then_some(target.into());
            Some(ArpMessage { address, is_router, request: None })
        }
        _ => None,
    }
}

impl Request {
    /// Returns the proxy reply for `target`, with the VLAN tag of the request's `frame`.
    pub(crate) fn answer(&self, header: &Header, frame: &[u8], target: MacAddr) -> Option<Bytes> {
        let payload = match (self.target, self.requester) {
            (IpAddr::V4(ours), IpAddr::V4(theirs)) => {
                let (ours, theirs) = (ours.octets(), theirs.octets());
                [&ARP_HEAD[..], &[0, REPLY], &target.0, &ours, &header.src.0, &theirs].concat()
            }
            (IpAddr::V6(ours), IpAddr::V6(theirs)) => advertisement(ours, theirs, target),
            _ => return None,
        };
        let head = frame.get(12..header.length())?;
        let mut answer = [&header.src.0, &target.0, head, &payload].concat();
        answer.resize(answer.len().max(MIN_FRAME), 0);
        Some(answer.into())
    }
}

/// Leaves the override flag clear (RFC 4861 §7.2.8).
fn advertisement(from: Ipv6Addr, to: Ipv6Addr, address: MacAddr) -> Vec<u8> {
    let (from, to) = (from.octets(), to.octets());
    let message = |checksum: [u8; 2]| {
        let head = [ADVERTISEMENT, 0, checksum[0], checksum[1], SOLICITED, 0, 0, 0];
        [&head[..], &from, &[TARGET_ADDRESS, 1], &address.0].concat()
    };
    let body = message([0; 2]);
    let length = body.len() as u8;
    let summed = [&from[..], &to, &[0, 0, 0, length, 0, 0, 0, ICMPV6], &body].concat();
    let head = [0x60, 0, 0, 0, 0, length, ICMPV6, 255];
    [&head[..], &from, &to, &message(checksum(&summed))].concat()
}

/// The Internet checksum (RFC 1071) of an even number of bytes.
fn checksum(bytes: &[u8]) -> [u8; 2] {
    let words = bytes.chunks_exact(2).map(|word| u32::from(word[0]) << 8 | u32::from(word[1]));
    let mut sum: u32 = words.sum();
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    (!(sum as u16)).to_be_bytes()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) const REQUESTER: MacAddr = MacAddr([2, 0, 0, 0, 0, 1]);
    const OTHER: MacAddr = MacAddr([2, 0, 0, 0, 0, 2]);

    /// Returns an ARP request to everybody.
    pub(crate) fn request(sender: MacAddr, from: [u8; 4], to: [u8; 4]) -> Vec<u8> {
        let head =
            [&MacAddr::BROADCAST.0[..], &sender.0, &[8, 6], &ARP_HEAD, &[0, REQUEST]].concat();
        [&head[..], &sender.0, &from, &[0; 6], &to].concat()
    }

    fn parse(frame: &[u8]) -> Option<ArpMessage> {
        ArpMessage::parse(&Header::of(frame).expect("it is whole"), frame)
    }

    #[rustfmt::skip]
    const SOLICITATION_OF_2: [u8; 86] = [
        0x33, 0x33, 0xff, 0x00, 0x00, 0x02, 0x02, 0, 0, 0, 0, 0x01, 0x86, 0xdd, // Ethernet
        0x60, 0, 0, 0, 0, 32, 58, 255,                                          // IPv6: 32 bytes of ICMPv6
        0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x01,                // from fe80::1
        0xff, 0x02, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x01, 0xff, 0, 0, 0x02,          // to ff02::1:ff00:2
        135, 0, 0, 0, 0, 0, 0, 0,                                               // solicitation
        0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x02,                // of fe80::2
        1, 1, 0x02, 0, 0, 0, 0, 0x01,                                           // by 02:00:00:00:00:01
    ];

    #[test]
    fn an_arp_request_is_parsed_and_answered() {
        let frame = request(REQUESTER, [10, 0, 0, 1], [10, 0, 0, 2]);
        let message = parse(&frame).expect("it is ARP");
        let request = message.request.expect("it asks");
        assert_eq!(
            (message.address, request.target),
            (Some([10, 0, 0, 1].into()), [10, 0, 0, 2].into())
        );
        let header = Header::of(&frame).expect("it is whole");
        let answer = request.answer(&header, &frame, OTHER).expect("it can be answered");
        #[rustfmt::skip]
        let expected = [
            2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 6, // Ethernet
            0, 1, 8, 0, 6, 4, 0, 2,                   // reply
            2, 0, 0, 0, 0, 2, 10, 0, 0, 2,            // 10.0.0.2 is at 02:00:00:00:00:02
            2, 0, 0, 0, 0, 1, 10, 0, 0, 1,
        ];
        assert_eq!((&answer[..42], answer.len()), (&expected[..], MIN_FRAME));
        assert_eq!(parse(&answer).expect("it is ARP").address, Some([10, 0, 0, 2].into()));
        for len in 14..42 {
            assert_eq!(parse(&frame[..len]), None, "{len}");
        }
    }

    #[test]
    fn an_answer_is_in_the_vlan_of_the_request() {
        let frame = request(REQUESTER, [10, 0, 0, 1], [10, 0, 0, 2]);
        let tagged = [&frame[..12], &[0x81, 0, 0x60, 7], &frame[12..]].concat();
        let header = Header::of(&tagged).expect("it is whole");
        let request = parse(&tagged).and_then(|message| message.request).expect("it asks");
        let answer = request.answer(&header, &tagged, OTHER).expect("it can be answered");
        assert_eq!(answer[12..20], [0x81, 0, 0x60, 7, 8, 6, 0, 1]);
    }

    #[test]
    fn probes_and_announcements_are_not_requests() {
        let probe = parse(&request(REQUESTER, [0; 4], [10, 0, 0, 2])).expect("it is ARP");
        assert_eq!(probe, ArpMessage::default());
        let announcement =
            parse(&request(REQUESTER, [10, 0, 0, 1], [10, 0, 0, 1])).expect("it is ARP");
        assert_eq!(
            (announcement.address, announcement.request),
            (Some([10, 0, 0, 1].into()), None)
        );
        // A proxy's message on behalf of another host is ignored too.
        let mut foreign = request(REQUESTER, [10, 0, 0, 1], [10, 0, 0, 2]);
        foreign[27] ^= 1;
        assert_eq!(parse(&foreign), Some(ArpMessage::default()));
    }

    #[test]
    fn a_solicitation_is_answered_by_an_advertisement() {
        let header = Header::of(&SOLICITATION_OF_2).expect("it is whole");
        let message = parse(&SOLICITATION_OF_2).expect("it is neighbour discovery");
        assert_eq!((message.address, message.is_router), (None, false));
        let request = message.request.expect("it asks");
        let answer =
            request.answer(&header, &SOLICITATION_OF_2, OTHER).expect("it can be answered");
        #[rustfmt::skip]
        let expected = [
            2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 0x86, 0xdd,
            0x60, 0, 0, 0, 0, 32, 58, 255,
            0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x02,
            0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x01,
            136, 0, 0x38, 0x1a, 0x40, 0, 0, 0,                       // solicited, of a host
            0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x02,
            2, 1, 2, 0, 0, 0, 0, 2,
        ];
        assert_eq!(answer[..], expected);
        assert_eq!(parse(&answer).expect("it is one").address, Some(request.target));
        for len in 14..SOLICITATION_OF_2.len() {
            assert_eq!(parse(&SOLICITATION_OF_2[..len]), None, "{len}");
        }
    }

    #[test]
    fn duplicate_address_detection_is_not_a_request_and_routers_say_so() {
        let mut frame = SOLICITATION_OF_2;
        frame[22..38].fill(0);
        assert_eq!(parse(&frame), Some(ArpMessage::default()), "from ::");
        let mut advertisement = SOLICITATION_OF_2;
        (advertisement[54], advertisement[58], advertisement[78]) = (136, FROM_ROUTER, 2);
        let message = parse(&advertisement).expect("it is one");
        assert!(message.is_router && message.address.is_some() && message.request.is_none());
        frame[54] = 134;
        assert_eq!(parse(&frame), Some(ArpMessage { is_router: true, ..ArpMessage::default() }));
        frame[21] = 64;
        assert_eq!(parse(&frame), None, "from behind a router");
    }
}
