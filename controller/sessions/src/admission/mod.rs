//! Admission of packet-ins under overload: the flood of one switch does not delay the others.
//!
//! ```text
//!                 ┌ other messages, and markers ───────────────────────> at once
//! socket ─sorted──┤ packet-ins within the switch's budget ─────────────> at once
//!                 └ packet-ins beyond it ───> Queue ───as budget grows─> in turns of QUANTUM
//!                                              └ the oldest are shed and counted
//! ```
//!
//! Only sessions with a ceiling sort their input. A ceiling is either configured (`[admission]`), or set by [`run`] for a
//! switch that exceeds its fair share while the processors are busy (`regulator`). The fair share is computed in a separate
//! task, from counters that sessions maintain anyway. A session reads one number of its own each time that it reads from its
//! socket.

mod class;
mod queue;
mod regulator;
mod share;

pub(crate) use class::Class;
pub(crate) use queue::{POLL_INTERVAL, QUANTUM, Queue};

use baton_metrics::Metrics;
use baton_metrics::clock::next_round;
use baton_registry::Registry;
use consensus::Consensus;
use openflow::Dpid;
use regulator::{Regulator, Sample};
use state::Ownership;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::{Handle, RuntimeMetrics};
use tokio::time::{Instant, sleep};

/// Interval between samples of packet-in rates.
const INTERVAL: Duration = Duration::from_millis(50);
/// What each switch adds to the interval, if they are so many that sampling would be a load itself.
const INTERVAL_A_SWITCH: Duration = Duration::from_micros(100);
/// Interval between samples of processor load while idle.
const IDLE_INTERVAL: Duration = Duration::from_millis(250);
/// Load of the session threads below which switches cannot delay each other.
const IDLE_LOAD: f64 = 0.05;

/// What ceilings are computed from.
pub struct Dependencies {
    /// Has the switches' tenants.
    pub consensus: Consensus,
    /// Has the sessions' counters, and takes their ceilings.
    pub registry: Arc<Registry>,
    /// Shows how many switches are limited.
    pub metrics: Metrics,
    /// Packet-ins a second of all switches of one tenant.
    pub tenant_rate: Option<u32>,
}

/// Gives every switch of this node its ceiling, for the life of the process; `sessions` is where sessions run.
pub async fn run(deps: Dependencies, sessions: Handle) {
    let Dependencies { tenant_rate, registry, metrics, .. } = &deps;
    let mut regulator = Regulator::new(*tenant_rate);
    let runtime = sessions.metrics();
    let (mut last, mut last_busy) = (Instant::now(), busy_time(&runtime));
    let (mut is_idle, mut limited, mut interval) = (false, 0, INTERVAL);
    loop {
        if is_idle {
            next_round(IDLE_INTERVAL).await
        } else {
            sleep(interval).await
        }
        let now = Instant::now();
        let (elapsed, busy) = (now - last, busy_time(&runtime));
        let threads = runtime.num_workers().max(1) as f64;
        let share = (busy - last_busy).as_secs_f64() / elapsed.as_secs_f64().max(1e-3) / threads;
        (last, last_busy) = (now, busy);
        // Tenant rates apply at any load.
        is_idle = share < IDLE_LOAD && tenant_rate.is_none() && limited == 0;
        if is_idle {
            regulator = Regulator::new(None);
            continue;
        }
        let ceilings = regulator.handle(elapsed, share, samples(&deps));
        interval = INTERVAL.max(INTERVAL_A_SWITCH * ceilings.len() as u32);
        limited = registry.set_ceilings(&ceilings);
        metrics.switches_limited(limited);
    }
}

/// Returns the total busy time of the session threads.
fn busy_time(metrics: &RuntimeMetrics) -> Duration {
    (0..metrics.num_workers()).map(|worker| metrics.worker_total_busy_duration(worker)).sum()
}

fn samples(deps: &Dependencies) -> Vec<Sample> {
    let seen = deps.registry.packet_ins();
    deps.consensus.read(|state| {
        let sample = |(dpid, received, shed)| Sample {
            dpid,
            tenant: tenant_of(state, dpid).to_owned(),
            received,
            shed,
        };
        seen.into_iter().map(sample).collect()
    })
}

/// Returns a switch's tenant according to the log; empty if it has none.
fn tenant_of(state: &Ownership, dpid: Dpid) -> &str {
    state.switches().get(&dpid).map_or("", |switch| &switch.tenant)
}
