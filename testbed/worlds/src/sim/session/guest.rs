//! A session's guest: the shipped [`Relay`] between the seat and a simulated [`Guest`], as a node's session drives it.

use super::driver::Driver;
use super::{Effect, Timer};
use crate::numbered::Numbered;
use crate::seeded::Seeded;
use crate::sim::event_queue::Micros;
use crate::sim::guest::{Guest, GuestEvent};
use crate::sim::link::Link;
use crate::sim::workload::Activity;
use bytes::Bytes;
use guest::{Count, Host, Memory, Relay, State, TICK_EVERY, Timeouts};
use migration::{MigrationId, NodeId};
use network::Forwarding;
use network::declared::Target;
use openflow::framing::Frames;
use openflow::{Frame, Message, Xid};
use seat::{Body, GuestNote, GuestPacket, HandOver, Io, Seat, Writer};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// The guest at one switch, for as long as the session with the switch lasts.
#[derive(Debug)]
pub(super) struct GuestSession {
    connection: Option<(Relay, Process)>,
    /// What the last connection has left.
    memory: Memory,
    /// How the guest serves, as of the last tick.
    pub(super) state: State,
    /// Whether the node is neither owner nor standby, so that packet-ins come only for the guest.
    pub(super) overhears: bool,
    declared: Arc<Target>,
    rng: Seeded,
}

/// What a timer of a guest's session waits for.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(in crate::sim) enum GuestTimer {
    Dial,
    Read,
    Tick,
}

/// The guest, with its messages that are on their way to the node.
#[derive(Debug)]
struct Process {
    guest: Guest,
    link: Link,
    rng: Seeded,
    answers: VecDeque<(Micros, Bytes)>,
    hangs_until: Micros,
    /// The packet that the guest was sent last.
    last_packet: Option<u64>,
}

/// The node, as a relay sees it during one call.
struct GuestDriver<'a, 'b, 'c> {
    seat: &'a mut Seat<Forwarding>,
    driver: &'a mut Driver<'b, 'c>,
    process: &'a mut Process,
    declared: &'a Target,
}

/// The defaults of a node's configuration.
const TIMEOUTS: Timeouts =
    Timeouts { timeout: Duration::from_millis(600), warm_up: Duration::from_secs(1) };
/// The pause before a node dials its guest again.
const REDIAL: Micros = 100_000;

impl GuestSession {
    pub(super) fn new(driver: &mut Driver<'_, '_>, seed: u64) -> Self {
        driver.wake_at(Timer::Guest(GuestTimer::Dial), driver.io.now);
        let (memory, declared, rng) = (Memory::default(), driver.declared(), Seeded::new(seed));
        Self { connection: None, memory, state: State::Starting, overhears: true, declared, rng }
    }

    /// Returns whether a request of the guest has no reply.
    pub(super) fn lacks_reply(&self) -> bool {
        self.connection.as_ref().is_some_and(|(_, process)| process.guest.lacks_reply())
    }

    /// Returns whether packet-ins may still wait for the end of the guest's configuration.
    pub(super) fn is_young(&self) -> bool {
        self.connection.as_ref().is_some_and(|(_, process)| process.guest.is_young())
    }

    /// Returns whether the relay still looks after late answers.
    pub(super) fn is_unsettled(&self) -> bool {
        self.connection.as_ref().is_some_and(|(relay, _)| !relay.is_settled())
    }

    /// Passes on what the seat has decided; it follows every call of the seat.
    pub(super) fn follow_seat(&mut self, seat: &mut Seat<Forwarding>, driver: &mut Driver<'_, '_>) {
        let (relay, now) = (self.connection.as_ref(), driver.now());
        let (room, is_answering) =
            relay.map_or((0, false), |(it, _)| (it.room(now), it.is_answering(now)));
        seat.follow_guest(driver, room, is_answering, self.state == State::Behind);
        self.overhears = !seat.follows();
        let heard = seat.take_heard();
        for packet in &heard {
            if let GuestPacket::Own(packet) = packet
                && let Some(Numbered { number, .. }) = Numbered::decode(&packet.data)
            {
                driver.io.out.push(Effect::Guest(GuestEvent::Queued(number)));
            }
        }
        self.with_relay(seat, driver, |relay, host| {
            heard.into_iter().for_each(|heard| relay.handle_heard(host, heard));
            relay.follow(host);
        });
        if self.connection.as_ref().is_some_and(|(relay, _)| relay.state() == State::Connected) {
            self.state = State::Connected;
        }
        seat.set_guest_ready(self.state == State::Connected);
    }

