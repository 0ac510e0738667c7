//! Raises an alarm while nodes of another cluster take this node for one of their members.

use baton_log::Log;
use baton_log::alarms::Alarms;
use baton_metrics::clock::next_round;
use state::{AlarmKind, Subject};
use std::time::Duration;

pub(crate) async fn run(log: Log, alarms: Alarms) {
    let (mut counted, mut rounds) = (0, 0_u64);
    loop {
        next_round(CHECK_INTERVAL).await;
        let count = log.consensus.metrics().foreign_messages.count();
        let is_called = std::mem::replace(&mut counted, count) < count;
        rounds = if is_called { rounds + 1 } else { 0 };
        let expects_calls = log.consensus.read(|state| state.lineage().rejoins);
        if is_called && (!expects_calls || rounds > REJOIN_ROUNDS) {
            let subject = Subject::Node(log.id);
            alarms.raise_for(subject, AlarmKind::OtherCluster, TEXT.to_owned(), CHECK_INTERVAL);
        }
    }
}

const TEXT: &str = "nodes of another cluster call its peer port, and may claim the same switches; \
    next: look for nodes from before a restore or of a second founding, stop them, and keep their data";
/// Rounds in a row in which nodes may call before they learn that they are to rejoin.
const REJOIN_ROUNDS: u64 = 4;
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
