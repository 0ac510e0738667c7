//! No switch goes back and forth, however long the balancer runs.

#![allow(clippy::unwrap_used)]

mod common;

use balance::{Input, NodeId, NodeState, Plan};
use common::{Rng, carry_out, cluster};
use openflow::Dpid;
use proptest::prelude::*;
use std::collections::BTreeMap;

const ROUND_MS: u64 = 20_000;
/// Four hours.
const ROUNDS: u64 = 720;

fn start(rng: &mut Rng) -> Input {
    let switches: Vec<(NodeId, u64)> =
        (0..40).map(|_| (NodeId(rng.below(5) + 1), rng.below(1_000))).collect();
    cluster(5, switches)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "test-all: slow"]
    fn a_switch_rests_after_each_move_and_does_not_return_whatever_happens(seed: u64) {
        let mut rng = Rng(seed);
        let mut input = start(&mut rng);
        let mut last: BTreeMap<Dpid, (u64, Option<NodeId>)> = BTreeMap::new();
        let mut moves = 0;
        for _ in 0..ROUNDS {
            input.now_ms += ROUND_MS;
            disturb(&mut input, &mut rng);
            let plan = Plan::balance(&input);
            for it in &plan.moves {
                let Some((at, from)) = last.insert(it.dpid, (input.now_ms, it.from)) else { continue };
                let rested = input.now_ms - at;
                prop_assert!(rested >= input.settings.cooldown_ms, "{it:?} after {rested} ms");
                let may_return = from != Some(it.to) || rested >= input.settings.return_ms;
                prop_assert!(may_return, "{it:?} returns after {rested} ms");
            }
            moves += plan.moves.len();
            carry_out(&mut input, &plan);
        }
        prop_assert!(moves > 100, "the balancer had work: {moves} moves");
    }

    #[test]
    #[ignore = "test-all: slow"]
    fn once_settled_nothing_moves_while_smoothed_loads_vary_a_little(seed: u64) {
        let mut rng = Rng(seed);
        let mut input = start(&mut rng);
        let means: BTreeMap<Dpid, u64> = input.switches.iter().map(|(&it, s)| (it, s.load)).collect();
        let mut settling = 0;
        for round in 0..ROUNDS {
            input.now_ms += ROUND_MS;
            for (dpid, switch) in &mut input.switches {
                switch.load = rng.noisy(means[dpid], 5);
            }
            let plan = Plan::balance(&input);
            prop_assert!(plan.moves.is_empty() || round < 3, "round {round}: {:?}", plan.moves);
            settling += plan.moves.len();
            carry_out(&mut input, &plan);
        }
        prop_assert!(settling > 0);
    }
}

/// Has a few switches change their load at once, and now and then a node refuse more switches.
fn disturb(input: &mut Input, rng: &mut Rng) {
    for switch in input.switches.values_mut() {
        if rng.below(50) == 0 {
            switch.load = rng.below(1_000);
        }
    }
    let node = input.nodes.get_mut(&NodeId(rng.below(5) + 1)).unwrap();
    node.state = if rng.below(4) == 0 { NodeState::Cordoned } else { NodeState::Up };
}
