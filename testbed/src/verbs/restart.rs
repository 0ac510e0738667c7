//! `testbed restart`: a rolling restart under load, and the oracle's verdict.

use crate::faults::restart::{self, Restarted};
use crate::harness::{Failure, Form, Lab, cluster};
use std::path::PathBuf;

/// Restarts each node in turn under load: SIGTERM, wait for its end, start it again.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Controller nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(2..=9))]
    pub nodes: u64,
    /// Virtual switches.
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u64).range(1..=64))]
    pub switches: u64,
    /// Packet-ins a second that they raise together.
    #[arg(long, default_value_t = 1_000)]
    pub rate: u64,
    /// The `baton` executable; the one beside this executable if not given.
    #[arg(long)]
    pub baton: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    pub output: Form,
}

/// Runs it; a bad verdict is an outcome, not an error.
pub async fn run(options: &Options) -> Result<Restarted, Failure> {
    let (form, nodes) = (options.output, options.nodes);
    form.say(format!("starting {nodes} controllers and {} switches", options.switches));
    let like =
        cluster::Options { nodes, baton: options.baton.clone(), ..cluster::Options::default() };
    let mut lab = Lab::start(like, options.switches).await?;
    form.say(format!("restarting each in turn, under {} packet-ins a second", options.rate));
    let restarted = restart::rolling(&mut lab.cluster, &lab.switches, options.rate).await?;
    let report = &restarted.report;
    form.say(format!(
        "{} lost, {} twice of {}; longest gap {} us; {} hand-overs; each node stopped in {:?} ms",
        report.lost,
        report.twice,
        report.raised,
        report.longest_gap_us,
        restarted.migrations,
        restarted.stop_ms
    ));
    Ok(restarted)
}
