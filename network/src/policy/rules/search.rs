//! Divides a set of packets by the rule that decides each.
//!
//! The result is exact, and the work can grow exponentially with the rules. A [`Search`] therefore has a budget.

use super::ParsedRule;
use super::selector::control_packets;
use crate::policy::cube::Cube;
use std::cell::Cell;
use std::ops::ControlFlow;
use std::sync::Weak;

/// A search for packets, with what is left of its budget.
#[derive(Debug)]
pub(crate) struct Search {
    budget: u64,
    comparisons_left: Cell<u64>,
    /// If there is one, the search ends with it.
    caller: Option<Weak<()>>,
    control: Vec<Cube>,
}

/// Why a search has ended early.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Stop {
    /// These packets are what was searched for.
    Found(Cube),
    /// The budget is used up, or the caller has left.
    Exhausted,
}

/// Takes some packets and the index of the rule that decides them, if one does.
pub(crate) type Visit<'a> = dyn FnMut(Cube, Option<usize>) -> ControlFlow<Stop> + 'a;

impl Search {
    /// Returns a search that compares packets with a rule this many times at most.
    pub(crate) fn new(comparisons: u64) -> Self {
        let (comparisons_left, control) = (Cell::new(comparisons), control_packets().collect());
        Self { budget: comparisons, comparisons_left, caller: None, control }
    }

    /// Makes it end when nothing holds `caller` any more.
    pub(crate) fn end_with(&mut self, caller: Weak<()>) {
        self.caller = Some(caller);
    }

    /// Restores its budget, for the next question.
    pub(crate) fn renew(&self) {
        self.comparisons_left.set(self.budget);
    }

    /// Returns the comparisons since then.
    #[cfg(test)]
    pub(crate) fn spent(&self) -> u64 {
        self.budget - self.comparisons_left.get()
    }

    /// Takes some comparisons from the budget.
    pub(crate) fn spend(&self, comparisons: u64) -> ControlFlow<Stop> {
        let is_wanted = self.caller.as_ref().is_none_or(|caller| caller.strong_count() > 0);
        let left = self.comparisons_left.get().checked_sub(comparisons).filter(|_| is_wanted);
        self.comparisons_left.set(left.unwrap_or(0));
        left.map_or(ControlFlow::Break(Stop::Exhausted), |_| ControlFlow::Continue(()))
    }

    /// Splits packets into those that are not control packets, and those that are.
    pub(crate) fn by_control(&self, cube: Cube) -> [Vec<Cube>; 2] {
        let (mut others, mut control) = (vec![cube], Vec::new());
        for kind in &self.control {
            control.extend(others.iter().filter_map(|cube| cube.intersect(kind)));
            let rest = |cube: Cube| if cube.overlaps(kind) { cube.minus(kind) } else { vec![cube] };
            others = others.into_iter().flat_map(rest).collect();
        }
        [others, control]
    }

    /// Visits disjoint parts of `cube` that together are all of it. Only the rules count that `may_overlap` selects by their index,
    /// and `applies` too.
    pub(crate) fn divide(
        &self,
        cube: Cube,
        rules: &[ParsedRule],
        (may_overlap, applies): (impl Fn(usize) -> bool, &dyn Fn(&ParsedRule) -> bool),
        visit: &mut Visit<'_>,
    ) -> ControlFlow<Stop> {
        self.spend(rules.len() as u64 + 1)?;
        let matters = |(index, rule): &(usize, &ParsedRule)| {
            may_overlap(*index)
                && rule.selector.variants.iter().any(|it| it.overlaps(&cube))
                && applies(rule)
        };
        let rules: Vec<(usize, &ParsedRule)> = rules.iter().enumerate().filter(matters).collect();
        let spares = rules.iter().any(|(_, rule)| rule.selector.spares_control);
        let [others, control] = if spares { self.by_control(cube) } else { [vec![cube], vec![]] };
        let control = control.into_iter().map(|cube| (cube, 0, true));
        let mut open: Vec<_> =
            control.chain(others.into_iter().map(|cube| (cube, 0, false))).collect();
        while let Some((cube, first, is_control)) = open.pop() {
            let overlap = |(place, (index, rule)): (usize, &(usize, &ParsedRule))| {
                let mut variants = rule.selector.variants.iter();
                let is_spared = is_control && rule.selector.spares_control;
                let part =
                    variants.find_map(|it| it.first_overlap(&cube)).filter(|_| !is_spared)?;
                Some((place, *index, part))
            };
            let found = rules.iter().enumerate().skip(first).find_map(overlap);
            let compared = found.as_ref().map_or(rules.len(), |(place, ..)| *place) - first;
            self.spend(compared as u64 + SPLIT_COST)?;
            let Some((place, index, part)) = found else {
                visit(cube, None)?;
                continue;
            };
            open.extend(cube.minus(&part).into_iter().map(|rest| (rest, place, is_control)));
            visit(cube.and(&part), Some(index))?;
        }
        ControlFlow::Continue(())
    }
}

/// Splitting a cube takes as long as this many comparisons.
const SPLIT_COST: u64 = 20;
