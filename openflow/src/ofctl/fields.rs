//! The fields of OpenFlow and of Open vSwitch (`ovs-fields(7)`): names, place, width, text and prerequisites.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::nicira::FieldHeader;
use crate::{FieldId, key, nxm};

/// What is fixed about a field.
#[derive(Debug)]
pub(super) struct FieldInfo {
    /// Its names in a match; `set_field` prints the first.
    pub(super) names: &'static [&'static str],
    /// The part of a packet that it is in. Several fields may be views of one.
    pub(super) place: Place,
    /// The lowest of its bits there.
    pub(super) shift: u8,
    /// How many bits it has.
    pub(super) bits: u16,
    /// How many bytes it takes in a message.
    pub(super) bytes: u8,
    pub(super) style: Style,
    pub(super) maskable: bool,
    /// Which packets have it.
    pub(super) needs: Needs,
    pub(super) writable: bool,
    /// Its names as a part of an action and its numbers: first that by which actions name it, then that
    /// in a match and a set-field of OpenFlow 1.3, if it is another.
    pub(super) headers: &'static [(&'static str, FieldId)],
}

/// A part of a packet, or of what a switch knows of it.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Place {
    PacketType,
    DpHash,
    RecircId,
    ConjId,
    InPort,
    ActsetOutput,
    EthSrc,
    EthDst,
    EthType,
    /// Priority 3 | there is a tag 1 | VLAN id 12.
    VlanTci,
    /// Label 20 | traffic class 3 | bottom of the stack 1 | TTL 8.
    Mpls,
    IpSrc,
    IpDst,
    Ipv6Src,
    Ipv6Dst,
    IpFrag,
    /// Code point 6 | congestion 2.
    IpTos,
    IpTtl,
    Ipv6Label,
    /// The operation of ARP too.
    IpProto,
    /// The type of ICMP too.
    TransportSrc,
    /// The code of ICMP too.
    TransportDst,
    TcpFlags,
    NdReserved,
    NdTarget,
    NdOptionsType,
    /// The source of a neighbour discovery too.
    ArpSha,
    /// The target of a neighbour discovery too.
    ArpTha,
    TunId,
    TunFlags,
    TunSrc,
    TunDst,
    TunIpv6Src,
    TunIpv6Dst,
    TunGbpId,
    TunGbpFlags,
    /// An option of a tunnel, as long as its definition makes it.
    TunMetadata(u8),
    ErspanIdx,
    ErspanVer,
    ErspanDir,
    ErspanHwid,
    GtpuFlags,
    GtpuMsgtype,
    NshFlags,
    NshTtl,
    NshMdtype,
    NshNp,
    NshSpi,
    NshSi,
    NshContext(u8),
    /// Four registers, the first of them highest.
    Registers(u8),
    PktMark,
    CtState,
    CtZone,
    CtMark,
    CtLabel,
    CtNwSrc,
    CtNwDst,
    CtIpv6Src,
    CtIpv6Dst,
    CtNwProto,
    CtTpSrc,
    CtTpDst,
    Metadata,
    InPhyPort,
    PbbIsid,
    PbbUca,
    Ipv6Exthdr,
}

/// How people write a value.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Style {
    Decimal,
    Hex,
    Mac,
    Ipv4,
    Ipv6,
    /// A port in the 16 bits of OpenFlow 1.0.
    ShortPort,
    Port,
    Frag,
    CtState,
    TunFlags,
    TcpFlags,
    PacketType,
}

/// The packets that have a field.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Needs {
    Nothing,
    Ethernet,
    Vlan,
    Arp,
    Mpls,
    Ip,
    Ipv4,
    Ipv6,
    Tcp,
    Udp,
    Sctp,
    /// TCP, UDP or SCTP.
    Transport,
    Icmp,
    Icmpv6,
    Nd,
    NdSolicit,
    NdAdvert,
    Nsh,
    Pbb,
    Ct,
}

