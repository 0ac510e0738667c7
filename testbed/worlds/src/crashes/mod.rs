//! A model checker for [delivery](migration::delivery): every interleaving of some packet-ins with crashes of their owners.
//!
//! The shipped seats run against the virtual switch. What a dead owner has written may arrive late, in part, or never.

mod node;
#[cfg(test)]
mod overload;
mod pool;
mod succession;
mod suspicion;

pub use pool::Pool;
pub use succession::{Failure, LaggingLog, Mutant};
pub use suspicion::WrongSuspicion;

use crate::fixtures::{self, SWITCH};
use bytes::Bytes;
use migration::NodeId;
use migration::delivery::Delivery;
use node::Node;
use openflow::{GenerationId, PortNo, Role};
use seat::{HandOver, Timer};
use state::{Level, Op, Ownership, Setting};
use stateright::{Checker, Model, Property};
use std::collections::BTreeMap;
use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;
use vswitch::{Change, ConnectionId, Output, Switch};

/// What is explored.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// The cluster's setting.
    pub delivery: Delivery,
    /// Packet-ins that the switch raises, at any time.
    pub packets: u8,
    /// Owners that crash, one after the other. There is one node more.
    pub crashes: u8,
}

/// What a search has seen in any last state.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Seen {
    /// A packet-in was never answered.
    pub loss: bool,
    /// One was answered twice, or after a later one.
    pub disorder: bool,
    /// A node reported a gap.
    pub gap: bool,
    /// A node replayed a copy.
    pub replay: bool,
}

/// The switch, the nodes and the log.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct World {
    switch: Switch,
    nodes: Vec<Arc<Node>>,
    log: Arc<Ownership>,
    raised: u8,
    /// The packets that have left the switch.
    answered: Vec<u8>,
    /// The nodes that the switch has obeyed, one after the other, if that is recorded.
    writers: Option<Vec<usize>>,
    /// What one node has told another, by their places, if that takes time.
    words: Option<BTreeMap<(usize, usize), Vec<HandOver>>>,
    has_ticked: bool,
    ended: bool,
}

/// What happens next.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Move {
    /// The switch raises a packet-in.
    Raise,
    /// The switch takes a node's next message.
    Take(usize),
    /// A node reads so many messages of the switch at once.
    Read(usize, usize),
    /// The owner sends the checkpoint that is due.
    Tick(usize),
    /// The owner dies.
    Crash(usize),
    /// The rest of what it has written is lost.
    Cut(usize),
    /// The log gives the switch to another node.
    FailOver(usize),
    /// Nothing more happens.
    End,
    /// The log takes a node's next proposal.
    Decide(usize),
}

impl Scenario {
    /// Visits every state; returns what it has seen, and how many states there are.
    pub fn check(self) -> (Seen, usize) {
        search(self)
    }
}

impl Model for Scenario {
    type State = World;
    type Action = Move;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self.delivery, self.crashes + 1)]
    }

    fn actions(&self, world: &World, moves: &mut Vec<Move>) {
        if world.ended {
            return;
        }
        world.transfers(moves);
        let owner = world.owner();
        moves.extend((world.raised < self.packets).then_some(Move::Raise));
        let is_undetected =
            |node: &Arc<Node>| !node.is_alive() && world.log.can_serve(node.io.me, SWITCH);
        moves.extend(world.nodes.iter().position(is_undetected).map(Move::FailOver));
        moves.extend(moves.is_empty().then_some(Move::End));
        if world.nodes[owner].is_alive()
            && world.nodes.iter().filter(|node| !node.is_alive()).count() < self.crashes.into()
        {
            moves.push(Move::Crash(owner));
            moves.extend(
                (!world.has_ticked && self.delivery == Delivery::AtLeastOnce)
                    .then_some(Move::Tick(owner)),
            );
        }
    }

    fn next_state(&self, world: &World, next: Move) -> Option<World> {
        let mut world = world.clone();
        world.take(next);
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        properties()
    }
}

