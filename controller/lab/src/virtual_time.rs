//! A hand-over in virtual time: the engines themselves, a switch that answers at once, and a [`Medium`] that says when things arrive.
//!
//! Each message arrives in the order of its channel. Nothing but messages and commits takes time.

use crate::topology;
use migration::engine::{
    Action, Barrier, Engine, Event, PeerMessage, Proposal, Side, Standing, SwitchEvent, Terms,
};
use migration::ownership::{NodeId, Protocol, Rule, Token};
use migration::report::{Mark, Report, What};
use migration::{MigrationId, gate::Order};
use openflow::Role;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

/// What takes time, in microseconds.
pub trait Medium {
    /// Returns when a message arrives that is sent at `now_us`.
    fn arrival_us(&mut self, from: Place, to: Place, now_us: u64) -> u64;

    /// Returns the time from a node's proposal until it is applied.
    fn commit_us(&self, by: NodeId) -> u64;

    /// Returns whether a candidate is in step from the start.
    fn is_standby(&self, _node: NodeId) -> bool {
        true
    }

    /// Returns how long a candidate of a race lets the others go first.
    fn hesitation_us(&self, _node: NodeId) -> u64 {
        0
    }
}

/// Returns the time in which a candidate that is no standby gets in step: a barrier, a checkpoint of the source, and a commit.
pub(crate) fn catch_up_us(medium: &mut dyn Medium, source: NodeId, node: NodeId) -> u64 {
    let (own, source) = (Place::Node(node), Place::Node(source));
    let path = [own, Place::Switch, own, source, Place::Switch, own];
    path.windows(2).fold(0, |at, hop| medium.arrival_us(hop[0], hop[1], at))
        + medium.commit_us(node)
}

/// Returns the marks of a hand-over and its winner, unless it does not come to an end.
pub fn run(
    protocol: Protocol,
    source: NodeId,
    candidates: &[NodeId],
    medium: &mut dyn Medium,
) -> Option<(Report, NodeId)> {
    let terms = Terms { id: MigrationId(1), protocol, rule: Rule::First, source, token: TOKEN };
    let targets = candidates.iter().map(|&node| (node, Engine::target(terms, node)));
    let was_equal = protocol.table().exchange.target_was_equal;
    let invites = protocol.table().starts == Side::Source;
    let engine =
        Engine::source(terms, candidates).inviting(|node| !invites || medium.is_standby(node));
    let mut world = World {
        medium,
        source,
        parties: targets.chain([(source, engine)]).collect(),
        listeners: if was_equal { candidates.to_vec() } else { vec![] },
        now: 0,
        arrivals: BinaryHeap::new(),
        sent: 0,
        last: BTreeMap::new(),
        standing: Standing::Open,
        report: Report::default(),
    };
    world.open(candidates, invites);
    world.run()
}

/// A sender or a receiver.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Place {
    /// A party.
    Node(NodeId),
    /// The switch.
    Switch,
}

impl Place {
    /// Returns its place in a network, if the switch with this index moves.
    pub(crate) fn at(self, switch: usize) -> topology::Place {
        match self {
            Self::Node(node) => topology::Place::Node(node.0),
            Self::Switch => topology::Place::Switch(switch),
        }
    }
}

/// What arrives somewhere.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Arrival {
    Event(Event),
    /// At the switch, from a node.
    Request(NodeId, Request),
    /// At the log.
    Proposal(NodeId, Proposal),
}

#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Request {
    Role(Role),
    Marker(NodeId),
    Barrier(Barrier),
    /// A flow whose removal is told.
    Cut,
}

struct World<'a> {
    medium: &'a mut dyn Medium,
    source: NodeId,
    parties: BTreeMap<NodeId, Engine>,
    /// The nodes that receive packet-ins besides the source.
    listeners: Vec<NodeId>,
    now: u64,
    /// By time, then by the order in which they were sent.
    arrivals: BinaryHeap<Reverse<(u64, u64, Place, Arrival)>>,
    sent: u64,
    /// When the last message of each channel arrives: none overtakes another.
    last: BTreeMap<(Place, Place), u64>,
    standing: Standing,
    report: Report,
}

