//! `testbed sim`: seeded migrations in virtual time, with faults at every boundary.

use crate::harness::{Failure, Form};
use migration::Protocol;
use migration::delivery::Delivery;
use serde::Serialize;
use std::collections::BTreeMap;
use std::num::NonZero;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use worlds::sim::{self, Boundary, Coverage, Fault, Mutant, Scenario, Tally, Workload};

/// Simulates whole clusters in virtual time, from a seed, and asserts that no hand-over goes wrong.
///
/// Runs the very code of hand-overs, and crashes nodes, cuts streams, restarts switches and takes the log away
/// before and after every step. Any failure prints the command that replays it.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Seed of the first run; the others count up from it.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Runs.
    #[arg(long, default_value_t = 1)]
    pub runs: u64,
    /// What the nodes do at their switches.
    #[arg(long, value_enum, default_value_t)]
    pub workload: Workload,
    /// Migrations of each run.
    #[arg(long, default_value_t = sim::MIGRATIONS)]
    pub migrations: u32,
    /// Most faults for each migration; with 0 nothing may go wrong at all.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(0..=4))]
    pub faults: u64,
    /// Protocol of every migration; any exact one if not given.
    #[arg(long)]
    pub protocol: Option<Protocol>,
    /// What becomes of packet-ins in a crash: best-effort, at-least-once or exactly-once.
    #[arg(long, default_value_t)]
    pub delivery: Delivery,
    /// Draws the protocols that cut without copies equally often. Otherwise `erc` has a third of the moves, and `erc-checkpoint` a sixth.
    #[arg(long)]
    pub even_protocols: bool,
    /// Also cuts the power of machines, which may lose messages that they have sent.
    #[arg(long)]
    pub power_cuts: bool,
    /// Also injects foreign controllers, departing switches, and late or refused barriers.
    #[arg(long)]
    pub everyday: bool,
    /// Also changes the round trips between nodes, so that leases and detection grow and shrink.
    #[arg(long)]
    pub distance: bool,
    /// Adds nodes to the three to five that each seed draws.
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u64).range(..=27))]
    pub more_nodes: u64,
    /// Has nodes answer slowly at first, so that backlogs move.
    #[arg(long)]
    pub overload: bool,
    /// Makes packet-ins so rare that many moves have none.
    #[arg(long)]
    pub sparse: bool,
    /// Packet-ins that a node may keep of a switch, as `limits.held_packets`; the product's default if not given.
    #[arg(long)]
    pub held_packets: Option<usize>,
    /// Injects only this fault.
    #[arg(long, value_enum)]
    pub only: Option<Fault>,
    /// Breaks a rule on purpose.
    #[arg(long, value_enum)]
    pub mutant: Option<Mutant>,
    /// Prints the time line of each run.
    #[arg(long)]
    pub trace: bool,
    /// Fails unless faults were injected on both sides of every boundary.
    #[arg(long)]
    pub everywhere: bool,
    /// Threads; as many as there are processors if not given.
    #[arg(long)]
    pub threads: Option<NonZero<usize>>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    pub output: Form,
}

impl Default for Options {
    fn default() -> Self {
        let scenario = Scenario::default();
        let Scenario { seed, migrations, faults, power_cuts, everyday, only, .. } = scenario;
        let Scenario { protocol, mutant, trace, .. } = scenario;
        Self {
            seed,
            runs: 1,
            workload: scenario.workload,
            migrations,
            faults,
            protocol,
            power_cuts,
            everyday,
            overload: scenario.overload,
            sparse: scenario.sparse,
            even_protocols: scenario.even_protocols,
            held_packets: scenario.held_packets,
            distance: scenario.distance,
            more_nodes: scenario.more_nodes,
            delivery: scenario.delivery,
            only,

            mutant,
            trace,
            everywhere: false,
            threads: None,
            output: Form::Text,
        }
    }
}

/// The result of a campaign.
#[derive(Clone, Debug, Serialize)]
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
    /// What was to be met, and was not.
    pub missing: Vec<String>,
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
    /// Returns whether nothing went wrong, and all was met that was to be met.
    pub fn is_good(&self) -> bool {
        self.failures.is_empty() && self.missing.is_empty()
    }
}

