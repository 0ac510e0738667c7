//! What switches ask of their nodes at this moment, and what they would ask of other nodes.
//!
//! The unit is one node: a demand of 1.6 brings 1.6 seconds of work in each second.

use crate::{Input, NodeId, Placement};
use openflow::Dpid;
use std::collections::BTreeMap;

/// The packet-ins of one switch, as its owner sees them.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Demand {
    /// How many arrive in a second.
    pub offered_per_s: f64,
    /// The time that each takes the owner.
    pub service_s: f64,
    /// How many wait.
    pub backlog: u64,
    /// How long the oldest has waited.
    pub wait_ms: u64,
}

/// Work, in nodes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Work {
    /// What arrives.
    pub(crate) demand: f64,
    /// The same, and a part for the backlog.
    pub(crate) pressure: f64,
}

/// The work of all nodes, while switches are moved in a plan.
#[derive(Debug)]
pub(crate) struct Forecast<'a> {
    pub(crate) placement: Placement<'a>,
    demands: &'a BTreeMap<Dpid, Demand>,
    nodes: BTreeMap<NodeId, Work>,
    /// Packet-ins a second that nodes can answer, where that is known.
    pub(crate) capacities: BTreeMap<NodeId, f64>,
}

/// The demand that a node should have, so that bursts find room.
pub(crate) const TARGET: f64 = 0.7;
/// The most that the backlog of one switch counts, in seconds of work. Without a bound, a long overload would hide the demands.
const MAX_BACKLOG_S: f64 = 0.5;
/// Below this pressure, discovery frames and cold caches decide a node's time for a packet-in.
const MEASURABLE: f64 = 0.2;

impl Demand {
    /// The time within which the measured rate fades, in seconds.
    pub const WINDOW_S: f64 = 1.0;

    /// Returns the share of its owner that the switch asks for.
    pub fn share(self) -> f64 {
        self.offered_per_s * self.service_s
    }

    /// Returns how many nodes the switch needs, with room for bursts. It cannot use more than one.
    pub fn nodes_needed(self) -> f64 {
        (self.share() / TARGET).min(1.0)
    }

    fn pressure(self) -> f64 {
        self.share() + (self.backlog as f64 * self.service_s).min(MAX_BACKLOG_S)
    }
}

impl Work {
    pub(crate) fn plus(self, other: Self, times: f64) -> Self {
        Self {
            demand: self.demand + other.demand * times,
            pressure: self.pressure + other.pressure * times,
        }
    }
}

impl<'a> Forecast<'a> {
    pub(crate) fn new(input: &'a Input, demands: &'a BTreeMap<Dpid, Demand>) -> Self {
        let placement = Placement::new(input);
        let (mut nodes, mut rates) = (BTreeMap::<_, Work>::new(), BTreeMap::<_, f64>::new());
        for (&dpid, demand) in demands.iter().filter(|(_, demand)| demand.service_s > 0.0) {
            let Some(owner) = placement.node_of(dpid) else { continue };
            let work = nodes.entry(owner).or_default();
            work.demand += demand.share();
            work.pressure += demand.pressure();
            *rates.entry(owner).or_default() += demand.pressure() / demand.service_s;
        }
        let measured = nodes.iter().filter(|(_, work)| work.pressure >= MEASURABLE);
        let capacities = measured.map(|(&id, work)| (id, rates[&id] / work.pressure)).collect();
        Self { placement, demands, nodes, capacities }
    }

    pub(crate) fn of_node(&self, node: NodeId) -> Work {
        self.nodes.get(&node).copied().unwrap_or_default()
    }

    /// Returns the work that switches would make at a node. Nodes whose capacity is unknown count as equal.
    pub(crate) fn of_switches(&self, switches: &[Dpid], at: NodeId) -> Work {
        switches.iter().fold(Work::default(), |sum, dpid| {
            let demand = self.demands.get(dpid).copied().unwrap_or_default();
            let owner = self.placement.input.switches.get(dpid).and_then(|switch| switch.owner);
            let own = owner.and_then(|owner| self.capacities.get(&owner));
            let slower = own.zip(self.capacities.get(&at)).map_or(1.0, |(own, other)| own / other);
            sum.plus(Work { demand: demand.share(), pressure: demand.pressure() }, slower)
        })
    }

    /// Returns the work of a node with these switches besides its own.
    pub(crate) fn with(&self, switches: &[Dpid], node: NodeId) -> Work {
        self.of_node(node).plus(self.of_switches(switches, node), 1.0)
    }

    pub(crate) fn give(&mut self, dpid: Dpid, to: NodeId) {
        if let Some(from) = self.placement.node_of(dpid) {
            self.nodes.insert(from, self.of_node(from).plus(self.of_switches(&[dpid], from), -1.0));
        }
        self.nodes.insert(to, self.with(&[dpid], to));
        self.placement.give(dpid, to);
    }

    /// Returns the least pressure for which one of a node's switches is worth a move: a tenth of their mean.
    pub(crate) fn least_at(&self, node: NodeId) -> f64 {
        self.of_node(node).pressure / (10 * self.placement.count_of(node).max(1)) as f64
    }
}

impl Input {
    /// Returns where the busy switches of a draining node should go: the heaviest first, each to the node with the most room.
    pub fn drain_targets(
        &self,
        node: NodeId,
        demands: &BTreeMap<Dpid, Demand>,
    ) -> BTreeMap<Dpid, NodeId> {
        let mut forecast = Forecast::new(self, demands);
        let weigh = |dpid| (forecast.of_switches(&[dpid], node).pressure, dpid);
        let mut switches: Vec<_> = self.owned_by(node).into_iter().map(weigh).collect();
        switches.retain(|(pressure, _)| *pressure > forecast.least_at(node));
        switches.sort_by(|one, other| other.0.total_cmp(&one.0));
        let place = |(_, dpid)| {
            let is_able = |to: &NodeId| *to != node && forecast.placement.allows(&[dpid], *to);
            let room = |to: &NodeId| {
                let room = 1.0 - forecast.with(&[dpid], *to).pressure;
                room.min(room * self.nearness_percent(&[dpid], *to) as f64 / 100.0)
            };
            let able = self.nodes.keys().rev().copied().filter(is_able);
            let to = able.max_by(|one, other| room(one).total_cmp(&room(other)))?;
            forecast.give(dpid, to);
            Some((dpid, to))
        };
        switches.into_iter().filter_map(place).collect()
    }
}
