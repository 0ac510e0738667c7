//! The loads that nodes report, as the input of plans.

use crate::cluster::query;
use balance::{Demand, Input, NodeId};
use baton_proto::admin::{ListLoadsReply, Load};
use baton_registry::Registry;
use baton_transport::security::Security;
use consensus::Consensus;
use openflow::Dpid;
use state::{DrainPlan, Ownership};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::timeout;

/// What the load says about the targets of a drain.
#[derive(Debug, Default)]
pub struct DrainTargets {
    /// The best node for each busy switch.
    best: BTreeMap<Dpid, NodeId>,
    /// Nodes that the other switches avoid.
    overloaded: Vec<NodeId>,
}

/// While no node has this demand, a drain evens out the numbers of switches.
const NOTABLE_DEMAND: f64 = 0.25;
/// How long a drain waits for the loads.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

impl DrainTargets {
    /// Asks all nodes for their loads if any is busy, for a drain of `drained`. `me` is this node.
    pub async fn measure(
        me: NodeId,
        security: &Security,
        consensus: &Consensus,
        registry: &Registry,
        drained: NodeId,
    ) -> Self {
        let mut targets = Self { overloaded: registry.busy.overloaded(), ..Self::default() };
        let is_busy = registry.busy.demands().iter().any(|node| node.demand >= NOTABLE_DEMAND);
        if (is_busy || !targets.overloaded.is_empty())
            && let Ok(loads) =
                timeout(DRAIN_TIMEOUT, query::loads(me, security, consensus, registry)).await
        {
            let mut input = with_round_trips(consensus.read(Ownership::outlook), &loads);
            let stalling = consensus.read(|state| registry.busy.stalling(state));
            input.nodes.retain(|id, _| !loads.silent.contains(&id.0) && !stalling.contains(id));
            targets.best = input.drain_targets(drained, &demands(&input, &loads));
        }
        targets
    }

    /// Plans as [`Ownership::drain_plan`] does. The load decides among nodes that are `avoided` alike.
    pub fn plan<A: Ord>(
        &self,
        state: &Ownership,
        drained: NodeId,
        avoided: impl Fn(Dpid, NodeId) -> A,
    ) -> DrainPlan {
        state.drain_plan(drained, |dpid, to| {
            (avoided(dpid, to), self.best.get(&dpid) != Some(&to), self.overloaded.contains(&to))
        })
    }
}

/// Returns `input` with the distances between switches and nodes.
pub fn with_round_trips(mut input: Input, reply: &ListLoadsReply) -> Input {
    for load in &reply.loads {
        if let Some(switch) = load.dpid.parse().ok().and_then(|dpid| input.switches.get_mut(&dpid))
        {
            switch
                .round_trips_ms
                .extend(load.round_trips.iter().map(|trip| (NodeId(trip.node), trip.ms)));
        }
    }
    input
}

/// Returns the demand of each switch, as its owner in `input` reports it.
pub(super) fn demands(input: &Input, reply: &ListLoadsReply) -> BTreeMap<Dpid, Demand> {
    let demand = |load: &Load| {
        let (dpid, Load { backlog, wait_ms, .. }) = (load.dpid.parse().ok()?, load.clone());
        // Without a measured time for a packet-in, only the answers are known.
        let (offered_per_s, service_s) = match load.service_us > 0.0 {
            true => (load.offered_per_s, load.service_us / 1e6),
            false => (load.packet_ins_per_s, load.processor / load.packet_ins_per_s.max(1.0)),
        };
        let is_owners = input.switches.get(&dpid)?.owner == Some(NodeId(load.node));
        is_owners.then_some((dpid, Demand { offered_per_s, service_s, backlog, wait_ms }))
    };
    reply.loads.iter().filter_map(demand).collect()
}
