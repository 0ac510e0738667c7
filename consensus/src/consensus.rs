//! The public handle of a running node.

use crate::client::{Confirmations, Network, Peers};
use crate::clock;
use crate::config::{Config, ConfigError, Fixed, Timing};
use crate::core::Core;
use crate::delays::{Delays, Inputs};
use crate::divergence::DIVERGED;
use crate::lease::Lease;
use crate::membership::Admitted;
use crate::metrics::Metrics;
use crate::net::service::Service;
use crate::propose::{ProposeError, unexpected};
use crate::proto::consensus_server::ConsensusServer;
use crate::status::{Absence, Leader, Status};
use crate::store::{
    Archive, DataLevel, DirLock, Identity, IdentityError, Observer, Origin, Space, Store,
    StoreError, WriterThread, aside,
};
use crate::support::Support;
use crate::tasks::{Tasks, until_set};
use crate::wire::{Answer, Ask, Newcomer};
use crate::{compaction, election, pace, probes, progress, renewal, standing, timing, voting};
use migration::NodeId;
use openraft::BasicNode;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::base::BoxFuture;
use openraft::errors::{Fatal, InitializeError, RaftError};
use state::{Command, Ownership, Reply};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, Semaphore, watch};
use tokio::task::JoinHandle;

/// A node of the cluster; a cheap handle.
#[derive(Clone)]
pub struct Consensus {
    pub(crate) core: Arc<Core>,
    running: Arc<Mutex<Option<Running>>>,
    space: Space,
    tasks: Tasks,
}

/// Resources that are released at shutdown.
struct Running {
    handles: [JoinHandle<()>; 9],
    writer: WriterThread,
    lock: DirLock,
}

/// The gRPC service that the controller mounts on its peer listener.
pub type PeerService = ConsensusServer<Service>;

