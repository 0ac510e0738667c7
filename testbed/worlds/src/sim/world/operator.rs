//! The operator of one switch: asks for one migration after the other, and cancels some.

use super::{BEGINNING, Event, Workload, World};
use crate::seeded::Seeded;
use crate::sim::event_queue::Micros;
use crate::sim::log::Proposer;
use crate::sim::workload::Activity;
use migration::protocol::Probe;
use migration::{AbortReason, MigrationId, MoveRequest, NodeId, Protocol, Rule, State};
use seat::{Body, HandOver};
use state::{Op, Succession};

/// What is left to ask for, and how far the last request is.
#[derive(Debug)]
pub(super) struct Operator {
    left: u32,
    /// What is to be had next; another move may have to come first.
    wanted: Option<(Protocol, Rule, u64)>,
    /// The last request, if it has gone to the owner.
    succession: Option<Succession>,
    progress: Progress,
    rng: Seeded,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Progress {
    Thinking { until: Micros },
    Asked { at: Micros, last: Option<MigrationId> },
    Running { id: MigrationId, since: Micros, outage: Micros, cancel_at: Option<Micros> },
    Done,
}

/// Time that an exact migration takes at most when nothing fails.
const FAULTLESS_LIMIT: Micros = 1_500_000;
/// Time that a migration may take beyond its deadline and the log's outages: detection, and what the engine
/// and its heirs wait for.
const MARGIN: Micros = 14_000_000;
/// Time that the first guests take to write their configuration.
const GUESTS_START: Micros = 1_000_000;
/// Time that the cluster may take to be able to open a migration.
const TIMEOUT: Micros = 60_000_000;

impl Operator {
    /// Shares `migrations` out among switches.
    pub(super) fn share(migrations: u32, switches: usize, seed: &Seeded) -> Vec<Self> {
        let operator = |switch: usize| {
            let left = (migrations as usize + switch) / switches;
            let progress = Progress::Thinking { until: 0 };
            Self {
                left: left as u32,
                wanted: None,
                succession: None,
                progress,
                rng: seed.fork(200 + switch as u64),
            }
        };
        (0..switches).map(operator).collect()
    }

    pub(super) fn is_done(&self) -> bool {
        self.progress == Progress::Done
    }

    fn think(&mut self, now: Micros) -> Micros {
        let pause = if self.rng.one_in(3) {
            self.rng.between(0, 2_000)
        } else {
            self.rng.between(2_000, 60_000)
        };
        self.progress = Progress::Thinking { until: now + pause };
        pause
    }
}

impl World {
    /// The administrator of a switch looks how things stand.
    pub(super) fn operator(&mut self, switch: usize) {
        let now = self.now();
        match self.operators[switch].progress {
            Progress::Thinking { until } if now >= until => self.ask_for_migration(switch),
            Progress::Thinking { .. } | Progress::Done => {}
            Progress::Asked { at, last } => self.await_opening(switch, at, last),
            Progress::Running { id, since, outage, cancel_at } => {
                self.await_end(switch, id, (since, outage), cancel_at);
            }
        }
    }

    fn ask_for_migration(&mut self, switch: usize) {
        let now = self.now();
        if self.operators[switch].left == 0 {
            self.operators[switch].progress = Progress::Done;
            if self.operators.iter().all(Operator::is_done) {
                self.faults.disarm();
                self.done_at = Some(now);
                self.queue.after(0, Event::Settle);
            }
            return;
        }
        if self.is_unready(switch) {
            if now > self.progress_since + TIMEOUT + self.log.outage * 2 {
                self.violate(format!("no migration of switch {} can open", switch + 1));
                self.over = true;
            }
            return self.queue.after(20_000, Event::Operator(switch));
        }
        self.progress_since = now;
        let Some(request) = self.draw_request(switch) else {
            return self.queue.after(20_000, Event::Operator(switch));
        };
        let Some(asked) = self.pick_node() else {
            return self.queue.after(20_000, Event::Operator(switch));
        };
        let last = self.log.truth.migrations().last_key_value().map(|(&id, _)| id);
        self.operators[switch].progress = Progress::Asked { at: now, last };
        let finishes = self.scenario.overload && self.rng.one_in(6);
        // Drains and the balancer open their moves in the log.
        let succession = Succession::of(&self.node(asked).view, &request, asked)
            .filter(|_| !finishes && !request.nonce.is_multiple_of(4))
            .map(|it| Succession { at_ms: now / 1_000, origin: Some(<_>::default()), ..it });
        self.operators[switch].succession.clone_from(&succession);
        if let Some(succession) = succession {
            self.faults.arm(&self.scenario);
            let (to, dpid, migration) = (succession.source, request.dpid, succession.id());
            let body = Body::HandOn(Box::new(succession));
            self.send_to_peer(asked, to, HandOver { dpid, migration, from: asked, body });
        } else {
            let open = if finishes { Op::OpenFinishing } else { Op::Open };
            self.propose(asked, open(request), Proposer::Operator);
        }
        self.queue.after(7_000_000, Event::Operator(switch));
    }

