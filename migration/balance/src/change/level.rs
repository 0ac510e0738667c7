//! Levels the load of nodes with the switches that have to move anyway.

use super::Options;
use crate::{NodeId, Placement};
use openflow::Dpid;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Moving switches up to which pairs of them are exchanged too: the more there are, the less it gains, and the longer it takes.
const MAX_EXCHANGED: usize = 64;

/// A better place for one switch, or for two.
type Shift = Vec<(Dpid, NodeId)>;

/// Returns better places for switches that do not stay with their owners: no other one has to move for it.
pub(super) fn level(
    others: &Placement<'_>,
    options: &Options,
    mut places: BTreeMap<Dpid, NodeId>,
) -> BTreeMap<Dpid, NodeId> {
    let mut placement = others.clone();
    places.iter().for_each(|(&dpid, &node)| placement.put(dpid, node));
    let owner = |dpid: Dpid| others.input.switches[&dpid].owner;
    let moving = places.iter().filter(|&(&dpid, &node)| owner(dpid) != Some(node));
    let moving: Vec<Dpid> = moving.map(|(&dpid, _)| dpid).collect();
    // Each shift lowers the sum of squares, so that this ends.
    while let Some(shift) = best(&mut placement, options, &moving) {
        shift.iter().for_each(|&(dpid, node)| placement.put(dpid, node));
        places.extend(shift);
    }
    places
}

fn best(placement: &mut Placement<'_>, options: &Options, moving: &[Dpid]) -> Option<Shift> {
    let alone = moving.iter().flat_map(|&it| options[&it].iter().map(move |&to| vec![(it, to)]));
    if let Some(shift) = choose(placement, alone.collect()) {
        return Some(shift);
    }
    let pairs = moving.iter().flat_map(|&one| moving.iter().map(move |&other| (one, other)));
    let exchange = |(one, other): (Dpid, Dpid)| {
        let shift = vec![(one, placement.node_of(other)?), (other, placement.node_of(one)?)];
        shift.iter().all(|(dpid, to)| options[dpid].contains(to)).then_some(shift)
    };
    let is_small = moving.len() <= MAX_EXCHANGED;
    let exchanges = pairs.filter(|_| is_small).filter_map(exchange).collect();
    choose(placement, exchanges)
}

/// Returns the shift that gains the most of those that keep all rules.
fn choose(placement: &mut Placement<'_>, shifts: Vec<Shift>) -> Option<Shift> {
    let gains = shifts.into_iter().filter_map(|shift| Some((gain(placement, &shift)?, shift)));
    let mut gains: Vec<(u128, Shift)> = gains.collect();
    // Equal gains keep their order.
    gains.sort_by_key(|(gain, _)| Reverse(*gain));
    gains.into_iter().map(|(_, shift)| shift).find(|shift| keeps_rules(placement, shift))
}

/// Returns half of what a shift takes off the sum of squared loads, if anything.
fn gain(placement: &Placement<'_>, shift: &[(Dpid, NodeId)]) -> Option<u128> {
    let &(dpid, to) = shift.first()?;
    let back = shift.get(1).map_or(0, |(other, _)| placement.weight(*other));
    let moved = placement.weight(dpid).checked_sub(back)?;
    let from = placement.load_of(placement.node_of(dpid)?);
    let rest = from.checked_sub(placement.load_of(to))?.checked_sub(moved)?;
    Some(u128::from(moved) * u128::from(rest)).filter(|gain| *gain > 0)
}

fn keeps_rules(placement: &mut Placement<'_>, shift: &[(Dpid, NodeId)]) -> bool {
    let before: Vec<_> = shift.iter().map(|(dpid, _)| (*dpid, placement.node_of(*dpid))).collect();
    shift.iter().for_each(|&(dpid, to)| placement.put(dpid, to));
    let keeps = shift.iter().all(|&(dpid, to)| placement.broken(&[dpid], to).next().is_none());
    for (dpid, node) in before {
        node.into_iter().for_each(|node| placement.put(dpid, node));
    }
    keeps
}
