//! Raises alarms for members that receive no log entries.
//!
//! The leader reports the members that it cannot reach. Such a member never receives that alarm, so it raises its own.

use crate::cluster::releases::Releases;
use baton_log::Log;
use baton_log::alarms::Alarms;
use baton_metrics::clock::next_round;
use consensus::Status;
use migration::NodeId;
use state::{AlarmKind, Life, Subject};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Raises and clears the alarms of this kind.
pub(crate) async fn run(log: Log, releases: Releases, alarms: Alarms) {
    let mut stops = Stops::default();
    loop {
        next_round(CHECK_INTERVAL).await;
        let mut silent = unreached(&log.consensus.status(), leader_timeout(&log));
        silent.extend(log.consensus.stalled().into_iter().map(|id| (id, STALLED.to_owned())));
        // Without a lease, this node may be the one that is cut off, or the others may be dead.
        for id in log.consensus.unreached_voters().into_iter().filter(|_| log.lease.is_valid()) {
            silent.entry(id).or_insert_with(|| {
                format!("would receive no Raft entries from node {}; {NO_PROBES}", log.id)
            });
        }
        if log.consensus.pending_sync() >= leader_timeout(&log) {
            silent.insert(log.id, DISK_HANGS.to_owned());
        }
        // A node that is down has a condition already. The alarm adds something only if that node still calls this one.
        let has_ended = |id, life| match life {
            Life::Up => false,
            Life::Left => true,
            Life::Down => id != log.id && releases.of(id).is_none(),
        };
        let stopped: Vec<_> = log.consensus.read(|state| {
            let nodes = state.nodes().iter();
            nodes.filter(|(id, node)| has_ended(**id, node.life)).map(|(&id, _)| id).collect()
        });
        stops.observe(&stopped, Instant::now(), leader_timeout(&log));
        silent.retain(|&id, _| !stops.explain(id));
        let alarm = |(id, text)| ((Subject::Node(id), AlarmKind::NoLog), text);
        alarms.replace(|_, kind| kind == AlarmKind::NoLog, silent.into_iter().map(alarm));
    }
}

/// When each node was last seen to have stopped or died.
///
/// A restarted node may register before the leader has reached it again. Its silence until then is that of the stop.
#[derive(Default)]
struct Stops(BTreeMap<NodeId, Instant>);

impl Stops {
    /// Records the nodes that are `stopped` now, and forgets those that have been back for `timeout`.
    fn observe(&mut self, stopped: &[NodeId], now: Instant, timeout: Duration) {
        self.0.retain(|_, last| now - *last < timeout);
        self.0.extend(stopped.iter().map(|&node| (node, now)));
    }

    fn explain(&self, silent: NodeId) -> bool {
        self.0.contains_key(&silent)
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
        let remedy = "start it, or check the route and the firewall between it and the leader";
        let text = |why: &String| format!("receives no Raft entries: {why}; {remedy}");
        return status.unreachable.iter().map(|(&id, why)| (id, text(why))).collect();
    }
    let is_member = status.members.contains_key(&status.node);
    let leader = status.leader.node.filter(|_| is_member && status.unled_for >= leader_timeout);
    // A leader that does not answer either is dead or cut off, which other problems say.
    let leader = leader.filter(|leader| !status.unreachable.contains_key(leader));
    let text = leader.map(|leader| {
        let at = status.members.get(&status.node).map_or("", |member| &member.address);
        format!("receives no Raft entries: node {leader}, the leader, does not reach it at {at}; check the route and the firewall between it and the leader")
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_silence_of_a_restarted_node_counts_from_its_return() {
        let (mut stops, start, node) = (Stops::default(), Instant::now(), NodeId(2));
        let rounds: [(u64, &[NodeId]); 5] =
            [(0, &[]), (1, &[node]), (60, &[node]), (62, &[]), (63, &[])];
        let explained = rounds.map(|(second, stopped)| {
            stops.observe(stopped, start + Duration::from_secs(second), MIN_LEADER_TIMEOUT);
            stops.explain(node)
        });
        assert_eq!(explained, [false, true, true, true, false]);
    }
}
