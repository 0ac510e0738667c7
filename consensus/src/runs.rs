//! Detects two processes with the same node id.
//!
//! A cloned machine or a container started twice gives two processes one id. Both would vote and get a lease for the same
//! switches. So each process picks a unique number, its *run*, and sends it with every message:
//!
//! ```text
//!  run A of node 3 ---- message --->|  A has the number
//!  run B of node 3 ---- message --->|  B may be the next run of a process that has just ended: accepted
//!  run A of node 3 ---- message --->|  A still lives, more than a second after B began: there are two
//!  run B of node 3 ---- message --->|  refused, and B ends
//! ```
//!
//! The one that was there first keeps the number. What a lease needs beyond this is in [`crate::tenure`].

use crate::clock::Instant;
use migration::NodeId;
use std::collections::BTreeMap;
use std::time::Duration;

/// The recently seen runs of other nodes.
#[derive(Debug, Default)]
pub(crate) struct Runs(BTreeMap<NodeId, Claims>);

/// The runs that claim one node id.
#[derive(Debug)]
struct Claims {
    holder: u64,
    seen: Instant,
    contender: Option<Contender>,
}

/// Another run that claims the number.
#[derive(Debug)]
struct Contender {
    run: u64,
    since: Instant,
    /// Whether the holder sent a message so long after this run began that both must be alive.
    is_duplicate: bool,
}

impl Runs {
    /// Records a message of `run` of `node`; returns whether another process has that number.
    pub(crate) fn is_duplicate(&mut self, node: NodeId, run: u64, now: Instant) -> bool {
        let new = || Claims { holder: run, seen: now, contender: None };
        let claims = self.0.entry(node).or_insert_with(new);
        if claims.holder == run {
            claims.seen = now;
            if let Some(contender) = &mut claims.contender {
                contender.is_duplicate |= now - contender.since >= MAX_TRANSIT;
            }
            return false;
        }
        if now - claims.seen >= HOLDER_TIMEOUT {
            *claims = new();
            return false;
        }
        match &claims.contender {
            Some(contender) if contender.run == run => contender.is_duplicate,
            Some(_) | None => {
                claims.contender = Some(Contender { run, since: now, is_duplicate: false });
                false
            }
        }
    }
}

/// How long messages of an ended process may still be in transit.
const MAX_TRANSIT: Duration = Duration::from_secs(1);
/// Silence after which a run loses its node id. Nodes in contact send many messages a second.
const HOLDER_TIMEOUT: Duration = Duration::from_secs(2);

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(3);
    const OLD: u64 = 1;
    const NEW: u64 = 2;

    /// Receives messages as (millisecond, run), and returns the refused ones.
    fn refused(seen: &[(u64, u64)]) -> Vec<(u64, u64)> {
        let (mut runs, start) = (Runs::default(), Instant::now());
        let at = |ms| start + Duration::from_millis(ms);
        seen.iter().copied().filter(|&(ms, run)| runs.is_duplicate(NODE, run, at(ms))).collect()
    }

    #[test]
    fn the_second_of_two_processes_is_refused_and_the_first_never() {
        let both = [(0, OLD), (100, NEW), (600, OLD), (700, NEW), (1_100, OLD), (1_200, NEW)];
        assert_eq!(refused(&both), [(1_200, NEW)]);
        let on = [&both[..], &[(1_300, OLD), (1_400, NEW), (1_500, OLD)]].concat();
        assert_eq!(refused(&on), [(1_200, NEW), (1_400, NEW)]);
    }

    #[test]
    fn a_restarted_process_is_accepted_despite_late_messages_of_the_last_run() {
        assert_eq!(refused(&[(0, OLD), (100, NEW), (900, OLD), (1_500, NEW), (9_000, NEW)]), []);
        // It has the number by then, and a clone of it is refused in turn.
        let cloned = [(0, OLD), (100, NEW), (2_100, NEW), (2_200, OLD), (3_300, NEW), (3_400, OLD)];
        assert_eq!(refused(&cloned), [(3_400, OLD)]);
    }

    #[test]
    fn each_restart_is_a_new_contender() {
        assert_eq!(refused(&[(0, OLD), (100, NEW), (900, 3), (1_200, OLD), (1_300, 3)]), []);
    }
}