const TOKEN: Token = Token(2);

impl World<'_> {
    /// Lets each candidate begin once it is in step, and the source with the first of them.
    fn open(&mut self, candidates: &[NodeId], invites: bool) {
        let (source, open) = (self.source, Arrival::Event(Event::Log(Standing::Open)));
        self.mark(source, Some((What::Opened, None)));
        for &node in candidates {
            let at = if self.medium.is_standby(node) {
                0
            } else {
                catch_up_us(self.medium, source, node)
            };
            self.push(at, Place::Node(source), Arrival::Event(Event::InStep(node)));
            self.push(at, Place::Node(source), open.clone());
            if !invites {
                self.push(at + self.medium.hesitation_us(node), Place::Node(node), open.clone());
            }
        }
    }

    fn run(mut self) -> Option<(Report, NodeId)> {
        while let Some(Reverse((at, _, place, arrival))) = self.arrivals.pop() {
            self.now = at;
            match (arrival, place) {
                (Arrival::Event(event), Place::Node(node)) => self.deliver(node, event),
                (Arrival::Request(from, request), _) => self.answer(from, &request),
                (Arrival::Proposal(by, proposal), _) => self.commit(by, &proposal),
                (Arrival::Event(_), Place::Switch) => {}
            }
        }
        match self.standing {
            Standing::Done { winner, .. } => Some((self.report, winner)),
            Standing::Open | Standing::Committed { .. } | Standing::Aborted => None,
        }
    }

    /// Delivers the log's state to every party.
    fn publish_log(&mut self) {
        let nodes: Vec<NodeId> = self.parties.keys().copied().collect();
        for node in nodes {
            self.push(self.now, Place::Node(node), Arrival::Event(Event::Log(self.standing)));
        }
    }

    fn push(&mut self, at: u64, to: Place, arrival: Arrival) {
        self.sent += 1;
        self.arrivals.push(Reverse((at, self.sent, to, arrival)));
    }

    fn send(&mut self, from: Place, to: Place, arrival: Arrival) {
        let last = self.last.entry((from, to)).or_default();
        let wait_us = match (&arrival, to) {
            (
                Arrival::Event(Event::Peer { message: PeerMessage::Start, .. }),
                Place::Node(node),
            ) => self.medium.hesitation_us(node),
            _ => 0,
        };
        let at = (self.medium.arrival_us(from, to, self.now) + wait_us).max(*last);
        *last = at;
        self.push(at, to, arrival);
    }

    fn deliver(&mut self, node: NodeId, event: Event) {
        self.mark(node, event.what());
        let Some(engine) = self.parties.get_mut(&node) else { return };
        let mut actions = Vec::new();
        engine.handle(event, &mut actions);
        for action in actions {
            self.mark(node, action.what());
            self.carry_out(node, action);
        }
    }

    fn mark(&mut self, node: NodeId, what: Option<(What, Option<NodeId>)>) {
        if let Some((what, peer)) = what {
            self.report.marks.push(Mark { at_us: self.now, node, what, peer });
        }
    }

    fn carry_out(&mut self, node: NodeId, action: Action) {
        match action {
            Action::AskRole { role, .. } => self.request(node, Request::Role(role)),
            Action::SendMarker { of } => self.request(node, Request::Marker(of)),
            Action::SendBarrier(barrier) => self.request(node, Request::Barrier(barrier)),
            Action::CutFlow => self.request(node, Request::Cut),
            Action::Tell { to, message } => self.tell(node, to, message),
            Action::Propose(proposal) => {
                let at = self.now + self.medium.commit_us(node);
                self.push(at, Place::Node(node), Arrival::Proposal(node, proposal));
            }
            Action::PlantFlow
            | Action::Gate(
                Order::Buffer
                | Order::Cut
                | Order::Shadow
                | Order::Mark(_)
                | Order::Choose(_)
                | Order::Drop
                | Order::Release
                | Order::ReleaseAll,
            )
            | Action::SetTimer(_)
            | Action::ClearTimer(_)
            | Action::Over(_) => {}
        }
    }

    fn request(&mut self, from: NodeId, request: Request) {
        self.send(Place::Node(from), Place::Switch, Arrival::Request(from, request));
    }

    fn tell(&mut self, from: NodeId, to: NodeId, message: PeerMessage) {
        let event = Event::Peer { from, message };
        self.send(Place::Node(from), Place::Node(to), Arrival::Event(event));
    }

    fn commit(&mut self, by: NodeId, proposal: &Proposal) {
        self.standing = match (proposal, self.standing) {
            (&Proposal::Commit { winner }, Standing::Open) => Standing::Committed {
                winner,
                token: TOKEN,
                keeper: Some(self.source),
                planned: true,
            },
            (Proposal::Finish, Standing::Committed { winner, .. }) if winner == by => {
                Standing::Done { winner, token: TOKEN }
            }
            (Proposal::Abort(_), Standing::Open) => Standing::Aborted,
            (_, other) => other,
        };
        self.publish_log();
    }

    /// The switch answers, as Open vSwitch would.
    fn answer(&mut self, from: NodeId, request: &Request) {
        match *request {
            Request::Role(role) => self.change_role(from, role),
            Request::Marker(of) => self.send_marker(of),
            Request::Barrier(barrier) => self.reply(from, SwitchEvent::BarrierReply(barrier)),
            Request::Cut => self.send_flow_removed(),
        }
    }

    fn reply(&mut self, to: NodeId, event: SwitchEvent) {
        self.send(Place::Switch, Place::Node(to), Arrival::Event(Event::Switch(event)));
    }

    fn send_marker(&mut self, of: NodeId) {
        for to in std::iter::once(self.source).chain(self.listeners.clone()) {
            self.reply(to, SwitchEvent::Marker { of });
        }
    }

    /// A flow-removed message names no node. The source knows its choice, and each candidate assumes itself.
    fn send_flow_removed(&mut self) {
        let chosen = self.parties.get(&self.source).map(Engine::target_node);
        self.reply(self.source, SwitchEvent::Marker { of: chosen.unwrap_or(self.source) });
        for of in self.listeners.clone() {
            self.reply(of, SwitchEvent::Marker { of });
        }
    }

    fn change_role(&mut self, from: NodeId, role: Role) {
        self.reply(from, SwitchEvent::RoleReply(role));
        if from == self.source {
            return;
        }
        self.listeners.retain(|&node| node != from);
        if role != Role::Slave {
            self.listeners.push(from);
        }
        if role == Role::Master {
            self.reply(self.source, SwitchEvent::RoleStatus);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use migration::ownership::{Migration, MoveRequest};
    use migration::protocol::Probe;

    struct Even;

    impl Medium for Even {
        fn arrival_us(&mut self, _: Place, _: Place, now_us: u64) -> u64 {
            now_us + 10
        }

        fn commit_us(&self, _: NodeId) -> u64 {
            40
        }
    }

    #[test]
    fn a_record_counts_the_messages_that_the_engines_of_its_losers_send() {
        let races =
            |protocol: &Protocol| protocol.is_exact() && protocol.table().probe != Probe::None;
        for protocol in Protocol::ALL.into_iter().filter(races) {
            let (source, candidates) = (NodeId(1), [2, 3, 4].map(NodeId).to_vec());
            let (mut report, winner) = run(protocol, source, &candidates, &mut Even).unwrap();
            let all = report.messages();
            report.marks.retain(|mark| [source, winner].contains(&mark.node));
            let request = MoveRequest { protocol, candidates, ..MoveRequest::default() };
            let open = Migration::open(request, source, TOKEN, String::new(), 0);
            let done = Migration { winner: Some(winner), report: Some(report), ..open };
            assert_eq!(done.messages(), all, "{protocol}");
        }
    }
}
