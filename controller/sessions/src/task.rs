//! The task of one connection: does the I/O, runs timers, and drives the pure state machines.

mod cut_off;
mod guest_link;
mod sorting;

use crate::admission::Queue;
use crate::dependencies::Dependencies;
use crate::flusher::Flusher;
use crate::memory::Share;
use crate::refusals;
use crate::socket::{Lag, ReadCounts, Socket};
use crate::switch::Switch;
use crate::switch_io::SwitchIo;
use crate::timers::Timer;
use baton_log::audit::Principal;
use baton_pki::tls;
use baton_registry::{Command, Mail, Registration, Removal, SharedState};
use baton_transport::listener::{Connection, Eviction, Refused, Transport};
use bytes::{Bytes, BytesMut};
use openflow::channel::{Action, Channel, CloseReason, Event, SwitchInfo};
use openflow::framing::Frames;
use openflow::outbox::HIGH_WATER;
use openflow::{Dpid, ErrorCode, ErrorMessage, Message, Version};
use seat::{Body, HandOver, Obstacle, SwitchStatus};
use session_core::LinkEvent;
use state::{AlarmKind, Identity, Subject};
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep_until, timeout};

/// Serves one connection on the current runtime until it ends.
pub(crate) async fn run(
    mut transport: Transport,
    connection: Connection,
    eviction: Eviction,
    node: Arc<Dependencies>,
) {
    if let Err(error) = transport.reregister() {
        return tracing::warn!(peer = %connection.address(), %error, "cannot move a connection to its runtime");
    }
    match transport {
        Transport::Plain(stream) => run_session(stream, connection, eviction, None, node).await,
        Transport::Secured(stream, holder) => {
            let ends_ms = stream.peer_ends_ms().unwrap_or(u64::MAX);
            Box::pin(run_session(stream, connection, eviction, Some((holder, ends_ms)), node))
                .await;
        }
    }
}

/// Runs OpenFlow until either side closes; `certificate` has the client's identity, and its end.
async fn run_session<S>(
    stream: S,
    connection: Connection,
    eviction: Eviction,
    certificate: Option<(tls::Identity, u64)>,
    node: Arc<Dependencies>,
) where
    S: Socket,
{
    let offered = guest_link::offer(&node).await;
    let (holder, ends_ms) = certificate.unzip();
    let mut session = Session::new(connection, holder, ends_ms, offered, Arc::clone(&node));
    let end = tokio::select! {
        biased;
        why = eviction => End::Refused(why),
        end = session.serve(stream) => end,
    };
    session.close();
    if let Some(dpid) = session.switch.as_ref().map(Switch::dpid) {
        node.metrics.session_closed();
        node.alarms.clear_switch(dpid);
        return tracing::info!(%dpid, peer = %session.connection.address(), reason = %end, "session ended");
    }
    match end {
        End::Refused(why) => refuse(&session.connection, &why, &node),
        // `Session::refuse` has reported these.
        End::Duplicate(_) | End::DpidConflict(_) | End::WrongDpid(..) | End::Pinned { .. } => {}
        End::Channel(
            CloseReason::Incompatible { .. }
            | CloseReason::Rejected { code: ErrorCode::HELLO_INCOMPATIBLE, .. },
        ) => {
            let why = session.guest_version_error().unwrap_or_else(|| end.to_string());
            session.connection.refuse(&Refused::Greeting(why));
        }
        End::Closed
        | End::Broken(_)
        | End::GuestVersion(_)
        | End::Channel(_)
        | End::Framing(_)
        | End::CutOff
        | End::Stalled => {
            session.connection.refuse(&Refused::Greeting(end.to_string()));
        }
    }
}

/// Refuses a switch, with an alarm if the node has no session left for it.
fn refuse(connection: &Connection, why: &Refused, node: &Dependencies) {
    connection.refuse(why);
    if let Refused::Full(limit) = why {
        let text = format!(
            "turns switches away at limits.sessions = {limit}; raise that limit, and restart the node"
        );
        let subject = Subject::Node(node.config.node);
        node.alarms.raise_for(subject, AlarmKind::SessionsFull, text, REDIAL_TIMEOUT);
    }
}

