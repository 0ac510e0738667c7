//! What a node learns of the cluster's health over time, which no single state shows.

use super::Problem;
use super::reconnects::Reconnects;
use crate::clock::{next_round, unix_ms};
use consensus::{Consensus, Revision, StateChange, Status};
use migration::NodeId;
use migration::ownership::Ownership;
use openflow::Dpid;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Follows restarts of nodes and the progress of the log; a cheap handle.
#[derive(Clone, Debug)]
pub struct Monitor {
    observed: Arc<Mutex<Observed>>,
    /// How long a restarted node waits for its switches.
    reconnect_timeout: Duration,
    started_ms: u64,
}

#[derive(Debug, Default)]
struct Observed {
    reconnects: Reconnects,
    /// The oldest entry that this node has received and not applied, and since when.
    waiting: Option<(u64, Instant)>,
}

impl Monitor {
    /// Returns the monitor of a node whose guest needs `warm_up` before a session counts.
    pub fn new(warm_up: Duration) -> Self {
        let reconnect_timeout = RECONNECT_TIMEOUT + warm_up;
        Self { observed: Arc::default(), reconnect_timeout, started_ms: unix_ms() }
    }

    /// Follows an applied entry. It runs on the log's thread.
    pub(crate) fn observe(&self, state: &Ownership, change: &StateChange, revision: Revision) {
        // A starting node applies old entries again. Only their age comes from a wall clock.
        let is_old = (1..self.started_ms).contains(&revision.at_ms);
        let age_ms = if is_old { unix_ms().saturating_sub(revision.at_ms) } else { 0 };
        let left = self.reconnect_timeout.saturating_sub(Duration::from_millis(age_ms));
        let now = Instant::now();
        self.observed().reconnects.observe(state, change, now, now + left);
    }

    /// Returns the switches that `node` had before its restart, and that are expected to connect to it again.
    pub fn awaited(&self, node: NodeId, state: &Ownership) -> Vec<Dpid> {
        self.observed().reconnects.awaited(node, state, Instant::now())
    }

    /// Returns a problem for each node that waits for switches.
    pub fn reconnecting(&self, state: &Ownership) -> Vec<Problem> {
        let problem = |&node: &NodeId| {
            let awaited = self.awaited(node, state);
            Some(Problem::Reconnecting { node, switches: awaited.len(), first: *awaited.first()? })
        };
        state.nodes().keys().filter_map(problem).collect()
    }

    /// Returns the problem of `node`, which has `applied` this entry, if the next one has waited too long.
    pub fn stalled(&self, node: NodeId, applied: u64) -> Option<Problem> {
        let (entry, since) = self.observed().waiting?;
        let is_stalled = applied < entry && since.elapsed() >= COMMIT_TIMEOUT;
        is_stalled.then_some(Problem::WritesStall { node, entry })
    }

    /// Samples the progress of the log for ever.
    pub(crate) async fn run(self, consensus: Consensus) {
        loop {
            next_round(SAMPLE_INTERVAL).await;
            let Status { last_log, applied, .. } = consensus.status();
            let next = (last_log > applied).then(|| applied.map_or(0, |applied| applied + 1));
            let waiting = &mut self.observed().waiting;
            if waiting.map(|(entry, _)| entry) != next {
                *waiting = next.map(|entry| (entry, Instant::now()));
            }
        }
    }

    fn observed(&self) -> MutexGuard<'_, Observed> {
        self.observed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Well above the back-off of Open vSwitch, which dials at least every 8 s.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// Longer than a commit takes between distant nodes with slow disks.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(3);
const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