impl Consensus {
    /// Opens the data directory and resumes the cluster. Initial members form a new one, unless [`Config::asks_first`] is set.
    ///
    /// `observer` receives every change in order, including the initial snapshot. Peers reach this node once the returned
    /// service is mounted.
    // The box has openraft compiled once in this crate, and not in each caller's.
    #[inline(never)]
    pub fn start(
        config: Config,
        observer: Observer,
    ) -> BoxFuture<'static, Result<(Self, PeerService), StartError>> {
        Box::pin(Self::open(config, observer))
    }

    async fn open(config: Config, observer: Observer) -> Result<(Self, PeerService), StartError> {
        config.validate()?;
        let openraft_config = config.for_openraft().map_err(StartError::openraft)?;
        // Refuse the data of a newer release before changing anything.
        DataLevel::open(&config.data_dir)?;
        let lock = aside::lock_and_settle(&config.data_dir)?;
        aside::clear_if_diverged(&config.data_dir)?;
        let identity = Arc::new(Identity::open(&config)?);
        let metrics = Arc::new(Metrics::default());
        let (dir, counted, tasks) =
            (config.data_dir.clone(), metrics.clone(), config.tasks.clone());
        let inputs = Arc::new(Mutex::new(Inputs::default()));
        let copy = inputs.clone();
        let observer: Observer = Box::new(move |state, change, revision| {
            copy.lock().unwrap_or_else(PoisonError::into_inner).agreed = state.timing();
            observer(state, change, revision);
        });
        let opened = platform::spawn_blocking(move || Store::open(&dir, observer, counted, tasks));
        let Store { log, replica, writer, space, data_level } =
            opened.await.map_err(StartError::openraft)??;

        let (state, resumed) = (replica.state(), log.promise());
        let peers = Peers::new(identity.clone(), data_level, &config);
        let confirmations = Confirmations::default();
        let network = Network::new(config.node, peers.clone(), confirmations.clone());
        let id = config.node.0;
        let raft =
            openraft::Raft::new(id, Arc::new(openraft_config), network, log.clone(), replica)
                .await
                .map_err(StartError::openraft)?;
        let (changes, standing) = watch::channel(());
        let core = Arc::new(Core {
            node: config.node,
            configured: config.timing.clone(),
            fixed: config.fixed,
            shrink_after: config.shrink_after,
            inputs,
            identity,
            raft,
            founders: config.members,
            diverged: watch::Sender::default(),
            unconfirmed: Mutex::new(log.unconfirmed_of(id)),
            data_dir: config.data_dir.clone(),
            log,
            state,
            peers,
            confirmations,
            lease: Lease::lapsed(),
            metrics,
            in_flight: Semaphore::new(MAX_IN_FLIGHT),
            leader: watch::Sender::default(),
            standing,
            tenure: Mutex::default(),
            support: Mutex::new(Support::new(clock::Instant::now())),
            proving: Default::default(),
            changing: Default::default(),
            voters_since: Mutex::new((vec![], clock::Instant::now())),
            progress: Mutex::default(),
            runs: Mutex::default(),
            address: config.address,
            leader_seen_at: Mutex::default(),
            beat: Notify::new(),
            renew: Notify::new(),
            leader_ended: Notify::new(),
            started: clock::Instant::now(),
            waits_for: Mutex::default(),
            releases: Default::default(),
            raising: Default::default(),
            too_old: watch::Sender::default(),
        });
        if !core.identity.may_found() {
            core.form().await?;
        }
        let tasks = config.tasks;
        let handles = [
            tasks.spawn("standing", standing::run(core.clone(), changes)),
            tasks.spawn("lease renewal", renewal::run(core.clone())),
            tasks.spawn("heartbeats", pace::run(core.clone())),
            tasks.spawn("elections", election::run(core.clone(), resumed)),
            tasks.spawn("lease timing", timing::run(core.clone())),
            tasks.spawn("compaction", compaction::run(core.clone())),
            tasks.spawn("progress of the log", progress::run(core.clone())),
            tasks.spawn("probes", probes::run(core.clone(), config.data_dir)),
            tasks.spawn("votes", voting::run(core.clone())),
        ];
        let running = Arc::new(Mutex::new(Some(Running { handles, writer, lock })));
        let service = Service::server(core.clone(), config.vouch);
        Ok((Self { core, running, space, tasks }, service))
    }

    /// Puts `command` into the log, from any node, and returns its result once the leader has applied it.
    pub async fn propose(&self, command: Command) -> Result<Reply, ProposeError> {
        applied(self.core.ask(Ask::Propose(command)).await?)
    }

    /// Proposes only if this node leads. A decision based on the leader's observations must not be forwarded or retried.
    pub async fn propose_as_leader(&self, command: Command) -> Result<Reply, ProposeError> {
        applied(self.core.ask_here(Ask::Propose(command)).await?)
    }

    /// Adds a node, which catches up before it votes.
    pub async fn add_node(&self, newcomer: Newcomer) -> Result<Admitted, ProposeError> {
        let node = newcomer.node.0;
        match self.core.ask(Ask::AddNode(newcomer)).await? {
            Answer::Voters(voters) if !voters.contains(&node) => Ok(Admitted::Follower),
            Answer::Changed | Answer::Voters(_) => Ok(Admitted::Voter),
            Answer::CatchingUp(behind) => Ok(Admitted::CatchingUp { behind }),
            other => Err(unexpected(&other)),
        }
    }

    /// Removes a node permanently, or only checks the removal; returns who votes afterwards. Its id must not be reused.
    pub async fn remove_member(
        &self,
        node: NodeId,
        dry_run: bool,
    ) -> Result<Vec<NodeId>, ProposeError> {
        let voters = match self.core.ask(Ask::RemoveNode { node, dry_run }).await? {
            Answer::Voters(voters) => voters,
            _ => self.core.configs().pop().unwrap_or_default(),
        };
        Ok(voters.into_iter().map(NodeId).filter(|voter| *voter != node).collect())
    }

    /// Returns the sets of voters of which a majority may be needed. They differ until a change of the voters is committed.
    pub fn voter_sets(&self) -> Vec<Vec<NodeId>> {
        let server = self.core.server();
        let memberships = [&server.committed_membership_config, &server.membership_config];
        let sets = memberships.into_iter().flat_map(|membership| membership.get_joint_config());
        sets.map(|voters| voters.iter().copied().map(NodeId).collect()).collect()
    }

    /// Makes `node` the leader, or only checks that it is in contact.
    pub async fn move_leadership(&self, node: NodeId, dry_run: bool) -> Result<(), ProposeError> {
        self.core.ask(Ask::Lead { node, dry_run }).await.map(drop)
    }

    /// Waits while this node, which the log knows to have left, has a vote that another can take.
    pub async fn vote_moved(&self) {
        self.core.vote_moved().await;
    }

    /// Returns whether this node's disk holds something of a cluster.
    pub fn has_data(&self) -> bool {
        self.core.identity.cluster() != 0
    }

    /// Returns whether this node is an initial member with an empty disk that waits for [`Self::found`].
    pub fn may_found(&self) -> bool {
        self.core.identity.may_found()
    }

    /// Founds the cluster with the other initial members.
    pub async fn found(&self) -> Result<(), StartError> {
        self.core.identity.found()?;
        self.core.form().await
    }

    /// Refuses all peer messages until [`Self::let_in`], if the disk is empty. A node that lost its votes must not vote again.
    pub fn hold_back(&self) {
        self.core.identity.hold_back(true);
    }

    /// Returns whether this node waits to be let in.
    pub fn is_held_back(&self) -> bool {
        self.core.identity.is_held_back()
    }

    /// Accepts peer messages again, after the cluster has confirmed that this node id never voted.
    pub fn let_in(&self) {
        self.core.identity.hold_back(false);
    }

    /// Hands leadership over, if this node has it.
    pub async fn resign(&self) {
        self.core.resign().await;
    }

    /// Gives up this node's lease permanently, which stops all its writes to switches.
    pub fn renounce(&self) {
        self.core.lease.renounce();
    }

    /// Looks at the state as this node has applied it so far.
    pub fn read<R>(&self, look: impl FnOnce(&Ownership) -> R) -> R {
        look(&self.core.state.read().state)
    }

    /// The same, with the index of the last entry of the log that the state shows.
    pub fn read_applied<R>(&self, look: impl FnOnce(&Ownership, u64) -> R) -> R {
        let applied = self.core.state.read();
        look(&applied.state, applied.upto.map_or(0, |upto| upto.index))
    }

    /// Waits until [`Self::read`] shows everything that any node acknowledged before this call.
    pub async fn read_linearizable(&self) -> Result<(), ProposeError> {
        let start = Instant::now();
        let limit = self.core.timing().request;
        let index = self.core.commit_index().await?;
        let left = limit.saturating_sub(start.elapsed());
        let wait = self.core.raft.wait(Some(left));
        let applied = wait.applied_index_at_least(Some(index), "to read").await;
        applied.map(drop).map_err(|_| ProposeError::Behind(index, limit))
    }

    /// Returns a backup of the state, with everything that any node acknowledged before this call.
    pub async fn archive(&self, saved_at_ms: u64) -> Result<Archive, ProposeError> {
        self.read_linearizable().await?;
        let applied = self.core.state.read();
        let (applied_index, term) =
            applied.upto.map_or((0, 0), |upto| (upto.index, upto.leader_id.term));
        let cluster = self.core.identity.cluster();
        let origin = Origin { cluster, applied: applied_index, term, saved_at_ms };
        Ok(Archive { origin, state: applied.state.clone() })
    }

    /// Returns the lease, which must be checked before every write to a switch.
    pub fn lease(&self) -> Lease {
        self.core.lease.clone()
    }

    /// Returns what this node knows of the cluster; cheap.
    pub fn status(&self) -> Status {
        self.core.status()
    }

    /// Returns the nodes whose last failure proves that they do not run at their address.
    pub fn absences(&self) -> BTreeMap<NodeId, Absence> {
        self.core.peers.absences()
    }

    /// As the leader, returns the members that are in contact, and have stored no new entry for seconds.
    pub fn stalled(&self) -> Vec<NodeId> {
        self.core.progress().stalled.clone()
    }

    /// Returns for how long this node's disk has been at its present write.
    pub fn pending_sync(&self) -> Duration {
        self.core.own_delays().pending_sync
    }

    /// As a voter, returns the other voters that are up, and do not get full-size packets from this node.
    pub fn unreached_voters(&self) -> Vec<NodeId> {
        self.core.unreached_voters()
    }

    /// Appends an entry without effect, and returns the voters that have not stored it within seconds.
    pub async fn try_commit(&self, at_ms: u64) -> Result<Vec<NodeId>, ProposeError> {
        self.core.try_commit(at_ms).await
    }

    /// Returns how many committed entries a node with these figures has not stored.
    pub fn lag(&self, delays: &Delays) -> Option<u64> {
        let committed = self.core.raft.metrics().borrow_watched().local_committed;
        let committed = committed.map(|id| id.index).max(self.core.progress().committed);
        Some(committed?.saturating_sub(delays.stored?))
    }

    /// Returns the timing in force.
    pub fn timing(&self) -> Timing {
        self.core.timing()
    }

    /// Returns which parts of the timing do not follow the round trips.
    pub fn fixed(&self) -> Fixed {
        self.core.fixed
    }

    /// Returns what this node and the nodes in contact have measured.
    pub fn delays(&self) -> BTreeMap<NodeId, Delays> {
        self.core.delays()
    }

    /// Returns the longest of these round trips and syncs.
    pub fn worst_delays(&self) -> Delays {
        self.core.worst_delays()
    }

    /// As the leader, returns those of `nodes` that have been silent for [`crate::Timing::detection`], and denies them leases
    /// until [`Self::resume_leases`] or a leader change. They thus get no lease while the log declares them dead.
    pub fn deny_leases(&self, nodes: &[NodeId]) -> Vec<NodeId> {
        self.core.deny_leases(nodes)
    }

    /// Grants leases again, once the log names the dead nodes. A node that is alive must apply that entry first.
    pub fn resume_leases(&self) {
        self.core.resume_leases();
    }

    /// Waits for about `period`, and ends with a heartbeat if it can: the node is awake then anyway.
    pub async fn rest(&self, period: Duration) {
        self.core.rest(period).await;
    }

    /// Subscribes to leader changes.
    pub fn leader(&self) -> watch::Receiver<Leader> {
        self.core.leader.subscribe()
    }

    /// Returns whether a member has given its last answer at this address.
    pub fn has_answered_at(&self, node: NodeId, address: &str) -> bool {
        self.core.peers.has_answered_at(node, address)
    }

    /// Names an address at which a member is tried while it does not answer at the log's.
    pub fn suggest_address(&self, node: NodeId, address: String) {
        self.core.peers.configured().insert(node, address);
    }

    /// Sets what [`Self::status`] reports this node to be waiting for; `None` clears it.
    pub fn wait_for(&self, what: Option<String>) {
        let mut waits_for = self.core.waits_for();
        if *waits_for != what {
            if let Some(what) = &what {
                tracing::info!("{what}");
            }
            *waits_for = what;
        }
    }

    /// Returns the id of this node's cluster; 0 while it has none.
    pub fn cluster(&self) -> u64 {
        self.core.identity.cluster()
    }

    /// Returns the id of the cluster that this node is configured to found; 0 if there is none.
    pub fn founds(&self) -> u64 {
        self.core.identity.founds()
    }

    /// Returns this node's counters.
    pub fn metrics(&self) -> &Metrics {
        &self.core.metrics
    }

    /// Returns the free bytes on the data directory's disk; 0 if unknown.
    pub fn free_bytes(&self) -> u64 {
        self.space.free_bytes().unwrap_or_default()
    }

    /// Returns whether a write of this node has failed because the disk is full.
    pub fn is_disk_full(&self) -> bool {
        self.space.is_exhausted()
    }

    /// Returns the supervisor of this node's background tasks.
    pub fn tasks(&self) -> &Tasks {
        &self.tasks
    }

    /// Waits until this node cannot continue, and returns the reason.
    ///
    /// Ending the process then loses nothing that was acknowledged. Only a restart recovers the node.
    pub async fn failed(&self) -> Failed {
        let mut diverged = self.core.diverged.subscribe();
        let diverged = async { diverged.wait_for(|has| *has).await.is_ok() };
        let failed = tokio::select! {
            // A panic may be the cause of the other failures.
            biased;
            why = self.tasks.panicked() => Failed::Panicked(why),
            failed = self.raft_failed() => failed,
            true = diverged => match aside::mark_diverged(&self.core.data_dir) {
                Ok(()) => Failed::Diverged(DIVERGED.to_owned()),
                Err(error) => Failed::Other(format!("{DIVERGED}; that has failed: {error}")),
            },
            why = until_set(&self.core.too_old) => Failed::TooOld(why),
            why = self.core.peers.duplicate() => Failed::Double(why),
        };
        // A failed node must not write to switches for the rest of its lease.
        self.core.lease.renounce();
        failed
    }

    async fn raft_failed(&self) -> Failed {
        let mut changes = self.core.standing.clone();
        while changes.changed().await.is_ok() {}
        // The metrics do not show a panic, but the answer to any request does.
        if matches!(self.core.raft.is_initialized().await, Err(Fatal::Panicked)) {
            return Failed::Panicked(self.tasks.report("Raft", "see standard error"));
        }
        let why = match &self.core.raft.metrics().borrow_watched().running_state {
            Err(fatal) => fatal.to_string(),
            Ok(()) => "the node was shut down".to_owned(),
        };
        if self.space.is_exhausted() { Failed::DiskFull(why) } else { Failed::Other(why) }
    }

    /// Hands leadership over if this node has it, stops, and releases the data directory.
    pub async fn shutdown(&self) {
        let running = self.running.lock().unwrap_or_else(PoisonError::into_inner).take();
        let Some(Running { handles, writer, lock }) = running else { return };
        self.core.resign().await;
        handles.iter().for_each(JoinHandle::abort);
        self.core.lease.renounce();
        if let Err(error) = self.core.raft.shutdown().await {
            tracing::warn!(%error, "openraft did not end in order");
        }
        if let Err(error) = writer.close().await {
            tracing::warn!(%error, "the log was not closed in order");
        }
        drop(lock);
    }
}

