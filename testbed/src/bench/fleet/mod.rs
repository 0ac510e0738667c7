//! Benchmarks with many switches: idle cost, drains, placement policies and the ranking of candidates.

pub mod drain;
pub mod failover;
pub mod growth;
pub mod idle;
pub mod policy;
pub mod pool;
pub mod race;
pub mod ranking;

use crate::harness::{Failure, Form, Lab, cluster};
use std::path::PathBuf;
use std::time::Duration;

/// Options of each of these experiments.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Common {
    /// The `baton` executable [default: the one beside this executable]
    #[arg(long)]
    pub baton: Option<PathBuf>,
    /// Output format
    #[arg(short, long, value_enum, default_value_t)]
    pub output: Form,
}

/// Starts a lab whose nodes accept sessions with all of its switches.
async fn start(
    baton: Option<PathBuf>,
    nodes: u64,
    switches: u64,
    extra: &str,
) -> Result<Lab, Failure> {
    let extra = format!("{extra}\n[limits]\nsessions = {}\n", switches + Lab::CONNECTING);
    Lab::start(cluster::Options { nodes, baton, extra, ..Default::default() }, switches).await
}

/// Time without an answer after which a packet-in is lost.
const SILENCE: Duration = Duration::from_secs(5);
