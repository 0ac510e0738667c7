//! `testbed sim`: seeded migrations in virtual time, with faults at every boundary.

use crate::harness::Form;
use clap::ValueEnum;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use worlds::sim::{self, Boundary, Coverage, Fault, Scenario, Tally};

/// Simulates whole clusters in virtual time, from a seed, and asserts that no hand-over goes wrong.
///
/// Runs the very code of hand-overs, and crashes nodes, cuts streams, restarts switches and takes the log away
/// before and after every step. Any failure prints the command that replays it.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// The first run.
    #[command(flatten)]
    pub first: Scenario,
    /// Runs; their seeds count up from --seed.
    #[arg(long, default_value_t = 1)]
    pub runs: u64,
}

/// The result of a campaign.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Outcome {
    /// Seed of the first run.
    pub seed: u64,
    /// Runs.
    pub runs: u64,
    /// What was counted in all of them.
    #[serde(flatten)]
    pub tally: Tally,
    /// Injected faults, by kind.
    pub struck: BTreeMap<String, u64>,
    /// Runs that went wrong, the lowest seeds first.
    pub failures: Vec<RunFailure>,
    /// Where faults were injected.
    #[serde(skip)]
    pub coverage: Coverage,
    /// Real time that it took, in milliseconds.
    pub took_ms: u64,
}

/// A run that went wrong.
#[derive(Clone, Debug, Serialize)]
pub struct RunFailure {
    /// Its seed.
    pub seed: u64,
    /// What is wrong.
    pub violations: Vec<String>,
    /// The command that does it again.
    pub replay: String,
}

impl Outcome {
    /// Returns whether nothing went wrong.
    pub fn is_good(&self) -> bool {
        self.failures.is_empty()
    }

    fn add(&mut self, scenario: &Scenario, run: sim::Outcome) {
        self.tally.add(&run.tally);
        self.coverage.add(&run.coverage);
        if !run.violations.is_empty() {
            let (seed, replay) = (scenario.seed, scenario.command());
            self.failures.push(RunFailure { seed, violations: run.violations, replay });
        }
    }
}

/// Runs a campaign, and reports it.
pub fn run(options: &Options, form: Form) -> Outcome {
    let outcome = campaign(&options.first, options.runs, |scenario, run| {
        for line in run.trace.lines() {
            form.say(line);
        }
        for violation in &run.violations {
            form.say(format!("seed {}: {violation}", scenario.seed));
        }
        if !run.violations.is_empty() {
            form.say(format!("replay: {}", scenario.command()));
        }
    });
    let tally = &outcome.tally;
    form.say(format!(
        "{} migrations in {} runs, {} faults struck; {} packet-ins, {} lost / {} twice / {} out of order; {} s",
        tally.migrations,
        outcome.runs,
        tally.faults,
        tally.raised,
        tally.lost,
        tally.twice,
        tally.reordered,
        Duration::from_millis(outcome.took_ms).as_secs_f32(),
    ));
    for (activity, count) in &tally.activities {
        form.say(format!("{activity:?}: {count}"));
    }
    if options.first.faults > 0 {
        form.say(table(&outcome.coverage));
    }
    outcome
}

/// Runs the seeds from that of `first` on, on all processors, and hands each outcome to `look`, in no order.
pub fn campaign(
    first: &Scenario,
    runs: u64,
    look: impl Fn(&Scenario, &sim::Outcome) + Sync,
) -> Outcome {
    let (started, next) = (Instant::now(), AtomicU64::new(0));
    let sum = Mutex::new(Outcome { seed: first.seed, runs, ..Outcome::default() });
    let work = || {
        let numbers = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        for number in numbers.take_while(|number| *number < runs) {
            let scenario = Scenario { seed: first.seed.wrapping_add(number), ..first.clone() };
            let run = sim::run(&scenario);
            look(&scenario, &run);
            sum.lock().expect("no run panics").add(&scenario, run);
        }
    };
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
    let mut outcome = sum.into_inner().expect("no run panics");
    outcome.failures.sort_by_key(|failure| failure.seed);
    for &fault in Fault::value_variants() {
        outcome.struck.insert(format!("{fault:?}"), outcome.coverage.faults(fault));
    }
    Outcome { took_ms: started.elapsed().as_millis() as u64, ..outcome }
}

/// Returns the number of faults by boundary and by kind.
fn table(coverage: &Coverage) -> String {
    let mut lines =
        vec![format!("{:16}{:>10}{:>9}{:>9}", "boundary", "crossed", "before", "after")];
    for &boundary in Boundary::value_variants() {
        let crossed = coverage.crossed.get(&boundary).copied().unwrap_or_default();
        let (before, after) = (coverage.strikes(boundary, false), coverage.strikes(boundary, true));
        lines.push(format!("{:16}{crossed:>10}{before:>9}{after:>9}", format!("{boundary:?}")));
    }
    let count = |&fault| format!("{fault:?} {}", coverage.faults(fault));
    lines.push(Vec::from_iter(Fault::value_variants().iter().map(count)).join(", "));
    lines.join("\n")
}