/// Runs a campaign; the outcome is there whatever went wrong.
pub fn run(options: &Options) -> Result<Outcome, Failure> {
    let form = options.output;
    let outcome = campaign(options, |seed, run| {
        for line in run.trace.lines() {
            form.say(line);
        }
        for violation in &run.violations {
            form.say(format!("seed {seed}: {violation}"));
        }
        if !run.violations.is_empty() {
            form.say(format!("replay: {}", options.scenario(seed).command()));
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
    if options.faults > 0 {
        form.say(table(&outcome.coverage));
    }
    Ok(outcome)
}

/// Runs every seed, and hands each outcome to `look`, in no order.
pub fn campaign(options: &Options, look: impl Fn(u64, &sim::Outcome) + Sync) -> Outcome {
    let started = Instant::now();
    let next = AtomicU64::new(0);
    let threads = options.threads.or_else(|| std::thread::available_parallelism().ok());
    let work = || {
        let (mut tally, mut coverage) = (Tally::default(), Coverage::default());
        let mut failures = Vec::new();
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= options.runs {
                return (tally, coverage, failures);
            }
            let seed = options.seed + number;
            let run = sim::run(&options.scenario(seed));
            look(seed, &run);
            tally.add(&run.tally);
            coverage.add(&run.coverage);
            if !run.violations.is_empty() {
                let (violations, replay) = (run.violations, options.scenario(seed).command());
                failures.push(RunFailure { seed, violations, replay });
            }
        }
    };
    let results: Vec<_> = std::thread::scope(|scope| {
        let handles: Vec<_> =
            (0..threads.map_or(1, NonZero::get)).map(|_| scope.spawn(work)).collect();
        handles.into_iter().map(|handle| handle.join().expect("no run panics")).collect()
    });
    let (mut tally, mut coverage, mut failures) =
        (Tally::default(), Coverage::default(), Vec::new());
    for (part, covered, failed) in results {
        tally.add(&part);
        coverage.add(&covered);
        failures.extend(failed);
    }
    failures.sort_by_key(|failure| failure.seed);
    let missing = match options.everywhere {
        true => coverage.missing(options.power_cuts, options.everyday),
        false => Vec::new(),
    };
    let struck = Fault::ALL.map(|fault| (format!("{fault:?}"), coverage.faults(fault)));
    Outcome {
        seed: options.seed,
        runs: options.runs,
        tally,
        struck: struck.into(),
        missing,
        failures,
        coverage,
        took_ms: started.elapsed().as_millis() as u64,
    }
}

impl Options {
    fn scenario(&self, seed: u64) -> Scenario {
        let &Self { migrations, faults, power_cuts, everyday, only, .. } = self;
        let &Self { protocol, mutant, trace, .. } = self;
        Scenario {
            seed,
            workload: self.workload,
            migrations,
            faults,
            power_cuts,
            everyday,
            overload: self.overload,
            sparse: self.sparse,
            even_protocols: self.even_protocols,
            held_packets: self.held_packets,
            distance: self.distance,
            more_nodes: self.more_nodes,
            delivery: self.delivery,
            only,
            protocol,

            mutant,
            trace,
        }
    }
}

/// Returns the number of faults by boundary and by kind.
fn table(coverage: &Coverage) -> String {
    let mut lines =
        vec![format!("{:16}{:>10}{:>9}{:>9}", "boundary", "crossed", "before", "after")];
    for boundary in Boundary::ALL {
        let crossed = coverage.crossed.get(&boundary).copied().unwrap_or_default();
        let (before, after) = (coverage.strikes(boundary, false), coverage.strikes(boundary, true));
        lines.push(format!("{:16}{crossed:>10}{before:>9}{after:>9}", format!("{boundary:?}")));
    }
    let faults = Fault::ALL.map(|fault| format!("{fault:?} {}", coverage.faults(fault)));
    lines.push(faults.join(", "));
    lines.join("\n")
}
