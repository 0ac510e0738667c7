//! A move that runs ahead of the log. Each proposal is decided, and each node learns of it, after any time. No lease ever ends.

use super::node::Driver;
use super::{Move, World, connection, discover};
use crate::fixtures::{SWITCH, connected};
use bytes::Bytes;
use migration::delivery::Delivery;
use migration::{MigrationId, MoveRequest, NodeId, Protocol, State as Stage, Token};
use openflow::{Frame, GenerationId, Message, Role, RoleRequest};
use seat::{Body, HandOver};
use state::{Op, Progress, Succession, Suspicion};
use stateright::{Checker, HasDiscoveries, Model, Property};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// What is explored: three nodes, of which the first hands the switch on.
#[derive(Clone, Copy, Debug)]
pub struct LaggingLog {
    /// The cluster's setting.
    pub delivery: Delivery,
    /// The candidates, by their places. A failover prefers the node at place 1.
    pub candidates: &'static [usize],
    /// Packet-ins that the switch raises, at any time.
    pub packets: u8,
    /// What may fail, at any time.
    pub failures: &'static [Failure],
    /// How many of these happen, at most.
    pub most: usize,
    /// What is broken on purpose.
    pub mutant: Option<Mutant>,
}

/// What goes wrong once.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum Failure {
    /// A node dies. What it has written may arrive in part.
    Crash(usize),
    /// The log takes the switch from a source that lives.
    WrongSuspicion,
    /// A node's session begins anew, and the log does not hear of it.
    NewSession(usize),
    /// The log opens another migration of the switch.
    OtherMove,
}

/// A change of the protocol that must be noticed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Mutant {
    /// The target is `EQUAL` when it claims the switch.
    EqualTarget,
    /// It claims the switch with a token that the log may give to another node.
    UnreservedToken,
}

/// A [`World`] with messages between its nodes on their way.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct State {
    world: World,
    /// For each message of a node to the switch, the place of its writer in the order of all owners.
    turns: Vec<VecDeque<u64>>,
    /// The latest of those that the switch has obeyed.
    turn: u64,
    has_two_writers: bool,
    failed: Vec<Failure>,
}

/// What happens next.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Incident {
    Usual(Move),
    /// The switch takes a node's messages, up to the next one that has an effect.
    Write(usize),
    /// A node gets what another has told it.
    Hear(usize, usize),
    /// The log takes a node's next proposal.
    Decide(usize),
    /// A node applies the log.
    Learn(usize),
    /// The log declares a dead node dead.
    Detect(usize),
    Fail(Failure),
}

/// The token of the source.
const TOKEN: Token = Token(1);
const SUCCESSORS_TURN: u64 = 2 * TOKEN.0 + 1;
/// Seconds that pass at the end, for the timers that the nodes still have.
const LAST_SECONDS: u64 = 20;

impl LaggingLog {
    /// Visits every state; returns what has gone wrong in any, and how many there are.
    pub fn check(self) -> (Vec<&'static str>, usize) {
        discover(self)
    }

    /// Searches until anything goes wrong; returns that, and the steps that lead to it.
    pub fn first_violation(self) -> Option<(&'static str, Vec<Incident>)> {
        let checker = self.checker().finish_when(HasDiscoveries::Any).spawn_dfs().join();
        checker.discoveries().into_iter().next().map(|(name, path)| (name, path.into_actions()))
    }

