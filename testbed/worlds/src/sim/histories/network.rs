//! Nodes and two switches with random delays. The log always has a leader, so every crash is one that `exactly-once` covers.

use super::historian::{HEADER, Historian, MISTAKE, ORDERED};
use crate::fixtures;
use crate::seeded::Seeded;
use crate::sim::apps::{NAMES, Process};
use crate::sim::event_queue::{EventQueue, Micros};
use crate::sim::link::Link;
use crate::sim::node::Node;
use crate::sim::session::{Config, Effect, Io, Session};
use crate::sim::workload::Workload;
use baton_app::State;
use baton_app::protocol::Input;
use migration::delivery::Delivery;
use migration::{MoveRequest, NodeId, Protocol};
use network::declared::cookie;
use openflow::{Dpid, PortNo, Version, ofctl};
use state::{AppWrite, Level, Op, Ownership, Setting};
use std::collections::BTreeMap;
use std::time::Duration;
use vswitch::{ConnectionId, Output, Switch};

/// Something that happens, mostly at the switch with this index or at its owner.
#[derive(Clone, Copy)]
pub(super) enum Incident {
    Packet(usize, [u8; 2]),
    Port(usize),
    Key(u8),
    Move(usize),
    KillNode(usize),
    KillApp(usize),
}

/// What a run leaves.
#[derive(Default)]
pub(super) struct Record {
    pub(super) parts: BTreeMap<String, Vec<String>>,
    pub(super) moves: usize,
    pub(super) crashes: usize,
}

pub(super) struct Network {
    queue: EventQueue<Task>,
    rng: Seeded,
    nodes: Vec<Node>,
    switches: [Switch; 2],
    /// The node and the switch of each connection.
    connections: Vec<(usize, usize)>,
    links: BTreeMap<(End, End), Link>,
    log: Ownership,
    record: Record,
}

type Task = Box<dyn FnOnce(&mut Network)>;

#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum End {
    Node(usize),
    Switch(usize),
    App(usize),
    Log,
}

/// The historian's place in the chain.
const APP: usize = 1;
const VERSION: Version = Version::V1_4;

impl Network {
    pub(super) fn new(nodes: u64, delivery: Delivery, mut rng: Seeded) -> Self {
        let node = |id| {
            let apps = vec![
                Process::new(0, &mut rng),
                Process::new(APP, &mut rng).running(|| Box::new(Historian)),
            ];
            Node { apps, ..Node::new(NodeId(id), 0, 16, 0) }
        };
        let nodes = Vec::from_iter((1..=nodes).map(node));
        let switches = [1, 2].map(|dpid| Switch::new(Dpid(dpid), 3).with_versions(&[VERSION]));
        let (connections, links, log, record) = Default::default();
        let mut network = Self {
            queue: EventQueue::new(0),
            rng,
            nodes,
            switches,
            connections,
            links,
            log,
            record,
        };
        network.append(Op::Raise(Level::NEWEST));
        network.append(fixtures::set(Setting::Delivery(delivery)));
        (0..network.nodes.len()).for_each(|node| network.after(100_000, move |it| it.start(node)));
        network.after(200_000, Self::round);
        network
    }

    pub(super) fn run(mut self, steps: &[(Micros, Incident)], end: Micros) -> Record {
        steps.iter().for_each(|&(at, step)| self.after(at, move |it| it.take(step)));
        while let Some(task) = self.queue.next().filter(|_| self.queue.now() < end) {
            task(&mut self);
        }
        for switch in 0..self.switches.len() {
            let (dpid, owner) = (self.switches[switch].dpid(), &self.nodes[self.owner(switch)]);
            let state = owner
                .session_with(dpid)
                .and_then(|by| owner.sessions[&by].app_state()?.state(NAMES[APP]));
            let durable = self.log.app_record(dpid, NAMES[APP]).map(|it| &it.durable);
            let flows =
                self.switches[switch].flows().iter().filter(|it| cookie::is_apps(it.cookie));
            let flows = flows.map(|it| ofctl::fields(&it.fields).to_string()).collect();
            let parts = [("state", items(state)), ("log", items(durable)), ("flows", flows)];
            self.record
                .parts
                .extend(parts.map(|(part, items)| (format!("{part} {switch}"), items)));
        }
        let unordered = self
            .record
            .parts
            .iter_mut()
            .filter(|(part, _)| !ORDERED.iter().any(|it| part.starts_with(it)));
        unordered.for_each(|(_, items)| items.sort());
        let moves = self
            .log
            .migrations()
            .values()
            .filter(|it| matches!(it.state, migration::State::Done))
            .count();
        Record { moves, ..self.record }
    }

