//! The load that nodes have reported to this one. An idle node reports nothing.

use migration::NodeId;
use migration::ownership::Ownership;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The load of each node, and when it was reported.
#[derive(Debug, Default)]
pub struct Busy(Mutex<BTreeMap<NodeId, (NodeLoad, Instant)>>);

/// What keeps a node from answering at once.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct NodeLoad {
    /// Tenths of a processor that it spends on packet-ins.
    pub(crate) tenths: u32,
    /// Length of its recurring stalls; 0 if it runs steadily.
    pub(crate) stall_ms: u32,
}

/// How long a report is valid: usually longer than the pause between two bursts.
const REPORT_TTL: Duration = Duration::from_secs(3);
/// Recurring stalls from this length on change where switches go.
const LONG_STALL_MS: u32 = 50;

impl Busy {
    pub(crate) fn note(&self, node: NodeId, load: NodeLoad) {
        let mut reports = self.0.lock();
        reports.insert(node, (load, Instant::now()));
    }

    /// Returns the tenths of a processor that busy nodes spend on packet-ins.
    pub fn tenths(&self) -> BTreeMap<NodeId, u32> {
        self.now(|load| load.tenths)
    }

    /// Removes the candidates that stall more than twice as long as the steadiest. A race is no protection from them: they win
    /// between two stalls.
    pub fn keep_steady(&self, candidates: &mut Vec<NodeId>) {
        let stalls = self.now(|load| load.stall_ms);
        let stall_ms = |node: &NodeId| stalls.get(node).copied().unwrap_or_default();
        let least_ms = candidates.iter().map(stall_ms).min().unwrap_or_default();
        candidates.retain(|node| stall_ms(node) <= least_ms.saturating_mul(2));
    }

    /// Returns the nodes that drains, failovers and the balancer avoid. Short stalls come and go, and must not skew their plans.
    pub fn stalling(&self, state: &Ownership) -> Vec<NodeId> {
        let takers = state.nodes().iter().filter(|(_, node)| node.takes_switches());
        self.stalling_among(takers.map(|(id, _)| *id).collect())
    }

    fn stalling_among(&self, nodes: Vec<NodeId>) -> Vec<NodeId> {
        let mut steady = nodes.clone();
        self.keep_steady(&mut steady);
        let stalls = self.now(|load| load.stall_ms);
        let is_long = |node: &NodeId| stalls.get(node).is_some_and(|ms| *ms >= LONG_STALL_MS);
        nodes.into_iter().filter(|node| is_long(node) && !steady.contains(node)).collect()
    }

    fn now(&self, figure: fn(NodeLoad) -> u32) -> BTreeMap<NodeId, u32> {
        let mut reports = self.0.lock();
        reports.retain(|_, (_, at)| at.elapsed() < REPORT_TTL);
        reports.iter().map(|(&node, &(load, _))| (node, figure(load))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_stalls_is_a_candidate_only_if_none_is_much_steadier() {
        let busy = Busy::default();
        for (node, stall_ms) in [(2, 15), (3, 30), (4, 31)] {
            busy.note(NodeId(node), NodeLoad { tenths: 0, stall_ms });
        }
        let steady = |nodes: &[u64]| {
            let mut nodes = nodes.iter().copied().map(NodeId).collect();
            busy.keep_steady(&mut nodes);
            nodes.iter().map(|node| node.0).collect::<Vec<_>>()
        };
        assert_eq!(steady(&[5, 2, 1]), [5, 1]);
        assert_eq!(steady(&[4, 3, 2]), [3, 2]);
        assert_eq!(steady(&[4]), [4]);
        busy.note(NodeId(5), NodeLoad { tenths: 0, stall_ms: LONG_STALL_MS });
        assert_eq!(busy.stalling_among((1..=5).map(NodeId).collect()), [NodeId(5)]);
        assert_eq!(busy.stalling_among(vec![NodeId(4), NodeId(5)]), []);
    }
}