/// A refused switch dials again within this time.
const REDIAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a session ended.
#[derive(Debug, thiserror::Error)]
enum End {
    #[error("the switch closed the connection")]
    Closed,
    #[error("the connection broke: {0}")]
    Broken(#[from] io::Error),
    #[error("{0}")]
    Channel(CloseReason),
    #[error("bytes that are not OpenFlow: {0}")]
    Framing(openflow::Refusal),
    #[error("{0}")]
    Refused(Refused),
    #[error("another session with switch {0} is alive")]
    Duplicate(Dpid),
    #[error(
        "other nodes have sessions with another switch {0}: none of its ports has the address that they know"
    )]
    DpidConflict(Dpid),
    #[error("the certificate of {0} is bound to other datapath ids than {1}")]
    WrongDpid(tls::Identity, Dpid),
    #[error("datapath id {dpid} is pinned to the certificate of switch {pinned}")]
    Pinned { dpid: Dpid, pinned: String },
    #[error("the switch has read nothing for {} s", STALL_TIMEOUT.as_secs())]
    Stalled,
    #[error("the switch answers other nodes, but not this one")]
    CutOff,
    #[error(
        "the guest does not speak OpenFlow {0}: the switch is offered the guest's versions when it connects again"
    )]
    GuestVersion(Version),
}

struct Session {
    connection: Connection,
    /// The identity in the client's certificate, and its end in milliseconds since 1970.
    holder: Option<tls::Identity>,
    ends_ms: Option<u64>,
    io: SwitchIo,
    channel: Channel,
    /// The versions that the switch was offered.
    offered: Vec<Version>,
    /// The channel's actions; empty between events.
    actions: Vec<Action>,
    switch: Option<Switch>,
    registration: Option<Registration>,
    /// Packet-ins above the ceiling.
    queue: Queue,
    share: Share,
    watch: cut_off::Watch,
    silence: cut_off::Silence,
    /// Whether the switch has sent anything since another connection last claimed its datapath id, if one has.
    has_outlived_claim: Option<bool>,
}

/// Minimum free bytes before each read. A read of this size selects the large buffer.
const MIN_READ: usize = 4 << 10;
/// Read buffer sizes for light and heavy traffic.
const READ_CHUNKS: [usize; 2] = [8 << 10, 64 << 10];
/// The task yields after a read of this many bytes.
const FAIR_SHARE: usize = 16 << 10;
/// Output is batched up to this size while queued packet-ins are ready.
const WRITE_BATCH: usize = 56 << 10;
/// How long a switch may leave what we wrote unread.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);
/// How long closing the stream may take.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);
/// Duration of the handshake, idle and echo timers.
const CHANNEL_TIMEOUT: Duration = Duration::from_secs(5);

impl Session {
    fn new(
        connection: Connection,
        holder: Option<tls::Identity>,
        ends_ms: Option<u64>,
        offered: Vec<Version>,
        node: Arc<Dependencies>,
    ) -> Self {
        let channel = Channel::new(&offered);
        let queue = Queue::new(&node.config.admission);
        Self {
            connection,
            holder,
            ends_ms,
            share: Share::of(&node.budget),
            io: SwitchIo::new(node),
            channel,
            offered,
            actions: Vec::new(),
            switch: None,
            registration: None,
            queue,
            watch: Default::default(),
            silence: Default::default(),
            has_outlived_claim: None,
        }
    }

