//! Leaders of the log killed one after the other, under a stream of migrations and changes of membership: what was
//! acknowledged is there afterwards, and all replicas are alike.
//!
//! In every round a node joins and another leaves, and some node is being cordoned at each kill. Numbers of nodes are
//! never used again, so that a new cluster takes over when they run out.

use super::check::packets::Verdict;
use super::churn::{self, Changes, Cordon};
use super::history::Event;
use super::operator::Operator;
use super::workload::{self, Settled, Workload};
use crate::harness::{Failure, LONG, Percentiles, wait_until};
use serde::Serialize;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use vswitch::oracle::Harm;
use worlds::seeded::Seeded;

/// The parameters of a run.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Nodes of the cluster.
    pub nodes: u64,
    /// Leaders to kill.
    pub kills: u64,
    /// Decides what clients do.
    pub seed: u64,
    /// The `baton` executable; the one beside the running one if not given.
    pub baton: Option<PathBuf>,
}

/// The result of a run.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Outcome {
    /// Leaders killed.
    pub kills: u64,
    /// The seed of the clients.
    pub seed: u64,
    /// From the kill until another node says that it leads and is in contact with a majority, in microseconds.
    pub new_leader_us: Percentiles,
    /// Operations whose linearizability was checked.
    pub operations: u64,
    /// Migrations whose clients were told that they are committed or done: all of them are in the audit trail.
    pub migrations: u64,
    /// Those of which a client does not know.
    pub unknown: u64,
    /// Clusters that this took.
    pub clusters: u64,
    /// Changes of membership.
    pub membership: Changes,
    /// Packet-in counts and violations.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// The directory of logs and data, kept after a violation.
    pub kept: Option<PathBuf>,
}

impl Outcome {
    /// Returns whether all checks passed.
    pub fn is_good(&self) -> bool {
        self.verdict.wrong.is_empty()
    }
}

/// Runs a plan; ends at the first violation. `say` reports every round of checks.
pub async fn run(plan: &Plan, say: impl Fn(String)) -> Result<Outcome, Failure> {
    let mut outcome = Outcome { seed: plan.seed, ..Outcome::default() };
    let mut took_us = vec![];
    while outcome.kills < plan.kills && outcome.verdict.wrong.is_empty() {
        outcome.clusters += 1;
        let mut run = Run::start(plan, outcome.clusters).await?;
        for _ in 0..JOINERS {
            let kills = CHECK_EVERY.min(plan.kills - outcome.kills);
            if kills == 0 || !outcome.verdict.wrong.is_empty() {
                break;
            }
            match run.round(kills, &mut took_us).await {
                Ok(Settled { verdict, .. }) => outcome.verdict.add(verdict),
                Err(failure) => outcome.verdict.wrong.push(failure.to_string()),
            }
            outcome.verdict.wrong.append(&mut run.wrong);
            outcome.kills += kills;
            let last = took_us.last().copied().unwrap_or_default() / 1_000;
            say(format!("{} leaders killed; the last was replaced after {last} ms", outcome.kills));
        }
        run.conclude(&mut outcome);
    }
    outcome.new_leader_us = Percentiles::of(took_us);
    Ok(outcome)
}

/// One cluster, while its leaders are killed.
struct Run {
    workload: Workload,
    rng: Seeded,
    /// Number of the next node that joins.
    newcomer: u64,
    changes: Changes,
    wrong: Vec<String>,
}

impl Run {
    async fn start(plan: &Plan, number: u64) -> Result<Self, Failure> {
        let &Plan { nodes, seed, .. } = plan;
        let (joiners, baton) = (JOINERS, plan.baton.clone());
        let base = workload::Options::default();
        let options = workload::Options { nodes, joiners, seed, baton, ..base };
        let workload = Workload::start(options).await?;
        let (rng, newcomer) = (Seeded::of(seed, &[CHURN, number]), nodes + 1);
        Ok(Self { workload, rng, newcomer, changes: Changes::default(), wrong: vec![] })
    }

