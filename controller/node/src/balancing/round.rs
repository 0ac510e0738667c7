//! Spreads the load of switches over the nodes while the balancer is on: what only the leader of the log does.
//!
//! Whether it is on is in the log, and so is each move. Whoever leads next counts packet-ins anew before it plans.

use crate::alarms::Alarms;
use crate::clock::{millis, unix_ms};
use crate::cluster::member::Member;
use crate::cluster::query;
use crate::registry::Registry;
use balance::{Input, Meter, Oversized, Plan};
use migration::ownership::{AlarmKind, Motive, Subject};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Looks at the load in the time that it is smoothed over.
const LOOKS: u32 = 6;

/// Balances whenever this node leads and the balancer is on, for the life of the process. The load is smoothed over `window`, and
/// counted for so long before the first plan.
pub(crate) async fn keep(
    member: Member,
    registry: Arc<Registry>,
    alarms: Alarms,
    window: Duration,
) {
    let Member { log, security, .. } = member;
    let mut leadership = log.consensus.leader();
    while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
        let (mut meter, began) = (Meter::new(millis(window)), Instant::now());
        let mut unfinished = false;
        while leadership.borrow().is_me {
            sleep(window / LOOKS).await;
            let balancer = log.consensus.read(|state| state.balancer().cloned());
            let Some(balancer) = balancer.filter(|_| log.lease.is_valid()) else { break };
            let loads = query::loads(log.id, &security, &log.consensus, &registry).await;
            super::count(&mut meter, &loads, millis(began.elapsed()));
            let outlook =
                log.consensus.read(|state| super::is_still(state).then(|| state.outlook()));
            // The switches of a silent node would count as they were, or as idle.
            let Some(input) = outlook.filter(|_| loads.silent.is_empty()) else { continue };
            meter.retain(|dpid| input.switches.contains_key(&dpid));
            let plan = Plan::balance(&Input {
                now_ms: unix_ms(),
                unfinished,
                ..super::weighed(input, &meter)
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
    let subject = |it: &Oversized| Subject::Switch(it.switches[0]);
    let raised = alarms.raised().into_iter().filter(|(_, kind, _)| *kind == AlarmKind::Oversized);
    for (about, kind, _) in
        raised.filter(|(about, ..)| oversized.iter().all(|it| subject(it) != *about))
    {
        alarms.clear(&about, kind);
    }
    for it in oversized {
        let text =
            "it has more load than a node's share, so no move evens the load out; next: baton top";
        alarms.raise(subject(it), AlarmKind::Oversized, text.to_owned());
    }
}
