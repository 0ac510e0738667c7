//! Admission of packet-ins under overload: the flood of one switch does not delay the others.
//!
//! ```text
//!                 ┌ other messages, and markers ───────────────────────> at once
//! socket ─sorted──┤ packet-ins within the switch's budget ─────────────> at once
//!                 └ packet-ins beyond it ──> Backlog ──as budget grows─> in turns of QUANTUM
//!                                              └ the oldest are shed and counted
//! ```
//!
//! Only sessions with a ceiling sort their input. A ceiling is either configured (`[admission]`), or set by [`keep`] for a
//! switch that exceeds its fair share while the processors are busy ([`regulator`]). The fair share is computed in a separate
//! task, from counters that sessions maintain anyway. A session reads one number of its own each time that it reads from its
//! socket.

mod backlog;
mod glance;
mod queue;
mod regulator;
mod share;

pub(crate) use glance::Glance;
pub(crate) use queue::{LOOK_EVERY, QUANTUM, Queue};

use crate::clock::next_round;
use crate::metrics::Metrics;
use crate::registry::Registry;
use consensus::Consensus;
use migration::ownership::Ownership;
use openflow::Dpid;
use regulator::{Regulator, Sighting};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::{Handle, RuntimeMetrics};
use tokio::time::{Instant, sleep};

/// Time between looks at what switches ask.
const ROUND: Duration = Duration::from_millis(50);
/// Time between looks at the processors while they have little to do.
const REST: Duration = Duration::from_millis(250);
/// Share of the time of the threads of sessions below which nobody can be in another's way.
const LITTLE: f64 = 0.05;

/// What ceilings are computed from.
pub(crate) struct Keeper {
    pub(crate) consensus: Consensus,
    pub(crate) registry: Arc<Registry>,
    pub(crate) metrics: Metrics,
    pub(crate) tenant_rate: Option<u32>,
}

/// Gives every switch of this node its ceiling, for the life of the process; `sessions` is where sessions run.
pub(crate) async fn keep(keeper: Keeper, sessions: Handle) {
    let Keeper { tenant_rate, registry, metrics: told, .. } = &keeper;
    let mut regulator = Regulator::new(*tenant_rate);
    let metrics = sessions.metrics();
    let (mut last, mut last_busy) = (Instant::now(), busy_time(&metrics));
    let (mut is_resting, mut limited) = (false, 0);
    loop {
        if is_resting {
            next_round(REST).await
        } else {
            sleep(ROUND).await
        }
        let now = Instant::now();
        let (elapsed, busy) = (now - last, busy_time(&metrics));
        let threads = metrics.num_workers().max(1) as f64;
        let share = (busy - last_busy).as_secs_f64() / elapsed.as_secs_f64().max(1e-3) / threads;
        (last, last_busy) = (now, busy);
        // Tenants have rates, whatever there is to do.
        is_resting = share < LITTLE && tenant_rate.is_none() && limited == 0;
        if is_resting {
            regulator = Regulator::new(None);
            continue;
        }
        let ceilings = regulator.handle(elapsed, share, sightings(&keeper));
        limited = registry.set_ceilings(&ceilings);
        told.switches_limited(limited);
    }
}

/// Returns for how long the threads of sessions had something to do so far, all together.
fn busy_time(metrics: &RuntimeMetrics) -> Duration {
    (0..metrics.num_workers()).map(|worker| metrics.worker_total_busy_duration(worker)).sum()
}

fn sightings(keeper: &Keeper) -> Vec<Sighting> {
    let seen = keeper.registry.packet_ins();
    keeper.consensus.read(|state| {
        let sighting = |(dpid, received, shed)| Sighting {
            dpid,
            tenant: tenant_of(state, dpid).to_owned(),
            received,
            shed,
        };
        seen.into_iter().map(sighting).collect()
    })
}

/// Returns whom a switch belongs to, by the log; empty for nobody in particular.
fn tenant_of(state: &Ownership, dpid: Dpid) -> &str {
    state.switches().get(&dpid).map_or("", |switch| &switch.tenant)
}
