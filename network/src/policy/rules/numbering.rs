//! The numbers that a list of rules has at its switches. An edit keeps most of them, and so changes few flows.

use super::{RuleList, Sets, digest, parse};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

/// The numbers of one list. The node that proposes a change chooses them, and the log keeps them.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Numbering {
    /// Stands for the list. It changes only with a large edit, which is installed beside the old list.
    pub(super) list: u64,
    /// The place of each rule, rising. The gaps leave room for further rules.
    pub(super) places: Vec<u16>,
    /// The set that each bit of a register stands for; empty for a free bit.
    pub(super) sets: Vec<String>,
}

/// Each place takes two priorities.
pub(super) const PLACES: usize = 30_000;
/// The bits of a register. Rules that name further sets have flows for each member.
const MAX_SETS: usize = 32;
/// Rules that come or go in an edit in place. A switch does nothing else while it commits one.
const MAX_EDITED: usize = 500;

impl Numbering {
    /// Returns the numbers of a list that follows `former`.
    pub(crate) fn of(list: &RuleList, sets: &Sets, former: Option<(&RuleList, &Self)>) -> Self {
        let count = list.with_default().count();
        if let Some((before, numbers)) = former {
            let kept = numbers.kept_places(before, list);
            let places = fill(kept.clone());
            let same =
                places.iter().zip(kept).filter(|(place, kept)| Some(**place) == *kept).count();
            if count + numbers.places.len() - 2 * same <= MAX_EDITED {
                return Self {
                    list: numbers.list,
                    places,
                    sets: choose_sets(list, sets, &numbers.sets),
                };
            }
        }
        let number = digest(&(list, former.map(|(_, numbers)| numbers.list)));
        Self { list: number, places: fill(vec![None; count]), sets: choose_sets(list, sets, &[]) }
    }

    /// Returns whether it has a place for each rule of a list.
    pub(crate) fn fits(&self, list: &RuleList) -> bool {
        self.places.len() == list.rules.len() + usize::from(list.denies_by_default)
            && self.places.is_sorted_by(|one, next| one < next)
            && self.places.last().is_none_or(|last| usize::from(*last) < PLACES)
            && self.sets.len() <= MAX_SETS
    }

    /// Returns the former place of each rule, for as many as have kept their order.
    fn kept_places(&self, before: &RuleList, list: &RuleList) -> Vec<Option<u16>> {
        let mut former = BTreeMap::<_, VecDeque<_>>::new();
        for (rule, place) in before.with_default().zip(&self.places) {
            former.entry(digest(&rule)).or_default().push_back(*place);
        }
        let found = Vec::from_iter(
            list.with_default().map(|rule| former.get_mut(&digest(&rule))?.pop_front()),
        );
        // The longest rising subsequence: `ends` has the best last index for each length.
        let (mut ends, mut previous) = (Vec::<usize>::new(), vec![None; found.len()]);
        for index in (0..found.len()).filter(|index| found[*index].is_some()) {
            let length = ends.partition_point(|end| found[*end] < found[index]);
            previous[index] = ends[..length].last().copied();
            ends.splice(length..ends.len().min(length + 1), [index]);
        }
        let mut kept = vec![None; found.len()];
        for index in std::iter::successors(ends.last().copied(), |index| previous[*index]) {
            kept[index] = found[index];
        }
        kept
    }
}

/// Spreads the rules without a place over their gaps. Where a gap is too small, the rules around it move too.
fn fill(mut places: Vec<Option<u16>>) -> Vec<u16> {
    for index in 0..places.len() {
        if places[index].is_some() {
            continue;
        }
        let (mut first, mut end) = (index, index);
        let (low, room) = loop {
            let is_widened = first < end;
            end += places[end..].iter().take_while(|place| place.is_none()).count();
            let low = places[..first].last().copied().flatten().map_or(0, |it| usize::from(it) + 1);
            let room = places.get(end).copied().flatten().map_or(PLACES, usize::from) - low;
            let count = end - first;
            if room >= count + usize::from(is_widened) * count / 3 || count == places.len() {
                break (low, room);
            }
            (first, end) = (first.saturating_sub(count), places.len().min(end + count));
        };
        for (step, place) in places[first..end].iter_mut().enumerate() {
            *place = Some((low + (2 * step + 1) * room / (2 * (end - first))) as u16);
        }
    }
    places.into_iter().flatten().collect()
}

