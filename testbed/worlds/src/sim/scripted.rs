//! A cluster that a test drives step by step: some nodes and one switch, without chance.

use super::event_queue::Micros;
use super::node::Node;
use super::session::{Config, Effect, Io, Session};
use super::workload::Workload;
use crate::fixtures::set;
use bytes::Bytes;
use migration::delivery::Delivery;
use migration::gate::Limit;
use migration::{Migration, MoveRequest, NodeId, Protocol, Rule};
use network::declared::{Status, Target};
use network::{AppEvent, PolicyChange};
use openflow::framing::Frames;
use openflow::{ErrorCode, ErrorMessage, FlowMod, Frame, Hello, Message, Version, Xid};
use seat::{Body, HandOver};
use state::{Command, Level, Op, Ownership, Setting, Succession};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use vswitch::{ConnectionId, Flow, Output, Switch};

/// Nodes with the built-in forwarding, and their switch. Each call returns once only delayed messages are on their way.
#[derive(Debug)]
pub struct Scripted {
    /// The switch.
    pub switch: Switch,
    /// The flows that the switch refuses to add, as if its table were full.
    pub refuses: fn(&FlowMod) -> bool,
    /// Whether the switch exceeds its limit of packet-ins.
    pub is_overloaded: bool,
    /// Whether each [`Write`] has the switch's flows. That takes long for thousands.
    pub records_flows: bool,
    /// The one-way delay from a node to the switch and to the log. Between two nodes, the greater one counts. A node with a
    /// delay tells the log of no change of its session.
    pub delays: BTreeMap<NodeId, Duration>,
    /// How long the log takes for each proposal.
    pub commit_time: Duration,
    /// Until when packet-ins wait at a node. A session reads it when it begins.
    pub busy_until: BTreeMap<NodeId, Duration>,
    version: Version,
    now: Micros,
    nodes: Vec<Node>,
    log: Ownership,
    /// The request that has gone to the owner, until the log has a migration for it.
    asked: Option<MoveRequest>,
    delayed: BTreeMap<Micros, Vec<Task>>,
    queue: VecDeque<Task>,
    wakes: BTreeSet<Micros>,
    /// Replies to barriers, while they are held back.
    held: Option<Vec<Task>>,
    writes: Vec<Write>,
    events: Vec<AppEvent>,
}

/// A flow-mod, group-mod or meter-mod that a node has sent.
#[derive(Clone, Debug)]
pub struct Write {
    /// The message.
    pub message: Message,
    /// Whether the switch has answered with an error.
    pub is_refused: bool,
    /// The switch's flows right after it.
    pub flows: Vec<Flow>,
}

#[derive(Debug)]
enum Task {
    ToSwitch(NodeId, Bytes),
    ToNode(NodeId, Box<Frame>),
    ToPeer(NodeId, Box<HandOver>),
    FollowLog(NodeId),
    Apply(NodeId, Box<Command>),
    Propose(Box<Op>),
}

/// The connection of another program. Each node's connection has the node's number.
const OUTSIDER: ConnectionId = ConnectionId(0);
/// The time that a move has.
const DEADLINE_MS: u64 = 10_000;
/// Packet-ins a second that a node answers for an overloaded switch.
const CEILING: u32 = 5_000;

impl Scripted {
    /// Returns a cluster of two for which nothing is declared. The switch must speak `version`, and is not connected yet.
    pub fn new(switch: Switch, version: Version) -> Self {
        Self::with_nodes(switch, version, 2)
    }

    /// Returns the same with so many nodes.
    pub fn with_nodes(switch: Switch, version: Version, nodes: u64) -> Self {
        let node = |id| Node { declared: Arc::default(), ..Node::new(NodeId(id), 0, 1, 0) };
        let mut cluster = Self {
            switch,
            refuses: |_| false,
            is_overloaded: false,
            records_flows: true,
            delays: BTreeMap::new(),
            commit_time: Duration::ZERO,
            busy_until: BTreeMap::new(),
            version,
            now: 0,
            nodes: (1..=nodes).map(node).collect(),
            log: Ownership::default(),
            asked: None,
            delayed: BTreeMap::new(),
            queue: VecDeque::new(),
            wakes: BTreeSet::new(),
            held: None,
            writes: Vec::new(),
            events: Vec::new(),
        };
        cluster.append(Op::Raise(Level::NEWEST));
        // Without bundles and their cursor, every write is one of the tables.
        cluster.append(set(Setting::Delivery(Delivery::AtLeastOnce)));
        cluster.settle();
        cluster
    }

