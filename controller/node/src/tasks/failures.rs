//! The leader's failure detector: declares nodes dead, assigns orphaned switches, and aborts overdue migrations.
//!
//! An old owner must stop writing before a new one starts. On the monotonic clock, a lease ends at most `lease` after its last
//! grant, and a node is declared dead no earlier than `detect` after that grant. A new leader learns the minimum age of earlier
//! grants from a majority ([`consensus::Status::silence`]), so it need not count from its election, but live nodes get time to
//! contact it. For the same reason, a decision is void once its leader is deposed, and a node about to be declared dead gets no
//! lease.
//!
//! Nodes that fail together are declared dead together, so that switches are not assigned to a suspect node. A leader that has just
//! been wrong may lose packets on its own link. So it delays a verdict that would leave it alone with the copies of a switch.

use crate::clock::Clock;
use crate::cluster::log::Log;
use crate::config::Timing;
use crate::log_target;
use crate::metrics::Metrics;
use crate::registry::Registry;
use consensus::{StateChange, Status};
use migration::ownership::{AbortReason, LeaseTiming, Level, NodeId, Op, Ownership, State};
use migration::{MigrationId, Token};
use openflow::Dpid;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// Time between rounds.
const ROUND_INTERVAL: Duration = Duration::from_millis(50);
/// Longest time between rounds while idle and in contact with every node.
const IDLE_INTERVAL: Duration = Duration::from_millis(160);
/// A round this late means that the process stalled, and may have missed messages.
const STALL_THRESHOLD: Duration = Duration::from_millis(50);
/// How long pauses are remembered: longer than any relevant silence.
const PAUSE_HISTORY: Duration = Duration::from_secs(20);
/// Time after a wrong verdict in which its node stands by again, and the timing follows the link.
const DOUBT_FOR: Duration = Duration::from_secs(2);
/// Decisions that one round carries out.
const MAX_DECISIONS: usize = 16;
/// Switches that one decision assigns. Their owners then fill their tables, all at once.
const MAX_ASSIGNED: usize = 64;
/// How long after startup previous owners are waited for: Open vSwitch reconnects at least every 8 s.
const COLD_START: Duration = Duration::from_secs(10);
/// How long one switch waits in that time, once it has reached another node. Its owner may be cut off from it.
const COLD_GRACE: Duration = Duration::from_secs(3);

/// The failure detector's state on this leader.
#[derive(Default)]
struct Detector {
    /// Start of this leader's unbroken lease. Earlier silence does not count.
    since: Option<Instant>,
    last_round: Option<Instant>,
    /// The time until the next round, if that is longer than usual.
    rest: Option<Duration>,
    /// Stalls of this process: the end and the length of each.
    pauses: VecDeque<(Instant, Duration)>,
    /// When a node that is not declared dead yet was first found dead.
    found_dead_at: Option<Instant>,
    orphans: BTreeMap<(Dpid, Token), Instant>,
    /// The deadline of each open migration.
    deadlines: BTreeMap<MigrationId, Instant>,
}

/// The nodes that this process has last declared dead, and when.
struct Verdict(Vec<NodeId>, Instant);

impl Verdict {
    /// Returns whether it is recent, and one of its nodes has made contact since.
    fn is_refuted(&self, contact: &BTreeMap<NodeId, Duration>, now: Instant) -> bool {
        let age = now - self.1;
        age < DOUBT_FOR && self.0.iter().any(|id| contact.get(id).is_some_and(|ago| *ago < age))
    }
}

/// The failure detector's dependencies.
pub(crate) struct Leader {
    pub(crate) log: Log,
    pub(crate) timing: Timing,
    pub(crate) metrics: Metrics,
    pub(crate) clock: Clock,
    pub(crate) registry: Arc<Registry>,
}

