//! Users' applications at a seat. They answer later, so the switch's messages wait for them in a queue.
//!
//! ```text
//!   switch ──> queue ──────────────> gate ──> replies take effect ──> forwarding
//!                └─ ask ahead ─> applications ──┘
//! ```
//!
//! To the rest of the seat this is only a slow connection: a marker behind unanswered packet-ins has not arrived yet. A hand-over
//! thus waits for all replies up to its cut, with any protocol. What the gate releases returns to the front of the queue.

use super::packets::context;
use super::{Held, Io, Marker, Party, Reading, Right, Seat, SeatEvent};
use crate::apps::chain::{Chain, Job, Presence, Question, WINDOW};
use crate::apps::replica::{Piece, Replica};
use crate::delivery::Checkpoint;
use crate::engine::Side;
use crate::gate::Mode;
use baton_app::protocol::{Event, Input, OwnedPacket, Reply};
use baton_app::{Port, Route};
use network::declared::cookie;
use network::pipeline::Stage;
use network::{App, PortEntry, TokenBucket};
use openflow::{Frame, Message, PacketIn, key, ofctl};
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

/// What a seat keeps for the node's applications.
#[derive(Clone, Debug)]
pub(super) struct Apps {
    pub(super) names: Vec<String>,
    pub(super) chain: Chain,
    pub(super) replica: Replica,
    queue: VecDeque<Waiting>,
    /// How many of the next messages the chain knows of.
    scanned: usize,
    /// The replies to the packet-in at hand.
    pub(super) ready: Option<Job>,
    /// Whether this node's changes are the ones that count.
    pub(super) leads: bool,
    /// Whether this node has had the state once, or has had nobody to get it from.
    pub(super) is_admitted: bool,
    /// Whether standbys wait for an entry, even an empty one.
    pub(super) owes_entry: bool,
    /// The node that was last asked for the state.
    pub(super) asked: Option<crate::NodeId>,
    /// The source whose last changes are missing, and the ticks since.
    pub(super) awaited: Option<(crate::NodeId, u8)>,
    pub(super) log_writes: TokenBucket,
    ticked_at: Duration,
    /// The applications that want the seat's next tick.
    pub(super) hurried: BTreeSet<usize>,
}

#[derive(Clone, Debug)]
enum Waiting {
    Frame(Frame),
    Released(Held),
}

/// Waiting messages from which on the switch is not read.
const MAX_QUEUE: usize = 4_096;
/// Writes to the log that the applications of one switch may ask for in a second, and at once.
pub(super) const LOG_WRITES: (u32, u32) = (100, 1_000);
const TICK_EVERY: Duration = Duration::from_secs(1);

impl Apps {
    /// Puts what the gate has released before all that waits.
    pub(super) fn put_back(&mut self, released: VecDeque<Held>) {
        self.restart();
        released.into_iter().rev().for_each(|held| self.queue.push_front(Waiting::Released(held)));
    }

    pub(super) fn restart(&mut self) {
        self.chain.restart();
        self.scanned = 0;
    }

    pub(super) fn is_calm(&self) -> bool {
        self.queue.is_empty()
            && self.chain.is_empty()
            && self.awaited.is_none()
            && self.hurried.is_empty()
    }

    /// Returns the place of the application whose flows have this cookie.
    fn owner_of(&self, flow: u64) -> Option<usize> {
        self.names.iter().position(|name| cookie::of_app(name) == flow)
    }
}

impl Waiting {
    fn packet(&self) -> Option<&PacketIn> {
        match self {
            Self::Frame(Frame { message: Message::PacketIn(packet), .. }) => Some(packet),
            Self::Frame(_) => None,
            Self::Released(held) => held.packet(),
        }
    }

    fn is_marker(&self) -> bool {
        matches!(self, Self::Released(Held::Marker(_)))
            || self
                .packet()
                .is_some_and(|packet| matches!(Marker::read(packet), Reading::Marker(_)))
    }
}

