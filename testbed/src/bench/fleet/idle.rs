//! What nodes cost while nothing happens.

use crate::harness::{Context, Failure, Lab};
use serde::Serialize;
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// What some nodes cost together.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Cost {
    /// How often a thread goes to sleep, and so wakes, in a second.
    pub wake_ups_per_s: f64,
    /// Share of one processor.
    pub processor: f64,
}

/// Returns what `nodes` cost during `watched`, which begins after half as long.
pub async fn watch(lab: &Lab, nodes: &[u64], watched: Duration) -> Result<Cost, Failure> {
    // What follows from the start is over by then.
    tokio::time::sleep(watched / 2).await;
    let (before, began) = (threads(lab, nodes)?, Instant::now());
    tokio::time::sleep(watched).await;
    let (after, seconds) = (threads(lab, nodes)?, began.elapsed().as_secs_f64());
    let rate = |place: usize| {
        let earlier =
            |thread| before.iter().find(|(it, _)| it == thread).map_or(0, |(_, it)| it[place]);
        after.iter().map(|(thread, counts)| counts[place] - earlier(thread)).sum::<u64>() as f64
            / seconds
    };
    Ok(Cost { wake_ups_per_s: rate(0), processor: rate(1) / 1e9 })
}

/// Returns each thread of the nodes with how often it has slept, and the nanoseconds that it has run (proc(5)).
fn threads(lab: &Lab, nodes: &[u64]) -> Result<Vec<(PathBuf, [u64; 2])>, Failure> {
    let counts = |thread: PathBuf| {
        let [status, times] =
            ["status", "schedstat"].map(|it| fs::read_to_string(thread.join(it)).ok());
        let sleeps = status?
            .lines()
            .find_map(|it| it.strip_prefix("voluntary_ctxt_switches:")?.trim().parse().ok());
        Some((thread, [sleeps?, times?.split(' ').next()?.parse().ok()?]))
    };
    let mut all = Vec::new();
    for &node in nodes {
        let folder = format!("/proc/{}/task", lab.cluster.process(node)?.pid());
        let threads = fs::read_dir(&folder).context(&folder)?;
        all.extend(threads.filter_map(|thread| counts(thread.ok()?.path())));
    }
    if all.is_empty() {
        Err(Failure::new("count wake-ups", "this kernel has no /proc/PID/schedstat"))
    } else {
        Ok(all)
    }
}
