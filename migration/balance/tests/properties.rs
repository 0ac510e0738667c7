//! What holds of every plan, whatever the cluster looks like.

#![allow(clippy::unwrap_used)]

mod common;

use balance::{Input, MAX_LOAD, Moved, Node, NodeId, NodeState, Plan, Refusal, Rule, Switch};
use common::{carry_out, holds, imbalance, owners};
use openflow::Dpid;
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::sample::select;
use std::collections::{BTreeMap, BTreeSet};

const NODES: u64 = 5;
const NOW_MS: u64 = 1_000_000_000;

/// Mostly loads that can be balanced; and the edges.
fn load() -> impl Strategy<Value = u64> {
    prop_oneof![12 => 0..100_u64, 1 => select(vec![0, 10_000, MAX_LOAD, u64::MAX])]
}

fn node() -> impl Strategy<Value = Node> {
    let states = vec![NodeState::Cordoned, NodeState::Draining, NodeState::Down];
    let state = prop_oneof![6 => Just(NodeState::Up), 1 => select(states)];
    let capacity = prop::option::weighted(0.2, 0..800_u64);
    (state, capacity, select(vec!["north", "south"])).prop_map(|(state, capacity, region)| Node {
        state,
        capacity,
        region: region.to_owned(),
        ..Node::default()
    })
}

/// Nodes are drawn from one more than there are: the cluster may have removed it.
fn switch() -> impl Strategy<Value = Switch> {
    let node = || (1..=NODES + 1).prop_map(NodeId);
    let all: BTreeSet<NodeId> = (1..=NODES).map(NodeId).collect();
    let connected = prop_oneof![6 => Just(all), 1 => btree_set(node(), 0..4)];
    let moved = (0..400_000_u64, any::<bool>()).prop_map(|(ago, by_operator)| Moved {
        at_ms: NOW_MS - ago,
        by_operator,
        from: None,
    });
    (
        prop::option::weighted(0.95, node()),
        load(),
        connected,
        prop::option::weighted(0.1, node()),
        select(vec!["", "red", "blue"]),
        prop::option::weighted(0.2, moved),
    )
        .prop_map(|(owner, load, connected, pin, tenant, moved)| Switch {
            round_trips_ms: Default::default(),
            owner,
            load,
            connected,
            pin,
            tenant: tenant.to_owned(),
            moved,
        })
}

fn rule() -> impl Strategy<Value = Rule> {
    let some = || btree_set((1..20_u64).prop_map(Dpid), 0..4);
    let regions = btree_set(select(vec!["north".to_owned(), "south".to_owned()]), 1..3);
    prop_oneof![
        some().prop_map(|switches| Rule::Together { switches }),
        some().prop_map(|switches| Rule::Apart { switches }),
        (some(), regions).prop_map(|(switches, regions)| Rule::Region { switches, regions }),
        (1..6_usize).prop_map(|most| Rule::Spread { tenant: "red".to_owned(), most }),
    ]
}

