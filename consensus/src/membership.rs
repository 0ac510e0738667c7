//! Changes of the membership, as the leader carries them out.
//!
//! ```text
//!  unknown ---- learner: gets the log, has no vote ---- voter ---- unknown, for ever
//!             (catches up, and is in contact)       (in one step with the voter it replaces)
//! ```
//!
//! Every step is idempotent. A majority of the new voters must be in contact, or no further change could commit.

use crate::core::Core;
use crate::propose::write_refusal;
use crate::status::Member;
use crate::wire::{Answer, Newcomer, Refusal};
use migration::NodeId;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::{BasicNode, ChangeMembers};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};

/// How far a newcomer has come.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Admitted {
    /// It votes.
    Voter,
    /// It is a member without a vote until it has caught up; to be asked for again.
    CatchingUp {
        /// Entries of the log that it does not have yet.
        behind: u64,
    },
}

type Voters = BTreeSet<u64>;

impl Core {
    /// Adds a node, which catches up before it votes.
    pub(crate) async fn add_node(&self, newcomer: Newcomer) -> Result<Answer, Refusal> {
        let Newcomer { node, address, replaces, dry_run, .. } = newcomer.clone();
        self.must_lead()?;
        let configs = self.configs();
        let mut target: Voters = configs.last().cloned().unwrap_or_default();
        target.insert(node.0);
        if let Some(replaced) = replaces {
            target.remove(&replaced.0);
        }
        self.check_newcomer(&newcomer)?;
        let known = self.status().members.get(&node).map(|member| member.address.clone());
        if configs == [target.clone()] && known.as_ref() == Some(&address) {
            return Ok(Answer::Changed);
        }
        self.keeps_quorum(&target, Some(node))?;
        if dry_run {
            return Ok(Answer::Changed);
        }
        let member = BasicNode::new(&address);
        match known {
            None => {
                self.raft.add_learner(node.0, member, false).await.map_err(write_refusal)?;
            }
            Some(known) if known != address => {
                tracing::info!(%node, known, address, "a member has another address");
                let moved = ChangeMembers::SetNodes(BTreeMap::from([(node.0, member)]));
                self.raft.change_membership(moved, true).await.map_err(write_refusal)?;
            }
            Some(_) => {}
        }
        if let Some(behind) = self.catches_up(node).await {
            return Ok(Answer::CatchingUp(behind));
        }
        self.keeps_quorum(&target, Some(node))?;
        let voters = ChangeMembers::ReplaceAllVoters(target);
        self.raft.change_membership(voters, false).await.map_err(write_refusal)?;
        Ok(Answer::Changed)
    }

    /// Refuses a newcomer whose id or address is in use, or that has lost its votes.
    fn check_newcomer(&self, newcomer: &Newcomer) -> Result<(), Refusal> {
        let Newcomer { node, address, replaces, remembers, .. } = newcomer;
        let status = self.status();
        let member = status.members.get(node);
        if member.is_some_and(|member| member.voter) && *remembers == Some(false) {
            return Err(Refusal::Never(format!(
                "node {node} votes in this cluster already, and an empty disk cannot stand in for what it \
                 voted for: choose a new number, and --replace {node}"
            )));
        }
        let is_there = || match *node == self.node {
            // The leader knows its own address.
            true => self.moved_to() != Some(address.as_str()),
            // A member that asks for leases from another address is in contact, too, but gets nothing of the log.
            false => self.in_contact(*node) && !status.unreachable.contains_key(node),
        };
        if let Some(Member { address: at, .. }) = member
            && at != address
            && is_there()
        {
            return Err(Refusal::Never(format!(
                "node {node} is a member already, in contact at {at}: choose a new number"
            )));
        }
        let others = status.members.iter().filter(|(id, _)| *id != node && Some(**id) != *replaces);
        if let Some((other, _)) = others.into_iter().find(|(_, it)| it.address == *address) {
            return Err(Refusal::Never(format!("{address} is node {other}'s address already")));
        }
        if let Some(replaced) = replaces
            && status.members.contains_key(replaced)
            && (replaced == node || self.may_have_a_lease(*replaced))
        {
            return Err(Refusal::Never(format!(
                "node {replaced} is in contact: only a dead node is replaced; drain it and remove it instead"
            )));
        }
        Ok(())
    }

