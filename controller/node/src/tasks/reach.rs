//! Tells the cluster which members get nothing of the log, and why.
//!
//! The leader sees whom it cannot reach. Its word comes to every node but the one that it is about, which sees for itself that no
//! leader speaks to it.

use crate::alarms::Alarms;
use crate::clock::next_round;
use crate::cluster::log::Log;
use consensus::Status;
use migration::NodeId;
use migration::ownership::{AlarmKind, Life, Subject};
use std::collections::BTreeMap;
use std::time::Duration;

/// Raises and clears the alarms of this kind, for the life of the process.
pub(crate) async fn keep(log: Log, alarms: Alarms) {
    let mut raised = BTreeMap::new();
    loop {
        next_round(LOOK_EVERY).await;
        let mut silent = unreached(&log.consensus.status());
        // Who has stopped in order is missed by nobody.
        log.consensus.read(|state| {
            silent.retain(|id, _| state.nodes().get(id).is_none_or(|it| it.life != Life::Left));
        });
        for id in raised.keys().filter(|id| !silent.contains_key(id)) {
            alarms.clear(&Subject::Node(*id), AlarmKind::NoLog);
        }
        for (&id, text) in &silent {
            alarms.raise(Subject::Node(id), AlarmKind::NoLog, text.clone());
        }
        raised = silent;
    }
}

/// Returns the members that get nothing of the log, as far as this node can tell, with what is wrong and what to do.
fn unreached(status: &Status) -> BTreeMap<NodeId, String> {
    if status.leader.is_me {
        let cure = "start it, or open the way from the leader to it";
        let text = |why: &String| format!("gets no log: {why}; {cure}");
        return status.unreachable.iter().map(|(&id, why)| (id, text(why))).collect();
    }
    let votes = status.members.get(&status.node).is_some_and(|member| member.voter);
    let leader = status.leader.node.filter(|_| votes && status.unled_for >= UNHEARD_FOR);
    let text = leader.map(|leader| {
        let at = status.members.get(&status.node).map_or("", |member| &member.address);
        format!("gets no log: node {leader}, the leader, does not reach it at {at}; open the way from the leader to it")
    });
    text.map(|text| (status.node, text)).into_iter().collect()
}

const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Longer than an election, and than the time after which the leader tells of the same.
const UNHEARD_FOR: Duration = Duration::from_secs(3);