    /// Connects the switch to all nodes.
    pub fn connect(&mut self) {
        self.ids().for_each(|node| self.open(node));
        self.settle();
    }

    /// Lets time pass.
    pub fn run_for(&mut self, time: Duration) {
        let end = self.now + time.as_micros() as Micros;
        while let Some(at) = self.wakes.first().copied().filter(|at| *at <= end) {
            self.wakes.remove(&at);
            self.advance_clock(at);
            self.queue.extend(self.delayed.remove(&at).into_iter().flatten());
            for node in self.ids() {
                self.with_session(node, Session::wake);
            }
            self.settle();
        }
        self.advance_clock(end);
    }

    /// Changes the policy in the log.
    pub fn change_policy(&mut self, change: PolicyChange) {
        let expects = self.log.policy().revision;
        for op in Op::set_policy(&change, 0, expects, String::new(), String::new()) {
            self.append(op);
        }
        self.settle();
    }

    /// Does the same with numbered lists, as a node of cluster level 5 does.
    pub fn edit_policy(&mut self, change: PolicyChange) {
        self.change_policy(self.log.policy().number(change));
    }

    /// Replaces all that is declared. The target's revision must be a new one.
    pub fn declare(&mut self, target: Target) {
        let target = Arc::new(target);
        self.nodes.iter_mut().for_each(|node| node.declared = Arc::clone(&target));
        self.queue.extend(self.ids().map(Task::FollowLog));
        self.settle();
    }

    /// Returns the switch's owner.
    pub fn owner(&self) -> Option<NodeId> {
        self.log.switches().get(&self.switch.dpid())?.owner
    }

    /// Returns the switch's standbys.
    pub fn standbys(&self) -> &[NodeId] {
        self.log.standbys_of(self.switch.dpid())
    }

    /// Moves the switch to another node.
    pub fn migrate(&mut self) {
        let others = self.ids().filter(|node| Some(*node) != self.owner()).collect();
        self.open_move(others, Protocol::default(), Rule::default());
    }

    /// Runs a move until the log has its end; returns that time and its record, unless it misses its deadline.
    pub fn race(
        &mut self,
        candidates: &[NodeId],
        protocol: Protocol,
        rule: Rule,
    ) -> Option<(Duration, Migration)> {
        let began = self.now;
        self.open_move(candidates.to_vec(), protocol, rule);
        while self.asked.is_some() || self.log.migration_of(self.switch.dpid()).is_some() {
            let next = self.wakes.first().filter(|at| **at < began + 1_000 * DEADLINE_MS)?;
            self.run_for(Duration::from_micros(next - self.now));
        }
        let record = self.log.migrations().values().next_back()?.clone();
        Some((Duration::from_micros(self.now - began), record))
    }

    /// Kills the owner. The other node takes over, and the dead one comes back as a standby.
    pub fn fail_over(&mut self) {
        let Some(owner) = self.owner() else { return };
        let boot = self.node(owner).boot;
        self.node(owner).die();
        self.switch.disconnect(ConnectionId(owner.0));
        self.append(Op::NodesDown { nodes: vec![(owner, boot)] });
        self.settle();
        let now = self.now;
        self.node(owner).start(now);
        self.open(owner);
        self.settle();
    }

    /// Restarts the switch, which connects again at once.
    pub fn restart_switch(&mut self) {
        self.switch.restart();
        self.connect();
    }

    /// Sends the switch a message as another program does, such as `ovs-ofctl`; returns its error.
    pub fn send_as_outsider(&mut self, message: Message) -> Result<(), ErrorCode> {
        let (now, mut out) = (Duration::from_micros(self.now), Vec::new());
        self.switch.connect(OUTSIDER, &mut out);
        let hello = Hello::offering(&[self.version]).map(Message::Hello);
        for message in hello.into_iter().chain([message]) {
            let mut bytes = Vec::new();
            openflow::encode(self.version, Xid(0), &message, &mut bytes)
                .map_err(|_| ErrorCode::BAD_REQUEST_TYPE)?;
            self.switch.handle(OUTSIDER, &bytes.into(), now, &mut out);
        }
        self.switch.disconnect(OUTSIDER);
        let error = first_error(&out);
        self.emit(out);
        self.settle();
        error.map_or(Ok(()), Err)
    }

    /// Holds back the switch's replies to barriers from now on.
    pub fn hold_barriers(&mut self) {
        self.held.get_or_insert_default();
    }

