//! How a list judges replies.
//!
//! **A reply passes if the present list would allow its request statefully.** The tracker knows the request's addresses and ports, and
//! the connection's label has the rest. So an edit ends exactly the connections that it denies.
//!
//! **A switch may not know the connection**, because the server has moved there. A denied packet that could be a reply is therefore
//! *doubtful*: it goes to its receiver's switch, and passes only if that one knows it.

use super::clone;
use super::registers::{STATE, copy, copy_bits, from_bit, load};
use super::tracking::{track, tracked};
use crate::packet::ethernet::{IPV4, IPV6};
use crate::policy::cube::Cube;
use crate::policy::rules::numbered::SETS;
use crate::policy::rules::selector::{SIDES, Variant};
use openflow::nicira::{CtFlags, Subfield};
use openflow::{Action, Dpid, FieldId, MacAddr, PortNo, key, nxm};

/// A link-local address (IEEE 802.1Q §8.6.3).
pub(super) const NOBODY: MacAddr = MacAddr([1, 0x80, 0xc2, 0, 0, 0xf]);
/// Where the label has the fields of a request. The last three bits tell apart switches that share a zone, and are never 0.
const SOURCE: u16 = 0;
const DESTINATION: u16 = 48;
const VLAN: u16 = 96;
const PORT: u16 = 109;
const SWITCH: u16 = 125;
const LABELLED: [(FieldId, u16, u16); 3] = [
    (key::ETH_SRC.id(), SOURCE, 48),
    (key::ETH_DST.id(), DESTINATION, 48),
    (key::VLAN_VID.id(), VLAN, 13),
];
/// The fields that the tracker keeps, each with its name there.
pub(crate) const TUPLE: [[FieldId; 2]; 12] = [
    [key::ETH_TYPE.id(), key::ETH_TYPE.id()],
    [key::IP_PROTO.id(), nxm::CT_NW_PROTO.id()],
    [key::IPV4_SRC.id(), nxm::CT_NW_SRC.id()],
    [key::IPV4_DST.id(), nxm::CT_NW_DST.id()],
    [key::IPV6_SRC.id(), nxm::CT_IPV6_SRC.id()],
    [key::IPV6_DST.id(), nxm::CT_IPV6_DST.id()],
    [key::TCP_SRC.id(), nxm::CT_TP_SRC.id()],
    [key::TCP_DST.id(), nxm::CT_TP_DST.id()],
    [key::UDP_SRC.id(), nxm::CT_TP_SRC.id()],
    [key::UDP_DST.id(), nxm::CT_TP_DST.id()],
    [key::SCTP_SRC.id(), nxm::CT_TP_SRC.id()],
    [key::SCTP_DST.id(), nxm::CT_TP_DST.id()],
];

/// Returns the action that records a packet's connection, with the helper for the protocol of the port `alg`, if that is not 0.
///
/// Open vSwitch in user space keeps each fragment that it tracks until it has the others, and gives out those that stay alone with some
/// other packet. So it gets a copy, with a receiver that no bridge forwards to.
pub(super) fn commit(dpid: Dpid, mark: u32, alg: u16) -> Action {
    let label = |source, offset, bits| copy_bits(source, from_bit(nxm::CT_LABEL, offset), bits);
    let record = vec![
        Action::set_field(nxm::CT_MARK, mark),
        label(from_bit(nxm::ETH_SRC, 0), SOURCE, 48),
        label(from_bit(key::METADATA, 0), DESTINATION, 48),
        label(from_bit(STATE, 0), VLAN, 13),
        label(from_bit(nxm::IN_PORT, 0), PORT, 16),
        load(Subfield::of(nxm::CT_LABEL, SWITCH, 3), sign(dpid)),
    ];
    clone([
        copy(nxm::ETH_DST, key::METADATA, 48),
        Action::set_field(key::ETH_DST, NOBODY),
        track(CtFlags::COMMIT, None, alg, record),
    ])
}

fn sign(Dpid(dpid): Dpid) -> u64 {
    1 + dpid % 7
}

/// Returns the connections whose requests come in by a port.
pub(super) fn from_port(dpid: Dpid, port: PortNo) -> Cube {
    let value = u128::from(sign(dpid)) << SWITCH | u128::from(port.0 as u16) << PORT;
    Cube::any().with_masked(nxm::CT_LABEL, value, u128::MAX << PORT)
}

/// Returns whether a connection tells all that a variant asks of its request.
pub(super) fn is_known(variant: &Variant) -> bool {
    let known =
        [&TUPLE.map(|it| it[0])[..], &LABELLED.map(|it| it.0), &SETS.map(|it| it.id())].concat();
    variant.conditions().all(|it| it.clone().without(&known) == Cube::any())
}

/// Returns the packets whose connections began with one of `requests`, as far as that is known.
pub(super) fn of_connections(requests: &Cube) -> Cube {
    let label = |cube: Cube, (id, offset, width): (FieldId, u16, u16)| match requests.get(id) {
        Some(bits) => cube.with_masked(
            nxm::CT_LABEL,
            bits.value << offset,
            (bits.mask & ((1 << width) - 1)) << offset,
        ),
        None => cube,
    };
    LABELLED.into_iter().fold(
        tuple_of(requests)
            .swapped(&TUPLE)
            .and(&requests.clone().only(&[nxm::IP_FRAG.id(), SETS[0].id(), SETS[1].id()]))
            .and(&tracked(0)),
        label,
    )
}

/// Returns the packets that could be replies to `requests`.
pub(super) fn possible(requests: &Cube) -> Cube {
    tuple_of(requests).swapped(&SIDES)
}

fn tuple_of(packets: &Cube) -> Cube {
    packets.clone().only(&TUPLE.map(|it| it[0]))
}

/// Returns the IP packets of a variant, by family.
pub(super) fn by_family(variant: &Variant) -> impl Iterator<Item = Variant> {
    let families = [IPV4, IPV6]
        .into_iter()
        .filter(|family| variant.ethertype().is_none_or(|it| it == *family));
    families.map(|family| Variant {
        base: variant.base.clone().with(key::ETH_TYPE, family),
        ..variant.clone()
    })
}
