//! A session's guest: keeps a connection to it, drives the relay, and follows its state.

mod deciding;
mod host;

pub(crate) use host::SeatContext;

use crate::node::{GuestStatus, GuestTimer, LinkEvent, Node};
use deciding::Deciding;
use guest::deciding::Courier;
use guest::{Memory, Relay, State, TICK_EVERY, Timeouts, Violation};
use host::{GuestHost, Mandate};
use network::App;
use network::declared::Target;
use openflow::framing::Frames;
use openflow::{Frame, Refusal, Version};
use seat::{Body, HandOver, Writer};
use std::sync::Arc;
use std::time::Duration;

/// The guest at one switch, for as long as the session with the switch lasts.
#[derive(Debug)]
pub struct GuestSession {
    settings: GuestSettings,
    state: State,
    /// One per connection: a guest that reconnects starts without state.
    relay: Option<Relay>,
    /// What the last connection has left.
    memory: Memory,
    /// Time before the next attempt to connect.
    pause: Duration,
    declared: Arc<Target>,
    mandate: Option<Mandate>,
    courier: Courier,
    deciding: Deciding,
    /// Whether the log names this guest as the one for all switches, if one guest decides.
    decides: Option<bool>,
}

/// How a session treats its guest.
#[derive(Clone, Copy, Debug)]
pub struct GuestSettings {
    /// The version of the session with the switch.
    pub version: Version,
    /// The time that the guest has to answer, and to warm up.
    pub timeouts: Timeouts,
    /// Whether a standby's guest gets the packet-ins that another guest answers.
    pub gets_copies: bool,
}

/// The guest does not speak the version of the session.
#[derive(Debug)]
pub struct WrongVersion;

