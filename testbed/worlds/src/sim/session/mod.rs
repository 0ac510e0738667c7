//! One node's session with one switch: the shipped [`Channel`], [`Dispatcher`] and [`Seat`], in virtual time.
//!
//! What a real session does with sockets, clocks and tasks comes out here as [`Effect`]s, in order, each with the boundaries
//! beside it at which a process may die.

mod driver;
mod io;
mod node;

pub(super) use io::{Effect, Io, Kind, Places, Stamp, told};

use super::apps;
use super::event_queue::Micros;
use super::mutant::Mutant;
use super::workload::Workload;
use crate::answering::Answering;
use crate::numbered::Numbered;
use baton_app::protocol::Reply;
use driver::{Driver, DriverState, encode};
use guest::{State, Timeouts};
use migration::gate::{Limit, Mode};
use network::Forwarding;
use network::declared::Status;
use openflow::channel::{self, Channel, SwitchInfo};
use openflow::{Dpid, Frame, GenerationId, Message, TableId, Version};
use seat::apps::replica::Replica;
use seat::{Body, HandOver, Marker, Party, Reading, Seat, Settings};
use session_core::{Dispatcher, GuestSession, GuestSettings, GuestTimer, LinkEvent};
use std::collections::BTreeMap;
use std::time::Duration;

/// A connection with a switch, from the handshake on.
#[derive(Debug)]
pub(super) struct Session {
    channel: Channel,
    kept: DriverState,
    dispatcher: Option<AnyDispatcher>,
    /// Whether the node could answer for the switch, as the presence round was last told.
    readiness: Readiness,
}

/// What a session is opened with.
#[derive(Clone, Copy, Debug)]
pub(super) struct Config {
    pub(super) version: Version,
    pub(super) limit: Limit,
    /// Until then it is overloaded.
    pub(super) slow_until: Micros,
    pub(super) workload: Workload,
    pub(super) may_meter: bool,
    /// Decides the delays of its guest.
    pub(super) seed: u64,
}

/// Whether a node could answer for a switch.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Readiness {
    Ready,
    /// Its guest warms up.
    Starting,
    /// Its guest has failed, or something keeps an application from serving.
    Failed,
}

/// A dispatcher with the application of its workload.
#[derive(Debug)]
enum AnyDispatcher {
    Answering(Box<Dispatcher<Answering>>),
    Forwarding(Box<Dispatcher<Forwarding>>),
}

/// Evaluates an expression for a dispatcher with either application.
macro_rules! on_any {
    ($any:expr, $dispatcher:ident => $expression:expr) => {
        match $any {
            AnyDispatcher::Answering($dispatcher) => $expression,
            AnyDispatcher::Forwarding($dispatcher) => $expression,
        }
    };
}

/// Evaluates an expression for the seat of a session; returns nothing before the handshake is over.
macro_rules! on_seat {
    ($session:expr, $seat:ident => $expression:expr) => {
        $session.dispatcher.as_ref().map(|any| on_any!(any, dispatcher => {
            let $seat = &dispatcher.seat;
            $expression
        }))
    };
}

/// Calls the dispatcher of a session with its driver, and then does what follows every call.
macro_rules! dispatch {
    ($session:expr, $io:expr, |$dispatcher:ident, $driver:ident| $expression:expr) => {
        if let Some(any) = &mut $session.dispatcher {
            let $driver = &mut Driver { io: $io, kept: &mut $session.kept };
            on_any!(any, $dispatcher => $expression);
            $driver.await_guest();
            $session.show_readiness($io);
        }
    };
}

/// What a timer of a session waits for.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Timer {
    Channel(channel::Timer),
    Seat(seat::Timer),
    /// The connection to the guest opens, or is refused.
    Dial,
    /// A message of the guest arrives.
    Read,
    Guest(GuestTimer),
}

const CHANNEL_TIME: Duration = Duration::from_secs(5);
/// The defaults of a node's configuration.
const GUEST_TIMEOUTS: Timeouts =
    Timeouts { timeout: Duration::from_millis(600), warm_up: Duration::from_secs(1) };

