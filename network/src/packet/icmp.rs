//! What a gateway answers by ICMP (RFC 792) and ICMPv6 (RFC 4443).

use super::ip::{Datagram, Fragment, ICMP, ICMPV6, Outgoing};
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
