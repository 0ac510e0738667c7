//! A list with its [numbers](Numbering), in the form that the pipeline compiles. It is computed once for all switches of a node.

use super::names::{self, Member};
use super::numbering::{Numbering, PLACES};
use super::selector::Variant;
use super::{ParsedList, ParsedRule, RuleList, Sets, Verdict, digest, parse};
use crate::policy::cube::Cube;
use ipnet::IpNet;
use openflow::{FieldId, Key, key, nxm};
use std::collections::{BTreeMap, BTreeSet};
use tables::layout::registers;

/// The rules of a list, each of which compiles without the others.
#[derive(Debug, Default)]
pub(crate) struct NumberedList {
    pub(crate) number: u64,
    pub(crate) rules: Vec<NumberedRule>,
    /// The index of each rule by its id.
    pub(crate) ids: BTreeMap<u32, usize>,
    /// Groups of rules by their indexes, each with a digest. An edit changes few of them.
    pub(crate) shards: Vec<(u64, Vec<usize>)>,
    /// For sources and for destinations, the bits of all sets that contain each member.
    pub(crate) members: [BTreeMap<IpNet, u32>; 2],
    /// The protocols and destination ports that stateful rules name.
    pub(crate) served: BTreeSet<Cube>,
}

#[derive(Debug, Hash)]
pub(crate) struct NumberedRule {
    /// It asks for a bit of [`SETS`] in place of the members of a set.
    pub(crate) rule: ParsedRule,
    pub(crate) priority: u16,
    /// Stands for its text, and names its counter.
    pub(crate) id: u32,
    pub(crate) logs: bool,
    /// Whether it or a later rule is stateful.
    pub(crate) concerns_replies: bool,
}

/// The registers with the sets that have a packet's source, and its destination.
pub(crate) const SETS: [Key<u32>; 2] = [registers::SETS, nxm::REG11];
/// The bit that every id has.
pub(crate) const IS_ID: u32 = 1 << 31;
const SHARDS: usize = 128;
const SERVER_PORTS: [FieldId; 3] = [key::TCP_DST.id(), key::UDP_DST.id(), key::SCTP_DST.id()];

impl NumberedList {
    pub(crate) fn new(
        list: &RuleList,
        parsed: &ParsedList,
        sets: &Sets,
        numbers: &Numbering,
    ) -> Self {
        let mut all = Self { number: numbers.list, ..Self::default() };
        let mut classes = classes(sets, numbers);
        let last_stateful =
            parsed.rules.iter().rposition(|it| it.verdict == Verdict::AllowStateful);
        let rules = list.with_default().zip(parsed.rules.iter().cloned()).zip(&numbers.places);
        for (index, ((written, mut rule), place)) in rules.enumerate() {
            for variant in &mut rule.selector.variants {
                all.classify(variant, &mut classes);
            }
            if rule.verdict == Verdict::AllowStateful {
                let served = rule.selector.variants.iter().filter_map(served_by);
                served.for_each(|variant| all.served.extend(variant.cubes()));
            }
            rule.mark = rule.mark.min(1);
            let mut id = digest(&written) as u32 | IS_ID;
            while *all.ids.entry(id).or_insert(index) != index {
                id = digest(&(id, place)) as u32 | IS_ID;
            }
            let (priority, concerns_replies) =
                (2 * (PLACES as u16 - place), Some(index) <= last_stateful);
            all.rules.push(NumberedRule {
                rule,
                priority,
                id,
                logs: written.logs(),
                concerns_replies,
            });
        }
        for members in &mut all.members {
            let around = |network: &IpNet| std::iter::successors(Some(*network), IpNet::supernet);
            let bits = |network| {
                around(network).filter_map(|it| members.get(&it)).fold(0, |all, it| all | it)
            };
            *members = members.keys().map(|network| (*network, bits(network))).collect();
        }
        all.shards = shards(&all.rules);
        all
    }

    /// Replaces each list that is a whole set by the set's bit.
    fn classify(&mut self, Variant { base, lists }: &mut Variant, classes: &mut Classes) {
        lists.retain(|list| {
            let Some((side, bit, networks)) = classes.get_mut(list) else { return true };
            *base = base.clone().with_masked(SETS[*side], *bit, *bit);
            networks.drain(..).for_each(|it| *self.members[*side].entry(it).or_default() |= *bit);
            false
        });
    }
}

impl NumberedRule {
    /// Returns whether it passes later fragments that a stateful rule after it may have to track.
    pub(crate) fn depends_on_later(&self) -> bool {
        self.concerns_replies && self.rule.verdict == Verdict::Allow
    }
}

/// Returns the protocol and the destination ports of some requests, if they have such ports.
pub(crate) fn served_by(requests: &Variant) -> Option<Variant> {
    requests.conditions().find(|it| it.has_any(&SERVER_PORTS))?;
    let fields = [&[key::ETH_TYPE.id(), key::IP_PROTO.id()][..], &SERVER_PORTS].concat();
    let Variant { base, lists } = requests.map(|it| it.clone().only(&fields));
    Variant::new(base, lists)
}

/// The list that a rule has for one family of a set, with its side, its bit, and the networks that are not entered yet.
type Classes = BTreeMap<Vec<Cube>, (usize, u32, Vec<IpNet>)>;

fn classes(sets: &Sets, numbers: &Numbering) -> Classes {
    let mut classes = Classes::new();
    for (bit, name) in numbers.sets.iter().enumerate() {
        let members = names::members(name, sets).unwrap_or_default();
        let networks = members
            .iter()
            .filter_map(|it| if let Member::Network(network) = it { Some(*network) } else { None });
        let families: (Vec<_>, Vec<_>) = networks.partition(|it| it.addr().is_ipv4());
        for (networks, side) in
            [&families.0, &families.1].into_iter().flat_map(|it| [(it, 0), (it, 1)])
        {
            let list = BTreeSet::from_iter(
                networks.iter().map(|it| parse::host(Member::Network(*it), side)),
            );
            classes.insert(Vec::from_iter(list), (side, 1 << bit, networks.clone()));
        }
    }
    classes
}

fn shards(rules: &[NumberedRule]) -> Vec<(u64, Vec<usize>)> {
    let (mut shards, mut stateful) = (vec![(0, Vec::new()); SHARDS], 0);
    for (index, rule) in rules.iter().enumerate().rev() {
        let own = digest(&(rule, rule.depends_on_later().then_some(stateful)));
        if rule.rule.verdict == Verdict::AllowStateful {
            stateful ^= own;
        }
        let (sum, indexes) = &mut shards[rule.id as usize % SHARDS];
        *sum ^= own;
        indexes.push(index);
    }
    shards
}