    /// The node that was asked opens a move that the owner has declined.
    pub(super) fn open_declined(&mut self, asked: NodeId, answer: &HandOver) {
        let succession = self.operators[self.switch_of(answer.dpid)].succession.as_ref();
        if let Some(succession) = succession.filter(|it| it.id() == answer.migration) {
            self.propose(asked, Op::Open(succession.request.clone()), Proposer::Operator);
        }
    }

    /// Returns whether the switch has no owner that answers, or not all nodes at the very beginning.
    fn is_unready(&self, switch: usize) -> bool {
        let dpid = self.switches[switch].dpid();
        let Some(record) = self.log.truth.switches().get(&dpid) else { return true };
        let served = record.owner.is_some_and(|owner| self.log.truth.can_serve(owner, dpid));
        let first = self.log.truth.migrations().is_empty();
        // Guests that start together have no warm-up, and their readiness is not promised.
        let is_starting =
            self.scenario.workload == Workload::Guest && self.now() < BEGINNING + GUESTS_START;
        !served || is_starting || record.migration.is_some() || (first && self.unrest().is_some())
    }

    /// Returns what to ask for: what is wanted next, or the move that makes it possible.
    fn draw_request(&mut self, switch: usize) -> Option<MoveRequest> {
        let dpid = self.switches[switch].dpid();
        let only = self.scenario.protocol;
        let more = std::iter::repeat_n(Protocol::default(), 5)
            .chain([Protocol::ErcCheckpoint; 3])
            .filter(|_| !self.scenario.even_protocols);
        let known: Vec<_> = EXACT.into_iter().chain(more).collect();
        let operator = &mut self.operators[switch];
        let rng = &mut operator.rng;
        let (wanted, rule, many) = *operator.wanted.get_or_insert_with(|| {
            let protocol = only.or_else(|| rng.pick(&known)).unwrap_or_default();
            (protocol, rng.pick(&Rule::ALL).unwrap_or_default(), rng.between(1, 4))
        });
        let truth = &self.log.truth;
        let exchange = wanted.table().exchange;
        let prepared = |protocol: Protocol| truth.willing(dpid, protocol);
        let mut protocol = wanted;
        if prepared(wanted).is_empty() {
            protocol = if exchange.target_was_equal { Protocol::ErcM2eS2m } else { Protocol::Erc };
        }
        let mut candidates = prepared(protocol);
        if candidates.is_empty() {
            return None;
        }
        for place in (1..candidates.len()).rev() {
            candidates.swap(place, rng.number_below(place as u64 + 1) as usize);
        }
        let many = if protocol.table().probe == Probe::None { 1 } else { many };
        candidates.truncate(many as usize);
        let deadline_ms = rng.between(2_500, 5_000);
        let nonce = rng.bits();
        let reason = String::new();
        if protocol == wanted {
            operator.wanted = None;
        }
        Some(MoveRequest { dpid, candidates, protocol, rule, reason, deadline_ms, nonce })
    }

