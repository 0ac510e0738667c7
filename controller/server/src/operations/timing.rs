//! The timing in force, and the delays that it follows.

use super::Operations;
use baton_pki::utc::millis;
use baton_proto::admin::{NodeDelays, Timing};
use consensus::Delays;
use migration::NodeId;

impl Operations {
    /// Returns this node's timing, and what the nodes in contact have measured.
    pub(super) fn timing(&self) -> Timing {
        let consensus = &self.node.consensus;
        let (timing, fixed) = (consensus.timing(), consensus.fixed());
        let of_node = |(node, delays): (NodeId, Delays)| NodeDelays {
            node: node.0,
            round_trip_us: delays.round_trip.as_micros() as u64,
            sync_us: delays.sync.as_micros() as u64,
            leases_lapsed: delays.leases_lapsed,
            pending_sync_us: delays.pending_sync.as_micros() as u64,
            lag: consensus.lag(&delays),
        };
        Timing {
            lease_ms: millis(timing.lease),
            detect_ms: millis(timing.detection()),
            election_min_ms: millis(timing.election_min),
            election_max_ms: millis(timing.election_max),
            leases_fixed: fixed.leases,
            elections_fixed: fixed.elections,
            commit_ms: millis(consensus.worst_delays().commit()),
            nodes: consensus.delays().into_iter().map(of_node).collect(),
        }
    }
}
