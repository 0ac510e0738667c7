//! One node's session with one switch: the shipped [`Channel`] and [`Seat`], in virtual time.
//!
//! What a real session does with sockets, clocks and tasks comes out here as [`Effect`]s, in order, each with the boundaries
//! beside it at which a process may die.

mod driver;
mod guest;
mod io;
mod target;

pub(super) use io::{Effect, Io, Kind, Places, Stamp, told};

use self::guest::{GuestSession, GuestTimer};
use super::apps;
use super::event_queue::Micros;
use super::mutant::Mutant;
use super::workload::Workload;
use crate::answering::Answering;
use crate::numbered::Numbered;
use ::guest::State;
use baton_app::protocol::Reply;
use driver::{Driver, DriverState};
use migration::gate::{Limit, Mode};
use network::Forwarding;
use network::declared::Status;
use openflow::channel::{self, Channel, SwitchInfo};
use openflow::{Dpid, Frame, GenerationId, Message, TableId, Version};
use seat::apps::replica::Replica;
use seat::{Body, HandOver, Marker, Obstacle, Party, Reading, Seat, Settings};
use std::collections::BTreeMap;
use std::time::Duration;

/// A connection with a switch, from the handshake on.
#[derive(Debug)]
pub(super) struct Session {
    channel: Channel,
    kept: DriverState,
    seat: Option<AnySeat>,
    guest: Option<Box<GuestSession>>,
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

/// A seat with the application of its workload.
#[derive(Debug)]
enum AnySeat {
    Answering(Box<Seat<Answering>>),
    Forwarding(Box<Seat<Forwarding>>),
}

/// Evaluates an expression for a seat with either application.
macro_rules! on_seat {
    ($any:expr, $seat:ident => $expression:expr) => {
        match $any {
            AnySeat::Answering($seat) => $expression,
            AnySeat::Forwarding($seat) => $expression,
        }
    };
}

/// What a timer of a session waits for.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Timer {
    Channel(channel::Timer),
    Seat(seat::Timer),
    Guest(GuestTimer),
}

const CHANNEL_TIME: Micros = 5_000_000;

impl Session {
    /// Returns the session of a connection that has just opened, and greets.
    pub(super) fn open(io: &mut Io<'_>, config: Config) -> Self {
        let (channel, kept) = (Channel::new(&[config.version]), DriverState::new(config, io.me));
        let mut session =
            Self { channel, kept, seat: None, guest: None, readiness: Readiness::Ready };
        session.drive_channel(io, channel::Event::Opened, false);
        session
    }

    /// Returns the switch that it speaks for.
    pub(super) fn dpid(&self) -> Option<Dpid> {
        Some(on_seat!(self.seat.as_ref()?, seat => seat.dpid()))
    }

    /// Returns the generation id that the switch last told.
    pub(super) fn generation(&self) -> Option<GenerationId> {
        Some(on_seat!(self.seat.as_ref()?, seat => seat.status().generation))
    }

    /// Returns whether the switch takes its writes even after another node has become master.
    pub(super) fn is_equal(&self) -> bool {
        self.seat
            .iter()
            .any(|any| on_seat!(any, seat => seat.status().role) == openflow::Role::Equal)
    }

    pub(super) fn readiness(&self) -> Readiness {
        self.readiness
    }

    /// Returns the state of the applications at this node.
    pub(super) fn app_state(&self) -> Option<&Replica> {
        on_seat!(self.seat.as_ref()?, seat => seat.app_state())
    }

    pub(super) fn declared_states(&self) -> Vec<Status> {
        self.seat.iter().flat_map(|any| on_seat!(any, seat => seat.declared_states())).collect()
    }

