//! Runs many seeds, each in a process of its own, and reduces a failure to the steps that it needs.

use crate::case::Case;
use crate::run::Outcome;
use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::time::{Duration, Instant};
use tokio::process::Command;
use tokio::task::JoinSet;

#[derive(Clone, clap::Args)]
pub(crate) struct Campaign {
    #[command(flatten)]
    first: Case,
    /// How many seeds to run, from --seed on
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    runs: u64,
    /// Runs at the same time [default: the number of processors]
    #[arg(long)]
    jobs: Option<NonZeroUsize>,
    /// Run each seed twice, and fail if a packet or its time differs
    #[arg(long)]
    twice: bool,
    /// Report a failure with all its steps, which saves a run for each step
    #[arg(long)]
    no_reduce: bool,
    /// Start no further run after a failure
    #[arg(long)]
    fail_fast: bool,
}

impl Campaign {
    /// Prints each failure and a summary. Returns whether all runs have passed.
    pub(crate) async fn run(self) -> bool {
        let jobs = self.jobs.or(std::thread::available_parallelism().ok()).map_or(1, usize::from);
        let (began, mut running, mut outcomes) = (Instant::now(), JoinSet::new(), Vec::new());
        let mut seeds = (0..self.runs).map(|run| self.first.seed.wrapping_add(run));
        loop {
            let has_failed = outcomes.iter().any(|it: &Outcome| !it.violations.is_empty());
            let free = if self.fail_fast && has_failed { 0 } else { jobs - running.len() };
            for seed in seeds.by_ref().take(free) {
                running.spawn(self.clone().try_seed(seed));
            }
            let Some(outcome) = running.join_next().await else { break };
            outcomes.push(outcome.expect("a run is another process"));
        }
        let sum = |count: fn(&Outcome) -> u64| outcomes.iter().map(count).sum::<u64>();
        let failed = sum(|it| u64::from(!it.violations.is_empty()));
        let commands = BTreeSet::from_iter(outcomes.iter().flat_map(|it| &it.commands).cloned());
        println!("{} runs, {failed} failed", outcomes.len());
        println!(
            "simulated   {} s in {:.1} s",
            sum(|it| it.simulated_ms) / 1_000,
            began.elapsed().as_secs_f64()
        );
        println!("packet-ins  {}", sum(|it| it.answered));
        println!("writes      {}", sum(|it| it.written));
        println!("operations  {}", sum(|it| it.operations));
        println!("commands    {}", Vec::from_iter(commands).join(" "));
        failed == 0
    }

    async fn try_seed(self, seed: u64) -> Outcome {
        let case = Case { seed, ..self.first };
        let mut outcome = run_apart(&case).await;
        if self.twice && run_apart(&case).await != outcome {
            outcome.violations.insert(0, "replay: a second run differs".to_owned());
        }
        if let Some(violation) = outcome.violations.first().cloned() {
            let (case, violation) =
                if self.no_reduce { (case, violation) } else { reduce(case, violation).await };
            let steps = case.steps().into_iter().map(|it| format!("{} {:?}", it.number, it.kind));
            println!("seed {seed}: {violation}");
            println!("  steps: {}", Vec::from_iter(steps).join(", "));
            println!("  replay: {} run {} --timeline", program(), case.arguments().join(" "));
        }
        outcome
    }
}

/// Leaves out each episode, and then each step, without which the same rule is still broken.
async fn reduce(mut case: Case, mut violation: String) -> (Case, String) {
    let plan = case.plan();
    let episodes = plan.episodes.iter().rev().map(Vec::as_slice);
    let parts = Vec::from_iter(episodes.chain(plan.steps().map(std::slice::from_ref)));
    for part in parts {
        let mut smaller = case.clone();
        smaller.skip.extend(part.iter().map(|it| it.number).filter(|it| !case.skip.contains(it)));
        if smaller.skip.len() > case.skip.len() {
            let is_same = |other: &String| other.split(':').next() == violation.split(':').next();
            if let Some(same) = run_apart(&smaller).await.violations.into_iter().find(is_same) {
                (case, violation) = (smaller, same);
            }
        }
    }
    (case, violation)
}

async fn run_apart(case: &Case) -> Outcome {
    let mut command = Command::new(platform::own_program());
    let output = command.arg("run").args(case.arguments()).kill_on_drop(true).output();
    let outcome = match tokio::time::timeout(EPISODE_TIMEOUT * case.episodes, output).await {
        Ok(Ok(output)) => serde_json::from_slice(&output.stdout)
            .map_err(|_| format!("{}: {}", output.status, String::from_utf8_lossy(&output.stderr))),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err("it does not end; a task may spin without waiting".to_owned()),
    };
    outcome.unwrap_or_else(|why| Outcome {
        violations: vec![format!("process: {why}")],
        ..Outcome::default()
    })
}

fn program() -> String {
    std::env::args().next().unwrap_or_default()
}

/// In real time, and far above what an unoptimised build needs on a busy machine.
const EPISODE_TIMEOUT: Duration = Duration::from_secs(600);