    /// Takes in a message of the switch; returns whether it concerns only the guest.
    pub(super) fn handle_frame(
        &mut self,
        seat: &mut Seat<Forwarding>,
        driver: &mut Driver<'_, '_>,
        frame: &Frame,
    ) -> bool {
        self.with_relay(seat, driver, |relay, host| relay.handle_switch(host, frame)) == Some(true)
    }

    /// Takes in a late answer of a former owner's guest, or a note of another relay.
    pub(super) fn handle_peer(
        &mut self,
        seat: &mut Seat<Forwarding>,
        driver: &mut Driver<'_, '_>,
        message: HandOver,
    ) {
        self.with_relay(seat, driver, |relay, host| match message.body {
            Body::Late(bytes) => {
                for frame in Frames::of(bytes.into()).flatten() {
                    relay.handle_late_from(host, message.from, frame.message);
                }
            }
            Body::Guest(note) => relay.handle_note(host, message.from, note),
            _ => {}
        });
    }

    pub(super) fn handle_timer(
        &mut self,
        seat: &mut Seat<Forwarding>,
        driver: &mut Driver<'_, '_>,
        timer: GuestTimer,
    ) {
        let outcome = match timer {
            GuestTimer::Dial => return self.dial(seat, driver),
            GuestTimer::Read => self.with_relay(seat, driver, |relay, host| {
                while let Some(bytes) = host.process.next_answer(host.driver.io.now) {
                    relay.handle_guest(host, &bytes)?;
                }
                Ok(State::Down)
            }),
            GuestTimer::Tick => self.with_relay(seat, driver, |relay, host| {
                host.driver.wake_at(Timer::Guest(GuestTimer::Tick), next_tick(host.driver));
                relay.tick(host).map(|()| relay.state())
            }),
        };
        match outcome {
            // Only a tick after the handshake shows how the guest serves.
            None | Some(Ok(State::Down)) => {}
            Some(Ok(state)) => self.state = state,
            Some(Err(_)) => self.close(driver),
        }
        self.follow_seat(seat, driver);
    }

    /// The guest answers nothing until then.
    pub(super) fn hang(&mut self, until: Micros) {
        if let Some((_, process)) = &mut self.connection {
            process.hangs_until = process.hangs_until.max(until);
        }
    }

    /// The connection to the guest ends.
    pub(super) fn close(&mut self, driver: &mut Driver<'_, '_>) {
        if let Some((relay, _)) = self.connection.take() {
            self.memory = relay.close();
        }
        self.state = State::Down;
        driver.wake_at(Timer::Guest(GuestTimer::Dial), driver.io.now + REDIAL);
    }

    fn dial(&mut self, seat: &mut Seat<Forwarding>, driver: &mut Driver<'_, '_>) {
        if driver.io.guest_away_until > driver.io.now {
            return self.close(driver);
        }
        let version = driver.kept.config.version;
        driver.io.out.push(Effect::Guest(GuestEvent::Connected));
        let mut process = Process {
            guest: Guest::new(driver.io.me, version),
            link: Link::new(Link::draw_mean(&mut self.rng)),
            rng: Seeded::new(self.rng.bits()),
            answers: VecDeque::new(),
            hangs_until: 0,
            last_packet: None,
        };
        driver.wake_at(Timer::Guest(GuestTimer::Tick), next_tick(driver));
        let mut host =
            GuestDriver { seat, driver, process: &mut process, declared: &self.declared };
        let relay = Relay::reopen(&mut host, version, TIMEOUTS, std::mem::take(&mut self.memory));
        host.await_answers();
        self.connection = Some((relay, process));
    }

    fn with_relay<T>(
        &mut self,
        seat: &mut Seat<Forwarding>,
        driver: &mut Driver<'_, '_>,
        act: impl FnOnce(&mut Relay, &mut GuestDriver<'_, '_, '_>) -> T,
    ) -> Option<T> {
        let (relay, process) = self.connection.as_mut()?;
        let mut host = GuestDriver { seat, driver, process, declared: &self.declared };
        let result = act(relay, &mut host);
        host.await_answers();
        Some(result)
    }
}

impl Process {
    fn next_arrival(&self) -> Option<Micros> {
        self.answers.front().map(|(at, _)| self.hangs_until.max(*at))
    }

    fn next_answer(&mut self, now: Micros) -> Option<Bytes> {
        self.next_arrival().filter(|at| *at <= now)?;
        self.answers.pop_front().map(|(_, bytes)| bytes)
    }
}

impl GuestDriver<'_, '_, '_> {
    fn await_answers(&mut self) {
        let timer = Timer::Guest(GuestTimer::Read);
        let is_new = |at: &Micros| self.driver.kept.timers.get(&timer) != Some(at);
        if let Some(at) = self.process.next_arrival().filter(is_new) {
            self.driver.wake_at(timer, at);
        }
    }