/// Returns a packet-in as applications see it. They see neither discovery frames, nor copies of what the switch has forwarded.
fn packet_of(packet: &PacketIn, route: Route) -> Option<OwnedPacket> {
    let is_batons =
        network::is_discovery(&packet.data) || Stage::of(packet.cookie) == Some(Stage::Copy);
    let in_port = packet.in_port().filter(|_| !is_batons)?;
    let metadata = packet.fields.get(key::METADATA).unwrap_or(0);
    Some(OwnedPacket { in_port, metadata, route, data: packet.data.clone() })
}

fn port_of(entry: &PortEntry) -> Port {
    Port {
        number: entry.port.port_no,
        name: entry.port.name.to_string(),
        is_up: entry.up_since.is_some(),
    }
}

impl<A: App> Seat<A> {
    /// Gives a new seat the node's applications, and the state that an earlier session has left. From then on,
    /// [`Self::advance_apps`] must follow every call, or run of frames.
    pub fn start_apps(&mut self, out: &mut impl Io, names: Vec<String>, mut replica: Replica) {
        replica.doubt();
        self.apps = Some(Box::new(Apps {
            // Replies to an earlier session may still come.
            chain: Chain::new(names.len(), out.unix_us()),
            names,
            replica,
            queue: VecDeque::new(),
            scanned: 0,
            ready: None,
            leads: false,
            is_admitted: false,
            owes_entry: false,
            asked: None,
            awaited: None,
            log_writes: TokenBucket::new(LOG_WRITES.0, LOG_WRITES.1),
            ticked_at: out.now(),
            hurried: BTreeSet::new(),
        }));
    }

    /// Returns whether applications may be added or removed now: no packet-in is on its way to them, or to another node.
    pub fn may_change_apps(&self) -> bool {
        self.party.is_none()
            && !self.is_suspended()
            && self.gate.held() == 0
            && self.apps.as_ref().is_none_or(|apps| apps.is_calm())
    }

    /// As [`Self::start_apps`], for services that all nodes turn on now. No node has state of theirs to wait for.
    pub fn add_apps(&mut self, out: &mut impl Io, names: Vec<String>) {
        self.start_apps(out, names, Replica::default());
        let Some(apps) = &mut self.apps else { return };
        apps.is_admitted = true;
        if self.gate.mode() == Mode::Process {
            apps.replica.lead(self.log.token);
        }
    }

    /// Forgets the applications and their state.
    pub fn remove_apps(&mut self, out: &mut impl Io) {
        self.stop_leading(out);
        self.apps = None;
    }

    /// Returns the applications' state at this node.
    pub fn app_state(&self) -> Option<&Replica> {
        self.apps.as_ref().map(|apps| &apps.replica)
    }

    /// Takes in how an application serves.
    pub fn follow_app(&mut self, app: usize, presence: Presence) {
        let Some(apps) = &mut self.apps else { return };
        if apps.chain.set_presence(app, presence) {
            apps.scanned = 0;
        }
    }

    /// Takes in replies of an application.
    pub fn take_replies(&mut self, app: usize, replies: Vec<Reply>) {
        if let Some(apps) = &mut self.apps {
            apps.chain.take_replies(app, replies);
        }
    }

    /// Tells one application, or all, of an event, if this node answers for the switch.
    pub fn tell_apps(&mut self, event: Event, only: Option<usize>) {
        if let Some(apps) = self.apps.as_mut().filter(|apps| apps.leads) {
            apps.chain.push(event, only);
        }
    }

    /// Returns the application and the number of the oldest open question.
    pub fn awaited_reply(&self) -> Option<(usize, u64)> {
        self.apps.as_ref()?.chain.awaited()
    }

    /// Returns whether the switch must not be read until applications have answered.
    pub fn is_congested(&self) -> bool {
        self.apps
            .as_ref()
            .is_some_and(|apps| apps.queue.len() >= MAX_QUEUE && !apps.replica.awaits())
    }

