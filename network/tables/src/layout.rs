//! Every cookie, table, priority, register, meter, group and zone that Baton takes at a switch.
//!
//! Switches keep these numbers across upgrades, so none may change. A test writes `docs/layout.md` from this file.
//! That page lists a number in its last table if the number's comment begins with "Reserved".

use openflow::{Key, MeterId, nxm};

/// The numbers from `first` to `last`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Span<T> {
    /// The lowest.
    pub first: T,
    /// The highest.
    pub last: T,
}

/// The bit of a register by which a service knows the packets that it has seen, in the notation of `ovs-ofctl`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Mark {
    /// The match of packets without it.
    pub unseen: &'static str,
    /// The action that sets it.
    pub set: &'static str,
}

/// Defines a module of constants for each kind of number, and lists them for the page.
macro_rules! layout {
    ($($(#[doc = $about:literal])+ $kind:ident { $(#[doc = $owner:literal] $name:ident: $type:ty = $value:expr;)+ })+) => {
        $($(#[doc = $about])+ pub mod $kind {
            use super::*;
            $(#[doc = $owner] pub const $name: $type = $value;)+
        })+

        #[cfg(test)]
        pub(crate) const KINDS: &[crate::tests::layout::Kind] =
            &[$((stringify!($kind), &[$($about),+], &[$((&$kind::$name, $owner)),+])),+];
    };
}

layout! {
    /// A flow's cookie tells who wrote it. Flows with other cookies are foreign, and Baton leaves them alone.
    cookies {
        /// Reactive forwarding, and the table-miss flow.
        FORWARDING: u64 = 0x6261_746f_6e00_0001;
        /// The flows that let discovery frames pass the overload meter.
        METER: u64 = 0x6261_746f_6e00_0002;
        /// What a switch notes by itself of frames that are inside a middlebox.
        LEARNT: u64 = 0x6261_746f_6e00_0003;
        /// Declared flows: those of users, services and connections, and rules as plain flows. The low bits are a hash of the name.
        DECLARED: Span<u64> = prefix(0xba01);
        /// The pipeline. Four bits name the stage, and the rest is a hash of the flow.
        PIPELINE: Span<u64> = prefix(0xba02);
        /// The cursor of `exactly-once`. The low bits are the position of the last answered packet-in.
        CURSOR: Span<u64> = prefix(0xba03);
        /// Applications. The low bits are a hash of the application's name, in whose last 24 the flow's own cookie is mixed.
        APPLICATIONS: Span<u64> = prefix(0xba04);
    }

    /// Every packet begins in table 0. Declared flows may use any table.
    tables {
        /// Free for applications. Baton accepts their flows up to table 199.
        APPLICATIONS: Span<u8> = span(0, 189);
        /// Reserved for old flows of the service `addresses`.
        ADDRESSES: u8 = 190;
        /// Reserved for old flows of the service `chains`.
        CHAINS: Span<u8> = span(191, 194);
        /// Reserved for old flows of the service `multicast`.
        MULTICAST: Span<u8> = span(195, 199);
        /// The inner steps of the pipeline. A step whose table a declared flow uses takes a free one from 213 down.
        STEPS: Span<u8> = span(215, 238);
        /// The pipeline. A stage whose table a declared flow uses takes a free one from 214 down.
        PIPELINE: Span<u8> = span(239, 253);
    }

    /// These are the priorities of table 0; the highest decides first. Applications may use 1 to 39,999, and declared flows any.
    /// If `openflow.table` names another table, the first three rows are in that table.
    priorities {
        /// The table-miss flow, or the entry of switched forwarding. A declared flow in this place replaces both.
        MISS: u16 = 0;
        /// The flows that let discovery frames pass the overload meter.
        METER: u16 = 1;
        /// Reactive forwarding.
        FORWARDING: u16 = 10;
        /// Connections.
        CONNECTIONS: u16 = 20;
        /// Reserved for old flows of the service `schedules`.
        SCHEDULES: u16 = 35_000;
        /// Reserved for old flows of the service `multicast`.
        MULTICAST: Span<u16> = span(36_000, 36_004);
        /// Reserved for old flows of the service `chains`, for frames that enter a chain.
        CHAINS: Span<u16> = span(37_000, 37_001);
        /// Reserved for old flows of the service `moves`.
        MOVES: Span<u16> = span(38_000, 38_001);
        /// Reserved for old flows of the service `addresses`.
        ADDRESSES: Span<u16> = span(39_000, 39_004);
        /// Reserved for old flows of the service `chains`, for frames on their way through a chain.
        IN_CHAINS: Span<u16> = span(39_500, 39_503);
        /// The flow that leads to the services.
        SERVICES: u16 = 39_504;
        /// Access rules. With the pipeline, one flow of the highest priority leads to them.
        RULES: Span<u16> = span(40_000, 59_999);
        /// Discovery frames, echoes on links, ports of bonds and middleboxes, replies that another switch relays, and packets after `continue`.
        FIRST: Span<u16> = span(65_520, 65_527);
    }

    /// Only Open vSwitch has registers. `reg0` to `reg8` are free.
    registers {
        /// Reserved for old flows of the service `multicast`: the next hop.
        NEXT_HOP: &str = "reg9";
        /// Services with flows of their own: the frame's VLAN.
        VLAN: &str = "reg10";
        /// The service `chains`: the active list of classes.
        CLASSES: &str = "reg11";
        /// Reserved for old flows of the service `addresses`: it has not seen the packet.
        ADDRESSES: Mark = Mark { unseen: "reg12=0/1", set: "load:1->NXM_NX_REG12[0]" };
        /// Reserved for old flows of the service `chains`: it has not seen the packet.
        CHAINS: Mark = Mark { unseen: "reg12=0/2", set: "load:1->NXM_NX_REG12[1]" };
        /// Reserved for old flows of the service `moves`: it has not seen the packet.
        MOVES: Mark = Mark { unseen: "reg12=0/4", set: "load:1->NXM_NX_REG12[2]" };
        /// Reserved for old flows of the service `multicast`: it has not seen the packet.
        MULTICAST: Mark = Mark { unseen: "reg12=0/8", set: "load:1->NXM_NX_REG12[3]" };
        /// Access rules: the sets that have a packet's source, and in `reg11` those that have its destination.
        SETS: Key<u32> = nxm::REG9;
        /// The pipeline: flags of the services, from bit 4 on.
        FLAGS: Key<u32> = nxm::REG12;
        /// The pipeline: a connection's zone, a port, or a set of ports.
        ARGUMENT: Key<u32> = nxm::REG13;
        /// The pipeline: the active list of rules.
        LIST: Key<u32> = nxm::REG14;
        /// The pipeline: the VLAN in bits 0 to 11, whether that is not 0 in bit 12, and flags above.
        STATE: Key<u32> = nxm::REG15;
    }

    /// The pipeline writes the datapath id of the receiver's switch into `metadata`. Services mark their packet-ins with these values.
    metadata {
        /// The service `addresses`: the answer to a health check.
        ADDRESSES: u64 = 0xba5e_0001 << 32;
        /// The service `moves`: a held frame. The low bits are the number of the host move.
        MOVES: Span<u64> = span(0xba5e_0002 << 32, (0xba5e_0003 << 32) - 1);
        /// The service `chains`: ARP and neighbour discovery from a middlebox.
        CHAINS: u64 = 0xba5e_0003 << 32;
    }

    /// Groups have no cookie. Baton leaves a group alone that it has not installed.
    groups {
        /// Reserved for old groups of the service `addresses`.
        ADDRESSES: Span<u32> = span(0xa000_0000, 0xa7ff_ffff);
        /// Protected connections.
        CONNECTIONS: Span<u32> = span(0xb000_0000, 0xb7ff_ffff);
    }

    /// Meters have no cookie either. A declared meter with one of these numbers is not installed.
    meters {
        /// The overload meter, on the table-miss flow.
        OVERLOAD: MeterId = MeterId(0xba70);
        /// The pipeline: what it sends to the controller.
        COPIES: MeterId = MeterId(0xba71);
        /// The pipeline: floods.
        FLOODS: MeterId = MeterId(0xba72);
        /// The packets that rules log, once the numbers below have run out.
        LOGS: MeterId = MeterId(0xba73);
        /// Rules with a rate or a log.
        RATES: Span<u32> = span(0xba80, 0xbe7f);
    }

    /// All bridges of one machine share the zones of connection tracking.
    zones {
        /// The service `addresses`: one for each switch.
        ADDRESSES: Span<u16> = span(1, 4_093);
        /// Stateful rules: the low 12 bits are the VLAN, and the high four depend on the switch.
        VLANS: Span<u16> = span(0x1000, 0xdfff);
        /// Stateful rules: one for each switch, which all VLANs with a gateway share.
        ROUTED: Span<u16> = span(0xe000, 0xeffc);
        /// Stateful rules: one for each switch, for frames without a VLAN.
        UNTAGGED: Span<u16> = span(0xf000, 0xfffc);
    }
}

/// How the names of the declared flows begin that hold the rules of a switch without the pipeline.
pub const RULE_FLOWS: &str = "rule/";

impl Span<u16> {
    /// Returns the number of this span that stands for `value`. Values that differ by its length share one.
    pub const fn pick(self, value: u64) -> u16 {
        self.first + (value % (self.last - self.first + 1) as u64) as u16
    }
}

impl Span<u64> {
    /// Returns whether `value` lies in it.
    #[inline]
    pub const fn contains(self, value: u64) -> bool {
        self.first <= value && value <= self.last
    }
}

const fn span<T>(first: T, last: T) -> Span<T> {
    Span { first, last }
}

/// Returns the cookies that begin with these 16 bits.
const fn prefix(high: u64) -> Span<u64> {
    span(high << 48, high << 48 | u64::MAX >> 16)
}