/// Gives the free bits to the sets that would take the most flows. A set keeps its bit while a rule names it.
fn choose_sets(list: &RuleList, sets: &Sets, former: &[String]) -> Vec<String> {
    let mut flows = BTreeMap::<&String, usize>::new();
    for (key, values) in list.rules.iter().flat_map(|rule| parse::items(&rule.text)) {
        if let ("from" | "to", [name]) = (&*key, &values[..])
            && let Some((name, members)) = sets.get_key_value(&name.to_ascii_lowercase())
        {
            *flows.entry(name).or_default() += members.len();
        }
    }
    let mut bits = Vec::from_iter(former.iter().map(|name| flows.remove(name).map(|_| name)));
    let mut new = Vec::from_iter(flows);
    new.sort_by_key(|(_, flows)| Reverse(*flows));
    bits.resize(MAX_SETS.min(bits.len() + new.len()), None);
    for (bit, (name, _)) in bits.iter_mut().filter(|bit| bit.is_none()).zip(new) {
        *bit = Some(name);
    }
    bits.into_iter().map(|name| name.cloned().unwrap_or_default()).collect()
}

#[cfg(test)]
mod tests {
    use super::super::{MAX_RULES, Rule, Verdict};
    use super::*;
    use proptest::prelude::*;

    fn list(ports: impl IntoIterator<Item = usize>) -> RuleList {
        let rule = |port| Rule { verdict: Verdict::Allow, text: format!("tcp={port}") };
        RuleList { rules: ports.into_iter().map(rule).collect(), denies_by_default: true }
    }

    fn follow(before: &RuleList, numbers: &Numbering, list: &RuleList) -> Numbering {
        let next = Numbering::of(list, &Sets::new(), Some((before, numbers)));
        assert!(next.fits(list));
        next
    }

    #[test]
    fn insertions_at_the_top_move_few_rules() {
        let mut rules = list(100..3_000);
        let (mut numbers, mut moved) = (Numbering::of(&rules, &Sets::new(), None), 0);
        for first in (70..100).rev() {
            let longer = list(first..3_000);
            let next = follow(&rules, &numbers, &longer);
            assert_eq!(next.list, numbers.list);
            moved += next.places[1..].iter().zip(&numbers.places).filter(|(a, b)| a != b).count();
            (rules, numbers) = (longer, next);
        }
        assert!(moved < 30 * 10, "{moved}");
    }

    #[test]
    fn a_rule_that_moves_to_the_top_moves_no_other_and_a_large_edit_is_a_new_list() {
        let before = list(0..1_000);
        let numbers = Numbering::of(&before, &Sets::new(), None);
        let next = follow(&before, &numbers, &list([999].into_iter().chain(0..999)));
        assert_eq!((next.list, &next.places[1..1_000]), (numbers.list, &numbers.places[..999]));
        assert_ne!(follow(&before, &numbers, &list(0..MAX_RULES)).list, numbers.list);
    }

    proptest! {
        #[test]
        fn every_edit_of_a_crowded_list_keeps_the_order(
            before in prop::collection::vec(0..30_usize, 0..40),
            after in prop::collection::vec(0..40_usize, 0..60),
            first in prop::sample::select(&[0, 500, PLACES as u16 - 41][..]),
        ) {
            let places = (first..).take(before.len() + 1).collect();
            follow(&list(before), &Numbering { places, ..Numbering::default() }, &list(after));
        }
    }
}
