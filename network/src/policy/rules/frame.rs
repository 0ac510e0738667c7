//! Judges one frame by a list of rules, for frames that the controller makes and the switch never sees come in.

use super::parse::{in_vlan, port_fields};
use super::selector::{SIDES, control_packets};
use super::{ParsedList, ParsedRule, Verdict};
use crate::packet::ethernet::Header;
use crate::packet::ip::{Datagram, Fragment, ICMP, ICMPV6};
use crate::policy::cube::Cube;
use openflow::key;
use std::net::IpAddr;

impl ParsedList {
    /// Returns the number of the rule that denies a frame, from 1. A frame that could be a reply under a stateful rule passes.
    pub fn denies(&self, frame: &[u8]) -> Option<usize> {
        let headers = headers_of(frame)?;
        let (index, _) = self.first_match(&headers).filter(|(_, rule)| !rule.verdict.allows())?;
        let request =
            headers.swapped(&SIDES).without(&[key::ICMPV4_TYPE.id(), key::ICMPV6_TYPE.id()]);
        let is_reply =
            self.first_match(&request).is_some_and(|(_, it)| it.verdict == Verdict::AllowStateful);
        (!is_reply).then_some(index + 1)
    }

    fn first_match(&self, headers: &Cube) -> Option<(usize, &ParsedRule)> {
        let is_control = control_packets().any(|kind| kind.overlaps(headers));
        self.rules.iter().enumerate().find(|(_, ParsedRule { selector, .. })| {
            let applies = selector.ports.is_empty() && !(selector.spares_control && is_control);
            applies && selector.variants.iter().any(|variant| variant.overlaps(headers))
        })
    }
}

/// Returns a frame's addresses, protocol and ports. Other fields match any rule.
pub(crate) fn headers_of(frame: &[u8]) -> Option<Cube> {
    let header = Header::of(frame)?;
    let ethernet = in_vlan(header.tag.unwrap_or(0))
        .with(key::ETH_SRC, header.src)
        .with(key::ETH_DST, header.dst)
        .with(key::ETH_TYPE, header.ethertype);
    let Some(datagram) = Datagram::of(&header, frame) else { return Some(ethernet) };
    let ip = match (datagram.source, datagram.destination) {
        (IpAddr::V4(from), IpAddr::V4(to)) => {
            ethernet.with(key::IPV4_SRC, from).with(key::IPV4_DST, to)
        }
        (IpAddr::V6(from), IpAddr::V6(to)) => {
            ethernet.with(key::IPV6_SRC, from).with(key::IPV6_DST, to)
        }
        _ => ethernet,
    };
    let ip = ip.with(key::IP_PROTO, datagram.protocol);
    let start = datagram.payload.first_chunk().filter(|_| datagram.fragment != Fragment::Later);
    Some(match (start, port_fields(&ip), datagram.protocol) {
        (Some(&[a, b, c, d]), Some([from, to]), _) => {
            ip.with(from, u16::from_be_bytes([a, b])).with(to, u16::from_be_bytes([c, d]))
        }
        (Some(&[kind, ..]), None, ICMP) => ip.with(key::ICMPV4_TYPE, kind),
        (Some(&[kind, ..]), None, ICMPV6) => ip.with(key::ICMPV6_TYPE, kind),
        _ => ip,
    })
}

#[cfg(test)]
mod tests {
    use super::super::{Rule, RuleList, Sets};
    use super::*;

    fn udp(from: u8, to: u8) -> Vec<u8> {
        let ip = [0x45, 0, 0, 28, 0, 0, 0, 0, 64, 17, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2];
        [&[2; 12][..], &[8, 0], &ip, &[0, from, 0, to, 0, 8, 0, 0]].concat()
    }

    #[test]
    fn the_first_rule_decides_and_replies_and_arp_pass() {
        let rules = [(Verdict::Deny, "udp,tp_dst=69"), (Verdict::AllowStateful, "udp,tp_dst=53")];
        let rules = rules.map(|(verdict, text)| Rule { verdict, text: text.into() }).into();
        let list = RuleList { rules, denies_by_default: true }.parse(&Sets::new()).unwrap();
        let arp = [&[2; 12][..], &[8, 6], &[0; 28]].concat();
        let frames = [udp(9, 69), udp(9, 53), udp(53, 9), udp(9, 9), arp];
        assert_eq!(frames.map(|frame| list.denies(&frame)), [Some(1), None, None, Some(3), None]);
    }
}
