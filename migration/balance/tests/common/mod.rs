//! Clusters for tests: made from a seed, and what is true of them by definition.

#![allow(dead_code, reason = "each test file uses a part")]

use balance::{Input, Moved, Node, NodeId, Plan, Rule, Switch};
use openflow::Dpid;
use std::collections::BTreeMap;
use std::time::Duration;

/// Numbers that look random and are the same in every run (SplitMix64).
pub(crate) struct Rng(pub(crate) u64);

impl Rng {
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let number = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (number ^ (number >> 31)) % end
    }

    pub(crate) fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last as u64 + 1) as usize);
        }
    }

    /// Returns about `load`, up to some percent more or less.
    pub(crate) fn noisy(&mut self, load: u64, percent: u64) -> u64 {
        load * (1_000 - 10 * percent + self.below(20 * percent + 1)) / 1_000
    }
}

/// Returns the processor time that this thread has used, which other work on the machine does not change.
pub(crate) fn used() -> Duration {
    let used = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    used.try_into().expect("it is not negative")
}

/// Returns the time of a million random numbers: a unit that scales with the machine and the build.
pub(crate) fn time_unit() -> Duration {
    let (started, mut rng) = (used(), Rng(0));
    std::hint::black_box((1..=1_000_000).map(|end| rng.below(std::hint::black_box(end))).max());
    used() - started
}

/// Returns a cluster of equal nodes, each with a session with every switch.
pub(crate) fn cluster(nodes: u64, switches: impl IntoIterator<Item = (NodeId, u64)>) -> Input {
    let nodes = || (1..=nodes).map(NodeId);
    let switch = |(owner, load)| {
        let owner = Some(owner);
        Switch { owner, load, connected: nodes().collect(), ..Switch::default() }
    };
    Input {
        now_ms: 1_000_000_000_000,
        nodes: nodes().map(|node| (node, Node::default())).collect(),
        switches: (1..).map(Dpid).zip(switches.into_iter().map(switch)).collect(),
        ..Input::default()
    }
}

/// Shares of a Zipf distribution, the largest first, as loads that add up to about a million.
pub(crate) fn zipf(count: u64, exponent: f64) -> Vec<u64> {
    let weights: Vec<f64> = (1..=count).map(|rank| (rank as f64).powf(-exponent)).collect();
    let sum: f64 = weights.iter().sum();
    weights.iter().map(|weight| (weight / sum * 1e6) as u64).collect()
}

/// Carries a plan out, as a driver would.
pub(crate) fn carry_out(input: &mut Input, plan: &Plan) {
    for it in &plan.moves {
        let switch = input.switches.get_mut(&it.dpid).unwrap();
        assert_eq!(switch.owner, it.from);
        switch.owner = Some(it.to);
        switch.moved = Some(Moved { at_ms: input.now_ms, by_operator: false, from: it.from });
    }
    input.unfinished = plan.unfinished;
}

/// Returns how far the node that is farthest from the mean is from it, in percent.
pub(crate) fn farthest(plan: &Plan) -> f64 {
    let loads = || plan.after.nodes.values().map(|&load| load as f64);
    let mean = loads().sum::<f64>() / loads().count() as f64;
    loads().map(|load| (load - mean).abs() / mean * 100.0).fold(0.0, f64::max)
}

/// Returns the sum of the squared loads: for the same total, it is the least where all are equal.
pub(crate) fn imbalance(loads: &balance::Loads) -> u128 {
    loads.nodes.values().map(|&load| u128::from(load).pow(2)).sum()
}

/// Says whether a rule holds, in the plainest way.
pub(crate) fn holds(rule: &Rule, input: &Input, at: &BTreeMap<Dpid, NodeId>) -> bool {
    let places = |switches: &mut dyn Iterator<Item = &Dpid>| -> BTreeMap<NodeId, usize> {
        let mut places = BTreeMap::new();
        switches.filter_map(|it| at.get(it)).for_each(|it| *places.entry(*it).or_default() += 1);
        places
    };
    match rule {
        Rule::Pin { dpid, node } => at.get(dpid).is_none_or(|it| it == node),
        Rule::Capacity { node, load } => {
            let there = at.iter().filter(|(_, it)| *it == node);
            there.map(|(dpid, _)| input.switches[dpid].load.min(balance::MAX_LOAD)).sum::<u64>()
                <= *load
        }
        Rule::Region { switches, regions } => {
            let nodes = places(&mut switches.iter());
            let region = |node| input.nodes.get(node).map(|it| &it.region);
            nodes.keys().all(|node| region(node).is_some_and(|it| regions.contains(it)))
        }
        Rule::Room { node, most } => at.values().filter(|it| *it == node).count() <= *most,
        Rule::Together { switches } => places(&mut switches.iter()).len() <= 1,
        Rule::Apart { switches } => places(&mut switches.iter()).values().all(|&count| count <= 1),
        Rule::Spread { tenant, most } => {
            let tenants = input.tenant(tenant);
            places(&mut tenants.iter()).values().all(|count| count <= most)
        }
    }
}

/// Returns the owner of each switch.
pub(crate) fn owners(input: &Input) -> BTreeMap<Dpid, NodeId> {
    input.switches.iter().filter_map(|(&dpid, it)| Some((dpid, it.owner?))).collect()
}
