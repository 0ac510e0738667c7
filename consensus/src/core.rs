//! State shared by the tasks of a running node.

use crate::client::{Confirmations, Peers};
use crate::clock::Instant;
use crate::config::{Fixed, Timing};
use crate::delays::{Inputs, RoundTrips};
use crate::lease::Lease;
use crate::metrics::Metrics;
use crate::runs::Runs;
use crate::status::{Leader, Member, Progress, Status};
use crate::store::{Identity, Log, Replica, SharedState};
use crate::support::Support;
use crate::tenure::{Claimant, Tenure};
use crate::types::{LeaderId, LogId, StoredMembership, TypeConfig};
use crate::wire::{Renew, Renewed};
use migration::NodeId;
use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::metrics::RaftServerMetrics;
use openraft::vote::RaftLeaderId as _;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, Semaphore, watch};

/// A node's parts.
pub(crate) struct Core {
    pub(crate) node: NodeId,
    /// The timing between near nodes. [`Self::timing`] returns the one in force.
    pub(crate) configured: Timing,
    pub(crate) fixed: Fixed,
    pub(crate) shrink_after: Duration,
    pub(crate) inputs: Arc<Mutex<Inputs>>,
    pub(crate) identity: Arc<Identity>,
    /// Initial members of the cluster, if configured.
    pub(crate) founders: BTreeMap<NodeId, String>,
    pub(crate) raft: openraft::Raft<TypeConfig, Replica>,
    pub(crate) log: Log,
    pub(crate) state: SharedState,
    pub(crate) peers: Peers,
    pub(crate) confirmations: Confirmations,
    pub(crate) lease: Lease,
    pub(crate) metrics: Arc<Metrics>,
    /// Limits the proposals in flight.
    pub(crate) in_flight: Semaphore,
    pub(crate) leader: watch::Sender<Leader>,
    /// Notified when the vote, the role, the leader or the members change, and closed when openraft stops.
    pub(crate) standing: watch::Receiver<()>,
    pub(crate) tenure: Mutex<Option<Tenure>>,
    /// Held while the membership changes, so that no change rests on an outdated one.
    pub(crate) changing: tokio::sync::Mutex<()>,
    /// Held while the leader raises a log that is below the live levels.
    pub(crate) raising: tokio::sync::Mutex<()>,
    pub(crate) releases: crate::releases::Releases,
    /// Held during a trial commit.
    pub(crate) proving: tokio::sync::Mutex<()>,
    /// The sets of voters, and since when this node knows them.
    pub(crate) voters_since: Mutex<(Vec<BTreeSet<u64>>, Instant)>,
    pub(crate) progress: Mutex<Progress>,
    pub(crate) support: Mutex<Support>,
    /// Set when a peer reports a cluster level that this build does not support.
    pub(crate) too_old: watch::Sender<Option<String>>,
    /// Set when a leader lacks entries that this node has applied.
    pub(crate) diverged: watch::Sender<bool>,
    /// The last command that this node's previous process has appended as the leader, unless it is known to be committed.
    pub(crate) unconfirmed: Mutex<Option<LogId>>,
    pub(crate) data_dir: PathBuf,
    /// The current process of each other node.
    pub(crate) runs: Mutex<Runs>,
    /// This node's peer address, if configured. The log may have a different one.
    pub(crate) address: Option<String>,
    /// When this process last received a message from a leader.
    pub(crate) leader_seen_at: Mutex<Option<Instant>>,
    /// Notified when this node receives a leader's message or sends heartbeats.
    pub(crate) beat: Notify,
    /// Notified when this node should renew its lease at once.
    pub(crate) renew: Notify,
    /// Notified when the leader's process has ended, and this node should stand for election at once.
    pub(crate) leader_ended: Notify,
    /// When this process began.
    pub(crate) started: Instant,
    /// What this node waits for before it takes part.
    pub(crate) waits_for: Mutex<Option<String>>,
}

impl Core {
    /// Returns where this node listens, if the log knows it at another address and it is not reached there.
    ///
    /// A working address stays, because behind NAT it differs from the local one.
    pub(crate) fn moved_to(&self) -> Option<&str> {
        let server = self.server();
        let known = &server.membership_config.get_node(&self.node.0)?.addr;
        let here = self.address.as_deref().filter(|here| here != known)?;
        let led_for = self.tenure().as_ref().map(|tenure| tenure.since().elapsed());
        let limit = MOVED_AFTER + 2 * self.worst_delays().commit();
        let is_lost = match led_for {
            // A leader gets a lease only if its followers can reach it.
            Some(led_for) => {
                only_voter(self.node, &server.membership_config)
                    || (led_for >= limit && !self.lease.is_valid())
            }
            None => self.is_leaderless_for(limit),
        };
        is_lost.then_some(here)
    }

