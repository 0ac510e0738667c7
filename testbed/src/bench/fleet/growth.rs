//! `testbed bench growth`: whether the disk and the memory of a node level off while switches keep moving.

use crate::harness::{Context, Failure, Form, Lab, cluster};
use serde::Serialize;
use std::path::Path;
use std::{fs, io};

/// What is measured.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Migrations in all
    #[arg(long, default_value_t = 100_000)]
    pub migrations: u64,
}

/// The most that any of the three nodes has taken since the sample before.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Sample {
    /// Migrations so far.
    pub migrations: u64,
    /// The files of its data directory.
    pub disk_kib: u64,
    /// Its resident memory.
    pub memory_kib: u64,
}

const SWITCHES: u64 = 200;
const SAMPLES: u64 = 10;

/// Drains the nodes in turn.
pub async fn run(options: &Options, form: Form) -> Result<Vec<Sample>, Failure> {
    let extra = format!("[limits]\nsessions = {}\n", SWITCHES + Lab::CONNECTING);
    let lab = Lab::start(cluster::Options { extra, ..Default::default() }, SWITCHES).await?;
    let (mut samples, mut migrations) = (Vec::new(), 0);
    for number in 1..=SAMPLES {
        let (mut disk_kib, mut memory_kib) = (0, 0);
        while migrations < options.migrations * number / SAMPLES {
            for node in 1..=3 {
                let name = node.to_string();
                let drain = lab.cluster.call(&["node", "drain", &name, "--parallel", "16"]).await?;
                lab.cluster.call(&["node", "uncordon", &name]).await?;
                migrations += drain["moved"].as_u64().unwrap_or_default();
                disk_kib = disk_kib
                    .max(bytes(&lab.cluster.data(node)).context("read a node's data")? >> 10);
                memory_kib = memory_kib.max(lab.cluster.process(node)?.memory_kib("VmRSS:")?);
            }
        }
        form.say(format!(
            "{migrations} migrations: {disk_kib} KiB on disk, {memory_kib} KiB of memory"
        ));
        samples.push(Sample { migrations, disk_kib, memory_kib });
    }
    Ok(samples)
}

/// Returns whether the last half of the migrations has added less than a quarter to what the first half took.
pub fn levels_off(samples: &[Sample]) -> bool {
    let (first, last) = samples.split_at(samples.len() / 2);
    let holds = |size: fn(&Sample) -> u64| {
        last.iter().map(size).max() <= first.iter().map(size).max().map(|most| most + most / 4)
    };
    holds(|it| it.disk_kib) && holds(|it| it.memory_kib)
}

/// A node may delete a file meanwhile.
fn bytes(path: &Path) -> io::Result<u64> {
    if path.is_dir() {
        fs::read_dir(path)?.map(|entry| bytes(&entry?.path())).sum()
    } else {
        Ok(path.metadata().map_or(0, |it| it.len()))
    }
}
