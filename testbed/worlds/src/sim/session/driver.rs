//! The driver of a seat at a simulated node.

use super::io::{Effect, Io, Kind, Place, Stamp};
use super::node::GuestLink;
use super::{Config, Mutant, Timer};
use crate::fixtures::keyring;
use crate::numbered::Numbered;
use crate::seeded::Seeded;
use crate::sim::event_queue::Micros;
use crate::sim::faults::Boundary;
use crate::sim::workload::Workload;
use baton_app::protocol::Input;
use bytes::Bytes;
use migration::delivery::{Checkpoint, Gap};
use migration::engine::{self, Engine, Outcome, Side, Standing, Terms};
use migration::{AbortReason, NodeId, State, Token};
use network::declared::{PortNames, Target, cookie};
use network::pipeline::Stage;
use network::{AppEvent, Keyring, Signer, Station, Topology};
use openflow::{Dpid, Frame, Message, Role, TableId, Xid};
use seat::apps::chain::Presence;
use seat::{Body, Choice, Disposition, Excess, HandOver, Refused, SeatEvent, SwitchStatus};
use session_core::{Node, TargetBuilder, TargetInputs};
use state::{Op, Ownership};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// What a session keeps for its seat.
#[derive(Debug)]
pub(super) struct DriverState {
    pub(super) timers: BTreeMap<Timer, Micros>,
    /// Number of the packet-in that is being taken in.
    pub(super) heard: Option<u64>,
    pub(super) config: Config,
    /// How the applications serve, as the seat was last told.
    pub(super) apps: Vec<Presence>,
    /// The switch, once the handshake is over.
    pub(super) dpid: Dpid,
    pub(super) guest: Option<GuestLink>,
    /// Decides the delays of each connection to the guest.
    pub(super) rng: Seeded,
    target: TargetBuilder,
    port_names: Arc<PortNames>,
    pub(super) last_xid: u32,
    /// Commands that the switch may yet refuse, the oldest first.
    written: VecDeque<(Xid, Message)>,
    place: Option<Place>,
    topology: Arc<Topology>,
    keys: Arc<Keyring>,
    /// The token that this node last answered under, as an owner.
    owner_token: Token,
    /// Its token in the hand-over that it may win.
    party_token: Option<Token>,
    is_party: bool,
    /// The status that the seat has shown last.
    pub(super) status: Option<SwitchStatus>,
    /// What a mutant has to know of the event under way.
    cue: Option<Cue>,
}

/// What has just happened, and a mutant may make something else of.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Cue {
    Joined,
    BarrierRefused,
    NothingKept,
}

/// Commands that are remembered in case that the switch refuses them.
const MAX_WRITTEN: usize = 16_384;

/// The node, as a seat sees it during one call.
pub(super) struct Driver<'a, 'b> {
    pub(super) io: &'a mut Io<'b>,
    pub(super) kept: &'a mut DriverState,
}

impl DriverState {
    pub(super) fn new(config: Config, me: NodeId) -> Self {
        Self {
            timers: BTreeMap::new(),
            heard: None,
            config,
            apps: Vec::new(),
            dpid: Dpid(0),
            guest: None,
            rng: Seeded::new(config.seed),
            target: TargetBuilder::default(),
            port_names: Arc::default(),
            last_xid: 0,
            written: VecDeque::new(),
            place: None,
            topology: Arc::default(),
            keys: keyring(Signer(me.0)),
            owner_token: Token::default(),
            party_token: None,
            is_party: false,
            status: None,
            cue: None,
        }
    }
}

impl Driver<'_, '_> {
    pub(super) fn wake_at(&mut self, timer: Timer, at: Micros) {
        self.kept.timers.insert(timer, at);
        self.io.out.push(Effect::Wake(at));
    }

    pub(super) fn wake_after(&mut self, timer: Timer, after: Duration) {
        self.wake_at(timer, self.io.now + after.as_micros() as Micros);
    }

    fn send_as(&mut self, message: &Message, kind: Kind) -> Xid {
        let xid = self.reserve_xid();
        self.write_as(xid, message, kind)
    }