    /// Returns whether this process has received nothing from a leader within `time`.
    fn is_leaderless_for(&self, time: Duration) -> bool {
        self.leader_seen_at().is_none_or(|at| at.elapsed() >= time)
    }

    /// Returns whether this node may request a lease. Without the log it would act on stale state, so it lets its switches fail
    /// over.
    pub(crate) fn may_ask_for_lease(&self) -> bool {
        self.moved_to().is_none() && self.unled_for() < self.log_timeout()
    }

    /// Returns for how long a node may serve without getting the log.
    pub(crate) fn log_timeout(&self) -> Duration {
        LEADER_TIMEOUT.max(self.timing().election_max) + 2 * self.worst_delays().commit()
    }

    /// Returns whether this process has ever received a message from a leader.
    pub(crate) fn has_seen_leader(&self) -> bool {
        self.leader_seen_at().is_some()
    }

    /// Returns the time since the last message from a leader, or since the process started.
    pub(crate) fn unled_for(&self) -> Duration {
        self.leader_seen_at().unwrap_or(self.started).elapsed()
    }

    /// Records a message from a leader.
    pub(crate) fn note_leader_contact(&self) {
        *self.leader_seen_at() = Some(Instant::now());
        self.progress().leader_refused_at = None;
        self.progress().objection = None;
        self.beat.notify_waiters();
    }

    /// Records a message, and returns whether another process has the sender's node id.
    pub(crate) fn is_duplicate(&self, node: NodeId, run: u64) -> bool {
        let mut runs = self.runs.lock().unwrap_or_else(PoisonError::into_inner);
        runs.is_duplicate(node, run, Instant::now())
    }

    /// Returns whether `node` may forward requests. Only the leader checks the membership.
    pub(crate) fn may_ask(&self, node: NodeId) -> bool {
        let server = self.server();
        let leads = self.leadership(&server).is_some();
        !leads || server.membership_config.get_node(&node.0).is_some()
    }

    fn leader_seen_at(&self) -> MutexGuard<'_, Option<Instant>> {
        self.leader_seen_at.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records the current leader, starts or ends this node's tenure, and notifies subscribers.
    pub(crate) fn note_leadership(&self) {
        let now = Instant::now();
        let server = self.server();
        self.supports_itself(&server, now);
        self.voters_since(server.membership_config.get_joint_config());
        let mine = self.leadership(&server);
        {
            let mut tenure = self.tenure();
            match mine {
                Some(leader) => self.enter(&mut tenure, leader, now),
                None => *tenure = None,
            }
        }
        if mine.is_some() {
            self.inputs().round_trips = RoundTrips::default();
        }
        let alone = only_voter(self.node, &server.membership_config);
        match mine {
            Some(leader) if alone && self.has_applied_own(leader) => self.lease.extend_unlimited(),
            // A second voter cannot win an election alone, so this node's own vote proves its leadership until now.
            Some(_) => self.lease.limit(now + self.timing().lease),
            None => self.lease.limit(now),
        }
        let members = server.membership_config.nodes();
        self.peers.locate(members.map(|(&id, member)| (NodeId(id), member.addr.clone())));
        self.peers
            .set_non_voters(server.membership_config.membership().non_write_voter_ids().collect());
        let node = server.current_leader.map(NodeId);
        let leader =
            Leader { node, term: server.vote.leader_id.term, is_me: node == Some(self.node) };
        self.leader.send_if_modified(|known| {
            if known.node != leader.node && leader.node.is_some() {
                self.metrics.leader_changes.add_one();
            }
            let modified = *known != leader;
            *known = leader;
            modified
        });
    }

    /// Records a stamp of `leader`'s, which this node may echo.
    pub(crate) fn supports(&self, leader: LeaderId) {
        self.support().note(leader, Instant::now());
    }

    /// Returns how long ago any other than the promised leader had this node's support, in nanoseconds.
    pub(crate) fn since_others_ns(&self, promise: Option<LeaderId>) -> u64 {
        let Some(leader) = promise else { return 0 };
        let since = self.support().since_others(leader, Instant::now());
        u64::try_from(since.as_nanos()).unwrap_or(u64::MAX)
    }

