//! Where nodes stand: the controller placement problem (Heller et al., HotSDN 2012).
//!
//! A greedy choice is improved by swaps. Where the choices are few, all are then tried that could be better.

use serde::Deserialize;
use std::time::Duration;

/// Which delay from the switches to their nearest nodes is to be least.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Placement {
    /// The mean.
    #[default]
    KMedian,
    /// The longest, and then the mean.
    #[serde(alias = "k-centre")]
    KCenter,
}

/// The delay of each switch, in microseconds.
type Delays = Vec<u64>;

struct Search {
    goal: Placement,
    /// The delays to each site that is free.
    sites: Vec<Delays>,
    /// The delays to the nearest of the nodes that have a place.
    fixed: Delays,
}

/// Choices times switches, up to which the search is exact: five nodes for 60 switches, or three for 200.
const MAX_WORK: f64 = 4e8;
/// Longer than any delay, and small enough to add up.
const FAR: u64 = 1 << 40;

impl Placement {
    /// Returns the sites of `count` nodes besides those `taken`, and whether no others are better.
    pub(super) fn choose(
        self,
        paths: &[Vec<Duration>],
        taken: &[usize],
        count: usize,
    ) -> (Vec<usize>, bool) {
        let free = Vec::from_iter((0..paths.len()).filter(|at| !taken.contains(at)));
        if count == 0 || count >= free.len() {
            return (free.into_iter().chain((0..paths.len()).cycle()).take(count).collect(), true);
        }
        let delays = |at: &usize| {
            Delays::from_iter(paths[*at].iter().map(|it| it.as_micros().min(FAR.into()) as u64))
        };
        let fixed = taken.iter().fold(vec![FAR; paths.len()], |all, at| nearer(&all, &delays(at)));
        let search = Search { goal: self, sites: free.iter().map(delays).collect(), fixed };
        let choices: f64 = (0..count).map(|n| (free.len() - n) as f64 / (n + 1) as f64).product();
        let (mut best, is_exact) =
            (search.by_swaps(count), choices * paths.len() as f64 <= MAX_WORK);
        if is_exact {
            best = search.exactly(best);
        }
        (best.into_iter().map(|at| free[at]).collect(), is_exact)
    }
}

impl Search {
    fn by_swaps(&self, count: usize) -> Vec<usize> {
        let mut chosen = Vec::new();
        (0..count).for_each(|_| chosen.push(self.best_beside(&chosen)));
        loop {
            let before = self.cost_of(&chosen);
            for place in 0..count {
                chosen.remove(place);
                chosen.insert(place, self.best_beside(&chosen));
            }
            if self.cost_of(&chosen) >= before {
                return chosen;
            }
        }
    }

    fn best_beside(&self, chosen: &[usize]) -> usize {
        let (delays, free) =
            (self.delays(chosen), (0..self.sites.len()).filter(|at| !chosen.contains(at)));
        free.min_by_key(|at| self.cost(&delays, &self.sites[*at])).unwrap_or_default()
    }

    /// Returns the best choice, by branch and bound. The bound is a node at every site that is still to come.
    fn exactly(&self, mut best: Vec<usize>) -> Vec<usize> {
        let mut later = self.sites.clone();
        (1..later.len()).rev().for_each(|at| later[at - 1] = nearer(&later[at - 1], &later[at]));
        let (mut least, mut open) =
            (self.cost_of(&best), vec![(Vec::<usize>::new(), self.fixed.clone())]);
        while let Some((chosen, delays)) = open.pop() {
            let (first, missing) =
                (chosen.last().map_or(0, |at| at + 1), best.len() - chosen.len());
            if self.cost(&delays, &later[first]) >= least {
                continue;
            }
            for (at, site) in
                self.sites[..=self.sites.len() - missing].iter().enumerate().skip(first)
            {
                let extended = || [&chosen[..], &[at]].concat();
                if missing > 1 {
                    open.push((extended(), nearer(&delays, site)));
                } else if self.cost(&delays, site) < least {
                    (least, best) = (self.cost(&delays, site), extended());
                }
            }
        }
        best
    }

    fn delays(&self, chosen: &[usize]) -> Delays {
        chosen.iter().fold(self.fixed.clone(), |all, at| nearer(&all, &self.sites[*at]))
    }

    fn cost_of(&self, chosen: &[usize]) -> (u64, u64) {
        self.cost(&self.delays(chosen), &self.fixed)
    }

    /// Returns the cost if each switch takes the shorter of its two delays.
    fn cost(&self, one: &[u64], other: &[u64]) -> (u64, u64) {
        let delays = one.iter().zip(other).map(|(one, other)| *one.min(other));
        let (longest, sum) = delays.fold((0, 0), |(longest, sum), it| (it.max(longest), sum + it));
        if self.goal == Placement::KMedian { (sum, longest) } else { (longest, sum) }
    }
}

fn nearer(one: &[u64], other: &[u64]) -> Delays {
    one.iter().zip(other).map(|(one, other)| *one.min(other)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn paths(points: &[[u64; 2]]) -> Vec<Vec<Duration>> {
        let row = |[x, y]: &[u64; 2]| {
            points
                .iter()
                .map(|to| Duration::from_micros(x.abs_diff(to[0]) + y.abs_diff(to[1])))
                .collect()
        };
        points.iter().map(row).collect()
    }

    #[test]
    fn a_large_search_says_that_it_is_not_exact() {
        let (sites, is_exact) =
            Placement::KMedian.choose(&paths(&Vec::from_iter((0..100).map(|x| [x, 0]))), &[], 8);
        assert_eq!((sites.len(), is_exact), (8, false));
    }

    proptest! {
        #[test]
        fn no_other_choice_is_better(points in prop::array::uniform9([0..100_u64, 0..100]), count in 1..5_u32, taken in 0..2_usize) {
            let (paths, taken) = (paths(&points), Vec::from_iter(0..taken));
            for goal in [Placement::KMedian, Placement::KCenter] {
                let cost = |sites: Vec<usize>| {
                    let delays = paths.iter().filter_map(|row| sites.iter().chain(&taken).map(|at| row[*at]).min());
                    if goal == Placement::KMedian { delays.sum() } else { delays.max().unwrap() }
                };
                let all = (0..512_u32).filter(|set| set.count_ones() == count).map(|set| (0..9).filter(|at| set >> at & 1 == 1).collect());
                let (sites, is_exact) = goal.choose(&paths, &taken, count as usize);
                prop_assert_eq!((Some(cost(sites)), is_exact), (all.map(cost).min(), true));
            }
        }
    }
}
