//! The normal form of flows, groups and meters: equivalent objects have the same [`Form`].
//!
//! ```text
//! match          in the order of ids; bits that a mask excludes are zero; without masks that exclude nothing or everything, and
//!                without the Ethernet type, protocol or tag that another field asks for anyway; a 64-bit register as its halves
//! instructions   in the order in which a switch carries them out, without empty ones; a meter is the first action;
//!                fields under their standard ids
//! groups         weights where packets are shared out, what is watched where that decides
//! meters         the unit, and burst sizes if they count
//! ```
//!
//! Flow flags are left out: OpenFlow 1.0 does not report them, and switches add their own.

use crate::standard::{halves, standard_id};
use openflow::nicira::Conntrack;
use openflow::{
    Action, Bucket, Field, FieldId, GroupType, Instruction, Match, MeterBand, MeterFlags,
    NiciraAction, PortNo, TableId, Version, key,
};
use siphasher::sip::SipHasher13;
use std::hash::{Hash, Hasher};
use std::mem::discriminant;

/// Digests of an object's normal form.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(super) struct Form {
    /// Its identity at the switch: a flow's table, priority and match, or a group's or meter's number.
    pub(super) place: u64,
    /// All other significant fields.
    pub(super) content: u64,
    /// A flow's timeouts, which a modification does not change.
    pub(super) idle_timeout: u16,
    pub(super) hard_timeout: u16,
}

impl Form {
    fn numbered(number: u32, content: u64) -> Self {
        Self { place: number.into(), content, idle_timeout: 0, hard_timeout: 0 }
    }

    pub(super) fn timeouts(self) -> (u16, u16) {
        (self.idle_timeout, self.hard_timeout)
    }
}

/// Returns the digest of a flow's place.
pub(super) fn place(table: TableId, priority: u16, fields: &Match) -> u64 {
    let asks =
        |id: FieldId| fields.fields().iter().any(|field| field.id() == id && !is_wildcard(field));
    let mut counted = Vec::with_capacity(fields.fields().len());
    for field in fields.fields() {
        let Some(ids) = halves(field.id()) else {
            counted.push(field.clone());
            continue;
        };
        let masks = field.mask().into_iter().flat_map(|mask| mask.chunks(4).map(Some));
        let parts = field.value().chunks(4).zip(masks.chain([None, None])).zip(ids);
        counted.extend(parts.filter_map(|((value, mask), id)| Field::raw(id, value, mask)));
    }
    counted.retain(|field| !is_wildcard(field) && !is_implied(field, asks));
    counted.sort_unstable_by_key(Field::id);
    digest(|state| {
        (table, priority, counted.len()).hash(state);
        counted.iter().for_each(|field| hash_field(field, state));
    })
}

/// Returns the digest of what a flow does, and of its importance.
pub(crate) fn content(importance: u16, instructions: &[Instruction], version: Version) -> u64 {
    let importance = if version < Version::V1_4 { 0 } else { importance };
    digest(|state| {
        importance.hash(state);
        hash_instructions(instructions, state);
    })
}

pub(super) fn group(number: u32, kind: GroupType, buckets: &[Bucket], version: Version) -> Form {
    let content = digest(|state| {
        (kind, buckets.len()).hash(state);
        for bucket in buckets {
            (kind == GroupType::Select).then_some(bucket.weight).hash(state);
            let watched = (bucket.watch_port, bucket.watch_group);
            (kind == GroupType::FastFailover).then_some(watched).hash(state);
            (version == Version::V1_5).then_some(bucket.bucket_id).hash(state);
            hash_actions(&bucket.actions, state);
        }
    });
    Form::numbered(number, content)
}

pub(super) fn meter(number: u32, flags: MeterFlags, bands: &[MeterBand]) -> Form {
    let counts_bursts = flags.contains(MeterFlags::BURST);
    let mut bands: Vec<_> = bands
        .iter()
        .map(|band| (band.rate, counts_bursts.then_some(band.burst_size), &band.effect))
        .collect();
    bands.sort_unstable();
    let content =
        digest(|state| (flags.contains(MeterFlags::PKTPS), counts_bursts, &bands).hash(state));
    Form::numbered(number, content)
}

/// Returns whether a field matches every packet.
fn is_wildcard(field: &Field) -> bool {
    field.mask().is_some_and(|mask| mask.iter().all(|bits| *bits == 0))
}

/// Returns whether a field is only a prerequisite of another field of the match (OpenFlow 1.3.5 §7.2.3.8).
fn is_implied(field: &Field, asks: impl Fn(FieldId) -> bool) -> bool {
    let any = |ids: &[FieldId]| ids.iter().any(|id| asks(*id));
    if field.id() == key::ETH_TYPE.id() {
        any(&OF_ONE_ETHERTYPE)
    } else if field.id() == key::IP_PROTO.id() {
        any(&TRANSPORT_FIELDS)
    } else if field.id() == key::VLAN_VID.id() {
        // A match on the VLAN priority implies a tag.
        let tag = key::VLAN_PRESENT.to_be_bytes();
        field.mask() == Some(&tag) && field.value() == tag && asks(key::VLAN_PCP.id())
    } else {
        false
    }
}