    async fn serve(&mut self, mut stream: impl Socket) -> End {
        let mut flusher = Flusher::default();
        let mut inbox = BytesMut::new();
        let mut stalled_since: Option<Instant> = None;
        // One sleep serves all timers, and is reset only when the earliest deadline changes.
        let mut sleep = pin!(sleep_until(Instant::now()));
        let (mut last_read, mut counts) = (0, ReadCounts::default());
        let mut lag = Lag::default();
        let mut should_yield = false;
        let mut guest_was_last = false;
        let mut end = self.drive(Event::Opened).err();
        loop {
            let now = Instant::now();
            if sleep.deadline() <= now {
                let bytes = if last_read >= MIN_READ { stream.unread_bytes() } else { 0 };
                let packet_ins = self.switch.as_ref().map_or(0, Switch::packet_ins);
                self.io.unread = self.queue.len() as u64 + counts.packet_ins_in(bytes, packet_ins);
                self.io.is_behind = lag.is_lasting(bytes, self.io.node.clock.at(now.into_std()));
            }
            // Timers run first: the poll below prefers reads, so a flood would starve them.
            if end.is_none() {
                end = self.fire_timers(now).err();
            }
            self.io.report(now.into_std());
            self.share
                .set(self.queue.bytes() + self.switch.as_ref().map_or(0, Switch::waiting_bytes));
            // Other nodes send packet-ins too.
            self.apply_share();
            let is_ready = self.io.out.waiting() < HIGH_WATER && self.is_ready(now.into_std());
            let is_batching = is_ready && self.io.out.waiting() < WRITE_BATCH && end.is_none();
            // Output is written at once, unless the switch reads slowly or a batch is being filled.
            if !is_batching && !flusher.is_idle(&self.io.out) {
                let out = &mut self.io.out;
                match poll_fn(|cx| Poll::Ready(flusher.poll(cx, &mut stream, out))).await {
                    Poll::Ready(Ok(())) => stalled_since = None,
                    Poll::Ready(Err(error)) => return End::Broken(error),
                    Poll::Pending => {}
                }
            }
            if let Some(end) = end {
                let _ = timeout(SHUTDOWN_TIMEOUT, stream.shutdown()).await;
                return end;
            }
            if std::mem::take(&mut should_yield) {
                tokio::task::yield_now().await;
            }
            let waits = !is_batching && !flusher.is_idle(&self.io.out);
            let stalled_at = waits.then(|| *stalled_since.get_or_insert(now) + STALL_TIMEOUT);
            let next = self.io.timers.next().into_iter().chain(stalled_at).min();
            if let Some(next) = next.filter(|next| *next != sleep.deadline()) {
                sleep.as_mut().reset(next);
            }
            // A flood waits in the kernel until its answers have left.
            let most = if last_read >= FAIR_SHARE { FAIR_SHARE } else { HIGH_WATER };
            let reads = self.io.out.waiting() < most;
            // Ready packet-ins in the queue come before new input.
            let may_read = reads && !is_ready && self.may_read(now.into_std());
            if may_read {
                make_room(&mut inbox, last_read);
            }
            let wakeup = poll_fn(|cx| {
                if let Some(Poll::Ready(mail)) =
                    self.registration.as_ref().map(|it| it.mailbox.poll(cx))
                {
                    return Poll::Ready(Wakeup::Mail(mail));
                }
                // The guest and the switch take turns.
                if !guest_was_last && let Poll::Ready(event) = self.poll_guest(cx) {
                    return Poll::Ready(Wakeup::Guest(event));
                }
                if may_read && let Poll::Ready(read) = pin!(stream.read_buf(&mut inbox)).poll(cx) {
                    return Poll::Ready(Wakeup::Read(read));
                }
                if waits
                    && let Poll::Ready(written) = flusher.poll(cx, &mut stream, &mut self.io.out)
                {
                    return Poll::Ready(Wakeup::Written(written));
                }
                if is_ready {
                    return Poll::Ready(Wakeup::QueueReady);
                }
                if guest_was_last && let Poll::Ready(event) = self.poll_guest(cx) {
                    return Poll::Ready(Wakeup::Guest(event));
                }
                match next {
                    Some(_) => sleep.as_mut().poll(cx).map(|()| Wakeup::Deadline),
                    None => Poll::Pending,
                }
            });
            let wakeup = wakeup.await;
            self.io.look_at_clock();
            guest_was_last = matches!(wakeup, Wakeup::Guest(_));
            let result = match wakeup {
                Wakeup::Guest(event) => self.handle_guest(event),
                Wakeup::Mail(Mail::Command(Command::HandOver(HandOver {
                    body: Body::Unconfirmed,
                    from,
                    ..
                }))) => self.check_silence(from, &mut stream),
                Wakeup::Mail(Mail::Command(command)) => self.handle_command(command),
                Wakeup::Mail(Mail::Nudge) => self.follow_log(),
                Wakeup::Read(Ok(0)) => Err(End::Closed),
                Wakeup::Read(Ok(n)) => {
                    (last_read, self.silence) = (n, Default::default());
                    self.has_outlived_claim = self.has_outlived_claim.map(|_| true);
                    self.registration.iter().for_each(Registration::note_life);
                    counts.add(n);
                    should_yield = n >= FAIR_SHARE;
                    let result = self.read(&mut inbox);
                    if should_yield {
                        // The next session takes over the large buffer, which is in the processor's cache.
                        inbox = BytesMut::from(&inbox[..]);
                    }
                    result
                }
                Wakeup::Read(Err(error)) => Err(End::Broken(error)),
                Wakeup::QueueReady => self.process_queue(),
                Wakeup::Written(written) => {
                    stalled_since = None;
                    written.map_err(End::Broken)
                }
                // The next iteration handles the timer.
                Wakeup::Deadline => match stalled_at {
                    Some(stalled_at) if stalled_at <= Instant::now() => Err(End::Stalled),
                    _ => Ok(()),
                },
            };
            self.watch_owner();
            should_yield |= self.is_throttled();
            end = result.err();
        }
    }

    /// Handles messages in order.
    fn read_frames(&mut self, frames: Frames) -> Result<(), End> {
        self.handle_frames(frames)?;
        self.with_switch(Switch::flush)
    }

