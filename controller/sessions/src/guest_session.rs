//! A session's guest: maintains the link, drives the relay, and publishes its state.

use crate::guest::{Link, LinkEvent};
use crate::guest_deciding::Deciding;
use crate::guest_driver::{GuestDriver, Mandate, SeatContext};
use crate::timers::Timer;
use baton_metrics::clock::unix_ms;
use baton_registry::GuestView;
use guest::deciding::Courier;
use guest::{Count, Memory, Relay, State, TICK_EVERY, Violation};
use network::declared::Target;
use openflow::framing::Frames;
use openflow::outbox::HIGH_WATER;
use openflow::{Frame, Refusal};
use seat::{Body, HandOver, Io, Writer};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The guest at one switch, for as long as the session with the switch lasts.
pub(crate) struct GuestSession {
    address: SocketAddr,
    pub(crate) link: Link,
    /// One per connection: a guest that reconnects starts without state.
    relay: Option<Relay>,
    /// What the last connection has left.
    memory: Memory,
    awaits_hello: bool,
    /// Time before the next attempt to connect.
    pause: Duration,
    declared: Arc<Target>,
    mandate: Option<Mandate>,
    courier: Courier,
    deciding: Deciding,
    view: GuestView,
    /// Messages that the view and the metrics do not show yet.
    counts: [u64; Count::ALL.len()],
}

/// The guest does not speak the version of the session.
pub(crate) struct WrongVersion;

