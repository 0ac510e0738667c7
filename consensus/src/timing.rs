//! The timing in force: the configured one, lengthened for the measured [`Delays`].
//!
//! Leases and detection decide who may write to a switch, so they change only through the log
//! ([`state::LeaseTiming`]). Elections and deadlines decide only how soon things happen, so each node derives
//! them by itself.

use crate::clock::Instant;
use crate::config::Timing;
use crate::core::Core;
use crate::delays::{Delays, Inputs};
use crate::wire::Ask;
use migration::NodeId;
use openraft::async_runtime::watch::WatchReceiver;
use state::{Command, LeaseTiming, LeaseTuner, Op};
use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

impl Timing {
    /// Returns this timing with elections that allow for `round_trip`. Heartbeats are at least a round trip apart.
    pub fn with_elections_for(&self, round_trip: Duration) -> Self {
        let late = round_trip.saturating_sub(self.heartbeat);
        let (election_min, election_max) =
            (self.election_min + 3 * late, self.election_max + 4 * late);
        Self { election_min, election_max, ..self.clone() }
    }
}

impl Core {
    /// Returns the timing in force.
    pub(crate) fn timing(&self) -> Timing {
        let (configured, worst) = (&self.configured, self.worst_delays());
        let (agreed, latest) = {
            let inputs = self.inputs();
            (inputs.agreed, inputs.round_trips.latest())
        };
        let mut timing = match self.fixed.elections {
            true => configured.clone(),
            false => configured.with_elections_for(worst.round_trip.max(latest)),
        };
        if !self.fixed.leases {
            timing.lease = agreed.lease(configured.lease);
        }
        // Even a fixed detection must outlast the leases that a leader with other settings has granted.
        timing.margin = agreed.detection(configured.detection()).saturating_sub(timing.lease);
        timing.request = configured.request.max(COMMITS_PER_REQUEST * worst.commit());
        timing
    }

    /// Returns what this node and the others have measured lately.
    pub(crate) fn delays(&self) -> BTreeMap<NodeId, Delays> {
        let mut all: BTreeMap<_, _> = self.inputs().reports.recent(Instant::now()).collect();
        let stored = all.get(&self.node).and_then(|it| it.stored);
        all.insert(self.node, Delays { stored, ..self.own_delays() });
        if let Some(stored) = &self.raft.metrics().borrow_watched().replication {
            for (node, delays) in &mut all {
                delays.stored = stored.get(&node.0).map(|id| id.map_or(0, |id| id.index));
            }
        }
        all
    }

    pub(crate) fn own_delays(&self) -> Delays {
        Delays {
            round_trip: self.inputs().round_trips.estimate(),
            sync: self.metrics.disk.sync(),
            leases_lapsed: self.lease.lapses(),
            pending_sync: self.metrics.disk.busy_since().map(Instant::elapsed).unwrap_or_default(),
            stored: None,
        }
    }

    pub(crate) fn worst_delays(&self) -> Delays {
        let (own, inputs) = (self.own_delays(), self.inputs());
        let others = inputs.reports.recent(Instant::now()).filter(|(node, _)| *node != self.node);
        Delays::worst(others.map(|(_, delays)| delays).chain([own]))
    }

    pub(crate) fn inputs(&self) -> MutexGuard<'_, Inputs> {
        self.inputs.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// As the leader, keeps the log's lease and detection time right for the round trips.
pub(crate) async fn run(core: Arc<Core>) {
    let mut leaders = core.leader.subscribe();
    let mut tuning = None;
    while leaders.wait_for(|leader| leader.is_me).await.is_ok() {
        core.rest(TUNE_INTERVAL).await;
        let Some(leader) = core.settled_leadership() else { continue };

        tuning.take_if(|(of, _)| *of != leader);
        let new = || (leader, LeaseTuner::new(core.configured.lease, core.shrink_after));
        let (_, tuner) = tuning.get_or_insert_with(new);
        let round_trip =
            if core.fixed.leases { Duration::ZERO } else { core.worst_delays().round_trip };
        let agreed = core.inputs().agreed;
        if let Some(next) = tuner.poll(agreed, round_trip, core.started.elapsed()) {
            propose(&core, next, round_trip).await;
        }
    }
}

async fn propose(core: &Core, next: LeaseTiming, round_trip: Duration) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let (actor, at_ms) = (format!("node {}", core.node), now.as_millis() as u64);
    let command = Command { actor, at_ms, origin: None, op: Op::Retime(next) };
    if let Err(error) = core.ask_here(Ask::Propose(command)).await {
        return tracing::debug!(%error, "the timing is not changed yet");
    }
    let timing = core.timing();
    let (lease, detection) = (timing.lease, timing.detection());
    tracing::info!(?round_trip, ?lease, ?detection, "the timing follows the round trips");
}

/// Time between two comparisons of the timing with the round trips.
const TUNE_INTERVAL: Duration = Duration::from_millis(200);
/// A request may have to wait for an election, which takes as long as about four commits.
const COMMITS_PER_REQUEST: u32 = 6;
