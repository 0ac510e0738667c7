//! Network faults, as functions from sender and receiver to a delivery. They can be combined.

use std::collections::BTreeSet;
use std::fmt;

/// One thing that is wrong with the network between nodes.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum NetworkFault {
    /// Nothing passes between these and all others.
    Halves(BTreeSet<u64>),
    /// The same, but the bridge node reaches both sides.
    Bridge(u64, BTreeSet<u64>),
    /// Each node reaches only its neighbours. A ring of three is one-way. The leader comes first.
    Ring(Vec<u64>),
    /// Nothing passes from the one to the other.
    OneWay(u64, u64),
    /// Nothing passes from it.
    Mute(u64),
    /// Nothing passes to it.
    Deaf(u64),
    /// Everything is late.
    Delay,
    /// Connections are reset.
    Reset,
}

/// What becomes of what one node sends to another; the worst comes last.
#[derive(Clone, Copy, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Delivery {
    /// It arrives.
    #[default]
    Arrives,
    /// It arrives late.
    Late,
    /// It is held back until the fault ends.
    Vanishes,
}

impl NetworkFault {
    /// Returns what becomes of what `from` sends to `to`.
    pub(crate) fn delivery(&self, from: u64, to: u64) -> Delivery {
        let vanishes = match self {
            Self::Halves(side) => side.contains(&from) != side.contains(&to),
            Self::Bridge(bridge, side) => {
                from != *bridge && to != *bridge && side.contains(&from) != side.contains(&to)
            }
            Self::Ring(circle) => !are_neighbours(circle, from, to),
            Self::OneWay(one, other) => (from, to) == (*one, *other),
            Self::Mute(node) => from == *node,
            Self::Deaf(node) => to == *node,
            Self::Delay => return Delivery::Late,
            Self::Reset => false,
        };
        if vanishes { Delivery::Vanishes } else { Delivery::Arrives }
    }

    /// Returns the nodes, of this many, that it may cut off from a leader with a majority.
    pub(crate) fn strikes(&self, nodes: u64) -> Vec<u64> {
        match self {
            Self::Halves(side) => side.iter().copied().collect(),
            Self::OneWay(from, to) => vec![*from, *to],
            Self::Mute(node) | Self::Deaf(node) => vec![*node],
            Self::Bridge(bridge, _) => (1..=nodes).filter(|node| node != bridge).collect(),
            Self::Ring(circle) => {
                let talks = |node| {
                    are_neighbours(circle, circle[0], node)
                        && are_neighbours(circle, node, circle[0])
                };
                circle.iter().copied().skip(1).filter(|node| !talks(*node)).collect()
            }
            Self::Delay | Self::Reset => Vec::new(),
        }
    }
}

/// Returns the worst delivery from `from` to `to` under all of these faults.
pub(crate) fn delivery<'a>(
    network: impl IntoIterator<Item = &'a NetworkFault>,
    from: u64,
    to: u64,
) -> Delivery {
    network.into_iter().map(|network| network.delivery(from, to)).max().unwrap_or_default()
}

fn are_neighbours(circle: &[u64], from: u64, to: u64) -> bool {
    let place = |node| circle.iter().position(|&other| other == node);
    let (Some(from), Some(to)) = (place(from), place(to)) else { return false };
    let ahead = (to + circle.len() - from) % circle.len();
    // A ring of three would be fully connected, so it is one-way.
    ahead == 1 || (circle.len() > 3 && ahead + 1 == circle.len())
}

impl fmt::Display for NetworkFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Halves(side) => write!(f, "{side:?} apart from the others"),
            Self::Bridge(bridge, side) => {
                write!(f, "{side:?} apart from the others, {bridge} sees all")
            }
            Self::Ring(circle) => write!(f, "a circle {circle:?}"),
            Self::OneWay(from, to) => write!(f, "nothing from {from} to {to}"),
            Self::Mute(node) => write!(f, "nothing from {node}"),
            Self::Deaf(node) => write!(f, "nothing to {node}"),
            Self::Delay => write!(f, "everything late"),
            Self::Reset => write!(f, "connections reset"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reached(network: &NetworkFault, nodes: u64) -> Vec<(u64, u64)> {
        let pairs = (1..=nodes).flat_map(|from| (1..=nodes).map(move |to| (from, to)));
        pairs.filter(|&(f, t)| f != t && network.delivery(f, t) == Delivery::Arrives).collect()
    }

    #[test]
    fn each_fault_cuts_its_links() {
        let one = BTreeSet::from([1]);
        assert_eq!(reached(&NetworkFault::Halves(one.clone()), 3), [(2, 3), (3, 2)]);
        assert_eq!(reached(&NetworkFault::Bridge(2, one), 3), [(1, 2), (2, 1), (2, 3), (3, 2)]);
        assert_eq!(reached(&NetworkFault::Ring(vec![1, 3, 2]), 3), [(1, 3), (2, 1), (3, 2)]);
        let five = NetworkFault::Ring(vec![1, 2, 3, 4, 5]);
        assert_eq!(reached(&five, 5).len(), 10);
        assert!(reached(&five, 5).contains(&(1, 5)) && !reached(&five, 5).contains(&(1, 3)));
        assert_eq!(reached(&NetworkFault::OneWay(1, 2), 2), [(2, 1)]);
        assert_eq!(reached(&NetworkFault::Mute(1), 3).len(), 4);
        assert_eq!(reached(&NetworkFault::Deaf(1), 3).len(), 4);
        assert_eq!(reached(&NetworkFault::Reset, 3).len(), 6);
    }

    #[test]
    fn the_worst_of_all_faults_counts() {
        let both = [NetworkFault::Delay, NetworkFault::OneWay(1, 2)];
        assert_eq!(delivery(&both, 1, 2), Delivery::Vanishes);
        assert_eq!(delivery(&both, 2, 1), Delivery::Late);
        assert_eq!(delivery(&[], 2, 1), Delivery::Arrives);
    }
}