/// Runs the failure detector whenever this node leads.
pub(crate) async fn run(leader: Leader) {
    let log = &leader.log;
    let mut leadership = log.consensus.leader();
    let (mut detector, mut feed) = (Detector::default(), log.feed.clone());
    let mut verdict = Verdict(Vec::new(), Instant::now());
    // Whether leases are denied for a verdict that may still commit.
    let mut is_undecided = false;
    while leadership.wait_for(|leader| leader.is_me).await.is_ok() {
        match detector.rest {
            Some(rest) => log.consensus.rest(rest).await,
            None => {
                sleep_until(detector.last_round.unwrap_or_else(Instant::now) + ROUND_INTERVAL).await
            }
        }
        let status = log.consensus.status();
        if !status.leader.is_me || !log.lease.is_valid() {
            (detector, feed) = (Detector::default(), log.feed.clone());
            continue;
        }
        if is_undecided {
            // Once a later entry has committed, the verdict is applied, or never will be.
            if log.decide(Op::Note(Vec::new())).await.is_ok() {
                mark!(verdict_has_unknown_outcome);
                is_undecided = false;
                log.consensus.resume_leases();
            }
            (detector, feed) = (Detector::default(), log.feed.clone());
            continue;
        }
        let dead = log.consensus.read(|state| detector.dead(&leader, state, &status));
        let must_wait = || {
            verdict.is_refuted(&status.contact, Instant::now())
                && !log.consensus.read(|state| keeps_copies(state, &dead, log.id))
        };
        if !dead.is_empty() && !must_wait() {
            let declared = declare_dead(&leader, dead, &status).await;
            is_undecided = declared.is_none();
            verdict = Verdict(declared.unwrap_or_default(), Instant::now());
        }
        let change = feed.take();
        if change.is_none() && !detector.is_waiting() {
            // After this sleep, no node can have been silent for a whole lease.
            let half = log.consensus.timing().lease / 2;
            detector.rest =
                status.contact.values().all(|ago| *ago < half).then_some(half.min(IDLE_INTERVAL));
            continue;
        }
        let ops = log.consensus.read(|state| {
            detector.track_deadlines(state, change);
            detector.round(&leader, state)
        });
        // The rest waits for the next round, since a node may have died meanwhile.
        for op in ops.into_iter().take(MAX_DECISIONS) {
            decide(log, op).await;
        }
    }
}

/// Returns whether each switch that the `dead` follow keeps an owner or a standby other than the leader.
fn keeps_copies(state: &Ownership, dead: &[(NodeId, u64)], leader: NodeId) -> bool {
    let is_dead = |node| dead.iter().any(|(id, _)| *id == node);
    state.switches().iter().all(|(&dpid, switch)| {
        let holders = || state.standbys_of(dpid).iter().copied().chain(switch.owner);
        !holders().any(is_dead) || holders().any(|it| it != leader && !is_dead(it))
    })
}

/// Declares these incarnations dead, except those that have just made contact; returns the nodes that are dead now.
///
/// If the outcome is unknown, it returns `None`, and their leases stay denied.
async fn declare_dead(
    leader: &Leader,
    dead: Vec<(NodeId, u64)>,
    status: &Status,
) -> Option<Vec<NodeId>> {
    let (log, started) = (&leader.log, Instant::now());
    let silent = log.consensus.deny_leases(&dead.iter().map(|(id, _)| *id).collect::<Vec<_>>());
    let nodes: Vec<_> = dead.into_iter().filter(|(id, _)| silent.contains(id)).collect();
    if !nodes.is_empty() {
        decide(log, log.consensus.read(|state| nodes_down(leader, state, nodes))).await?;
    }
    log.consensus.resume_leases();
    for id in &silent {
        let silence = status.silence.get(id).copied().unwrap_or_default() + started.elapsed();
        leader.metrics.detected(silence.as_secs_f64());
    }
    Some(silent)
}

