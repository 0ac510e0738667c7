//! Relief against simulated queues: random arrivals, nodes whose switches take turns, and measurements that lag.

#![allow(clippy::unwrap_used)]

mod common;

use balance::{Demand, Input, Move, Moved, NodeId, Plan, Quiet, Relief};
use common::{Rng, cluster};
use openflow::Dpid;
use std::collections::{BTreeMap, VecDeque};

const STEP_MS: u64 = 20;
/// Packet-ins of a switch that a node reads ahead. It does not see further ones arrive.
const READ_AHEAD: usize = 4_096;
const EQUAL: [u64; 3] = [500; 3];

struct World {
    seed: u64,
    rng: Rng,
    input: Input,
    capacities: Vec<u64>,
    queues: BTreeMap<Dpid, Queue>,
    relief: Relief,
}

#[derive(Default)]
struct Queue {
    rate: u64,
    arrivals_ms: VecDeque<u64>,
    read: usize,
    offered_per_s: f64,
}

/// Returns a world for each seed, with a switch for each pair of an owner and a rate.
fn worlds(capacities: &[u64], switches: &[(u64, u64)]) -> Vec<World> {
    let queues = || switches.iter().map(|&(_, rate)| Queue { rate, ..Queue::default() });
    let world = |seed| World {
        seed,
        rng: Rng(seed),
        input: cluster(capacities.len() as u64, switches.iter().map(|&(at, _)| (NodeId(at), 1))),
        capacities: capacities.to_vec(),
        queues: (1..).map(Dpid).zip(queues()).collect(),
        relief: Relief::default(),
    };
    (0..8).map(world).collect()
}

impl World {
    /// Returns the moves of the next seconds.
    fn run(&mut self, seconds: u64) -> Vec<Move> {
        let mut all = Vec::new();
        for _ in 0..2 * seconds {
            (0..500 / STEP_MS).for_each(|_| self.step());
            for step in self.relief.plan(&self.input, &self.demands()) {
                let moved = Moved { at_ms: self.input.now_ms, by_operator: false, from: step.from };
                self.input.switches.entry(step.dpid).and_modify(|switch| {
                    (switch.owner, switch.moved) = (Some(step.to), Some(moved));
                });
                all.push(step);
            }
        }
        all
    }

    fn step(&mut self) {
        self.input.now_ms += STEP_MS;
        for queue in self.queues.values_mut() {
            let count = (0..STEP_MS).filter(|_| self.rng.below(1_000) < queue.rate).count();
            queue.arrivals_ms.extend(std::iter::repeat_n(self.input.now_ms, count));
            let read = queue.arrivals_ms.len().min(READ_AHEAD) - queue.read;
            queue.read += read;
            queue.offered_per_s += read as f64 - queue.offered_per_s * STEP_MS as f64 / 1e3;
        }
        for (node, capacity) in (1..).map(NodeId).zip(&self.capacities) {
            let own = self.queues.iter_mut();
            let own = own.filter(|(dpid, _)| self.input.switches[dpid].owner == Some(node));
            let mut own: Vec<_> = own.map(|(_, queue)| queue).collect();
            for _ in 0..capacity * STEP_MS / 1_000 {
                own.retain(|queue| queue.read > 0);
                let turn = self.rng.below(own.len().max(1) as u64) as usize;
                let Some(queue) = own.get_mut(turn) else { break };
                queue.arrivals_ms.pop_front();
                queue.read -= 1;
            }
        }
    }

    fn demands(&self) -> BTreeMap<Dpid, Demand> {
        let demand = |dpid: Dpid, queue: &Queue| Demand {
            offered_per_s: queue.offered_per_s,
            service_s: 1.0 / self.capacities[self.owner(dpid.0) as usize - 1] as f64,
            backlog: queue.read as u64,
            wait_ms: queue.arrivals_ms.front().map_or(0, |at_ms| self.input.now_ms - at_ms),
        };
        self.queues.iter().map(|(&dpid, queue)| (dpid, demand(dpid, queue))).collect()
    }

    fn owner(&self, dpid: u64) -> u64 {
        self.input.switches[&Dpid(dpid)].owner.expect("every switch has an owner").0
    }

    #[track_caller]
    fn assert_relieved(&self) {
        let demands = self.demands();
        assert!(
            demands.values().all(|demand| demand.wait_ms < 200),
            "seed {}: {demands:?}",
            self.seed
        );
    }

    #[track_caller]
    fn assert_at_rest(&mut self) {
        assert_eq!(self.run(60), [], "seed {}", self.seed);
    }
}

#[test]
fn a_hot_spot_is_spread_within_five_seconds_and_stays_so() {
    for count in [2, 3, 4, 8, 40] {
        let switches = [vec![(1, 800 / count); count as usize], vec![(2, 20), (3, 20)]].concat();
        for mut world in worlds(&EQUAL, &switches) {
            let moves = world.run(5);
            assert!(moves.len() <= switches.len(), "seed {}: {moves:?}", world.seed);
            world.assert_relieved();
            let later = world.run(30);
            assert!(later.len() <= 1, "seed {}: {later:?} after {moves:?}", world.seed);
        }
    }
}

#[test]
fn no_cooldown_keeps_switches_that_become_hot_after_their_move() {
    for mut world in worlds(&[500; 2], &[(1, 80); 8]) {
        for hot in [1, 2, 1, 2].map(NodeId) {
            let own = world.input.owned_by(hot);
            for (dpid, queue) in &mut world.queues {
                queue.rate = if own.contains(dpid) { 600 / own.len() as u64 } else { 5 };
            }
            world.run(5);
            world.assert_relieved();
        }
    }
}