    /// Delivers those replies, and all further ones.
    pub fn release_barriers(&mut self) {
        self.queue.extend(self.held.take().into_iter().flatten());
        self.settle();
    }

    /// Returns what the nodes have written since the last call.
    pub fn take_writes(&mut self) -> Vec<Write> {
        std::mem::take(&mut self.writes)
    }

    /// Returns what the nodes have reported to the cluster since the last call.
    pub fn take_events(&mut self) -> Vec<AppEvent> {
        std::mem::take(&mut self.events)
    }

    /// Returns the state of each declared object, as the owner knows it.
    pub fn declared_states(&self) -> Vec<Status> {
        let owner = self.nodes.iter().filter(|node| Some(node.id) == self.owner());
        owner.flat_map(|node| node.sessions.values()).flat_map(Session::declared_states).collect()
    }

    fn open_move(&mut self, candidates: Vec<NodeId>, protocol: Protocol, rule: Rule) {
        let (dpid, reason, nonce) = (self.switch.dpid(), String::new(), self.now);
        let deadline_ms = DEADLINE_MS;
        let request = MoveRequest { dpid, candidates, protocol, rule, reason, deadline_ms, nonce };
        let from = self.owner().unwrap_or_default();
        match Succession::of(&self.log, &request, from) {
            Some(succession) => {
                self.asked = Some(request);
                let migration = succession.id();
                for &to in &succession.request.candidates {
                    let message = HandOver { dpid, migration, from, body: Body::Expect };
                    self.send(&[to], Task::ToPeer(to, Box::new(message)));
                }
                let body =
                    Body::HandOn(Box::new(Succession { at_ms: self.now / 1_000, ..succession }));
                self.send(
                    &[from],
                    Task::ToPeer(from, Box::new(HandOver { dpid, migration, from, body })),
                );
            }
            None => self.append(Op::Open(request)),
        }
        self.settle();
    }

    fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes.len() as u64).map(NodeId)
    }

    /// Queues a task behind the delay of the nodes that it travels from or to.
    fn send(&mut self, ends: &[NodeId], task: Task) {
        let commit = (matches!(task, Task::Propose(_)) && !self.commit_time.is_zero())
            .then_some(self.commit_time);
        let way = ends.iter().filter_map(|node| self.delays.get(node)).max().copied();
        let Some(delay) = way.into_iter().chain(commit).reduce(|way, commit| way + commit) else {
            return self.queue.push_back(task);
        };
        let at = self.now + delay.as_micros() as Micros;
        self.delayed.entry(at).or_default().push(task);
        self.wakes.insert(at);
    }

    fn node(&mut self, id: NodeId) -> &mut Node {
        &mut self.nodes[id.0 as usize - 1]
    }

    fn advance_clock(&mut self, to: Micros) {
        let shed = if self.is_overloaded { to - self.now } else { 0 };
        for node in &mut self.nodes {
            node.excess.shed += shed;
            node.excess.per_second = self.is_overloaded.then_some(CEILING);
        }
        self.now = to;
    }

    fn open(&mut self, node: NodeId) {
        let config = Config {
            version: self.version,
            limit: Limit::default(),
            slow_until: self.busy_until.get(&node).map_or(0, |until| until.as_micros() as Micros),
            workload: Workload::Pipeline,
            may_meter: true,
            seed: 0,
        };
        let (now, mut effects, mut out) = (self.now, Vec::new(), Vec::new());
        let record = self.node(node);
        record.lease_until = Micros::MAX;
        let session = Session::open(&mut record.io(now, None, &mut effects), config);
        record.sessions.insert(ConnectionId(node.0), session);
        self.switch.connect(ConnectionId(node.0), &mut out);
        self.emit(out);
        self.perform(node, effects);
    }

    /// Delivers messages, and keeps the log up to date, until nothing is left to do.
    fn settle(&mut self) {
        loop {
            while let Some(task) = self.queue.pop_front() {
                self.carry_out(task);
            }
            let now = self.now;
            let news = self
                .nodes
                .iter_mut()
                .filter(|node| node.up && !self.delays.contains_key(&node.id))
                .find_map(|node| node.announce(now));
            let is_served = |dpid| {
                self.log.switches().get(dpid).is_some_and(|switch| !switch.connected.is_empty())
            };
            let orphans: Vec<_> = self.log.orphans().collect();
            let orphan = orphans.iter().find(|(dpid, _)| is_served(dpid));
            match news.or(orphan.map(|&(dpid, token)| Op::Assign { dpid, token })) {
                Some(op) => self.append(op),
                None => return,
            }
        }
    }

    fn carry_out(&mut self, task: Task) {
        match task {
            Task::ToSwitch(node, bytes) => self.arrive_at_switch(node, &bytes),
            Task::ToNode(node, frame) => {
                self.with_session(node, |session, io| session.receive(io, *frame, false));
            }
            Task::ToPeer(_, message) if message.body == Body::Declined => {
                self.asked.take().into_iter().for_each(|request| self.append(Op::Open(request)));
            }
            Task::ToPeer(node, message) => {
                self.with_session(node, |session, io| session.hear(io, *message));
            }
            Task::FollowLog(node) => self.with_session(node, Session::follow_log),
            Task::Apply(node, command) => self.apply(node, *command),
            Task::Propose(op) => self.append(*op),
        }
    }

    fn append(&mut self, op: Op) {
        let command = Command { actor: String::new(), at_ms: self.now / 1_000, origin: None, op };
        self.log.apply(command.clone());
        self.asked.take_if(|it| self.log.migration_of(it.dpid).is_some());
        for node in self.ids() {
            if self.delays.contains_key(&node) {
                self.send(&[node], Task::Apply(node, Box::new(command.clone())));
            } else {
                self.apply(node, command.clone());
            }
        }
    }

    fn apply(&mut self, node: NodeId, command: Command) {
        self.node(node).view.apply(command);
        self.queue.push_back(Task::FollowLog(node));
    }

    fn arrive_at_switch(&mut self, node: NodeId, bytes: &Bytes) {
        let Some(Ok(frame)) = Frames::of(bytes.clone()).next() else { return };
        let (by, mut out) = (ConnectionId(node.0), Vec::new());
        let message = if let Message::BundleAdd(add) = &frame.message {
            &*add.message
        } else {
            &frame.message
        };
        match message {
            Message::FlowMod(flow) if (self.refuses)(flow) => {
                let data = bytes.slice(..bytes.len().min(ErrorMessage::MAX_QUOTE));
                let message =
                    Message::Error(ErrorMessage { code: ErrorCode::FLOW_MOD_TABLE_FULL, data });
                out.push(Output::Send { to: by, frame: Frame { message, ..frame } });
            }
            _ => self.switch.handle(by, bytes, Duration::from_micros(self.now), &mut out),
        }
        if let Message::FlowMod(_)
        | Message::GroupMod(_)
        | Message::MeterMod(_)
        | Message::BundleAdd(_)
        | Message::BundleControl(_) = frame.message
        {
            let flows = if self.records_flows { self.switch.flows().to_vec() } else { Vec::new() };
            let is_refused = first_error(&out).is_some();
            self.writes.push(Write { message: frame.message, is_refused, flows });
        }
        self.emit(out);
    }

    fn emit(&mut self, out: Vec<Output>) {
        for output in out {
            let Output::Send { to, frame } = output else { continue };
            let is_barrier = frame.message == Message::BarrierReply;
            let task = Task::ToNode(NodeId(to.0), Box::new(frame));
            match &mut self.held {
                _ if to == OUTSIDER => {}
                Some(held) if is_barrier => held.push(task),
                _ => self.send(&[NodeId(to.0)], task),
            }
        }
    }

    fn with_session(&mut self, id: NodeId, act: impl FnOnce(&mut Session, &mut Io<'_>)) {
        let (now, by, mut effects) = (self.now, ConnectionId(id.0), Vec::new());
        let node = self.node(id);
        let Some(mut session) = node.sessions.remove(&by) else { return };
        act(&mut session, &mut node.io(now, None, &mut effects));
        node.sessions.insert(by, session);
        self.perform(id, effects);
    }

    fn perform(&mut self, node: NodeId, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Write { bytes, .. } => self.send(&[node], Task::ToSwitch(node, bytes)),
                Effect::Tell { to, message } => {
                    self.send(&[node, to], Task::ToPeer(to, Box::new(message)))
                }
                Effect::Propose(op) => self.send(&[node], Task::Propose(Box::new(op))),
                Effect::Nudge => self.queue.push_back(Task::FollowLog(node)),
                Effect::Wake(at) => drop(self.wakes.insert(at)),
                Effect::Reported(event) => self.events.push(event),
                // The rest is for the ledgers and faults of a seeded run.
                _ => {}
            }
        }
    }
}

fn first_error(out: &[Output]) -> Option<ErrorCode> {
    out.iter().find_map(|output| match output {
        Output::Send { frame: Frame { message: Message::Error(error), .. }, .. } => {
            Some(error.code)
        }
        _ => None,
    })
}