    pub(super) fn write_as(&mut self, xid: Xid, message: &Message, kind: Kind) -> Xid {
        let version = self.kept.config.version;
        let kind = if message.changes_switch() { kind } else { Kind::Other };
        let token = self.kept.party_token.unwrap_or(turn(self.kept.owner_token, false));
        let changed = self.io.mutant.and_then(|mutant| mutant.change_message(message));
        let frame = Frame { version, xid, message: changed.unwrap_or_else(|| message.clone()) };
        self.io.out.push(Effect::Write { bytes: encode(&frame), stamp: Stamp { kind, token } });
        xid
    }

    fn note_token(&mut self, engine: &Engine) {
        let may_win = matches!(engine.side(), Side::Target | Side::Heir);
        self.kept.party_token = may_win.then(|| turn(engine.token(), engine.id().is_provisional()));
    }

    /// Returns what a mutant makes of an event, if it lets the engine hear of it at all.
    fn disturb(&mut self, engine: &mut Engine, event: engine::Event) -> Option<engine::Event> {
        match (self.kept.cue.take(), &event) {
            (Some(Cue::BarrierRefused), _) if self.io.is(Mutant::RefusedBarrierIgnored) => {
                return None;
            }
            (Some(Cue::Joined), engine::Event::Log(Standing::Committed { winner, token, .. }))
                if self.io.is(Mutant::CommitMakesAnHeir) && *winner == self.io.me =>
            {
                *engine = Engine::heir(Terms { token: *token, ..*engine.terms() }, self.io.me);
            }
            _ => {}
        }
        Some(event)
    }
}

impl seat::Io for Driver<'_, '_> {
    fn me(&self) -> NodeId {
        self.io.me
    }

    fn now(&self) -> Duration {
        Duration::from_micros(self.io.now)
    }

    fn look_at_clock(&mut self) {}

    fn unix_us(&self) -> u64 {
        self.io.now
    }

    fn has_lease(&self) -> bool {
        self.io.lease_until > self.io.now || self.io.is(Mutant::LeaseNotChecked)
    }

    fn had_lease(&self) -> bool {
        self.has_lease()
    }

    fn read<T>(&self, read: impl FnOnce(&Ownership) -> T) -> T {
        read(self.io.log)
    }

    fn topology(&self) -> Arc<Topology> {
        Arc::clone(&self.kept.topology)
    }

    fn declared(&mut self) -> Arc<Target> {
        let Config { version, workload, .. } = self.kept.config;
        let inputs = TargetInputs {
            dpid: self.kept.dpid,
            version,
            is_open_vswitch: self.kept.status.is_some_and(|status| status.is_open_vswitch),
            lacks_port_translation: false,
            has_guest: workload == Workload::Guest,
            // It only adds flows to the pipeline, which the virtual switch does not run.
            has_apps: false,
            table: TableId(0),
            port_names: Arc::clone(&self.kept.port_names),
            is_restored: false,
            policy: Arc::clone(self.io.log.policy()),
            entries: Arc::clone(self.io.log.entries()),
            is_upgraded: self.io.log.level() == state::Level::NEWEST,
            now: self.now(),
        };
        self.kept.target.build(Arc::clone(self.io.declared), inputs)
    }

    fn keys(&self) -> Arc<Keyring> {
        Arc::clone(&self.kept.keys)
    }

    fn unplugged(&mut self) -> Vec<Arc<[Station]>> {
        Vec::new()
    }

    fn load(&self) -> u32 {
        self.io.now as u32 % 900
    }

    fn waiting(&self) -> Duration {
        Duration::from_micros(self.kept.config.slow_until.saturating_sub(self.io.now))
    }

    fn excess(&self) -> Excess {
        self.io.excess
    }

    fn send(&mut self, message: &Message) -> Xid {
        if let Message::RoleRequest(request) = message
            && request.role != Role::NoChange
            && !self.io.is_at_boundary()
        {
            // The reconciler's: a hand-over's stand at boundaries of their own.
            if request.role == Role::Slave && self.io.mutant.is_some_and(Mutant::leaves_roles_alone)
            {
                return Xid(0);
            }
            self.io.cross(Boundary::Claim);
        }
        if matches!(message, Message::FlowMod(flow) if Stage::of(flow.cookie).is_some()) {
            self.io.cross(Boundary::Answer);
            return self.send_as(message, Kind::Answer);
        }
        // Hand-overs send flows of their own.
        let is_declared =
            matches!(message, Message::FlowMod(flow) if cookie::is_declared(flow.cookie));
        let is_commit = matches!(message, Message::BundleControl(_));
        self.send_as(message, if is_declared || is_commit { Kind::Answer } else { Kind::Step })
    }

