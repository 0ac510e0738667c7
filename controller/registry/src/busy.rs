//! The load that nodes have reported to this one. An idle node reports nothing.

use balance::Relief;
use baton_proto::admin::NodeDemand;
use baton_proto::peer::Busy as Report;
use migration::NodeId;
use openflow::Dpid;
use parking_lot::Mutex;
use state::Ownership;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The load of each node, and when it was reported.
#[derive(Debug, Default)]
pub struct Busy(Mutex<BTreeMap<NodeId, (Report, Instant)>>);

/// How long a report is valid: usually longer than the pause between two bursts.
const REPORT_TTL: Duration = Duration::from_secs(3);
/// The same for its demand and backlog, which change quickly. One report may be missing.
const DEMAND_TTL: Duration = Duration::from_millis(1_250);
/// Recurring stalls from this length on change where switches go.
const LONG_STALL_MS: u32 = 50;

impl Busy {
    pub fn note(&self, report: Report) {
        self.0.lock().insert(NodeId(report.node), (report, Instant::now()));
    }

    /// Returns the demand and the backlog of each busy node.
    pub fn demands(&self) -> Vec<NodeDemand> {
        let reports = self.0.lock();
        let recent = reports.values().filter(|(_, at)| at.elapsed() < DEMAND_TTL);
        let demands = recent.map(|(report, _)| NodeDemand {
            node: report.node,
            demand: f64::from(report.demand_permille) / 1e3,
            backlog: report.backlog,
            wait_ms: report.wait_ms,
            dpid: if report.wait_ms > 0 { Dpid(report.dpid).to_string() } else { String::new() },
            nodes_needed: f64::from(report.needed_permille) / 1e3,
        });
        demands.filter(|node| node.demand > 0.0 || node.backlog > 0).collect()
    }

    /// Returns how many nodes the load of the cluster needs.
    pub fn nodes_needed(&self) -> u32 {
        (self.demands().iter().map(|node| node.nodes_needed).sum::<f64>().ceil() as u32).max(1)
    }

    /// Returns the nodes that are full, or at which packet-ins wait long.
    pub fn overloaded(&self) -> Vec<NodeId> {
        let due =
            self.demands().into_iter().filter(|node| Relief::is_due(node.demand, node.wait_ms));
        due.map(|node| NodeId(node.node)).collect()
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

    fn now(&self, figure: fn(Report) -> u32) -> BTreeMap<NodeId, u32> {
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
            busy.note(Report { node, stall_ms, ..Report::default() });
        }
        let steady = |nodes: &[u64]| {
            let mut nodes = nodes.iter().copied().map(NodeId).collect();
            busy.keep_steady(&mut nodes);
            nodes.iter().map(|node| node.0).collect::<Vec<_>>()
        };
        assert_eq!(steady(&[5, 2, 1]), [5, 1]);
        assert_eq!(steady(&[4, 3, 2]), [3, 2]);
        assert_eq!(steady(&[4]), [4]);
        busy.note(Report { node: 5, stall_ms: LONG_STALL_MS, ..Report::default() });
        assert_eq!(busy.stalling_among((1..=5).map(NodeId).collect()), [NodeId(5)]);
        assert_eq!(busy.stalling_among(vec![NodeId(4), NodeId(5)]), []);
    }
}
