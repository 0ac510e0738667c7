//! The packets that one rule matches, in a form that grows with the sum of its lists and not with their product.

use crate::packet::ethernet::{ARP, IPV4, IPV6};
use crate::packet::ip::IGMP;
use crate::policy::cube::{Cube, LATER};
use openflow::ofctl::Ports;
use openflow::{FieldId, PortNo, key, nxm};

/// The packets of a rule.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub(crate) struct Selector {
    /// A packet matches if it is in one of these.
    pub(crate) variants: Vec<Variant>,
    /// The ports that a packet must come in by; empty for any.
    pub(crate) ports: Vec<PortName>,
    /// Whether ARP, neighbour discovery, IGMP and MLD are left out. Hosts need them whoever may start a conversation.
    pub(crate) spares_control: bool,
}

/// The packets of a rule that have one family and one protocol.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(crate) struct Variant {
    pub(crate) base: Cube,
    /// A packet must also be in one cube of each list. Each has at least two, and no two lists concern the same field.
    pub(crate) lists: Vec<Vec<Cube>>,
}

/// A port of a switch, as a rule names it.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(crate) enum PortName {
    Number(PortNo),
    Name(String),
}

/// The fields that a reply has exchanged.
pub(crate) const SIDES: [[FieldId; 2]; 6] = [
    [key::ETH_SRC.id(), key::ETH_DST.id()],
    [key::IPV4_SRC.id(), key::IPV4_DST.id()],
    [key::IPV6_SRC.id(), key::IPV6_DST.id()],
    [key::TCP_SRC.id(), key::TCP_DST.id()],
    [key::UDP_SRC.id(), key::UDP_DST.id()],
    [key::SCTP_SRC.id(), key::SCTP_DST.id()],
];

impl Selector {
    /// Returns about how many flows it takes.
    pub(super) fn size(&self) -> usize {
        let size =
            |it: &Variant| 1 + self.ports.len() + it.lists.iter().map(Vec::len).sum::<usize>();
        self.variants.iter().map(size).sum()
    }

    /// Returns whether a packet may match both.
    pub(crate) fn may_overlap(&self, other: &Self) -> bool {
        self.variants
            .iter()
            .any(|ours| other.variants.iter().any(|theirs| ours.may_overlap(theirs)))
    }

    /// Returns the numbers of its ports at a switch, or `None` if any port will do.
    pub(crate) fn ports_at(&self, names: &dyn Ports) -> Option<Vec<PortNo>> {
        let numbers = |port: &PortName| match port {
            PortName::Number(number) => vec![*number],
            PortName::Name(name) => names.numbers(name),
        };
        (!self.ports.is_empty()).then(|| self.ports.iter().flat_map(numbers).collect())
    }
}

impl PortName {
    pub(crate) fn number(&self, names: &dyn Ports) -> Option<PortNo> {
        match self {
            Self::Number(number) => Some(*number),
            Self::Name(name) => names.number(name),
        }
    }
}

impl Variant {
    /// Returns the packets that are in `base` and in one cube of each list, if there are any.
    pub(crate) fn new(mut base: Cube, lists: impl IntoIterator<Item = Vec<Cube>>) -> Option<Self> {
        let mut longer = Vec::new();
        for mut list in lists {
            list.retain(|cube| cube.overlaps(&base));
            list.sort_unstable();
            list.dedup();
            match &list[..] {
                [] => return None,
                [only] => base = base.and(only),
                _ if list.iter().any(|cube| base.clone().and(cube) == base) => {}
                _ => longer.push(list),
            }
        }
        Some(Self { base, lists: longer })
    }

    /// Returns the packets of one cube.
    pub(crate) fn of(base: Cube) -> Self {
        Self { base, lists: Vec::new() }
    }

