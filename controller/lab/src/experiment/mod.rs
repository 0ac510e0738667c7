//! `baton experiment`: a topology, a load and the cases to compare, from one file to CSV files and a report.
//!
//! ```text
//!   file ──> Experiment ──> for each repetition and case: run ──> results ──> folder, report
//!                                                          │
//!                                 a cluster of its own: switches, load, moves, faults, programs
//! ```
//!
//! All cases of a repetition meet the same packet-ins, targets and slow-downs, and run in an order that the seed shuffles.

mod bridges;
mod case;
mod faults;
mod file;
mod folder;
mod load;
mod moves;
mod programs;
mod report;
mod results;
mod run;
mod settings;
mod switches;
mod trace;
mod values;

pub use case::{Case, Policy};
pub use folder::Folder;
pub use load::zipf;
pub use programs::Program;
pub use results::CaseSummary;
pub use run::Ending;
pub use switches::Kind;
pub use trace::read as read_trace;

use crate::topology::Network;
use faults::Fault;
use load::Load;
use serde::Deserialize;
use std::path::PathBuf;
use std::time::Duration;
use vswitch::seeded::Seeded;

/// An experiment, checked.
#[derive(Clone, Debug)]
pub struct Experiment {
    /// Its title.
    pub name: String,
    /// The switches, the nodes and the delays.
    pub network: Network,
    /// What is compared.
    pub cases: Vec<Case>,
    /// Runs of each case.
    pub repetitions: u32,
    /// The measured time of each run.
    pub duration: Duration,
    /// Decides all that is random.
    pub seed: u64,
    /// The nodes that always run. The others run while the load needs them.
    min_nodes: usize,
    load: Load,
    faults: Vec<Fault>,
    /// What a crash does to packet-ins, unless it is the default.
    delivery: Option<migration::delivery::Delivery>,
    move_every: Duration,
    slowdowns: Option<Slowdowns>,
    /// More configuration for every node.
    settings: toml::Table,
    /// The text of its file, and the folder in which its commands run.
    text: String,
    home: PathBuf,
}

/// Candidates that are slow for the length of a move.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Slowdowns {
    /// The probability for each node and move.
    share: f64,
    /// By how much the delays to a slow node grow.
    factor: f64,
}

/// One run of one case.
#[derive(Clone, Copy, Debug)]
pub struct Run<'a> {
    /// The case.
    pub case: &'a Case,
    /// The repetition, from 1.
    pub repetition: u32,
}

/// Files to start from: the name, what it shows, and the text.
pub const EXAMPLES: [(&str, &str, &str); 4] = [
    ("erc", "ERC against ElastiCon", include_str!("examples/erc.yaml")),
    ("meta", "Meta-Migration against a fixed target", include_str!("examples/meta.yaml")),
    (
        "backbone",
        "a continental backbone, with delays from geography",
        include_str!("examples/backbone.yaml"),
    ),
    (
        "balance",
        "policies under a moving hot spot, with a crash",
        include_str!("examples/balance.yaml"),
    ),
];

/// The independent streams of chance.
#[derive(Clone, Copy)]
enum Purpose {
    Order,
    Load,
    Moves,
}

impl Experiment {
    /// Returns all runs, in their order.
    pub fn runs(&self) -> Vec<Run<'_>> {
        let of = |repetition| {
            let mut runs: Vec<_> = self.cases.iter().map(|case| Run { case, repetition }).collect();
            self.chance(Purpose::Order, repetition).shuffle(&mut runs);
            runs
        };
        (1..=self.repetitions).flat_map(of).collect()
    }

    fn chance(&self, purpose: Purpose, repetition: u32) -> Seeded {
        Seeded::of(self.seed, &[purpose as u64, repetition.into()])
    }
}
