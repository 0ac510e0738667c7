//! The replicated log, as this node takes part in it: what all that it does by itself is made of.

use crate::clock::Clock;
use crate::cluster::feed::Feed;
use crate::log_target;
use crate::metrics::Metrics;
use consensus::{Consensus, Lease, ProposeError};
use migration::NodeId;
use migration::ownership::{Command, Op, Reply};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::runtime::Handle;

/// A cheap handle to the log.
#[derive(Clone)]
pub(crate) struct Log {
    /// This node.
    pub(crate) id: NodeId,
    pub(crate) consensus: Consensus,
    pub(crate) lease: Lease,
    /// Tells what each entry has changed, once it is applied here.
    pub(crate) feed: Feed,
    clock: Clock,
    metrics: Metrics,
    runtime: Handle,
    run: Arc<Run>,
}

/// This run of the process, as the log knows it.
struct Run {
    boot: AtomicU64,
    /// Whether it is about to end, and tells the log nothing more.
    leaving: AtomicBool,
}

impl Log {
    /// Returns the log for a process that has just started; proposals that nobody waits for run in the runtime that this is
    /// called in.
    pub(crate) fn new(
        id: NodeId,
        consensus: Consensus,
        feed: Feed,
        clock: Clock,
        metrics: Metrics,
    ) -> Self {
        let run = Run { boot: AtomicU64::new(clock.unix_us()), leaving: AtomicBool::new(false) };
        let (lease, runtime) = (consensus.lease(), Handle::current());
        Self { id, consensus, lease, feed, clock, metrics, runtime, run: Arc::new(run) }
    }

    /// Returns the number of this run, which grows from one to the next.
    pub(crate) fn boot(&self) -> u64 {
        self.run.boot.load(Ordering::Relaxed)
    }

    /// Goes on as another run: the cluster took the last one for dead.
    pub(crate) fn begin_anew(&self) -> u64 {
        self.run.boot.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Returns whether this node is about to end.
    pub(crate) fn is_leaving(&self) -> bool {
        self.run.leaving.load(Ordering::SeqCst)
    }

    /// Has this node tell the log nothing more of itself.
    pub(crate) fn begin_to_leave(&self) {
        self.run.leaving.store(true, Ordering::SeqCst);
    }

    /// Proposes `op` in this node's name, and waits until it is carried out.
    pub(crate) async fn propose(&self, op: Op) -> Result<Reply, ProposeError> {
        self.measured(self.consensus.propose(self.command(op))).await
    }

    /// The same as a decision of the log's leader: it is void once another node leads.
    pub(crate) async fn decide(&self, op: Op) -> Result<Reply, ProposeError> {
        self.measured(self.consensus.propose_as_leader(self.command(op))).await
    }

    /// The same, in the name of the person who asked for what follows from it.
    pub(crate) async fn decide_for(&self, actor: String, op: Op) -> Result<Reply, ProposeError> {
        let command = Command { actor, ..self.command(op) };
        self.measured(self.consensus.propose_as_leader(command)).await
    }

    /// Proposes `op` without waiting; what comes of it shows in the log.
    pub(crate) fn propose_aside(&self, op: Op) {
        let log = self.clone();
        self.runtime.spawn(async move {
            match log.propose(op).await {
                Ok(Reply { result: Err(refusal), .. }) => {
                    tracing::info!(target: log_target::CLUSTER_LOG, %refusal, "the log refused a step of a migration");
                }
                Ok(_) => {}
                Err(error) => tracing::warn!(target: log_target::CLUSTER_LOG, %error, "a step of a migration is not in the log yet"),
            }
        });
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
