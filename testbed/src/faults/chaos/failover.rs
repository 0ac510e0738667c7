//! Measures failovers: from the death of a switch's owner to the first answer by another node.

use super::check::packets::Verdict;
use super::workload::{self, Workload};
use crate::harness::{Failure, Percentiles};
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::PathBuf;
use tokio::time::Instant;
use vswitch::oracle::Harm;

/// The parameters of a run.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// Nodes of the cluster.
    pub nodes: u64,
    /// Owners to kill.
    pub times: u64,
    /// Packet-ins a second of the switch.
    pub rate: u64,
    /// The `baton` executable; the one beside the running one if not given.
    pub baton: Option<PathBuf>,
}

/// The result of a run.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Outcome {
    /// Owners killed.
    pub times: u64,
    /// From the kill to the first answer to a packet-in that was raised after it, in microseconds.
    pub failover_us: Percentiles,
    /// The same for owners that also led the log, where an election precedes the detection.
    pub leading_us: Percentiles,
    /// The same, of owners that did not.
    pub following_us: Percentiles,
    /// The nodes' own metrics by their label `stage`: the count, and the mean in microseconds.
    pub stages: BTreeMap<String, (u64, u64)>,
    /// Migrations asked for: none.
    pub migrations: u64,
    /// Nothing is random here.
    pub seed: u64,
    /// Packet-in counts and violations.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// The directory of logs and data, kept after a violation.
    pub kept: Option<PathBuf>,
}

impl Outcome {
    /// Returns whether all checks passed.
    pub(crate) fn is_good(&self) -> bool {
        self.verdict.wrong.is_empty()
    }
}

/// Runs a plan; ends at the first violation. `say` reports every failover.
pub(crate) async fn run(plan: &Plan, say: impl Fn(String)) -> Result<Outcome, Failure> {
    let (nodes, rate, baton) = (plan.nodes, plan.rate, plan.baton.clone());
    let base = workload::Options::default();
    let options = workload::Options { nodes, switches: 1, rate, clients: (1, 0), baton, ..base };
    let mut workload = Workload::start(options).await?;
    let mut outcome = Outcome::default();
    let (mut leading, mut following) = (vec![], vec![]);
    let mut stages = BTreeMap::new();
    while outcome.times < plan.times && outcome.verdict.wrong.is_empty() {
        outcome.times += 1;
        match once(&mut workload, &mut outcome, &mut stages).await {
            Ok((us, led)) => {
                let note = if led { ", it led" } else { "" };
                say(format!("{}: {} ms{note}", outcome.times, us / 1_000));
                if led { leading.push(us) } else { following.push(us) }
            }
            Err(failure) => outcome.verdict.wrong.push(failure.to_string()),
        }
    }
    outcome.failover_us = Percentiles::of(leading.iter().chain(&following).copied());
    outcome.leading_us = Percentiles::of(leading);
    outcome.following_us = Percentiles::of(following);
    outcome.stages =
        stages.into_iter().map(|(name, (n, sum))| (name, (n, mean_us(n, sum)))).collect();
    outcome.kept = workload.keep_if_wrong(&outcome.verdict);
    Ok(outcome)
}

/// One failover; returns how long it took, and whether the owner led the log.
async fn once(
    workload: &mut Workload,
    outcome: &mut Outcome,
    stages: &mut BTreeMap<String, (u64, f64)>,
) -> Result<(u64, bool), Failure> {
    workload.start_traffic().await?;
    let owner = workload.lab.switches[0].master().ok_or_else(|| Failure("no master".to_owned()))?;
    let led = workload.operator.leader().await == Some(owner);
    let before = observed(workload, owner).await;
    let (process, killed_at) = (workload.lab.cluster.process(owner)?, Instant::now());
    process.kill();
    workload.lab.cluster.kill(owner).await?;
    let switch = &workload.lab.switches[0];
    let us = switch.recovery_us(killed_at - switch.started()).await?;
    for (name, (n, sum)) in observed(workload, owner).await {
        let (n_before, sum_before) = before.get(&name).copied().unwrap_or_default();
        let total = stages.entry(name).or_default();
        *total = (total.0 + n.saturating_sub(n_before), total.1 + sum - sum_before);
    }
    workload.lab.cluster.run(owner)?;
    workload.record.add([Harm::Forgets(owner)], None, killed_at);
    let verdict = workload.settle().await?.verdict;
    outcome.verdict.add(verdict);
    Ok((us, led))
}

/// Returns the failover metrics of all nodes except `but`, by the label `stage`: count and total seconds.
async fn observed(workload: &Workload, but: u64) -> BTreeMap<String, (u64, f64)> {
    let mut found: BTreeMap<String, (u64, f64)> = BTreeMap::new();
    for node in workload.lab.cluster.ids().filter(|&node| node != but) {
        let Ok((_, text)) = workload.lab.cluster.http(node, "/metrics").await else { continue };
        for (name, n, sum) in text.lines().filter_map(stage_of) {
            let total = found.entry(name).or_default();
            *total = (total.0 + n, total.1 + sum);
        }
    }
    found
}

/// Reads a line such as `baton_failover_seconds_sum{stage="detection"} 0.8`: stage, count, sum.
fn stage_of(line: &str) -> Option<(String, u64, f64)> {
    let rest = line.strip_prefix("baton_failover_seconds_")?;
    let (kind, rest) = rest.split_once('{').or_else(|| rest.split_once(' '))?;
    let value: f64 = line.rsplit(' ').next()?.parse().ok()?;
    let stage = rest.split("stage=\"").nth(1).and_then(|rest| rest.split('"').next());
    let stage = stage.unwrap_or("all").to_owned();
    match kind {
        "count" => Some((stage, value as u64, 0.0)),
        "sum" => Some((stage, 0, value)),
        _ => None,
    }
}

fn mean_us(n: u64, seconds: f64) -> u64 {
    if n == 0 { 0 } else { (seconds * 1e6 / n as f64) as u64 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stages_are_read_from_the_exposition() {
        let line = "baton_failover_seconds_sum{stage=\"detection\"} 0.8";
        assert_eq!(stage_of(line), Some(("detection".to_owned(), 0, 0.8)));
        let line = "baton_failover_seconds_count{stage=\"take_over\"} 3";
        assert_eq!(stage_of(line), Some(("take_over".to_owned(), 3, 0.0)));
        assert_eq!(stage_of("baton_failover_seconds_count 2"), Some(("all".to_owned(), 2, 0.0)));
        assert_eq!(stage_of("baton_failover_seconds_bucket{le=\"1\"} 2"), None);
        assert_eq!(mean_us(2, 1.0), 500_000);
    }
}
