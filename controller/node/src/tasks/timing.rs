//! Raises an alarm if this node's timing is too tight for the round trips, and cannot follow them.

use baton_log::Log;
use baton_log::alarms::Alarms;
use baton_metrics::clock::next_round;
use consensus::{Fixed, Timing};
use state::{AlarmKind, LeaseTiming, Subject};
use std::time::Duration;

/// Raises and clears the alarm.
pub(crate) async fn run(log: Log, alarms: Alarms) {
    let (subject, consensus) = (Subject::Node(log.id), &log.consensus);
    let (mut checks, mut reported) = (0, Duration::ZERO);
    loop {
        next_round(CHECK_INTERVAL).await;
        let round_trip = consensus.worst_delays().round_trip;

        let Some(text) = too_tight(&consensus.timing(), consensus.fixed(), round_trip) else {
            alarms.clear(&subject, AlarmKind::TimingTight);
            (checks, reported) = (0, Duration::ZERO);
            continue;
        };
        checks = MIN_CHECKS.min(checks + 1);
        // Each new text is an entry of the log, so jitter must not change it.
        if checks == MIN_CHECKS && round_trip > reported * 5 / 4 {
            alarms.raise(subject.clone(), AlarmKind::TimingTight, text);
            reported = round_trip;
        }
    }
}

/// Returns what is too tight for `round_trip`, with the values to set.
fn too_tight(timing: &Timing, fixed: Fixed, round_trip: Duration) -> Option<String> {
    let mut values = Vec::new();
    if fixed.leases && LeaseTiming::lease_needed(round_trip) > timing.lease {
        let LeaseTiming { lease_ms, detect_ms, .. } = LeaseTiming::for_round_trip(round_trip);
        values.push(format!("lease_ms = {lease_ms}, detect_ms = {detect_ms}"));
    }
    // Heartbeats are a round trip apart, and a late one must not start an election.
    if fixed.elections && 2 * round_trip > timing.election_min {
        let needed = timing.with_elections_for(round_trip);
        let max = needed.election_max.max(4 * round_trip).as_millis().next_multiple_of(100);
        let min = needed.election_min.as_millis().max(max / 2 + 2 * timing.heartbeat.as_millis());
        values.push(format!("election_min_ms = {min}, election_max_ms = {max}"));
    }
    (!values.is_empty()).then(|| {
        format!(
            "its timing is too tight for round trips of {} ms; set {} in [timing] at every node, or remove these keys, so that the timing follows the round trips",
            round_trip.as_millis(),
            values.join(", "),
        )
    })
}

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Checks in a row that must find it: a busy machine delays some answers, too.
const MIN_CHECKS: u32 = 3;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::consensus_config;
    use baton_config::Config;

    const ALL: Fixed = Fixed { leases: true, elections: true };
    const FAR: Duration = Duration::from_millis(300);

    #[test]
    fn only_timing_that_cannot_follow_is_too_tight() {
        let timing = Timing::default();
        assert_eq!(too_tight(&timing, ALL, Duration::from_millis(50)), None);
        assert_eq!(too_tight(&timing, Fixed::default(), FAR), None);
        let fixed = too_tight(&timing, ALL, FAR).unwrap();
        assert!(fixed.contains("lease_ms = 2280"), "{fixed}");
    }

    #[test]
    fn the_values_to_set_are_accepted_and_end_the_alarm() {
        for round_trip in (54..2_000).step_by(7).map(Duration::from_millis) {
            let text = too_tight(&Timing::default(), ALL, round_trip).unwrap();
            assert!(text.len() <= state::MAX_ALARM_TEXT, "{text}");
            let values = text.split("; set ").nth(1).unwrap().split(" in [").next().unwrap();
            let file = format!("[node]\nid = 1\ndata_dir = \"d\"\n[timing]\n{values}");
            let (_, config) = Config::parse("node.toml", &file.replace(", ", "\n"), []).unwrap();
            let timing = consensus_config(&config).timing;
            assert_eq!(too_tight(&timing, ALL, round_trip), None, "{text}");
        }
    }
}