impl Session {
    /// Returns the session of a connection that has just opened, and greets.
    pub(super) fn open(io: &mut Io<'_>, config: Config) -> Self {
        let (channel, kept) = (Channel::new(&[config.version]), DriverState::new(config, io.me));
        let mut session = Self { channel, kept, dispatcher: None, readiness: Readiness::Ready };
        session.drive_channel(io, channel::Event::Opened, false);
        session
    }

    /// Returns the switch that it speaks for.
    pub(super) fn dpid(&self) -> Option<Dpid> {
        on_seat!(self, seat => seat.dpid())
    }

    /// Returns the generation id that the switch last told.
    pub(super) fn generation(&self) -> Option<GenerationId> {
        on_seat!(self, seat => seat.status().generation)
    }

    /// Returns whether the switch takes its writes even after another node has become master.
    pub(super) fn is_equal(&self) -> bool {
        on_seat!(self, seat => seat.status().role) == Some(openflow::Role::Equal)
    }

    pub(super) fn readiness(&self) -> Readiness {
        self.readiness
    }

    /// Returns the state of the applications at this node.
    pub(super) fn app_state(&self) -> Option<&Replica> {
        on_seat!(self, seat => seat.app_state())?
    }

    pub(super) fn declared_states(&self) -> Vec<Status> {
        on_seat!(self, seat => seat.declared_states()).unwrap_or_default()
    }

    /// Returns what is not as it should be long after the last hand-over.
    pub(super) fn residue(&self) -> Option<String> {
        let (mode, held, is_suspended, awaited) = on_seat!(self, seat => {
            (seat.mode(), seat.held(), seat.is_suspended(), seat.app_obstacle())
        })?;
        let backlog = on_seat!(self, seat => seat.backlog(Default::default()))?;
        let guest = self.kept.guest.as_ref().map(|link| &link.guest);
        let idle = matches!(mode, Mode::Process | Mode::Discard);
        let what = if let Some(party) = self.party() {
            format!("a party of migration {} as {:?}", party.id(), party.engine().side())
        } else if is_suspended {
            "it waits for its lease".to_owned()
        } else if !idle || held > 0 {
            format!("its gate is in {mode:?} with {held} packet-ins")
        } else if let Some((app, obstacle)) = awaited {
            format!("application {} {obstacle}", apps::NAMES[app])
        } else if self.readiness != Readiness::Ready {
            "its guest is not ready".to_owned()
        } else if guest.is_some_and(|guest| guest.is_young() || backlog.packets > 0) {
            "packet-ins may wait for its guest".to_owned()
        } else if guest.is_some_and(|guest| guest.lacks_reply()) {
            "its guest's request for flows has no reply".to_owned()
        } else if self
            .guest()
            .and_then(GuestSession::relay)
            .is_some_and(|relay| !relay.is_settled())
        {
            "late answers may be on their way".to_owned()
        } else {
            return None;
        };
        Some(format!("session with {}: {what}", self.dpid()?))
    }

    /// Takes in one message; `taken` says that another session of this node speaks for the switch.
    pub(super) fn receive(&mut self, io: &mut Io<'_>, frame: Frame, taken: bool) {
        self.drive_channel(io, channel::Event::Frame(frame), taken);
    }

    /// Another connection claims the same switch: asks whether this one is still alive.
    pub(super) fn probe(&mut self, io: &mut Io<'_>) {
        self.drive_channel(io, channel::Event::Timeout(channel::Timer::Idle), false);
    }

    /// Takes in what the timers waited for.
    pub(super) fn wake(&mut self, io: &mut Io<'_>) {
        while let Some(timer) = expired(&mut self.kept.timers, io.now) {
            match timer {
                Timer::Channel(timer) => {
                    self.drive_channel(io, channel::Event::Timeout(timer), false);
                }
                Timer::Seat(timer) => {
                    dispatch!(self, io, |dispatcher, driver| dispatcher.handle_timer(driver, timer))
                }
                Timer::Dial => {
                    let event = Driver { io, kept: &mut self.kept }.dial_guest();
                    self.handle_guest_link(io, event);
                }
                Timer::Read => self.handle_guest_link(io, LinkEvent::Read),
                Timer::Guest(timer) => {
                    dispatch!(self, io, |dispatcher, driver| dispatcher
                        .handle_guest_timer(driver, timer))
                }
            }
        }
    }

