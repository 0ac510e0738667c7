//! Spreads the load of switches over the nodes while the balancer is on. Runs on the leader.
//!
//! The setting and each move are in the log. A new leader measures the load again before it plans.

use crate::alarms::Alarms;
use crate::clock::{millis, unix_ms};
use crate::cluster::member::Member;
use crate::cluster::query;
use crate::registry::Registry;
use balance::{Input, Meter, NodeState, Oversized, Plan};
use migration::ownership::{AlarmKind, Motive, Subject};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Load samples per smoothing window.
const SAMPLES: u32 = 6;

/// Runs the balancer. The load is smoothed over `window`, and measured for that long before the first plan.
pub(crate) async fn run(member: Member, registry: Arc<Registry>, alarms: Alarms, window: Duration) {
    let Member { log, security, .. } = member;
    let mut leadership = log.consensus.leader();
    while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
        let (mut meter, began) = (Meter::new(millis(window)), Instant::now());
        let mut unfinished = false;
        while leadership.borrow().is_me {
            sleep(window / SAMPLES).await;
            let balancer = log.consensus.read(|state| state.balancer().cloned());
            let Some(balancer) = balancer.filter(|_| log.lease.is_valid()) else { break };
            let loads = query::loads(log.id, &security, &log.consensus, &registry).await;
            super::count(&mut meter, &loads, millis(began.elapsed()));
            let outlook =
                log.consensus.read(|state| super::is_idle(state).then(|| state.outlook()));
            // The switches of a node that did not answer would have a stale or zero load.
            let Some(mut input) = outlook.filter(|_| loads.silent.is_empty()) else { continue };
            for stalling in log.consensus.read(|state| registry.busy.stalling(state)) {
                input.nodes.entry(stalling).and_modify(|node| node.state = NodeState::Cordoned);
            }
            meter.retain(|dpid| input.switches.contains_key(&dpid));
            let plan = Plan::balance(&Input {
                now_ms: unix_ms(),
                unfinished,
                ..super::with_loads(input, &meter)
            });
            unfinished = plan.unfinished;
            report(&alarms, &plan.oversized);
            super::begin(&log, balancer.note.actor, Motive::Balance, plan).await;
        }
        report(&alarms, &[]);
    }
}

/// Raises an alarm for each switch that no move can balance, and clears those of the others.
fn report(alarms: &Alarms, oversized: &[Oversized]) {
    let text =
        "it has more load than a node's share, so no move evens the load out; next: baton top";
    let alarm =
        |it: &Oversized| ((Subject::Switch(it.switches[0]), AlarmKind::Oversized), text.to_owned());
    alarms.replace(|_, kind| kind == AlarmKind::Oversized, oversized.iter().map(alarm));
}
