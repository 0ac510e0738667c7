//! Connections between switches and nodes, streams between nodes, and what travels on them.

use super::{Activity, AppRun, Event, SWITCH_TICK_EVERY, Workload, World};
use crate::numbered::Numbered;
use crate::seeded::Seeded;
use crate::sim::event_queue::Micros;
use crate::sim::faults::{Boundary, Fault};
use crate::sim::link::Link;
use crate::sim::log::Proposer;
use crate::sim::session::{Config, Effect, Io, Kind, Session, Stamp, told};
use crate::sim::switch::{BarrierFault, Switch};
use bytes::Bytes;
use migration::NodeId;
use openflow::{AsyncKind, Dpid, ErrorCode, ErrorMessage, Frame, Message};
use seat::HandOver;
use std::time::Duration;
use vswitch::oracle::{self, Harm, Recipients, Span};
use vswitch::{Change, ConnectionId, FOREIGN_MASTER, Output};

/// The longest time before a switch dials again.
pub(super) const MAX_BACKOFF: Micros = 2_000_000;
/// How long another controller than ours may be the only one that answers.
const FOREIGN_MASTER_STAYS: Micros = 1_000_000;

/// One connection of a switch with one run of a node.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) switch: usize,
    pub(super) node: NodeId,
    pub(super) run: u32,
    to_switch: Link,
    to_node: Link,
    pub(super) open_at_switch: bool,
    pub(super) open_at_node: bool,
    /// What is on the way is lost.
    pub(super) deaf: bool,
    /// Whether the node has ended its handshake, and has set its masks.
    has_masks: bool,
    /// The fault in the switch's ledger with which the node has declined copies, until it asks for them again.
    dismissal: Option<usize>,
    /// The fault in the ledger that lasts until the switch has closed it.
    pub(super) fault: Option<usize>,
}

/// The stream from one node to another.
#[derive(Debug)]
pub(super) struct Stream {
    link: Link,
    /// Number of this stream; what was sent on an older one is lost.
    pub(super) epoch: u32,
    pub(super) broken_until: Micros,
}

impl Stream {
    pub(super) fn new(mean: Micros) -> Self {
        Self { link: Link::new(mean), epoch: 0, broken_until: 0 }
    }
}

impl World {
    pub(super) fn connection(&self, by: ConnectionId) -> &Connection {
        &self.connections[by.0 as usize]
    }

    pub(super) fn connection_mut(&mut self, by: ConnectionId) -> &mut Connection {
        &mut self.connections[by.0 as usize]
    }

    /// Returns the open connections of a node or a switch, as `of` says.
    pub(super) fn connections_where(&self, of: impl Fn(&Connection) -> bool) -> Vec<ConnectionId> {
        let mine = |(_, c): &(u64, &Connection)| (c.open_at_switch || c.open_at_node) && of(c);
        (0..).zip(&self.connections).filter(mine).map(|(id, _)| ConnectionId(id)).collect()
    }

    // Between switches and nodes.

    pub(super) fn dial(&mut self, switch: usize, node: NodeId) {
        let there = |c: &Connection| (c.switch, c.node) == (switch, node) && c.open_at_switch;
        if self.connections.iter().any(there) {
            return;
        }
        let away_until = self.switches[switch].away_until;
        if away_until > self.now() {
            return self.queue.at(away_until, Event::Dial { switch, node });
        }
        if !self.node(node).up {
            let backoff = self.rng.between(100_000, 1_000_000);
            return self.queue.after(backoff, Event::Dial { switch, node });
        }
        let by = ConnectionId(self.connections.len() as u64);
        let mean = self.distances[&(switch, node)];
        let mut to_node = Link::new(mean);
        let accepted_at = to_node.arrival(self.now(), &mut self.rng);
        self.connections.push(Connection {
            switch,
            node,
            run: self.node(node).run,
            to_switch: Link::new(mean),
            to_node,
            open_at_switch: true,
            open_at_node: false,
            deaf: false,
            has_masks: false,
            dismissal: None,
            fault: None,
        });
        self.queue.at(accepted_at, Event::Accept(by));
        let mut out = Vec::new();
        self.switches[switch].inner.connect(by, &mut out);
        self.emit(switch, out);
    }