/// Why a connection to the guest has ended.
#[derive(Debug, thiserror::Error)]
enum Disconnect {
    #[error(transparent)]
    Link(io::Error),
    #[error("it sends bytes that are not OpenFlow: {0}")]
    Framing(#[from] Refusal),
    #[error(transparent)]
    Violation(#[from] Violation),
}

/// The first and the longest pause between two attempts to connect.
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(1);

impl GuestSession {
    pub(crate) fn new(address: SocketAddr) -> Self {
        Self {
            address,
            link: Link::dial(address, Duration::ZERO),
            relay: None,
            memory: Memory::default(),
            awaits_hello: false,
            pause: MIN_PAUSE,
            declared: Arc::default(),
            mandate: None,
            // A batch takes a round trip, so no session has sent one in each microsecond.
            courier: Courier::new(unix_ms() * 1_000),
            deciding: Deciding::default(),
            view: GuestView::default(),
            counts: Default::default(),
        }
    }

    /// Reads what is declared for the switch, and which guest decides.
    pub(crate) fn follow_log(&mut self, ctx: &mut SeatContext<'_>) {
        self.declared = ctx.driver.declared();
        let next = Mandate::read(&ctx.driver);
        self.mandate = match self.relay {
            Some(_) => self.deciding.follow(self.mandate, next, ctx.driver.now()),
            None => next,
        };
        self.view.decides = next.map(|it| it.say == Writer::Ours);
    }

    /// Passes on what the seat has decided; to be called after every call of the seat.
    pub(crate) fn follow_seat(&mut self, ctx: &mut SeatContext<'_>) {
        let (relay, now) = (self.relay.as_ref(), ctx.driver.now());
        let takes_turns = self.deciding.takes_turns(self.mandate);
        let (room, is_answering) = match takes_turns {
            // The packet-ins have gone to the guests before the seat saw them.
            true => (usize::MAX, false),
            false => relay.map_or((0, false), |it| (it.room(now), it.is_answering(now))),
        };
        ctx.seat.follow_guest(
            &mut ctx.driver,
            room,
            is_answering,
            self.view.state == State::Behind,
        );
        let mut heard = ctx.seat.take_heard();
        heard.retain(|_| !takes_turns);
        self.with_relay(ctx, |relay, host| {
            heard.into_iter().for_each(|heard| relay.handle_heard(host, heard));
            relay.follow(host);
        });
        let serves = self.relay.as_ref().is_some_and(|relay| relay.state() == State::Connected);
        if serves && self.view.state != State::Connected {
            self.publish(ctx, State::Connected, String::new());
        }
        ctx.seat.set_guest_ready(self.view.state == State::Connected);
    }

    /// Handles a message from the switch; returns whether it concerns only the guest.
    pub(crate) fn handle_frame(&mut self, ctx: &mut SeatContext<'_>, frame: &Frame) -> bool {
        self.with_host(ctx, |relay, deciding, host| {
            deciding.handle_switch(relay, host, frame)
                || relay.as_mut().is_some_and(|relay| relay.handle_switch(host, frame))
        })
    }

    /// Handles late answers from a former owner's guest, and notes from other relays.
    pub(crate) fn handle_peer(&mut self, ctx: &mut SeatContext<'_>, message: HandOver) {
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
        ctx: &mut SeatContext<'_>,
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

    pub(crate) fn tick(&mut self, ctx: &mut SeatContext<'_>) {
        ctx.driver.io.timers.set(Timer::Guest, TICK_EVERY);
        self.courier.tick();
        // The guest is not read while the switch is slow, so its silence means nothing.
        if ctx.driver.io.out.waiting() >= HIGH_WATER {
            return;
        }
        self.deciding.tick(ctx.seat.say(&ctx.driver) == Writer::Ours, ctx.driver.now());
        match self.with_relay(ctx, |relay, host| relay.tick(host).map(|()| relay.state())) {
            Some(Ok(State::Behind)) => {
                let timeout_ms = ctx.driver.io.node.config.guest.patience.timeout.as_millis();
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
            None => ctx.driver.io.timers.clear(Timer::Guest),
        }
    }

    fn open(&mut self, ctx: &mut SeatContext<'_>) {
        let (version, timeouts) =
            (ctx.driver.state.shared.version, ctx.driver.io.node.config.guest.patience);
        ctx.driver.io.timers.set(Timer::Guest, TICK_EVERY);
        self.awaits_hello = true;
        self.view.connected_at = Some(ctx.driver.now());
        self.follow_log(ctx);
        let memory = std::mem::take(&mut self.memory);
        self.with_host(ctx, |relay, _, host| {
            *relay = Some(Relay::reopen(host, version, timeouts, memory));
        });
    }

    fn read(&mut self, ctx: &mut SeatContext<'_>) -> Result<(), Disconnect> {
        let mut awaits_hello = self.awaits_hello;
        let outcome = self.with_relay(ctx, |relay, host| {
            while let Some(message) = host.link.next_message()? {
                if std::mem::take(&mut awaits_hello) {
                    host.ctx.driver.io.node.guest_versions.learn(&message);
                }
                relay.handle_guest(host, &message)?;
            }
            Ok(())
        });
        self.awaits_hello = awaits_hello;
        self.follow_seat(ctx);
        outcome.unwrap_or(Ok(()))
    }

    fn reconnect(&mut self, ctx: &mut SeatContext<'_>, cause: &Disconnect) {
        ctx.driver.io.node.registry.shared_guest.has_hung_up.store(true, Ordering::Relaxed);
        let has_served = self.view.state == State::Connected;
        self.pause = if has_served { MIN_PAUSE } else { MAX_PAUSE.min(self.pause * 2) };
        if let Some(relay) = self.relay.take() {
            self.memory = relay.close();
        }
        self.link = Link::dial(self.address, self.pause);
        self.publish(ctx, State::Down, cause.to_string());
    }

    fn publish(&mut self, ctx: &mut SeatContext<'_>, state: State, why: String) {
        ctx.seat.set_guest_ready(state == State::Connected);
        let (node, dpid) = (&ctx.driver.io.node, ctx.driver.state.dpid);
        for (count, messages) in Count::ALL.into_iter().zip(std::mem::take(&mut self.counts)) {
            let total = &mut self.view.counts[count as usize];
            if count == Count::Forgotten && *total == 0 && messages > 0 {
                tracing::warn!(%dpid, "the guest writes more than is remembered: a take-over may not replay all of it");
            }
            *total += messages;
            node.metrics.guests().count(count, messages);
        }
        let before = std::mem::replace(&mut self.view.state, state);
        self.view.why = why;
        self.view.is_configuring = self.relay.as_ref().is_some_and(Relay::is_configuring);
        self.view.behind = self.relay.as_ref().map(Relay::behind).unwrap_or_default();
        let packets = if self.view.decides == Some(true) { self.deciding.backlog() } else { 0 };
        let work = self.relay.as_ref().map(|relay| relay.time_for(packets, ctx.driver.now()));
        self.view.backlog = (packets, work.unwrap_or_default());
        self.view.disagreement =
            self.relay.as_ref().map(Relay::disagreement).cloned().unwrap_or_default();
        ctx.driver.state.shared.set_guest(&self.view);
        if state != before {
            let why = Some(self.view.why.as_str()).filter(|why| !why.is_empty());
            tracing::info!(%dpid, guest = %self.address, why, "the guest is {}", state.name());
            node.registry.touch(dpid);
        }
    }

    fn with_relay<T>(
        &mut self,
        ctx: &mut SeatContext<'_>,
        act: impl FnOnce(&mut Relay, &mut GuestDriver<'_, '_>) -> T,
    ) -> Option<T> {
        self.with_host(ctx, |relay, _, host| relay.as_mut().map(|relay| act(relay, host)))
    }

    fn with_host<T>(
        &mut self,
        ctx: &mut SeatContext<'_>,
        act: impl FnOnce(&mut Option<Relay>, &mut Deciding, &mut GuestDriver<'_, '_>) -> T,
    ) -> T {
        ctx.driver.look_at_clock();
        let Self { link, declared, counts, relay, courier, deciding, mandate, .. } = self;
        let mut host = GuestDriver {
            ctx,
            link,
            declared,
            mandate: *mandate,
            courier,
            counts,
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