impl Needs {
    /// Returns what to write into the match.
    pub(super) fn hint(self) -> &'static str {
        match self {
            Needs::Nothing => "nothing",
            Needs::Ethernet => "eth",
            Needs::Vlan => "a VLAN tag, such as dl_vlan or vlan_tci=0x1000/0x1000",
            Needs::Arp => "arp or rarp",
            Needs::Mpls => "mpls or mplsm",
            Needs::Ip => "ip or ipv6",
            Needs::Ipv4 => "ip",
            Needs::Ipv6 => "ipv6",
            Needs::Tcp => "tcp or tcp6",
            Needs::Udp => "udp or udp6",
            Needs::Sctp => "sctp or sctp6",
            Needs::Transport => "tcp, udp or sctp",
            Needs::Icmp => "icmp",
            Needs::Icmpv6 => "icmp6",
            Needs::Nd => "icmp6,icmp_type=135 or icmp6,icmp_type=136",
            Needs::NdSolicit => "icmp6,icmp_type=135",
            Needs::NdAdvert => "icmp6,icmp_type=136",
            Needs::Nsh => "dl_type=0x894f",
            Needs::Pbb => "dl_type=0x88e7",
            Needs::Ct => "a ct_state with +new, +est, +rel, +rpl, +snat, +dnat or -inv",
        }
    }
}

impl FieldInfo {
    /// Returns the field that has this name in a match.
    pub(super) fn named(name: &str) -> Option<&'static FieldInfo> {
        BY_NAME.get(&(name.len(), name)).copied()
    }

    /// Returns the field that an action names so: as in a match, or by the name of its number.
    pub(super) fn named_in_action(name: &str) -> Option<&'static FieldInfo> {
        let number = name.strip_suffix("_W").unwrap_or(name);
        let name = match name {
            // An action must name one transport.
            "tp_src" => "tcp_src",
            "tp_dst" => "tcp_dst",
            other => other,
        };
        BY_HEADER_NAME.get(number).copied().or_else(|| FieldInfo::named(name))
    }

    /// Returns the fields of messages at these places, in the order of a match.
    pub(super) fn at<'p>(
        places: impl Iterator<Item = &'p Place>,
    ) -> impl Iterator<Item = &'static FieldInfo> {
        let mut indices: Vec<_> = places.filter_map(|it| BY_PLACE.get(it)).flatten().collect();
        indices.sort_unstable();
        indices.dedup();
        indices.into_iter().map(|index| &FIELDS[*index])
    }

    /// Returns the field with this number.
    pub(super) fn numbered(id: FieldId) -> Option<&'static FieldInfo> {
        BY_ID.get(&id).copied()
    }

    /// Returns all names in a match.
    pub(super) fn all_names() -> impl Iterator<Item = &'static str> {
        let mut names = Vec::from_iter(BY_NAME.keys().map(|(_, name)| *name));
        names.sort_unstable();
        names.into_iter()
    }

    /// Returns how actions name it.
    pub(super) fn header(&self) -> Option<FieldHeader> {
        self.headers.first().map(|(_, id)| FieldHeader { id: *id, width: self.bytes })
    }

    /// Returns its number in a match and a set-field.
    pub(super) fn oxm(&self) -> Option<FieldId> {
        self.headers.get(1).or(self.headers.first()).map(|(_, id)| *id)
    }

    /// Returns whether an experimenter defined it: then it does not fit into the older actions.
    pub(super) fn is_experimental(&self) -> bool {
        self.header().is_none_or(|header| header.id.class == FieldId::EXPERIMENTER)
    }

    /// Returns the bits of its value that a match can ask for.
    pub(super) fn matched_bits(&self) -> u128 {
        match self.names[0] {
            // The number and the bit that says that there is a tag.
            "vlan_vid" => 0x1fff,
            // Congestion is another field.
            "nw_tos" => 0xfc,
            // No others are defined.
            "ct_state" => 0xff,
            _ => ones(self.bits),
        }
    }
}

/// Returns the number whose lowest `bits` are set.
pub(super) fn ones(bits: u16) -> u128 {
    1_u128.checked_shl(bits.into()).map_or(u128::MAX, |above| above - 1)
}

/// The length comes first, so that a search compares few names.
static BY_NAME: LazyLock<BTreeMap<(usize, &'static str), &'static FieldInfo>> =
    LazyLock::new(|| {
        all()
            .flat_map(|field| field.names.iter().map(move |name| ((name.len(), *name), field)))
            .collect()
    });

static BY_HEADER_NAME: LazyLock<BTreeMap<&'static str, &'static FieldInfo>> = LazyLock::new(|| {
    all().flat_map(|field| field.headers.iter().map(move |(name, _)| (*name, field))).collect()
});

static BY_PLACE: LazyLock<BTreeMap<Place, Vec<usize>>> = LazyLock::new(|| {
    let indices = |place| (0..FIELDS.len()).filter(|it| FIELDS[*it].place == place).collect();
    FIELDS.iter().map(|field| (field.place, indices(field.place))).collect()
});

static BY_ID: LazyLock<BTreeMap<FieldId, &'static FieldInfo>> = LazyLock::new(|| {
    all().flat_map(|field| field.headers.iter().map(move |(_, id)| (*id, field))).collect()
});

