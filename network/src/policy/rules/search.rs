//! Divides a set of packets by the rule that decides each.
//!
//! The result is exact, and the work can grow exponentially with the rules. A [`Search`] therefore has a budget.

use super::ParsedRule;
use super::selector::control_packets;
use crate::policy::cube::Cube;
use std::cell::Cell;
use std::ops::ControlFlow;

/// A search for packets, with what is left of its budget.
#[derive(Debug)]
pub(crate) struct Search {
    comparisons_left: Cell<u64>,
    control: Vec<Cube>,
}

/// Why a search has ended early.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Stop {
    /// These packets are what was searched for.
    Found(Cube),
    /// The budget is used up.
    Exhausted,
}

/// Takes some packets and the index of the rule that decides them, if one does.
pub(crate) type Visit<'a> = dyn FnMut(Cube, Option<usize>) -> ControlFlow<Stop> + 'a;

impl Search {
    /// Returns a search that compares packets with a rule this many times at most.
    pub(crate) fn new(comparisons: u64) -> Self {
        Self { comparisons_left: Cell::new(comparisons), control: control_packets().collect() }
    }

    /// Takes some comparisons from the budget.
    pub(crate) fn spend(&self, comparisons: u64) -> ControlFlow<Stop> {
        let left = self.comparisons_left.get().checked_sub(comparisons);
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

    /// Visits disjoint parts of `cube` that together are all of it. Only the rules that `applies` selects count.
    /// `may_overlap` rules out others by their index, which only saves time.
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
