//! Nodes that fail, start and stop, and where their switches go.

use super::moves::Order;
use super::queues::{Node, State};
use super::{Event, MS, Simulation};
use crate::experiment::faults::{Change, Kind};
use crate::experiment::function::PARALLEL;
use balance::{Balancer, Moved, NodeId};
use migration::delivery::Delivery;
use migration::ownership::{Motive, Protocol};
use openflow::Dpid;

/// The time until the others act on the failure of a follower and of the leader, with default settings. A killed node refuses
/// connections, and any other is only silent.
const KILL_NOTICED: [u64; 2] = [20 * MS, 35 * MS];
const SILENCE_NOTICED: [u64; 2] = [400 * MS, 700 * MS];
/// The time until a node that starts has its sessions.
const START: u64 = 1_000 * MS;

impl Simulation<'_> {
    pub(super) fn leader(&self) -> u64 {
        self.observed.leader_at(self.time())
    }

    pub(super) fn has_leader(&self) -> bool {
        self.has_majority && self.node(self.leader()).serves()
    }

    pub(super) fn change_nodes(&mut self) {
        while !self.is_over() {
            let is_calm = self.has_majority
                && self.moves.is_idle()
                && self.nodes.iter().all(|it| it.state != State::Draining);
            let Some((node, change)) =
                self.schedule.next(self.time(), self.leader(), is_calm.then_some(self.need))
            else {
                break;
            };
            self.apply(node, change);
        }
        for node in self
            .nodes
            .iter_mut()
            .filter(|it| matches!(it.state, State::Starting(at) if at <= self.now))
        {
            (node.state, node.has_sessions) = (State::Up, true);
        }
        self.count_votes();
        for id in self.setting.nodes() {
            match self.node(id).state {
                _ if !self.has_majority => {}
                State::Failed(at) if at > self.now => {}
                State::Failed(_) | State::Starting(_) => self.replace(id),
                State::Draining if self.moves.is_idle() => self.drain(id),
                State::Up | State::Draining | State::Stopped => {}
            }
            self.serve(id);
        }
    }

    /// Votes go to the living nodes, but only while those have a majority and know of every failure.
    fn count_votes(&mut self) {
        let voting = || self.nodes.iter().filter(|it| it.votes);
        self.has_majority = 2 * voting().filter(|it| it.serves()).count() > voting().count();
        let (up, is_unnoticed) = (
            Vec::from_iter(self.up()),
            |it: &Node| matches!(it.state, State::Failed(at) if at > self.now),
        );
        if self.has_majority && up.len() >= 3 && !self.nodes.iter().any(is_unnoticed) {
            (1..)
                .zip(&mut self.nodes)
                .for_each(|(id, it)| it.votes = up[..voters(up.len())].contains(&id));
        }
    }

    fn apply(&mut self, id: u64, change: Change) {
        let (state, after): (fn(u64) -> State, _) = match change {
            Change::Struck(kind) => {
                let noticed = if kind == Kind::Kill { KILL_NOTICED } else { SILENCE_NOTICED };
                (State::Failed, noticed[usize::from(id == self.leader())] + self.commit_time(id))
            }
            Change::Started | Change::Back(Kind::Kill) => (State::Starting, START),
            Change::Back(_) => (State::Starting, 0),
            Change::Stopped => (|_| State::Draining, 0),
        };
        self.nodes[id as usize - 1].state = state(self.now + after);
        self.nodes[id as usize - 1].has_sessions &=
            !matches!(change, Change::Struck(Kind::Kill) | Change::Stopped);
        if self.nodes.iter().all(|it| !it.has_sessions) {
            self.switches.iter_mut().for_each(|it| it.queue.clear());
            self.nodes.iter_mut().for_each(|it| it.turns.clear());
        }
        self.plan(after, Event::Nodes);
    }

    /// Gives the lead and the switches of a node to others.
    fn replace(&mut self, id: u64) {
        let next = self.up().next().filter(|_| self.leader() == id);
        if let Some(next) = next {
            self.observed.leaders.push((self.time(), next));
            self.balancer = Balancer::new(self.setting.balance_ms());
        }
        for (switch, heir) in self.heirs(id) {
            if self.setting.delivery == Some(Delivery::BestEffort) {
                self.switches[switch].queue.clear();
            }
            self.switches[switch].moved = Some(Moved { at_ms: self.now / MS, ..Moved::default() });
            self.give(switch, heir);
        }
    }

    fn drain(&mut self, id: u64) {
        if self.switches.iter().all(|it| it.owner != id) {
            self.nodes[id as usize - 1].state = State::Stopped;
            return self.replace(id);
        }
        let best = self.input().drain_targets(NodeId(id), &self.demands());
        let order = |(switch, heir): (usize, u64)| Order {
            switch,
            candidates: vec![(best.get(&Dpid(switch as u64 + 1)).map_or(heir, |it| it.0), 1.0)],
            protocol: Protocol::default(),
            reason: format!("{} {id}", Motive::Drain),
        };
        self.begin(self.heirs(id).into_iter().map(order).collect(), PARALLEL);
    }

    /// Returns the switches of a node, each with the node that then has the fewest, as the log chooses.
    fn heirs(&self, id: u64) -> Vec<(usize, u64)> {
        let mut counts = vec![0; self.nodes.len() + 1];
        self.switches.iter().for_each(|it| counts[it.owner as usize] += 1);
        let own = (0..self.switches.len())
            .filter(|at| self.switches[*at].owner == id && !self.moves.has(*at));
        let choose = |switch| {
            let heir = self.up().min_by_key(|it| counts[*it as usize])?;
            counts[heir as usize] += 1;
            Some((switch, heir))
        };
        own.filter_map(choose).collect()
    }
}

/// Returns how many of so many nodes vote.
pub(super) fn voters(nodes: usize) -> usize {
    if nodes >= 5 { 5 } else { nodes.min(3) }
}
