//! Shortest paths over cables, for known unicast.
//!
//! If only a foreign bridge joins some switches, their whole component uses the tree for unicast too. The bridge learns addresses, and
//! would take a host that it sees on two paths for one that moves.
//!
//! A *tracker* is a switch that must see both directions of a connection. Where a shortest path between two switches passes one, only the
//! lightest of those paths is used. A cable has the same random weight in both directions, so replies take that path too.

use super::{End, Wire};
use openflow::{Dpid, PortNo};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// Switches by number, and what joins them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fabric {
    switches: Arc<[Dpid]>,
    /// Indexed like `switches`.
    hops: Vec<Vec<Hop>>,
    /// Switches that use only the tree.
    bridged: BTreeSet<Dpid>,
    /// The indices of the trackers.
    trackers: BTreeSet<usize>,
}

/// Every bit of the result depends on every bit of the number (the last step of SplitMix64).
pub(crate) fn mix(number: u64) -> u64 {
    let number = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

/// The lightest shortest path from one switch to another.
#[derive(Clone, Copy, Debug)]
struct Lightest {
    weight: u64,
    /// The switch after its start, and the one before its end.
    second: usize,
    previous: usize,
    /// Whether a tracker lies within any shortest path.
    is_required: bool,
}

/// A cable, as one of its two switches sees it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Hop {
    /// Port that a frame leaves by.
    pub(crate) port: PortNo,
    /// Where it comes in.
    pub(crate) to: (Dpid, PortNo),
    /// Index of that switch.
    pub(crate) index: usize,
}

/// By which ports one switch reaches each other on shortest paths.
#[derive(Clone, Debug, Default)]
pub(crate) struct Routes {
    switches: Arc<[Dpid]>,
    /// Indexed like `switches`; empty for the switch itself and for unreachable ones.
    ways: Vec<Arc<[PortNo]>>,
}

impl Fabric {
    /// Returns the cables, but for `bridged` switches only those of the tree, and its segments.
    pub(super) fn new(
        ends: &BTreeMap<End, Wire>,
        tree: &BTreeMap<End, Arc<[End]>>,
        bridged: BTreeSet<Dpid>,
    ) -> Self {
        let cables = ends.iter().filter(|((dpid, _), _)| !bridged.contains(dpid));
        let cables = cables.filter(|(_, wire)| wire.segment.is_none());
        let cables = cables.map(|(&end, wire)| (end, wire.peer));
        let others = joined(tree).filter(|((dpid, _), _)| bridged.contains(dpid));
        Self { bridged: bridged.clone(), ..Self::of(cables.chain(others)) }
    }

    /// Returns the links of the tree alone.
    pub(super) fn of_tree(tree: &BTreeMap<End, Arc<[End]>>) -> Self {
        Self::of(joined(tree))
    }

    fn of(joined: impl Iterator<Item = (End, End)>) -> Self {
        let joined: BTreeSet<(End, End)> = joined.collect();
        let switches: BTreeSet<Dpid> = joined.iter().map(|(from, _)| from.0).collect();
        let switches: Arc<[Dpid]> = switches.into_iter().collect();
        let mut hops = vec![Vec::new(); switches.len()];
        for ((dpid, port), to) in joined {
            // Every edge is listed in both directions.
            if let (Ok(from), Ok(index)) =
                (switches.binary_search(&dpid), switches.binary_search(&to.0))
            {
                hops[from].push(Hop { port, to, index });
            }
        }
        Self { switches, hops, ..Self::default() }
    }

    /// Finds and returns the trackers: the switches that need the request of a reply from some neighbour.
    pub(super) fn set_trackers(
        &mut self,
        needs_request: impl Fn(Dpid, Dpid) -> bool,
    ) -> &BTreeSet<usize> {
        let tracks = |at: &usize| {
            self.hops[*at].iter().any(|hop| needs_request(self.switches[*at], hop.to.0))
        };
        self.trackers = (0..self.switches.len()).filter(tracks).collect();
        &self.trackers
    }

    /// Returns the paths from the nearest switch of `distances` that are the only ones in use, by the index of their end.
    fn required(&self, distances: &Distances) -> BTreeMap<usize, Lightest> {
        let mut all = BTreeMap::<usize, Lightest>::new();
        for &at in distances.order.iter().take_while(|_| !self.trackers.is_empty()) {
            let so_far = all.get(&at).copied();
            for hop in self.hops[at].iter().filter(|hop| distances.of(hop.index) > distances.of(at))
            {
                let weight = mix(mix(self.switches[at].0) ^ mix(hop.to.0.0)) >> 16;
                let path = Lightest {
                    weight: weight + so_far.map_or(0, |path| path.weight),
                    second: so_far.map_or(hop.index, |path| path.second),
                    previous: at,
                    is_required: so_far
                        .is_some_and(|path| path.is_required || self.trackers.contains(&at)),
                };
                let known = all.entry(hop.index).or_insert(path);
                let lighter = if path.weight < known.weight { path } else { *known };
                *known = Lightest { is_required: known.is_required || path.is_required, ..lighter };
            }
        }
        all.retain(|_, path| path.is_required);
        all
    }