fn nodes_down(leader: &Leader, state: &Ownership, nodes: Vec<(NodeId, u64)>) -> Op {
    let stalling = leader.registry.busy.stalling(state);
    if stalling.is_empty() || state.level() < Level::THIRD {
        Op::NodesDown { nodes }
    } else {
        Op::NodesDownAvoiding { nodes, stalling }
    }
}

/// Proposes `op` as the leader; returns `None` if the outcome is unknown.
async fn decide(log: &Log, op: Op) -> Option<()> {
    tracing::info!(target: log_target::FAILURES, ?op, "the leader decides");
    match log.decide(op).await {
        Ok(reply) => {
            if let Err(refusal) = reply.result {
                tracing::debug!(target: log_target::FAILURES, %refusal, "the decision is stale");
            }
            Some(())
        }
        Err(error) => {
            tracing::warn!(target: log_target::FAILURES, %error, "the leader could not decide");
            (!error.outcome_unknown()).then_some(())
        }
    }
}

impl Detector {
    fn note_pause(&mut self, now: Instant) {
        let since = self.last_round.replace(now).map_or(Duration::ZERO, |at| now - at);
        if since > self.rest.take().unwrap_or(ROUND_INTERVAL) + STALL_THRESHOLD {
            self.pauses.push_back((now, since - ROUND_INTERVAL));
        }
        while self.pauses.front().is_some_and(|(end, _)| now - *end > PAUSE_HISTORY) {
            self.pauses.pop_front();
        }
    }

    /// Returns the nodes to be declared dead now.
    fn dead(&mut self, leader: &Leader, state: &Ownership, status: &Status) -> Vec<(NodeId, u64)> {
        let now = Instant::now();
        self.note_pause(now);
        let watched_for = now - *self.since.get_or_insert(now);
        let consensus = &leader.log.consensus;
        let (timing, delays) = (consensus.timing(), consensus.worst_delays());
        let (lease, mut detect) = (timing.lease, timing.detection());
        if !consensus.fixed().leases {
            // The entry that lengthens the timing may still be on its way.
            detect = detect.max(LeaseTiming::lease_needed(delays.round_trip));
        }
        let (commit, pauses) = (delays.commit(), &self.pauses);
        let detector = Silence { status, watched_for, lease, detect, commit, now, pauses };
        let up = || state.nodes().iter().filter(|(id, it)| it.is_up() && **id != leader.log.id);
        let dead: Vec<_> = up().filter(|(id, _)| detector.is_dead(**id)).collect();
        if dead.is_empty() {
            self.found_dead_at = None;
            return vec![];
        }
        let waited = now - *self.found_dead_at.get_or_insert(now);
        let any_suspect = up().any(|(id, _)| !detector.is_dead(*id) && detector.is_suspect(*id));
        if any_suspect && waited < lease / 2 {
            return vec![];
        }
        dead.into_iter().map(|(&id, record)| (id, record.boot)).collect()
    }

    /// Returns whether any timer is pending.
    fn is_waiting(&self) -> bool {
        !self.orphans.is_empty() || !self.deadlines.is_empty()
    }

    fn round(&mut self, leader: &Leader, state: &Ownership) -> Vec<Op> {
        let now = Instant::now();
        let mut due = Vec::new();
        let orphans: BTreeSet<(Dpid, Token)> = state.orphans().collect();
        self.orphans.retain(|orphan, _| orphans.contains(orphan));
        for orphan in orphans {
            let since = *self.orphans.entry(orphan).or_insert(now);
            if now - since >= orphan_timeout(leader, state, orphan.0) {
                due.push(orphan);
            }
        }
        let mut ops = if due.len() > 1 && state.level() >= Level::FOURTH {
            due.truncate(MAX_ASSIGNED);
            vec![Op::AssignAll(due)]
        } else {
            due.into_iter().map(|(dpid, token)| Op::Assign { dpid, token }).collect()
        };
        let late = self.deadlines.iter().filter(|(_, deadline)| now >= **deadline);
        ops.extend(late.map(|(&id, _)| Op::Abort { id, reason: AbortReason::Deadline }));
        ops
    }

