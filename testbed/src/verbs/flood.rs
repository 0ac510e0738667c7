//! `testbed bench flood`: one switch floods, and the others go on.

use crate::bench::flood::{self, Outcome, Request};
use crate::harness::output::save_json;
use crate::harness::{Failure, Form};
use std::path::PathBuf;

/// Measures what a switch that floods costs the others: their time to an answer, what is answered in all, and the time
/// of a migration.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Options {
    /// Emulated switches, of which one floods
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(3..=256))]
    pub switches: u64,
    /// Packet-ins a second that each switch raises otherwise
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u64).range(1..=100_000))]
    pub pace: u64,
    /// How many times its share of the capacity one switch asks for in a flood
    #[arg(long, default_value_t = 10.0)]
    pub times: f64,
    /// Rounds
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    pub rounds: u64,
    /// Seconds of each part of a round
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    pub seconds: u64,
    /// Migrations in each part of a round
    #[arg(long, default_value_t = 10)]
    pub migrations: u64,
    /// Processor of the node; the generator has the next
    #[arg(long)]
    pub processor: Option<usize>,
    /// TOML to append to every node's configuration
    #[arg(long, default_value = "", hide_default_value = true, value_name = "TOML")]
    pub extra: String,
    /// Write the whole result as JSON
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// The `baton` executable; the one beside this executable if not given
    #[arg(long)]
    pub baton: Option<PathBuf>,
    /// Output format
    #[arg(short, long, value_enum, default_value_t)]
    pub output: Form,
}

/// Runs it.
pub async fn run(options: &Options) -> Result<Outcome, Failure> {
    let request = Request {
        switches: options.switches as usize,
        pace: options.pace,
        times: options.times,
        rounds: options.rounds as usize,
        seconds: options.seconds,
        migrations: options.migrations as usize,
        processor: options.processor,
        extra: options.extra.clone(),
        baton: options.baton.clone(),
    };
    let mut outcome = flood::run(&request, |line| eprintln!("{line}")).await?;
    options.output.say(format!(
        "in a flood: the others' p99 is {:.2} of what it is without, their median {:.2}; {:.1} % of the capacity is answered; \
         a migration takes {:.2} of its time; {} packet-ins shed",
        outcome.p99_ratio,
        outcome.p50_ratio,
        outcome.goodput_ratio * 100.0,
        outcome.migration_ratio,
        outcome.shed,
    ));
    if let Some(path) = &options.json {
        save_json(path, &outcome)?;
    }
    if options.output == Form::Text {
        outcome.samples.clear();
    }
    Ok(outcome)
}

const EXAMPLES: &str = "Examples:
  testbed bench flood --processor 0
  testbed bench flood --switches 64 --pace 200 --rounds 9 --json flood.json

Only compare figures of one run: parts of a round come one after the other.
Exit codes: 0 nobody but the flooder went without answers, 1 otherwise, 2 usage";
