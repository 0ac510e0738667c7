//! Whether the log makes progress. Answered heartbeats do not prove that: they are small, need no disk at the leader, and use
//! only the leader's connections.
//!
//! A leader that cannot work, while a majority of the others answers, *steps aside*: it falls silent until they have elected
//! another. A transfer would need its disk, and a follower that has all of its log.

use crate::clock::Instant;
use crate::core::Core;
use crate::delays::Delays;
use crate::propose::ProposeError;
use crate::status::{Progress, Status};
use crate::types::LogId;
use crate::wire::Ask;
use migration::NodeId;
use openraft::async_runtime::watch::WatchReceiver;
use state::{Command, Op};
use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;

/// Something that a leader waits for. It is another one after any progress.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Wait {
    Renewals,
    Probes,
    /// The write that began then.
    Disk(Instant),
    /// The commit of the entry after this one.
    Commit(Option<u64>),
    /// A member's acknowledgement of the entry after this one.
    Member(NodeId, Option<u64>),
}

const ROUND_INTERVAL: Duration = Duration::from_millis(200);
/// The shortest wait that counts as a failure.
const MIN_STALL: Duration = Duration::from_secs(2);

/// Watches the progress whenever this node leads.
pub(crate) async fn run(core: Arc<Core>) {
    let mut leaders = core.leader.subscribe();
    while let Ok(leader) = leaders.wait_for(|leader| leader.is_me).await.map(|leader| *leader) {
        let mut ended =
            std::pin::pin!(async { drop(leaders.wait_for(|now| *now != leader).await) });
        tokio::select! {
            () = &mut ended => {}
            why = until_stuck(&core) => {
                tracing::warn!("this node cannot lead, and lets the others elect: {why}");
                core.progress().is_aside = true;
                let election = 3 * core.timing().election_max + 4 * core.worst_delays().commit();
                // It may not hear of its successor. Its next heartbeats then find out.
                let _ = tokio::time::timeout(election, ended).await;
            }
        }
        let mut progress = core.progress();
        (progress.is_aside, progress.stalled) = (false, Vec::new());
    }
}

/// Returns why this leader cannot work, once that is so. Time counts in rounds, so a pause of this process proves nothing.
async fn until_stuck(core: &Core) -> &'static str {
    let mut waits = BTreeMap::<Wait, Duration>::new();
    loop {
        core.rest(ROUND_INTERVAL).await;
        let status = core.status();
        let aged =
            |wait| (wait, waits.get(&wait).map_or(Duration::ZERO, |age| *age + ROUND_INTERVAL));
        waits = core
            .own_waits(&status)
            .into_iter()
            .chain(core.member_waits(&status))
            .map(aged)
            .collect();
        let limit = MIN_STALL.max(core.timing().election_max) + 2 * core.worst_delays().commit();
        let mut stalled = Vec::new();
        // The wait for renewals begins when the leases have ended, so no switch is served during it.
        let limit_of = |wait: &Wait| if *wait == Wait::Renewals { limit / 2 } else { limit };
        for (wait, _) in waits.iter().filter(|(wait, age)| **age >= limit_of(wait)) {
            match wait {
                Wait::Renewals => return "they do not reach its peer port",
                Wait::Probes => return "its link loses full-size packets",
                Wait::Disk(_) => return "its disk hangs",
                Wait::Commit(_) => return "they get its heartbeats, but not its entries",
                Wait::Member(node, _) => stalled.push(*node),
            }
        }
        let hangs = |(node, it): (NodeId, Delays)| (it.pending_sync >= limit).then_some(node);
        stalled
            .extend(core.delays().into_iter().filter_map(hangs).filter(|node| *node != core.node));
        stalled.sort();
        stalled.dedup();
        core.progress().stalled = stalled;
    }
}

impl Core {
    pub(crate) fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Appends an entry without effect, and returns the voters that do not store it in time.
    pub(crate) async fn try_commit(&self, at_ms: u64) -> Result<Vec<NodeId>, ProposeError> {
        let _turn = self.proving.lock().await;
        let limit = MIN_STALL + 3 * self.worst_delays().commit();
        let (actor, op) = (format!("node {}", self.node), Op::Note(Vec::new()));
        let (mut behind, mut pause) = (None, Duration::from_millis(1));
        let trial = async {
            self.ask(Ask::Propose(Command { actor, at_ms, origin: None, op })).await?;
            let index = self.commit_index().await?;
            while behind.as_ref().is_none_or(|nodes: &Vec<_>| !nodes.is_empty()) {
                // A follower learns what the others have stored from the answer to its renewal.
                self.renew.notify_one();
                tokio::time::sleep(pause).await;
                pause = (2 * pause).min(ROUND_INTERVAL / 4);
                let (delays, voters) = (self.delays(), self.configs().pop().unwrap_or_default());
                let is_told = delays.values().any(|it| it.stored.is_some());
                let lacks =
                    |id: &NodeId| is_told && delays.get(id).and_then(|it| it.stored) < Some(index);
                behind = Some(voters.into_iter().map(NodeId).filter(lacks).collect());
            }
            Ok(())
        };
        tokio::time::timeout(limit, trial).await.unwrap_or(Ok(()))?;
        behind.ok_or(ProposeError::NoLeader(limit))
    }

    /// Takes in the commit index of a leader's message.
    pub(crate) fn note_commit(&self, index: Option<u64>) {
        let mut progress = self.progress();
        progress.committed = progress.committed.max(index);
    }

    /// Returns whether a log that ends at `last` lacks a committed entry.
    pub(crate) fn is_incomplete(&self, last: Option<LogId>) -> bool {
        last.map(|id| id.index) < self.progress().committed
    }

    /// Returns what keeps this leader from working, if the others could do without it.
    fn own_waits(&self, status: &Status) -> Vec<Wait> {
        let (timing, configs) = (self.timing(), self.configs());
        let is_majority = |counts: &dyn Fn(u64) -> bool| {
            configs
                .iter()
                .all(|voters| voters.iter().filter(|id| counts(**id)).count() > voters.len() / 2)
        };
        if !is_majority(&|id| self.confirmations.has_answered(id, timing.election_max)) {
            return Vec::new();
        }
        let renews = |id| status.contact.get(&NodeId(id)).is_none_or(|ago| *ago < timing.lease);
        let renewals = (!is_majority(&renews)).then_some(Wait::Renewals);
        let commit = (status.last_log > status.committed).then_some(Wait::Commit(status.committed));
        let answers = |id| {
            let progress = self.progress();
            !progress.awaits_probe(NodeId(id)) && progress.probing.get(&NodeId(id)) != Some(&true)
        };
        let probes = (!is_majority(&answers)).then_some(Wait::Probes);
        [renewals, probes, self.metrics.disk.busy_since().map(Wait::Disk), commit]
            .into_iter()
            .flatten()
            .collect()
    }

    /// Returns the members in contact that lack committed entries. A learner that has none yet is still joining.
    fn member_waits(&self, status: &Status) -> Vec<Wait> {
        let lease = self.timing().lease;
        let stored = self.raft.metrics().borrow_watched().replication.clone().unwrap_or_default();
        let wait = |(&node, ago): (&NodeId, &Duration)| {
            let stored = stored.get(&node.0)?.map(|id| id.index);
            let has_joined = stored.is_some() || status.members.get(&node)?.voter;
            (*ago < lease && has_joined && stored < status.committed)
                .then_some(Wait::Member(node, stored))
        };
        status.contact.iter().filter_map(wait).collect()
    }
}
