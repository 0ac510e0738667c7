//! A session's guest: keeps the link to it, drives its relay, and shows how it fares.

use super::guest_desk::{GuestDesk, Seated};
use super::outbox::HIGH_WATER;
use super::timers::Timer;
use crate::guest::{Link, LinkEvent};
use crate::log_target;
use crate::registry::GuestView;
use guest::{Breach, Count, Relay, State, TICK_EVERY};
use migration::seat::Outside;
use network::declared::Target;
use openflow::framing::Frames;
use openflow::{Frame, Refusal};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// The guest at one switch, for as long as the session with the switch lasts.
pub(super) struct Hosting {
    address: SocketAddr,
    pub(super) link: Link,
    /// Each connection has its own: a guest that connects again begins with nothing.
    relay: Option<Relay>,
    awaits_hello: bool,
    /// Time before the next attempt to connect.
    pause: Duration,
    declared: Arc<Target>,
    view: GuestView,
    /// Messages that the view and the metrics do not show yet.
    counts: [u64; Count::ALL.len()],
}

/// The guest does not speak the version of the session.
pub(super) struct WrongVersion;

/// Why a connection to the guest has ended.
#[derive(Debug, thiserror::Error)]
enum Loss {
    #[error(transparent)]
    Link(io::Error),
    #[error("it sends bytes that are not OpenFlow: {0}")]
    Framing(#[from] Refusal),
    #[error(transparent)]
    Breach(#[from] Breach),
}

/// The first and the longest pause between two attempts to connect.
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(1);

impl Hosting {
    pub(super) fn new(address: SocketAddr) -> Self {
        Self {
            address,
            link: Link::dial(address, Duration::ZERO),
            relay: None,
            awaits_hello: false,
            pause: MIN_PAUSE,
            declared: Arc::default(),
            view: GuestView::default(),
            counts: Default::default(),
        }
    }

    /// Reads what is declared for the switch.
    pub(super) fn follow_log(&mut self, at: &mut Seated<'_>) {
        self.declared = at.desk.declared();
    }

    /// Passes on what the seat has decided; to be called after every call of the seat.
    pub(super) fn follow_seat(&mut self, at: &mut Seated<'_>) {
        let heard = at.seat.take_heard();
        self.with_relay(at, |relay, host| {
            heard.into_iter().for_each(|heard| relay.handle_heard(host, heard));
            relay.follow(host);
        });
    }

    /// Takes in a message of the switch; returns whether it concerns the guest alone.
    pub(super) fn handle_frame(&mut self, at: &mut Seated<'_>, frame: &Frame) -> bool {
        self.with_relay(at, |relay, host| relay.handle_switch(host, frame)).unwrap_or(false)
    }

    /// Takes in late answers of a former owner's guest.
    pub(super) fn handle_late(&mut self, at: &mut Seated<'_>, bytes: Vec<u8>) {
        self.with_relay(at, |relay, host| {
            for frame in Frames::of(bytes.into()).flatten() {
                relay.handle_late(host, frame.message);
            }
        });
    }

    pub(super) fn handle_link(
        &mut self,
        at: &mut Seated<'_>,
        event: LinkEvent,
    ) -> Result<(), WrongVersion> {
        let outcome = match event {
            LinkEvent::Opened => {
                self.open(at);
                Ok(())
            }
            LinkEvent::Read => self.read(at),
            LinkEvent::Failed(error) => Err(Loss::Link(error)),
        };
        let Err(loss) = outcome else { return Ok(()) };
        self.lose(at, &loss);
        if matches!(loss, Loss::Breach(Breach::Incompatible(_))) {
            Err(WrongVersion)
        } else {
            Ok(())
        }
    }

    pub(super) fn tick(&mut self, at: &mut Seated<'_>) {
        at.desk.io.timers.set(Timer::Guest, TICK_EVERY);
        // The guest is not read while the switch is slow, so its silence means nothing.
        if at.desk.io.out.waiting() >= HIGH_WATER {
            return;
        }
        match self.with_relay(at, |relay, host| relay.tick(host).map(|()| relay.state())) {
            Some(Ok(State::Behind)) => {
                let timeout_ms = at.desk.io.node.config.guest.patience.timeout.as_millis();
                self.show(
                    at,
                    State::Behind,
                    format!("it took more than {timeout_ms} ms to answer"),
                );
            }
            // An open connection proves nothing: the kernel accepts them for a hung process too.
            Some(Ok(State::Down)) => {}
            Some(Ok(state)) => self.show(at, state, String::new()),
            Some(Err(breach)) => self.lose(at, &breach.into()),
            None => at.desk.io.timers.clear(Timer::Guest),
        }
    }

    fn open(&mut self, at: &mut Seated<'_>) {
        let (version, patience) =
            (at.desk.post.card.version, at.desk.io.node.config.guest.patience);
        at.desk.io.timers.set(Timer::Guest, TICK_EVERY);
        self.awaits_hello = true;
        self.with_host(at, |relay, host| *relay = Some(Relay::open(host, version, patience)));
    }

    fn read(&mut self, at: &mut Seated<'_>) -> Result<(), Loss> {
        let mut awaits_hello = self.awaits_hello;
        let outcome = self.with_relay(at, |relay, host| {
            while let Some(message) = host.link.next_message()? {
                if std::mem::take(&mut awaits_hello) {
                    host.at.desk.io.node.guest_versions.learn(&message);
                }
                relay.handle_guest(host, &message)?;
            }
            Ok(())
        });
        self.awaits_hello = awaits_hello;
        outcome.unwrap_or(Ok(()))
    }

    fn lose(&mut self, at: &Seated<'_>, loss: &Loss) {
        let has_served = self.view.state == State::Connected;
        self.pause = if has_served { MIN_PAUSE } else { MAX_PAUSE.min(self.pause * 2) };
        (self.relay, self.link) = (None, Link::dial(self.address, self.pause));
        self.show(at, State::Down, loss.to_string());
    }

    fn show(&mut self, at: &Seated<'_>, state: State, why: String) {
        let (node, dpid) = (&at.desk.io.node, at.desk.post.dpid);
        for (count, messages) in Count::ALL.into_iter().zip(std::mem::take(&mut self.counts)) {
            let total = &mut self.view.counts[count as usize];
            if count == Count::Forgotten && *total == 0 && messages > 0 {
                tracing::warn!(target: log_target::HOSTING, %dpid, "the guest writes more than is remembered: a take-over may not replay all of it");
            }
            *total += messages;
            node.metrics.guests().count(count, messages);
        }
        let before = std::mem::replace(&mut self.view.state, state);
        self.view.why = why;
        self.view.behind = self.relay.as_ref().map(Relay::behind).unwrap_or_default();
        at.desk.post.card.show_guest(&self.view);
        if state != before {
            let why = Some(self.view.why.as_str()).filter(|why| !why.is_empty());
            tracing::info!(target: log_target::HOSTING, %dpid, guest = %self.address, why, "the guest is {}", state.name());
            node.registry.touch(dpid);
        }
    }

    fn with_relay<T>(
        &mut self,
        at: &mut Seated<'_>,
        act: impl FnOnce(&mut Relay, &mut GuestDesk<'_, '_>) -> T,
    ) -> Option<T> {
        self.with_host(at, |relay, host| relay.as_mut().map(|relay| act(relay, host)))
    }

    fn with_host<T>(
        &mut self,
        at: &mut Seated<'_>,
        act: impl FnOnce(&mut Option<Relay>, &mut GuestDesk<'_, '_>) -> T,
    ) -> T {
        at.desk.look_at_clock();
        let Self { link, declared, counts, relay, .. } = self;
        let mut host = GuestDesk { at, link, declared, counts, late: None };
        let result = act(relay, &mut host);
        host.send_late();
        result
    }
}
