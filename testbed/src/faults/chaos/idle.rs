//! Checks that no live node is declared dead, even while other work occupies all processors.

use super::check::packets::Verdict;
use super::workload::{self, Settled, Workload};
use crate::harness::Failure;
use serde::Serialize;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::available_parallelism;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The parameters of a run.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// Nodes of the cluster.
    pub nodes: u64,
    /// How long it lasts.
    pub lasts: Duration,
    /// Whether as many threads spin as there are processors, at normal priority.
    pub is_busy: bool,
    /// Decides what clients do.
    pub seed: u64,
    /// The `baton` executable; the one beside the running one if not given.
    pub baton: Option<PathBuf>,
}

/// The result of a run.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Outcome {
    /// Nodes of the cluster.
    pub nodes: u64,
    /// How long it was, in seconds.
    pub seconds: u64,
    /// Threads that kept processors busy.
    pub spinning: usize,
    /// The seed of the clients.
    pub seed: u64,
    /// Nodes that were declared dead though they lived: their process registered as a new run.
    pub evictions: u64,
    /// Changes of ownership that no client requested.
    pub own_changes: u64,
    /// Operations whose linearizability was checked.
    pub operations: u64,
    /// Migrations that were committed.
    pub migrations: u64,
    /// Migrations that were aborted: parties that lose their lease refuse to take part.
    pub aborted: u64,
    /// Packet-in counts and violations.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// The directory of logs and data, kept after a violation.
    pub kept: Option<PathBuf>,
}

impl Outcome {
    /// Returns whether all checks passed.
    pub(crate) fn is_good(&self) -> bool {
        self.verdict.wrong.is_empty()
    }
}

/// Threads that spin until they are dropped.
struct Spinning(Arc<AtomicBool>);

impl Spinning {
    fn start(threads: usize) -> Self {
        let over = Arc::new(AtomicBool::new(false));
        for _ in 0..threads {
            let over = over.clone();
            std::thread::spawn(move || {
                while !over.load(Ordering::Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        Self(over)
    }
}

impl Drop for Spinning {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Runs a plan. `say` reports every look at it.
pub(crate) async fn run(plan: &Plan, say: impl Fn(String)) -> Result<Outcome, Failure> {
    let &Plan { nodes, seed, .. } = plan;
    let baton = plan.baton.clone();
    let options = workload::Options { nodes, seed, baton, ..workload::Options::default() };
    let mut workload = Workload::start(options).await?;
    let spinning = if plan.is_busy { available_parallelism().map_or(1, usize::from) } else { 0 };
    let mut outcome = Outcome { nodes, seed, spinning, ..Outcome::default() };
    let mut boots = workload.settle().await?.boots;
    let started = Instant::now();
    while started.elapsed() < plan.lasts {
        let busy = Spinning::start(spinning);
        workload.start_traffic().await?;
        sleep(LOOK_EVERY.min(plan.lasts.saturating_sub(started.elapsed()))).await;
        drop(busy);
        let settled = workload.settle().await?;
        let Settled { verdict, own_changes, boots: now, .. } = settled;
        let died = now.iter().filter(|(node, boot)| boots.get(node) != Some(boot));
        outcome.evictions += died.count() as u64;
        outcome.own_changes += own_changes.len() as u64;
        boots = now;
        outcome.verdict.add(verdict);
        let unasked = own_changes.iter().map(|change| format!("no client requested {change:?}"));
        outcome.verdict.wrong.extend(unasked);
        let (evictions, changes) = (outcome.evictions, outcome.own_changes);
        say(format!("{} s: {evictions} evictions, {changes} changes", started.elapsed().as_secs()));
    }
    if outcome.evictions > 0 {
        outcome.verdict.wrong.push(format!("{} live nodes were declared dead", outcome.evictions));
    }
    outcome.seconds = started.elapsed().as_secs();
    let reported = workload.totals();
    outcome.operations = reported.operations;
    (outcome.migrations, outcome.aborted) = (reported.committed, reported.aborted);
    outcome.kept = workload.keep_if_wrong(&outcome.verdict);
    Ok(outcome)
}

/// Time between two checks, which must read the bounded audit trail before it wraps.
const LOOK_EVERY: Duration = Duration::from_secs(20);