    /// The log has something new, or an application has come or gone.
    pub(super) fn follow_log(&mut self, io: &mut Io<'_>) {
        dispatch!(self, io, |dispatcher, driver| dispatcher.follow_log(driver));
    }

    /// Another node says something.
    pub(super) fn hear(&mut self, io: &mut Io<'_>, message: HandOver) {
        let ours = self.party().map(Party::id);
        let is_start = matches!(message.body, Body::Start { .. });
        let is_early = if is_start {
            ours.is_some_and(|ours| ours < message.migration)
        } else {
            ours != Some(message.migration)
        };
        let is_spared = matches!(message.body, Body::Collect | Body::Late(_) | Body::Guest(_));
        if io.is(Mutant::EarlyWordsIgnored) && is_early && !is_spared {
            return;
        }
        dispatch!(self, io, |dispatcher, driver| dispatcher.handle_peer(driver, message));
    }

    pub(super) fn lose_peer(&mut self, io: &mut Io<'_>, peer: migration::NodeId) {
        dispatch!(self, io, |dispatcher, driver| dispatcher.handle_lost_peer(driver, peer));
    }

    /// An application has replied.
    pub(super) fn take_reply(&mut self, io: &mut Io<'_>, app: usize, reply: Reply) {
        let cost = if io.now < self.kept.config.slow_until { super::link::SLOW_ANSWER } else { 0 };
        dispatch!(self, io, |dispatcher, driver| {
            dispatcher.seat.note_app_cost(app, Duration::from_micros(cost));
            dispatcher.seat.take_replies(app, vec![reply]);
            dispatcher.end_call(driver);
        });
    }

    /// Returns whether it gets packet-ins only for its guest. `docs/failover.md` says of standbys: "Only they get copies".
    pub(super) fn overhears(&self) -> bool {
        self.guest().is_some() && on_seat!(self, seat => seat.follows()) == Some(false)
    }

    /// The guest dies, or hangs until some time.
    pub(super) fn fail_guest(&mut self, io: &mut Io<'_>, hangs_until: Option<Micros>) {
        let Some(link) = &mut self.kept.guest else { return };
        match hangs_until {
            Some(until) => link.hangs_until = link.hangs_until.max(until),
            None => self.handle_guest_link(io, LinkEvent::Failed("it has died".to_owned())),
        }
    }

    /// Ends the session; returns the state of the applications, which the node keeps for the next one.
    pub(super) fn leave(mut self, io: &mut Io<'_>) -> Option<(Dpid, Replica)> {
        let driver = &mut Driver { io, kept: &mut self.kept };
        on_any!(self.dispatcher.as_mut()?, dispatcher => dispatcher.seat.leave_switch(driver));
        let state = self.app_state().filter(|state| state.version().is_some())?;
        Some((self.dpid()?, state.clone()))
    }

    fn party(&self) -> Option<&Party> {
        on_seat!(self, seat => seat.party())?
    }

    fn guest(&self) -> Option<&GuestSession> {
        on_any!(self.dispatcher.as_ref()?, dispatcher => dispatcher.guest())
    }

    fn handle_guest_link(&mut self, io: &mut Io<'_>, event: LinkEvent) {
        dispatch!(self, io, |dispatcher, driver| {
            dispatcher
                .handle_guest_link(driver, event)
                .expect("the guest speaks the switch's version")
        });
    }