    pub(super) fn accept(&mut self, by: ConnectionId) {
        let &Connection { switch, node, run, open_at_switch, .. } = self.connection(by);
        if !self.is_run(node, run) {
            return self.end_at_switch(by);
        }
        if !open_at_switch {
            return;
        }
        self.connection_mut(by).open_at_node = true;
        let config = Config {
            version: self.switches[switch].version,
            limit: self.limit,
            slow_until: super::BEGINNING + self.overload(),
            workload: self.scenario.workload,
            may_meter: false,
            seed: Seeded::of(self.scenario.seed, &[by.0]).bits(),
        };
        let mut effects = Vec::new();
        let session = Session::open(&mut self.io(node, &mut effects), config);
        self.node_mut(node).sessions.insert(by, session);
        self.perform(node, Some(by), effects);
    }

    pub(super) fn arrive_at_node(&mut self, by: ConnectionId, frame: Frame) {
        let &Connection { node, switch, open_at_node, deaf, .. } = self.connection(by);
        if !open_at_node || deaf {
            return;
        }
        let dpid = self.switches[switch].dpid();
        let other = self.node(node).session_with(dpid).filter(|&other| other != by);
        if let Message::MultipartReply(_) = frame.message
            && let Some(other) = other
        {
            // A second connection is refused, and the first one asked to prove itself.
            self.with_session(other, |session, io| session.probe(io));
        }
        self.with_session(by, |session, io| session.receive(io, frame, other.is_some()));
    }

    pub(super) fn arrive_at_switch(&mut self, by: ConnectionId, bytes: &Bytes, stamp: Stamp) {
        let &Connection { switch, open_at_switch, deaf, .. } = self.connection(by);
        if !open_at_switch || deaf {
            return;
        }
        let (now, mut out) = (self.now(), Vec::new());
        let connection = self.connection_mut(by);
        connection.has_masks = connection.has_masks
            || Frame::decode(bytes).is_ok_and(|it| matches!(it.message, Message::SetAsync(_)));
        self.switches[switch].inner.handle(by, bytes, Duration::from_micros(now), &mut out);
        for output in &out {
            if let Output::Changed { by, what } = output {
                self.book(switch, *by, what, stamp);
            }
        }
        self.emit(switch, out);
    }

    /// Records what a switch has carried out.
    fn book(&mut self, switch: usize, by: ConnectionId, what: &Change, stamp: Stamp) {
        let (now, node) = (self.now(), self.connection(by).node);
        self.trace.mix(&[now, by.0, stamp.token.0]);
        if let Change::Role(role, generation) = what {
            self.book_role(switch, node);
            if *role == openflow::Role::Master {
                let fault = oracle::Fault { harm: Harm::TakesOver(node.0), span: Span::at(now) };
                self.switches[switch].ledger.faults.push(fault);
            }
            self.trace.say(now, || {
                format!("switch {}: node {node} is {role:?} ({generation:?})", switch + 1)
            });
        }
        if let Change::FlowMod(flow) = what {
            self.trace.say(now, || {
                format!(
                    "switch {}: node {node}: {:?} a flow {:#x}",
                    switch + 1,
                    flow.command,
                    flow.cookie
                )
            });
            match self.scenario.workload {
                Workload::Pipeline => self.watch_rules(switch, node, flow.cookie),
                Workload::Guest => self.watch_guests(switch, node, flow),
                Workload::Answers | Workload::Apps => {}
            }
        }
        if stamp.kind != Kind::Answer {
            return;
        }
        let ledger = &mut self.switches[switch].ledger;
        if ledger.is_out_of_turn(stamp.token) {
            self.violate_if_exact(format!(
                "P1: switch {} takes a change of node {node} under token {}, after one of a later writer",
 switch + 1, stamp.token.0 / 2,
            ));
        }
        let Change::PacketOut(data) = what else { return };
        let Some(Numbered { number, .. }) = Numbered::decode(data) else { return };
        self.trace.mix(&[number]);
        self.trace.say(now, || {
            format!("switch {}: packet-in {number} answered by node {node}", switch + 1)
        });
        self.book_return(switch, number);
        if self.scenario.workload == Workload::Apps {
            self.watch_count(switch, number, data);
        }
        self.switches[switch].ledger.answered(number, now, node);
    }

    /// Notes that a node of ours answers again after another controller had taken the switch.
    fn book_return(&mut self, switch: usize, number: u64) {
        let now = self.now();
        let Switch { ledger, foreign_master_at, .. } = &mut self.switches[switch];
        let since =
            foreign_master_at.filter(|&at| ledger.raised_at(number).is_some_and(|it| it >= at));
        let Some(since) = since else { return };
        *foreign_master_at = None;
        let alone = self.scenario.only == Some(Fault::Usurper);
        if alone && now - since > FOREIGN_MASTER_STAYS {
            self.violate(format!(
                "P4: switch {} was another controller's for {} ms",
                switch + 1,
                (now - since) / 1_000
            ));
        }
    }