    fn take(&self, state: &mut State, step: Incident) {
        let world = &mut state.world;
        match step {
            Incident::Usual(Move::End) => self.end(state),
            Incident::Usual(next) => world.take(next),
            Incident::Write(n) => while self.write(state, n) == Some(false) {},
            Incident::Hear(from, to) => {
                let words = world.words.as_mut().and_then(|all| all.remove(&(from, to)));
                for message in words.into_iter().flatten() {
                    world.step(to, |seat, io| seat.handle_peer(io, message));
                }
            }
            Incident::Decide(n) => {
                let proposal = world.change(n, |node| node.io.proposals.pop_front());
                proposal.into_iter().for_each(|op| _ = world.commit(op));
            }
            Incident::Learn(n) => world.learn(n),
            Incident::Detect(n) => _ = world.commit(Op::NodesDown { nodes: vec![(id(n), 1)] }),
            Incident::Fail(failure) => self.fail(state, failure),
        }
        for (node, turns) in state.world.nodes.iter().zip(&mut state.turns) {
            turns.resize(node.io.to_switch.len(), turn_of(&node.io));
        }
    }

    fn take_all(&self, state: &mut State, is_wanted: impl Fn(&State, Incident) -> bool) {
        while !state.has_two_writers
            && let Some(step) = state.due().into_iter().find(|step| is_wanted(state, *step))
        {
            self.take(state, step);
        }
    }

    /// Gives the switch the next message of a node; returns whether it can have had an effect.
    fn write(&self, state: &mut State, n: usize) -> Option<bool> {
        let turn = state.turns[n].pop_front()?;
        let world = &mut state.world;
        let mut frame = Frame::decode(world.nodes[n].io.to_switch.front()?).ok()?;
        let has_effect = !matches!(frame.message, Message::BundleAdd(_) | Message::BarrierRequest);
        let is_early =
            |it: &RoleRequest| (it.role, it.generation_id) == (Role::Master, TOKEN.next().into());
        if n != 0 && matches!(&frame.message, Message::RoleRequest(it) if is_early(it)) {
            let request =
                |role, token: Token| Message::RoleRequest(RoleRequest::new(role, token.into()));
            match self.mutant {
                Some(Mutant::EqualTarget) => {
                    let equal =
                        encode(&Frame { message: request(Role::Equal, TOKEN.next()), ..frame });
                    world.switch.handle(connection(n), &equal, Duration::ZERO, &mut Vec::new());
                }
                Some(Mutant::UnreservedToken) => {
                    frame.message = request(Role::Master, TOKEN.next().next())
                }
                None => {}
            }
            world.change(n, |node| node.io.to_switch[0] = encode(&frame));
        }
        world.writers = Some(Vec::new());
        world.take(Move::Take(n));
        // The candidate of another move sends its marker while the source goes on, as ERC has it.
        let is_marker = turn == SUCCESSORS_TURN && !self.candidates.contains(&n);
        if world.writers.take().is_some_and(|writers| !writers.is_empty()) && !is_marker {
            state.has_two_writers |= turn < state.turn;
            state.turn = state.turn.max(turn);
        }
        Some(has_effect)
    }

    fn fail(&self, state: &mut State, failure: Failure) {
        state.failed.push(failure);
        state.failed.sort();
        let world = &mut state.world;
        match failure {
            Failure::Crash(n) => world.take(Move::Crash(n)),
            Failure::WrongSuspicion => {
                let (nodes, switches) = (vec![id(0)], vec![(SWITCH, TOKEN)]);
                world.commit(Op::Suspect(Suspicion { nodes, switches, ..Suspicion::default() }));
            }
            Failure::NewSession(n) => {
                world.switch.disconnect(connection(n));
                world.switch.connect(connection(n), &mut Vec::new());
                world.change(n, |node| *node = node.with_new_session());
                state.turns[n].clear();
                // The hello, the masks and the request for a description concern no other node.
                (0..3).for_each(|_| world.take(Move::Take(n)));
            }
            Failure::OtherMove => {
                let candidates = (1..3).filter(|n| *n != self.candidates[0]).map(id).collect();
                world.commit(Op::Open(MoveRequest {
                    candidates,
                    protocol: Protocol::Erc,
                    nonce: 2,
                    ..request(&[])
                }));
            }
        }
    }

