//! A campaign: batches of faults, each followed by recovery and all checks.

use super::Kind;
use super::check::packets::Verdict;
use super::history::Event;
use super::injector::{Injected, Injector};
use super::schedule::Schedule;
use super::workload::{self, Settled, Workload};
use crate::harness::{Failure, Percentiles};
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::Instant;

/// The parameters of a run.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Nodes of the cluster.
    pub nodes: u64,
    /// Faults that there must be.
    pub faults: u64,
    /// How long it lasts at least.
    pub lasts: Duration,
    /// Decides what fails, when, and what clients do.
    pub seed: u64,
    /// Kinds of faults.
    pub kinds: Vec<Kind>,
    /// Most faults of one batch.
    pub at_once: usize,
    /// Switches.
    pub switches: u64,
    /// Packet-ins a second of each.
    pub rate: u64,
    /// The `baton` executable; the one beside the running one if not given.
    pub baton: Option<PathBuf>,
}

/// The result of a run.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Outcome {
    /// Nodes of the cluster.
    pub nodes: u64,
    /// The seed.
    pub seed: u64,
    /// Faults, by kind.
    pub faults: BTreeMap<Kind, u64>,
    /// Batches of faults. The cluster recovers after each.
    pub batches: usize,
    /// How long it took, in seconds.
    pub seconds: u64,
    /// Operations whose linearizability was checked: a read of one switch, or a migration.
    pub operations: u64,
    /// Migrations whose clients were told that they are committed or done.
    pub migrations: u64,
    /// Those that were aborted.
    pub aborted: u64,
    /// Those that were refused.
    pub refused: u64,
    /// Those of which a client does not know.
    pub unknown: u64,
    /// Changes of ownership in the audit trails, by cause.
    pub changes: BTreeMap<String, u64>,
    /// From the end of a batch's last fault to recovery, in milliseconds.
    pub calm_ms: Percentiles,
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

/// Runs a plan; ends at the first violation. `say` reports every batch.
pub async fn run(plan: &Plan, say: impl Fn(String)) -> Result<Outcome, Failure> {
    let mut campaign = Campaign::start(plan).await?;
    let started = Instant::now();
    let mut schedule = Schedule::new(&plan.kinds, plan.seed);
    while campaign.outcome.verdict.wrong.is_empty()
        && (campaign.faults() < plan.faults || started.elapsed() < plan.lasts)
    {
        campaign.outcome.batches += 1;
        // A cluster that does not come back is as bad as one that comes back wrong.
        if let Err(failure) = campaign.batch(&mut schedule, plan).await {
            let what = failure.to_string();
            campaign.workload.history.note(Event::Wrong { what: what.clone() });
            campaign.outcome.verdict.wrong.push(what);
        }
        say(campaign.line());
    }
    campaign.outcome.seconds = started.elapsed().as_secs();
    Ok(campaign.conclude(plan))
}

/// A run while it lasts.
struct Campaign {
    workload: Workload,
    calm_ms: Vec<u64>,
    outcome: Outcome,
}

impl Campaign {
    async fn start(plan: &Plan) -> Result<Self, Failure> {
        let &Plan { nodes, switches, rate, seed, .. } = plan;
        let (baton, small_disk) = (plan.baton.clone(), plan.kinds.contains(&Kind::DiskFull));
        let base = workload::Options::default();
        let options = workload::Options { nodes, switches, rate, seed, baton, small_disk, ..base };
        let workload = Workload::start(options).await?;
        Ok(Self {
            workload,
            calm_ms: vec![],
            outcome: Outcome { nodes, seed, ..Outcome::default() },
        })
    }

    fn faults(&self) -> u64 {
        self.outcome.faults.values().sum()
    }

    async fn batch(&mut self, schedule: &mut Schedule, plan: &Plan) -> Result<(), Failure> {
        self.workload.start_traffic().await?;
        let first_faults = self.workload.clocks();
        let injector = Injector::new(&mut self.workload);
        let Injected { affected, begun } = injector.inject(&schedule.batch(plan.at_once)).await?;
        for (kind, times) in begun {
            *self.outcome.faults.entry(kind).or_default() += times;
        }
        let Settled { took_ms, verdict, .. } =
            self.workload.settle(&affected, Some(&first_faults)).await?;
        self.calm_ms.push(took_ms);
        let batch = self.outcome.batches;
        self.workload.history.note(Event::Calm { batch, took_ms });
        self.outcome.verdict.add(verdict);
        Ok(())
    }

    fn line(&self) -> String {
        let Outcome { batches, verdict, .. } = &self.outcome;
        let Verdict { answered, lost, twice, wrong, .. } = verdict;
        let text = format!(
            "batch {batches}: {} faults so far; recovered after {} ms; {answered} answered, {lost} lost, {twice} twice",
            self.faults(),
            self.calm_ms.last().copied().unwrap_or_default(),
        );
        if wrong.is_empty() { text } else { format!("{text}\n  WRONG: {}", wrong.join("\n  ")) }
    }

    fn conclude(mut self, plan: &Plan) -> Outcome {
        let reported = self.workload.totals();
        let mut outcome = Outcome {
            operations: reported.operations,
            migrations: reported.committed,
            aborted: reported.aborted,
            refused: reported.refused,
            unknown: reported.unknown,
            changes: reported.changes,
            calm_ms: Percentiles::of(self.calm_ms),
            ..self.outcome
        };
        // A run with fewer faults may miss a kind.
        if outcome.verdict.wrong.is_empty() && plan.faults as usize >= 2 * plan.kinds.len() {
            let missed = plan.kinds.iter().filter(|kind| !outcome.faults.contains_key(kind));
            outcome
                .verdict
                .wrong
                .extend(missed.map(|kind| format!("planned, and never happened: {kind}")));
        }
        outcome.kept = self.workload.keep_if_wrong(&outcome.verdict);
        outcome
    }
}
