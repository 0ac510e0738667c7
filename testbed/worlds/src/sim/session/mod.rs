//! One node's session with one switch: the shipped [`Channel`] and [`Seat`], in virtual time.
//!
//! What a real session does with sockets, clocks and tasks comes out here as [`Effect`]s, in order, each with the boundaries
//! beside it at which a process may die.

mod driver;
mod io;

pub(super) use io::{Effect, Io, Kind, Places, Stamp, told};

use super::event_queue::Micros;
use super::mutant::Mutant;
use crate::answering::Answering;
use crate::numbered::Numbered;
use driver::{Driver, DriverState};
use migration::gate::{Limit, Mode};
use migration::seat::{self, Body, HandOver, Marker, Party, Reading, Seat, Settings};
use openflow::channel::{self, Channel, SwitchInfo};
use openflow::{Dpid, Frame, GenerationId, Message, TableId, Version};
use std::collections::BTreeMap;

/// A connection with a switch, from the handshake on.
#[derive(Debug)]
pub(super) struct Session {
    channel: Channel,
    limit: Limit,
    kept: DriverState,
    seat: Option<Seat<Answering>>,
}

/// What a timer of a session waits for.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Timer {
    Channel(channel::Timer),
    Seat(seat::Timer),
}

const CHANNEL_TIME: Micros = 5_000_000;

impl Session {
    /// Returns the session of a connection that has just opened, and greets.
    pub(super) fn open(io: &mut Io<'_>, version: Version, limit: Limit) -> Self {
        let (channel, kept) = (Channel::new(&[version]), DriverState::new(version, io.me));
        let mut session = Self { channel, limit, kept, seat: None };
        session.drive_channel(io, channel::Event::Opened, false);
        session
    }

    /// Returns the switch that it speaks for.
    pub(super) fn dpid(&self) -> Option<Dpid> {
        self.seat.as_ref().map(Seat::dpid)
    }

    /// Returns the generation id that the switch last told.
    pub(super) fn generation(&self) -> Option<GenerationId> {
        self.seat.as_ref().map(|seat| seat.status().generation)
    }

    /// Returns what is not as it should be long after the last hand-over.
    pub(super) fn residue(&self) -> Option<String> {
        let seat = self.seat.as_ref()?;
        let mode = seat.mode();
        let idle = matches!(mode, Mode::Process | Mode::Discard);
        let what = if let Some(party) = seat.party() {
            format!("a party of migration {} as {:?}", party.id(), party.engine().side())
        } else if seat.is_suspended() {
            "it waits for its lease".to_owned()
        } else if !idle || seat.held() > 0 {
            format!("its gate is in {mode:?} with {} packet-ins", seat.held())
        } else {
            return None;
        };
        Some(format!("session with {}: {what}", seat.dpid()))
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
                    self.with_seat(io, |seat, driver| seat.handle_timer(driver, timer))
                }
            }
        }
    }

    /// The log has something new.
    pub(super) fn follow_log(&mut self, io: &mut Io<'_>) {
        self.with_seat(io, |seat, driver| seat.follow_log(driver));
    }

    /// Another party says something.
    pub(super) fn hear(&mut self, io: &mut Io<'_>, message: HandOver) {
        let ours = self.seat.as_ref().and_then(Seat::party).map(Party::id);
        let is_start = matches!(message.body, Body::Start { .. });
        let is_early = if is_start {
            ours.is_some_and(|ours| ours < message.migration)
        } else {
            ours != Some(message.migration)
        };
        if io.is(Mutant::EarlyWordsIgnored) && is_early && message.body != Body::Collect {
            return;
        }
        self.with_seat(io, |seat, driver| seat.handle_peer(driver, message));
    }

    fn with_seat(
        &mut self,
        io: &mut Io<'_>,
        f: impl FnOnce(&mut Seat<Answering>, &mut Driver<'_, '_>),
    ) {
        if let Some(seat) = &mut self.seat {
            f(seat, &mut Driver { io, kept: &mut self.kept });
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
            self.kept.heard = Numbered::decode(&packet.data).map(|numbered| numbered.number);
            if let Reading::Marker(marker) = Marker::read(packet)
                && io.is(Mutant::EarlyMarkersIgnored)
                && self.seat.as_ref().and_then(Seat::party).map(Party::id) != Some(marker.migration)
            {
                return;
            }
        }
        self.with_seat(io, |seat, driver| {
            seat.handle_frame(driver, &frame);
            seat.flush(driver);
        });
    }

    fn up(&mut self, io: &mut Io<'_>, info: SwitchInfo) {
        let settings =
            Settings { held: self.limit, table: TableId(0), may_meter: false, has_guest: false };
        io.out.push(Effect::Touch);
        let mut driver = Driver { io, kept: &mut self.kept };
        self.seat = Some(Seat::new(&mut driver, info, Answering, settings));
    }
}

/// Takes out a timer that has run out.
fn expired(timers: &mut BTreeMap<Timer, Micros>, now: Micros) -> Option<Timer> {
    let timer = timers.iter().find(|(_, at)| **at <= now).map(|(timer, _)| *timer)?;
    timers.remove(&timer);
    Some(timer)
}
