//! What moves as one: a switch, or switches that rules keep together.

use crate::{NodeId, NodeState, Placement, Rule};
use openflow::Dpid;
use std::collections::BTreeSet;

/// Switches that move as one.
#[derive(Clone, Debug)]
pub(crate) struct Unit {
    pub(crate) members: Vec<Dpid>,
    pub(crate) load: u64,
    /// The node that has them all.
    pub(crate) at: NodeId,
    /// Whether the balancer may move them now.
    pub(crate) is_free: bool,
}

/// Returns all units that are in one place, at nodes that take part.
pub(crate) fn units(placement: &Placement<'_>) -> Vec<Unit> {
    let sets = bound(placement).into_iter();
    sets.filter_map(|members| unit(placement, members.into_iter().collect())).collect()
}

fn unit(placement: &Placement<'_>, members: Vec<Dpid>) -> Option<Unit> {
    let at = placement.node_of(*members.first()?)?;
    let takes_part = placement.input.nodes.get(&at)?.state == NodeState::Up;
    let is_whole = members.iter().all(|&dpid| placement.node_of(dpid) == Some(at));
    let load = members.iter().map(|&dpid| placement.weight(dpid)).sum();
    let is_free = members.iter().all(|&dpid| is_free(placement, dpid));
    (takes_part && is_whole).then_some(Unit { members, load, at, is_free })
}

fn is_free(placement: &Placement<'_>, dpid: Dpid) -> bool {
    let (input, switch) = (&placement.input, &placement.input.switches[&dpid]);
    let is_held = switch.moved.is_some_and(|moved| input.settings.holds(moved, input.now_ms));
    // An owner without a session could not hand the switch over.
    let is_served = switch.owner.is_some_and(|owner| switch.connected.contains(&owner));
    switch.pin.is_none() && !is_held && is_served
}

/// Returns the sets of switches that rules bind together, and each other switch alone.
fn bound(placement: &Placement<'_>) -> Vec<BTreeSet<Dpid>> {
    let known = &placement.input.switches;
    let mut sets: Vec<BTreeSet<Dpid>> = Vec::new();
    for rule in &placement.input.rules {
        let Rule::Together { switches } = rule else { continue };
        let mut merged: BTreeSet<Dpid> =
            switches.iter().copied().filter(|dpid| known.contains_key(dpid)).collect();
        sets.retain(|set| {
            let is_apart = set.is_disjoint(&merged);
            if !is_apart {
                merged.extend(set);
            }
            is_apart
        });
        sets.push(merged);
    }
    let bound: BTreeSet<Dpid> = sets.iter().flatten().copied().collect();
    let alone = known.keys().filter(|dpid| !bound.contains(dpid));
    sets.extend(alone.map(|&dpid| BTreeSet::from([dpid])));
    // The order of the rules must not matter.
    sets.sort();
    sets
}
