//! Finds the smallest set of rules that cannot all hold.

use super::Options;
use super::exact::{Answer, solve};
use crate::{Placement, Rule};
use openflow::Dpid;
use std::collections::BTreeSet;

/// Sets of rules that are tried for a smaller conflict than the first one.
const MAX_TRIES: usize = 500;
/// Largest conflict that is looked for in a change that is too large to be solved as a whole.
const MAX_BLIND: usize = 3;

/// Returns the smallest set of rules that these switches cannot keep, if the solver can prove any.
///
/// None of its rules can be left out. No other set is smaller either, unless there are more than [`MAX_TRIES`] to look at.
pub(super) fn smallest(
    others: &Placement<'_>,
    options: &Options,
    rules: &[&Rule],
) -> Option<Vec<Rule>> {
    let mut search = Search { others, options, tries: 0 };
    let first = search.is_impossible(rules).then(|| search.reduce(rules));
    let below = first.as_ref().map_or(MAX_BLIND + 1, Vec::len);
    let smaller = (1..below).find_map(|size| search.among(rules, size, &mut Vec::new()));
    smaller.or(first).map(|rules| rules.into_iter().cloned().collect())
}

struct Search<'a> {
    others: &'a Placement<'a>,
    options: &'a Options,
    tries: usize,
}

impl Search<'_> {
    /// Leaves out each rule without which the others still cannot hold.
    fn reduce<'r>(&self, rules: &[&'r Rule]) -> Vec<&'r Rule> {
        let mut needed = rules.to_vec();
        for rule in rules {
            let fewer: Vec<&Rule> = needed.iter().copied().filter(|it| it != rule).collect();
            if self.is_impossible(&fewer) {
                needed = fewer;
            }
        }
        needed
    }

    /// Returns an impossible set of `size` more rules beside the `chosen`.
    fn among<'r>(
        &mut self,
        rules: &[&'r Rule],
        size: usize,
        chosen: &mut Vec<&'r Rule>,
    ) -> Option<Vec<&'r Rule>> {
        if size == 0 {
            self.tries += 1;
            return self.is_impossible(chosen).then(|| chosen.clone());
        }
        for (index, rule) in rules.iter().enumerate() {
            if self.tries >= MAX_TRIES {
                return None;
            }
            chosen.push(rule);
            let found = self.among(&rules[index + 1..], size - 1, chosen);
            chosen.pop();
            if found.is_some() {
                return found;
            }
        }
        None
    }

    /// Returns whether these rules alone have no solution. Switches that none of them names could be anywhere.
    fn is_impossible(&self, rules: &[&Rule]) -> bool {
        let named: BTreeSet<Dpid> =
            rules.iter().flat_map(|rule| rule.switches(&self.others.input)).collect();
        let mut options = self.options.clone();
        options.retain(|dpid, _| named.contains(dpid));
        solve(self.others, &options, rules) == Answer::Impossible
    }
}
