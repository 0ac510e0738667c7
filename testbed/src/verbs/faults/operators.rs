//! `testbed faults operators`: an operator's routine steps.

use crate::faults::operators::{self, Outcome, Plan, Procedure};
use crate::harness::{Failure, Form};
use std::path::PathBuf;

/// Replaces disks, restores, reboots, scales, removes nodes and starts old machines, as fast as `healthy` allows.
///
/// No acknowledged change may be lost, no denied frame may pass, and no two clusters may keep writing to one switch.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Options {
    /// Steps to take.
    #[arg(long, default_value_t = 500)]
    pub steps: usize,
    /// Decides the steps and their machines.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Kinds of steps.
    #[arg(long, value_enum, value_delimiter = ',', default_values_t = Procedure::ROUTINE)]
    pub kinds: Vec<Procedure>,
    /// The `baton` executable; the one beside this executable if not given.
    #[arg(long)]
    pub baton: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    pub output: Form,
}

/// Runs it.
pub(crate) async fn run(options: &Options) -> Result<Outcome, Failure> {
    let Options { steps, seed, kinds, baton, output } = options.clone();
    let outcome =
        operators::run(&Plan { steps, seed, kinds, baton }, |line| output.say(line)).await?;
    super::say_wrong(output, &outcome.wrong, outcome.kept.as_deref());
    Ok(outcome)
}
