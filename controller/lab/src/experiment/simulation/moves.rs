//! Migrations. The engines of their protocol run over the present delays, and so give the times of the cut and of the release.

use super::queues::State;
use super::{Event, MS, Simulation, ns};
use crate::virtual_time::{self, Medium};
use balance::{Moved, NodeId};
use baton_proto::admin::{Candidate, Migration, Phases};
use migration::ownership::{Motive, Protocol};
use migration::report::{Message, What};
use openflow::Dpid;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

#[derive(Default)]
pub(super) struct Moves {
    pub(super) waiting: VecDeque<Order>,
    /// How many may run at once.
    parallel: usize,
    /// By their ids.
    running: BTreeMap<u64, (Order, Stage, Migration)>,
    last_id: u64,
}

#[derive(Clone)]
pub(super) struct Order {
    pub(super) switch: usize,
    /// The candidates, each with the factor of its delays.
    pub(super) candidates: Vec<(u64, f64)>,
    pub(super) protocol: Protocol,
    pub(super) reason: String,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Stage {
    Open,
    Cut,
    Released,
    Over,
}

/// The delays that one migration meets.
struct Hops<'a> {
    simulation: &'a Simulation<'a>,
    order: &'a Order,
    /// What the switch's first message to the source waits for: the source finishes what it has begun.
    begun: u64,
}

/// The work that a source has begun for a switch with a backlog.
const BEGUN: u64 = 10 * MS;

impl Moves {
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.running.is_empty()
    }

    /// Returns whether a switch is on its way to its winner.
    pub(super) fn has(&self, switch: usize) -> bool {
        self.running
            .values()
            .any(|(order, stage, _)| order.switch == switch && *stage < Stage::Released)
    }
}

