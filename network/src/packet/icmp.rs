//! What a gateway answers by ICMP (RFC 792) and ICMPv6 (RFC 4443).

use super::ip::{Datagram, Fragment, ICMP, ICMPV6, Outgoing, checksum};
use std::net::IpAddr;

/// Why a packet was not delivered.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Undelivered {
    NoRoute,
    NoHost,
    NoPort,
    HopLimit,
    /// It exceeds this MTU.
    TooBig(u16),
}

const HOP_LIMIT: u8 = 64;
/// Bytes of a packet that an error quotes: it must fit the smallest MTU.
const QUOTED: usize = 512;

/// Returns the reply to an echo request.
pub(crate) fn echo_reply(request: &Datagram<'_>) -> Option<Outgoing> {
    let (kind, rest) = match (request.protocol, request.payload.split_first_chunk::<4>()?) {
        (ICMP, ([8, 0, ..], rest)) if request.source.is_ipv4() => (0, rest),
        (ICMPV6, ([128, 0, ..], rest)) if request.source.is_ipv6() => (129, rest),
        _ => return None,
    };
    let is_whole = request.fragment == Fragment::Whole;
    is_whole.then(|| reply(request.destination, request, [&[kind, 0, 0, 0], rest].concat()))
}

/// Returns the fragment of a reply for one of an echo request, whose bytes are `packet`. The two differ so little that nothing is reassembled.
pub(crate) fn echo_fragment(request: &Datagram<'_>, packet: &[u8]) -> Option<Vec<u8>> {
    let is_v4 = request.source.is_ipv4();
    let (protocol, [asks, answers], hop_limit, addresses) =
        if is_v4 { (ICMP, [8, 0], 8, 12..20) } else { (ICMPV6, [128, 129], 7, 8..40) };
    if request.protocol != protocol || request.fragment == Fragment::Whole {
        return None;
    }
    let word = |at: usize| usize::from(u16::from_be_bytes([packet[at], packet[at + 1]]));
    let mut reply = packet.get(..if is_v4 { word(2) } else { 40 + word(4) })?.to_vec();
    let start = reply.len() - request.payload.len();
    let (head, message) = reply.split_at_mut(start);
    if request.fragment == Fragment::First {
        let [kind, _, high, low] = message.first_chunk_mut().filter(|it| it[..2] == [asks, 0])?;
        // RFC 1624 §3.
        (*kind, [*high, *low]) = (answers, checksum(&[!*high, !*low, !asks, 0xff, answers, 0]));
    }
    head[addresses.clone()].rotate_left(addresses.len() / 2);
    head[hop_limit] = HOP_LIMIT;
    if is_v4 {
        head[10..12].fill(0);
        let sum = checksum(head);
        head[10..12].copy_from_slice(&sum);
    }
    Some(reply)
}

/// Returns the error about `packet`, whose bytes are `quoted`, unless none may be sent (RFC 1812 §4.3.2.7).
pub(crate) fn error(
    why: Undelivered,
    from: IpAddr,
    packet: &Datagram<'_>,
    quoted: &[u8],
) -> Option<Outgoing> {
    let is_error = match (packet.protocol, packet.payload.first()) {
        (ICMP, Some(kind)) => [3, 4, 5, 11, 12].contains(kind),
        (ICMPV6, Some(kind)) => *kind < 128,
        _ => false,
    };
    let has_one_sender = !packet.source.is_multicast() && !packet.source.is_unspecified();
    if is_error
        || !has_one_sender
        || packet.destination.is_multicast()
        || packet.fragment == Fragment::Later
    {
        return None;
    }
    let [of_ipv4, of_ipv6] = match why {
        Undelivered::NoRoute => [[3, 0], [1, 0]],
        Undelivered::NoHost => [[3, 1], [1, 3]],
        Undelivered::NoPort => [[3, 3], [1, 4]],
        Undelivered::HopLimit => [[11, 0], [3, 0]],
        Undelivered::TooBig(_) => [[3, 4], [2, 0]],
    };
    let mtu = if let Undelivered::TooBig(mtu) = why { mtu } else { 0 };
    let kind = if from.is_ipv4() { of_ipv4 } else { of_ipv6 };
    Some(reply(
        from,
        packet,
        [&kind[..], &[0; 4], &mtu.to_be_bytes(), &quoted[..quoted.len().min(QUOTED)]].concat(),
    ))
}

fn reply(source: IpAddr, to: &Datagram<'_>, message: Vec<u8>) -> Outgoing {
    Outgoing { source, destination: to.source, hop_limit: HOP_LIMIT, is_membership: false, message }
}