const OF_ONE_ETHERTYPE: [FieldId; 13] = [
    key::IPV4_SRC.id(),
    key::IPV4_DST.id(),
    key::ICMPV4_TYPE.id(),
    key::ICMPV4_CODE.id(),
    key::IPV6_SRC.id(),
    key::IPV6_DST.id(),
    key::IPV6_FLABEL.id(),
    key::IPV6_EXTHDR.id(),
    key::ICMPV6_TYPE.id(),
    key::ICMPV6_CODE.id(),
    key::IPV6_ND_TARGET.id(),
    key::IPV6_ND_SLL.id(),
    key::IPV6_ND_TLL.id(),
];

/// The standard fields above IP. Each implies one protocol, and only the first fragment of a datagram has them.
pub const TRANSPORT_FIELDS: [FieldId; 14] = [
    key::TCP_SRC.id(),
    key::TCP_DST.id(),
    key::TCP_FLAGS.id(),
    key::UDP_SRC.id(),
    key::UDP_DST.id(),
    key::SCTP_SRC.id(),
    key::SCTP_DST.id(),
    key::ICMPV4_TYPE.id(),
    key::ICMPV4_CODE.id(),
    key::ICMPV6_TYPE.id(),
    key::ICMPV6_CODE.id(),
    key::IPV6_ND_TARGET.id(),
    key::IPV6_ND_SLL.id(),
    key::IPV6_ND_TLL.id(),
];

fn hash_field(field: &Field, state: &mut SipHasher13) {
    standard_id(field.id()).hash(state);
    match field.mask().filter(|mask| mask.iter().any(|bits| *bits != u8::MAX)) {
        None => field.value().hash(state),
        Some(mask) => {
            mask.hash(state);
            field.value().iter().zip(mask).for_each(|(value, mask)| (value & mask).hash(state));
        }
    }
}

/// Hashes instructions in the order of OpenFlow 1.3.5 §5.9.
fn hash_instructions(instructions: &[Instruction], state: &mut SipHasher13) {
    let mut applied = vec![];
    let mut written = vec![];
    let mut others = vec![];
    for instruction in instructions {
        match instruction {
            Instruction::Meter(meter) => applied.insert(0, Action::Meter(*meter)),
            Instruction::ApplyActions(actions) => applied.extend(actions.iter().cloned()),
            // They are a set.
            Instruction::WriteActions(actions) => written.extend(actions.iter().cloned()),
            Instruction::WriteMetadata { mask: 0, .. } => {}
            Instruction::WriteMetadata { metadata, mask } => {
                others.push(Instruction::WriteMetadata { metadata: metadata & mask, mask: *mask });
            }
            Instruction::GotoTable(_)
            | Instruction::ClearActions
            | Instruction::StatTrigger { .. }
            | Instruction::Unknown { .. } => others.push(instruction.clone()),
        }
    }
    written.sort_unstable();
    others.sort_unstable();
    hash_actions(&applied, state);
    hash_actions(&written, state);
    others.hash(state);
}

fn hash_actions(actions: &[Action], state: &mut SipHasher13) {
    actions.len().hash(state);
    for action in actions {
        discriminant(action).hash(state);
        match action {
            // `max_len` applies only to output to the controller.
            Action::Output { port, .. } if *port != PortNo::CONTROLLER => port.hash(state),
            Action::SetField(field) => hash_field(field, state),
            Action::CopyField(copy) => {
                let ends = [copy.source, copy.target];
                (copy.bits, ends.map(|end| (standard_id(end.field.id), end.offset))).hash(state);
            }
            Action::Nicira(nicira) => match &**nicira {
                NiciraAction::Clone(actions) => hash_actions(actions, state),
                NiciraAction::Ct(Conntrack { flags, zone, table, alg, actions }) => {
                    (flags, zone, table, alg).hash(state);
                    hash_actions(actions, state);
                }
                nicira => nicira.hash(state),
            },
            action => action.hash(state),
        }
    }
}