    /// Records that a leader supports itself. Call it before reading the node's own vote.
    fn supports_itself(&self, server: &RaftServerMetrics<TypeConfig>, now: Instant) {
        if server.state == ServerState::Leader {
            self.support().note(server.vote.leader_id, now);
        }
    }

    /// Answers a request for a lease from memory.
    pub(crate) fn renew(&self, claimant: Claimant, ask: Renew) -> Renewed {
        let from = claimant.node;
        // Taken before this node's own vote is read, like everyone else's proof.
        let now = Instant::now();
        let server = self.server();
        self.supports_itself(&server, now);
        let Some(leader) = self.leadership(&server) else {
            return Renewed::NotLeader(server.current_leader.map(NodeId));
        };
        // Failure detection ignores non-members, so their switches could be reassigned during their lease.
        if server.membership_config.get_node(&from.0).is_none() {
            return Renewed::NotLeader(None);
        }
        let voters = voters_of(&server.membership_config);
        // In this order: the timing then includes every change that a predecessor has made.
        let (is_settled, timing) = (self.has_applied_own(leader), self.timing());
        let lapse = if is_settled { timing.detection() } else { Duration::MAX };
        let mut tenure = self.tenure();
        self.enter(&mut tenure, leader, now);
        let Some(tenure) = tenure.as_mut() else { return Renewed::NotLeader(None) };
        let others = self.others_until(tenure, &voters);
        let is_holder = tenure.admits(claimant, others, now, lapse);
        let echo = ask.echo.filter(|_| is_holder && ask.promise == Some(leader));
        tenure.renewed(from, now, echo.and_then(|stamp| self.lease.instant(stamp)));
        if is_holder && ask.promise == Some(leader) {
            let ago = Duration::from_nanos(ask.since_others_ns);
            tenure.released(from, now.checked_sub(ago).unwrap_or(now));
        }

        let until = tenure.majority_at(self.node, &voters, now).map(|at| at + timing.lease);
        let until = until.filter(|_| is_settled);
        if let Some(until) = until {
            self.lease.extend(until);
        }
        let until = until.filter(|_| is_holder && !tenure.is_denied(from));
        let remaining = until.map_or(Duration::ZERO, |until| until.saturating_duration_since(now));
        let remaining_ns = u64::try_from(remaining.as_nanos()).unwrap_or(0);
        let committed = self.raft.metrics().borrow_watched().local_committed.map(|id| id.index);
        Renewed::Granted { leader, stamp: self.lease.stamp(now), remaining_ns, committed }
    }

    pub(crate) fn status(&self) -> Status {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let now = Instant::now();
        let membership = &metrics.membership_config;
        let voters: BTreeSet<u64> = membership.voter_ids().collect();
        let member = |(&id, node): (&u64, &openraft::BasicNode)| {
            (NodeId(id), Member { address: node.addr.clone(), voter: voters.contains(&id) })
        };
        let members: BTreeMap<_, _> = membership.nodes().map(member).collect();
        let others = || members.keys().copied().filter(|&node| node != self.node);
        let moved_to = self.moved_to().map(ToOwned::to_owned);
        let mut unreachable = self.peers.unreachable();
        unreachable.retain(|node, _| members.contains_key(node));
        let objection = self.progress().objection.clone().filter(|_| !self.lease.is_valid());
        let old_peer =
            self.releases.old_peer().filter(|_| self.peers.level() < state::Level::OLDEST_LIVE);
        let tenure = self.tenure();
        let silence = |tenure: &Tenure| self.silence(tenure, others(), membership, now);
        Status {
            node: self.node,
            leader: *self.leader.borrow(),
            leader_for: tenure.as_ref().map(|t| now.saturating_duration_since(t.since())),
            last_log: metrics.last_log_index,
            committed: metrics.local_committed.map(|id| id.index),
            applied: metrics.last_applied.map(|id| id.index),
            snapshot: metrics.snapshot.map(|id| id.index),
            contact: tenure.as_ref().map(|t| t.contact(others(), now)).unwrap_or_default(),
            silence: tenure.as_ref().map(silence).unwrap_or_default(),
            unreachable,
            unled_for: self.unled_for(),
            moved_to,
            waits_for: self.waits_for().clone().or(objection),
            old_peer,
            members,
        }
    }

    /// Returns the sets of voters: two while they change.
    pub(crate) fn configs(&self) -> Vec<BTreeSet<u64>> {
        voters_of(&self.server().membership_config)
    }