    pub(super) fn is_bridged(&self, dpid: Dpid) -> bool {
        self.bridged.contains(&dpid)
    }

    pub(super) fn routes(&self, dpid: Dpid) -> Routes {
        let Ok(start) = self.switches.binary_search(&dpid) else { return Routes::default() };
        let none: Arc<[PortNo]> = Arc::default();
        let mut ways = vec![none; self.switches.len()];
        let distances = self.distances(start);
        for &at in &distances.order {
            for hop in &self.hops[at] {
                if distances.of(hop.index) == distances.of(at) + 1 {
                    let way = if at == start { [hop.port].into() } else { Arc::clone(&ways[at]) };
                    ways[hop.index] = union(&ways[hop.index], way);
                }
            }
        }
        for (end, path) in self.required(&distances) {
            ways[end] = Arc::clone(&ways[path.second]);
        }
        Routes { switches: Arc::clone(&self.switches), ways }
    }

    pub(super) fn paths(&self, from: Dpid, to: Dpid, limit: usize) -> Vec<Vec<Hop>> {
        let place = |dpid| self.switches.binary_search(&dpid).ok();
        let (Some(start), Some(end)) = (place(from), place(to)) else { return Vec::new() };
        let left = self.distances(end);
        if left.of(start) == u32::MAX {
            return Vec::new();
        }
        let required = self.required(&left);
        let (mut paths, mut open) = (Vec::new(), vec![(start, Vec::new())]);
        while let Some((at, path)) = open.pop().filter(|_| paths.len() < limit) {
            if at == end {
                paths.push(path);
                continue;
            }
            // The lowest ports are looked at first.
            let next =
                self.hops[at].iter().rev().filter(|hop| left.of(hop.index) + 1 == left.of(at));
            let next =
                next.filter(|hop| required.get(&at).is_none_or(|way| way.previous == hop.index));
            open.extend(next.map(|&hop| (hop.index, [&path[..], &[hop]].concat())));
        }
        paths
    }

    /// Returns the switches that have links, in order.
    pub(crate) fn switches(&self) -> &[Dpid] {
        &self.switches
    }

    /// Returns the hops from the switch with this index.
    pub(crate) fn hops(&self, index: usize) -> &[Hop] {
        &self.hops[index]
    }

    /// Returns whether weights may choose among shortest paths.
    pub(crate) fn weighs_paths(&self) -> bool {
        !self.trackers.is_empty()
    }

    /// Returns the hops of all paths to the switch with this index, the nearest first: the index of each one's switch, and its place there.
    pub(crate) fn toward(&self, end: usize) -> Vec<(usize, usize)> {
        let left = self.distances(end);
        let (required, mut all) = (self.required(&left), Vec::new());
        for &at in &left.order {
            let only = required.get(&at).map(|way| way.previous);
            for (place, hop) in self.hops[at].iter().enumerate() {
                if left.of(hop.index) < left.of(at) && only.is_none_or(|only| only == hop.index) {
                    all.push((at, place));
                }
            }
        }
        all
    }

    fn distances(&self, start: usize) -> Distances {
        let mut distances =
            Distances { hops: vec![u32::MAX; self.switches.len()], order: Vec::new() };
        distances.hops[start] = 0;
        let mut open = VecDeque::from([start]);
        while let Some(at) = open.pop_front() {
            distances.order.push(at);
            for hop in &self.hops[at] {
                if distances.hops[hop.index] == u32::MAX {
                    distances.hops[hop.index] = distances.hops[at] + 1;
                    open.push_back(hop.index);
                }
            }
        }
        distances
    }
}

/// How far switches are from one of them.
struct Distances {
    /// By switch index; `u32::MAX` if unreachable.
    hops: Vec<u32>,
    /// Those that are reached, the nearest first.
    order: Vec<usize>,
}

impl Distances {
    fn of(&self, index: usize) -> u32 {
        self.hops[index]
    }
}

impl Routes {
    /// Returns the ports that lead to `dpid`, by number; none if it is not reached.
    pub(crate) fn to(&self, dpid: Dpid) -> &[PortNo] {
        self.switches.binary_search(&dpid).map_or(&[], |index| &self.ways[index])
    }

    /// Returns the switches that any port leads to.
    pub(crate) fn reached(&self) -> impl Iterator<Item = Dpid> {
        let all = self.switches.iter().zip(&self.ways);
        all.filter(|(_, ways)| !ways.is_empty()).map(|(dpid, _)| *dpid)
    }

    /// Returns what both have in common.
    pub(crate) fn common(&self, other: &Self) -> Self {
        let common = |(dpid, ways): (&Dpid, &Arc<[PortNo]>)| {
            let others = other.to(*dpid);
            if others == &ways[..] {
                return Arc::clone(ways);
            }
            ways.iter().copied().filter(|port| others.contains(port)).collect()
        };
        let ways = self.switches.iter().zip(&self.ways).map(common).collect();
        Self { switches: Arc::clone(&self.switches), ways }
    }

