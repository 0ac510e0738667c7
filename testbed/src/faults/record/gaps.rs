//! The gaps in delivery that nodes have reported.
//!
//! A node's log names the switch and the time, and outlives the process. It leaves out lines that come too often, so the counter
//! tells of the rest.

use crate::harness::{Cluster, Failure};
use openflow::Dpid;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, UNIX_EPOCH};
use tokio::time::Instant;

/// The reports from one moment on.
#[derive(Debug)]
pub(super) struct Gaps {
    since: Instant,
    before: BTreeMap<u64, Reported>,
}

/// All that one node has reported.
#[derive(Debug)]
struct Reported {
    lines: Vec<String>,
    /// Take-overs of its present process that were not in step.
    counted: usize,
}

impl Gaps {
    pub(super) async fn from_now(cluster: &Cluster) -> Result<Self, Failure> {
        Ok(Self { since: Instant::now(), before: read(cluster).await? })
    }

    /// Returns the times within which gaps of a switch were reported.
    pub(super) async fn of(
        &self,
        cluster: &Cluster,
        dpid: Dpid,
    ) -> Result<Vec<Range<Instant>>, Failure> {
        let (mut times, field) = (vec![], format!("dpid={dpid} "));
        for (node, now) in read(cluster).await? {
            let before = &self.before[&node];
            let lines = || now.lines.iter().skip(before.lines.len());
            let of_switch = lines().filter(|line| line.contains(&field));
            times.extend(of_switch.filter_map(|line| time_of(line)));
            let logged = lines().filter(|line| line.contains(REASON)).count();
            if now.counted > before.counted + logged {
                times.push(self.since..Instant::now());
            }
        }
        Ok(times)
    }
}

/// Reads the reports of all nodes, also of those that have left or have yet to join.
async fn read(cluster: &Cluster) -> Result<BTreeMap<u64, Reported>, Failure> {
    let (mut all, counter) = (BTreeMap::new(), format!("baton_delivery_gaps_total{{{REASON}}}"));
    for node in 1..=cluster.controllers().len() as u64 {
        let runs = cluster.is_started(node);
        let counted = if runs { cluster.metric(node, &counter).await? as usize } else { 0 };
        let log = std::fs::read(cluster.log(node)).unwrap_or_default();
        let log = String::from_utf8_lossy(&log);
        let lines = log.lines().filter(|line| line.contains("a gap in delivery"));
        all.insert(node, Reported { lines: lines.map(str::to_owned).collect(), counted });
    }
    Ok(all)
}

/// Returns when a line was logged. This thread may be interrupted between its looks at the two clocks.
fn time_of(line: &str) -> Option<Range<Instant>> {
    let (before, wall, after) = (Instant::now(), UNIX_EPOCH.elapsed().ok()?, Instant::now());
    let age = age(line, wall)?;
    Some(before.checked_sub(age + DRIFT)?..after.checked_sub(age)? + DRIFT)
}

/// Returns the age of a line of the last day, at the Unix time `now`.
fn age(line: &str, now: Duration) -> Option<Duration> {
    let mut parts = line.split(['T', 'Z']).nth(1)?.split(':');
    let seconds = parts.try_fold(0.0, |sum, part| Some(60.0 * sum + part.parse::<f64>().ok()?))?;
    Some(Duration::from_secs_f64((now.as_secs_f64() - seconds).rem_euclid(86_400.0)))
}

const REASON: &str = "reason=\"unknown-position\"";
/// How far the time of day may be adjusted during a batch.
const DRIFT: Duration = Duration::from_millis(20);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_may_be_from_before_midnight() {
        let line = "1970-01-01T23:59:58.500000Z  WARN a gap in delivery";
        assert_eq!(age(line, Duration::from_secs(86_401)), Some(Duration::from_millis(2_500)));
    }
}