    /// Queues a message of the switch; returns whether the seat has applications.
    pub(super) fn enqueue(&mut self, out: &mut impl Io, frame: &Frame) -> bool {
        // What the front of the queue waits for must not wait behind it.
        if let Message::PacketIn(packet) = &frame.message
            && Checkpoint::read(packet).is_some_and(|checkpoint| checkpoint.by != out.me())
            && let Some(piece) = Piece::decode(Checkpoint::piece(packet))
        {
            self.follow_entry(out, piece);
        }
        let Some(apps) = &mut self.apps else { return false };
        apps.queue.push_back(Waiting::Frame(frame.clone()));
        true
    }

    /// Tells the applications of a message of the switch that concerns them.
    pub(super) fn report_to_apps(&mut self, message: &Message) {
        let Some(apps) = &self.apps else { return };
        match message {
            Message::PortStatus(status) => {
                let gone = PortEntry { port: status.port.clone(), up_since: None };
                let port = port_of(self.ports.get(status.port.port_no).unwrap_or(&gone));
                self.tell_apps(Event::Port(port), None);
            }
            Message::FlowRemoved(removed) => {
                if let Some(app) = apps.owner_of(removed.cookie) {
                    self.tell_apps(
                        Event::FlowRemoved(ofctl::fields(&removed.fields).to_string()),
                        Some(app),
                    );
                }
            }
            _ => {}
        }
    }

    /// Tells an application that the switch has refused its flow.
    pub(super) fn report_refused(
        &mut self,
        out: &mut impl Io,
        command: &Message,
        code: openflow::ErrorCode,
    ) {
        let (Some(apps), Message::FlowMod(flow)) = (&self.apps, command) else { return };
        if let Some(app) =
            apps.owner_of(flow.cookie).filter(|_| code != openflow::ErrorCode::BAD_REQUEST_IS_SLAVE)
        {
            let why = format!("the switch refused {}: {code}", ofctl::flow(flow));
            out.report(SeatEvent::AppFailed(app, &why));
            self.tell_apps(Event::Error(why), Some(app));
        }
    }

    pub(super) fn tick_apps(&mut self, out: &mut impl Io) {
        self.wait_for_state(out);
        out.look_at_clock();
        let Some(apps) = self.apps.as_mut().filter(|apps| apps.leads) else { return };
        for app in std::mem::take(&mut apps.hurried) {
            apps.chain.push(Event::Tick, Some(app));
        }
        if out.now() >= apps.ticked_at + TICK_EVERY {
            apps.ticked_at = out.now();
            for app in 0..apps.names.len() {
                if matches!(apps.chain.presence(app), Presence::Up { manifest, .. } if manifest.wants_ticks)
                {
                    apps.chain.push(Event::Tick, Some(app));
                }
            }
        }
    }

    /// Asks the applications about what waits, and handles the messages whose replies are there.
    pub fn advance_apps(&mut self, out: &mut impl Io) {
        if self.apps.is_none() {
            return;
        }
        self.flush(out);
        out.look_at_clock();
        loop {
            self.follow_state(out);
            self.ask_ahead(out);
            if !self.step(out) {
                break;
            }
            while self.step(out) {}
        }
        self.publish_state(out);
    }

    /// Returns whether this node answers what it has held back before its cut.
    fn is_catching_up(&self) -> bool {
        !self.overdue.is_empty()
            && self.party.as_ref().map(Party::engine).is_none_or(|it| it.side() != Side::Keeper)
    }

    fn ask_ahead(&mut self, out: &mut impl Io) {
        self.follow_directory(out);
        let (is_catching_up, answers) = (self.is_catching_up(), self.gate.mode() == Mode::Process);
        let Some(apps) =
            self.apps.as_deref_mut().filter(|apps| apps.leads && (answers || is_catching_up))
        else {
            return;
        };
        apps.chain.greet();
        let cx = context!(self, out.now());
        while apps.chain.len() < WINDOW {
            let packet = match (
                is_catching_up,
                self.overdue.get(apps.scanned),
                apps.queue.get(apps.scanned),
            ) {
                (true, Some(held), _) => held.packet(),
                (false, _, Some(waiting)) if !waiting.is_marker() => waiting.packet(),
                _ => break,
            };
            apps.scanned += 1;
            if let Some(packet) = packet.and_then(|it| packet_of(it, self.app.route(&cx, it))) {
                apps.chain.push(Event::Packet(packet), None);
            }
        }
        let (dpid, unix_ms) = (self.dpid, out.unix_us() / 1_000);
        apps.chain.ask(|Question { app, needs_state, number, event }| {
            if needs_state {
                let state = apps.replica.state(&apps.names[app]).cloned().unwrap_or_default();
                out.ask_app(
                    app,
                    Input::Load { dpid, state, ports: self.ports.iter().map(port_of).collect() },
                );
            }
            out.ask_app(app, Input::Event { dpid, number, unix_ms, event: event.clone() });
        });
    }