    /// Returns the ports that led to some switch before, and do so no more.
    pub(crate) fn lost_since(&self, before: &Self) -> BTreeSet<PortNo> {
        let lost = |(dpid, ways): (&Dpid, &Arc<[PortNo]>)| {
            let now = self.to(*dpid);
            ways.iter().copied().filter(|port| !now.contains(port)).collect::<Vec<_>>()
        };
        before.switches.iter().zip(&before.ways).flat_map(lost).collect()
    }
}

/// Returns each pair of ports that the tree joins.
fn joined(tree: &BTreeMap<End, Arc<[End]>>) -> impl Iterator<Item = (End, End)> {
    let others = |end: End| move |other: &&End| other.0 != end.0;
    tree.iter().flat_map(move |(&end, members)| {
        members.iter().filter(others(end)).map(move |&other| (end, other))
    })
}

fn union(a: &Arc<[PortNo]>, b: Arc<[PortNo]>) -> Arc<[PortNo]> {
    if a.is_empty() || *a == b {
        return b;
    }
    let all: BTreeSet<PortNo> = a.iter().chain(b.iter()).copied().collect();
    if all.len() == a.len() { Arc::clone(a) } else { all.into_iter().collect() }
}

#[cfg(test)]
mod tests {
    use crate::Topology;
    use crate::tests::link;
    use openflow::Dpid;
    use std::collections::BTreeSet;

    const RING: [(u64, u32, u64, u32); 4] =
        [(1, 1, 2, 2), (2, 1, 3, 2), (3, 1, 4, 2), (4, 1, 1, 2)];

    fn topology(cables: &[(u64, u32, u64, u32)]) -> Topology {
        Topology::with_segments(cables.iter().map(|&(a, p, b, q)| link(a, p, b, q)), [])
    }

    fn ports(topology: &Topology, from: u64, to: u64) -> Vec<u32> {
        topology.routes(Dpid(from)).to(Dpid(to)).iter().map(|port| port.0).collect()
    }

    #[test]
    fn each_path_is_reported_with_its_ports() {
        let paths = topology(&RING).paths(Dpid(1), Dpid(3), 9);
        let told =
            paths.iter().map(|path| path.iter().map(|hop| (hop.port.0, hop.to.0.0, hop.to.1.0)));
        let told: Vec<Vec<_>> = told.map(Iterator::collect).collect();
        assert_eq!(told, [[(1, 2, 2), (1, 3, 2)], [(2, 4, 1), (2, 3, 1)]]);
        assert_eq!(topology(&RING).paths(Dpid(1), Dpid(3), 1).len(), 1);
        assert_eq!(topology(&RING).paths(Dpid(1), Dpid(1), 9), [vec![]]);
        assert!(topology(&RING).paths(Dpid(1), Dpid(9), 9).is_empty());
    }

    proptest::proptest! {
        #[test]
        fn both_directions_pass_the_same_trackers(
            pairs in proptest::collection::vec((1..9_u64, 1..9_u64), 6..20),
            trackers in proptest::collection::btree_set(1..9_u64, 1..5),
        ) {
            let cables: Vec<_> = pairs.into_iter().zip(1..).map(|((a, b), port)| (a, port, b, 100 + port)).collect();
            let mut net = topology(&cables);
            net.fabric.set_trackers(|dpid, _| trackers.contains(&dpid.0));
            for (from, to) in (1..9).flat_map(|from| (1..from).map(move |to| (from, to))) {
                let mut passed = BTreeSet::new();
                for (from, to) in [(from, to), (to, from)] {
                    let paths = net.paths(Dpid(from), Dpid(to), usize::MAX);
                    let first: BTreeSet<_> = paths.iter().map(|path| path[0].port.0).collect();
                    assert_eq!(Vec::from_iter(first), ports(&net, from, to));
                    for path in paths {
                        let switches: BTreeSet<_> = path.iter().map(|hop| hop.to.0.0).chain([from]).collect();
                        passed.insert(&switches & &trackers);
                    }
                }
                assert!(passed.len() <= 1, "{from} and {to}: {passed:?}");
            }
        }
    }

    #[test]
    fn what_a_segment_joins_keeps_to_the_tree() {
        let ring = RING.map(|(a, p, b, q)| link(a, p, b, q));
        // A bridge that is beside the cables joins nothing.
        let beside = Topology::with_segments(ring, [link(1, 9, 3, 9)]);
        assert!(beside.has_short_paths(Dpid(1)) && ports(&beside, 1, 3) == [1, 2]);
        let joined = Topology::with_segments(ring, [link(1, 9, 5, 9)]);
        assert!((1..6).all(|dpid| !joined.has_short_paths(Dpid(dpid))));
        assert!(joined.has_short_paths(Dpid(6)), "it has nothing to do with it");
        assert_eq!([ports(&joined, 1, 3), ports(&joined, 5, 3)], [[1], [9]]);
    }
}