    fn send_command(&mut self, message: &Message) -> Xid {
        let kind = if Checkpoint::sent_by(message).is_some() { Kind::Step } else { Kind::Answer };
        if message.changes_switch() && kind == Kind::Answer {
            self.io.cross(Boundary::Answer);
        }
        let xid = self.send_as(message, kind);
        let written = &mut self.kept.written;
        if written.len() == MAX_WRITTEN {
            written.pop_front();
        }
        written.push_back((xid, message.clone()));
        if self.io.is(Mutant::OldAnswersForgotten) && !self.kept.is_party {
            written.clear();
        }
        xid
    }

    fn take_back(&mut self, xid: Xid) -> Option<Message> {
        let place = self.kept.written.iter().position(|(written, _)| *written == xid)?;
        self.kept.written.remove(place).map(|(_, message)| message)
    }

    fn forget_commands(&mut self) {}

    fn set_timer(&mut self, timer: seat::Timer, after: Duration) {
        self.wake_after(Timer::Seat(timer), after);
    }

    fn clear_timer(&mut self, timer: seat::Timer) {
        self.kept.timers.remove(&Timer::Seat(timer));
    }

    fn tell(&mut self, to: NodeId, mut message: HandOver) {
        if let Body::Copies(seat::CopiesNote::Offer(_, piece)) = &mut message.body {
            piece.take_if(|_| self.io.is(Mutant::CopiesNotOffered));
        }
        let is_hushed = self.kept.cue == Some(Cue::NothingKept) && message.body == Body::Nothing;
        if !(is_hushed && self.io.is(Mutant::NewSessionSaysNothing)) {
            self.io.out.push(Effect::Tell { to, message });
        }
    }

    fn propose(&mut self, op: Op) {
        if matches!(op, Op::Abort { .. }) && !self.io.is_at_boundary() {
            self.io.cross(Boundary::ProposeAbort);
        }
        self.io.out.push(Effect::Propose(op));
    }

    fn keep_choice(&mut self, choice: Choice) {
        self.io.out.push(Effect::KeepChoice(Box::new(choice)));
    }

    fn last_choice(&self) -> Option<Choice> {
        self.io.choices.get(&self.kept.dpid).cloned()
    }

    fn take_place(&mut self) -> Result<(), String> {
        self.kept.place = Some(self.io.places.take()?);
        Ok(())
    }

    fn give_place_back(&mut self) {
        self.kept.place = None;
    }

    fn nudge(&mut self) {
        self.io.out.push(Effect::Nudge);
    }

    fn tell_cluster(&mut self, event: AppEvent) {
        self.io.out.push(Effect::Reported(event));
    }

    fn ask_app(&mut self, app: usize, input: Input) {
        if let Some(&Presence::Up { connection, .. }) = self.kept.apps.get(app) {
            self.io.out.push(Effect::AskApp { app, connection, input });
        }
    }

    fn share_with_apps(&mut self) {
        for (app, name) in crate::sim::apps::NAMES.into_iter().enumerate() {
            if let Some(cluster) = self.io.log.apps().get(name).cloned() {
                self.ask_app(
                    app,
                    Input::Shared(Arc::new(baton_app::Shared { cluster, ..Default::default() })),
                );
            }
        }
    }

    fn show(&mut self, status: &SwitchStatus) {
        let for_log = |status: SwitchStatus| (status.generation, status.probed);
        if self.kept.status.replace(*status).map(for_log) != Some(for_log(*status)) {
            self.io.out.push(Effect::Touch);
        }
    }

