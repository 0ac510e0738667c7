//! Tries what the next election and the next commit will need, and an idle cluster does not use: each voter's disk, and full-size
//! packets from each voter to each other one. Their round trips show whether this voter [should lead](crate::nearness).

use crate::client::Lane;
use crate::clock::Instant;
use crate::core::Core;
use crate::nearness::{Nearness, RoundTrips};
use crate::proto::Envelope;
use crate::raft_wire::VoteRequest;
use crate::tasks::Tasks;
use crate::types::Vote;
use crate::wire::Ask;
use migration::NodeId;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

const INTERVAL: Duration = Duration::from_secs(1);
/// Enough to fill a jumbo frame.
const PADDING_BYTES: usize = 9_000;
/// Probes that a near voter may leave unanswered.
const MAX_UNANSWERED: u64 = 2;
/// A younger probe is still on its way.
const OVERDUE_AFTER: Duration = Duration::from_millis(200);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// Probes for as long as this node and another one vote.
pub(crate) async fn run(core: Arc<Core>, data_dir: PathBuf) {
    let (mut calls, mut sync, mut file) = (JoinSet::new(), JoinSet::new(), None);
    let mut nearness = Nearness::default();
    loop {
        core.rest(INTERVAL).await;
        while calls.try_join_next().is_some() {}
        let voters = core.other_live_voters();
        core.progress().unanswered.retain(|run, _| voters.contains(run));
        core.progress().probed_at = Some(Instant::now());
        if nearness.note(core.round_trips(&voters)) {
            calls.spawn(tokio::time::timeout(ANSWER_TIMEOUT, take_lead(core.clone())));
        }
        for &run in &voters {
            *core.progress().unanswered.entry(run).or_default() += 1;
            calls.spawn(tokio::time::timeout(ANSWER_TIMEOUT, probe_link(core.clone(), run)));
        }
        if let Some(Ok(returned)) = sync.try_join_next() {
            file = returned;
        }
        if sync.is_empty() && !voters.is_empty() && core.metrics.disk.idle_for() >= INTERVAL / 2 {
            let (metrics, dir, file) = (core.metrics.clone(), data_dir.clone(), file.take());
            sync.spawn(async move {
                if let Some(machine) = platform::simulated::machine() {
                    metrics.disk.set_probed(true);
                    machine.sync().await;
                }
                Tasks::join(platform::spawn_blocking(move || {
                    metrics.disk.set_probed(true);
                    let file = probe_disk(&dir, file);
                    metrics.disk.set_probed(false);
                    file
                }))
                .await
            });
        }
    }
}

/// Syncs one byte of a file without a name. Only the time counts: errors are left to the log's own writes.
fn probe_disk(dir: &Path, file: Option<File>) -> Option<File> {
    let path = dir.join("probe");
    let file =
        file.or_else(|| File::create(&path).ok().filter(|_| fs::remove_file(path).is_ok()))?;
    file.write_all_at(&[0], 0).and_then(|()| file.sync_data()).ok().map(|()| file)
}

/// Sends a padded pre-vote, which every release answers from memory.
async fn probe_link(core: Arc<Core>, run @ (node, _): (NodeId, u64)) -> Option<()> {
    let mut peer = core.peers.to(node, &core.peers.address_of(node)?, Lane::Snapshot).ok()?;
    let request = VoteRequest::new(Vote::new(0, core.node.0), None);
    let padded = Envelope { padding: vec![0; PADDING_BYTES], ..peer.seal(&request).ok()? };
    let began = Instant::now();
    peer.client.pre_vote(padded).await.ok()?;
    let mut progress = core.progress();
    progress.round_trips.insert(node, began.elapsed());
    progress.unanswered.remove(&run).map(drop)
}

async fn take_lead(core: Arc<Core>) -> Option<()> {
    tracing::info!("this node is much nearer to a majority than the leader, and asks to lead");
    core.ask(Ask::Lead { node: core.node, dry_run: false }).await.ok().map(drop)
}

impl Core {
    /// Returns whether the answer of `node` is overdue. A renewal may always begin together with a probe, so a new one does not count.
    pub(crate) fn is_probe_overdue(&self, node: NodeId) -> bool {
        let progress = self.progress();
        let is_new = progress.probed_at.is_some_and(|at| Instant::now() < at + OVERDUE_AFTER);
        progress.unanswered.iter().any(|(run, count)| run.0 == node && *count > u64::from(is_new))
    }

    /// Returns the round trips of this follower and of its leader, while all `others` that vote are up and answer.
    fn round_trips(&self, others: &[(NodeId, u64)]) -> Option<RoundTrips> {
        let leader = self.leader.borrow().node.filter(|leader| *leader != self.node)?;
        let is_whole = self.configs().iter().all(|voters| voters.len() == others.len() + 1);
        if !is_whole || !self.unreached_voters().is_empty() {
            return None;
        }
        let (delays, probes) = (self.delays(), self.progress().round_trips.clone());
        let followers =
            others.iter().map(|(node, _)| *node).filter(|node| *node != leader).chain([self.node]);
        Some(RoundTrips {
            own: others.iter().map(|(node, _)| probes.get(node).copied()).collect::<Option<_>>()?,
            leaders: followers
                .map(|node| Some(delays.get(&node)?.round_trip))
                .collect::<Option<_>>()?,
            to_leader: *probes.get(&leader)?,
        })
    }

    /// Returns the voters that are up, and have answered no probe for seconds.
    pub(crate) fn unreached_voters(&self) -> Vec<NodeId> {
        let most = MAX_UNANSWERED + (4 * self.worst_delays().round_trip).as_secs();
        let is_silent = |run: &_| self.progress().unanswered.get(run).is_some_and(|it| *it > most);
        self.other_live_voters().into_iter().filter(is_silent).map(|(node, _)| node).collect()
    }

    /// Returns the other voters that are up, each with its boot id; none if this node has no vote.
    fn other_live_voters(&self) -> Vec<(NodeId, u64)> {
        let mut voters = self.configs().pop().unwrap_or_default();
        if !voters.remove(&self.node.0) {
            return Vec::new();
        }
        let applied = self.state.read();
        let up =
            applied.state.nodes().iter().filter(|(id, it)| it.is_up() && voters.contains(&id.0));
        up.map(|(id, it)| (*id, it.boot)).collect()
    }
}
