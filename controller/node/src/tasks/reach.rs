//! Raises alarms for members that receive no log entries.
//!
//! The leader reports the members that it cannot reach. Such a member never receives that alarm, so it raises its own.

use crate::alarms::Alarms;
use crate::clock::next_round;
use crate::cluster::log::Log;
use consensus::Status;
use migration::NodeId;
use migration::ownership::{AlarmKind, Life, Subject};
use std::collections::BTreeMap;
use std::time::Duration;

/// Raises and clears the alarms of this kind.
pub(crate) async fn run(log: Log, alarms: Alarms) {
    loop {
        next_round(CHECK_INTERVAL).await;
        let mut silent = unreached(&log.consensus.status(), leader_timeout(&log));
        silent.extend(log.consensus.stalled().into_iter().map(|id| (id, STALLED.to_owned())));
        // Without a lease, this node may be the one that is cut off, or the others may be dead.
        for id in log.consensus.unreached_voters().into_iter().filter(|_| log.lease.is_valid()) {
            silent
                .entry(id)
                .or_insert_with(|| format!("would get no log from node {}; {NO_PROBES}", log.id));
        }
        if log.consensus.pending_sync() >= leader_timeout(&log) {
            silent.insert(log.id, DISK_HANGS.to_owned());
        }
        // A graceful stop raises no alarm.
        log.consensus.read(|state| {
            silent.retain(|id, _| state.nodes().get(id).is_none_or(|it| it.life != Life::Left));
        });
        let alarm = |(id, text)| ((Subject::Node(id), AlarmKind::NoLog), text);
        alarms.replace(|_, kind| kind == AlarmKind::NoLog, silent.into_iter().map(alarm));
    }
}

/// Returns a time that is longer than an election, and than the leader takes to raise the same alarm.
fn leader_timeout(log: &Log) -> Duration {
    let (timing, delays) = (log.consensus.timing(), log.consensus.worst_delays());
    MIN_LEADER_TIMEOUT.max(timing.election_max) + 2 * delays.commit()
}

/// Returns the alarm text for each member known to receive no log entries.
fn unreached(status: &Status, leader_timeout: Duration) -> BTreeMap<NodeId, String> {
    if status.leader.is_me {
        let remedy = "start it, or open the way from the leader to it";
        let text = |why: &String| format!("gets no log: {why}; {remedy}");
        return status.unreachable.iter().map(|(&id, why)| (id, text(why))).collect();
    }
    let is_member = status.members.contains_key(&status.node);
    let leader = status.leader.node.filter(|_| is_member && status.unled_for >= leader_timeout);
    // A leader that does not answer either is dead or cut off, which other problems say.
    let leader = leader.filter(|leader| !status.unreachable.contains_key(leader));
    let text = leader.map(|leader| {
        let at = status.members.get(&status.node).map_or("", |member| &member.address);
        format!("gets no log: node {leader}, the leader, does not reach it at {at}; open the way from the leader to it")
    });
    text.map(|text| (status.node, text)).into_iter().collect()
}

const NO_PROBES: &str =
    "look for a firewall before its peer port, or a link that loses large packets";
const STALLED: &str = "is in contact, but stores no new entries of the log; look for a disk that hangs, or a link that loses large packets";
const DISK_HANGS: &str =
    "stores no new entries of the log, because its disk hangs; look at the kernel's messages";
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const MIN_LEADER_TIMEOUT: Duration = Duration::from_secs(3);