    /// Lets time pass, with all that timers and the nodes' reports to the log bring about.
    fn end(&self, state: &mut State) {
        self.take_all(state, |_, _| true);
        for _ in 0..LAST_SECONDS {
            if state.world.is_settled() && state.world.answered.len() >= state.world.raised.into() {
                break;
            }
            let world = &mut state.world;
            for n in
                (0..world.nodes.len()).filter(|n| world.nodes[*n].is_alive()).collect::<Vec<_>>()
            {
                world.commit(connected(id(n), SWITCH, GenerationId(0)));
                for timer in world.change(n, |node| node.io.pass(Duration::from_secs(1))) {
                    world.step(n, |seat, io| seat.handle_timer(io, timer));
                }
            }
            self.take(state, Incident::Learn(0));
            self.take_all(state, |_, _| true);
        }
        state.world.ended = true;
    }
}

impl State {
    /// Returns the steps that happen sooner or later.
    fn due(&self) -> Vec<Incident> {
        let (world, mut steps) = (&self.world, Vec::new());
        steps.extend(
            world.words.iter().flat_map(BTreeMap::keys).map(|&(from, to)| Incident::Hear(from, to)),
        );
        for (n, node) in world.nodes.iter().enumerate() {
            let is_behind = node.io.log != world.log || node.io.awaits_log;
            let is_undetected = !node.is_alive() && world.log.nodes()[&id(n)].is_up();
            steps.extend((!node.io.to_switch.is_empty()).then_some(Incident::Write(n)));
            steps.extend(
                (!node.unread.is_empty())
                    .then_some(Incident::Usual(Move::Read(n, node.unread.len()))),
            );
            steps.extend((!node.io.proposals.is_empty()).then_some(Incident::Decide(n)));
            steps.extend((node.is_alive() && is_behind).then_some(Incident::Learn(n)));
            steps.extend(is_undetected.then_some(Incident::Detect(n)));
        }
        steps
    }

    /// Returns whether a step is taken at once, to keep the search small.
    ///
    /// A node that is no candidate reads at once: the switch may still take its reaction at any later time. Until it has got the switch,
    /// it only confirms its role. Questions to the switch, what nodes say outside of the move, and a refused proposal decide nothing.
    fn is_prompt(&self, model: &LaggingLog, step: Incident) -> bool {
        let log = &self.world.log;
        let stands_by = |n: usize| {
            let mut history = log.switches()[&SWITCH].history.iter();
            !model.candidates.contains(&n) && history.all(|change| change.to != id(n))
        };
        match step {
            Incident::Usual(Move::Read(n, _)) => !model.candidates.contains(&n),
            Incident::Write(n) => {
                stands_by(n) || self.world.nodes[n].io.to_switch.iter().all(is_question)
            }
            Incident::Hear(from, to) => {
                let mut words = self.world.words.iter().flat_map(|all| &all[&(from, to)]);
                stands_by(to) || words.all(|it| it.migration == MigrationId::default())
            }
            Incident::Decide(n) => matches!(
                &self.world.nodes[n].io.proposals[0],
                Op::Succeed { succession, .. } if log.progress_of(succession) != Progress::Pending
            ),
            Incident::Usual(_) | Incident::Learn(_) | Incident::Detect(_) | Incident::Fail(_) => {
                false
            }
        }
    }
}

impl World {
    /// Returns whether the log's owner is the switch's master, and no migration is left.
    fn is_settled(&self) -> bool {
        self.switch.master() == Some(connection(self.owner()))
            && self.log.migration_of(SWITCH).is_none()
            && self.nodes.iter().enumerate().all(|(n, node)| node.is_at_rest(n == self.owner()))
    }
}

impl Model for LaggingLog {
    type State = State;
    type Action = Incident;

