//! Membership in multicast groups: IGMP 1 to 3 (RFC 3376) and MLD 1 and 2 (RFC 3810).
//!
//! Lists of sources are not followed: a host that wants any source of a group gets the whole group.

use super::ip::{Datagram, ICMPV6, IGMP, Outgoing, PIM, octets};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

/// A message about groups.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Membership {
    /// The sender is a multicast router.
    Query,
    /// So it is, but it need not be the querier: a hello of PIM, or an advertisement of RFC 4286.
    Router,
    /// The sender has joined each group, or may have left it.
    Report(Vec<(IpAddr, bool)>),
}

/// The source of Baton's own IPv6 packets on a link. It is the highest, so that a real router wins the election of a querier.
pub(crate) const LINK_LOCAL: Ipv6Addr =
    Ipv6Addr::new(0xfe80, 0, 0, 0, 0xffff, 0xffff, 0xffff, 0xffff);
/// The groups that all hosts are in.
pub(crate) const ALL_HOSTS: [IpAddr; 2] = [
    IpAddr::V4(Ipv4Addr::new(224, 0, 0, 1)),
    IpAddr::V6(Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1)),
];
/// Time between general queries (RFC 3376 §8.2).
pub(crate) const QUERY_INTERVAL_S: u8 = 125;
const ROBUSTNESS: u8 = 2;

impl Membership {
    /// Parses a packet; `None` if it is of another protocol, or malformed.
    pub(crate) fn parse(packet: &Datagram<'_>) -> Option<Self> {
        let message = packet.payload;
        match (packet.protocol, message.first()?) {
            (IGMP, 0x11) | (ICMPV6, 130) => Some(Self::Query),
            (IGMP, kind @ (0x12 | 0x16 | 0x17)) => one::<4>(message.get(4..)?, *kind != 0x17),
            (ICMPV6, kind @ (131 | 132)) => one::<16>(message.get(8..)?, *kind == 131),
            (PIM, 0x20) | (IGMP, 0x30) | (ICMPV6, 151) => Some(Self::Router),
            (IGMP, 0x22) => records::<4>(message),
            (ICMPV6, 143) => records::<16>(message),
            _ => None,
        }
    }
}

fn one<const N: usize>(rest: &[u8], joins: bool) -> Option<Membership>
where
    IpAddr: From<[u8; N]>,
{
    Some(Membership::Report(vec![(IpAddr::from(*rest.first_chunk::<N>()?), joins)]))
}

fn records<const N: usize>(message: &[u8]) -> Option<Membership>
where
    IpAddr: From<[u8; N]>,
{
    let (&[.., high, low], mut rest) = message.split_first_chunk::<8>()?;
    let mut groups = Vec::new();
    for _ in 0..u16::from_be_bytes([high, low]) {
        let (&[kind, words, high, low], after) = rest.split_first_chunk()?;
        let (group, after) = after.split_first_chunk::<N>()?;
        let sources = usize::from(u16::from_be_bytes([high, low]));
        rest = after.get(sources * N + usize::from(words) * 4..)?;
        // It excludes some sources, or includes some; else it includes none, or blocks some.
        let joins = matches!(kind, 2 | 4) || matches!(kind, 1 | 3 | 5) && sources > 0;
        groups.push((IpAddr::from(*group), joins));
    }
    Some(Membership::Report(groups))
}

/// Returns a query for a group, or for all groups if it is one of [`ALL_HOSTS`]. Hosts answer `within` 12 s at most.
pub(crate) fn query(group: IpAddr, within: Duration) -> Outgoing {
    let mut asked = octets(group);
    if ALL_HOSTS.contains(&group) {
        asked.fill(0);
    }
    let [high, low] = (within.as_millis() as u16).to_be_bytes();
    let (source, head): (IpAddr, &[u8]) = match group {
        IpAddr::V4(_) => {
            (Ipv4Addr::UNSPECIFIED.into(), &[0x11, (within.as_millis() / 100) as u8, 0, 0])
        }
        IpAddr::V6(_) => (LINK_LOCAL.into(), &[130, 0, 0, 0, high, low, 0, 0]),
    };
    let message = [head, &asked, &[ROBUSTNESS, QUERY_INTERVAL_S, 0, 0]].concat();
    Outgoing { source, destination: group, hop_limit: 1, is_membership: true, message }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::packet::ip::Fragment;
    use proptest::prelude::*;

    fn parse(protocol: u8, payload: &[u8]) -> Option<Membership> {
        let [source, destination] = [ALL_HOSTS[0]; 2];
        Membership::parse(&Datagram {
            source,
            destination,
            protocol,
            hop_limit: 1,
            fragment: Fragment::Whole,
            payload,
        })
    }

    #[rustfmt::skip]
    const REPORT: [u8; 36] = [
        0x22, 0, 0, 0, 0, 0, 0, 3,               // a report of version 3, with three records
        4, 0, 0, 0, 239, 1, 1, 1,                // exclude nothing
        5, 0, 0, 1, 232, 1, 1, 1, 10, 0, 0, 9,   // allow one source
        3, 0, 0, 0, 239, 2, 2, 2,                // include nothing
    ];

    #[test]
    fn a_report_has_joins_and_leaves() {
        let groups = [([239, 1, 1, 1], true), ([232, 1, 1, 1], true), ([239, 2, 2, 2], false)];
        let expected =
            Membership::Report(groups.map(|(group, joins)| (group.into(), joins)).into());
        assert_eq!(parse(IGMP, &REPORT), Some(expected));
        assert!((0..REPORT.len()).all(|length| parse(IGMP, &REPORT[..length]).is_none()));
        let leave = Membership::Report(vec![([239, 2, 2, 2].into(), false)]);
        assert_eq!(parse(IGMP, &[0x17, 0, 0, 0, 239, 2, 2, 2]), Some(leave));
    }

    proptest! {
        #[test]
        fn a_report_names_no_more_groups_than_it_has_room_for(
            kind in prop::sample::select(&[(IGMP, 0x22), (ICMPV6, 143), (IGMP, 0x16), (ICMPV6, 131)][..]),
            rest in prop::collection::vec(prop_oneof![Just(0), 0..4_u8, any::<u8>()], 0..80),
        ) {
            let message = [&[kind.1], &rest[..]].concat();
            if let Some(Membership::Report(groups)) = parse(kind.0, &message) {
                prop_assert!(groups.len() * 8 <= message.len());
            }
        }
    }
}