    fn handle_frames(&mut self, mut frames: Frames) -> Result<(), End> {
        while let Some(mut frame) = frames.next() {
            match frame {
                // The fast path borrows the frame to avoid a move.
                Ok(ref mut frame) if self.channel.passes(frame) => {
                    self.with_switch(|switch, io| {
                        switch.handle_packet_ins(io, frame, &mut frames);
                    })?
                }
                Ok(frame) => {
                    self.note_echo(&frame);
                    self.drive(Event::Frame(frame))?
                }
                Err(refusal) => {
                    let is_lost = refusal.loses_framing();
                    self.drive(Event::Refused(refusal.clone()))?;
                    if is_lost {
                        return Err(End::Framing(refusal));
                    }
                }
            }
        }
        Ok(())
    }

    fn handle_command(&mut self, command: Command) -> Result<(), End> {
        // Only a session with a switch has a mailbox.
        let Self { switch: Some(switch), io, .. } = self else { return Ok(()) };
        let dpid = switch.dpid();
        match command {
            Command::Probe => {
                // One claim may come from the same switch after a restart.
                if self.has_outlived_claim.replace(false) == Some(true) {
                    let text = format!(
                        "it refuses a second switch with the datapath id {dpid}; next: give one of them another id"
                    );
                    refusals::report(&self.io.node, text);
                }
                return self.drive(Event::Timeout(openflow::channel::Timer::Idle));
            }
            Command::Echo => return self.drive(Event::Timeout(openflow::channel::Timer::Idle)),
            Command::DpidConflict => return self.refuse(dpid, "stranger", End::DpidConflict(dpid)),
            Command::Declared(asked, reply_to) => switch.await_declared(asked, reply_to),
            // The requesters of these two commands may be gone.
            Command::Remove(Removal { flows, reply_to }) => {
                _ = reply_to.send(switch.delete_flows(io, &flows))
            }
            Command::AppState(reply_to) => _ = reply_to.send(switch.app_state()),
            Command::Query(query) => switch.query(io, *query),
            Command::AppReplies(replies) => switch.handle_replies(io, replies),
            Command::PeerLost(node) => switch.handle_lost_peer(io, node),
            Command::HandOver(message) => switch.handle_peer(io, message),
        }
        Ok(())
    }

    fn fire_timers(&mut self, now: Instant) -> Result<(), End> {
        while let Some(timer) = self.io.timers.expired(now) {
            match timer {
                Timer::Channel(timer) => self.drive(Event::Timeout(timer))?,
                // Every iteration checks the queue.
                Timer::Admission => {}
                Timer::Owner => self.handle_owner_timer(),
                Timer::Guest(timer) => {
                    self.with_switch(|switch, io| switch.handle_guest_timer(io, timer))?
                }
                Timer::Seat(timer) => {
                    self.with_switch(|switch, io| switch.handle_timer(io, timer))?
                }
            }
        }
        Ok(())
    }

    fn follow_log(&mut self) -> Result<(), End> {
        if let Some(dpid) = self.switch.as_ref().map(Switch::dpid) {
            self.check_pin(dpid)?;
        }
        self.with_switch(Switch::follow_log)
    }

    fn with_switch(&mut self, f: impl FnOnce(&mut Switch, &mut SwitchIo)) -> Result<(), End> {
        if let Some(switch) = &mut self.switch {
            f(switch, &mut self.io);
        }
        Ok(())
    }

    /// Passes an event to the channel, and applies its actions.
    fn drive(&mut self, event: Event) -> Result<(), End> {
        let mut actions = std::mem::take(&mut self.actions);
        self.channel.handle(event, &mut actions);
        let result = actions.drain(..).try_for_each(|action| self.apply(action));
        self.actions = actions;
        result
    }

    fn apply(&mut self, action: Action) -> Result<(), End> {
        match action {
            Action::Deliver(frame) => {
                self.with_switch(|switch, io| switch.handle_frame(io, &frame))?
            }
            Action::Send(frame) => self.io.send_frame(&frame),
            Action::SetTimer(timer) => {
                self.io.timers.set(Timer::Channel(timer), CHANNEL_TIMEOUT);
            }
            Action::ClearTimer(timer) => self.io.timers.clear(Timer::Channel(timer)),
            Action::Up(info) => self.up(*info)?,
            Action::Close(reason) => return Err(End::Channel(reason)),
        }
        Ok(())
    }

