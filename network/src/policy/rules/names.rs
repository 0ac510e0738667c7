//! Names in rules: sets of hosts, services and protocols.

use super::NoRule;
use ipnet::IpNet;
use openflow::MacAddr;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::ops::RangeInclusive;

/// Named sets of hosts. A member is an IP address, a network, an Ethernet address or the name of another set.
pub type Sets = BTreeMap<String, Vec<String>>;

/// A member of a set.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Member {
    Network(IpNet),
    Ethernet(MacAddr),
}

/// Bytes of the name of a set.
const MAX_NAME: usize = 64;

/// Checks the name and the members of a set.
pub fn check_set(name: &str, members: &[String]) -> Result<(), NoRule> {
    if !is_set_name(name) {
        return Err(NoRule::SetName(name.to_owned()));
    }
    members
        .iter()
        .filter(|text| inner_set(text).is_none())
        .try_for_each(|text| member(text).map(drop))
}

/// Returns the name of the set that a member stands for, if it is one.
pub fn inner_set(text: &str) -> Option<String> {
    Some(text.trim().to_ascii_lowercase()).filter(|name| is_set_name(name) && member(text).is_err())
}

/// Returns the members of a set, and of the sets within it. Each set counts once, so sets may contain each other.
pub(super) fn members(name: &str, sets: &Sets) -> Result<Vec<Member>, NoRule> {
    let (mut all, mut open, mut seen) =
        (Vec::new(), vec![name.to_owned()], BTreeSet::from([name.to_owned()]));
    while let Some(name) = open.pop() {
        for text in sets.get(&name).ok_or(NoRule::UnknownSet(name))? {
            match member(text).map_err(|why| inner_set(text).ok_or(why)) {
                Ok(member) => all.push(member),
                Err(inner) => open.extend(Some(inner?).filter(|name| seen.insert(name.clone()))),
            }
        }
    }
    Ok(all)
}

pub(super) fn is_set_name(name: &str) -> bool {
    let is_allowed =
        |it: char| it.is_ascii_lowercase() || it.is_ascii_digit() || "-_.".contains(it);
    name.len() <= MAX_NAME
        && name.starts_with(|it: char| it.is_ascii_lowercase())
        && name.chars().all(is_allowed)
        && name != "any"
}

pub(super) fn member(text: &str) -> Result<Member, NoRule> {
    let text = text.trim();
    let network = text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
    let ethernet = || text.parse().map(Member::Ethernet).map_err(|_| NoRule::Host(text.to_owned()));
    network.map(|it: IpNet| Member::Network(it.trunc())).or_else(|_| ethernet())
}

/// Reads a TCP, UDP or SCTP port: a number, a range or the name of a service.
pub(super) fn ports(text: &str) -> Result<RangeInclusive<u16>, NoRule> {
    let named = SERVICES.iter().find(|(name, _)| *name == text).map(|&(_, port)| port..=port);
    let numbered = || {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        Some(first.parse().ok()?..=last.parse().ok()?).filter(|range| !range.is_empty())
    };
    named.or_else(numbered).ok_or_else(|| NoRule::Port(text.to_owned()))
}

/// Returns the fewest values with masks that together match exactly a range.
pub(crate) fn masks(range: RangeInclusive<u16>) -> Vec<(u16, u16)> {
    let (mut first, end) = (u32::from(*range.start()), u32::from(*range.end()) + 1);
    let mut masks = Vec::new();
    while first < end {
        let size = 1_u32 << first.trailing_zeros().min((end - first).ilog2());
        masks.push((first as u16, !(size - 1) as u16));
        first += size;
    }
    masks
}

/// Well-known ports, by their names at IANA and their everyday names. Every node must read a rule alike, so `/etc/services` is not used.
#[rustfmt::skip]
const SERVICES: [(&str, u16); 52] = [
    ("bgp", 179), ("bootpc", 68), ("bootps", 67), ("dhcp", 67), ("dhcp-client", 68), ("dhcpv6-client", 546), ("dhcpv6-server", 547),
    ("dns", 53), ("domain", 53), ("ftp", 21), ("ftp-data", 20), ("http", 80), ("http-alt", 8_080), ("https", 443), ("imap", 143),
    ("imaps", 993), ("iperf", 5_001), ("iperf3", 5_201), ("ipp", 631), ("isakmp", 500), ("kerberos", 88), ("ldap", 389), ("ldaps", 636),
    ("mdns", 5_353), ("microsoft-ds", 445), ("mqtt", 1_883), ("mysql", 3_306), ("netbios-ns", 137), ("netbios-ssn", 139), ("nfs", 2_049),
    ("ntp", 123), ("openflow", 6_653), ("openvpn", 1_194), ("pop3", 110), ("pop3s", 995), ("postgresql", 5_432), ("radius", 1_812),
    ("rdp", 3_389), ("redis", 6_379), ("rsync", 873), ("sip", 5_060), ("smb", 445), ("smtp", 25), ("snmp", 161), ("snmp-trap", 162),
    ("ssh", 22), ("submission", 587), ("syslog", 514), ("telnet", 23), ("tftp", 69), ("vnc", 5_900), ("www", 80),
];
