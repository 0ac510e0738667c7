//! Moves switches that break a rule of the placement: after new rules, or when a node is back.

use crate::cluster::log::Log;
use balance::Plan;
use migration::ownership::{Motive, Ownership};
use std::time::Duration;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

/// Least time between two looks at the rules.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// Longest pause between two plans; it doubles up to this while rules stay broken.
const MAX_PAUSE: Duration = Duration::from_secs(8);

/// Keeps the rules whenever this node leads, for the life of the process.
pub(crate) async fn keep(log: Log) {
    let (mut feed, mut leadership) = (log.feed.clone(), log.consensus.leader());
    let mut pause = LOOK_EVERY;
    while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
        sleep(pause).await;
        feed.take();
        if log.consensus.read(Ownership::broken_rules).is_empty() {
            pause = LOOK_EVERY;
            if feed.next().await.is_none() {
                return;
            }
            continue;
        }
        pause = MAX_PAUSE.min(pause * 2);
        let outlook = log.consensus.read(|state| super::is_still(state).then(|| state.outlook()));
        if let Some(input) = outlook.filter(|_| log.lease.is_valid())
            && let Ok(plan) = spawn_blocking(|| Plan::repair(input)).await
        {
            super::begin(&log, format!("node {}", log.id), Motive::Placement, plan).await;
        }
    }
}