    /// Sends the switch an error, audits the refusal, and ends the session.
    fn refuse(&mut self, dpid: Dpid, reason: &'static str, end: End) -> Result<(), End> {
        let node = &self.io.node;
        node.metrics.switch_refused(reason);
        // This variant has taken the identity.
        let holder =
            if let End::WrongDpid(holder, _) = &end { Some(holder) } else { self.holder.as_ref() };
        let peer = self.connection.address();
        let who =
            holder.map_or_else(|| Principal::at(peer), |it| Principal::authenticated(it, peer));
        if let Some(others) = self.connection.may_log(reason) {
            tracing::error!(%dpid, %peer, name = who.actor, why = %end, others, "refused a switch");
        }
        node.audit.refused(&who, "session", format!("switch {dpid}"), &end);
        if !matches!(end, End::Duplicate(_)) {
            refusals::report(node, format!("it refuses a switch: {end}; next: baton audit list"));
        }
        let refusal = ErrorMessage { code: ErrorCode::BAD_REQUEST_PERMISSIONS, data: Bytes::new() };
        self.io.send(&Message::Error(refusal));
        Err(end)
    }

    /// Checks that a datapath id is not pinned to another certificate than the one that was shown.
    fn check_pin(&mut self, dpid: Dpid) -> Result<(), End> {
        let pinned = self.io.node.log.consensus.read(|state| state.pins().get(&dpid).cloned());
        let Some(pinned) = pinned.filter(|pinned| self.name() != Some(pinned)) else {
            return Ok(());
        };
        self.refuse(dpid, "pinned", End::Pinned { dpid, pinned })
    }

    /// Returns the name in the certificate that the switch has shown.
    fn name(&self) -> Option<&String> {
        match &self.holder {
            Some(tls::Identity::Switch { name, .. }) => Some(name),
            Some(
                tls::Identity::Node(_) | tls::Identity::NamedNode(_) | tls::Identity::Person { .. },
            )
            | None => None,
        }
    }

    /// Registers the switch after the handshake, unless it has a session already.
    fn up(&mut self, info: SwitchInfo) -> Result<(), End> {
        let dpid = info.dpid;
        if let Some(holder) = self.holder.take_if(|holder| !holder.may_be(dpid)) {
            return self.refuse(dpid, "dpid", End::WrongDpid(holder, dpid));
        }
        self.check_pin(dpid)?;
        self.connection.admit().map_err(End::Refused)?;
        let (peer, identity) = (self.connection.address(), Identity::of(&info.ports));
        let has_guest = self.io.node.registry.has_guest();
        let shared =
            SharedState::new(peer, info.version, SwitchStatus::of(&info), identity, has_guest);
        if let Some(certificate) = self.name().cloned().zip(self.ends_ms) {
            shared.certificate.get_or_init(|| certificate);
        }
        // The log must not hear of the session before the seat has looked at the applications.
        *shared.app_obstacle.lock() =
            self.io.node.registry.apps.is_on().then_some((0, Obstacle::Down));
        self.io.out.set_version(info.version);
        let Some(registration) = self.io.node.registry.register(dpid, Arc::clone(&shared)) else {
            // Probes the existing session. The switch can reconnect once that is gone.
            let _ = self.io.node.registry.post(dpid, Command::Probe);
            return self.refuse(dpid, "duplicate", End::Duplicate(dpid));
        };
        let holder = self.holder.as_ref().map(tracing::field::display);
        tracing::info!(%dpid, peer = %self.connection.address(), version = %info.version, ports = info.ports.len(), holder, "session up");
        self.io.node.metrics.session_opened();
        // A pin added since the check above found no session to notify.
        registration.mailbox.nudge();
        self.registration = Some(registration);
        self.switch = Some(Switch::new(&mut self.io, info, shared));
        Ok(())
    }
}

/// Makes room for the next read.
///
/// A retained packet is a slice that keeps its whole buffer alive, so many reads share one buffer.
fn make_room(inbox: &mut BytesMut, last_read: usize) {
    let [little, much] = READ_CHUNKS;
    let is_calm = last_read < MIN_READ;
    if is_calm && inbox.is_empty() {
        if inbox.capacity() > little {
            // Frees the large buffer after a flood.
            *inbox = BytesMut::with_capacity(little);
        }
        // Reuses the buffer if no slice of it is retained: it is still in the processor's cache.
        let _ = inbox.try_reclaim(little);
    }
    if inbox.capacity() - inbox.len() < MIN_READ {
        inbox.reserve(if is_calm { little } else { much });
    }
}

/// Why a session's task woke up.
enum Wakeup {
    Mail(Mail),
    Guest(LinkEvent),
    Read(io::Result<usize>),
    Written(io::Result<()>),
    QueueReady,
    Deadline,
}