fn digest(hash: impl FnOnce(&mut SipHasher13)) -> u64 {
    let mut state = SipHasher13::new();
    hash(&mut state);
    state.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::nicira::FieldOffset;
    use openflow::{CopyField, GroupId, Key, MacAddr, MeterId, nxm};

    fn place_of(fields: Match) -> u64 {
        place(TableId(0), 5, &fields)
    }

    #[test]
    fn a_match_is_the_same_in_any_order_and_without_what_asks_nothing() {
        let port = || Match::any().with(key::IN_PORT, PortNo(1));
        let reordered = Match::any().with(key::METADATA, 5).with(key::IN_PORT, PortNo(1));
        assert_eq!(place_of(port().with(key::METADATA, 5)), place_of(reordered));
        assert_eq!(place_of(port().with_masked(key::METADATA, 5, 0)), place_of(port()));
        let exact = port().with_masked(key::METADATA, 5, u64::MAX);
        assert_eq!(place_of(exact), place_of(port().with(key::METADATA, 5)));
        assert_ne!(place_of(port().with_masked(key::METADATA, 5, 0xff)), place_of(port()));
        assert_ne!(place_of(port()), place(TableId(1), 5, &port()));
        assert_ne!(place_of(port()), place(TableId(0), 6, &port()));
    }

    #[test]
    fn what_open_vswitch_reports_in_version_1_5_is_what_was_declared() {
        let high = Match::any().with_masked(nxm::REG12, 0, 1);
        let both = Match::any().with(nxm::REG10, 5).with(nxm::REG11, 7);
        assert_eq!(place_of(high), place_of(Match::any().with_masked(nxm::XREG6, 0, 1 << 32)));
        assert_eq!(place_of(both.clone()), place_of(Match::any().with(nxm::XREG5, 5 << 32 | 7)));
        assert_ne!(place_of(both), place_of(Match::any().with(nxm::XREG5, 7 << 32 | 5)));
        let of = |source: FieldOffset, target: Key<MacAddr>| {
            let copy = CopyField { bits: 48, source, target: target.into() };
            let inner =
                vec![Action::CopyField(Box::new(copy)), Action::set_field(target, MacAddr([2; 6]))];
            let clone = Action::Nicira(Box::new(NiciraAction::Clone(inner)));
            content(0, &[Instruction::apply_actions([clone])], Version::V1_5)
        };
        assert_eq!(of(nxm::ETH_SRC.into(), nxm::ETH_DST), of(key::ETH_SRC.into(), key::ETH_DST));
        assert_ne!(of(nxm::ETH_SRC.into(), nxm::ETH_DST), of(key::ARP_SHA.into(), key::ETH_DST));
    }

    #[test]
    fn prerequisites_may_be_omitted() {
        let ports = Match::any().with(key::TCP_DST, 23_u16);
        assert_eq!(place_of(ports.clone().with(key::IP_PROTO, 6_u8)), place_of(ports.clone()));
        let ipv6 = ports.clone().with(key::ETH_TYPE, 0x86dd_u16);
        assert_ne!(place_of(ipv6), place_of(ports), "TCP has two kinds of IP below it");
    }

    #[test]
    fn instructions_are_the_same_in_any_order_and_actions_are_not() {
        let importance = 7;
        let of = |list: &[Instruction]| content(importance, list, Version::V1_3);
        let out = |port| Action::output(PortNo(port));
        let (apply, goto) =
            (Instruction::apply_actions([out(1), out(2)]), Instruction::GotoTable(TableId(3)));
        assert_eq!(of(&[apply.clone(), goto.clone()]), of(&[goto, apply.clone()]));
        assert_eq!(of(&[Instruction::apply_actions([])]), of(&[]));
        assert_ne!(
            of(&[Instruction::apply_actions([out(2), out(1)])]),
            of(std::slice::from_ref(&apply))
        );
        let metered = [apply, Instruction::Meter(MeterId(1))];
        let in_1_5 = Instruction::apply_actions([Action::Meter(MeterId(1)), out(1), out(2)]);
        assert_eq!(of(&metered), of(&[in_1_5]));
        assert_ne!(of(&[]), content(importance, &[], Version::V1_4), "which knows the importance");
    }

    #[test]
    fn a_field_is_the_same_under_its_standard_id_inside_other_actions() {
        let of = |source: &str, zone: u16| {
            let copy = format!("move:{source}[]->NXM_NX_CT_LABEL[0..47]");
            let flow = format!("ip,actions=clone(ct(commit,zone={zone},exec({copy})))");
            let mut instructions = openflow::ofctl::parse_flow(&flow, &()).unwrap().instructions;
            crate::standard::rewrite_instructions(&mut instructions);
            content(0, &instructions, Version::V1_5)
        };
        assert_eq!(of("NXM_OF_ETH_SRC", 1), of("OXM_OF_ETH_SRC", 1));
        assert_ne!(of("NXM_OF_ETH_SRC", 1), of("NXM_OF_ETH_DST", 1));
        assert_ne!(of("NXM_OF_ETH_SRC", 1), of("NXM_OF_ETH_SRC", 2));
    }

    #[test]
    fn weights_and_burst_sizes_count_where_they_are_used() {
        let bucket = |weight| [Bucket::new(vec![Action::Group(GroupId(2))]).with_weight(weight)];
        let of = |kind, weight| group(1, kind, &bucket(weight), Version::V1_3);
        assert_eq!(of(GroupType::All, 0), of(GroupType::All, 1));
        assert_ne!(of(GroupType::Select, 0), of(GroupType::Select, 1));
        let band =
            |burst_size| [MeterBand { rate: 9, burst_size, effect: openflow::BandEffect::Drop }];
        let of = |flags, burst| meter(1, flags, &band(burst));
        assert_eq!(of(MeterFlags::KBPS, 0), of(MeterFlags::STATS, 1));
        assert_ne!(of(MeterFlags::BURST, 0), of(MeterFlags::BURST, 1));
        assert_ne!(of(MeterFlags::KBPS, 0), of(MeterFlags::PKTPS, 0));
    }
}
