//! A take-over on a wrong suspicion. The old owner lives, its lease never ends, and it may learn of nothing for any time, like one
//! that is frozen. The switch may restart at any moment.

use super::node::Node;
use super::{Move, SWITCH, World, connection, discover};
use migration::NodeId;
use migration::delivery::Delivery;
use state::{Op, Suspicion};
use stateright::{Model, Property};
use std::sync::Arc;

/// What is explored.
#[derive(Clone, Copy, Debug)]
pub struct WrongSuspicion {
    /// The cluster's setting.
    pub delivery: Delivery,
    /// Whether the switch restarts once. It then forgets its packet-ins, so none is raised.
    pub restarts: bool,
    /// Whether a new session waits for the log, as the shipped one does.
    pub confirms_sessions: bool,
}

/// A [`World`] of the suspect and its heir.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct State {
    world: World,
    has_restarted: bool,
}

/// What happens next.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Incident {
    Usual(Move),
    Suspect,
    /// A node applies the log.
    Learn(usize),
    Restart,
    Connect(usize),
}

impl WrongSuspicion {
    /// Visits every state; returns what has gone wrong in any, and how many there are.
    pub fn check(self) -> (Vec<&'static str>, usize) {
        discover(self)
    }
}

impl Model for WrongSuspicion {
    type State = State;
    type Action = Incident;

    fn init_states(&self) -> Vec<State> {
        let world = World { writers: Some(vec![0]), ..World::new(self.delivery, 2) };
        vec![State { world, has_restarted: false }]
    }

    fn actions(&self, State { world, has_restarted }: &State, steps: &mut Vec<Incident>) {
        if world.ended || world.has_two_writers() {
            return;
        }
        let mut moves = Vec::new();
        world.transfers(&mut moves);
        moves.extend((world.raised == 0 && !self.restarts).then_some(Move::Raise));
        steps.extend(moves.into_iter().map(Incident::Usual));
        steps.extend((world.owner() == 0).then_some(Incident::Suspect));
        steps.extend((self.restarts && !has_restarted).then_some(Incident::Restart));
        for (n, node) in world.nodes.iter().enumerate() {
            let is_behind = node.io.log != world.log || node.io.awaits_log;
            steps.extend(if node.is_alive() {
                is_behind.then_some(Incident::Learn(n))
            } else {
                Some(Incident::Connect(n))
            });
        }
        steps.extend(steps.is_empty().then_some(Incident::Usual(Move::End)));
    }

    fn next_state(&self, state: &State, step: Incident) -> Option<State> {
        let mut world = state.world.clone();
        match step {
            Incident::Usual(next) => world.take(next),
            Incident::Suspect => {
                let (nodes, switches) =
                    (vec![NodeId(1)], vec![(SWITCH, world.log.switches()[&SWITCH].token)]);
                world.commit(Op::Suspect(Suspicion { nodes, switches, ..Suspicion::default() }));
                assert_eq!(world.owner(), 1);
            }
            Incident::Learn(n) => world.learn(n),
            Incident::Restart => {
                world.switch.restart();
                for n in 0..world.nodes.len() {
                    world.take(Move::Crash(n));
                    world.take(Move::Cut(n));
                }
            }
            Incident::Connect(n) => {
                world.switch.connect(connection(n), &mut Vec::new());
                world.change(n, |node| {
                    *node = Node::new(node.io.me, Arc::clone(&node.io.log), self.confirms_sessions)
                });
                // The hello, the masks and the request for a description concern no other node.
                (0..3).for_each(|_| world.take(Move::Take(n)));
                world.take(Move::Read(n, world.nodes[n].unread.len()));
            }
        }
        Some(State { world, has_restarted: state.has_restarted || step == Incident::Restart })
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::sometimes("two writers", |_, State { world, .. }| world.has_two_writers()),
            Property::sometimes("no master", |_, State { world, .. }| {
                world.ended && world.switch.master() != Some(connection(1))
            }),
            Property::sometimes("loss", |_, State { world, .. }| {
                world.ended && world.answered.len() < world.raised.into()
            }),
            Property::sometimes("disorder", |_, State { world, .. }| {
                world.answered.len() > world.raised.into()
            }),
        ]
    }
}

impl World {
    /// Returns whether the switch has obeyed the suspect after its heir.
    fn has_two_writers(&self) -> bool {
        self.writers.as_ref().is_some_and(|writers| !writers.is_sorted())
    }
}
