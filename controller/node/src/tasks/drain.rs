//! Gives the switches of draining nodes away, by ordinary live migrations: what only the leader of the log does.
//!
//! All that lasts is in the log: which node is draining, and each migration. Whoever leads next goes on; it only
//! counts the drain's time anew, and forgets which candidates have declined.

use super::moves::{self, MOVE_WITHIN};
use crate::cluster::log::Log;
use crate::log_target;
use migration::ownership::{
    Drain, DrainId, GroupMove, Motive, Occasion, Op, Ownership, Protocol, State,
};
use migration::{MigrationId, NodeId};
use openflow::Dpid;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Longest time between two rounds while something is drained; a change of the log brings one at once.
const ROUND_EVERY: Duration = Duration::from_millis(100);
/// Least time for one move: what is begun shortly before the end of a drain may be brought to an end.
const MOVE_AT_LEAST: Duration = Duration::from_millis(500);
/// Time between two attempts at one switch, after every candidate has declined.
const RETRY_AFTER: Duration = Duration::from_millis(500);

/// What this leader remembers of one drain.
struct Effort {
    since: Instant,
    opened: Vec<MigrationId>,
    /// What is left of the last plan. It is made anew once it is used up or has gone wrong: each looks at all switches.
    planned: VecDeque<(Dpid, NodeId)>,
    /// Candidates that were tried in vain, and when the last one was.
    avoided: BTreeMap<(Dpid, NodeId), Instant>,
}

/// What is to be done for one drain now.
enum Errand {
    Open { drain: DrainId, actor: String, moves: Vec<GroupMove>, within: Duration },
    End { node: NodeId, drain: DrainId },
}

/// Carries out every drain whenever this node leads, for the life of the process.
pub(crate) async fn keep(log: Log) {
    let mut efforts = BTreeMap::<DrainId, Effort>::new();
    let (mut feed, mut leadership) = (log.feed.clone(), log.consensus.leader());
    while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
        if !log.lease.is_valid() {
            efforts.clear();
            sleep(ROUND_EVERY).await;
            continue;
        }
        feed.take();
        let errands = log.consensus.read(|state| round(state, &mut efforts));
        for errand in errands {
            carry_out(&log, &mut efforts, errand).await;
        }
        let news = async {
            tokio::select! {
                news = feed.next() => news.is_some(),
                changed = leadership.changed() => changed.is_ok(),
            }
        };
        // Either is reason enough for a round.
        let goes_on = if efforts.is_empty() {
            news.await
        } else {
            timeout(ROUND_EVERY, news).await.unwrap_or(true)
        };
        if !goes_on {
            return;
        }
        if !leadership.borrow().is_me {
            efforts.clear();
        }
    }
}

fn round(state: &Ownership, efforts: &mut BTreeMap<DrainId, Effort>) -> Vec<Errand> {
    let running = || {
        let nodes = state.nodes().iter();
        nodes.filter_map(|(&id, node)| Some((id, node.running_drain()?)))
    };
    let ids: BTreeSet<DrainId> = running().map(|(_, drain)| drain.id).collect();
    efforts.retain(|id, _| ids.contains(id));
    let mut errands = Vec::new();
    for (node, drain) in running() {
        let effort = efforts.entry(drain.id).or_insert_with(Effort::new);
        effort.learn(state);
        errands.extend(effort.next(state, node, drain));
    }
    errands
}

impl Effort {
    fn new() -> Self {
        Self {
            since: Instant::now(),
            opened: Vec::new(),
            planned: VecDeque::new(),
            avoided: BTreeMap::new(),
        }
    }

    /// Remembers who has not taken what it was offered.
    fn learn(&mut self, state: &Ownership) {
        self.opened.retain(|id| {
            let Some(migration) = state.migrations().get(id) else { return false };
            if matches!(migration.state, State::Aborted(_)) {
                self.avoided.insert((migration.dpid, migration.candidates[0]), Instant::now());
                self.planned.clear();
            }
            !migration.state.is_final()
        });
    }

    fn next(&mut self, state: &Ownership, node: NodeId, drain: &Drain) -> Option<Errand> {
        let under_way = state.moves_of(node);
        let end = Errand::End { node, drain: drain.id };
        let is_up = state.nodes().get(&node).is_some_and(|it| it.is_up());
        if !is_up || under_way == 0 && state.is_drained(node) {
            return Some(end);
        }
        let left =
            Duration::from_millis(drain.order.deadline_ms).saturating_sub(self.since.elapsed());
        if left.is_zero() {
            // What is under way has its own deadline.
            return (under_way == 0).then_some(end);
        }
        let places = (drain.order.parallel as usize).saturating_sub(under_way);
        let holds = |&(dpid, to): &(Dpid, NodeId)| {
            state.owner_of(dpid) == Some(node)
                && state.check_open(dpid, &[to], Protocol::Erc).is_ok()
        };
        if self.planned.is_empty() || !self.planned.iter().take(places).all(holds) {
            let plan = state.drain_plan(node, |dpid, to| self.avoided.contains_key(&(dpid, to)));
            if drain.occasion == Occasion::Leaving && under_way == 0 && plan.moves.is_empty() {
                return Some(end);
            }
            let ripe = |offer: &(Dpid, NodeId)| {
                self.avoided.get(offer).is_none_or(|declined| declined.elapsed() >= RETRY_AFTER)
            };
            self.planned = plan.moves.into_iter().filter(ripe).collect();
        }
        let next = self.planned.drain(..places.min(self.planned.len()));
        let moves: Vec<_> =
            next.map(|(dpid, to)| GroupMove { dpid, to, reason: reason(node, drain) }).collect();
        let (actor, within) = (drain.actor.clone(), left.clamp(MOVE_AT_LEAST, MOVE_WITHIN));
        (!moves.is_empty()).then_some(Errand::Open { drain: drain.id, actor, moves, within })
    }
}

fn reason(node: NodeId, drain: &Drain) -> String {
    match drain.order.reason.as_str() {
        "" => format!("{} {node}", Motive::Drain),
        reason => format!("{} {node}: {reason}", Motive::Drain),
    }
}

async fn carry_out(log: &Log, efforts: &mut BTreeMap<DrainId, Effort>, errand: Errand) {
    match errand {
        Errand::Open { drain, actor, moves, within } => {
            let opened = moves::open(log, &actor, moves, within).await;
            if let Some(effort) = efforts.get_mut(&drain) {
                effort.opened.extend(opened);
            }
        }
        Errand::End { node: drained, drain } => {
            let result = log.decide(Op::EndDrain { node: drained, id: drain }).await;
            tracing::info!(target: log_target::DRAIN, node = %drained, %drain, ?result, "a drain is over");
        }
    }
}