#[test]
fn an_overload_that_no_placement_ends_comes_to_rest() {
    let whole_pool = vec![(1, 170); 12];
    let indivisible = vec![(1, 280); 4];
    let two_giants = vec![(1, 700), (1, 700), (1, 50), (2, 50), (3, 50)];
    for switches in [whole_pool, indivisible, two_giants] {
        for mut world in worlds(&EQUAL, &switches) {
            assert!(world.run(10).len() <= switches.len() + 2, "seed {}", world.seed);
            assert!((1..=3).all(|node| !world.input.owned_by(NodeId(node)).is_empty()));
            world.assert_at_rest();
        }
    }
}

#[test]
fn a_switch_that_exceeds_a_node_gets_one_for_itself() {
    for mut world in worlds(&EQUAL, &[(1, 800), (1, 60), (1, 60), (1, 60), (2, 60)]) {
        world.run(5);
        assert_eq!(world.input.owned_by(NodeId(world.owner(1))), [Dpid(1)].into());
        world.assert_at_rest();
    }
}

#[test]
fn a_slow_node_keeps_only_what_it_can_answer() {
    for mut world in worlds(&[500, 100, 1_000], &[(1, 130); 8]) {
        world.run(8);
        world.assert_relieved();
        world.assert_at_rest();
    }
}

#[test]
fn busy_nodes_that_keep_up_are_left_alone() {
    for mut world in worlds(&EQUAL, &[(1, 95); 4]) {
        world.assert_at_rest();
    }
}

#[test]
fn a_node_that_stays_full_is_relieved_although_nothing_is_seen_to_wait() {
    let (mut input, mut relief) = (cluster(2, [(NodeId(1), 1); 2]), Relief::default());
    let moves = [(); 3].map(|()| {
        input.now_ms += 1_000;
        relief.plan(&input, &demands(&[48, 48], 0)).len()
    });
    assert_eq!(moves, [0, 0, 1]);
}

/// Returns demands of so many percent of a node.
fn demands(percents: &[u32], wait_ms: u64) -> BTreeMap<Dpid, Demand> {
    let demand =
        |&rate: &u32| Demand { offered_per_s: rate.into(), service_s: 0.01, backlog: 0, wait_ms };
    (1..).map(Dpid).zip(percents.iter().map(demand)).collect()
}

fn pairs(moves: &[Move]) -> Vec<(u64, u64)> {
    moves.iter().map(|step| (step.dpid.0, step.to.0)).collect()
}

#[test]
fn a_switch_whose_moves_do_not_help_stays_longer_each_time() {
    let (mut input, mut relief) = (cluster(2, [(NodeId(1), 1); 2]), Relief::default());
    let moves_at = (0..40).filter(|_| {
        input.now_ms += 1_000;
        !relief.plan(&input, &demands(&[100, 50], 500)).is_empty()
    });
    assert_eq!(moves_at.collect::<Vec<_>>(), [0, 1, 3, 7, 15, 31]);
}

#[test]
fn pins_and_quiet_hours_hold_and_what_an_operator_has_placed_moves_last() {
    let mut input = cluster(2, [(NodeId(1), 1); 2]);
    let plan = |input: &Input| pairs(&Relief::default().plan(input, &demands(&[60, 60], 500)));
    assert_eq!(plan(&input), [(1, 2)]);
    let moved = Moved { at_ms: input.now_ms, by_operator: true, from: None };
    input.switches.get_mut(&Dpid(1)).unwrap().moved = Some(moved);
    assert_eq!(plan(&input), [(2, 2)]);
    input.switches.get_mut(&Dpid(2)).unwrap().pin = Some(NodeId(1));
    assert_eq!(plan(&input), [(1, 2)]);
    input.settings.quiet = vec![Quiet { from_minute: 0, to_minute: 1_440 }];
    assert_eq!(plan(&input), []);
}

#[test]
fn the_switch_and_the_node_that_are_near_each_other_are_chosen() {
    let mut input = cluster(3, [(NodeId(1), 400); 3]);
    input.settings.budget = 1;
    for (switch, all) in input.switches.values_mut().zip([[2, 40, 50], [5, 40, 9], [2, 50, 60]]) {
        switch.round_trips_ms = (1..).map(NodeId).zip(all).collect();
    }
    assert_eq!(pairs(&Relief::default().plan(&input, &demands(&[40; 3], 500))), [(2, 3)]);
    assert_eq!(pairs(&Plan::balance(&input).moves), [(2, 3)]);
    assert_eq!(
        input.drain_targets(NodeId(1), &demands(&[0, 40], 0)),
        [(Dpid(2), NodeId(3))].into()
    );
}

#[test]
fn a_drain_fills_the_nodes_that_have_room_and_a_slow_plan_overloads_none() {
    let input = cluster(4, [1, 1, 1, 2].map(|owner| (NodeId(owner), 1)));
    let demands = demands(&[30, 30, 70, 80], 0);
    let targets = input.drain_targets(NodeId(1), &demands);
    assert_eq!(targets.values().map(|node| node.0).collect::<Vec<_>>(), [4, 4, 3]);
    let overloads = |to| {
        let step = Move { dpid: Dpid(1), from: None, to: NodeId(to), reason: String::new() };
        Relief::default().would_overload(&input, &demands, &[step])
    };
    assert_eq!([2, 3].map(overloads), [true, false]);
}