    /// Returns this node's leadership, once it has applied everything that its predecessors decided.
    pub(crate) fn settled_leadership(&self) -> Option<LeaderId> {
        self.leadership(&self.server()).filter(|&leader| self.has_applied_own(leader))
    }

    pub(crate) fn server(&self) -> RaftServerMetrics<TypeConfig> {
        self.raft.server_metrics().borrow_watched().clone()
    }

    /// Returns this node's leadership, if openraft says that it leads and it voted for no other since.
    fn leadership(&self, server: &RaftServerMetrics<TypeConfig>) -> Option<LeaderId> {
        let leads = server.state == ServerState::Leader && server.vote.committed;
        let confirmed = self.log.promise() == Some(server.vote);
        let leader = server.vote.leader_id;
        (leads && confirmed && leader.node_id == self.node.0).then_some(leader)
    }

    /// Returns whether a leader has applied an entry of its own leadership, and so everything that was ever
    /// acknowledged before: until then its state may name owners that were replaced long ago.
    fn has_applied_own(&self, leader: LeaderId) -> bool {
        let applied = self.raft.metrics().borrow_watched().last_applied;
        applied.is_some_and(|id| *id.committed_leader_id() == leader.to_committed())
    }

    fn enter(&self, tenure: &mut Option<Tenure>, leader: LeaderId, now: Instant) {
        if tenure.as_ref().is_none_or(|tenure| tenure.leader() != leader) {
            tracing::info!(term = leader.term, "this node leads");
            self.metrics.elections_won.add_one();
            *tenure = Some(Tenure::new(leader, now));
        }
    }

    /// As the leader, denies leases to those of `nodes` that have been silent for the detection time, and returns them.
    pub(crate) fn deny_leases(&self, nodes: &[NodeId]) -> Vec<NodeId> {
        // Until then, a predecessor may have granted longer leases than this node knows of.
        let Some(leader) = self.settled_leadership() else { return vec![] };
        let membership = self.server().membership_config;
        let mut tenure = self.tenure();
        let Some(tenure) = tenure.as_mut().filter(|it| it.leader() == leader) else {
            return vec![];
        };
        let silence = self.timing().detection();
        let silent = self.silence(tenure, nodes.iter().copied(), &membership, Instant::now());
        let long = silent.into_iter().filter(|(_, it)| *it >= silence);
        let denied: Vec<NodeId> = long.map(|(node, _)| node).collect();
        tenure.deny_leases(&denied);
        denied
    }

    /// Returns, for each of `nodes`, the minimum time since any leader granted it a lease.
    fn silence(
        &self,
        tenure: &Tenure,
        nodes: impl Iterator<Item = NodeId>,
        membership: &StoredMembership,
        now: Instant,
    ) -> BTreeMap<NodeId, Duration> {
        tenure.silence(nodes, self.others_until(tenure, membership.get_joint_config()), now)
    }

    /// Returns the latest instant that a lease of any predecessor can rest on.
    fn others_until(&self, tenure: &Tenure, voters: &[BTreeSet<u64>]) -> Instant {
        let own = self.support().of_others(tenure.leader());
        // A majority of earlier voters need not share a member with a majority of these.
        let changed = self.voters_since(voters).min(tenure.since());
        tenure.others_until(self.node, own, voters).max(changed)
    }

    fn voters_since(&self, voters: &[BTreeSet<u64>]) -> Instant {
        let mut known = self.voters_since.lock().unwrap_or_else(PoisonError::into_inner);
        if known.0 != voters {
            *known = (voters.to_vec(), Instant::now());
        }
        known.1
    }

    /// As the leader, grants leases to all members again.
    pub(crate) fn resume_leases(&self) {
        if let Some(tenure) = self.tenure().as_mut() {
            tenure.resume_leases();
        }
    }

    pub(crate) fn waits_for(&self) -> MutexGuard<'_, Option<String>> {
        self.waits_for.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn support(&self) -> MutexGuard<'_, Support> {
        self.support.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn tenure(&self) -> MutexGuard<'_, Option<Tenure>> {
        // Nothing in its critical sections leaves it half-changed.
        self.tenure.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Time without a leader after which a node announces an address that differs from the log's.
const MOVED_AFTER: Duration = Duration::from_secs(1);
/// Time without a leader after which a node stops requesting leases. It exceeds any successful election.
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);

fn voters_of(membership: &StoredMembership) -> Vec<BTreeSet<u64>> {
    membership.get_joint_config().clone()
}

fn only_voter(node: NodeId, membership: &StoredMembership) -> bool {
    voters_of(membership) == [BTreeSet::from([node.0])]
}
