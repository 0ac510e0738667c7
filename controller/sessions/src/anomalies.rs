//! Forged frames and excess floods from a switch: all are counted, and reported at a limited rate.

use crate::dependencies::Dependencies;
use baton_log::audit::Principal;
use baton_metrics::Metrics;
use baton_registry::SharedState;
use network::{DropReason, Stats};
use openflow::Dpid;
use seat::Forger;
use std::time::{Duration, Instant};

/// The counters of one session.
#[derive(Debug, Default)]
pub(crate) struct Anomalies {
    counted: Stats,
    /// By [`Forger`], since they were last counted.
    forged_markers: [u64; 2],
    /// Since the last alarm.
    unreported: Forgeries,
    alarmed_at: Option<Instant>,
}

/// Numbers of forged frames.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
struct Forgeries {
    /// To make a link appear.
    links: u64,
    /// To end a hand-over early.
    markers: u64,
}

/// Minimum interval between two alarms for one switch.
const ALARM_EVERY: Duration = Duration::from_secs(10);

impl Anomalies {
    /// Records a forged marker.
    pub(crate) fn forged_marker(&mut self, by: Forger) {
        self.forged_markers[by as usize] += 1;
    }

    /// Counts what is new here and in `stats`, and raises an alarm if one is due.
    pub(crate) fn report(
        &mut self,
        dpid: Dpid,
        shared: &SharedState,
        stats: Stats,
        node: &Dependencies,
    ) {
        self.count(dpid, stats, &node.metrics);
        let Some(Forgeries { links, markers }) = self.alarm(Instant::now()) else { return };
        tracing::warn!(%dpid, links, markers, "refused forged discovery frames or hand-over markers");
        let Ok(address) = shared.peer_addr.parse() else { return };
        // Only the switch could identify the host.
        for (action, frames) in [("forge a link", links), ("forge a marker", markers)] {
            if frames > 0 {
                let why = format!("{frames} frames that came through the switch and prove nothing");
                node.audit.refused(&Principal::at(address), action, format!("switch {dpid}"), why);
            }
        }
    }

    fn count(&mut self, dpid: Dpid, stats: Stats, metrics: &Metrics) {
        let before = std::mem::replace(&mut self.counted, stats);
        let added = |reason| stats.dropped(reason) - before.dropped(reason);
        let floods = added(DropReason::OverBudget);
        if floods > 0 {
            tracing::warn!(%dpid, floods, "dropped floods above the rate limit");
            metrics.floods_refused(floods);
        }
        metrics.packet_ins_too_long(added(DropReason::Truncated));
        for reason in DropReason::FALSE_DISCOVERY {
            let frames = added(reason);
            if frames > 0 {
                metrics.discovery_refused(reason, frames);
                self.unreported.links += frames;
            }
        }
        for by in [Forger::Host, Forger::Controller] {
            let markers = std::mem::take(&mut self.forged_markers[by as usize]);
            if markers > 0 {
                metrics.markers_forged(name(by), markers);
                self.unreported.markers += markers;
            }
        }
    }

    /// Returns the counts to report, if an alarm is due.
    fn alarm(&mut self, now: Instant) -> Option<Forgeries> {
        let is_due = self.alarmed_at.is_none_or(|at| now >= at + ALARM_EVERY);
        if self.unreported == Forgeries::default() || !is_due {
            return None;
        }
        self.alarmed_at = Some(now);
        Some(std::mem::take(&mut self.unreported))
    }
}

/// Returns the label in metrics.
fn name(by: Forger) -> &'static str {
    match by {
        Forger::Host => "host",
        Forger::Controller => "controller",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_forgeries_are_counted_and_alarms_are_rate_limited() {
        let (mut anomalies, metrics) = (Anomalies::default(), Metrics::new());
        let (start, none) = (Instant::now(), Forgeries::default());
        let mut reported = vec![];
        for second in 0..25 {
            anomalies.forged_marker(Forger::Host);
            anomalies.forged_marker(Forger::Host);
            anomalies.forged_marker(Forger::Controller);
            anomalies.count(Dpid(1), Stats::default(), &metrics);
            reported.extend(anomalies.alarm(start + Duration::from_secs(second)));
        }
        let markers = [3, 30, 30];
        assert_eq!(reported, markers.map(|markers| Forgeries { markers, ..none }));
        let exposition = metrics.exposition();
        for line in ["{by=\"host\"} 50\n", "{by=\"controller\"} 25\n"] {
            let line = format!("baton_markers_forged_total{line}");
            assert!(exposition.contains(&line), "{line} in {exposition}");
        }
    }
}