    /// Returns what is not as it should be long after the last hand-over.
    pub(super) fn residue(&self) -> Option<String> {
        let (mode, held, is_suspended, awaited) = on_seat!(self.seat.as_ref()?, seat => {
            (seat.mode(), seat.held(), seat.is_suspended(), seat.app_obstacle())
        });
        let backlog = on_seat!(self.seat.as_ref()?, seat => seat.backlog(Default::default()));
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
        } else if self.guest.as_ref().is_some_and(|guest| guest.is_young() || backlog.packets > 0) {
            "packet-ins may wait for its guest".to_owned()
        } else if self.guest.as_ref().is_some_and(|guest| guest.lacks_reply()) {
            "its guest's request for flows has no reply".to_owned()
        } else if self.guest.as_ref().is_some_and(|guest| guest.is_unsettled()) {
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
                Timer::Seat(timer) => self.with_seat(io, |any, driver| {
                    on_seat!(any, seat => seat.handle_timer(driver, timer));
                }),
                Timer::Guest(timer) => {
                    self.with_guest(io, |guest, seat, driver| {
                        guest.handle_timer(seat, driver, timer)
                    });
                }
            }
        }
    }

    /// The log has something new, or an application has come or gone.
    pub(super) fn follow_log(&mut self, io: &mut Io<'_>) {
        self.with_seat(io, |any, driver| {
            driver.kept.apps = driver.io.apps.iter().map(apps::Process::presence).collect();
            on_seat!(any, seat => {
                for (app, presence) in driver.kept.apps.iter().enumerate() {
                    let cluster = driver.io.log.apps().get(apps::NAMES[app]);
                    let revision = cluster.and_then(|all| all.values().map(|it| it.revision).max());
                    seat.follow_app(app, *presence);
                    seat.describe_app(app, &driver.io.apps[app].runner.options(), revision.unwrap_or(0));
                }
                seat::Io::share_with_apps(driver);
                seat.follow_log(driver);
            });
        });
    }

    /// Another node says something.
    pub(super) fn hear(&mut self, io: &mut Io<'_>, message: HandOver) {
        if let Body::Late(_) | Body::Guest(_) = message.body {
            self.with_guest(io, |guest, seat, driver| guest.handle_peer(seat, driver, message));
            return;
        }
        let ours = self.party().map(Party::id);
        let is_start = matches!(message.body, Body::Start { .. });
        let is_early = if is_start {
            ours.is_some_and(|ours| ours < message.migration)
        } else {
            ours != Some(message.migration)
        };
        if io.is(Mutant::EarlyWordsIgnored) && is_early && message.body != Body::Collect {
            return;
        }
        self.with_seat(io, |any, driver| on_seat!(any, seat => seat.handle_peer(driver, message)));
    }

    pub(super) fn lose_peer(&mut self, io: &mut Io<'_>, peer: migration::NodeId) {
        self.with_seat(
            io,
            |any, driver| on_seat!(any, seat => seat.handle_lost_peer(driver, peer)),
        );
    }

    /// An application has replied.
    pub(super) fn take_reply(&mut self, io: &mut Io<'_>, app: usize, reply: Reply) {
        let cost = if io.now < self.kept.config.slow_until { super::link::SLOW_ANSWER } else { 0 };
        self.with_seat(io, |any, _| {
            on_seat!(any, seat => {
                seat.note_app_cost(app, Duration::from_micros(cost));
                seat.take_replies(app, vec![reply]);
            });
        });
    }

    /// Returns whether it gets packet-ins only for its guest. `docs/failover.md` says of standbys: "Only they get copies".
    pub(super) fn overhears(&self) -> bool {
        self.guest.as_ref().is_some_and(|guest| guest.overhears)
    }

    /// The guest dies, or hangs until some time.
    pub(super) fn fail_guest(&mut self, io: &mut Io<'_>, hangs_until: Option<Micros>) {
        self.with_guest(io, |guest, _, driver| match hangs_until {
            Some(until) => guest.hang(until),
            None => guest.close(driver),
        });
    }

    /// Ends the session; returns the state of the applications, which the node keeps for the next one.
    pub(super) fn leave(mut self, io: &mut Io<'_>) -> Option<(Dpid, Replica)> {
        let driver = &mut Driver { io, kept: &mut self.kept };
        on_seat!(self.seat.as_mut()?, seat => seat.leave_switch(driver));
        let state = self.app_state().filter(|state| state.version().is_some())?;
        Some((self.dpid()?, state.clone()))
    }

    fn party(&self) -> Option<&Party> {
        on_seat!(self.seat.as_ref()?, seat => seat.party())
    }

    /// Calls the seat, and then does what follows every call.
    fn with_seat(&mut self, io: &mut Io<'_>, act: impl FnOnce(&mut AnySeat, &mut Driver<'_, '_>)) {
        let Some(any) = &mut self.seat else { return };
        let driver = &mut Driver { io, kept: &mut self.kept };
        act(any, driver);
        if let AnySeat::Forwarding(seat) = any {
            if let Some(guest) = &mut self.guest {
                guest.follow_seat(seat, driver);
            }
            seat.advance_apps(driver);
        }
        self.show_readiness(io);
    }

    fn with_guest<T>(
        &mut self,
        io: &mut Io<'_>,
        act: impl FnOnce(&mut GuestSession, &mut Seat<Forwarding>, &mut Driver<'_, '_>) -> T,
    ) -> Option<T> {
        let (Some(guest), Some(AnySeat::Forwarding(seat))) = (&mut self.guest, &mut self.seat)
        else {
            return None;
        };
        let result = act(guest, seat, &mut Driver { io, kept: &mut self.kept });
        self.show_readiness(io);
        Some(result)
    }

    fn show_readiness(&mut self, io: &mut Io<'_>) {
        let obstacle: Option<(usize, Obstacle)> =
            self.seat.as_ref().and_then(|any| on_seat!(any, seat => seat.app_obstacle()));
        let readiness = match self.guest.as_ref().map(|guest| guest.state) {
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
                    io.out.push(driver::write(&frame, Stamp::default()))
                }
                channel::Action::SetTimer(timer) => {
                    self.kept.timers.insert(Timer::Channel(timer), io.now + CHANNEL_TIME);
                    io.out.push(Effect::Wake(io.now + CHANNEL_TIME));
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
        if self.with_guest(io, |guest, seat, driver| guest.handle_frame(seat, driver, &frame))
            == Some(true)
        {
            return;
        }
        self.with_seat(io, |any, driver| {
            on_seat!(any, seat => {
                if driver.io.now < driver.kept.config.slow_until {
                    seat.read_ahead();
                }
                seat.handle_frame(driver, &frame);
                seat.flush(driver);
            });
        });
    }

    fn up(&mut self, io: &mut Io<'_>, info: SwitchInfo) {
        let Config { limit, workload, may_meter, seed, .. } = self.kept.config;
        let has_guest = workload == Workload::Guest;
        let settings = Settings { held: limit, table: TableId(0), may_meter, has_guest };
        io.out.push(Effect::Touch);
        let (dpid, driver) = (info.dpid, &mut Driver { io, kept: &mut self.kept });
        if workload == Workload::Answers {
            self.seat =
                Some(AnySeat::Answering(Box::new(Seat::new(driver, info, Answering, settings))));
            return;
        }
        let mut seat = Seat::new(driver, info, Forwarding::new(seed), settings);
        if workload == Workload::Apps {
            let state = driver.io.replicas.get(&dpid).cloned().unwrap_or_default();
            seat.start_apps(driver, apps::NAMES.map(str::to_owned).into(), state);
        }
        self.guest = has_guest.then(|| Box::new(GuestSession::new(driver, seed)));
        self.seat = Some(AnySeat::Forwarding(Box::new(seat)));
        io.out.push(Effect::Nudge);
        self.show_readiness(io);
    }
}

/// Takes out a timer that has run out.
fn expired(timers: &mut BTreeMap<Timer, Micros>, now: Micros) -> Option<Timer> {
    let timer = timers.iter().find(|(_, at)| **at <= now).map(|(timer, _)| *timer)?;
    timers.remove(&timer);
    Some(timer)
}