    /// Removes a node permanently.
    pub(crate) async fn remove_node(&self, node: NodeId, dry_run: bool) -> Result<Answer, Refusal> {
        self.must_lead()?;
        let configs = self.configs();
        let votes = configs.iter().any(|voters| voters.contains(&node.0));
        if !votes && !self.status().members.contains_key(&node) {
            return Ok(Answer::Changed);
        }
        let mut target: Voters = configs.last().cloned().unwrap_or_default();
        target.remove(&node.0);
        self.keeps_quorum(&target, None)?;
        if dry_run {
            return Ok(Answer::Changed);
        }
        if node == self.node {
            self.resign().await;
            // The caller retries at the new leader.
            return Err(Refusal::NotLeader(self.leader.borrow().node.filter(|&it| it != node)));
        }
        let change = if votes {
            ChangeMembers::ReplaceAllVoters(target)
        } else {
            ChangeMembers::RemoveNodes(BTreeSet::from([node.0]))
        };
        self.raft.change_membership(change, false).await.map_err(write_refusal)?;
        Ok(Answer::Changed)
    }

    /// Hands leadership to the voter in contact that has most of the log.
    pub(crate) async fn resign(&self) {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let voters: Vec<u64> = metrics.membership_config.voter_ids().collect();
        let candidate = metrics.replication.into_iter().flatten();
        let best = candidate
            .filter(|(node, _)| *node != self.node.0 && voters.contains(node))
            .max_by_key(|(node, matched)| (self.in_contact(NodeId(*node)), *matched));
        let Some((heir, _)) = best else { return };
        tracing::info!(heir, "handing leadership over");
        if self.raft.trigger().transfer_leader(heir).await.is_err() {
            return;
        }
        let mut leader = self.leader.subscribe();
        let another = leader.wait_for(|leader| leader.node.is_some() && !leader.is_me);
        let _ =
            timeout(self.timing().election_min + 2 * self.worst_delays().commit(), another).await;
    }

    fn must_lead(&self) -> Result<(), Refusal> {
        let leader = *self.leader.borrow();
        if leader.is_me { Ok(()) } else { Err(Refusal::NotLeader(leader.node)) }
    }

    /// Refuses voters of which a majority is not in contact; `sure` is in contact in any case.
    fn keeps_quorum(&self, target: &Voters, sure: Option<NodeId>) -> Result<(), Refusal> {
        let reachable = |id: &&u64| Some(NodeId(**id)) == sure || self.in_contact(NodeId(**id));
        let (reachable, needed) = (target.iter().filter(reachable).count(), target.len() / 2 + 1);
        if reachable >= needed {
            return Ok(());
        }
        let names: Vec<String> = target.iter().map(ToString::to_string).collect();
        Err(Refusal::Never(if names.is_empty() {
            "it is the only voter: the cluster would be gone".to_owned()
        } else {
            format!(
                "the quorum would be lost: of the voters {} then {reachable} would be in contact, and a majority is \
                 {needed}; start the others first, or remove the dead ones before",
                names.join(", ")
            )
        }))
    }

    /// Returns whether a member's lease may be valid, by the rule of failure detection.
    fn may_have_a_lease(&self, node: NodeId) -> bool {
        self.settled_leadership().is_none() || self.is_recent(node, &self.status().silence)
    }

    /// Returns whether a member was in contact recently. A new leader assumes so, unless it knows better.
    fn in_contact(&self, node: NodeId) -> bool {
        let status = self.status();
        self.is_recent(node, &status.contact)
            && self.is_recent(node, &status.silence)
            && !status.unreachable.contains_key(&node)
    }

    /// Returns whether `node` is this node, or its entry in `ago` is below the detection time.
    fn is_recent(&self, node: NodeId, ago: &BTreeMap<NodeId, Duration>) -> bool {
        node == self.node || ago.get(&node).is_some_and(|ago| *ago < self.timing().detection())
    }

    /// Waits for a learner to have almost all of the log and to be in contact, so that no lease ends when it votes; returns
    /// how much it lacks once that takes too long for one request.
    async fn catches_up(&self, node: NodeId) -> Option<u64> {
        let started = Instant::now();
        loop {
            let metrics = self.raft.metrics().borrow_watched().clone();
            let matched = metrics.replication.as_ref().and_then(|all| all.get(&node.0));
            let matched = matched.and_then(|id| id.as_ref()).map_or(0, |id| id.index);
            let behind = metrics.last_log_index.unwrap_or_default().saturating_sub(matched);
            let counts = self.tenure().as_ref().is_some_and(|tenure| tenure.counts(node));
            if matched > 0 && behind <= MAX_LAG && counts && self.in_contact(node) {
                return None;
            }
            if started.elapsed() >= self.configured.request / 2 {
                return Some(behind.max(1));
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Entries that a new voter may lack: they are on their way.
const MAX_LAG: u64 = 100;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
