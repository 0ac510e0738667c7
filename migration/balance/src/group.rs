//! Sets of switches that move as one operation, in an order in which neighbours follow each other.
//!
//! While a set moves, links between switches that have moved and others join two nodes: a path over them needs both. A good order
//! keeps these links few at every moment. Qanat moves neighbours together for the same reason.

use openflow::Dpid;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Links between switches, each once or in both directions.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Links(BTreeMap<Dpid, BTreeSet<Dpid>>);

impl FromIterator<(Dpid, Dpid)> for Links {
    fn from_iter<I: IntoIterator<Item = (Dpid, Dpid)>>(links: I) -> Self {
        let mut all = Self::default();
        for (one, other) in links.into_iter().filter(|(one, other)| one != other) {
            all.0.entry(one).or_default().insert(other);
            all.0.entry(other).or_default().insert(one);
        }
        all
    }
}

impl Links {
    /// Returns a set in the order in which it should move: from the outermost switches inwards, one branch after the other.
    ///
    /// In a tree, each switch follows all that hang on it, the largest branch first. A finished branch has one link to the rest. In
    /// a binary tree of *n* switches, about log₂ *n* branches are finished and still linked to the rest at the same time.
    pub fn order(&self, set: &BTreeSet<Dpid>) -> Vec<Dpid> {
        let mut rest = set.clone();
        let mut order = Vec::with_capacity(set.len());
        while let Some(&first) = rest.first() {
            // The last switch found is at an edge, so that a chain moves from one end to the other.
            let edge = Tree::new(self, first, set).found.last().map_or(first, |last| last.0);
            let tree = Tree::new(self, edge, set);
            for dpid in &tree.known {
                rest.remove(dpid);
            }
            order.extend(tree.leaves_first());
        }
        order
    }

    fn of(&self, dpid: Dpid) -> impl Iterator<Item = Dpid> {
        self.0.get(&dpid).into_iter().flatten().copied()
    }
}

/// The shortest ways from one switch to all of a set.
struct Tree {
    /// Each switch with the one before it, the nearest first.
    found: Vec<(Dpid, Option<Dpid>)>,
    known: BTreeSet<Dpid>,
}

impl Tree {
    fn new(links: &Links, root: Dpid, set: &BTreeSet<Dpid>) -> Self {
        let (mut known, mut found) = (BTreeSet::from([root]), vec![(root, None)]);
        let mut next = 0;
        while let Some(&(dpid, _)) = found.get(next) {
            let fresh = links.of(dpid).filter(|it| set.contains(it) && known.insert(*it));
            found.extend(fresh.map(|it| (it, Some(dpid))));
            next += 1;
        }
        Self { found, known }
    }

    /// Returns each switch after all that hang on it.
    fn leaves_first(&self) -> Vec<Dpid> {
        let branches = self.branches();
        let (mut order, mut next) = (Vec::with_capacity(self.found.len()), vec![self.found[0].0]);
        while let Some(dpid) = next.pop() {
            order.push(dpid);
            next.extend(branches.get(&dpid).into_iter().flatten().map(|(_, branch)| *branch));
        }
        // Turned round, what came first from the root comes last, and the smallest branch after the largest.
        order.reverse();
        order
    }

    /// Returns the branches at each switch with their sizes, the largest first.
    fn branches(&self) -> BTreeMap<Dpid, BTreeSet<(Reverse<usize>, Dpid)>> {
        let mut sizes: BTreeMap<Dpid, usize> = BTreeMap::new();
        let mut branches: BTreeMap<Dpid, BTreeSet<(Reverse<usize>, Dpid)>> = BTreeMap::new();
        for &(dpid, parent) in self.found.iter().rev() {
            let size = sizes.get(&dpid).copied().unwrap_or_default() + 1;
            if let Some(parent) = parent {
                *sizes.entry(parent).or_default() += size;
                branches.entry(parent).or_default().insert((Reverse(size), dpid));
            }
        }
        branches
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn links(links: &[(u64, u64)]) -> Links {
        links.iter().map(|&(one, other)| (Dpid(one), Dpid(other))).collect()
    }

    fn order(links: &Links, set: impl IntoIterator<Item = u64>) -> Vec<u64> {
        let set = set.into_iter().map(Dpid).collect();
        links.order(&set).into_iter().map(|dpid| dpid.0).collect()
    }

    /// Returns how many links join the two sides when it is the most.
    fn widest(links: &Links, order: &[u64]) -> usize {
        let cut = |moved: usize| {
            let (done, rest) = order.split_at(moved);
            let ends = done.iter().flat_map(|&dpid| links.of(Dpid(dpid)));
            ends.filter(|end| rest.contains(&end.0)).count()
        };
        (0..order.len()).map(cut).max().unwrap_or_default()
    }

    #[test]
    fn a_chain_moves_from_one_end_to_the_other() {
        let chain = links(&[(5, 1), (1, 4), (4, 2), (2, 3)]);
        assert_eq!(order(&chain, 1..=5), [5, 1, 4, 2, 3]);
        assert_eq!(order(&chain, []), [0; 0]);
        assert_eq!(order(&Links::default(), [7, 6]), [6, 7]);
    }

    #[test]
    fn few_links_of_a_tree_join_the_two_sides_at_any_time() {
        let tree = links(&(2..64).map(|dpid| (dpid / 2, dpid)).collect::<Vec<_>>());
        assert!(widest(&tree, &order(&tree, 1..64)) <= 6);
        assert_eq!(widest(&tree, &(1..64).collect::<Vec<_>>()), 32, "from the root down");
    }
}
