//! Runs all batches and summarises them.

use super::cell::Cell;
use super::crash::Crashes;
use super::measure::Bench;
use super::outcome::{Measured, Outcome, compare};
use super::plan::{Batch, batches};
use super::sample::{Anomalies, Sample};
use super::study::is_sound;
use super::virtual_time;
use crate::bench::environment::Environment;
use crate::harness::{Failure, Percentiles, oracle};
use hdrhistogram::Histogram;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// What to run.
#[derive(Clone, Debug)]
pub struct Request {
    /// What to measure.
    pub cells: Vec<Cell>,
    /// How often each, by index.
    pub migrations: Vec<u64>,
    /// Decides the order and every draw.
    pub seed: u64,
    /// The `baton` executable; the one beside this executable if not given.
    pub baton: Option<PathBuf>,
    /// Where nodes keep their data; where temporary files go if not given.
    pub place: Option<PathBuf>,
    /// Whether Open vSwitch stands for the switch.
    pub ovs: bool,
    /// Whether there are only the engines, in virtual time.
    pub virtual_time: bool,
    /// Owners to kill in the middle of hand-overs, after everything else.
    pub crashes: u64,
    /// The machine and the build.
    pub environment: Environment,
}

/// What a cell has come to so far.
#[derive(Clone, Debug, Default)]
struct Tried {
    samples: Vec<Sample>,
    failed: u64,
    failure: Option<String>,
}

#[derive(Debug, Default)]
struct Totals {
    tried: Vec<Tried>,
    protocols: BTreeMap<&'static str, Anomalies>,
    answered: u64,
    errors_us: Option<Histogram<u64>>,
    crashes: Option<Crashes>,
}

/// Runs everything; `say` is told how far it has come.
pub async fn run(request: &Request, say: impl Fn(String)) -> Result<Outcome, Failure> {
    let mut totals =
        Totals { tried: vec![Tried::default(); request.cells.len()], ..Totals::default() };
    if request.virtual_time {
        run_in_virtual_time(request, &mut totals);
        return Ok(sum_up(request, totals));
    }
    let batches = batches(&request.cells, &request.migrations, request.seed);
    for (number, batch) in (1..).zip(&batches) {
        let Batch { nodes, hosts, tls, turns } = batch;
        say(format!(
            "batch {number} of {}: {nodes} nodes, {hosts} hosts, {} hand-overs{}",
            batches.len(),
            turns.len(),
            if *tls { ", in TLS" } else { "" }
        ));
        run_batch(request, batch, &mut totals, &say).await?;
    }
    if request.crashes > 0 {
        say(format!("killing {} owners", request.crashes));
        run_crashes(request, &batches, &mut totals).await?;
    }
    Ok(sum_up(request, totals))
}

fn run_in_virtual_time(request: &Request, totals: &mut Totals) {
    let cells = request.cells.iter().zip(&request.migrations).zip(&mut totals.tried);
    for ((cell, &migrations), tried) in cells {
        let samples = (0..migrations).map(|n| virtual_time::measure(cell, request.seed, n));
        tried.samples = samples.flatten().collect();
        tried.failed = migrations - tried.samples.len() as u64;
    }
}

async fn run_batch(
    request: &Request,
    batch: &Batch,
    totals: &mut Totals,
    say: impl Fn(String),
) -> Result<(), Failure> {
    let mut bench = Bench::start(batch, request).await?;
    let mut failed_in_a_row = 0;
    for (done, turn) in batch.turns.iter().enumerate() {
        let cell = &request.cells[turn.cell];
        let result = bench.measure(cell, turn.number).await;
        bench.runner.cluster.check_alive()?;
        *totals.protocols.entry(cell.protocol.name()).or_default() += result.trouble;
        if is_sound(cell.protocol) && !result.trouble.is_none() {
            say(format!("{} {}: {}", cell.protocol, turn.number, bench.describe(&result.trouble)));
        }
        let tried = &mut totals.tried[turn.cell];
        match result.sample {
            Ok(sample) => {
                tried.samples.push(sample);
                failed_in_a_row = 0;
            }
            Err(failure) => {
                tried.failed += 1;
                tried.failure.get_or_insert(failure.to_string());
                failed_in_a_row += 1;
                if failed_in_a_row == MOST_FAILED_IN_A_ROW {
                    return Err(Failure(format!(
                        "{failed_in_a_row} hand-overs in a row failed: {failure}"
                    )));
                }
            }
        }
        if (done + 1) % PROGRESS == 0 {
            say(format!("  {} of {}", done + 1, batch.turns.len()));
        }
    }
    totals.answered += bench.tally().answered;
    *totals.errors_us.get_or_insert_with(oracle::histogram) += bench.errors_us();
    Ok(())
}

async fn run_crashes(
    request: &Request,
    batches: &[Batch],
    totals: &mut Totals,
) -> Result<(), Failure> {
    let Some((batch, cell)) = batches.first().zip(request.cells.first()) else { return Ok(()) };
    let mut bench = Bench::start(batch, request).await?;
    let mut crashes = Crashes::default();
    for number in 0..request.crashes {
        bench.crash(cell, number, request.seed, &mut crashes).await?;
    }
    totals.answered += bench.tally().answered;
    totals.crashes = Some(crashes);
    Ok(())
}

fn sum_up(request: &Request, totals: Totals) -> Outcome {
    let tried = request.cells.iter().zip(&totals.tried);
    let mut cells: Vec<Measured> = tried
        .map(|(cell, tried)| {
            Measured::of(cell, &tried.samples, tried.failed, tried.failure.clone())
        })
        .collect();
    compare(&mut cells);
    let samples = || totals.tried.iter().flat_map(|tried| &tried.samples);
    let mut trouble = Anomalies::default();
    totals.protocols.values().for_each(|more| trouble += *more);
    Outcome {
        answered: totals.answered,
        trouble,
        migrations: samples().count(),
        failed: totals.tried.iter().map(|tried| tried.failed).sum(),
        seed: request.seed,
        migration_us: Percentiles::of(samples().map(|sample| sample.total)),
        window_us: Percentiles::of(samples().map(|sample| sample.window)),
        delay_error_us: totals
            .errors_us
            .as_ref()
            .map(Percentiles::of_histogram)
            .unwrap_or_default(),
        protocols: totals.protocols,
        crashes: totals.crashes,
        environment: request.environment.clone(),
        cells,
    }
}

/// After this many failures without a success between them, there is nothing to learn from more.
const MOST_FAILED_IN_A_ROW: u32 = 20;
/// Hand-overs between two progress lines.
const PROGRESS: usize = 100;