    /// Sends out what a switch wants sent.
    pub(super) fn emit(&mut self, switch: usize, out: Vec<Output>) {
        for output in out {
            match output {
                Output::Send { to: FOREIGN_MASTER, .. } | Output::Close(FOREIGN_MASTER) => {}
                Output::Send { to, mut frame } => {
                    let late = self.disturb_barrier(switch, &mut frame);
                    let now = self.now();
                    let connection = &mut self.connections[to.0 as usize];
                    let at = connection.to_node.arrival(now, &mut self.rng) + late;
                    self.queue.at(at, Event::ToNode { by: to, frame: Box::new(frame) });
                }
                Output::Close(by) => self.end_at_switch(by),
                Output::Emit { .. } | Output::Changed { .. } => {}
            }
        }
    }

    /// Has the answer to a barrier be an error, or returns how much later it comes than the rest.
    fn disturb_barrier(&mut self, switch: usize, frame: &mut Frame) -> Micros {
        if frame.message != Message::BarrierReply {
            return 0;
        }
        match self.switches[switch].barrier.take() {
            None => 0,
            Some(BarrierFault::Late(late)) => {
                // It delays hand-overs and new standbys as a log does that stands still.
                self.log.outage += late / 2;
                self.book_fault(Harm::StopsLog, self.now() + late);
                late
            }
            Some(BarrierFault::Refused) => {
                let code = ErrorCode::BAD_REQUEST_TYPE;
                frame.message = Message::Error(ErrorMessage { code, data: Bytes::new() });
                0
            }
        }
    }

    pub(super) fn packets(&mut self, switch: usize) {
        let now = self.now();
        let (delay, burst) = self.switches[switch].next_packets(now, self.scenario.sparse);
        self.queue.after(delay, Event::Packets(switch));
        if self.switches[switch].raises {
            for _ in 0..burst {
                self.raise(switch);
            }
        }
    }

    pub(super) fn raise(&mut self, switch: usize) {
        let (now, mut out) = (self.now(), Vec::new());
        let asked = self.switches[switch].raise(now, &mut out);
        let overhears = |by| {
            self.node(self.connection(by).node).sessions.get(&by).is_some_and(Session::overhears)
        };
        let ours = asked
            .iter()
            .filter(|by| **by != FOREIGN_MASTER && !overhears(**by))
            .map(|by| self.connection(*by));
        let recipients: Recipients = ours.filter(|it| it.has_masks).map(|it| it.node.0).collect();
        let ledger = &mut self.switches[switch].ledger;
        if asked.is_empty() {
            ledger.unheard += 1;
        } else {
            let number = ledger.raised();
            self.trace.say(now, || {
                format!("switch {}: packet-in {number} to {:?}", switch + 1, recipients.numbers())
            });
            ledger.raise(now, recipients);
        }
        self.emit(switch, out);
    }

    pub(super) fn switch_tick(&mut self, switch: usize) {
        let (now, mut out) = (self.now(), Vec::new());
        self.switches[switch].inner.tick(Duration::from_micros(now), &mut out);
        self.emit(switch, out);
        self.queue.after(SWITCH_TICK_EVERY, Event::SwitchTick(switch));
    }

    /// The switch's end of a connection closes: it will dial again.
    pub(super) fn end_at_switch(&mut self, by: ConnectionId) {
        let connection = self.connection_mut(by);
        if !std::mem::replace(&mut connection.open_at_switch, false) {
            return;
        }
        let (switch, node) = (connection.switch, connection.node);
        if let Some(fault) = connection.fault {
            self.switches[switch].ledger.faults[fault].span.until = self.queue.now();
        }
        self.switches[switch].inner.disconnect(by);
        let end = self.connections[by.0 as usize].to_node.arrival(self.queue.now(), &mut self.rng);
        self.queue.at(end, Event::EndAtNode(by));
        let backoff = if self.rng.one_in(4) {
            self.rng.between(200_000, MAX_BACKOFF)
        } else {
            self.rng.between(1_000, 200_000)
        };
        self.queue.after(backoff, Event::Dial { switch, node });
    }

