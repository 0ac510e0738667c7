//! The whole world of one run, in virtual time: nodes, switches, what connects them, and the log.
//!
//! ```text
//!   queue  --> Event --> a node's session, the log, a switch --> Effect, Output --> queue
//!                                                  ^
//!                                    faults occur at the boundaries between effects
//! ```
//!
//! `wires` carries messages, `cluster` is the log and the leases, `distance` changes the timing, `inject` injects faults,
//! `operator` is the administrator, `verdict` looks whether all is well in the end. `rules`, `apps` and `guests` drive and
//! judge one workload each.

mod apps;
mod cluster;
mod distance;
mod guest_delivery;
mod guests;
mod inject;
mod operator;
mod pauses;
mod rules;
mod verdict;
mod wires;

pub(super) use apps::StateWatch;
pub(super) use guests::GuestWatch;
pub(super) use rules::RulesWatch;

use super::apps::{NAMES, Process};
use super::event_queue::{EventQueue, Micros};
use super::faults::FaultPlan;
use super::link::Link;
use super::log::{Log, Proposer};
use super::node::Node;
use super::session::Stamp;
use super::switch::Switch;
use super::trace::Trace;
use super::{Activity, Outcome, Scenario, Tally, Workload};
use crate::fixtures::{command, set};
use crate::seeded::Seeded;
use apps::AppRun;
use baton_app::protocol::{Input, Reply};
use bytes::Bytes;
use migration::NodeId;
use migration::delivery::Delivery;
use migration::gate::Limit;
use openflow::{Dpid, Frame};
use operator::Operator;
use seat::HandOver;
use state::{Level, Op, Setting};
use std::collections::BTreeMap;
use vswitch::{ConnectionId, FOREIGN_MASTER};
use wires::{Connection, Stream};

/// The world of one run.
#[derive(Debug)]
pub(super) struct World {
    scenario: Scenario,
    queue: EventQueue<Event>,
    /// Delays, and which of several things happens.
    rng: Seeded,
    nodes: Vec<Node>,
    switches: Vec<Switch>,
    connections: Vec<Connection>,
    streams: BTreeMap<(NodeId, NodeId), Stream>,
    /// Mean delays between a switch and a node.
    distances: BTreeMap<(usize, NodeId), Micros>,
    log: Log,
    faults: FaultPlan,
    /// When each fault may delay packet-ins, and by how much.
    pauses: Vec<(vswitch::oracle::Span, Micros)>,
    operators: Vec<Operator>,
    /// What a gate may hold back in this run.
    limit: Limit,
    tally: Tally,
    trace: Trace,
    violations: Vec<String>,
    /// Since when all operators are done.
    done_at: Option<Micros>,
    /// When a migration could last be asked for.
    progress_since: Micros,
    /// For each switch, the first packet-in of the last trial, and when its result is looked at.
    trial: Option<(Vec<u64>, Micros)>,
    over: bool,
    flaw: Option<distance::Flaw>,
}

/// Something that happens.
#[derive(Clone, Debug)]
enum Event {
    /// A switch tries to connect to a node.
    Dial {
        switch: usize,
        node: NodeId,
    },
    /// A node's process sees a new connection.
    Accept(ConnectionId),
    ToSwitch {
        by: ConnectionId,
        bytes: Bytes,
        stamp: Stamp,
    },
    ToNode {
        by: ConnectionId,
        frame: Box<Frame>,
    },
    EndAtSwitch(ConnectionId),
    /// A controller that is none of ours leaves a switch.
    ForeignMasterLeaves(usize),
    EndAtNode(ConnectionId),
    /// A session looks at its timers.
    Wake(ConnectionId),
    /// A session looks at the log.
    Nudge {
        node: NodeId,
        run: u32,
        dpid: Dpid,
    },
    /// A node learns that messages to or from another were dropped.
    PeerLost {
        node: NodeId,
        peer: NodeId,
    },
    /// A message between two nodes arrives.
    PeerMessage {
        to: NodeId,
        run: u32,
        epoch: u32,
        message: Box<HandOver>,
    },
    /// A proposal arrives where the leader was thought to be.
    Ask(u64),
    /// A majority has a proposal.
    Commit {
        number: u64,
        term: u64,
    },
    /// A node hears what came of its proposal.
    Reply {
        node: NodeId,
        run: u32,
        proposer: Proposer,
    },
    /// A node applies entries.
    Apply {
        node: NodeId,
        run: u32,
    },
    /// A node renews its lease.
    Renew {
        node: NodeId,
        run: u32,
    },
    Presence {
        node: NodeId,
        run: u32,
        round: u64,
    },
    Placement {
        node: NodeId,
        term: u64,
    },
    /// Somebody looks whether the log has a leader.
    Heartbeat,
    /// A node's process starts again.
    Start(NodeId),
    /// Packets come in at a switch.
    Packets(usize),
    SwitchTick(usize),
    Operator(usize),
    Settle,
    /// An operator gives all switches another list of rules.
    ChangeRules,
    ToApp {
        to: AppRun,
        input: Box<Input>,
    },
    FromApp {
        from: AppRun,
        dpid: Dpid,
        reply: Box<Reply>,
    },
    /// An application starts again after this run.
    StartApp(AppRun),
    /// A node's guest dies, or hangs.
    FailGuest {
        node: NodeId,
        hangs_until: Option<Micros>,
    },
    /// A node's guest has been away for long.
    CheckGuestless(NodeId),
}