/// Why a connection to the guest has ended.
#[derive(Debug, thiserror::Error)]
enum Disconnect {
    #[error("{0}")]
    Link(String),
    #[error("it sends bytes that are not OpenFlow: {0}")]
    Framing(#[from] Refusal),
    #[error(transparent)]
    Violation(#[from] Violation),
}

/// The first and the longest pause between two attempts to connect.
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(1);

impl GuestSession {
    /// Returns a guest that has no connection yet; `unix_us` is the time of day.
    pub fn new(settings: GuestSettings, unix_us: u64) -> Self {
        Self {
            settings,
            state: State::default(),
            relay: None,
            memory: Memory::default(),
            pause: MIN_PAUSE,
            declared: Arc::default(),
            mandate: None,
            // A batch takes a round trip, so no session has sent one in each microsecond.
            courier: Courier::new(unix_us),
            deciding: Deciding::default(),
            decides: None,
        }
    }

    /// Returns how the guest serves the switch, as last published.
    pub fn state(&self) -> State {
        self.state
    }

    /// Returns the relay of the present connection.
    pub fn relay(&self) -> Option<&Relay> {
        self.relay.as_ref()
    }

    pub(crate) fn version(&self) -> Version {
        self.settings.version
    }

    /// Reads what is declared for the switch, and which guest decides.
    pub(crate) fn follow_log(&mut self, ctx: &mut SeatContext<'_, impl App, impl Node>) {
        self.declared = ctx.node.declared();
        let next = Mandate::read(ctx.node, ctx.seat.dpid());
        self.mandate = match self.relay {
            Some(_) => self.deciding.follow(self.mandate, next, ctx.node.now()),
            None => next,
        };
        self.decides = next.map(|mandate| mandate.say == Writer::Ours);
    }

    /// Passes on what the seat has decided; to be called after every call of the seat.
    pub(crate) fn follow_seat(&mut self, ctx: &mut SeatContext<'_, impl App, impl Node>) {
        let (relay, now) = (self.relay.as_ref(), ctx.node.now());
        let takes_turns = self.deciding.takes_turns(self.mandate);
        let (room, is_answering) = match takes_turns {
            // The packet-ins have gone to the guests before the seat saw them.
            true => (usize::MAX, false),
            false => relay.map_or((0, false), |relay| (relay.room(now), relay.is_answering(now))),
        };
        ctx.seat.follow_guest(ctx.node, room, is_answering, self.state == State::Behind);
        let mut heard = ctx.seat.take_heard();
        heard.retain(|_| !takes_turns);
        heard.iter().for_each(|packet| ctx.node.report_guest_packet(packet));
        self.with_relay(ctx, |relay, host| {
            heard.into_iter().for_each(|heard| relay.handle_heard(host, heard));
            relay.follow(host);
        });
        let serves = self.relay.as_ref().is_some_and(|relay| relay.state() == State::Connected);
        if serves && self.state != State::Connected {
            self.publish(ctx, State::Connected, String::new());
        }
        ctx.seat.set_guest_ready(self.state == State::Connected);
    }

    /// Handles a message from the switch; returns whether it concerns only the guest.
    pub(crate) fn handle_frame(
        &mut self,
        ctx: &mut SeatContext<'_, impl App, impl Node>,
        frame: &Frame,
    ) -> bool {
        self.with_host(ctx, |relay, deciding, host| {
            deciding.handle_switch(relay, host, frame)
                || relay.as_mut().is_some_and(|relay| relay.handle_switch(host, frame))
        })
    }

    /// Handles late answers from a former owner's guest, and notes from other relays.
    pub(crate) fn handle_peer(
        &mut self,
        ctx: &mut SeatContext<'_, impl App, impl Node>,
        message: HandOver,
    ) {
        self.with_host(ctx, |relay, deciding, host| match (message.body, relay) {
            (Body::Late(bytes), Some(relay)) => {
                for frame in Frames::of(bytes.into()).flatten() {
                    relay.handle_late_from(host, message.from, frame.message);
                }
            }
            (Body::Guest(note), relay) => deciding.handle_note(relay, host, message.from, note),
            _ => {}
        });
    }

    pub(crate) fn handle_link(
        &mut self,
        ctx: &mut SeatContext<'_, impl App, impl Node>,
        event: LinkEvent,
    ) -> Result<(), WrongVersion> {
        let outcome = match event {
            LinkEvent::Opened => {
                self.open(ctx);
                Ok(())
            }
            LinkEvent::Read => self.read(ctx),
            LinkEvent::Failed(error) => Err(Disconnect::Link(error)),
        };
        let Err(cause) = outcome else { return Ok(()) };
        self.reconnect(ctx, &cause);
        if matches!(cause, Disconnect::Violation(Violation::Incompatible(_))) {
            Err(WrongVersion)
        } else {
            Ok(())
        }
    }

    pub(crate) fn tick(&mut self, ctx: &mut SeatContext<'_, impl App, impl Node>) {
        ctx.node.set_guest_timer(GuestTimer::Tick, TICK_EVERY);
        self.courier.tick();
        // The guest is not read while the switch is slow, so its silence means nothing.
        if ctx.node.is_switch_slow() {
            return;
        }
        self.deciding.tick(ctx.seat.say(ctx.node) == Writer::Ours, ctx.node.now());
        match self.with_relay(ctx, |relay, host| relay.tick(host).map(|()| relay.state())) {
            Some(Ok(State::Behind)) => {
                let timeout_ms = self.settings.timeouts.timeout.as_millis();
                self.publish(
                    ctx,
                    State::Behind,
                    format!("it took more than {timeout_ms} ms to answer"),
                );
                self.follow_seat(ctx);
            }
            // An open connection proves nothing: the kernel accepts them for a hung process too.
            Some(Ok(State::Down)) => {}
            Some(Ok(state)) => self.publish(ctx, state, String::new()),
            Some(Err(breach)) => self.reconnect(ctx, &breach.into()),
            None => ctx.node.clear_guest_timer(GuestTimer::Tick),
        }
    }

    fn open(&mut self, ctx: &mut SeatContext<'_, impl App, impl Node>) {
        let GuestSettings { version, timeouts, .. } = self.settings;
        ctx.node.set_guest_timer(GuestTimer::Tick, TICK_EVERY);
        self.follow_log(ctx);
        let memory = std::mem::take(&mut self.memory);
        self.with_host(ctx, |relay, _, host| {
            *relay = Some(Relay::reopen(host, version, timeouts, memory));
        });
    }

    fn read(&mut self, ctx: &mut SeatContext<'_, impl App, impl Node>) -> Result<(), Disconnect> {
        let outcome = self.with_relay(ctx, |relay, host| {
            while let Some(message) = host.ctx.node.next_from_guest()? {
                relay.handle_guest(host, &message)?;
            }
            Ok(())
        });
        self.follow_seat(ctx);
        outcome.unwrap_or(Ok(()))
    }

    fn reconnect(&mut self, ctx: &mut SeatContext<'_, impl App, impl Node>, cause: &Disconnect) {
        let has_served = self.state == State::Connected;
        self.pause = if has_served { MIN_PAUSE } else { MAX_PAUSE.min(self.pause * 2) };
        if let Some(relay) = self.relay.take() {
            self.memory = relay.close();
        }
        ctx.node.redial_guest(self.pause);
        self.publish(ctx, State::Down, cause.to_string());
    }

    fn publish(
        &mut self,
        ctx: &mut SeatContext<'_, impl App, impl Node>,
        state: State,
        why: String,
    ) {
        ctx.seat.set_guest_ready(state == State::Connected);
        self.state = state;
        let backlog = if self.decides == Some(true) { self.deciding.backlog() } else { 0 };
        let (relay, decides) = (self.relay.as_ref(), self.decides);
        ctx.node.show_guest(GuestStatus { state, why, relay, decides, backlog });
    }

    fn with_relay<A: App, N: Node, T>(
        &mut self,
        ctx: &mut SeatContext<'_, A, N>,
        act: impl FnOnce(&mut Relay, &mut GuestHost<'_, '_, A, N>) -> T,
    ) -> Option<T> {
        self.with_host(ctx, |relay, _, host| relay.as_mut().map(|relay| act(relay, host)))
    }

    fn with_host<A: App, N: Node, T>(
        &mut self,
        ctx: &mut SeatContext<'_, A, N>,
        act: impl FnOnce(&mut Option<Relay>, &mut Deciding, &mut GuestHost<'_, '_, A, N>) -> T,
    ) -> T {
        ctx.node.look_at_clock();
        let Self { settings, declared, relay, courier, deciding, mandate, .. } = self;
        let mut host = GuestHost {
            ctx,
            gets_copies: settings.gets_copies,
            declared,
            mandate: *mandate,
            courier,
            late: None,
            changes: Vec::new(),
        };
        let result = act(relay, deciding, &mut host);
        deciding.advance(relay, &mut host);
        host.send_late();
        host.send_changes();
        result
    }
}