    /// Kills leaders while one node joins and another leaves, and waits for recovery.
    async fn round(&mut self, kills: u64, took_us: &mut Vec<u64>) -> Result<Settled, Failure> {
        self.workload.start_traffic().await?;
        let newcomer = self.newcomer;
        self.newcomer += 1;
        let host = self.workload.lab.cluster.ids().next().unwrap_or(1);
        self.workload.lab.cluster.run_joining(newcomer, host, None)?;
        for _ in 0..kills.div_ceil(2) {
            self.kill_leader(None, took_us).await?;
        }
        churn::joined(&self.workload.operator, newcomer).await?;
        self.changes.joined += 1;

        let leaver = self.workload.lab.cluster.ids().next().unwrap_or(1);
        let removal = churn::remove(self.workload.operator.clone(), leaver);
        let leaving = async { removal.await.map(|()| Instant::now()) };
        let killing = async {
            for _ in 0..kills / 2 {
                self.kill_leader(Some(leaver), took_us).await?;
            }
            Ok(())
        };
        let (left_at, ()) = tokio::try_join!(leaving, killing)?;
        self.changes.left += 1;
        self.workload.lab.cluster.forget(leaver)?;
        // It may have ended already, as it is told to when it starts again.
        let _ = self.workload.lab.cluster.kill(leaver).await;
        self.workload.record.add([Harm::Forgets(leaver)], None, left_at);
        self.workload.settle().await
    }

    /// Kills the leader while a cordon is asked for, and starts it again.
    async fn kill_leader(
        &mut self,
        leaver: Option<u64>,
        took_us: &mut Vec<u64>,
    ) -> Result<(), Failure> {
        let Self { workload, rng, .. } = self;
        let leader = wait_until("a leader", LONG, async || {
            workload.operator.leader().await.ok_or_else(|| "none".to_owned())
        })
        .await?;
        // The leaving node may be gone before it can be uncordoned.
        let others: Vec<u64> =
            workload.lab.cluster.ids().filter(|&node| Some(node) != leaver).collect();
        let cordon = Cordon::ask(&workload.operator, &others, rng);
        sleep(CORDONS.mul_f64(rng.unit())).await;
        workload
            .history
            .note(Event::Fault { fault: format!("kill leader {leader}"), begins: true });
        let killed_at = Instant::now();
        workload.lab.cluster.kill(leader).await?;
        leads(&workload.operator, workload.lab.cluster.ids().filter(|&node| node != leader))
            .await?;
        took_us.push(killed_at.elapsed().as_micros() as u64);
        workload.lab.cluster.run(leader)?;
        workload.record.add([Harm::Forgets(leader), Harm::StopsLog], None, killed_at);
        if Some(leader) != leaver {
            follows(&workload.operator, leader).await?;
        }
        self.wrong.extend(cordon.check(&workload.operator, &mut self.changes).await?);
        Ok(())
    }

    /// Adds to an outcome what clients were told, and keeps everything if something is wrong.
    fn conclude(mut self, outcome: &mut Outcome) {
        let reported = self.workload.totals();
        outcome.operations += reported.operations;
        outcome.migrations += reported.committed;
        outcome.unknown += reported.unknown;
        outcome.membership.add(self.changes);
        outcome.kept = self.workload.keep_if_wrong(&outcome.verdict);
    }
}

/// Waits until one of `nodes` leads and is in contact with a majority.
async fn leads(operator: &Operator, nodes: impl Iterator<Item = u64>) -> Result<(), Failure> {
    let nodes: Vec<u64> = nodes.collect();
    wait_until("a new leader", LONG, async || {
        for &node in &nodes {
            let status = operator.status(node).await;
            if status.is_ok_and(|status| status.quorum && status.leader == Some(node)) {
                return Ok(());
            }
        }
        Err("no node leads".to_owned())
    })
    .await
}

/// Waits until a node that was started has caught up: another may die then.
async fn follows(operator: &Operator, node: u64) -> Result<(), Failure> {
    wait_until("the killed node to be back", LONG, async || {
        let status = operator.status(node).await.map_err(|e| e.to_string())?;
        if status.quorum && status.leader.is_some() { Ok(()) } else { Err("no quorum".to_owned()) }
    })
    .await
}

/// Kills between two checks, which must read the bounded audit trail before it wraps.
const CHECK_EVERY: u64 = 5;
/// The leader dies within this time of a cordon request: before receiving it, committing it or replying, or afterwards.
const CORDONS: Duration = Duration::from_millis(30);
/// Nodes that join a cluster before the next takes over: one in each round.
const JOINERS: u64 = 4;
/// Separates this random stream from the others of the same seed.
const CHURN: u64 = 0xc425;
