//! Withdraws declared flows whose hard timeout is over, whether their switch is connected or not. Runs on the leader.

use baton_log::Log;
use baton_metrics::clock::unix_ms;
use consensus::StateChange;
use openflow::Dpid;
use state::{Declarations, Op};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::sleep;

/// Least time between two rounds, so that flows which expire together share an entry of the log.
const PAUSE: Duration = Duration::from_millis(100);
/// Longest wait for a timeout: the wall clock may be set meanwhile.
const MAX_WAIT: Duration = Duration::from_secs(10);
/// Commands of one round; the rest waits for the next.
const MAX_IN_ROUND: usize = 64;

/// Withdraws expired flows whenever this node leads.
pub(crate) async fn run(log: Log) {
    let (mut leadership, mut feed) =
        (log.consensus.leader(), log.feed.only(|it| !it.declared.is_empty()));
    // When the first flow of each switch expires, in milliseconds since 1970.
    let mut first = BTreeMap::<Dpid, u64>::new();
    let mut changed = None;
    while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
        for change in changed.take().into_iter().chain(feed.take()) {
            follow(&log, &change, &mut first);
        }
        let now_ms = unix_ms();
        let due = first.iter().filter(|(_, at_ms)| **at_ms <= now_ms);
        let ops = due.flat_map(|(&dpid, _)| withdrawals(&log, dpid, now_ms));
        let mut deciding = JoinSet::new();
        for op in ops.take(MAX_IN_ROUND) {
            let log = log.clone();
            // The next round repeats what fails.
            deciding.spawn(async move { log.decide(op).await.is_ok() });
        }
        deciding.join_all().await;
        sleep(PAUSE).await;
        let next_ms = first.values().min();
        let wait = next_ms.map(|at_ms| Duration::from_millis(at_ms.saturating_sub(unix_ms())));
        tokio::select! {
            change = feed.next() => changed = change,
            () = sleep(wait.unwrap_or_default().min(MAX_WAIT)), if wait.is_some() => {}
        }
    }
}

/// Updates the first expiry of the switches whose declarations have changed.
fn follow(log: &Log, change: &StateChange, first: &mut BTreeMap<Dpid, u64>) {
    let switches: Vec<Dpid> = match change {
        StateChange::Applied(changes) => changes.declared.keys().copied().collect(),
        StateChange::Anything => {
            first.clear();
            log.consensus.read(|state| state.declared().keys().copied().collect())
        }
    };
    for dpid in switches {
        match declared(log, dpid).objects.values().filter_map(|it| it.expires_at_ms()).min() {
            Some(at_ms) => first.insert(dpid, at_ms),
            None => first.remove(&dpid),
        };
    }
}

fn withdrawals(log: &Log, dpid: Dpid, now_ms: u64) -> Vec<Op> {
    let declared = declared(log, dpid);
    let flows = declared.objects.iter();
    let over = flows.filter(|(_, it)| it.expires_at_ms().is_some_and(|at_ms| at_ms <= now_ms));
    Op::expire(dpid, over.map(|((_, name), flow)| (name.clone(), flow.revision)))
}

fn declared(log: &Log, dpid: Dpid) -> std::sync::Arc<Declarations> {
    log.consensus.read(|state| state.declared().get(&dpid).cloned()).unwrap_or_default()
}