/// Virtual time at which a run begins: every node has been up for longer than a cold start takes.
const BEGINNING: Micros = 20_000_000;
/// How long nodes answer slowly in a run with overload.
const OVERLOAD: Micros = 2_500_000;
/// Events after which a run is given up: something goes round in circles.
const MAX_EVENTS: u64 = 3_000_000;

impl World {
    /// Returns the world of a scenario, at its beginning.
    pub(super) fn new(scenario: &Scenario) -> Self {
        let seed = Seeded::new(scenario.seed);
        let mut rng = seed.fork(1);
        let node_ids: Vec<NodeId> =
            (1..=rng.between(3, 5) + scenario.more_nodes).map(NodeId).collect();
        let places = if rng.one_in(8) { 1 } else { 16 };
        let mut node = |id| {
            let lag =
                if rng.one_in(4) { rng.between(2_000, 60_000) } else { rng.between(50, 2_000) };
            Node::new(id, lag, places, 0)
        };
        let nodes: Vec<Node> = node_ids.iter().map(|&id| node(id)).collect();
        let count = if rng.one_in(3) { 2 } else { 1 };
        let switches: Vec<Switch> = (1..=count)
            .map(|dpid| Switch::new(Dpid(dpid), scenario.workload, seed.fork(100 + dpid)))
            .collect();
        // Without this draw, the seeds in tests and bug reports would give other runs.
        _ = scenario.faults > 0 && rng.one_in(10);
        let usual = Limit::default();
        let limit = Limit { packets: scenario.held_packets.unwrap_or(usual.packets), ..usual };
        let mut world = Self {
            queue: EventQueue::new(BEGINNING),
            nodes,
            connections: Vec::new(),
            streams: BTreeMap::new(),
            distances: BTreeMap::new(),
            log: Log::default(),
            faults: FaultPlan::new(seed.fork(2)),
            operators: Operator::share(scenario.migrations, switches.len(), &seed),
            switches,
            limit,
            tally: Tally::default(),
            trace: Trace::new(scenario.trace),
            violations: Vec::new(),
            done_at: None,
            progress_since: BEGINNING,
            trial: None,
            over: false,
            flaw: None,
            pauses: Vec::new(),
            scenario: scenario.clone(),
            rng,
        };
        world.lay_wires(&node_ids);
        world.begin();
        world
    }

    fn lay_wires(&mut self, nodes: &[NodeId]) {
        for &from in nodes {
            for switch in 0..self.switches.len() {
                let mean = Link::draw_mean(&mut self.rng);
                self.distances.insert((switch, from), mean);
            }
            for &to in nodes.iter().filter(|&&to| to != from) {
                let stream = Stream::new(Link::draw_mean(&mut self.rng));
                self.streams.insert((from, to), stream);
            }
        }
    }

    fn begin(&mut self) {
        self.elect();
        self.append(command(Op::Raise(Level::NEWEST)));
        if self.scenario.delivery != Delivery::ExactlyOnce {
            self.append(command(set(Setting::Delivery(self.scenario.delivery))));
        }
        if self.scenario.workload == Workload::Pipeline {
            for op in self.draw_rules() {
                self.append(command(op));
            }
        }
        for id in self.node_ids() {
            if self.scenario.workload == Workload::Apps {
                let apps = (0..NAMES.len()).map(|app| Process::new(app, &mut self.rng)).collect();
                self.node_mut(id).apps = apps;
            }
            self.start_rounds(id);
            for switch in 0..self.switches.len() {
                let delay = self.rng.between(0, 20_000);
                self.queue.after(delay, Event::Dial { switch, node: id });
            }
        }
        self.queue.after(HEARTBEAT_EVERY, Event::Heartbeat);
        for switch in 0..self.switches.len() {
            self.queue.after(0, Event::Packets(switch));
            self.queue.after(SWITCH_TICK_EVERY, Event::SwitchTick(switch));
            self.queue.after(0, Event::Operator(switch));
        }
    }

