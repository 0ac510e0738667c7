//! A change must not hold up the leader, however hard it is.

#![allow(clippy::print_stdout, clippy::unwrap_used)]

mod common;

use balance::{Input, NodeId, NodeState, Plan, Refusal, Rule};
use common::{Rng, cluster};

/// Plans new places for all switches of a node, or for all there are.
fn plan(input: &Input, of: Option<NodeId>) -> Result<Plan, Refusal> {
    let switches =
        of.map_or_else(|| input.switches.keys().copied().collect(), |node| input.owned_by(node));
    let started = common::used();
    let plan = Plan::change(input, &switches);
    println!("{} switches: {:?}", switches.len(), common::used() - started);
    assert!(common::used() - started < 1_500 * common::time_unit());
    plan
}

/// Returns 12 switches of about the same load at 5 nodes which can carry so much.
fn narrow(rng: &mut Rng, load: u64, capacity: u64) -> Input {
    let switches = (0..12).map(|it| (NodeId(it % 5 + 1), load + rng.below(load / 5)));
    let mut input = cluster(5, switches);
    input.nodes.values_mut().for_each(|node| node.capacity = Some(capacity));
    input
}

#[test]
fn a_node_is_drained_evenly() {
    for seed in 0..20 {
        let mut rng = Rng(seed);
        let owners = (0..12).map(|_| NodeId(6)).chain((0..50).map(|it| NodeId(it % 5 + 1)));
        let owned: Vec<_> = owners.map(|node| (node, 100 + rng.below(100))).collect();
        let mut input = cluster(6, owned);
        input.nodes.get_mut(&NodeId(6)).unwrap().state = NodeState::Draining;
        let plan = plan(&input, Some(NodeId(6))).unwrap();
        assert_eq!(plan.moves.len(), 12);
        assert!(plan.after.spread < 200, "less than a large switch has: {:?}", plan.after);
    }
}

#[test]
fn too_little_capacity_is_proved() {
    let input = narrow(&mut Rng(1), 700, 1_500);
    let Err(Refusal::Conflict(rules)) = plan(&input, None) else { panic!("there is no room") };
    assert_eq!(rules, Rule::all(&input), "all nodes together have too little");
}

/// The capacities add up to enough, and no more than two switches fit each node.
#[test]
fn what_cannot_be_packed_is_refused_soon() {
    for seed in 0..10 {
        let input = narrow(&mut Rng(seed), 500, 1_450);
        assert!(plan(&input, None).is_err());
    }
}
