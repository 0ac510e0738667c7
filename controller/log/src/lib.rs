//! The handle through which this node's own tasks read the replicated log and propose to it.

pub mod alarms;
pub mod audit;
pub mod feed;

use crate::feed::Feed;
use baton_metrics::Metrics;
use baton_metrics::clock::Clock;
use consensus::{Consensus, Lease, ProposeError};
use migration::NodeId;
use seat::HandOver;
use seat::apps::errand::Proposal;
use state::{Command, Op, Refusal, Reply};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

/// How long a repeatable command waits for a new leader. Later repeats are left to its sender.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(2);

/// A cheap handle to the log.
#[derive(Clone)]
pub struct Log {
    /// This node.
    pub id: NodeId,
    /// Reads the replicated state.
    pub consensus: Consensus,
    /// Permits this node to act on its switches.
    pub lease: Lease,
    /// Reports what each applied entry has changed.
    pub feed: Feed,
    clock: Clock,
    metrics: Metrics,
    runtime: Handle,
    incarnation: Arc<Incarnation>,
}

/// This incarnation of the node.
struct Incarnation {
    boot: AtomicU64,
    /// Whether the node is stopping, and no longer reports its state.
    leaving: AtomicBool,
}

impl Log {
    /// Returns the handle. Background proposals run on the caller's runtime.
    pub fn new(
        id: NodeId,
        consensus: Consensus,
        feed: Feed,
        clock: Clock,
        metrics: Metrics,
    ) -> Self {
        let incarnation =
            Incarnation { boot: AtomicU64::new(clock.unix_us()), leaving: AtomicBool::new(false) };
        let (lease, runtime) = (consensus.lease(), Handle::current());
        Self {
            id,
            consensus,
            lease,
            feed,
            clock,
            metrics,
            runtime,
            incarnation: Arc::new(incarnation),
        }
    }

    /// Returns the boot id, which grows with each incarnation.
    pub fn boot(&self) -> u64 {
        self.incarnation.boot.load(Ordering::Relaxed)
    }

    /// Starts a new incarnation, after the cluster has declared this one dead.
    pub fn next_incarnation(&self) -> u64 {
        self.incarnation.boot.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Returns whether this node is stopping.
    pub fn is_leaving(&self) -> bool {
        self.incarnation.leaving.load(Ordering::SeqCst)
    }

    /// Stops this node's reports to the log.
    pub fn begin_to_leave(&self) {
        self.incarnation.leaving.store(true, Ordering::SeqCst);
    }

    /// Proposes `op` in this node's name, and waits until it is carried out.
    pub async fn propose(&self, op: Op) -> Result<Reply, ProposeError> {
        self.measured(self.consensus.propose(self.command(op))).await
    }

    /// Proposes an application's commands in the background, and hands `tell` the answer for its agenda.
    pub fn propose_for_app(
        &self,
        proposal: Proposal,
        tell: impl FnOnce(HandOver) + Send + 'static,
    ) {
        let log = self.clone();
        self.spawn("proposal of an application", async move {
            let mut result = Ok(());
            let all = async {
                for op in proposal.ops() {
                    let outcome = log.insist(op).await;
                    if result.is_ok() {
                        result = outcome;
                    }
                }
            };
            // The agenda gives up by itself.
            if tokio::time::timeout(Proposal::TIMEOUT, all).await.is_ok() {
                tell(proposal.answer(log.id, result));
            }
        });
    }

    /// Proposes `op` until the log answers. A move that is made or under way is not asked for again.
    async fn insist(&self, mut op: Op) -> Result<(), String> {
        const RETRY_AFTER: Duration = Duration::from_millis(100);
        loop {
            if let Op::Open(request) = &mut op {
                if self.consensus.read(|state| state.meets(request)) {
                    return Ok(());
                }
                request.nonce = getrandom::u64().map_err(|error| error.to_string())?;
            }
            match self.propose(op.clone()).await {
                Ok(reply) => return reply.result.map(drop).map_err(|refusal| refusal.to_string()),
                Err(_) => tokio::time::sleep(RETRY_AFTER).await,
            }
        }
    }

    /// Proposes `ops` one after the other, until one is refused.
    pub async fn propose_all(&self, ops: Vec<Op>) -> Result<Result<(), Refusal>, ProposeError> {
        for op in ops {
            if let Err(refusal) = self.propose(op).await?.result {
                return Ok(Err(refusal));
            }
        }
        Ok(Ok(()))
    }

    /// Proposes `op` as the leader; it is void once another node leads.
    pub async fn decide(&self, op: Op) -> Result<Reply, ProposeError> {
        self.measured(self.consensus.propose_as_leader(self.command(op))).await
    }

    /// Proposes `op` as the leader, on behalf of `actor`.
    pub async fn decide_for(&self, actor: String, op: Op) -> Result<Reply, ProposeError> {
        let command = Command { actor, ..self.command(op) };
        self.measured(self.consensus.propose_as_leader(command)).await
    }

    /// Spawns a supervised task on the log's runtime, where a busy API cannot delay it.
    pub fn spawn(&self, name: &str, task: impl Future<Output = ()> + Send + 'static) {
        let _runtime = self.runtime.enter();
        self.consensus.tasks().spawn(name, task);
    }

    /// Proposes `op` without waiting for the result.
    pub fn propose_in_background(&self, op: Op) -> JoinHandle<()> {
        let log = self.clone();
        self.runtime.spawn(async move {
            log.report(op).await;
        })
    }

    /// As [`Self::propose_in_background`], for a command that may be applied twice. It is sent again at once if its connection breaks,
    /// and to the successor of a leader that fails.
    pub fn propose_repeatable(&self, op: Op) -> JoinHandle<()> {
        let (log, mut leaders) = (self.clone(), self.consensus.leader());
        self.runtime.spawn(async move {
            let asked = leaders.borrow().node;
            let is_replaced = async {
                let successor = leaders.wait_for(|it| it.node.is_some() && it.node != asked);
                matches!(tokio::time::timeout(SUCCESSOR_TIMEOUT, successor).await, Ok(Ok(_)))
            };
            let is_answered = async {
                let began = std::time::Instant::now();
                log.report(op.clone()).await
                    || (began.elapsed() < SUCCESSOR_TIMEOUT && log.report(op.clone()).await)
            };
            tokio::select! {
                biased;
                true = is_answered => {}
                true = is_replaced, if asked.is_some() => {
                    log.report(op.clone()).await;
                }
                else => {}
            }
        })
    }

    /// Proposes `op` and logs a failure; returns whether the log has answered.
    async fn report(&self, op: Op) -> bool {
        let reply = self.propose(op).await;
        match &reply {
            Ok(Reply { result: Err(refusal), .. }) => {
                tracing::info!(%refusal, "the log refused a step of a migration");
            }
            Ok(_) => {}
            Err(error) => {
                tracing::warn!(%error, "a step of a migration is not in the log yet");
            }
        }
        reply.is_ok()
    }

    async fn measured<R>(&self, proposal: impl Future<Output = R>) -> R {
        let started = std::time::Instant::now();
        let reply = proposal.await;
        self.metrics.committed(started.elapsed().as_secs_f64());
        reply
    }

    fn command(&self, op: Op) -> Command {
        Command {
            actor: format!("node {}", self.id),
            at_ms: self.clock.unix_ms(),
            origin: None,
            op,
        }
    }
}