    /// Notes the deadlines of migrations that have opened, and forgets those of the others.
    fn track_deadlines(&mut self, state: &Ownership, change: Option<StateChange>) {
        let migrations = state.migrations();
        let changed: Vec<MigrationId> = match change {
            Some(StateChange::Applied(changes)) => changes.migrations.into_iter().collect(),
            Some(StateChange::Anything) => {
                migrations.keys().chain(self.deadlines.keys()).copied().collect()
            }
            None => return,
        };
        for id in changed {
            match migrations.get(&id) {
                Some(migration) if migration.state == State::Open => {
                    let given = match state.source_finishes(id) {
                        true => FINISH_WITHIN,
                        false => Duration::from_millis(migration.deadline_ms),
                    };
                    self.deadlines.entry(id).or_insert_with(|| Instant::now() + given);
                }
                _ => {
                    self.deadlines.remove(&id);
                }
            }
        }
    }
}

/// The deadline of a migration whose source answers its backlog first. The source itself gives up when it makes no progress.
const FINISH_WITHIN: Duration = Duration::from_secs(3_600);

/// Returns how long a switch may go without an owner that serves it.
fn orphan_timeout(leader: &Leader, state: &Ownership, dpid: Dpid) -> Duration {
    // The log learns of a session only with a commit.
    let (timing, commit) = (&leader.timing, leader.log.consensus.worst_delays().commit());
    let owner = state.switches().get(&dpid).and_then(|switch| switch.owner);
    mark!(
        cold_start_with_applications,
        leader.clock.elapsed() < COLD_START
            && leader.registry.apps.is_on()
            && owner
                .is_some_and(|owner| state.nodes().get(&owner).is_some_and(|node| node.is_up()))
    );
    match owner.and_then(|owner| state.nodes().get(&owner)) {
        // Time for the other nodes to connect, so that the switches are spread evenly.
        None => timing.settle + 2 * commit,
        Some(owner) if !owner.is_up() => Duration::ZERO,
        // After a cold start the old owner is likely to return, but its switches reconnect slowly. With applications
        // it has lost their state, and so leaves the switch to the node that has connected first.
        Some(_) if leader.clock.elapsed() < COLD_START && !leader.registry.apps.is_on() => {
            COLD_GRACE.max(timing.grace + commit)
        }
        Some(_) => timing.grace + commit,
    }
}

/// The leader's view of how long nodes have been silent.
struct Silence<'a> {
    status: &'a Status,
    /// For how long it has watched without a break.
    watched_for: Duration,
    lease: Duration,
    detect: Duration,
    /// How long a commit takes at the slowest node.
    commit: Duration,
    now: Instant,
    pauses: &'a VecDeque<(Instant, Duration)>,
}

