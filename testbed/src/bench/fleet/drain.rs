//! `testbed bench drain`: how long one of three nodes takes to give its switches away, under load.

use super::{Common, SILENCE, start};
use crate::harness::{Failure, Report};
use serde::Serialize;
use std::time::{Duration, Instant};

/// What is measured.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Switches of the cluster; several numbers separated by commas
    #[arg(long, value_delimiter = ',', default_value = "100,1000,3000", value_parser = clap::value_parser!(u64).range(3..))]
    pub switches: Vec<u64>,
    /// Packet-ins a second that they raise together; if it is below their number, some raise none
    #[arg(long, default_value_t = 3_000)]
    pub rate: u64,
    /// Switches on the move at once
    #[arg(long, default_value_t = 16)]
    pub parallel: u32,
    /// The rest.
    #[command(flatten)]
    pub common: Common,
}

/// One drain.
#[derive(Clone, Debug, Serialize)]
pub struct Drained {
    /// Switches of the cluster.
    pub switches: u64,
    /// Switches that have moved.
    pub moved: u64,
    /// Entries that the log has grown by.
    pub entries: u64,
    /// How long `baton node drain` ran.
    pub took_ms: f64,
    /// The oracle's verdict.
    pub report: Report,
}

/// Drains a node of a new cluster for each number of switches.
pub async fn run(options: &Options) -> Result<Vec<Drained>, Failure> {
    let mut all = Vec::new();
    for &switches in &options.switches {
        let lab = start(options.common.baton.clone(), 3, switches, "").await?;
        for (before, switch) in (0..).zip(&lab.switches) {
            let rate_of_first = |count: u64| options.rate * count / switches;
            switch.set_rate(rate_of_first(before + 1) - rate_of_first(before));
        }
        // Each busy switch has raised a packet-in by then, and raises the next during the drain.
        tokio::time::sleep(Duration::from_millis(1_950)).await;
        let applied = async || {
            let nodes = lab.cluster.call(&["node", "list"]).await?;
            Ok::<_, Failure>(nodes["applied"].as_u64().unwrap_or_default())
        };
        let (before, parallel, began) =
            (applied().await?, options.parallel.to_string(), Instant::now());
        let drain = lab.cluster.call(&["node", "drain", "1", "--parallel", &parallel]).await?;
        let (took_ms, moved) =
            (began.elapsed().as_secs_f64() * 1e3, drain["moved"].as_u64().unwrap_or_default());
        let (entries, report) = (applied().await? - before, lab.report(SILENCE).await);
        options.common.output.say(format!(
            "{moved} of {switches} switches in {took_ms:.0} ms, {:.2} ms each; {} lost, {} twice of {}",
            took_ms / moved as f64,
            report.lost,
            report.twice,
            report.raised
        ));
        all.push(Drained { switches, moved, entries, took_ms, report });
    }
    Ok(all)
}