    /// Handles the next event or message, unless it must wait; returns whether it has.
    fn step(&mut self, out: &mut impl Io) -> bool {
        if self.gate.mode() == Mode::Process && !out.had_lease() {
            self.suspend(out);
        }
        let is_catching_up = self.is_catching_up();
        let answers = self.gate.mode() == Mode::Process;
        let Some(apps) = self.apps.as_deref_mut() else { return false };
        if (answers || is_catching_up) && out.had_lease() {
            self.right = if answers { Right::Owner } else { Right::Party };
            let has_stepped = match apps.chain.next() {
                Some((Event::Packet(_), _)) | None | Some((_, false)) => {
                    is_catching_up && self.step_overdue(out)
                }
                Some((_, true)) => {
                    if let Some(job) = apps.chain.pop() {
                        self.carry_out_job(out, job, None);
                    }
                    true
                }
            };
            self.right = Right::Owner;
            if has_stepped {
                if is_catching_up && self.overdue.is_empty() {
                    self.publish_state(out);
                    self.resume(out);
                }
                return true;
            }
        } else if is_catching_up {
            self.has_lease(out);
        }
        self.step_queue(out, answers, is_catching_up)
    }

    fn step_overdue(&mut self, out: &mut impl Io) -> bool {
        let (Some(apps), Some(held)) = (self.apps.as_deref_mut(), self.overdue.front()) else {
            return false;
        };
        if !apps.take_turn(held.packet().and_then(|it| packet_of(it, Route::Unknown))) {
            return false;
        }
        let Some(held) = self.overdue.pop_front() else { return false };
        let has_passed = self.process_held(out, &held);
        if !has_passed {
            self.overdue.push_front(held);
        }
        self.end_turn();
        has_passed || self.has_lease(out)
    }

    fn step_queue(&mut self, out: &mut impl Io, answers: bool, is_catching_up: bool) -> bool {
        let Some(apps) = self.apps.as_deref_mut() else { return false };
        let Some(next) = apps.queue.front() else { return false };
        if answers && !apps.take_turn(next.packet().and_then(|it| packet_of(it, Route::Unknown))) {
            return false;
        }
        if !answers && !is_catching_up && apps.scanned > 0 {
            apps.restart();
        }
        match apps.queue.pop_front() {
            Some(Waiting::Frame(frame)) => self.handle_now(out, &frame),
            Some(Waiting::Released(held)) => self.pass_now(out, [held].into()),
            None => {}
        }
        self.end_turn();
        true
    }

    /// Restarts the chain if the packet at hand has not been processed after all.
    fn end_turn(&mut self) {
        if let Some(apps) = &mut self.apps
            && apps.ready.take().is_some()
        {
            apps.restart();
            apps.chain.reload();
        }
    }
}

impl Apps {
    /// Returns whether the next message may be handled. If it is a `packet` for applications, their replies are made ready.
    fn take_turn(&mut self, packet: Option<OwnedPacket>) -> bool {
        if let Some(packet) = packet {
            let Some((Event::Packet(asked), true)) = self.chain.next() else { return false };
            if *asked != (OwnedPacket { route: asked.route, ..packet }) {
                return false;
            }
            self.ready = self.chain.pop();
        }
        self.scanned = self.scanned.saturating_sub(1);
        true
    }
}