impl Silence<'_> {
    /// Returns whether the node's lease has certainly expired, and the leader is not the cause. A node that has contacted this
    /// leader must be silent for `detect` while it watches; any other gets time for a first contact.
    fn is_dead(&self, id: NodeId) -> bool {
        let Status { silence, contact, leader_for, .. } = self.status;
        let led_for = leader_for.unwrap_or_default();
        let silent_for = silence.get(&id).copied().unwrap_or(led_for);
        let unheard_for = contact.get(&id).copied().unwrap_or(led_for);
        let unheard_for = (unheard_for - self.own_stalls(unheard_for)).min(self.watched_for);
        let was_heard = contact.get(&id).is_some_and(|&it| it < led_for);
        let least = if was_heard { self.detect } else { self.first_contact_timeout() };
        silent_for >= self.detect && unheard_for >= least
    }

    /// Returns how much of a silence is due to this process's own stalls.
    fn own_stalls(&self, silence: Duration) -> Duration {
        let within = |(end, _): &&(Instant, Duration)| self.now - *end < silence;
        let own_stalls: Duration = self.pauses.iter().filter(within).map(|(_, pause)| *pause).sum();
        own_stalls.min(silence)
    }

    /// Returns whether the node has missed renewals, and may be about to be found dead.
    fn is_suspect(&self, id: NodeId) -> bool {
        // Leases are renewed four times as often as they run out.
        self.status.contact.get(&id).is_none_or(|&it| it > self.lease / 2)
    }

    /// An election is followed by a heartbeat at once, and that by a renewal once the follower has stored its vote.
    fn first_contact_timeout(&self) -> Duration {
        (self.lease * 5 / 8).max(self.commit * 3 / 2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use consensus::Leader;

    const ID: NodeId = NodeId(2);

    fn ms(n: u64) -> Duration {
        Duration::from_millis(n)
    }

    /// Times in milliseconds: how long the leader leads, and has watched, and for how long node 2 was silent.
    fn is_dead(led: u64, watched: u64, contact: u64, silence: u64) -> bool {
        is_dead_after([], led, watched, contact, silence)
    }

    /// The same after pauses of the leader's, each with how long ago it ended.
    fn is_dead_after<const N: usize>(
        pauses: [(u64, u64); N],
        led: u64,
        watched: u64,
        contact: u64,
        silence: u64,
    ) -> bool {
        let now = Instant::now() + ms(60_000);
        let pauses = pauses.into_iter().map(|(ago, pause)| (now - ms(ago), ms(pause))).collect();
        let status = Status {
            node: NodeId(1),
            leader: Leader::default(),
            leader_for: Some(ms(led)),
            last_log: None,
            committed: None,
            applied: None,
            snapshot: None,
            members: BTreeMap::new(),
            contact: [(ID, ms(contact))].into(),
            silence: [(ID, ms(silence))].into(),
            unreachable: BTreeMap::new(),
            unled_for: Duration::ZERO,
            moved_to: None,
            waits_for: None,
        };
        let (watched_for, lease, detect) = (ms(watched), ms(320), ms(400));
        let status = &status;
        let commit = ms(2);
        Silence { status, watched_for, lease, detect, commit, now, pauses: &pauses }.is_dead(ID)
    }

    #[test]
    fn a_node_is_dead_after_an_observed_silence() {
        assert!(is_dead(10_000, 9_000, 400, 400));
        assert!(!is_dead(10_000, 9_000, 399, 399));
        assert!(!is_dead(10_000, 300, 2_000, 2_000), "the leader itself had no lease meanwhile");
    }

    #[test]
    fn leader_stalls_do_not_count_as_silence() {
        assert!(!is_dead_after([(10, 200)], 10_000, 9_000, 500, 500));
        assert!(is_dead_after([(10, 200)], 10_000, 9_000, 600, 600));
        assert!(
            is_dead_after([(700, 200)], 10_000, 9_000, 450, 450),
            "that was before the silence"
        );
        assert!(!is_dead_after([(5, 1_000)], 10_000, 9_000, 900, 900));
    }

    #[test]
    fn a_new_leader_waits_briefly_for_first_contact() {
        assert!(!is_dead(150, 150, 150, 700));
        assert!(is_dead(200, 200, 200, 700));
        assert!(!is_dead(200, 200, 200, 399), "a predecessor may have granted it a lease");
        assert!(!is_dead(200, 100, 200, 700), "the leader had no lease until a moment ago");
    }

    #[test]
    fn a_leader_waits_for_a_while_only_if_a_dead_node_has_made_contact() {
        let (node, at, ms) = (NodeId(2), Instant::now(), Duration::from_millis);
        let waits = |(age, unheard_for)| {
            let contact = [(node, ms(unheard_for)), (NodeId(3), ms(0))].into();
            Verdict(vec![node], at).is_refuted(&contact, at + ms(age))
        };
        assert_eq!([(400, 10), (400, 800), (2_000, 10)].map(waits), [true, false, false]);
    }
}
