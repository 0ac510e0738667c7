//! Multicast groups with fixed members. The sender's switch writes the switches that have members into the packet, a bit each.
//!
//! ```text
//!   Ethernet destination:  | 0x07 | 40 bits |
//! ```
//!
//! Each switch sends one copy to each next hop, with the bits of the switches behind it (RFC 8279). A packet without bits follows the tree.

use super::super::floods::{MEMBERS, MULTICAST, by_egress};
use super::super::ports::Role;
use super::super::registers::{ARGUMENT, Flag, copy, load, set_port};
use super::super::{Flows, Inner, Section, Stage, clone};
use super::{Switch, note};
use crate::entries::{BITS, Group};
use crate::policy::cube::Cube;
use openflow::nicira::Subfield;
use openflow::{Action, Dpid, MacAddr, PortNo, key, nxm};
use std::collections::{BTreeMap, BTreeSet};

/// The first byte of an address with bits: that of a local group.
const PREFIX: u64 = 0x07 << BITS;
/// The priority of such packets in [`Stage::Flood`]. They also come by links outside the tree.
const MARKED: u16 = 600;
/// Stands for this switch among the next hops.
const HERE: PortNo = PortNo(0);

/// What the flows of each group depend on, among the other entries.
#[derive(Hash)]
pub(crate) struct Shared<'a> {
    bits: Option<&'a BTreeMap<Dpid, u8>>,
    has_senders: bool,
}

impl<'a> Shared<'a> {
    pub(crate) fn of(Switch { dpid, entries, roles, has_paths, .. }: Switch<'a>) -> Self {
        let bits = entries.bits().next().map(|(_, bits)| bits);
        let has_senders = roles.iter().any(|role| !role.is_cable && role.port != PortNo::LOCAL)
            || entries.functions().any(|(_, it)| it.dpid == dpid);
        Self {
            bits: bits.filter(|it| has_paths && it.values().all(|bit| *bit < BITS)),
            has_senders,
        }
    }
}

/// Returns the flows of some groups.
pub(crate) fn compile(
    Switch { at, dpid, roles, .. }: Switch<'_>,
    &Shared { bits, has_senders }: &Shared<'_>,
    groups: &[([&str; 2], &Group)],
) -> Section {
    let mut flows = Flows::new(at);
    for &(name, group) in groups.iter().filter(|(_, it)| it.address.is_ipv4()) {
        let (packets, members) =
            (Cube::to(group.address).in_vlan(group.vlan), group.members.get(&dpid));
        let is_member = |role: &Role| {
            members
                .is_some_and(|all| role.bond.iter().chain([&role.port]).any(|it| all.contains(it)))
        };
        let outputs = |to_links: bool| {
            let roles = roles
                .iter()
                .filter(move |role| role.floods && (is_member(role) || to_links && role.is_link));
            roles.map(|role| by_egress(at, role.port)).chain([note(name)])
        };
        let address = bits.and_then(|bits| {
            group.members.keys().try_fold(PREFIX, |sum, it| Some(sum | 1 << bits.get(it)?))
        });
        if members.is_some() || address.is_none() {
            flows.add(
                Stage::Flood,
                MEMBERS + 1,
                &packets,
                at.leave().into_iter().chain(outputs(true)),
            );
        }
        let Some(address) = address else { continue };
        if members.is_some() {
            flows.add(Inner::Members, 1, &packets, outputs(false));
        }
        if has_senders {
            let actions = [
                note(name),
                Action::set_field(key::ETH_DST, mac(address)),
                set_port(PortNo::ALL),
                at.run(Inner::Bits),
            ];
            flows.add(
                Stage::Flood,
                MEMBERS + 2,
                &packets.with_flag(Flag::Link, false),
                at.leave().into_iter().chain(actions),
            );
        }
    }
    flows.finish_overlapping()
}

/// Returns the flows that copy a packet by its bits. No group appears in them.
pub(crate) fn copies(switch @ Switch { at, dpid, routes, .. }: Switch<'_>) -> Section {
    let Some(bits) = Shared::of(switch).bits else { return Section::default() };
    let mut flows = Flows::new(at);
    let mut behind = BTreeMap::<PortNo, BTreeSet<u8>>::new();
    for (&to, &bit) in bits {
        if let Some(port) = if to == dpid { Some(HERE) } else { routes.to(to).first().copied() } {
            behind.entry(port).or_default().insert(bit);
        }
    }
    let packets = Cube::to(MULTICAST[0]);
    for (&port, kept) in &behind {
        let runs = [0]
            .into_iter()
            .chain(kept.iter().map(|bit| bit + 1))
            .zip(kept.iter().copied().chain([BITS]));
        let clear = runs.filter(|(first, end)| first < end).map(|(first, end)| {
            load(Subfield::of(nxm::ETH_DST, first.into(), (end - first).into()), 0)
        });
        let action = match port {
            // RFC 1112 §6.4.
            HERE => clone([
                Action::set_field(key::ETH_DST, mac(0x0100_5e00_0000)),
                copy(nxm::IP_DST, nxm::ETH_DST, 23),
                at.run(Inner::Members),
            ]),
            _ => clone(clear.chain([Action::output(port)])),
        };
        // One flow of a next hop matches, however many of its bits are set.
        for bit in kept {
            let packets = packets.clone().with(ARGUMENT, port.0).with_masked(
                key::ETH_DST,
                mac(1 << bit),
                mac(1 << bit),
            );
            flows.add(Inner::Bits, u16::from(*bit) + 1, &packets, [action.clone()]);
        }
    }
    let copies = behind.keys().flat_map(|port| [set_port(*port), at.run(Inner::Bits)]);
    flows.add(Inner::Bits, 0, &Cube::any().with(ARGUMENT, PortNo::ALL.0 & 0xffff), copies.clone());
    let marked = packets.with_masked(key::ETH_DST, mac(PREFIX), mac(0xff << BITS));
    flows.add(
        Stage::Flood,
        MARKED + 1,
        &marked.clone().with_flag(Flag::Link, true).with_flag(Flag::Edge, false),
        copies,
    );
    // A host must not choose its own bits.
    flows.add(Stage::Flood, MARKED, &marked, []);
    flows.finish_overlapping()
}

fn mac(number: u64) -> MacAddr {
    let [_, _, bytes @ ..] = number.to_be_bytes();
    MacAddr(bytes)
}