    fn show_readiness(&mut self, io: &mut Io<'_>) {
        let obstacle = on_seat!(self, seat => seat.app_obstacle()).flatten();
        let readiness = match self.guest().map(GuestSession::state) {
            _ if obstacle.is_some() => Readiness::Failed,
            None | Some(State::Connected) => Readiness::Ready,
            Some(State::Starting) => Readiness::Starting,
            Some(State::Behind | State::Down) => Readiness::Failed,
        };
        if std::mem::replace(&mut self.readiness, readiness) != readiness {
            io.out.push(Effect::Touch);
        }
    }

    fn drive_channel(&mut self, io: &mut Io<'_>, event: channel::Event, taken: bool) {
        let mut actions = Vec::new();
        self.channel.handle(event, &mut actions);
        for action in actions {
            match action {
                channel::Action::Deliver(frame) => self.deliver(io, frame),
                channel::Action::Send(frame) => {
                    io.out.push(Effect::Write { bytes: encode(&frame), stamp: Stamp::default() })
                }
                channel::Action::SetTimer(timer) => {
                    Driver { io, kept: &mut self.kept }
                        .wake_after(Timer::Channel(timer), CHANNEL_TIME);
                }
                channel::Action::ClearTimer(timer) => {
                    self.kept.timers.remove(&Timer::Channel(timer));
                }
                channel::Action::Up(_) | channel::Action::Close(_) if taken => {
                    io.out.push(Effect::Close);
                }
                channel::Action::Up(info) => self.up(io, *info),
                channel::Action::Close(_) => io.out.push(Effect::Close),
            }
        }
    }

    fn deliver(&mut self, io: &mut Io<'_>, frame: Frame) {
        if let Message::PacketIn(packet) = &frame.message {
            // Applications and guests answer later, so only a seat that answers at once owes what it hears.
            let is_owed = self.kept.config.workload == Workload::Answers;
            self.kept.heard =
                Numbered::decode(&packet.data).filter(|_| is_owed).map(|numbered| numbered.number);
            if let Reading::Marker(marker) = Marker::read(packet)
                && io.is(Mutant::EarlyMarkersIgnored)
                && self.party().map(Party::id) != Some(marker.migration)
            {
                return;
            }
        }
        let is_slow = io.now < self.kept.config.slow_until;
        dispatch!(self, io, |dispatcher, driver| {
            if is_slow {
                dispatcher.seat.read_ahead();
            }
            dispatcher.handle_frame(driver, &frame);
            dispatcher.flush(driver);
        });
    }

    fn up(&mut self, io: &mut Io<'_>, info: SwitchInfo) {
        let Config { version, limit, workload, may_meter, seed, .. } = self.kept.config;
        let has_guest = workload == Workload::Guest;
        let settings = Settings { held: limit, table: TableId(0), may_meter, has_guest };
        io.out.push(Effect::Touch);
        self.kept.dpid = info.dpid;
        let (dpid, driver) = (info.dpid, &mut Driver { io, kept: &mut self.kept });
        if workload == Workload::Answers {
            let dispatcher = Dispatcher::new(Seat::new(driver, info, Answering, settings), None);
            self.dispatcher = Some(AnyDispatcher::Answering(Box::new(dispatcher)));
            return;
        }
        let mut seat = Seat::new(driver, info, Forwarding::new(seed), settings);
        if workload == Workload::Apps {
            let state = driver.io.replicas.get(&dpid).cloned().unwrap_or_default();
            seat.start_apps(driver, apps::NAMES.map(str::to_owned).into(), state);
        }
        let guest = has_guest.then(|| {
            driver.wake_after(Timer::Dial, Duration::ZERO);
            let settings = GuestSettings { version, timeouts: GUEST_TIMEOUTS, gets_copies: true };
            GuestSession::new(settings, driver.io.now)
        });
        self.dispatcher = Some(AnyDispatcher::Forwarding(Box::new(Dispatcher::new(seat, guest))));
        io.out.push(Effect::Nudge);
        self.show_readiness(io);
    }
}

/// Takes out a timer that has run out.
fn expired(timers: &mut BTreeMap<Timer, Micros>, now: Micros) -> Option<Timer> {
    timers.extract_if(.., |_, at| *at <= now).next().map(|(timer, _)| timer)
}