    /// Returns whether a packet of `cube` is one of these.
    pub(crate) fn overlaps(&self, cube: &Cube) -> bool {
        let has = |list: &Vec<Cube>| list.iter().any(|one| one.overlaps(cube));
        self.base.overlaps(cube) && self.lists.iter().all(has)
    }

    /// Returns whether a packet may be in both.
    pub(crate) fn may_overlap(&self, other: &Self) -> bool {
        self.overlaps(&other.base) && other.overlaps(&self.base)
    }

    /// Returns one of its [`Self::cubes`] that overlaps `cube`.
    pub(crate) fn first_overlap(&self, cube: &Cube) -> Option<Cube> {
        let add =
            |all: Cube, list: &Vec<Cube>| Some(all.and(list.iter().find(|it| it.overlaps(cube))?));
        self.base.overlaps(cube).then(|| self.lists.iter().try_fold(self.base.clone(), add))?
    }

    /// Returns how many [`Self::cubes`] there are.
    pub(crate) fn count(&self) -> usize {
        self.lists.iter().map(Vec::len).fold(1, usize::saturating_mul)
    }

    /// Returns its packets as cubes: one for each choice from its lists.
    pub(crate) fn cubes(&self) -> impl Iterator<Item = Cube> {
        (0..self.count()).map(|mut choice| {
            self.lists.iter().fold(self.base.clone(), |cube, list| {
                let chosen = &list[choice % list.len()];
                choice /= list.len();
                cube.and(chosen)
            })
        })
    }

    /// Returns its base and the cubes of its lists.
    pub(crate) fn conditions(&self) -> impl Iterator<Item = &Cube> {
        self.lists.iter().flatten().chain([&self.base])
    }

    /// Returns the same with each of those changed.
    pub(crate) fn map(&self, change: impl Fn(&Cube) -> Cube) -> Self {
        Self {
            base: change(&self.base),
            lists: self.lists.iter().map(|it| it.iter().map(&change).collect()).collect(),
        }
    }

    /// Returns the Ethernet type of its packets, if they have one.
    pub(crate) fn ethertype(&self) -> Option<u16> {
        self.base.value(key::ETH_TYPE).map(|it| it as u16)
    }

    /// Returns the fields that it asks for and that later fragments lack. In IPv6 these do not show their protocol either.
    fn transport_fields(&self) -> Vec<FieldId> {
        let protocol = (self.ethertype() == Some(IPV6)).then_some(key::IP_PROTO.id());
        let cubes = || self.lists.iter().flat_map(|list| list.first()).chain([&self.base]);
        let is_asked = |id: &FieldId| cubes().any(|cube| cube.get(*id).is_some());
        let flags = [nxm::TCP_FLAGS.id(), nxm::ONF_TCP_FLAGS.id()];
        tables::TRANSPORT_FIELDS.into_iter().chain(flags).chain(protocol).filter(is_asked).collect()
    }

    /// Splits a variant that depends on transport headers: the packets that show them, and the later fragments that may belong to those.
    pub(crate) fn split_fragments(&self) -> Option<[Self; 2]> {
        let fields = self.transport_fields();
        if fields.is_empty() || self.base.get(nxm::IP_FRAG.id()).is_some() {
            return None;
        }
        let first = self.base.clone().with_masked(nxm::IP_FRAG, 0, LATER);
        let later = self.base.clone().without(&fields).later_fragments();
        let others = self.lists.iter().filter(|list| !list[0].has_any(&fields)).cloned().collect();
        Some([Self { base: first, lists: self.lists.clone() }, Self { base: later, lists: others }])
    }
}

/// Returns the packets that [`Selector::spares_control`] leaves out.
pub(crate) fn control_packets() -> impl Iterator<Item = Cube> {
    let icmpv6 = (130..=137).chain([143]).map(|kind| Cube::icmp(false, kind));
    [Cube::of_type(ARP), Cube::of_type(IPV4).with(key::IP_PROTO, IGMP)].into_iter().chain(icmpv6)
}
