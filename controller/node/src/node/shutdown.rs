//! Graceful shutdown of a node.
//!
//! 1. It drains its switches, up to a timeout. If only a restarted node could take some, it first waits for them to connect there.
//! 2. If its guest decides for all switches, it waits for a successor. It then transfers leadership.
//! 3. It gives up its lease, so that no further message reaches a switch.
//! 4. It records in the log that it leaves, so that failure detection is not needed.
//! 5. It waits until its vote has moved, so that the next node can stop at once.

use baton_log::Log;
use baton_metrics::clock::millis;
use baton_metrics::health::Monitor;
use consensus::ProposeError;
use state::{DrainOrder, Op, Ownership};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// Runs all steps, as far as the cluster allows; the drain may take `within`.
pub(crate) async fn run(log: &Log, monitor: &Monitor, within: Duration) {
    let began = Instant::now();
    // The rest of the time is for the drain itself.
    let _ = timeout(within * 3 / 4, wait_for_takers(log, monitor)).await;
    let has_decided = guest_can_be_relieved(log);
    hand_switches_over(log, within.saturating_sub(began.elapsed())).await;
    if has_decided {
        let relief = async {
            wait_while(log, || guest_can_be_relieved(log)).await;
            sleep(LAST_ANSWERS).await;
        };
        let _ = timeout(within.saturating_sub(began.elapsed()).min(RELIEF_TIMEOUT), relief).await;
    }
    log.consensus.resign().await;
    log.begin_to_leave();
    log.consensus.renounce();
    let boot = log.boot();
    let known = log.consensus.read(|state| state.nodes().get(&log.id).map(|it| it.boot));
    if known != Some(boot) {
        return;
    }
    let limit = LEAVE_TIMEOUT + 2 * log.consensus.worst_delays().commit();
    match timeout(limit, until_known(|| log.propose(Op::Leave { node: log.id, boot }))).await {
        Ok(Ok(_)) => {
            tracing::info!("the cluster knows that this node leaves");
            let _ = timeout(limit, log.consensus.vote_moved()).await;
        }
        Ok(Err(error)) => {
            tracing::warn!(%error, "the shutdown may not be in the log: the cluster has to detect it")
        }
        Err(_) => {
            tracing::warn!("the shutdown may not be in the log: the cluster has to detect it")
        }
    }
}

/// Waits while a switch that no other node could take is expected at one.
async fn wait_for_takers(log: &Log, monitor: &Monitor) {
    let is_expected = |state: &Ownership| {
        let stuck = state.drain_plan(log.id, |_, _| false).stuck;
        let takers = state.nodes().iter().filter(|(id, it)| **id != log.id && it.takes_switches());
        let mut awaited = takers.flat_map(|(&id, _)| monitor.awaited(id, state));
        awaited.any(|dpid| stuck.binary_search(&dpid).is_ok())
    };
    if log.consensus.read(is_expected) {
        tracing::info!("waiting for switches to connect to a restarted node");
        wait_while(log, || log.consensus.read(is_expected)).await;
    }
}

async fn hand_switches_over(log: &Log, limit: Duration) {
    let (serves, can_move) = drain_status(log);
    let decides = guest_can_be_relieved(log);
    if !decides && serves == 0 && log.consensus.read(|state| state.is_drained(log.id))
        || limit.is_zero()
    {
        return;
    }
    if !can_move && !decides {
        tracing::warn!(
            serves,
            "no other node could take the switches of this one: they are left alone"
        );
        return;
    }
    if !log.lease.is_valid() {
        tracing::warn!(serves, "out of contact with the majority: switches cannot be handed over");
        return;
    }
    let deadline = Instant::now() + limit;
    let order = DrainOrder {
        parallel: PARALLEL,
        deadline_ms: millis(limit),
        reason: "it is about to stop".to_owned(),
    };
    let boot = log.boot();
    let drain = Op::Drain { node: log.id, order, leaves: Some(boot) };
    tracing::info!(serves, ?limit, "handing switches over");
    match timeout_at(deadline, until_known(|| log.propose(drain.clone()))).await {
        Ok(Ok(reply)) if reply.result.is_ok() => {}
        refused => {
            tracing::warn!(?refused, "switches cannot be handed over");
            return;
        }
    }
    let drains = || !log.consensus.read(|state| state.is_drained(log.id)) && drain_status(log).1;
    let _ = timeout_at(deadline, wait_while(log, drains)).await;
    match drain_status(log) {
        (0, _) => {
            tracing::info!("every switch has another controller")
        }
        (left, _) => {
            tracing::warn!(left, "switches are left behind")
        }
    }
}

/// Repeats an idempotent proposal whose reply was lost, as when the leader stops at the same time.
async fn until_known<T, F: Future<Output = Result<T, ProposeError>>>(
    propose: impl Fn() -> F,
) -> Result<T, ProposeError> {
    for _ in 1..MAX_ATTEMPTS {
        match propose().await {
            Err(error) if error.outcome_unknown() => {}
            known => return known,
        }
    }
    propose().await
}

/// Returns how many switches this node serves, and whether any of them moves or could move.
fn drain_status(log: &Log) -> (usize, bool) {
    log.consensus.read(|state| {
        let plan = state.drain_plan(log.id, |_, _| false);
        let moves = !plan.moves.is_empty() || state.moves_of(log.id) > 0;
        (state.served_by(log.id), moves)
    })
}

/// Returns whether this node's guest decides for all switches, and another one could.
fn guest_can_be_relieved(log: &Log) -> bool {
    log.consensus.read(|state| {
        let mut others =
            state.nodes().iter().filter(|(id, it)| **id != log.id && it.takes_switches());
        state.decider().is_some_and(|it| it.node == log.id)
            && others.any(|(id, _)| state.switches().keys().any(|dpid| state.can_serve(*id, *dpid)))
    })
}

/// Waits while `goes_on` holds, unless the majority is gone.
async fn wait_while(log: &Log, goes_on: impl Fn() -> bool) {
    let mut feed = log.feed.clone();
    let mut in_contact = Instant::now();
    loop {
        if log.lease.is_valid() {
            in_contact = Instant::now();
        }
        let limit = QUORUM_TIMEOUT + 3 * log.consensus.worst_delays().commit();
        if !goes_on() || in_contact.elapsed() > limit {
            return;
        }
        let _ = timeout(CHECK_INTERVAL, feed.next()).await;
    }
}

/// Concurrent migrations, which keep a shutdown short.
const PARALLEL: u32 = 8;
/// How long a majority may be out of contact: an election is over by then.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(4);
/// Time for another guest to begin to decide, and then for this one to answer what it has got.
const RELIEF_TIMEOUT: Duration = Duration::from_secs(4);
const LAST_ANSWERS: Duration = Duration::from_millis(500);
const LEAVE_TIMEOUT: Duration = Duration::from_secs(2);
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
const MAX_ATTEMPTS: usize = 3;

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;
    use std::future::ready;

    #[tokio::test]
    async fn only_a_proposal_without_a_reply_is_repeated() {
        let succeeds_after = async |error| {
            let next = Cell::new(Err(error));
            until_known(|| ready(next.replace(Ok(())))).await.is_ok()
        };
        assert!(succeeds_after(ProposeError::Unknown("transport error".to_owned())).await);
        assert!(!succeeds_after(ProposeError::NoLeader(Duration::ZERO)).await);
    }
}