fn input(switches: usize) -> impl Strategy<Value = Input> {
    let nodes = vec(node(), 0..=NODES as usize);
    (nodes, vec(switch(), 0..switches), vec(rule(), 0..5), 0..12_usize).prop_map(
        |(nodes, switches, rules, budget)| {
            let mut input = Input {
                now_ms: NOW_MS,
                nodes: (1..).map(NodeId).zip(nodes).collect(),
                switches: (1..).map(Dpid).zip(switches).collect(),
                rules,
                ..Input::default()
            };
            input.settings.budget = budget;
            input
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_plan_breaks_no_rule_and_moves_only_what_it_may(input in input(24)) {
        let plan = Plan::balance(&input);
        let mut after = input.clone();
        carry_out(&mut after, &plan);
        for rule in Rule::all(&input).iter().filter(|rule| holds(rule, &input, &owners(&input))) {
            prop_assert!(holds(rule, &after, &owners(&after)), "{rule} no longer holds: {plan:?}");
        }
        let moved: BTreeSet<Dpid> = plan.moves.iter().map(|it| it.dpid).collect();
        prop_assert!(moved.len() == plan.moves.len() && moved.len() <= input.settings.budget);
        for it in &plan.moves {
            let switch = &input.switches[&it.dpid];
            let rested = switch.moved.is_none_or(|it| !it.by_operator && NOW_MS - it.at_ms >= 300_000);
            prop_assert!(rested && switch.pin.is_none() && switch.connected.contains(&it.to));
            prop_assert_eq!(input.nodes[&it.to].state, NodeState::Up);
        }
    }

    #[test]
    fn a_plan_never_worsens_the_imbalance(input in input(24)) {
        let plan = Plan::balance(&input);
        let (before, after) = (imbalance(&plan.before), imbalance(&plan.after));
        let is_less = after < before;
        prop_assert!(after <= before && is_less != plan.moves.is_empty(), "{:?}", plan);
        prop_assert_eq!(plan.moves.is_empty(), plan.idle.is_some());
        let mut next = input;
        carry_out(&mut next, &plan);
        prop_assert_eq!(Plan::balance(&next).before, plan.after);
    }

    #[test]
    fn the_order_of_the_rules_does_not_matter(input in input(24)) {
        let mut turned = input.clone();
        turned.rules.reverse();
        prop_assert_eq!(Plan::balance(&turned), Plan::balance(&input));
        let some: BTreeSet<Dpid> = input.switches.keys().copied().take(4).collect();
        prop_assert_eq!(Plan::change(&turned, &some), Plan::change(&input, &some));
    }

    #[test]
    fn a_change_is_what_trying_all_places_finds(input in input(5)) {
        let all: BTreeSet<Dpid> = input.switches.keys().copied().collect();
        let fewest = fewest_moves(&input);
        match Plan::change(&input, &all) {
            Ok(plan) => {
                let kept = plan.moves.iter().filter(|it| could_stay(&input, it.dpid)).count();
                prop_assert_eq!(Some(kept), fewest, "{:?}", plan);
            }
            Err(Refusal::Conflict(rules)) => {
                prop_assert_eq!(fewest, None);
                check_conflict(&input, &rules)?;
            }
            Err(other) => {
                prop_assert!(matches!(other, Refusal::NoNode(_)), "{}", other);
                prop_assert_eq!(fewest, None);
            }
        }
    }

    #[test]
    fn a_large_change_keeps_the_rules_or_is_refused(input in input(24)) {
        let all: BTreeSet<Dpid> = input.switches.keys().copied().collect();
        if let Ok(plan) = Plan::change(&input, &all) {
            let mut after = input;
            carry_out(&mut after, &plan);
            for rule in Rule::all(&after) {
                prop_assert!(holds(&rule, &after, &owners(&after)), "{rule} does not hold: {plan:?}");
            }
        }
    }
}

/// Rules in a conflict cannot hold; without any one of them, the others can.
fn check_conflict(input: &Input, rules: &[Rule]) -> Result<(), TestCaseError> {
    let possible = |rules: &[Rule]| every_placement(input).any(|at| keeps(input, rules, &at));
    prop_assert!(!possible(rules));
    for left_out in 0..rules.len() {
        let mut fewer = rules.to_vec();
        fewer.remove(left_out);
        prop_assert!(possible(&fewer), "{} is not needed", rules[left_out]);
    }
    Ok(())
}

fn keeps(input: &Input, rules: &[Rule], at: &BTreeMap<Dpid, NodeId>) -> bool {
    rules.iter().all(|rule| holds(rule, input, at))
}

/// Returns how many switches have to leave a node that could keep them.
fn fewest_moves(input: &Input) -> Option<usize> {
    let rules = Rule::all(input);
    let leaves = |at: &BTreeMap<Dpid, NodeId>| {
        let gone = |dpid: &Dpid| input.switches[dpid].owner != Some(at[dpid]);
        at.keys().filter(|dpid| gone(dpid) && could_stay(input, **dpid)).count()
    };
    every_placement(input).filter(|at| keeps(input, &rules, at)).map(|at| leaves(&at)).min()
}

fn could_stay(input: &Input, dpid: Dpid) -> bool {
    input.switches[&dpid].owner.is_some_and(|owner| places(input, dpid).contains(&owner))
}

/// Returns the nodes that may have a switch.
fn places(input: &Input, dpid: Dpid) -> Vec<NodeId> {
    let switch = &input.switches[&dpid];
    let may_have = |&node: &NodeId| match input.nodes.get(&node).map(|it| it.state) {
        Some(NodeState::Up) => true,
        Some(NodeState::Cordoned) => switch.owner == Some(node),
        _ => false,
    };
    switch.connected.iter().copied().filter(may_have).collect()
}

fn every_placement(input: &Input) -> impl Iterator<Item = BTreeMap<Dpid, NodeId>> {
    let mut all = vec![BTreeMap::new()];
    for &dpid in input.switches.keys() {
        let with = |at: &BTreeMap<Dpid, NodeId>, node: NodeId| {
            let mut at = at.clone();
            at.insert(dpid, node);
            at
        };
        let nodes = places(input, dpid);
        all = all.iter().flat_map(|at| nodes.iter().map(move |&node| with(at, node))).collect();
    }
    all.into_iter()
}