    fn report(&mut self, event: SeatEvent<'_>) {
        self.kept.cue = None;
        match event {
            SeatEvent::Heard(disposition) => {
                let number = self.kept.heard.take();
                self.io.out.extend(number.map(|number| Effect::Heard { number, disposition }));
                self.io
                    .out
                    .extend((disposition == Disposition::Overflowed).then_some(Effect::Overflowed));
            }
            SeatEvent::Shed(count) => self.io.out.extend((0..count).map(|_| Effect::Overflowed)),
            SeatEvent::Replayed(count) => self.io.out.push(Effect::Replayed(count)),
            SeatEvent::Gap(Gap::UnknownPosition) => self.io.out.push(Effect::Gap),
            SeatEvent::Gap(Gap::Overflow | Gap::Mismatch | Gap::LateAnswer) => {
                self.io.out.push(Effect::Overflowed)
            }
            SeatEvent::Gap(Gap::StaleState) | SeatEvent::StateLost(_) => {
                self.io.out.push(Effect::StaleState)
            }
            // The virtual switch has room for every flow, so the seat has sent something wrong.
            SeatEvent::Gap(Gap::BundleRefused) => {
                let what = format!("switch {} refuses a bundle of its owner", self.kept.dpid.0);
                self.io.out.push(Effect::Violation(what));
            }
            SeatEvent::AppFailed(app, why) => {
                let what = format!("an event of application {app} has no effect: {why}");
                self.io.out.push(Effect::Violation(what));
            }
            SeatEvent::Owns(Some(token)) => self.kept.owner_token = token,
            SeatEvent::Joined(party) => {
                self.note_token(party.engine());
                (self.kept.is_party, self.kept.cue) = (true, Some(Cue::Joined));
            }
            SeatEvent::Declined(..) => self.io.cross(Boundary::TellRefuse),
            SeatEvent::Step(action) => {
                if let Some(boundary) = Boundary::of(action) {
                    self.io.cross(boundary);
                }
            }
            SeatEvent::NothingKept(_) => self.kept.cue = Some(Cue::NothingKept),
            SeatEvent::Refused(Refused::Barrier, _) => self.kept.cue = Some(Cue::BarrierRefused),
            SeatEvent::NewerElection(_) => self.io.out.push(Effect::Touch),
            SeatEvent::Left { party, outcome, record, owner } => {
                let engine = party.engine();
                let was_source = matches!(engine.side(), Side::Source | Side::Keeper);
                let won = outcome == Outcome::Done && !was_source;
                (self.kept.party_token, self.kept.is_party) = (None, false);
                // If the source's session has ended in between, nobody but the candidates knows what it was sent.
                let lost = State::Aborted(AbortReason::ChannelLost(engine.terms().source));
                let source_knows = record.map(|record| &record.state) != Some(&lost);
                if !won && (outcome != Outcome::Aborted || !was_source) && source_knows {
                    let handed_over = party.refused().iter().filter_map(answered).collect();
                    let heir = owner.filter(|_| was_source);
                    self.io.out.push(Effect::Lost { heir, handed_over });
                }
            }
            _ => {}
        }
    }

    fn obeys_fence(&self, permitted: bool) -> bool {
        permitted || self.io.is(Mutant::NoFence)
    }

    fn run(
        &mut self,
        engine: &mut Engine,
        event: engine::Event,
        actions: &mut Vec<engine::Action>,
    ) {
        let Some(mutant) = self.io.mutant else {
            engine.handle(event, actions);
            return self.note_token(engine);
        };
        let Some(event) = self.disturb(engine, event) else { return };
        let mut wanted = Vec::new();
        engine.handle(mutant.change_event(engine, event), &mut wanted);
        self.note_token(engine);
        for action in wanted {
            let change = mutant.change(engine, action);
            actions.extend(change.actions);
            if let Some(event) = change.event {
                self.run(engine, event, actions);
            }
        }
    }
}

/// Returns a writer's place in the order of all. A successor has the token of its source, and comes between that and the next.
fn turn(token: Token, is_successor: bool) -> Token {
    Token(token.0.saturating_mul(2).saturating_add(is_successor.into()))
}

/// Returns the number of the packet-in that `command` answers.
fn answered(command: &Message) -> Option<u64> {
    let Message::PacketOut(answer) = command else { return None };
    Some(Numbered::decode(&answer.data)?.number)
}

pub(super) fn encode(frame: &Frame) -> Bytes {
    let mut bytes = Vec::new();
    // No message of these is too long for its length field.
    let _ = frame.encode(&mut bytes);
    bytes.into()
}
