//! Spreads the load of switches over the nodes while the balancer is on. Runs on the leader.
//!
//! It relieves a node as soon as that reports an overload, and otherwise evens out the smoothed load.
//! The setting and each move are in the log. A new leader measures the load again before it plans.

use super::measured::{demands, with_round_trips};
use crate::alarms::Alarms;
use crate::clock::{millis, unix_ms};
use crate::cluster::log::Log;
use crate::cluster::member::Member;
use crate::cluster::query;
use crate::registry::Registry;
use balance::{Demand, Input, LOAD_OF_ONE, Meter, NodeId, NodeState, Oversized, Plan, Relief};
use migration::ownership::{AlarmKind, GroupId, GroupStage, Motive, Op, Subject};
use openflow::Dpid;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Load samples per smoothing window.
const SAMPLES: u32 = 6;
/// Time between two looks at the nodes' reports.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Time between two plans for relief, and from a move to the next plan: the new owner must measure first.
const RELIEF_INTERVAL: Duration = Duration::from_millis(500);
/// Moves for relief that run at once, unless rules of placement need their order.
const RELIEF_PARALLEL: u32 = 4;
/// For relief, a node that stalls counts as so much further away. It is better than none.
const STALL_DETOUR_MS: u32 = 100;

/// Runs the balancer whenever this node leads and it is on.
pub(crate) async fn run(member: Member, registry: Arc<Registry>, alarms: Alarms, window: Duration) {
    let mut leadership = member.log.consensus.leader();
    while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
        balance(&member, &registry, &alarms, window).await;
        report(&alarms, &[]);
        sleep(RELIEF_INTERVAL).await;
    }
}

/// Plans until the balancer is off or this node no longer leads. The load is smoothed over `window`, and measured for that
/// long before it is evened out.
async fn balance(member: &Member, registry: &Registry, alarms: &Alarms, window: Duration) {
    let (Member { log, security, .. }, began) = (member, Instant::now());
    let (mut meter, mut relief) = (Meter::new(millis(window)), Relief::default());
    let (mut sample_at, mut relieve_at, mut unfinished) = (began, began, false);
    // The last plan that evens out the load, and the nodes that were overloaded before it.
    let mut evening: Option<(GroupId, Vec<NodeId>)> = None;
    let actor = || log.consensus.read(|state| Some(state.balancer()?.note.actor.clone()));
    let leads = || log.consensus.leader().borrow().is_me && log.lease.is_valid();
    while actor().is_some() && leads() {
        sleep(CHECK_INTERVAL).await;
        let (now, overloaded) = (Instant::now(), registry.busy.overloaded());
        let is_worse = |before: &[NodeId]| overloaded.iter().any(|node| !before.contains(node));
        if let Some((group, _)) = evening.take_if(|(_, before)| is_worse(before)) {
            unfinished |= interrupt(log, group).await;
        }
        let is_overloaded = !overloaded.is_empty() || relief.is_under_way();
        if is_overloaded && !log.consensus.read(super::is_idle) {
            relieve_at = now + RELIEF_INTERVAL;
        }
        let (samples, relieves) = (now >= sample_at, is_overloaded && now >= relieve_at);
        if !samples && !relieves {
            continue;
        }
        let loads = query::loads(log.id, security, &log.consensus, registry).await;
        if samples {
            sample_at = now + window / SAMPLES;
            super::count(&mut meter, &loads, millis(began.elapsed()));
        }
        let outlook = log.consensus.read(|state| {
            super::is_idle(state).then(|| (state.outlook(), registry.busy.stalling(state)))
        });
        let (Some((input, stalling)), Some(actor)) = (outlook, actor()) else { continue };
        let mut input = Input { now_ms: unix_ms(), unfinished, ..with_round_trips(input, &loads) };
        let demands = demands(&input, &loads);
        cordon(&mut input, loads.silent.iter().copied().map(NodeId));
        if relieves {
            relieve_at = Instant::now() + RELIEF_INTERVAL;
            let moves = relief.plan(&for_relief(input.clone(), &demands, &stalling), &demands);
            if !moves.is_empty() {
                let parallel = if input.rules.is_empty() { RELIEF_PARALLEL } else { 1 };
                super::begin(log, actor, Motive::Balance, moves, parallel).await;
                continue;
            }
        }
        // The switches of a node that did not answer would have a stale or zero load.
        if samples && loads.silent.is_empty() {
            cordon(&mut input, stalling);
            if is_overloaded {
                // Relief may become possible at any moment, and waits for this plan.
                input.settings.budget = input.settings.budget.min(1);
            }
            meter.retain(|dpid| input.switches.contains_key(&dpid));
            let input = super::with_loads(input, &meter);
            let plan = Plan::balance(&input);
            unfinished = plan.unfinished;
            report(alarms, &plan.oversized);
            if !relief.would_overload(&input, &demands, &plan.moves) {
                let group = super::begin(log, actor, Motive::Balance, plan.moves, 1).await;
                evening = group.map(|group| (group, overloaded));
            }
        }
    }
}

/// Ends a plan after its present move, so that relief need not wait for the rest; returns whether it was still running.
async fn interrupt(log: &Log, id: GroupId) -> bool {
    let trouble = "a node became overloaded; the balancer plans again".to_owned();
    log.consensus.read(|state| state.running_groups().any(|(running, _)| *running == id))
        && log.decide(Op::AdvanceGroup { id, stage: GroupStage::Partly, trouble }).await.is_ok()
}

fn cordon(input: &mut Input, nodes: impl IntoIterator<Item = NodeId>) {
    for id in nodes {
        input.nodes.entry(id).and_modify(|node| node.state = NodeState::Cordoned);
    }
}

/// Returns `input` with the present rates, for `max_packet_ins`, and with the nodes that stall further away.
fn for_relief(mut input: Input, demands: &BTreeMap<Dpid, Demand>, stalling: &[NodeId]) -> Input {
    for (dpid, switch) in &mut input.switches {
        let per_second = demands.get(dpid).map_or(0.0, |demand| demand.offered_per_s);
        switch.load = (per_second * LOAD_OF_ONE as f64) as u64;
        for &node in stalling {
            let ms = switch.round_trips_ms.entry(node).or_default();
            *ms = ms.saturating_add(STALL_DETOUR_MS);
        }
    }
    input
}

/// Raises an alarm for each switch that no move can balance, and clears those of the others.
fn report(alarms: &Alarms, oversized: &[Oversized]) {
    let text =
        "it has more load than a node's share, so no move evens the load out; next: baton top";
    let alarm =
        |it: &Oversized| ((Subject::Switch(it.switches[0]), AlarmKind::Oversized), text.to_owned());
    alarms.replace(|_, kind| kind == AlarmKind::Oversized, oversized.iter().map(alarm));
}
