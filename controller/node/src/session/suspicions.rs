//! What came through a switch that should not: counted as it comes, told at a bounded rate.

use super::needs::Needs;
use crate::audit::Who;
use crate::log_target;
use crate::metrics::Metrics;
use crate::registry::Card;
use migration::seat::Forger;
use network::{DropReason, Stats};
use openflow::Dpid;
use std::time::{Duration, Instant};

/// What one session has met of that, as far as it is told.
#[derive(Debug, Default)]
pub(super) struct Suspicions {
    counted: Stats,
    /// By [`Forger`], since they were last counted.
    forged_markers: [u64; 2],
    /// Since the last alarm.
    untold: Untold,
    alarmed_at: Option<Instant>,
}

/// Frames by which somebody tried to mislead this node.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
struct Untold {
    /// To make a link appear.
    links: u64,
    /// To end a hand-over early.
    markers: u64,
}

/// Least time between two alarms by one switch.
const ALARM_EVERY: Duration = Duration::from_secs(10);

impl Suspicions {
    /// Records a packet that says that it is a marker, and is none.
    pub(super) fn forged_marker(&mut self, by: Forger) {
        self.forged_markers[by as usize] += 1;
    }

    /// Counts what is new here and in `stats`, and raises an alarm if one is due.
    pub(super) fn tell(&mut self, dpid: Dpid, card: &Card, stats: Stats, node: &Needs) {
        self.count(dpid, stats, &node.metrics);
        let Some(Untold { links, markers }) = self.alarm(Instant::now()) else { return };
        tracing::warn!(target: log_target::SUSPICIONS, %dpid, links, markers, "somebody forges discovery frames or markers of hand-overs: they were refused");
        let Ok(address) = card.peer_addr.parse() else { return };
        // Which host it was only the switch could tell.
        for (action, frames) in [("forge a link", links), ("forge a marker", markers)] {
            if frames > 0 {
                let why = format!("{frames} frames that came through the switch and prove nothing");
                node.audit.refused(&Who::at(address), action, format!("switch {dpid}"), why);
            }
        }
    }

    fn count(&mut self, dpid: Dpid, stats: Stats, metrics: &Metrics) {
        let before = std::mem::replace(&mut self.counted, stats);
        let news = |reason| stats.dropped(reason) - before.dropped(reason);
        let floods = news(DropReason::OverBudget);
        if floods > 0 {
            tracing::warn!(target: log_target::SUSPICIONS, %dpid, floods, "more floods than the budget allows were dropped");
            metrics.floods_refused(floods);
        }
        for reason in DropReason::FALSE_DISCOVERY {
            let frames = news(reason);
            if frames > 0 {
                metrics.discovery_refused(reason, frames);
                self.untold.links += frames;
            }
        }
        for by in [Forger::Host, Forger::Controller] {
            let markers = std::mem::take(&mut self.forged_markers[by as usize]);
            if markers > 0 {
                metrics.markers_forged(name(by), markers);
                self.untold.markers += markers;
            }
        }
    }

    /// Returns what is to be told now, if anything.
    fn alarm(&mut self, now: Instant) -> Option<Untold> {
        let is_due = self.alarmed_at.is_none_or(|at| now >= at + ALARM_EVERY);
        if self.untold == Untold::default() || !is_due {
            return None;
        }
        self.alarmed_at = Some(now);
        Some(std::mem::take(&mut self.untold))
    }
}

/// Returns the word that metrics use.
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
    fn everything_is_counted_and_little_is_told() {
        let (mut suspicions, metrics) = (Suspicions::default(), Metrics::new());
        let (start, none) = (Instant::now(), Untold::default());
        let mut told = vec![];
        for second in 0..25 {
            suspicions.forged_marker(Forger::Host);
            suspicions.forged_marker(Forger::Host);
            suspicions.forged_marker(Forger::Controller);
            suspicions.count(Dpid(1), Stats::default(), &metrics);
            told.extend(suspicions.alarm(start + Duration::from_secs(second)));
        }
        let markers = [3, 30, 30];
        assert_eq!(told, markers.map(|markers| Untold { markers, ..none }));
        let exposition = metrics.exposition();
        for line in ["{by=\"host\"} 50\n", "{by=\"controller\"} 25\n"] {
            let line = format!("baton_markers_forged_total{line}");
            assert!(exposition.contains(&line), "{line} in {exposition}");
        }
    }
}