    /// Lets time pass until all operators are done and all is quiet.
    pub(super) fn run(mut self) -> Outcome {
        let mut events = 0;
        while !self.over
            && let Some(event) = self.queue.next()
        {
            events += 1;
            if events > MAX_EVENTS {
                self.violate("the run does not come to an end".to_owned());
                break;
            }
            self.happen(event);
        }
        self.tally.events = events;
        self.sum_up();
        let Self { violations, tally, trace, faults, .. } = self;
        Outcome { violations, tally, trace, coverage: faults.coverage }
    }

    fn happen(&mut self, event: Event) {
        let now = self.queue.now();
        if let Some(node) = self.process_of(&event) {
            let paused_until = self.node(node).paused_until;
            if paused_until > now {
                return self.queue.put_off(paused_until, event);
            }
        }
        match event {
            Event::Dial { switch, node } => self.dial(switch, node),
            Event::Accept(by) => self.accept(by),
            Event::ToSwitch { by, bytes, stamp } => self.arrive_at_switch(by, &bytes, stamp),
            Event::ToNode { by, frame } => self.arrive_at_node(by, *frame),
            Event::EndAtSwitch(by) => self.end_at_switch(by),
            Event::EndAtNode(by) => self.end_at_node(by),
            Event::ForeignMasterLeaves(switch) => {
                self.switches[switch].inner.disconnect(FOREIGN_MASTER)
            }
            Event::Wake(by) => self.with_session(by, |session, io| session.wake(io)),
            Event::Nudge { node, run, dpid } => self.nudge(node, run, dpid),
            Event::PeerMessage { to, run, epoch, message } => {
                self.deliver(to, run, epoch, *message)
            }
            Event::PeerLost { node, peer } => self.lose_peer(node, peer),
            Event::Ask(number) => self.ask(number),
            Event::Commit { number, term } => self.commit(number, term),
            Event::Reply { node, run, proposer } => self.reply(node, run, proposer),
            Event::Apply { node, run } => self.apply(node, run),
            Event::Renew { node, run } => self.renew(node, run),
            Event::Presence { node, run, round } => self.presence(node, run, round),
            Event::Placement { node, term } => self.placement(node, term),
            Event::Heartbeat => self.heartbeat(),
            Event::Start(node) => self.start(node),
            Event::Packets(switch) => self.packets(switch),
            Event::SwitchTick(switch) => self.switch_tick(switch),
            Event::Operator(switch) => self.operator(switch),
            Event::Settle => self.settle(),
            Event::ChangeRules => self.change_rules(),
            Event::ToApp { to, input } => self.arrive_at_app(to, *input),
            Event::FromApp { from, dpid, reply } => self.arrive_from_app(from, dpid, *reply),
            Event::StartApp(after) => self.start_app(after),
            Event::FailGuest { node, hangs_until } => self.end_guest(node, hangs_until),
            Event::CheckGuestless(node) => self.check_guestless(node),
        }
    }

    /// Returns the node whose process the event happens to.
    fn process_of(&self, event: &Event) -> Option<NodeId> {
        match event {
            Event::Accept(by)
            | Event::EndAtNode(by)
            | Event::Wake(by)
            | Event::ToNode { by, .. } => Some(self.connection(*by).node),
            Event::Nudge { node, .. }
            | Event::Reply { node, .. }
            | Event::Apply { node, .. }
            | Event::Renew { node, .. }
            | Event::Presence { node, .. }
            | Event::FailGuest { node, .. }
            | Event::Placement { node, .. } => Some(*node),
            Event::FromApp { from, .. } => Some(from.node),
            Event::PeerMessage { to, .. } | Event::PeerLost { node: to, .. } => Some(*to),
            _ => None,
        }
    }

    fn now(&self) -> Micros {
        self.queue.now()
    }

    fn node_ids(&self) -> Vec<NodeId> {
        self.nodes.iter().map(|node| node.id).collect()
    }

    fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.0 as usize - 1]
    }

    fn node_mut(&mut self, id: NodeId) -> &mut Node {
        &mut self.nodes[id.0 as usize - 1]
    }

    fn is_run(&self, node: NodeId, run: u32) -> bool {
        self.node(node).up && self.node(node).run == run
    }

    fn switch_of(&self, dpid: Dpid) -> usize {
        dpid.0 as usize - 1
    }

    fn violate(&mut self, what: String) {
        let now = self.now();
        self.trace.say(now, || format!("VIOLATION {what}"));
        if self.violations.len() < MAX_VIOLATIONS {
            self.violations.push(format!("at {:.3} ms: {what}", now as f64 / 1_000.0));
        }
    }

    fn count(&mut self, activity: Activity) {
        *self.tally.activities.entry(activity).or_default() += 1;
    }

    /// Returns whether nothing may fail in this run.
    fn is_faultless(&self) -> bool {
        self.scenario.faults == 0
    }
}

const HEARTBEAT_EVERY: Micros = 50_000;
const SWITCH_TICK_EVERY: Micros = 1_000_000;
const MAX_VIOLATIONS: usize = 20;
