//! Nodes on a topology, and the one-way delays between them and to the switches.

use super::Topology;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::time::Duration;

/// A topology with nodes.
#[derive(Clone, Debug, PartialEq)]
pub struct Network {
    /// The switches and links.
    pub topology: Topology,
    /// The nodes; the first has the number 1.
    pub nodes: Vec<Node>,
    /// Whether Raft and leases are delayed too, or only OpenFlow and hand-overs.
    pub delays_log: bool,
    /// The delay of each of [`Self::pairs`].
    delays: BTreeMap<(Place, Place), Duration>,
}

/// A controller node.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Node {
    /// The switch beside which it stands; if none is given, [`Network::new`] chooses.
    pub at: Option<usize>,
    /// Packet-ins that it takes in a second; as many as the machine allows if none is given.
    pub capacity: Option<u32>,
}

/// An end of a connection.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Place {
    /// A node, by its number.
    Node(u64),
    /// A switch, by its index.
    Switch(usize),
}

/// The initial members of a cluster.
pub const MAX_NODES: usize = 9;
/// The longest delay between two places.
pub const MAX_DELAY: Duration = Duration::from_secs(1);

impl Network {
    /// Takes the delays from the shortest paths. A link without coordinates has `link_delay`.
    ///
    /// Each node without a place goes where it shortens the delays from the switches to their nearest nodes most.
    pub fn new(topology: Topology, mut nodes: Vec<Node>, link_delay: Duration) -> Self {
        let paths = shortest_paths(&topology, link_delay);
        for index in 0..nodes.len() {
            let taken: Vec<usize> = nodes.iter().filter_map(|node| node.at).collect();
            let cost = |at: &usize| {
                let nearest = |to: usize| taken.iter().chain([at]).map(|it| paths[*it][to]).min();
                (taken.contains(at), (0..paths.len()).filter_map(nearest).sum::<Duration>())
            };
            nodes[index].at = nodes[index].at.or_else(|| (0..paths.len()).min_by_key(cost));
        }
        let mut network = Self { topology, nodes, delays_log: true, delays: BTreeMap::new() };
        let delay = |pair @ (one, other)| (pair, paths[network.site(one)][network.site(other)]);
        network.delays = network.pairs().map(delay).collect();
        network
    }

    /// Returns each node with each later node, and with each switch.
    pub fn pairs(&self) -> impl Iterator<Item = (Place, Place)> + use<> {
        let (nodes, switches) = (self.nodes.len() as u64, self.topology.switches.len());
        (1..=nodes).flat_map(move |node| {
            let others =
                (node + 1..=nodes).map(Place::Node).chain((0..switches).map(Place::Switch));
            others.map(move |other| (Place::Node(node), other))
        })
    }

    /// Returns the one-way delay between two places; none within a place.
    pub fn delay(&self, one: Place, other: Place) -> Duration {
        self.delays.get(&(one.min(other), one.max(other))).copied().unwrap_or_default()
    }

    /// Sets the delay of each pair that is `wanted`, in either order; returns whether there is one.
    pub fn set_delays(&mut self, wanted: impl Fn(Place, Place) -> bool, delay: Duration) -> bool {
        let pairs = self
            .delays
            .iter_mut()
            .filter(|((one, other), _)| wanted(*one, *other) || wanted(*other, *one));
        pairs.map(|(_, it)| *it = delay).count() > 0
    }

    /// Returns the time from a node's proposal until it has the leader's answer, without disks.
    pub fn commit_time(&self, by: u64, leader: u64) -> Duration {
        let from_leader = |node| self.delay(Place::Node(leader), Place::Node(node));
        let mut delays: Vec<_> = (1..=self.nodes.len() as u64).map(from_leader).collect();
        delays.sort_unstable();
        if self.delays_log {
            2 * (from_leader(by) + delays[delays.len() / 2])
        } else {
            Duration::ZERO
        }
    }

    /// Returns `lab.capacity` of a node. All nodes need the same applications, so if one has a capacity, all have.
    pub fn capacity_of(&self, node: u64) -> Option<u32> {
        let has_any = self.nodes.iter().any(|node| node.capacity.is_some());
        has_any.then(|| self.nodes[node as usize - 1].capacity.unwrap_or(u32::MAX))
    }

    /// Returns the switch at which a place is.
    pub fn site(&self, place: Place) -> usize {
        match place {
            Place::Node(node) => self.nodes[node as usize - 1].at.unwrap_or_default(),
            Place::Switch(switch) => switch,
        }
    }
}

/// Returns the delays between all switches (Dijkstra). Switches that no path joins count as having a link.
fn shortest_paths(topology: &Topology, link_delay: Duration) -> Vec<Vec<Duration>> {
    let positions = topology.positions();
    let direct = |one: usize, other: usize| {
        positions[one].zip(positions[other]).map_or(link_delay, |(one, other)| one.delay_to(other))
    };
    let neighbours = topology.neighbours().into_iter().enumerate();
    let links: Vec<Vec<_>> = neighbours
        .map(|(at, all)| all.into_iter().map(|to| (to, direct(at, to))).collect())
        .collect();
    let from = |source: usize| {
        let mut delays = vec![None; links.len()];
        let mut queue = BinaryHeap::from([Reverse((Duration::ZERO, source))]);
        while let Some(Reverse((delay, at))) = queue.pop() {
            if delays[at].is_none() {
                delays[at] = Some(delay);
                let unreached = links[at].iter().filter(|(to, _)| delays[*to].is_none());
                queue.extend(unreached.map(|&(to, more)| Reverse((delay + more, to))));
            }
        }
        delays
            .into_iter()
            .enumerate()
            .map(|(to, it)| it.unwrap_or_else(|| direct(source, to)))
            .collect()
    };
    (0..links.len()).map(from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn network(topology: Topology, places: &[Option<usize>]) -> Network {
        Network::new(topology, places.iter().map(|&at| Node { at, capacity: None }).collect(), MS)
    }

    fn generated(text: &str) -> Topology {
        Topology::generate(text).unwrap().unwrap()
    }

    #[test]
    fn delays_follow_the_links_at_the_speed_of_light_in_a_fibre() {
        // New York to Chicago is 1,145 km, and the way on to Seattle 3,530 km.
        let mut topology = generated("abilene");
        let ms = |topology: &Topology, to| {
            network(topology.clone(), &[Some(0)])
                .delay(Place::Switch(to), Place::Node(1))
                .as_secs_f64()
                * 1e3
        };
        assert!((ms(&topology, 1) - 5.73).abs() < 0.1 && (ms(&topology, 3) - 23.4).abs() < 0.3);
        assert_eq!(ms(&topology, 0), 0.0);
        topology.switches[1].position = None;
        assert!((ms(&topology, 1) - ms(&topology, 10) / 2.0).abs() < 0.1, "between its neighbours");
    }

    #[test]
    fn nodes_without_a_place_spread_out() {
        let network = network(generated("linear,9"), &[None, None, Some(7)]);
        assert_eq!([1, 2, 3].map(|node| network.site(Place::Node(node))), [2, 4, 7]);
        assert_eq!(network.delay(Place::Node(3), Place::Node(1)), 5 * MS);
        assert_eq!((network.commit_time(1, 1), network.commit_time(3, 1)), (4 * MS, 14 * MS));
    }
}
