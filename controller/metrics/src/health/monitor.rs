//! What a node learns of the cluster's health over time, which no single state shows.

use super::Problem;
use super::reconnects::Reconnects;
use crate::clock::{next_round, unix_ms};
use consensus::{Consensus, Revision, StateChange, Status};
use migration::NodeId;
use openflow::Dpid;
use parking_lot::Mutex;
use state::Ownership;
use std::sync::Arc;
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
    /// This node and its boot id, until its own copy of the state has that registration.
    registering: Option<(NodeId, u64)>,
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
    pub fn observe(&self, state: &Ownership, change: &StateChange, revision: Revision) {
        // A starting node applies old entries again. Only their age comes from a wall clock.
        let is_old = (1..self.started_ms).contains(&revision.at_ms);
        let age_ms = if is_old { unix_ms().saturating_sub(revision.at_ms) } else { 0 };
        let left = self.reconnect_timeout.saturating_sub(Duration::from_millis(age_ms));
        let now = Instant::now();
        let mut observed = self.observed.lock();
        observed.reconnects.observe(state, change, now, now + left);
        let boot_of = |node: &NodeId| state.nodes().get(node).map(|record| record.boot);
        observed.registering.take_if(|(node, boot)| boot_of(node) == Some(*boot));
    }

    /// Notes that this process is about to register as `node`, with this boot id.
    pub fn expect_registration(&self, node: NodeId, boot: u64) {
        self.observed.lock().registering = Some((node, boot));
    }

    /// Returns a problem while the state shows this node's earlier run as up, with sessions that are gone.
    pub fn outdated(&self, state: &Ownership) -> Option<Problem> {
        let (node, _) = self.observed.lock().registering?;
        let what = "starting, and has not registered again yet".to_owned();
        state.nodes().get(&node)?.is_up().then_some(Problem::Waits { node, what })
    }

    /// Returns the switches that `node` had before its restart, and that are expected to connect to it again.
    pub fn awaited(&self, node: NodeId, state: &Ownership) -> Vec<Dpid> {
        self.observed.lock().reconnects.awaited(node, state, Instant::now())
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
        let (entry, since) = self.observed.lock().waiting?;
        let is_stalled = applied < entry && since.elapsed() >= COMMIT_TIMEOUT;
        is_stalled.then_some(Problem::WritesStall { node, entry })
    }

    /// Samples the progress of the log for ever.
    pub async fn run(self, consensus: Consensus) {
        loop {
            next_round(SAMPLE_INTERVAL).await;
            let Status { last_log, applied, .. } = consensus.status();
            let next = (last_log > applied).then(|| applied.map_or(0, |applied| applied + 1));
            let waiting = &mut self.observed.lock().waiting;
            if waiting.map(|(entry, _)| entry) != next {
                *waiting = next.map(|entry| (entry, Instant::now()));
            }
        }
    }
}

/// Well above the back-off of Open vSwitch, which dials at least every 8 s.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// Longer than a commit takes between distant nodes with slow disks.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(3);
const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);

#[cfg(test)]
mod tests {
    use super::*;
    use state::{Addresses, Command, Op};

    #[test]
    fn a_restarted_node_does_not_take_its_earlier_run_for_itself() {
        let (monitor, node) = (Monitor::new(Duration::ZERO), NodeId(1));
        let mut state = Ownership::default();
        monitor.expect_registration(node, 2);
        for (boot, is_outdated) in [(1, true), (2, false), (3, false)] {
            let op = Op::Register { node, boot, addresses: Addresses::default() };
            let applied = state.apply(Command { actor: String::new(), at_ms: 0, origin: None, op });
            monitor.observe(&state, &StateChange::Applied(applied.changes), Revision::default());
            assert_eq!(monitor.outdated(&state).is_some(), is_outdated, "{boot}");
        }
    }
}