    fn tell(&mut self, to: NodeId, body: Body) {
        let (dpid, migration, from) = (self.seat.dpid(), MigrationId::default(), self.driver.me());
        self.driver.tell(to, HandOver { dpid, migration, from, body });
    }

    fn encode(&self, message: &Message) -> Vec<u8> {
        encode(&Frame {
            version: self.driver.kept.config.version,
            xid: Xid(0),
            message: message.clone(),
        })
    }
}

impl Host for GuestDriver<'_, '_, '_> {
    fn now(&self) -> Duration {
        self.driver.now()
    }

    fn say(&self) -> Writer {
        self.seat.say(self.driver)
    }

    fn declared(&self) -> &Target {
        self.declared
    }

    fn send_to_switch(&mut self, message: &Message, xid: Option<Xid>) -> Option<Xid> {
        self.seat.lets_guest(self.driver, message).then(|| match xid {
            Some(xid) => self.driver.send_under(xid, message),
            None => self.driver.send_command(message),
        })
    }

    fn send_to_guest(&mut self, frame: &Frame) {
        let is_slow =
            self.say() == Writer::Ours && self.driver.io.now < self.driver.kept.config.slow_until;
        let (process, io) = (&mut *self.process, &mut *self.driver.io);
        match &frame.message {
            Message::PacketIn(packet) => {
                if is_slow {
                    process.link.work(io.now);
                }
                process.last_packet = Numbered::decode(&packet.data).map(|packet| packet.number);
            }
            Message::MultipartReply(reply) if !reply.has_more() => {
                io.out.push(Effect::Count(Activity::GuestRead));
            }
            _ => {}
        }
        match process.guest.handle(frame) {
            Ok(answers) => {
                for answer in answers {
                    let at = process.link.arrival(io.now, &mut process.rng);
                    process.answers.push_back((at, encode(&answer).into()));
                }
            }
            Err(what) => {
                io.out.push(Effect::Violation(format!("G4: the guest of node {} {what}", io.me)))
            }
        }
    }

    fn send_to_owner(&mut self, owner: NodeId, message: &Message) {
        self.tell(owner, Body::Late(self.encode(message)));
    }

    fn serves(&self, node: NodeId) -> bool {
        self.driver.io.log.can_serve(node, self.seat.dpid())
    }

    fn send_note(&mut self, to: NodeId, note: GuestNote) {
        self.tell(to, Body::Guest(note));
    }

    fn send_to_standbys(&mut self, message: &Message) {
        let (log, me) = (self.driver.io.log, self.driver.me());
        let Some(switch) = log.switches().get(&self.seat.dpid()) else { return };
        let dpid = self.seat.dpid();
        for &node in
            switch.connected.keys().filter(|node| **node != me && log.follows(**node, dpid))
        {
            self.send_note(node, GuestNote::Changed(self.encode(message)));
        }
    }

    fn wants_copies(&self) -> bool {
        self.seat.follows()
    }

    fn guest_has_room(&self) -> bool {
        true
    }

    fn guest_was_asked(&mut self) {
        self.seat.guest_was_asked();
    }

    fn guest_has_replied(&mut self) {
        self.seat.guest_has_replied(self.driver);
    }

    fn guest_has_restarted(&mut self) {
        self.seat.guest_has_restarted(self.driver);
    }

    fn source_of_move(&self) -> Option<Writer> {
        self.seat.source_of_move(self.driver)
    }

    fn report_gap(&mut self) {
        self.seat.report_late_answer(self.driver);
    }

    fn count(&mut self, count: Count) {
        self.driver.io.out.extend(match count {
            Count::Given => self.process.last_packet.map(GuestEvent::Given).map(Effect::Guest),
            Count::Copied => Some(Effect::Count(Activity::GuestCopied)),
            Count::Suppressed => Some(Effect::Count(Activity::GuestSuppressed)),
            Count::Forwarded => Some(Effect::Count(Activity::GuestForwarded)),
            Count::Replayed => Some(Effect::Count(Activity::GuestReplayed)),
            Count::Dropped | Count::Sent | Count::Refused | Count::Forgotten => None,
        });
    }
}

fn next_tick(driver: &Driver<'_, '_>) -> Micros {
    driver.io.now + TICK_EVERY.as_micros() as Micros
}

fn encode(frame: &Frame) -> Vec<u8> {
    let mut bytes = Vec::new();
    // No message of a guest is too long for its length field.
    let _ = frame.encode(&mut bytes);
    bytes
}