impl fmt::Debug for Consensus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Consensus").field("node", &self.core.node).finish_non_exhaustive()
    }
}

/// Why a node cannot go on.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{0}")]
pub enum Failed {
    /// The disk is full. Once there is space, a restart continues where this run ended.
    DiskFull(String),
    /// The cluster is at a level that this build does not support.
    TooOld(String),
    /// Another process has this node's number, and had it first.
    Double(String),
    /// Something else.
    Other(String),
    /// A supervised task has panicked.
    Panicked(String),
    /// The leader lacks entries that this node has applied. The next start sets the data aside, and follows that leader.
    Diverged(String),
}

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The data directory is not this node's, or is in use.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// What is on disk cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// openraft refused.
    #[error("openraft: {0}")]
    Openraft(String),
}

impl StartError {
    /// Returns whether the disk was full.
    pub fn is_disk_full(&self) -> bool {
        match self {
            Self::Store(error) => error.is_full(),
            Self::Identity(IdentityError::Io { source, .. }) => {
                source.kind() == std::io::ErrorKind::StorageFull
            }
            Self::Config(_) | Self::Identity(_) | Self::Openraft(_) => false,
        }
    }

    /// Returns whether this process may not create or write its data directory.
    pub fn is_denied(&self) -> bool {
        let Self::Identity(IdentityError::Io { source, .. }) = self else { return false };
        source.kind() == std::io::ErrorKind::PermissionDenied
    }

    pub(crate) fn openraft(error: impl fmt::Display) -> Self {
        Self::Openraft(error.to_string())
    }
}

impl Core {
    /// Writes the initial membership into an empty log. All founders write the same entry, so any of them can be elected.
    async fn form(&self) -> Result<(), StartError> {
        if !self.founders.contains_key(&self.node) {
            return Ok(());
        }
        if self.raft.is_initialized().await.map_err(StartError::openraft)? {
            return Ok(());
        }
        let founders = self.founders.iter();
        let founders: BTreeMap<u64, BasicNode> =
            founders.map(|(node, address)| (node.0, BasicNode::new(address))).collect();
        match self.raft.initialize(founders).await {
            // A leader was quicker.
            Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
            Err(other) => Err(StartError::openraft(other)),
        }
    }
}

fn applied(answer: Answer) -> Result<Reply, ProposeError> {
    match answer {
        Answer::Applied(reply) => Ok(reply),
        other => Err(unexpected(&other)),
    }
}

/// Limit of proposals in flight; further ones wait.
const MAX_IN_FLIGHT: usize = 1_024;
