//! Moves that the cluster plans by itself, with the crate [`balance`]: `round` spreads the load, and `rules` keeps the placement.
//!
//! Both run at the leader of the log, and put each plan there as a group migration.

mod round;
mod rules;

pub(crate) use round::keep;
pub(crate) use rules::keep as keep_rules;

use crate::cluster::log::Log;
use crate::log_target;
use balance::{Input, Meter, Move, NodeId, Plan};
use baton_proto::admin::ListLoadsReply;
use migration::ownership::{GroupMove, GroupOrder, Motive, Op, Ownership};

/// Takes in how many packet-ins switches have sent until now.
pub fn count(meter: &mut Meter, told: &ListLoadsReply, now_ms: u64) {
    for load in &told.loads {
        if let Ok(dpid) = load.dpid.parse() {
            meter.count(dpid, NodeId(load.node), load.packet_ins, now_ms);
        }
    }
}

/// Returns the cluster with the loads that a meter has counted.
pub fn weighed(mut input: Input, meter: &Meter) -> Input {
    for (&dpid, switch) in &mut input.switches {
        switch.load = meter.load(dpid);
    }
    input
}

/// Returns whether nobody else moves switches: the cluster does not get in the way of an operator or a drain.
fn is_still(state: &Ownership) -> bool {
    state.running_groups().next().is_none()
        && state.nodes().values().all(|node| node.running_drain().is_none())
        && state.switches().values().all(|switch| switch.migration.is_none())
}

/// Has the moves of a plan made in turn. The rest is dropped if one fails, since the next look plans anew.
async fn begin(log: &Log, actor: String, motive: Motive, plan: Plan) {
    if plan.moves.is_empty() {
        return;
    }
    // The reasons of all moves share one entry of the log.
    let room = consensus::MAX_COMMAND_BYTES / 2 / plan.moves.len().min(MAX_MOVES);
    let step = |Move { dpid, to, reason, .. }| {
        let mut reason = format!("{motive} {reason}");
        reason.truncate(reason.floor_char_boundary(room));
        GroupMove { dpid, to, reason }
    };
    let moves = plan.moves.into_iter().take(MAX_MOVES).map(step).collect();
    let op = Op::BeginGroup {
        order: GroupOrder { moves, parallel: 1, returns: false },
        reason: String::new(),
    };
    let begun = log.decide_for(actor, op).await.map(|reply| reply.result);
    tracing::info!(target: log_target::BALANCING, ?motive, ?begun, "the leader has planned moves");
}

/// Moves of one plan that are carried out; the next plan has the rest.
const MAX_MOVES: usize = 1_000;