impl Simulation<'_> {
    pub(super) fn begin(&mut self, orders: Vec<Order>, parallel: usize) {
        self.moves.waiting.extend(orders);
        self.moves.parallel = parallel;
        while self.moves.running.len() < parallel
            && !self.is_over()
            && let Some(mut order) = self.moves.waiting.pop_front()
        {
            let (switch, source) = (order.switch, self.switches[order.switch].owner);
            order.candidates.retain(|(it, _)| *it != source && self.node(*it).state == State::Up);
            if !self.has_leader() || !self.node(source).serves() || order.candidates.is_empty() {
                self.observed
                    .refusals
                    .push(format!("a node that the move of s{} needs is down", switch + 1));
            } else if self.open(order).is_none() {
                self.observed.refusals.push(format!(
                    "the protocol cannot move s{} with these candidates",
                    switch + 1
                ));
            }
        }
    }

    fn open(&mut self, order: Order) -> Option<()> {
        let source = NodeId(self.switches[order.switch].owner);
        let candidates = Vec::from_iter(order.candidates.iter().map(|(it, _)| NodeId(*it)));
        if candidates.len() > 1 && order.protocol.table().probe == migration::protocol::Probe::None
        {
            return None;
        }
        let (report, winner) =
            virtual_time::run(order.protocol, source, &candidates, &mut self.hops(&order))?;
        let opened = self.commit_time(source.0);
        let migration::report::Phases {
            open_us,
            prepare_us,
            transit_us,
            invite_us,
            drain_us,
            take_over_us,
            commit_us,
            window_us,
            total_us,
        } = report.phases(source, winner).opened_after(opened / 1_000);
        let released_us = report.at(winner, What::Released)?;
        let cut_us = report
            .at(source, What::Got(Message::MarkerIn))
            .unwrap_or(released_us - window_us)
            .min(released_us);
        self.moves.last_id += 1;
        let (id, over_us) = (self.moves.last_id, (total_us - open_us).max(released_us));
        self.plan(opened + 1_000 * cut_us, Event::Reached(id, Stage::Cut));
        self.plan(opened + 1_000 * released_us, Event::Reached(id, Stage::Released));
        self.plan(
            opened + 1_000 * over_us + self.commit_time(winner.0),
            Event::Reached(id, Stage::Over),
        );
        let migration = Migration {
            id,
            dpid: Dpid(order.switch as u64 + 1).to_string(),
            protocol: order.protocol.to_string(),
            source: source.0,
            winner: Some(winner.0),
            candidates: candidates
                .iter()
                .map(|it| Candidate { node: it.0, probe_us: None })
                .collect(),
            state: "done".to_owned(),
            reason: order.reason.clone(),
            started_at_ms: self.now / MS,
            phases: Some(Phases {
                open_us,
                prepare_us,
                transit_us,
                invite_us,
                drain_us,
                take_over_us,
                commit_us,
                window_us,
                total_us,
            }),
            messages: report
                .messages()
                .into_iter()
                .map(|(it, count)| (it.name().to_owned(), count))
                .collect(),
            ..Migration::default()
        };
        self.moves.running.insert(id, (order, Stage::Open, migration));
        Some(())
    }

    fn hops<'a>(&'a self, order: &'a Order) -> Hops<'a> {
        let switch = &self.switches[order.switch];
        let node = self.node(switch.owner);
        let begun = switch.queue.len().min((BEGUN / node.service.max(1)).max(2) as usize);
        let turns: usize =
            node.turns.iter().map(|it| self.switches[*it].queue.len().min(begun)).sum();
        Hops { simulation: self, order, begun: turns as u64 * node.service }
    }

    /// Returns the longest wait of a packet-in at a node.
    fn waiting_at(&self, node: u64) -> u64 {
        self.node(node)
            .turns
            .iter()
            .map(|it| self.switches[*it].waited(self.now))
            .max()
            .unwrap_or_default()
    }

    /// Takes a migration a step further. It is aborted if a party has failed before the cut, or the winner before the release.
    pub(super) fn reach(&mut self, id: u64, stage: Stage) {
        let Some((order, _, mut migration)) = self.moves.running.remove(&id) else { return };
        let (switch, source, winner) =
            (order.switch, migration.source, migration.winner.unwrap_or_default());
        let waiting = self.switches[switch].queue.len() as u64;
        match (stage, self.node(source).serves(), self.node(winner).serves()) {
            (Stage::Cut, true, true) => {
                migration.backlog_moved = waiting;
                self.hold(switch, winner);
            }
            (Stage::Released, _, true) => {
                migration.buffered = waiting.saturating_sub(migration.backlog_moved);
                let from = order
                    .reason
                    .starts_with(&Motive::Balance.to_string())
                    .then_some(NodeId(source));
                self.switches[switch].moved =
                    Some(Moved { at_ms: self.now / MS, by_operator: false, from });
                self.give(switch, winner);
            }
            (Stage::Over, ..) => return self.end(migration),
            _ => {
                self.give(switch, source);
                let aborted_because = Some("a party has failed".to_owned());
                return self.end(Migration {
                    state: "aborted".to_owned(),
                    winner: None,
                    aborted_because,
                    ..migration
                });
            }
        }
        self.moves.running.insert(id, (order, stage, migration));
    }

    fn end(&mut self, migration: Migration) {
        self.observed.migrations.push(migration);
        self.plan(0, Event::Nodes);
        self.begin(Vec::new(), self.moves.parallel);
    }

    pub(super) fn commit_time(&self, by: u64) -> u64 {
        ns(self.setting.network.commit_time(by, self.leader()) + self.setting.overheads.commit.0)
    }
}

impl Medium for Hops<'_> {
    fn arrival_us(
        &mut self,
        from: virtual_time::Place,
        to: virtual_time::Place,
        now_us: u64,
    ) -> u64 {
        let (setting, switch) = (self.simulation.setting, self.order.switch);
        let mut delay = setting.network.delay(from.at(switch), to.at(switch));
        if let virtual_time::Place::Node(node) = to {
            let factor =
                self.order.candidates.iter().find(|(it, _)| *it == node.0).map_or(1.0, |it| it.1);
            delay = delay.mul_f64(factor);
            if from == virtual_time::Place::Switch
                && node.0 == self.simulation.switches[switch].owner
            {
                delay += Duration::from_nanos(std::mem::take(&mut self.begun));
            }
        }
        now_us + (delay + setting.overheads.message.0).as_micros() as u64
    }

    fn commit_us(&self, by: NodeId) -> u64 {
        self.simulation.commit_time(by.0) / 1_000
    }

    fn is_standby(&self, node: NodeId) -> bool {
        self.simulation.switches[self.order.switch].standbys.contains(&node.0)
    }

    fn hesitation_us(&self, node: NodeId) -> u64 {
        let waits = self.order.candidates.iter().map(|(id, _)| self.simulation.waiting_at(*id));
        let excess = self.simulation.waiting_at(node.0) - waits.min().unwrap_or_default();
        migration::seat::hesitation(Duration::from_nanos(excess)).as_micros() as u64
    }
}