    fn init_states(&self) -> Vec<State> {
        let mut world = World { words: Some(BTreeMap::new()), ..World::new(self.delivery, 3) };
        let succession = Succession::of(&world.log, &request(self.candidates), id(0));
        let succession = succession.expect("the standbys are in step");
        let (migration, body) = (succession.id(), Body::HandOn(Box::new(succession)));
        world.tell(0, id(0), HandOver { dpid: SWITCH, migration, from: id(0), body });
        let turns = vec![VecDeque::new(); 3];
        let mut state = State { world, turns, turn: 0, has_two_writers: false, failed: Vec::new() };
        // Nothing has changed before the source hears that a candidate is ready.
        self.take_all(&mut state, |_, step| !matches!(step, Incident::Hear(1.., 0)));
        vec![state]
    }

    fn actions(&self, state: &State, steps: &mut Vec<Incident>) {
        let world = &state.world;
        if world.ended || state.has_two_writers {
            return;
        }
        *steps = state.due();
        // Once the switch has obeyed a token that the log has granted, all that follows is an ordinary failover.
        let is_done = state.turn > SUCCESSORS_TURN;
        steps.extend((world.raised < self.packets).then_some(Incident::Usual(Move::Raise)));
        if is_done || steps.is_empty() {
            return *steps = vec![Incident::Usual(Move::End)];
        }
        let is_cut =
            |n: &usize| !world.nodes[*n].is_alive() && !world.nodes[*n].io.to_switch.is_empty();
        steps.extend((0..3).filter(is_cut).map(|n| Incident::Usual(Move::Cut(n))));
        let is_possible = |failure: &&Failure| match failure {
            _ if state.failed.len() == self.most || state.failed.contains(failure) => false,
            Failure::Crash(n) | Failure::NewSession(n) => world.nodes[*n].is_alive(),
            Failure::WrongSuspicion | Failure::OtherMove => {
                world.log.switches()[&SWITCH].token == TOKEN
            }
        };
        steps.extend(self.failures.iter().filter(is_possible).copied().map(Incident::Fail));
    }

    fn next_state(&self, state: &State, step: Incident) -> Option<State> {
        let mut state = state.clone();
        self.take(&mut state, step);
        self.take_all(&mut state, |state, step| state.is_prompt(self, step));
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::sometimes("two writers", |_, state: &State| state.has_two_writers),
            Property::sometimes("loss", |_, State { world, .. }| world.has_loss()),
            Property::sometimes("disorder", |model: &Self, State { world, failed, .. }| {
                let is_exact = model.delivery == Delivery::ExactlyOnce || failed.is_empty();
                is_exact && world.has_disorder()
            }),
            Property::sometimes("unsettled", |_, State { world, .. }| {
                world.ended && !world.is_settled()
            }),
            Property::sometimes("no move", |_, State { world, failed, .. }| {
                let is_done = world.log.migrations().values().any(|it| it.state == Stage::Done);
                world.ended && failed.is_empty() && !is_done
            }),
        ]
    }
}

/// Returns twice the last token that a node knows to have got. A successor comes between its source and the next token.
fn turn_of(node: &Driver) -> u64 {
    let mut history = node.log.switches()[&SWITCH].history.iter();
    history.rfind(|change| change.to == node.me).map_or(SUCCESSORS_TURN, |it| 2 * it.token.0)
}

fn is_question(bytes: &Bytes) -> bool {
    Frame::decode(bytes).is_ok_and(|frame| match frame.message {
        Message::RoleRequest(request) => request.role == Role::NoChange,
        Message::BarrierRequest | Message::MultipartRequest(_) | Message::SetAsync(_) => true,
        _ => false,
    })
}

fn request(candidates: &[usize]) -> MoveRequest {
    MoveRequest {
        dpid: SWITCH,
        candidates: candidates.iter().copied().map(id).collect(),
        protocol: Protocol::ErcCheckpoint,
        deadline_ms: 60_000,
        nonce: 1,
        ..MoveRequest::default()
    }
}

fn id(place: usize) -> NodeId {
    NodeId(place as u64 + 1)
}

fn encode(frame: &Frame) -> Bytes {
    let mut bytes = Vec::new();
    frame.encode(&mut bytes).expect("a role request fits");
    bytes.into()
}