    /// The node's end of a connection closes.
    pub(super) fn end_at_node(&mut self, by: ConnectionId) {
        let connection = self.connection_mut(by);
        if !std::mem::replace(&mut connection.open_at_node, false) {
            return;
        }
        let node = connection.node;
        if let Some(session) = self.node_mut(node).sessions.remove(&by) {
            let mut effects = Vec::new();
            let state = session.leave(&mut self.io(node, &mut effects));
            self.node_mut(node).replicas.extend(state);
            self.perform(node, None, effects);
        }
        self.touch(node);
        let end =
            self.connections[by.0 as usize].to_switch.arrival(self.queue.now(), &mut self.rng);
        self.queue.at(end, Event::EndAtSwitch(by));
    }

    // Within a node.

    /// Lets a session do something, and carries out what it wants.
    pub(super) fn with_session(
        &mut self,
        by: ConnectionId,
        f: impl FnOnce(&mut Session, &mut Io<'_>),
    ) {
        let &Connection { node, open_at_node, .. } = self.connection(by);
        if !open_at_node {
            return;
        }
        let Some(mut session) = self.node_mut(node).sessions.remove(&by) else { return };
        let mut effects = Vec::new();
        f(&mut session, &mut self.io(node, &mut effects));
        self.node_mut(node).sessions.insert(by, session);
        self.perform(node, Some(by), effects);
    }

    /// Carries out what a node's process wants, unless it dies in the middle of it.
    fn perform(&mut self, node: NodeId, by: Option<ConnectionId>, effects: Vec<Effect>) {
        let switch = by.map(|by| self.connection(by).switch);
        let mut inside: Option<Boundary> = None;
        for effect in effects {
            if let Effect::Cross(boundary) = effect {
                let left = inside.replace(boundary);
                if left.is_some_and(|left| self.cross(node, switch, left, true))
                    || self.cross(node, switch, boundary, false)
                {
                    return;
                }
                continue;
            }
            self.carry_out(node, by, effect);
        }
        if let Some(left) = inside {
            self.cross(node, switch, left, true);
        }
    }

    fn carry_out(&mut self, node: NodeId, by: Option<ConnectionId>, effect: Effect) {
        let now = self.now();
        match (effect, by.map(|by| (by, self.connection(by).switch))) {
            (Effect::Write { bytes, stamp }, Some((by, _))) => self.write(by, bytes, stamp),
            (Effect::Close, Some((by, _))) => self.end_at_node(by),
            (Effect::Wake(at), Some((by, _))) => self.queue.at(at, Event::Wake(by)),
            (Effect::Nudge, Some((_, switch))) => {
                self.nudge_soon(node, self.switches[switch].dpid())
            }
            (Effect::Heard { number, disposition }, Some((_, switch))) => {
                self.switches[switch].ledger.heard(number, node, disposition);
                let switch = switch + 1;
                self.trace.say(now, || {
                    format!("node {node}: packet-in {number} of switch {switch} {disposition:?}")
                });
            }
            (Effect::Replayed(count), _) => {
                self.tally.replayed += count as u64;
                self.trace.say(now, || format!("node {node} replays {count} packet-ins"));
            }
            (Effect::Gap, Some((_, switch))) => {
                let ledger = &mut self.switches[switch].ledger;
                ledger.gaps += 1;
                ledger.reports.push(Span::at(now));
                self.trace.say(now, || format!("node {node} reports a gap"));
            }
            (Effect::StaleState, Some((_, switch))) => {
                self.switches[switch].state.reports.push(Span::at(now));
                self.count(Activity::StateStale);
                self.trace.say(now, || format!("node {node} reports stale state"));
            }
            (Effect::Overflowed, Some((_, switch))) => {
                self.switches[switch].ledger.reports.push(Span::at(now));
            }
            (Effect::Guest(event), Some((_, switch))) => self.book_guest(switch, node, event),
            (Effect::AskApp { app, connection, input }, _) => {
                self.send_to_app(AppRun { node, app, connection }, input);
            }
            (Effect::Count(activity), _) => self.count(activity),
            (Effect::Violation(what), _) => self.violate(what),
            (Effect::Lost { heir, handed_over }, Some((_, switch))) => {
                let sound_since = self.node(node).sound_since;
                let ledger = &mut self.switches[switch].ledger;
                ledger.forgive(node, heir, sound_since, &handed_over);
            }
            (Effect::Tell { to, message }, _) => self.send_to_peer(node, to, message),
            (Effect::Propose(op), _) => self.propose(node, op, Proposer::Nobody),
            (Effect::KeepChoice(choice), _) => {
                self.node_mut(node).choices.insert(choice.0.request.dpid, *choice);
            }
            (Effect::Touch, _) => self.touch(node),
            (_, None) | (Effect::Cross(_) | Effect::Reported(_), _) => {}
        }
    }

    fn write(&mut self, by: ConnectionId, bytes: Bytes, stamp: Stamp) {
        let now = self.now();
        let &Connection { node, open_at_node, .. } = self.connection(by);
        if !open_at_node {
            return;
        }
        if stamp.kind != Kind::Other && self.node(node).lease_until <= now {
            self.violate_if_exact(format!("P1: node {node} changes a switch without a lease"));
        }
        let at = self.connections[by.0 as usize].to_switch.arrival(now, &mut self.rng);
        if stamp.kind == Kind::Other {
            self.book_masks(by, &bytes, at);
        }
        self.queue.at(at, Event::ToSwitch { by, bytes, stamp });
    }

    /// Records for how long a node wants no copies. It may still get packet-ins meanwhile, because it is not a slave yet.
    fn book_masks(&mut self, by: ConnectionId, bytes: &Bytes, arrival: Micros) {
        let Ok(Frame { message: Message::SetAsync(masks), .. }) = Frame::decode(bytes) else {
            return;
        };
        let (now, connection) = (self.now(), &mut self.connections[by.0 as usize]);
        let faults = &mut self.switches[connection.switch].ledger.faults;
        if let Some(fault) = connection.dismissal.take() {
            faults[fault].span.until = faults[fault].span.until.max(now);
        }
        if masks.mask(AsyncKind::PACKET_IN_SLAVE) == Some(0) {
            connection.dismissal = Some(faults.len());
            let span = Span { from: now, until: arrival };
            faults.push(oracle::Fault { harm: Harm::Dismisses(connection.node.0), span });
        }
    }

    // Between nodes.

    pub(super) fn send_to_peer(&mut self, from: NodeId, to: NodeId, message: HandOver) {
        let (now, run, up) = (self.now(), self.node(to).run, self.node(to).up);
        self.trace.say(now, || format!("node {from} -> node {to}: {}", told(&message.body)));
        let Some(stream) = self.streams.get_mut(&(from, to)) else { return };
        if !up {
            return;
        }
        let (at, epoch) =
            (stream.link.arrival(now.max(stream.broken_until), &mut self.rng), stream.epoch);
        self.queue.at(at, Event::PeerMessage { to, run, epoch, message: Box::new(message) });
    }

    pub(super) fn deliver(&mut self, to: NodeId, run: u32, epoch: u32, message: HandOver) {
        let (from, dpid) = (message.from, message.dpid);
        let same = self.streams.get(&(from, to)).is_some_and(|stream| stream.epoch == epoch);
        if !same || !self.is_run(to, run) {
            return;
        }
        match self.node(to).session_with(dpid) {
            _ if message.body == seat::Body::Declined => self.open_declined(to, &message),
            Some(by) => self.with_session(by, |session, io| session.hear(io, message)),
            None if let Some(answer) = message.answer_without_session(to) => {
                self.send_to_peer(to, from, answer)
            }
            None => {}
        }
    }

    pub(super) fn lose_peer(&mut self, node: NodeId, peer: NodeId) {
        for switch in 0..self.switches.len() {
            if let Some(by) = self.node(node).session_with(self.switches[switch].dpid()) {
                self.with_session(by, |session, io| session.lose_peer(io, peer));
            }
        }
    }

    // The log has changed.

    pub(super) fn nudge_soon(&mut self, node: NodeId, dpid: Dpid) {
        if self.node_mut(node).nudged.insert(dpid) {
            let (delay, run) = (self.rng.around(100), self.node(node).run);
            self.queue.after(delay, Event::Nudge { node, run, dpid });
        }
    }

    pub(super) fn nudge_all(&mut self, node: NodeId) {
        for switch in 0..self.switches.len() {
            self.nudge_soon(node, self.switches[switch].dpid());
        }
    }

    pub(super) fn nudge(&mut self, node: NodeId, run: u32, dpid: Dpid) {
        if !self.is_run(node, run) {
            return;
        }
        self.node_mut(node).nudged.remove(&dpid);
        if let Some(by) = self.node(node).session_with(dpid) {
            self.with_session(by, |session, io| session.follow_log(io));
        }
    }

    /// Returns what a session of `node` works with at this moment.
    fn io<'a>(&'a self, node: NodeId, out: &'a mut Vec<Effect>) -> Io<'a> {
        self.node(node).io(self.now(), self.scenario.mutant, out)
    }
}
