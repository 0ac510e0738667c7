//! The same model with five nodes, of which only the standbys keep copies.
//!
//! A node that is neither the owner nor a party of the move exchanges its messages with the switch at once. That keeps the states
//! few, and the model of three nodes covers standbys that lag.

use super::{Move, SWITCH, Scenario, Seen, World, properties, search};
use migration::{MoveRequest, Protocol};
use state::Op;
use stateright::{Model, Property};

/// What is explored.
#[derive(Clone, Copy, Debug)]
pub struct Pool {
    /// The delivery, the packet-ins and the crashes.
    pub scenario: Scenario,
    /// The protocol of a move to a node that is no standby, which opens at the start.
    pub moves_by: Option<Protocol>,
    /// Whether messages pass in any order. Otherwise the owner reads only when no other message is on its way, like one with a
    /// backlog. Packet-ins and crashes come at any moment either way.
    pub any_order: bool,
}

const NODES: u8 = 5;

impl Pool {
    /// Visits every state; returns what it has seen, and how many states there are.
    pub fn check(self) -> (Seen, usize) {
        search(self)
    }
}

impl Model for Pool {
    type State = World;
    type Action = Move;

    fn init_states(&self) -> Vec<World> {
        let mut world = World::new(self.scenario.delivery, NODES);
        if let Some(protocol) = self.moves_by {
            let nodes = world.log.nodes().keys().copied();
            let candidates =
                nodes.filter(|node| !world.log.follows(*node, SWITCH)).take(1).collect();
            let request = MoveRequest { dpid: SWITCH, candidates, protocol, ..Default::default() };
            world.decide(Op::Open(request));
        }
        vec![world]
    }

    fn actions(&self, world: &World, moves: &mut Vec<Move>) {
        self.scenario.actions(world, moves);
        if self.any_order {
            return;
        }
        let turn = |next: &Move| match *next {
            Move::Take(n) if !world.nodes[n].is_alive() => Some(0),
            Move::FailOver(_) => Some(1),
            Move::Read(n, _) if n == world.owner() => Some(3),
            Move::Take(_) | Move::Read(..) | Move::Decide(_) => Some(2),
            _ => None,
        };
        let first = moves.iter().copied().filter(|next| turn(next).is_some()).min_by_key(turn);
        moves.retain(|next| turn(next).is_none() || Some(*next) == first);
    }

    fn next_state(&self, world: &World, next: Move) -> Option<World> {
        let mut world = self.scenario.next_state(world, next)?;
        world.settle_if(|world, next| {
            let (Move::Take(n) | Move::Read(n, _)) = next else { return false };
            let (node, migration) = (&world.nodes[n], world.log.migration_of(SWITCH));
            let is_party = migration.is_some_and(|migration| {
                migration.source == node.io.me || migration.candidates.contains(&node.io.me)
            });
            node.is_alive() && n != world.owner() && !is_party
        });
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        properties()
    }
}
