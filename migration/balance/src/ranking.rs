//! Which node is the best for a switch: drains, failover, `--auto` and the balancer all rank nodes like this.
//!
//! Nodes are ranked as [C3](https://www.usenix.org/conference/nsdi15/technical-sessions/presentation/suresh) ranks replicas. With
//! the response time *R*, the service time 1/µ, and *q* = 1 + outstanding · *n* + queue, the least of
//!
//! ```text
//! R - 1/µ + q³/µ
//! ```
//!
//! is the best. Response time alone is a bad measure: all who choose see the same fastest node, and overload it together. The
//! cube makes a long queue costly, and what is on its way counts before the node itself can feel it.

use crate::{Feedback, NodeId, Placement, Rule};
use openflow::Dpid;

/// A node that could take a switch.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Candidate {
    /// The node.
    pub node: NodeId,
    /// Rules that it would break. Failover may have no better choice; all others leave such a node out.
    pub breaks: Vec<Rule>,
}

impl Feedback {
    fn score(self, outstanding: u64, choosers: u32) -> u128 {
        let coming = outstanding.saturating_mul(choosers.into());
        let q = u128::from(coming.saturating_add(self.queue)) + 1;
        // As q is at least 1, this order of the terms never goes below zero.
        let excess = q.saturating_mul(q).saturating_mul(q) - 1;
        excess.saturating_mul(self.service_us.into()).saturating_add(self.response_us.into())
    }
}

impl Placement<'_> {
    /// Returns the nodes that could take a switch, the best first: those that break the fewest rules, of these by C3, then by load.
    ///
    /// The node that has it now is not among them. To place several switches, [give](Self::give) each to its node before the next
    /// is ranked.
    pub fn rank(&self, dpid: Dpid) -> Vec<Candidate> {
        let able = |node: &NodeId| self.node_of(dpid) != Some(*node) && self.can_serve(*node, dpid);
        let candidate = |node: NodeId| Candidate {
            node,
            breaks: self.broken(&[dpid], node).cloned().collect(),
        };
        let mut all: Vec<Candidate> =
            self.order().into_iter().filter(able).map(candidate).collect();
        // Stable: nodes that break as many rules keep their order.
        all.sort_by_key(|candidate| candidate.breaks.len());
        all
    }

    /// Returns all nodes, the best first, whatever the switch.
    pub(crate) fn order(&self) -> Vec<NodeId> {
        let usual = self.usual_feedback();
        let key = |&node: &NodeId| {
            let feedback = self.input.nodes[&node].feedback.unwrap_or(usual);
            let choosers = self.input.settings.choosers;
            (feedback.score(self.outstanding(node), choosers), self.load_of(node), node)
        };
        let mut nodes: Vec<NodeId> = self.input.nodes.keys().copied().collect();
        nodes.sort_by_cached_key(key);
        nodes
    }

    /// Returns what a silent node is taken to be like: the middle of the others. If all are silent, only loads count.
    fn usual_feedback(&self) -> Feedback {
        let known = self.input.nodes.values().filter_map(|node| node.feedback);
        let mut known: Vec<Feedback> = known.collect();
        known.sort_by_key(|feedback| feedback.score(0, 1));
        known.get(known.len() / 2).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::input;

    #[test]
    fn a_long_queue_weighs_more_than_a_slow_answer() {
        let fast = Feedback { response_us: 100, service_us: 10, queue: 4 };
        let slow = Feedback { response_us: 900, service_us: 10, queue: 0 };
        // 100 - 10 + 5³ · 10, and 900 - 10 + 10.
        assert_eq!([fast, slow].map(|it| it.score(0, 1)), [1_340, 900]);
        // Two are on their way there from each of three choosers: q = 7.
        assert_eq!(slow.score(2, 3), 900 - 10 + 343 * 10);
        let worst = Feedback { response_us: u64::MAX, service_us: u64::MAX, queue: u64::MAX };
        assert_eq!(worst.score(u64::MAX, u32::MAX), u128::MAX);
    }

    #[test]
    fn switches_that_are_given_away_one_by_one_spread_over_the_nodes() {
        let mut input = input(4, &[(1, 10), (1, 10), (1, 10), (1, 10), (1, 10), (1, 10)]);
        for (node, response_us) in [(2, 100), (3, 101), (4, 102)] {
            let feedback = Feedback { response_us, service_us: 50, queue: 0 };
            input.nodes.get_mut(&NodeId(node)).unwrap().feedback = Some(feedback);
        }
        let mut placement = Placement::new(&input);
        let mut taken = Vec::new();
        for &dpid in input.switches.keys() {
            let best = placement.rank(dpid)[0].node;
            placement.give(dpid, best);
            taken.push(best.0);
        }
        assert_eq!(taken, [2, 3, 4, 2, 3, 4]);
    }

    #[test]
    fn without_feedback_the_least_load_wins_and_a_broken_rule_comes_last() {
        let mut input = input(4, &[(1, 10), (2, 30), (3, 20), (4, 40)]);
        input.nodes.get_mut(&NodeId(3)).unwrap().capacity = Some(25);
        let ranked = Placement::new(&input).rank(Dpid(1));
        let nodes: Vec<u64> = ranked.iter().map(|it| it.node.0).collect();
        assert_eq!(nodes, [2, 4, 3]);
        assert_eq!(ranked[2].breaks, [Rule::Capacity { node: NodeId(3), load: 25 }]);
    }
}