/// Visits every state; returns the properties that some state has, in their order, and how many states there are.
fn discover<M>(model: M) -> (Vec<&'static str>, usize)
where
    M: Model<State: Clone + Hash + PartialEq + Send + Sync, Action: Clone + PartialEq>,
    M: Send + Sync + 'static,
{
    let names = model.properties().into_iter().map(|property| property.name);
    let checker = model.checker().spawn_dfs().join();
    let found = names.filter(|name| checker.discovery(name).is_some());
    (found.collect(), checker.unique_state_count())
}

fn search(
    model: impl Model<State = World, Action = Move> + Send + Sync + 'static,
) -> (Seen, usize) {
    let (found, states) = discover(model);
    let [loss, disorder, gap, replay] =
        ["loss", "disorder", "gap", "replay"].map(|name| found.contains(&name));
    (Seen { loss, disorder, gap, replay }, states)
}

fn properties<M: Model<State = World>>() -> Vec<Property<M>> {
    vec![
        Property::sometimes("loss", |_, it: &World| it.has_loss()),
        Property::sometimes("disorder", |_, it: &World| it.has_disorder()),
        Property::sometimes("gap", |_, it: &World| it.has_gap()),
        Property::sometimes("replay", |_, it: &World| {
            it.nodes.iter().any(|node| node.io.has_replayed)
        }),
    ]
}

impl World {
    /// Returns a world in which the first node owns the switch, and its standbys are in step.
    fn new(delivery: Delivery, nodes: u8) -> Self {
        let (switch, log) = (Switch::new(SWITCH, 2), Arc::default());
        let mut world = Self {
            switch,
            nodes: Vec::new(),
            log,
            raised: 0,
            answered: Vec::new(),
            writers: None,
            words: None,
            has_ticked: false,
            ended: false,
        };
        world.decide(Op::Raise(Level::NEWEST));
        world.decide(fixtures::set(Setting::Delivery(delivery)));
        let nodes = (1..=nodes.into()).map(NodeId);
        for node in nodes.clone() {
            world.decide(fixtures::register(node));
            world.decide(fixtures::connected(node, SWITCH, GenerationId(0)));
        }
        for (place, node) in nodes.enumerate() {
            world.switch.connect(connection(place), &mut Vec::new());
            world.nodes.push(Arc::new(Node::new(node, Arc::clone(&world.log), false)));
        }
        world.settle();
        world.step(0, |seat, io| seat.handle_timer(io, Timer::Tick));
        world.settle();
        // The first owner has had nothing to replay from.
        world.change(0, |node| node.io.has_gap = false);
        world
    }

    fn settle(&mut self) {
        self.settle_if(|_, _| true);
    }

    /// Makes the moves of messages that are due, until none is left.
    fn settle_if(&mut self, is_due: impl Fn(&Self, Move) -> bool) {
        let mut moves = Vec::new();
        while let Some(next) = {
            self.transfers(&mut moves);
            moves.drain(..).find(|next| is_due(self, *next))
        } {
            self.take(next);
        }
    }

    /// Appends the moves of messages.
    fn transfers(&self, moves: &mut Vec<Move>) {
        for (n, node) in self.nodes.iter().enumerate() {
            let (writes, unread) = (!node.io.to_switch.is_empty(), node.unread.len());
            moves.extend((!node.io.proposals.is_empty()).then_some(Move::Decide(n)));
            moves.extend(writes.then_some(Move::Take(n)));
            moves.extend((writes && !node.is_alive()).then_some(Move::Cut(n)));
            moves.extend((unread > 0).then_some(Move::Read(n, 1)));
            moves.extend((unread > 1 && n == self.owner()).then_some(Move::Read(n, unread)));
        }
    }

    fn take(&mut self, next: Move) {
        let mut outputs = Vec::new();
        match next {
            Move::Raise => {
                self.raised += 1;
                let packet = Bytes::from(vec![self.raised; 60]);
                self.switch.receive(PortNo(1), packet, Duration::ZERO, &mut outputs);
            }
            Move::Take(n) => {
                let message =
                    self.change(n, |node| node.io.to_switch.pop_front()).unwrap_or_default();
                self.switch.handle(connection(n), &message, Duration::ZERO, &mut outputs);
            }
            Move::Read(n, count) => {
                let frames: Vec<_> = self.change(n, |node| node.unread.drain(..count).collect());
                self.step(n, |seat, io| {
                    frames.iter().for_each(|frame| seat.handle_frame(io, frame));
                    seat.flush(io);
                });
            }
            Move::Tick(n) => {
                self.has_ticked = true;
                self.step(n, |seat, io| seat.handle_timer(io, Timer::Tick));
            }
            Move::Crash(n) => self.change(n, Node::die),
            Move::Cut(n) => self.change(n, |node| node.io.to_switch.clear()),
            Move::FailOver(n) => {
                self.decide(Op::NodesDown { nodes: vec![(self.nodes[n].io.me, 1)] })
            }
            Move::Decide(n) => {
                // The log may refuse it by now.
                let proposal = self.change(n, |node| node.io.proposals.pop_front());
                proposal.into_iter().for_each(|op| _ = self.append(op));
            }
            Move::End => self.ended = true,
        }
        for output in outputs {
            match output {
                Output::Send { to, frame } => {
                    self.change(to.0 as usize, |node| node.receive(frame))
                }
                Output::Emit { data, .. } => self.answered.push(data[0]),
                Output::Close(_) | Output::Changed { what: Change::Role(Role::Slave, _), .. } => {}
                Output::Changed { by, .. } => {
                    if let Some(writers) = &mut self.writers {
                        writers.push(by.0 as usize);
                        writers.dedup();
                    }
                }
            }
        }
    }

    fn decide(&mut self, op: Op) {
        assert!(self.append(op), "the model proposes only what the log allows");
    }

    /// Returns whether the log has accepted the command.
    fn append(&mut self, op: Op) -> bool {
        let is_accepted = self.commit(op);
        (0..self.nodes.len()).for_each(|n| self.learn(n));
        is_accepted
    }

    /// The same, but no node knows of it yet.
    fn commit(&mut self, op: Op) -> bool {
        Arc::make_mut(&mut self.log).apply(fixtures::command(op)).result.is_ok()
    }

    fn learn(&mut self, n: usize) {
        let log = Arc::clone(&self.log);
        self.step(n, |seat, io| {
            (io.log, io.awaits_log) = (log, false);
            seat.follow_log(io);
        });
    }

    /// Calls a seat, and sends what it tells other nodes.
    fn step(&mut self, n: usize, call: impl FnOnce(&mut node::Seat, &mut node::Driver)) {
        for (to, message) in self.change(n, |node| node.call(call)) {
            self.tell(n, to, message);
        }
    }

    fn tell(&mut self, from: usize, to: NodeId, message: HandOver) {
        let to = to.0 as usize - 1;
        match &mut self.words {
            // The node that was asked is not in the model.
            Some(_) if message.body == seat::Body::Declined => {}
            Some(words) => words.entry((from, to)).or_default().push(message),
            None => self.step(to, |seat, io| seat.handle_peer(io, message)),
        }
    }

    fn change<T>(&mut self, n: usize, change: impl FnOnce(&mut Node) -> T) -> T {
        change(Arc::make_mut(&mut self.nodes[n]))
    }

    fn has_loss(&self) -> bool {
        self.ended && (1..=self.raised).any(|packet| !self.answered.contains(&packet))
    }

    fn has_disorder(&self) -> bool {
        !self.answered.is_sorted_by(|one, next| one < next)
    }

    fn has_gap(&self) -> bool {
        self.nodes.iter().any(|node| node.io.has_gap)
    }

    fn owner(&self) -> usize {
        self.log.owner_of(SWITCH).map_or(0, |owner| owner.0 as usize - 1)
    }
}

fn connection(node: usize) -> ConnectionId {
    ConnectionId(node as _)
}

#[cfg(test)]
mod tests {
    use super::*;
    use vswitch::oracle::MAX_REPEATS;

    #[test]
    fn a_crash_after_any_number_of_answers_repeats_32_at_most() {
        let mut world = World::new(Delivery::AtLeastOnce, 3);
        for raised in 1..=100 {
            world.take(Move::Raise);
            world.settle();
            let mut crashed = world.clone();
            crashed.take(Move::Crash(0));
            crashed.take(Move::FailOver(0));
            crashed.settle();
            let repeats = crashed.answered.len() as u64 - raised;
            assert!(repeats <= MAX_REPEATS, "{repeats} of {raised} are repeated");
        }
    }
}
