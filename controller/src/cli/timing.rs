//! The timing in force and the measured delays, as `status` and `doctor` print them.

use baton_proto::admin::{NodeDelays, Timing};
use std::time::Duration;

/// Returns a line for the timing, and one for each node that has reported.
pub(super) fn describe(timing: &Timing) -> String {
    let Timing { lease_ms, detect_ms, election_min_ms, election_max_ms, .. } = timing;
    let fixed = |is_fixed| if is_fixed { " (fixed)" } else { "" };
    let (leases, elections) = (fixed(timing.leases_fixed), fixed(timing.elections_fixed));
    let mut text = format!(
        "timing: lease {lease_ms} ms{leases}   detection {detect_ms} ms{leases}   \
         election {election_min_ms} to {election_max_ms} ms{elections}\n"
    );
    let ms = |us: u64| format!("{:.1} ms", us as f64 / 1e3);
    for &NodeDelays { node, round_trip_us, sync_us, leases_lapsed, pending_sync_us, lag } in
        &timing.nodes
    {
        let lag = lag.map_or_else(|| "-".to_owned(), |lag| lag.to_string());
        let round_trip = if round_trip_us == 0 { "-".to_owned() } else { ms(round_trip_us) };
        text += &format!(
            "  node {node}: round trip {round_trip}   sync {}   leases lapsed {leases_lapsed}   lag {lag}   pending sync {}\n",
            ms(sync_us),
            ms(pending_sync_us)
        );
    }
    text
}

/// Returns whether there is more to see than a single node with a fast disk.
pub(super) fn matters(timing: &Timing) -> bool {
    timing.nodes.len() > 1 || !allowance(timing).is_zero()
}

/// Returns the whole seconds that a request may need beyond its usual time limit.
pub(super) fn allowance(timing: &Timing) -> Duration {
    Duration::from_secs(timing.commit_ms.saturating_mul(COMMITS_PER_REQUEST) / 1_000)
}

/// A migration takes three entries of the log, and reads before and after them.
const COMMITS_PER_REQUEST: u64 = 6;
