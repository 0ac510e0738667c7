//! Places switches one by one: for changes that are too large to be solved exactly.

use super::Options;
use crate::{NodeId, Placement};
use openflow::Dpid;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// How often all switches that break a rule are placed again.
const ROUNDS: usize = 32;

/// Returns a place for each switch, if all rules can be kept like this.
pub(super) fn search(others: &Placement<'_>, options: &Options) -> Option<BTreeMap<Dpid, NodeId>> {
    let mut placement = others.clone();
    let mut order: Vec<Dpid> = options.keys().copied().collect();
    // What has the least choice and the most load is the hardest to place later.
    order.sort_by_key(|dpid| (options[dpid].len(), Reverse(others.weight(*dpid))));
    order.iter().for_each(|&dpid| place(&mut placement, dpid, &options[&dpid]));
    for _ in 0..ROUNDS {
        let troubled = |dpid: &Dpid| breaks(&placement, *dpid) > 0;
        let troubled: Vec<Dpid> = order.iter().copied().filter(troubled).collect();
        if troubled.is_empty() {
            return Some(places(&placement, options));
        }
        // All of them make room before the first is placed again.
        troubled.iter().for_each(|&dpid| placement.lift(dpid));
        troubled.iter().for_each(|&dpid| place(&mut placement, dpid, &options[&dpid]));
        // Those that were in the way go first next time.
        order.sort_by_key(|dpid| !troubled.contains(dpid));
    }
    None
}

/// Returns whether all rules hold for these switches at these places.
pub(super) fn keeps_rules(others: &Placement<'_>, places: &BTreeMap<Dpid, NodeId>) -> bool {
    let mut placement = others.clone();
    places.iter().for_each(|(&dpid, &node)| placement.put(dpid, node));
    places.keys().all(|&dpid| breaks(&placement, dpid) == 0)
}

/// Puts a switch where it breaks the fewest rules: at its owner if that is as good, else where the least load is.
fn place(placement: &mut Placement<'_>, dpid: Dpid, nodes: &[NodeId]) {
    let owner = placement.input.switches[&dpid].owner;
    let key = |&&node: &&NodeId| {
        let broken = placement.broken(&[dpid], node).count();
        (broken, Some(node) != owner, placement.load_of(node), node)
    };
    if let Some(&best) = nodes.iter().min_by_key(key) {
        placement.put(dpid, best);
    }
}

fn breaks(placement: &Placement<'_>, dpid: Dpid) -> usize {
    placement.node_of(dpid).map_or(0, |node| placement.broken(&[dpid], node).count())
}

fn places(placement: &Placement<'_>, options: &Options) -> BTreeMap<Dpid, NodeId> {
    options.keys().filter_map(|&dpid| Some((dpid, placement.node_of(dpid)?))).collect()
}