fn all() -> impl Iterator<Item = &'static FieldInfo> {
    FIELDS.iter().chain(&VIEWS).chain(&TUN_METADATA)
}

macro_rules! fields {
    ($(#[$doc:meta])* $table:ident;
     $($name:literal $(| $alias:literal)*, $place:expr, $shift:literal, $bits:literal, $bytes:literal,
       $style:ident, $maskable:literal, $needs:ident, $writable:literal;
       $($header:ident = $key:expr),*;)*) => {
        $(#[$doc])*
        pub(super) static $table: [FieldInfo; [$($name),*].len()] = [$(FieldInfo {
            names: &[$name $(, $alias)*],
            place: $place,
            shift: $shift,
            bits: $bits,
            bytes: $bytes,
            style: Style::$style,
            maskable: $maskable,
            needs: Needs::$needs,
            writable: $writable,
            headers: &[$((stringify!($header), $key.id())),*],
        }),*];
    };
}

use Place::*;

fields! {
    /// The fields that stand in a match, in the order in which Open vSwitch writes them.
    FIELDS;
    // names, place, shift, bits, bytes, style, maskable, needs, writable; headers
    "packet_type", PacketType, 0, 32, 4, PacketType, false, Nothing, false; OXM_OF_PACKET_TYPE = key::PACKET_TYPE;
    "dp_hash", DpHash, 0, 32, 4, Hex, true, Nothing, false;
        NXM_NX_DP_HASH = nxm::DP_HASH, NXM_NX_DP_HASH = nxm::DP_HASH, NXOXM_ET_DP_HASH = nxm::ET_DP_HASH;
    "recirc_id", RecircId, 0, 32, 4, Decimal, false, Nothing, false; NXM_NX_RECIRC_ID = nxm::RECIRC_ID;
    "conj_id", ConjId, 0, 32, 4, Decimal, false, Nothing, false; NXM_NX_CONJ_ID = nxm::CONJ_ID;
    "in_port_oxm", InPort, 0, 32, 4, Port, false, Nothing, true; OXM_OF_IN_PORT = key::IN_PORT;
    "actset_output", ActsetOutput, 0, 32, 4, Port, false, Nothing, false;
        ONFOXM_ET_ACTSET_OUTPUT = nxm::ACTSET_OUTPUT, ONFOXM_ET_ACTSET_OUTPUT = nxm::ACTSET_OUTPUT,
        OXM_OF_ACTSET_OUTPUT = key::ACTSET_OUTPUT;
    "eth_src" | "dl_src", EthSrc, 0, 48, 6, Mac, true, Ethernet, true;
        NXM_OF_ETH_SRC = nxm::ETH_SRC, OXM_OF_ETH_SRC = key::ETH_SRC;
    "eth_dst" | "dl_dst", EthDst, 0, 48, 6, Mac, true, Ethernet, true;
        NXM_OF_ETH_DST = nxm::ETH_DST, OXM_OF_ETH_DST = key::ETH_DST;
    "eth_type" | "dl_type", EthType, 0, 16, 2, Hex, false, Ethernet, false;
        NXM_OF_ETH_TYPE = nxm::ETH_TYPE, OXM_OF_ETH_TYPE = key::ETH_TYPE;
    "vlan_vid", VlanTci, 0, 12, 2, Decimal, true, Ethernet, true; OXM_OF_VLAN_VID = key::VLAN_VID;
    "vlan_pcp", VlanTci, 13, 3, 1, Decimal, false, Vlan, true; OXM_OF_VLAN_PCP = key::VLAN_PCP;
    "mpls_tc", Mpls, 9, 3, 1, Decimal, false, Mpls, true; OXM_OF_MPLS_TC = key::MPLS_TC;
    "mpls_bos", Mpls, 8, 1, 1, Decimal, false, Mpls, false; OXM_OF_MPLS_BOS = key::MPLS_BOS;
    "mpls_ttl", Mpls, 0, 8, 1, Decimal, false, Mpls, true; NXM_NX_MPLS_TTL = nxm::MPLS_TTL;
    "mpls_label", Mpls, 12, 20, 4, Decimal, false, Mpls, true; OXM_OF_MPLS_LABEL = key::MPLS_LABEL;
    "ip_src" | "nw_src", IpSrc, 0, 32, 4, Ipv4, true, Ipv4, true;
        NXM_OF_IP_SRC = nxm::IP_SRC, OXM_OF_IPV4_SRC = key::IPV4_SRC;
    "ip_dst" | "nw_dst", IpDst, 0, 32, 4, Ipv4, true, Ipv4, true;
        NXM_OF_IP_DST = nxm::IP_DST, OXM_OF_IPV4_DST = key::IPV4_DST;
    "ipv6_src", Ipv6Src, 0, 128, 16, Ipv6, true, Ipv6, true;
        NXM_NX_IPV6_SRC = nxm::IPV6_SRC, OXM_OF_IPV6_SRC = key::IPV6_SRC;
    "ipv6_dst", Ipv6Dst, 0, 128, 16, Ipv6, true, Ipv6, true;
        NXM_NX_IPV6_DST = nxm::IPV6_DST, OXM_OF_IPV6_DST = key::IPV6_DST;
    "ip_frag" | "nw_frag", IpFrag, 0, 2, 1, Frag, true, Ip, false; NXM_NX_IP_FRAG = nxm::IP_FRAG;
    "ip_dscp", IpTos, 2, 6, 1, Decimal, false, Ip, true; OXM_OF_IP_DSCP = key::IP_DSCP;
    "nw_ecn" | "ip_ecn", IpTos, 0, 2, 1, Decimal, false, Ip, true;
        NXM_NX_IP_ECN = nxm::IP_ECN, OXM_OF_IP_ECN = key::IP_ECN;
    "nw_ttl", IpTtl, 0, 8, 1, Decimal, false, Ip, true; NXM_NX_IP_TTL = nxm::IP_TTL;
    "ipv6_label", Ipv6Label, 0, 20, 4, Hex, true, Ipv6, true;
        NXM_NX_IPV6_LABEL = nxm::IPV6_LABEL, OXM_OF_IPV6_FLABEL = key::IPV6_FLABEL;
    "nw_proto" | "ip_proto", IpProto, 0, 8, 1, Decimal, false, Ip, false;
        NXM_OF_IP_PROTO = nxm::IP_PROTO, OXM_OF_IP_PROTO = key::IP_PROTO;
    "tcp_src", TransportSrc, 0, 16, 2, Decimal, true, Tcp, true;
        NXM_OF_TCP_SRC = nxm::TCP_SRC, OXM_OF_TCP_SRC = key::TCP_SRC;
    "tcp_dst", TransportDst, 0, 16, 2, Decimal, true, Tcp, true;
        NXM_OF_TCP_DST = nxm::TCP_DST, OXM_OF_TCP_DST = key::TCP_DST;
    "tcp_flags", TcpFlags, 0, 12, 2, TcpFlags, true, Tcp, false;
        NXM_NX_TCP_FLAGS = nxm::TCP_FLAGS, ONFOXM_ET_TCP_FLAGS = nxm::ONF_TCP_FLAGS,
        OXM_OF_TCP_FLAGS = key::TCP_FLAGS;
    "udp_src", TransportSrc, 0, 16, 2, Decimal, true, Udp, true;
        NXM_OF_UDP_SRC = nxm::UDP_SRC, OXM_OF_UDP_SRC = key::UDP_SRC;
    "udp_dst", TransportDst, 0, 16, 2, Decimal, true, Udp, true;
        NXM_OF_UDP_DST = nxm::UDP_DST, OXM_OF_UDP_DST = key::UDP_DST;
    "sctp_src", TransportSrc, 0, 16, 2, Decimal, true, Sctp, true; OXM_OF_SCTP_SRC = key::SCTP_SRC;
    "sctp_dst", TransportDst, 0, 16, 2, Decimal, true, Sctp, true; OXM_OF_SCTP_DST = key::SCTP_DST;
    "icmp_type", TransportSrc, 0, 8, 1, Decimal, false, Icmp, true;
        NXM_OF_ICMP_TYPE = nxm::ICMP_TYPE, OXM_OF_ICMPV4_TYPE = key::ICMPV4_TYPE;
    "icmp_code", TransportDst, 0, 8, 1, Decimal, false, Icmp, true;
        NXM_OF_ICMP_CODE = nxm::ICMP_CODE, OXM_OF_ICMPV4_CODE = key::ICMPV4_CODE;
    "icmpv6_type", TransportSrc, 0, 8, 1, Decimal, false, Icmpv6, true;
        NXM_NX_ICMPV6_TYPE = nxm::ICMPV6_TYPE, OXM_OF_ICMPV6_TYPE = key::ICMPV6_TYPE;
    "icmpv6_code", TransportDst, 0, 8, 1, Decimal, false, Icmpv6, true;
        NXM_NX_ICMPV6_CODE = nxm::ICMPV6_CODE, OXM_OF_ICMPV6_CODE = key::ICMPV6_CODE;
    "nd_reserved", NdReserved, 0, 32, 4, Decimal, false, Nd, true;
        ERICOXM_OF_ICMPV6_ND_RESERVED = nxm::ND_RESERVED;
    "nd_target", NdTarget, 0, 128, 16, Ipv6, true, Nd, true;
        NXM_NX_ND_TARGET = nxm::ND_TARGET, OXM_OF_IPV6_ND_TARGET = key::IPV6_ND_TARGET;
    "nd_options_type", NdOptionsType, 0, 8, 1, Decimal, false, Nd, true;
        ERICOXM_OF_ICMPV6_ND_OPTIONS_TYPE = nxm::ND_OPTIONS_TYPE;
    "nd_sll", ArpSha, 0, 48, 6, Mac, true, NdSolicit, true;
        NXM_NX_ND_SLL = nxm::ND_SLL, OXM_OF_IPV6_ND_SLL = key::IPV6_ND_SLL;
    "nd_tll", ArpTha, 0, 48, 6, Mac, true, NdAdvert, true;
        NXM_NX_ND_TLL = nxm::ND_TLL, OXM_OF_IPV6_ND_TLL = key::IPV6_ND_TLL;
    "arp_op", IpProto, 0, 16, 2, Decimal, false, Arp, true;
        NXM_OF_ARP_OP = nxm::ARP_OP, OXM_OF_ARP_OP = key::ARP_OP;
    "arp_spa", IpSrc, 0, 32, 4, Ipv4, true, Arp, true;
        NXM_OF_ARP_SPA = nxm::ARP_SPA, OXM_OF_ARP_SPA = key::ARP_SPA;
    "arp_tpa", IpDst, 0, 32, 4, Ipv4, true, Arp, true;
        NXM_OF_ARP_TPA = nxm::ARP_TPA, OXM_OF_ARP_TPA = key::ARP_TPA;
    "arp_sha", ArpSha, 0, 48, 6, Mac, true, Arp, true;
        NXM_NX_ARP_SHA = nxm::ARP_SHA, OXM_OF_ARP_SHA = key::ARP_SHA;
    "arp_tha", ArpTha, 0, 48, 6, Mac, true, Arp, true;
        NXM_NX_ARP_THA = nxm::ARP_THA, OXM_OF_ARP_THA = key::ARP_THA;
    "tun_id" | "tunnel_id", TunId, 0, 64, 8, Hex, true, Nothing, true;
        NXM_NX_TUN_ID = nxm::TUN_ID, OXM_OF_TUNNEL_ID = key::TUNNEL_ID;
    "tun_flags", TunFlags, 0, 1, 2, TunFlags, true, Nothing, true; NXM_NX_TUN_FLAGS = nxm::TUN_FLAGS;
    "tun_src", TunSrc, 0, 32, 4, Ipv4, true, Nothing, true; NXM_NX_TUN_IPV4_SRC = nxm::TUN_IPV4_SRC;
    "tun_dst", TunDst, 0, 32, 4, Ipv4, true, Nothing, true; NXM_NX_TUN_IPV4_DST = nxm::TUN_IPV4_DST;
    "tun_ipv6_src", TunIpv6Src, 0, 128, 16, Ipv6, true, Nothing, true; NXM_NX_TUN_IPV6_SRC = nxm::TUN_IPV6_SRC;
    "tun_ipv6_dst", TunIpv6Dst, 0, 128, 16, Ipv6, true, Nothing, true; NXM_NX_TUN_IPV6_DST = nxm::TUN_IPV6_DST;
    "tun_gbp_id", TunGbpId, 0, 16, 2, Decimal, true, Nothing, true; NXM_NX_TUN_GBP_ID = nxm::TUN_GBP_ID;
    "tun_gbp_flags", TunGbpFlags, 0, 8, 1, Hex, true, Nothing, true; NXM_NX_TUN_GBP_FLAGS = nxm::TUN_GBP_FLAGS;
    "tun_erspan_idx", ErspanIdx, 0, 20, 4, Hex, true, Nothing, true; NXOXM_ET_ERSPAN_IDX = nxm::ERSPAN_IDX;
    "tun_erspan_ver", ErspanVer, 0, 4, 1, Decimal, true, Nothing, true; NXOXM_ET_ERSPAN_VER = nxm::ERSPAN_VER;
    "tun_erspan_dir", ErspanDir, 0, 1, 1, Decimal, true, Nothing, true; NXOXM_ET_ERSPAN_DIR = nxm::ERSPAN_DIR;
    "tun_erspan_hwid", ErspanHwid, 0, 6, 1, Hex, true, Nothing, true; NXOXM_ET_ERSPAN_HWID = nxm::ERSPAN_HWID;
    "tun_gtpu_flags", GtpuFlags, 0, 8, 1, Hex, true, Nothing, false; NXOXM_ET_GTPU_FLAGS = nxm::GTPU_FLAGS;
    "tun_gtpu_msgtype", GtpuMsgtype, 0, 8, 1, Decimal, true, Nothing, false;
        NXOXM_ET_GTPU_MSGTYPE = nxm::GTPU_MSGTYPE;
    "nsh_flags", NshFlags, 0, 8, 1, Decimal, true, Nsh, true; NXOXM_NSH_FLAGS = nxm::NSH_FLAGS;
    "nsh_ttl", NshTtl, 0, 8, 1, Decimal, false, Nsh, true; NXOXM_NSH_TTL = nxm::NSH_TTL;
    "nsh_mdtype", NshMdtype, 0, 8, 1, Decimal, false, Nsh, false; NXOXM_NSH_MDTYPE = nxm::NSH_MDTYPE;
    "nsh_np", NshNp, 0, 8, 1, Decimal, false, Nsh, false; NXOXM_NSH_NP = nxm::NSH_NP;
    "nsh_spi" | "nsp", NshSpi, 0, 24, 4, Hex, false, Nsh, true; NXOXM_NSH_SPI = nxm::NSH_SPI;
    "nsh_si" | "nsi", NshSi, 0, 8, 1, Decimal, false, Nsh, true; NXOXM_NSH_SI = nxm::NSH_SI;
    "nsh_c1" | "nshc1", NshContext(0), 0, 32, 4, Hex, true, Nsh, true; NXOXM_NSH_C1 = nxm::NSH_C1;
    "nsh_c2" | "nshc2", NshContext(1), 0, 32, 4, Hex, true, Nsh, true; NXOXM_NSH_C2 = nxm::NSH_C2;
    "nsh_c3" | "nshc3", NshContext(2), 0, 32, 4, Hex, true, Nsh, true; NXOXM_NSH_C3 = nxm::NSH_C3;
    "nsh_c4" | "nshc4", NshContext(3), 0, 32, 4, Hex, true, Nsh, true; NXOXM_NSH_C4 = nxm::NSH_C4;
    "reg0", Registers(0), 96, 32, 4, Hex, true, Nothing, true; NXM_NX_REG0 = nxm::REG0;
    "reg1", Registers(0), 64, 32, 4, Hex, true, Nothing, true; NXM_NX_REG1 = nxm::REG1;
    "reg2", Registers(0), 32, 32, 4, Hex, true, Nothing, true; NXM_NX_REG2 = nxm::REG2;
    "reg3", Registers(0), 0, 32, 4, Hex, true, Nothing, true; NXM_NX_REG3 = nxm::REG3;
    "reg4", Registers(1), 96, 32, 4, Hex, true, Nothing, true; NXM_NX_REG4 = nxm::REG4;
    "reg5", Registers(1), 64, 32, 4, Hex, true, Nothing, true; NXM_NX_REG5 = nxm::REG5;
    "reg6", Registers(1), 32, 32, 4, Hex, true, Nothing, true; NXM_NX_REG6 = nxm::REG6;
    "reg7", Registers(1), 0, 32, 4, Hex, true, Nothing, true; NXM_NX_REG7 = nxm::REG7;
    "reg8", Registers(2), 96, 32, 4, Hex, true, Nothing, true; NXM_NX_REG8 = nxm::REG8;
    "reg9", Registers(2), 64, 32, 4, Hex, true, Nothing, true; NXM_NX_REG9 = nxm::REG9;
    "reg10", Registers(2), 32, 32, 4, Hex, true, Nothing, true; NXM_NX_REG10 = nxm::REG10;
    "reg11", Registers(2), 0, 32, 4, Hex, true, Nothing, true; NXM_NX_REG11 = nxm::REG11;
    "reg12", Registers(3), 96, 32, 4, Hex, true, Nothing, true; NXM_NX_REG12 = nxm::REG12;
    "reg13", Registers(3), 64, 32, 4, Hex, true, Nothing, true; NXM_NX_REG13 = nxm::REG13;
    "reg14", Registers(3), 32, 32, 4, Hex, true, Nothing, true; NXM_NX_REG14 = nxm::REG14;
    "reg15", Registers(3), 0, 32, 4, Hex, true, Nothing, true; NXM_NX_REG15 = nxm::REG15;
    "reg16", Registers(4), 96, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG16 = nxm::REG16;
    "reg17", Registers(4), 64, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG17 = nxm::REG17;
    "reg18", Registers(4), 32, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG18 = nxm::REG18;
    "reg19", Registers(4), 0, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG19 = nxm::REG19;
    "reg20", Registers(5), 96, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG20 = nxm::REG20;
    "reg21", Registers(5), 64, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG21 = nxm::REG21;
    "reg22", Registers(5), 32, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG22 = nxm::REG22;
    "reg23", Registers(5), 0, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG23 = nxm::REG23;
    "reg24", Registers(6), 96, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG24 = nxm::REG24;
    "reg25", Registers(6), 64, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG25 = nxm::REG25;
    "reg26", Registers(6), 32, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG26 = nxm::REG26;
    "reg27", Registers(6), 0, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG27 = nxm::REG27;
    "reg28", Registers(7), 96, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG28 = nxm::REG28;
    "reg29", Registers(7), 64, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG29 = nxm::REG29;
    "reg30", Registers(7), 32, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG30 = nxm::REG30;
    "reg31", Registers(7), 0, 32, 4, Hex, true, Nothing, true; NXOXM_ET_REG31 = nxm::REG31;
    "pkt_mark", PktMark, 0, 32, 4, Hex, true, Nothing, true; NXM_NX_PKT_MARK = nxm::PKT_MARK;
    "ct_state", CtState, 0, 32, 4, CtState, true, Nothing, false; NXM_NX_CT_STATE = nxm::CT_STATE;
    "ct_zone", CtZone, 0, 16, 2, Hex, false, Nothing, false; NXM_NX_CT_ZONE = nxm::CT_ZONE;
    "ct_mark", CtMark, 0, 32, 4, Hex, true, Nothing, true; NXM_NX_CT_MARK = nxm::CT_MARK;
    "ct_label", CtLabel, 0, 128, 16, Hex, true, Nothing, true; NXM_NX_CT_LABEL = nxm::CT_LABEL;
    "ct_nw_src", CtNwSrc, 0, 32, 4, Ipv4, true, Ct, false; NXM_NX_CT_NW_SRC = nxm::CT_NW_SRC;
    "ct_ipv6_src", CtIpv6Src, 0, 128, 16, Ipv6, true, Ct, false; NXM_NX_CT_IPV6_SRC = nxm::CT_IPV6_SRC;
    "ct_nw_dst", CtNwDst, 0, 32, 4, Ipv4, true, Ct, false; NXM_NX_CT_NW_DST = nxm::CT_NW_DST;
    "ct_ipv6_dst", CtIpv6Dst, 0, 128, 16, Ipv6, true, Ct, false; NXM_NX_CT_IPV6_DST = nxm::CT_IPV6_DST;
    "ct_nw_proto", CtNwProto, 0, 8, 1, Decimal, false, Ct, false; NXM_NX_CT_NW_PROTO = nxm::CT_NW_PROTO;
    "ct_tp_src", CtTpSrc, 0, 16, 2, Decimal, true, Ct, false; NXM_NX_CT_TP_SRC = nxm::CT_TP_SRC;
    "ct_tp_dst", CtTpDst, 0, 16, 2, Decimal, true, Ct, false; NXM_NX_CT_TP_DST = nxm::CT_TP_DST;
    "metadata", Metadata, 0, 64, 8, Hex, true, Nothing, true; OXM_OF_METADATA = key::METADATA;
    // Open vSwitch does not have these.
    "in_phy_port", InPhyPort, 0, 32, 4, Port, false, Nothing, false; OXM_OF_IN_PHY_PORT = key::IN_PHY_PORT;
    "pbb_isid", PbbIsid, 0, 24, 3, Hex, true, Pbb, true; OXM_OF_PBB_ISID = key::PBB_ISID;
    "pbb_uca", PbbUca, 0, 1, 1, Decimal, false, Pbb, true; OXM_OF_PBB_UCA = key::PBB_UCA;
    "ipv6_exthdr", Ipv6Exthdr, 0, 9, 2, Hex, true, Ipv6, false; OXM_OF_IPV6_EXTHDR = key::IPV6_EXTHDR;
}

fields! {
    /// Other views of the places that the fields above are in: actions may name them, a match does not hold
    /// them.
    VIEWS;
    "in_port", InPort, 0, 16, 2, ShortPort, false, Nothing, true; NXM_OF_IN_PORT = nxm::IN_PORT;
    "vlan_tci", VlanTci, 0, 16, 2, Hex, true, Ethernet, true; NXM_OF_VLAN_TCI = nxm::VLAN_TCI;
    "dl_vlan", VlanTci, 0, 12, 2, Decimal, false, Ethernet, true;;
    "dl_vlan_pcp", VlanTci, 13, 3, 1, Decimal, false, Ethernet, true;;
    "nw_tos", IpTos, 0, 8, 1, Decimal, false, Ip, true; NXM_OF_IP_TOS = nxm::IP_TOS;
    "tp_src", TransportSrc, 0, 16, 2, Decimal, true, Transport, true;;
    "tp_dst", TransportDst, 0, 16, 2, Decimal, true, Transport, true;;
    "xreg0", Registers(0), 64, 64, 8, Hex, true, Nothing, true; OXM_OF_PKT_REG0 = nxm::XREG0;
    "xreg1", Registers(0), 0, 64, 8, Hex, true, Nothing, true; OXM_OF_PKT_REG1 = nxm::XREG1;
    "xreg2", Registers(1), 64, 64, 8, Hex, true, Nothing, true; OXM_OF_PKT_REG2 = nxm::XREG2;
    "xreg3", Registers(1), 0, 64, 8, Hex, true, Nothing, true; OXM_OF_PKT_REG3 = nxm::XREG3;
    "xreg4", Registers(2), 64, 64, 8, Hex, true, Nothing, true; OXM_OF_PKT_REG4 = nxm::XREG4;
    "xreg5", Registers(2), 0, 64, 8, Hex, true, Nothing, true; OXM_OF_PKT_REG5 = nxm::XREG5;
    "xreg6", Registers(3), 64, 64, 8, Hex, true, Nothing, true; OXM_OF_PKT_REG6 = nxm::XREG6;
    "xreg7", Registers(3), 0, 64, 8, Hex, true, Nothing, true; OXM_OF_PKT_REG7 = nxm::XREG7;
    "xxreg0", Registers(0), 0, 128, 16, Hex, true, Nothing, true; NXM_NX_XXREG0 = nxm::XXREG0;
    "xxreg1", Registers(1), 0, 128, 16, Hex, true, Nothing, true; NXM_NX_XXREG1 = nxm::XXREG1;
    "xxreg2", Registers(2), 0, 128, 16, Hex, true, Nothing, true; NXM_NX_XXREG2 = nxm::XXREG2;
    "xxreg3", Registers(3), 0, 128, 16, Hex, true, Nothing, true; NXM_NX_XXREG3 = nxm::XXREG3;
    "xxreg4", Registers(4), 0, 128, 16, Hex, true, Nothing, true; NXOXM_ET_XXREG4 = nxm::XXREG4;
    "xxreg5", Registers(5), 0, 128, 16, Hex, true, Nothing, true; NXOXM_ET_XXREG5 = nxm::XXREG5;
    "xxreg6", Registers(6), 0, 128, 16, Hex, true, Nothing, true; NXOXM_ET_XXREG6 = nxm::XXREG6;
    "xxreg7", Registers(7), 0, 128, 16, Hex, true, Nothing, true; NXOXM_ET_XXREG7 = nxm::XXREG7;
}

macro_rules! tun_metadata {
    ($($index:literal)*) => {
        /// Options of tunnels, which stand in a match behind `tun_gbp_flags`.
        pub(super) static TUN_METADATA: [FieldInfo; 64] = [$(FieldInfo {
            names: &[concat!("tun_metadata", $index)],
            place: TunMetadata($index),
            shift: 0,
            bits: 992,
            bytes: 124,
            style: Style::Hex,
            maskable: true,
            needs: Needs::Nothing,
            writable: true,
            headers: &[(
                concat!("NXM_NX_TUN_METADATA", $index),
                FieldId { class: FieldId::NXM_1, number: 40 + $index, experimenter: 0 },
            )],
        }),*];
    };
}

tun_metadata! {
    0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31
    32 33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 63
}
