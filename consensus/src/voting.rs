//! The leader's side of [`crate::votes`]: it watches the members, and moves votes and the leadership.

use crate::clock::Instant;
use crate::core::Core;
use crate::propose::write_refusal;
use crate::votes::{Candidate, Condition, Electorate, MIN_VOTERS, Voters};
use crate::wire::{Answer, Refusal};
use migration::NodeId;
use openraft::ChangeMembers;
use openraft::async_runtime::watch::WatchReceiver;
use state::Life;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// As the leader, keeps the votes at living members.
pub(crate) async fn run(core: Arc<Core>) {
    let mut leaders = core.leader.subscribe();
    while leaders.wait_for(|leader| leader.is_me).await.is_ok() {
        core.rest(ROUND_INTERVAL).await;
        if !core.has_choice() || core.settled_leadership().is_none() {
            continue;
        }
        let _changing = core.changing.lock().await;
        let electorate = core.electorate();
        let voters = electorate.choose(&[core.node.0]);
        if electorate.has_quorum(&voters)
            && core.reaches_majority()
            && let Err(refusal) = core.set_voters(&voters).await
        {
            tracing::debug!(?refusal, "the votes have not moved yet");
        }
    }
}

impl Core {
    /// Returns false for a small cluster in which all vote.
    fn has_choice(&self) -> bool {
        let members = self.server().membership_config.nodes().count();
        members > MIN_VOTERS || self.configs().iter().any(|voters| voters.len() < members)
    }

    /// As the leader, describes the members.
    pub(crate) fn electorate(&self) -> Electorate {
        let (status, timing) = (self.status(), self.timing());
        let voters = self.configs().pop().unwrap_or_default();
        let candidate = |&id: &NodeId| {
            let has_log = self.lag(id).is_none();
            let state = &self.state.read().state;
            let record = state.nodes().get(&id);
            let silence = status.contact.get(&id).copied().unwrap_or_default();
            let is_away = silence >= AWAY_AFTER.max(timing.detection())
                || status.unreachable.contains_key(&id)
                || self.progress().stalled.contains(&id)
                || record.is_some_and(|node| node.life == Life::Left)
                || state.retired().contains_key(&id);
            let stays = record.is_none_or(|node| node.is_up() && !node.is_leaving());
            let condition = match () {
                () if id == self.node => Condition::Ready,
                () if is_away => Condition::Away,
                () if has_log && stays && silence < timing.lease => Condition::Ready,
                () => Condition::Doubtful,
            };
            let region = state.constraints().regions.get(&id).cloned();
            (id.0, Candidate { votes: voters.contains(&id.0), condition, region })
        };
        Electorate(status.members.keys().map(candidate).collect())
    }

    /// Returns how many entries a member lacks, unless it has almost all and its renewals count: then no lease ends if it votes.
    pub(crate) fn lag(&self, node: NodeId) -> Option<u64> {
        let counts = self.tenure().as_ref().is_some_and(|tenure| tenure.counts(node));
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let matched = metrics.replication.as_ref().and_then(|all| all.get(&node.0));
        let matched = matched.and_then(|id| id.as_ref()).map_or(0, |id| id.index);
        let behind = metrics.last_log_index.unwrap_or_default().saturating_sub(matched);
        (matched == 0 || behind > MAX_LAG || !counts).then_some(behind.max(1))
    }

    /// Gives the votes to `voters`, which also completes an interrupted change. The caller holds [`Core::changing`].
    pub(crate) async fn set_voters(&self, voters: &Voters) -> Result<(), Refusal> {
        if self.configs() == std::slice::from_ref(voters) {
            return Ok(());
        }
        let (change, others_stay) = (ChangeMembers::ReplaceAllVoters(voters.clone()), true);
        self.raft.change_membership(change, others_stay).await.map_err(write_refusal)?;
        tracing::info!(?voters, "the votes have moved");
        Ok(())
    }

    /// Waits while this node, which has left, has a vote that the leader is going to move.
    pub(crate) async fn vote_moved(&self) {
        let mut changes = self.standing.clone();
        loop {
            let living =
                self.state.read().state.nodes().values().filter(|node| node.is_up()).count();
            let votes = self.configs().iter().any(|voters| voters.contains(&self.node.0));
            if !votes || living < MIN_VOTERS || !self.has_choice() {
                return;
            }
            if let Ok(Err(_)) = timeout(ROUND_INTERVAL, changes.changed()).await {
                return;
            }
        }
    }

    /// Makes `node` the leader, and first gives it a vote if it has none.
    pub(crate) async fn lead(&self, node: NodeId, dry_run: bool) -> Result<Answer, Refusal> {
        let _changing = self.changing.lock().await;
        self.must_lead()?;
        if node == self.node {
            return Ok(Answer::Changed);
        }
        // A transfer cannot be taken back, and ends this leadership even if the node has just died.
        let answers = self.answers_now(node).await;
        self.must_lead()?;
        let electorate = self.electorate();
        let voters = electorate.choose(&[self.node.0, node.0]);
        if !answers
            || electorate.0.get(&node.0).is_none_or(|node| node.condition == Condition::Away)
        {
            let why = format!("node {node} is out of contact: start it, or choose another node");
            return Err(Refusal::Never(why));
        }
        if dry_run {
            return Ok(Answer::Changed);
        }
        if electorate.is_ready(node.0) && electorate.has_quorum(&voters) {
            self.set_voters(&voters).await?;
            self.hand_over_to(node.0).await;
        }
        // The caller asks again, until `node` itself answers.
        Err(Refusal::NotLeader(self.leader.borrow().node))
    }

    /// Returns whether `node` answers one of the next heartbeats.
    async fn answers_now(&self, node: NodeId) -> bool {
        let (leader, only) = (self.server().vote.leader_id, [Voters::from([node.0])]);
        let answered = self.confirmations.wait(leader, Instant::now(), &only);
        timeout(2 * AWAY_AFTER + self.worst_delays().commit(), answered).await.is_ok()
    }

    /// Hands leadership to the voter in contact that has most of the log.
    pub(crate) async fn resign(&self) {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let voters = self.configs().pop().unwrap_or_default();
        let electorate = self.electorate();
        let candidate = metrics.replication.into_iter().flatten();
        let best = candidate
            .filter(|(node, _)| *node != self.node.0 && voters.contains(node))
            .max_by_key(|&(node, matched)| {
                (electorate.is_ready(node), self.in_contact(NodeId(node)), matched)
            });
        if let Some((heir, _)) = best {
            self.hand_over_to(heir).await;
        }
    }

    async fn hand_over_to(&self, heir: u64) {
        tracing::info!(heir, "handing leadership over");
        if self.raft.trigger().transfer_leader(heir).await.is_err() {
            return;
        }
        let mut leader = self.leader.subscribe();
        let another = leader.wait_for(|leader| leader.node.is_some() && !leader.is_me);
        let _ =
            timeout(self.timing().election_min + 2 * self.worst_delays().commit(), another).await;
    }
}

const ROUND_INTERVAL: Duration = Duration::from_millis(200);
/// Silence after which a member loses its vote, unless failure detection takes longer.
const AWAY_AFTER: Duration = Duration::from_secs(1);
/// Entries that a new voter may lack: they are on their way.
const MAX_LAG: u64 = 100;
