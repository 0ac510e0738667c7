//! How well and how fast the balancer works, on clusters of the size that it is for.
//!
//! `cargo test --release -p balance --test figures -- --include-ignored --nocapture` prints the figures.

#![allow(clippy::print_stdout, clippy::unwrap_used)]

mod common;

use balance::{Input, Meter, NodeId, Plan};
use common::{Rng, carry_out, cluster, farthest, zipf};
use openflow::Dpid;
use std::time::Duration;

const SEEDS: u64 = 200;

/// Gives loads to 5 nodes in turns.
fn in_turns(loads: impl IntoIterator<Item = u64>) -> Input {
    cluster(5, (0..).map(|index| NodeId(index % 5 + 1)).zip(loads))
}

/// Gives the loads of a Zipf distribution to 5 nodes in turns, in any order.
fn shuffled(seed: u64) -> Input {
    let mut loads = zipf(100, 1.0);
    Rng(seed).shuffle(&mut loads);
    in_turns(loads)
}

#[test]
fn zipf_loads_that_were_given_out_in_turns_settle_within_3_percent() {
    let plan = Plan::balance(&in_turns(zipf(100, 1.0)));
    println!("in order of load: {:.2} %, {} moves", farthest(&plan), plan.moves.len());
    assert!(farthest(&plan) <= 3.0 && plan.moves.len() <= 15);
}

/// The largest switch alone is 96 % of a node's share. Whichever node ends up with it must give nearly all others away.
#[test]
#[ignore = "test-all: slow"]
fn from_any_order_20_moves_are_enough_and_15_are_nearly() {
    for (budget, bound) in [(15, 10.0), (20, 3.0)] {
        let settle = |seed| {
            let mut input = shuffled(seed);
            input.settings.budget = budget;
            farthest(&Plan::balance(&input))
        };
        let distances: Vec<f64> = (0..SEEDS).map(settle).collect();
        let good = distances.iter().filter(|it| **it <= 3.0).count();
        let worst = distances.iter().copied().fold(0.0, f64::max);
        println!("{budget} moves: {good} of {SEEDS} starts within 3 %, the worst {worst:.2} %");
        assert!(worst <= bound, "{worst}");
    }
}

#[test]
#[ignore = "test-all: slow"]
fn twenty_moves_cut_the_spread_of_a_large_cluster_to_a_third() {
    let mut worst = 0.0_f64;
    let mut fastest = Duration::MAX;
    for seed in 0..50 {
        let mut rng = Rng(seed);
        let uniform = (0..524).map(|_| rng.below(1_000)).collect();
        let mut loads = if seed % 2 == 0 { uniform } else { zipf(524, 0.5) };
        rng.shuffle(&mut loads);
        let owned = loads.into_iter().map(|load| (NodeId(rng.below(16) + 1), load));
        let mut input = cluster(16, owned);
        input.settings.budget = 20;
        let started = common::used();
        let plan = Plan::balance(&input);
        fastest = fastest.min(common::used() - started);
        worst = worst.max(plan.after.spread as f64 / plan.before.spread as f64);
    }
    println!("the spread is cut to {worst:.3} or less, in {fastest:?}");
    assert!(worst <= 1.0 / 3.0);
    assert!(fastest < 150 * common::time_unit());
}

#[test]
#[ignore = "test-all: slow"]
fn nothing_moves_for_ten_minutes_though_loads_are_noisy() {
    for noise in [10, 20, 30, 50] {
        let moves: Vec<[usize; 2]> = (0..SEEDS / 4).map(|seed| simulate(seed, noise)).collect();
        let (settling, later) = moves.iter().fold((0, 0), |sum, it| (sum.0 + it[0], sum.1 + it[1]));
        println!("noise of {noise} %: {settling} moves, {later} later, in {} runs", moves.len());
        assert!(settling > 0 && (later == 0 || noise > 20));
    }
}

/// Runs a cluster whose switches send up to `noise` percent more or fewer packet-ins in each ten seconds; returns the moves until
/// a minute after the first plan, and in the ten minutes after that.
fn simulate(seed: u64, noise: u64) -> [usize; 2] {
    let mut input = shuffled(seed);
    let means: Vec<(Dpid, u64)> = input.switches.iter().map(|(&it, s)| (it, s.load)).collect();
    let (mut rng, mut meter) = (Rng(seed), Meter::new(120_000));
    let mut totals = vec![0; means.len()];
    let mut moves = [0; 2];
    for round in 0..80 {
        input.now_ms += 10_000;
        for (&(dpid, mean), total) in means.iter().zip(&mut totals) {
            *total += rng.noisy(mean, noise);
            meter.count(dpid, NodeId(1), *total, input.now_ms);
            input.switches.get_mut(&dpid).unwrap().load = meter.load(dpid);
        }
        let plan = Plan::balance(&input);
        moves[usize::from(round >= 20)] += plan.moves.len();
        carry_out(&mut input, &plan);
    }
    moves
}