    fn take(&mut self, step: Incident) {
        match step {
            Incident::Packet(switch, bytes) => self.with_switch(switch, |it, now, out| {
                it.receive(PortNo(1), [&HEADER[..], &bytes].concat().into(), now, out)
            }),
            Incident::Port(switch) => self.with_switch(switch, |it, _, out| {
                it.set_port(PortNo(3), !it.ports()[&PortNo(3)].is_up(), out)
            }),
            Incident::Key(value) => {
                let write = AppWrite {
                    app: NAMES[APP].to_owned(),
                    key: "key".to_owned(),
                    value: Some(value.to_string()),
                    expects: None,
                };
                self.append(Op::SetApp { write, reason: String::new() });
            }
            Incident::Move(switch) => {
                let to = (self.owner(switch) + 1 + self.rng.below(2)) % self.nodes.len();
                let exact = Vec::from_iter(Protocol::ALL.into_iter().filter(|it| it.is_exact()));
                let protocol = exact[self.rng.below(exact.len())];
                self.append(Op::Open(MoveRequest {
                    dpid: self.switches[switch].dpid(),
                    candidates: vec![self.nodes[to].id],
                    protocol,
                    deadline_ms: 1_000,
                    nonce: self.queue.now(),
                    ..MoveRequest::default()
                }));
            }
            Incident::KillNode(switch) => self.kill(self.owner(switch)),
            Incident::KillApp(switch) => {
                let (node, down) = (self.owner(switch), self.rng.between(1_000, 400_000));
                (self.nodes[node].apps[APP].is_up, self.record.crashes) =
                    (false, self.record.crashes + 1);
                self.nudge(node);
                self.after(down, move |it| {
                    it.nodes[node].apps[APP].start();
                    it.nudge(node);
                });
            }
        }
    }

    fn kill(&mut self, node: usize) {
        let (dead, noticed) =
            (vec![(self.nodes[node].id, self.nodes[node].boot)], self.rng.between(5_000, 300_000));
        for by in Vec::from_iter(self.nodes[node].sessions.keys().copied()) {
            // A part of what it has written still arrives.
            let (switch, delay) = (self.connections[by.0 as usize].1, self.rng.number_below(3_000));
            self.after(delay, move |it| it.switches[switch].disconnect(by));
        }
        self.nodes[node].die();
        self.record.crashes += 1;
        self.after(noticed, |it| it.append(Op::NodesDown { nodes: dead }));
        self.after(noticed + 100_000, move |it| it.start(node));
    }

    fn start(&mut self, node: usize) {
        let now = self.queue.now();
        self.nodes[node].start(now);
        self.nodes[node].lease_until = Micros::MAX;
        for switch in 0..self.switches.len() {
            let (by, mut effects) = (ConnectionId(self.connections.len() as u64), Vec::new());
            self.connections.push((node, switch));
            let config = Config {
                version: VERSION,
                limit: Default::default(),
                slow_until: 0,
                workload: Workload::Apps,
                may_meter: false,
                seed: 0,
            };
            let session = Session::open(&mut self.nodes[node].io(now, None, &mut effects), config);
            self.nodes[node].sessions.insert(by, session);
            self.with_switch(switch, |it, _, out| it.connect(by, out));
            effects.into_iter().for_each(|effect| self.perform(by, effect));
        }
    }

    /// Does what the nodes' presence rounds and the leader do.
    fn round(&mut self) {
        let now = self.queue.now();
        let news = Vec::from_iter(
            self.nodes.iter_mut().filter(|node| node.up).filter_map(|node| node.announce(now)),
        );
        news.into_iter().for_each(|op| self.append(op));
        for (dpid, token) in Vec::from_iter(self.log.orphans()) {
            self.append(Op::Assign { dpid, token });
        }
        self.after(50_000, Self::round);
    }

    fn append(&mut self, op: Op) {
        let command = fixtures::command(op);
        for node in 0..self.nodes.len() {
            let command = command.clone();
            self.send(End::Log, End::Node(node), move |it| {
                it.nodes[node].view.apply(command);
                it.nudge(node);
            });
        }
        self.log.apply(command);
    }

