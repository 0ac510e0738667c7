//! What begins moves: turns, a function's answers, and the balancer.

use super::moves::Order;
use super::queues::{State, Switch};
use super::{Event, MS, Simulation, ns};
use crate::experiment::Policy;
use crate::experiment::function::{self, Answer};
use balance::{
    Balancer, Decision, Demand, Input, Move, NodeId, NodeState, Relief, Reports, Settings,
};
use migration::ownership::Motive;
use openflow::Dpid;
use std::collections::BTreeMap;

/// How often nodes tell each other their load.
const REPORT_EVERY: u64 = 500 * MS;

impl Simulation<'_> {
    pub(in crate::experiment) fn obey(&mut self, Answer { moves, nodes }: Answer) {
        let order = |(switch, candidates): (usize, Vec<u64>)| Order {
            switch,
            candidates: candidates.into_iter().map(|it| (it, 1.0)).collect(),
            protocol: self.case.protocol,
            reason: function::REASON.to_owned(),
        };
        self.begin(moves.into_iter().map(order).collect(), function::PARALLEL);
        self.need.wanted = nodes.or(self.need.wanted);
    }

    pub(super) fn take_turn(&mut self) {
        let Policy::RoundRobin(protocol, count) = self.case.policy else { return };
        if !self.moves.is_idle() {
            return self.plan(MS, Event::Turn);
        }
        let Some(turn) = self.turns.next() else { return };
        let mut candidates = turn
            .among(&Vec::from_iter(self.up().filter(|it| *it != self.switches[turn.switch].owner)));
        candidates.truncate(count);
        self.begin(
            vec![Order {
                switch: turn.switch,
                candidates,
                protocol,
                reason: "experiment".to_owned(),
            }],
            1,
        );
        self.plan(ns(self.setting.move_every), Event::Turn);
    }

    pub(super) fn report_loads(&mut self) {
        if !self.now.is_multiple_of(REPORT_EVERY) {
            return;
        }
        let (mut nodes, mut needed) = (vec![(0.0, 0); self.nodes.len()], 0.0);
        for switch in &self.switches {
            let (demand, (share, wait_ms)) =
                (self.demand(switch), &mut nodes[switch.owner as usize - 1]);
            (*share, *wait_ms) = (*share + demand.share(), demand.wait_ms.max(*wait_ms));
            needed += demand.nodes_needed();
        }
        let due = (1..).zip(nodes).filter(|(_, (share, wait_ms))| Relief::is_due(*share, *wait_ms));
        (self.overloaded, self.need.measured) =
            (due.map(|(id, _)| NodeId(id)).collect(), needed.ceil() as u64);
    }

    pub(super) fn balance(&mut self) {
        if self.case.policy != Policy::BuiltIn || !self.has_leader() {
            return;
        }
        let (now_ms, is_idle) = (self.now / MS, self.moves.is_idle());
        if self.balancer.interrupts(&self.overloaded, !is_idle) {
            self.moves.waiting.clear();
        }
        if !self.balancer.is_due(now_ms, self.overloaded.clone(), || is_idle) {
            return;
        }
        if let Some(meter) = self.balancer.meter() {
            (1..).zip(&self.switches).for_each(|(dpid, it)| {
                meter.count(Dpid(dpid), NodeId(it.owner), it.arrived, now_ms)
            });
        }
        if is_idle {
            let reports = Reports { demands: self.demands(), ..Reports::default() };
            let Decision { moves, parallel, .. } =
                self.balancer.decide(now_ms, self.input(), &reports);
            let order = |Move { dpid, to, reason, .. }| Order {
                switch: dpid.0 as usize - 1,
                candidates: vec![(to.0, 1.0)],
                protocol: self.case.protocol,
                reason: format!("{} {reason}", Motive::Balance),
            };
            self.begin(moves.into_iter().map(order).collect(), parallel as usize);
        }
    }

    pub(super) fn demands(&self) -> BTreeMap<Dpid, Demand> {
        (1..).map(Dpid).zip(self.switches.iter().map(|it| self.demand(it))).collect()
    }

    pub(super) fn input(&self) -> Input {
        let serving = || self.setting.nodes().filter(|id| self.node(*id).serves()).map(NodeId);
        let node = |id: NodeId| {
            let state = if self.node(id.0).state == State::Up {
                NodeState::Up
            } else {
                NodeState::Draining
            };
            (id, balance::Node { state, ..balance::Node::default() })
        };
        let switch = |it: &Switch| balance::Switch {
            owner: self.node(it.owner).serves().then_some(NodeId(it.owner)),
            connected: serving().collect(),
            moved: it.moved,
            round_trips_ms: serving().map(|id| (id, (2 * it.hop(id.0) / MS) as u32)).collect(),
            ..balance::Switch::default()
        };
        Input {
            now_ms: self.now / MS,
            nodes: serving().map(node).collect(),
            switches: (1..).map(Dpid).zip(self.switches.iter().map(switch)).collect(),
            settings: Settings {
                cooldown_ms: self.setting.cooldown_ms(),
                idle_load: Balancer::IDLE_LOAD,
                ..Settings::default()
            },
            ..Input::default()
        }
    }
}
