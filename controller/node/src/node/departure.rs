//! The end of a node that is asked to stop: it goes without being missed.
//!
//! 1. It asks for its own drain, and waits until it serves nothing, or until its time is over.
//! 2. It hands leadership over.
//! 3. It falls silent for ever: from here on nothing that it says to a switch leaves the process.
//! 4. It tells the log that it leaves, so that nobody waits to detect it.

use crate::clock::millis;
use crate::cluster::log::Log;
use crate::log_target;
use migration::ownership::{DrainOrder, Op};
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

/// Does all of it, as far as the cluster lets it; switches may take `within` to be handed over.
pub(crate) async fn depart(log: &Log, within: Duration) {
    hand_switches_over(log, within).await;
    log.consensus.resign().await;
    log.begin_to_leave();
    log.consensus.renounce();
    let boot = log.boot();
    let known = log.consensus.read(|state| state.nodes().get(&log.id).map(|it| it.boot));
    if known != Some(boot) {
        return;
    }
    match timeout(GOOD_BYE, log.propose(Op::Leave { node: log.id, boot })).await {
        Ok(Ok(_)) => {
            tracing::info!(target: log_target::DEPARTURE, "the cluster knows that this node leaves")
        }
        Ok(Err(error)) => {
            tracing::warn!(target: log_target::DEPARTURE, %error, "the cluster may have to find out that this node left")
        }
        Err(_) => {
            tracing::warn!(target: log_target::DEPARTURE, "the cluster may have to find out that this node left")
        }
    }
}

async fn hand_switches_over(log: &Log, limit: Duration) {
    let (serves, could_go) = outlook(log);
    if serves == 0 && log.consensus.read(|state| state.is_drained(log.id)) || limit.is_zero() {
        return;
    }
    if !could_go {
        tracing::warn!(
            target: log_target::DEPARTURE,
            serves,
            "no other node could take the switches of this one: they are left alone"
        );
        return;
    }
    if !log.lease.is_valid() {
        tracing::warn!(target: log_target::DEPARTURE, serves, "out of contact with the majority: switches cannot be handed over");
        return;
    }
    let deadline = Instant::now() + limit;
    let order = DrainOrder {
        parallel: AT_ONCE,
        deadline_ms: millis(limit),
        reason: "it is about to stop".to_owned(),
    };
    let boot = log.boot();
    let drain = Op::Drain { node: log.id, order, leaves: Some(boot) };
    tracing::info!(target: log_target::DEPARTURE, serves, ?limit, "handing switches over");
    match timeout_at(deadline, log.propose(drain)).await {
        Ok(Ok(reply)) if reply.result.is_ok() => {}
        refused => {
            tracing::warn!(target: log_target::DEPARTURE, ?refused, "switches cannot be handed over");
            return;
        }
    }
    let _ = timeout_at(deadline, until_nothing_more_can_go(log)).await;
    match outlook(log) {
        (0, _) => {
            tracing::info!(target: log_target::DEPARTURE, "every switch has another controller")
        }
        (left, _) => {
            tracing::warn!(target: log_target::DEPARTURE, left, "switches are left behind")
        }
    }
}

/// Returns how many switches this node serves, and whether any of them moves or could move.
fn outlook(log: &Log) -> (usize, bool) {
    log.consensus.read(|state| {
        let plan = state.drain_plan(log.id, |_, _| false);
        let moves = !plan.moves.is_empty() || state.moves_of(log.id) > 0;
        (state.served_by(log.id), moves)
    })
}

async fn until_nothing_more_can_go(log: &Log) {
    let mut feed = log.feed.clone();
    let mut in_contact = Instant::now();
    loop {
        let drained = log.consensus.read(|state| state.is_drained(log.id));
        let (_, moves) = outlook(log);
        if log.lease.is_valid() {
            in_contact = Instant::now();
        }
        if drained || !moves || in_contact.elapsed() > WITHOUT_MAJORITY {
            return;
        }
        let _ = timeout(LOOK_EVERY, feed.next()).await;
    }
}

/// Switches that are handed over at once: nobody waits for a process that ends longer than for an operator.
const AT_ONCE: u32 = 8;
/// How long a majority may be out of contact: an election is over by then.
const WITHOUT_MAJORITY: Duration = Duration::from_secs(4);
const GOOD_BYE: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_millis(200);