    fn perform(&mut self, by: ConnectionId, effect: Effect) {
        let (node, switch) = self.connections[by.0 as usize];
        let here = End::Node(node);
        match effect {
            Effect::Write { bytes, .. } => self.send(here, End::Switch(switch), move |it| {
                it.with_switch(switch, |switch, now, out| switch.handle(by, &bytes, now, out));
            }),
            Effect::Tell { to, message } => {
                self.send(here, End::Node(to.0 as usize - 1), move |it| {
                    if let Some(by) = it.nodes[to.0 as usize - 1].session_with(message.dpid) {
                        it.with_session(by, |session, io| session.hear(io, message));
                    }
                })
            }
            Effect::AskApp { app, connection, input } => {
                self.send(here, End::App(app), move |it| it.ask(by, app, connection, input))
            }
            Effect::Propose(op) => self.send(here, End::Log, |it| it.append(op)),
            Effect::Wake(at) => {
                self.queue.at(at, Box::new(move |it| it.with_session(by, Session::wake)))
            }
            Effect::Nudge => self.after(0, move |it| it.with_session(by, Session::follow_log)),
            Effect::Violation(what) if what.ends_with(MISTAKE) => {}
            Effect::Violation(_) | Effect::Close => {
                self.record
                    .parts
                    .entry("complaints".to_owned())
                    .or_default()
                    .push(format!("{effect:?} at {}", self.queue.now()));
            }
            _ => {}
        }
    }

    fn ask(&mut self, by: ConnectionId, app: usize, connection: u64, input: Input) {
        let node = self.connections[by.0 as usize].0;
        let process = &mut self.nodes[node].apps[app];
        if process.is_up
            && process.connection == connection
            && let Some((_, reply)) = process.runner.handle(input)
        {
            self.send(End::App(app), End::Node(node), move |it| {
                it.with_session(by, |session, io| session.take_reply(io, app, reply))
            });
        }
    }

    fn with_switch(
        &mut self,
        switch: usize,
        act: impl FnOnce(&mut Switch, Duration, &mut Vec<Output>),
    ) {
        let mut out = Vec::new();
        act(&mut self.switches[switch], Duration::from_micros(self.queue.now()), &mut out);
        for output in out {
            match output {
                Output::Send { to, frame } => self.send(
                    End::Switch(switch),
                    End::Node(self.connections[to.0 as usize].0),
                    move |it| {
                        it.with_session(to, |session, io| session.receive(io, frame, false));
                    },
                ),
                Output::Emit { ref data, .. } if let Some(text) = data.strip_prefix(&HEADER) => {
                    let text = String::from_utf8_lossy(text);
                    let (kind, what) = text.split_once(' ').unwrap_or_default();
                    // Either switch may win a ticket.
                    let part =
                        if kind == "ticket" { kind.to_owned() } else { format!("{kind} {switch}") };
                    self.record.parts.entry(part).or_default().push(what.to_owned());
                }
                _ => {}
            }
        }
    }

    fn with_session(&mut self, by: ConnectionId, act: impl FnOnce(&mut Session, &mut Io<'_>)) {
        let (node, mut effects) = (&mut self.nodes[self.connections[by.0 as usize].0], Vec::new());
        let Some(mut session) = node.sessions.remove(&by) else { return };
        act(&mut session, &mut node.io(self.queue.now(), None, &mut effects));
        node.sessions.insert(by, session);
        effects.into_iter().for_each(|effect| self.perform(by, effect));
    }

    fn nudge(&mut self, node: usize) {
        for by in Vec::from_iter(self.nodes[node].sessions.keys().copied()) {
            self.with_session(by, Session::follow_log);
        }
    }

    fn owner(&self, switch: usize) -> usize {
        self.log.owner_of(self.switches[switch].dpid()).map_or(0, |node| node.0 as usize - 1)
    }

    fn send(&mut self, from: End, to: End, task: impl FnOnce(&mut Self) + 'static) {
        let link = self
            .links
            .entry((from, to))
            .or_insert_with(|| Link::new(Link::draw_mean(&mut self.rng)));
        self.queue.at(link.arrival(self.queue.now(), &mut self.rng), Box::new(task));
    }

    fn after(&mut self, delay: Micros, task: impl FnOnce(&mut Self) + 'static) {
        self.queue.after(delay, Box::new(task));
    }
}

fn items(state: Option<&State>) -> Vec<String> {
    state
        .into_iter()
        .flat_map(State::iter)
        .map(|(key, value)| format!("{key}={}", String::from_utf8_lossy(value)))
        .collect()
}