    fn await_opening(&mut self, switch: usize, at: Micros, last: Option<MigrationId>) {
        let now = self.now();
        let dpid = self.switches[switch].dpid();
        let event = |(&id, m): (&MigrationId, &migration::Migration)| {
            (m.dpid == dpid && Some(id) > last).then_some(id)
        };
        let Some(id) = self.log.truth.migrations().iter().find_map(event) else {
            if now >= at + 7_000_000 {
                let pause = self.operators[switch].think(now);
                self.queue.after(pause, Event::Operator(switch));
            }
            return;
        };
        if self.operators[switch].succession.is_none() {
            self.faults.arm(&self.scenario);
        }
        self.plan_rules();
        let operator = &mut self.operators[switch];
        let cancels = operator.rng.one_in(16);
        let cancel_at = cancels.then(|| now + operator.rng.between(0, 15_000));
        let outage = self.log.outage;
        operator.progress = Progress::Running { id, since: now, outage, cancel_at };
        self.queue.after(cancel_at.map_or(100_000, |at| at - now), Event::Operator(switch));
    }

    fn await_end(
        &mut self,
        switch: usize,
        id: MigrationId,
        (since, outage): (Micros, Micros),
        cancel_at: Option<Micros>,
    ) {
        let now = self.now();
        if self.log.is_final(id) {
            self.book_end(id, now - since);
            self.operators[switch].left -= 1;
            let pause = self.operators[switch].think(now);
            return self.queue.after(pause, Event::Operator(switch));
        }
        if cancel_at.is_some_and(|at| now >= at) {
            let progress = Progress::Running { id, since, outage, cancel_at: None };
            self.operators[switch].progress = progress;
            let reason = AbortReason::Cancelled("the administrator".to_owned());
            let node = NodeId(1 + self.rng.number_below(self.nodes.len() as u64));
            self.propose(node, Op::Abort { id, reason }, Proposer::Operator);
        }
        let deadline = self.log.truth.migrations().get(&id).map_or(0, |m| m.deadline_ms * 1_000);
        let limit = match self.is_faultless() {
            true => FAULTLESS_LIMIT,
            false => deadline + MARGIN + (self.log.outage - outage) * 2,
        };
        let moves_backlog = !self.log.truth.source_finishes(id);
        if now - since > limit + if moves_backlog { 0 } else { self.overload() } {
            self.violate(format!(
                "P5: migration {id} is not over after {} ms",
                (now - since) / 1_000
            ));
            self.over = true;
        }
        self.queue.after(100_000, Event::Operator(switch));
    }

    fn book_end(&mut self, id: MigrationId, took: Micros) {
        self.tally.migrations += 1;
        let Some(migration) = self.log.truth.migrations().get(&id).cloned() else { return };
        let protocol = self.tally.protocols.entry(migration.protocol.name()).or_default();
        match &migration.outcome() {
            State::Done => {
                protocol.done += 1;
                self.tally.longest_us = self.tally.longest_us.max(took);
                let moved = self.log.truth.moved_backlog(id);
                *self.tally.activities.entry(Activity::BacklogMoved).or_default() += moved;
                if self.log.truth.source_finishes(id) {
                    self.count(Activity::BacklogFinished);
                }
            }
            State::Aborted(reason) => {
                protocol.aborted += 1;
                let excused =
                    matches!(reason, AbortReason::Cancelled(_) | AbortReason::Refused(..));
                // The virtual switch sends all nodes one stream.
                let is_given_back =
                    |it: &Op| matches!(it, Op::GiveBack { id: given, .. } if *given == id);
                let excused = excused && !self.log.entries.iter().any(|it| is_given_back(&it.op));
                if self.is_faultless() && !excused {
                    self.violate(format!(
                        "P5: migration {id} was aborted, and nothing failed: {reason}"
                    ));
                }
            }
            State::Open | State::Committed => {}
        }
    }
}

/// Protocols that a run draws from, if none is named.
const EXACT: [Protocol; 10] = [
    Protocol::Erc,
    Protocol::ErcEarly,
    Protocol::ErcM2eS2m,
    Protocol::ErcE2sS2e,
    Protocol::ErcM2sE2m,
    Protocol::ErcM2eE2m,
    Protocol::Elasticon,
    // On the virtual switch a flow-removed is in order with all else.
    Protocol::ElasticonFlowRemoved,
    Protocol::Direct,
    Protocol::ErcPrecopy,
];
