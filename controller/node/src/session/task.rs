//! The task of one connection: moves bytes, keeps timers, and asks the pure parts what they mean.

mod hosting;
mod sorting;

use super::hosting::Hosting;
use super::needs::Needs;
use super::outbox::{HIGH_WATER, Outbox};
use super::outflow::Outflow;
use super::switch::Switch;
use super::timers::{Timer, Timers};
use crate::admission::Queue;
use crate::audit::Who;
use crate::guest::LinkEvent;
use crate::log_target;
use crate::metrics::Tally;
use crate::registry::SharedCeiling;
use crate::registry::Word;
use crate::registry::{Card, Letter, Registration, Removal};
use crate::transport::listener::{Entrance, Guest, Refused, Summons};
use baton_pki::tls;
use bytes::{Bytes, BytesMut};
use migration::ownership::Identity;
use migration::seat::Face;
use openflow::channel::{Action, Channel, CloseReason, Event, SwitchInfo};
use openflow::framing::Frames;
use openflow::{Dpid, ErrorCode, ErrorMessage, Frame, Message, Version, Xid};
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{Instant, sleep_until, timeout};

/// Serves one connection until it ends, in the runtime that this is called in.
pub(crate) async fn run(mut entrance: Entrance, guest: Guest, summons: Summons, node: Arc<Needs>) {
    if let Err(error) = entrance.move_in() {
        return tracing::warn!(target: log_target::SESSION, peer = %guest.address(), %error, "a connection could not be taken over");
    }
    match entrance {
        Entrance::Plain(stream) => converse(stream, guest, summons, None, node).await,
        Entrance::Secured(stream, holder) => {
            Box::pin(converse(stream, guest, summons, Some(holder), node)).await;
        }
    }
}

/// Speaks OpenFlow with whoever is at the other end, until either has enough; `holder` is whose certificate was shown.
async fn converse<S>(
    stream: S,
    guest: Guest,
    summons: Summons,
    holder: Option<tls::Identity>,
    node: Arc<Needs>,
) where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let offered = hosting::offer(&node).await;
    let mut session = Session::new(guest, holder, offered, Arc::clone(&node));
    let end = tokio::select! {
        biased;
        why = summons => End::Refused(why),
        end = session.serve(stream) => end,
    };
    session.give_up();
    if let Some(dpid) = session.switch.as_ref().map(Switch::dpid) {
        node.metrics.session_closed();
        node.alarms.clear_switch(dpid);
        return tracing::info!(target: log_target::SESSION, %dpid, peer = %session.guest.address(), reason = %end, "session ended");
    }
    match end {
        End::Refused(why) => session.guest.refuse(&why),
        // They were told when it was said.
        End::Duplicate(_) | End::Stranger(_) | End::Theft(..) | End::Pinned { .. } => {}
        End::Channel(
            CloseReason::Incompatible { .. }
            | CloseReason::Rejected { code: ErrorCode::HELLO_INCOMPATIBLE, .. },
        ) => {
            let why = session.blame_guest().unwrap_or_else(|| end.to_string());
            session.guest.refuse(&Refused::Greeting(why));
        }
        End::Closed
        | End::Broken(_)
        | End::GuestVersion(_)
        | End::Channel(_)
        | End::Framing(_)
        | End::Stalled => {
            session.guest.refuse(&Refused::Greeting(end.to_string()));
        }
    }
}

/// Why a session ended.
#[derive(Debug, thiserror::Error)]
enum End {
    #[error("the switch closed the connection")]
    Closed,
    #[error("the connection broke: {0}")]
    Broken(#[from] io::Error),
    #[error("{0}")]
    Channel(CloseReason),
    #[error("bytes that are no OpenFlow: {0}")]
    Framing(openflow::Refusal),
    #[error("{0}")]
    Refused(Refused),
    #[error("another session with switch {0} is alive")]
    Duplicate(Dpid),
    #[error(
        "other nodes have sessions with another switch {0}: none of its ports has the address that they know"
    )]
    Stranger(Dpid),
    #[error("the certificate of {0} is bound to other datapath ids than {1}")]
    Theft(tls::Identity, Dpid),
    #[error("datapath id {dpid} is pinned to the certificate of switch {pinned}")]
    Pinned { dpid: Dpid, pinned: String },
    #[error("the switch has read nothing for {} s", STALL.as_secs())]
    Stalled,
    #[error(
        "the guest does not speak OpenFlow {0}: the switch is offered the guest's versions when it connects again"
    )]
    GuestVersion(Version),
}

/// What every part of a session may use: a place for messages, timers, and the node.
pub(crate) struct Io {
    pub(crate) out: Outbox,
    pub(crate) timers: Timers,
    pub(crate) tally: Tally,
    /// The clock, as read when the messages came in that are being dealt with, or after one that may take
    /// longer than a packet-in. What is read at once takes about a millisecond.
    pub(crate) now: std::time::Instant,
    /// The same moment as time since this node started.
    pub(crate) uptime: Duration,
    /// The same moment on the clock of leases.
    pub(crate) lease_now: consensus::Moment,
    pub(crate) node: Arc<Needs>,
}

impl Io {
    pub(crate) fn look_at_clock(&mut self) {
        self.now = std::time::Instant::now();
        self.uptime = self.node.clock.at(self.now);
        self.lease_now = self.node.log.lease.read_clock();
    }

    /// Sends `message`, and returns its transaction id.
    pub(crate) fn send(&mut self, message: &Message) -> Xid {
        self.tally.sent(&self.node.metrics, message.type_name());
        self.out.send(message)
    }

    /// As [`Self::send`]; if the switch refuses it soon, it can be taken back.
    pub(crate) fn send_command(&mut self, message: &Message) -> Xid {
        self.tally.sent(&self.node.metrics, message.type_name());
        self.out.send_command(message)
    }

    /// Sends a message that has its transaction id already.
    pub(crate) fn send_frame(&mut self, frame: &Frame) {
        self.tally.sent(&self.node.metrics, frame.message.type_name());
        self.out.send_frame(frame);
    }
}

struct Session {
    guest: Guest,
    /// Whose certificate was shown.
    holder: Option<tls::Identity>,
    io: Io,
    channel: Channel,
    /// The versions that the switch was offered.
    offered: Vec<Version>,
    /// What the channel wants; empty between events.
    actions: Vec<Action>,
    switch: Option<Switch>,
    registration: Option<Registration>,
    /// Packet-ins beyond what the switch may have.
    queue: Queue,
}

/// Bytes that there is room for before each read; a switch that sends as many at once is given more room.
const READ_LEAST: usize = 4 << 10;
/// Bytes that are made room for while little comes, and while much does.
const READ_CHUNKS: [usize; 2] = [8 << 10, 64 << 10];
/// Bytes of one read after which others have their turn.
const FAIR_SHARE: usize = 16 << 10;
/// Bytes of answers that are written at once in the midst of what waits for its turns.
const WRITE_PIECE: usize = 56 << 10;
/// How long a switch may leave what we wrote unread.
const STALL: Duration = Duration::from_secs(10);
/// How long the end of a session may take to be told.
const FAREWELL: Duration = Duration::from_secs(1);

impl Session {
    fn new(
        guest: Guest,
        holder: Option<tls::Identity>,
        offered: Vec<Version>,
        node: Arc<Needs>,
    ) -> Self {
        let channel = Channel::new(&offered);
        let queue = Queue::new(&node.config.admission);
        let now = std::time::Instant::now();
        let io = Io {
            out: Outbox::new(Version::V1_4),
            timers: Timers::default(),
            tally: Tally::default(),
            now,
            uptime: node.clock.at(now),
            lease_now: node.log.lease.read_clock(),
            node,
        };
        Self {
            guest,
            holder,
            io,
            channel,
            offered,
            actions: Vec::new(),
            switch: None,
            registration: None,
            queue,
        }
    }

    async fn serve(&mut self, mut stream: impl AsyncRead + AsyncWrite + Unpin) -> End {
        let mut outflow = Outflow::default();
        let mut inbox = BytesMut::new();
        let mut stalled_since: Option<Instant> = None;
        // One for all of them, which is moved only if the next is another.
        let mut alarm = pin!(sleep_until(Instant::now()));
        let mut last_read = 0;
        let mut had_enough = false;
        let mut guest_was_last = false;
        let mut end = self.drive(Event::Opened).err();
        loop {
            let now = Instant::now();
            // No flood keeps a timer waiting: below, reading comes before the clock.
            if end.is_none() {
                end = self.time(now).err();
            }
            self.io.node.load.add(self.io.tally.hand_in(&self.io.node.metrics, now.into_std()));
            let has_turn = self.io.out.waiting() < HIGH_WATER && self.has_turn(now.into_std());
            let is_amid = has_turn && self.io.out.waiting() < WRITE_PIECE && end.is_none();
            // Straight to the socket: a message waits for the next turn only if the switch reads slowly, or if it has more
            // to be answered at once, which goes in large pieces.
            if !is_amid && !outflow.is_idle(&self.io.out) {
                let out = &mut self.io.out;
                match poll_fn(|cx| Poll::Ready(outflow.poll(cx, &mut stream, out))).await {
                    Poll::Ready(Ok(())) => stalled_since = None,
                    Poll::Ready(Err(error)) => return End::Broken(error),
                    Poll::Pending => {}
                }
            }
            if let Some(end) = end {
                let _ = timeout(FAREWELL, stream.shutdown()).await;
                return end;
            }
            if std::mem::take(&mut had_enough) {
                tokio::task::yield_now().await;
            }
            let waits = !is_amid && !outflow.is_idle(&self.io.out);
            let stalled_at = waits.then(|| *stalled_since.get_or_insert(now) + STALL);
            let next = self.io.timers.next().into_iter().chain(stalled_at).min();
            if let Some(next) = next.filter(|next| *next != alarm.deadline()) {
                alarm.as_mut().reset(next);
            }
            let reads = self.io.out.waiting() < HIGH_WATER;
            // What waits and may go on comes before what is not read yet.
            let may_read = reads && !has_turn && self.may_read(now.into_std());
            if may_read {
                make_room(&mut inbox, last_read);
            }
            let turn = poll_fn(|cx| {
                if let Some(Poll::Ready(word)) =
                    self.registration.as_ref().map(|it| it.mailbox.poll(cx))
                {
                    return Poll::Ready(Turn::Word(word));
                }
                // The guest and the switch take turns.
                if !guest_was_last && let Poll::Ready(event) = self.poll_guest(cx) {
                    return Poll::Ready(Turn::Guest(event));
                }
                if may_read && let Poll::Ready(read) = pin!(stream.read_buf(&mut inbox)).poll(cx) {
                    return Poll::Ready(Turn::Read(read));
                }
                if waits && let Poll::Ready(moved) = outflow.poll(cx, &mut stream, &mut self.io.out)
                {
                    return Poll::Ready(Turn::Moved(moved));
                }
                if has_turn {
                    return Poll::Ready(Turn::Mine);
                }
                if guest_was_last && let Poll::Ready(event) = self.poll_guest(cx) {
                    return Poll::Ready(Turn::Guest(event));
                }
                match next {
                    Some(_) => alarm.as_mut().poll(cx).map(|()| Turn::Alarm),
                    None => Poll::Pending,
                }
            });
            let turn = turn.await;
            guest_was_last = matches!(turn, Turn::Guest(_));
            let result = match turn {
                Turn::Guest(event) => self.hear_guest(event),
                Turn::Word(Word::Letter(letter)) => self.read_letter(letter),
                Turn::Word(Word::Nudge) => self.follow_log(),
                Turn::Read(Ok(0)) => Err(End::Closed),
                Turn::Read(Ok(n)) => {
                    self.io.look_at_clock();
                    last_read = n;
                    had_enough = n >= FAIR_SHARE;
                    self.read(&mut inbox)
                }
                Turn::Read(Err(error)) => Err(End::Broken(error)),
                Turn::Mine => {
                    self.io.look_at_clock();
                    self.work_off()
                }
                Turn::Moved(moved) => {
                    stalled_since = None;
                    moved.map_err(End::Broken)
                }
                // The next turn begins with it.
                Turn::Alarm => match stalled_at {
                    Some(stalled_at) if stalled_at <= Instant::now() => Err(End::Stalled),
                    _ => Ok(()),
                },
            };
            had_enough |= self.is_held_back();
            end = result.err();
        }
    }

    /// Deals with messages in their order.
    fn read_frames(&mut self, frames: Frames) -> Result<(), End> {
        for frame in frames {
            match frame {
                // It is not moved: nearly all that comes goes this way.
                Ok(ref frame) if self.channel.passes(frame) => self.deliver(frame)?,
                Ok(frame) => self.drive(Event::Frame(frame))?,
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

    fn read_letter(&mut self, letter: Letter) -> Result<(), End> {
        match letter {
            Letter::Probe => self.drive(Event::Timeout(openflow::channel::Timer::Idle)),
            Letter::Declared(ask) => {
                let states = self.switch.as_ref().map(Switch::declared_states);
                // Whoever has asked may have gone.
                let _ = ask.send(states.unwrap_or_default());
                Ok(())
            }
            Letter::Ask(question) => self.with_switch(|switch, io| switch.ask(io, *question)),
            Letter::Remove(Removal { flows, tell }) => self.with_switch(|switch, io| {
                // Whoever has asked may have gone.
                let _ = tell.send(switch.delete_flows(io, &flows));
            }),
            Letter::Stranger => {
                let Some(dpid) = self.switch.as_ref().map(Switch::dpid) else { return Ok(()) };
                self.refuse(dpid, "stranger", End::Stranger(dpid))
            }
            Letter::HandOver(message) => {
                self.with_switch(|switch, io| switch.handle_peer(io, message))
            }
        }
    }

    fn time(&mut self, now: Instant) -> Result<(), End> {
        while let Some(timer) = self.io.timers.expired(now) {
            match timer {
                Timer::Channel(timer) => self.drive(Event::Timeout(timer))?,
                // What waits is looked at in every turn.
                Timer::Intake => {}
                Timer::Guest => self.with_switch(|switch, io| {
                    switch.with_guest(io, Hosting::tick);
                })?,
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

    fn with_switch(&mut self, f: impl FnOnce(&mut Switch, &mut Io)) -> Result<(), End> {
        if let Some(switch) = &mut self.switch {
            f(switch, &mut self.io);
        }
        Ok(())
    }

    fn deliver(&mut self, frame: &Frame) -> Result<(), End> {
        self.with_switch(|switch, io| switch.handle_frame(io, frame))
    }

    /// Feeds the channel and carries out what it wants.
    fn drive(&mut self, event: Event) -> Result<(), End> {
        let mut actions = std::mem::take(&mut self.actions);
        self.channel.handle(event, &mut actions);
        let mut carried_out = Ok(());
        for action in actions.drain(..) {
            carried_out = self.carry_out(action);
            if carried_out.is_err() {
                break;
            }
        }
        self.actions = actions;
        carried_out
    }

    fn carry_out(&mut self, action: Action) -> Result<(), End> {
        match action {
            Action::Deliver(frame) => self.deliver(&frame)?,
            Action::Send(frame) => self.io.send_frame(&frame),
            Action::SetTimer(timer) => {
                self.io.timers.set(Timer::Channel(timer), channel_time(timer));
            }
            Action::ClearTimer(timer) => self.io.timers.clear(Timer::Channel(timer)),
            Action::Up(info) => self.up(*info)?,
            Action::Close(reason) => return Err(End::Channel(reason)),
        }
        Ok(())
    }

    /// Tells the switch that it is not wanted, and the audit trail why; the session ends so.
    fn refuse(&mut self, dpid: Dpid, reason: &'static str, end: End) -> Result<(), End> {
        let node = &self.io.node;
        node.metrics.switch_refused(reason);
        // A thief's certificate has moved there.
        let holder =
            if let End::Theft(holder, _) = &end { Some(holder) } else { self.holder.as_ref() };
        let peer = self.guest.address();
        let who = holder.map_or_else(|| Who::at(peer), |it| Who::holder(it, peer));
        if let Some(others) = self.guest.may_tell(reason) {
            tracing::error!(target: log_target::SESSION, %dpid, %peer, name = who.actor, why = %end, others, "refused a switch");
        }
        node.audit.refused(&who, "session", format!("switch {dpid}"), &end);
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
            Some(tls::Identity::Node(_) | tls::Identity::Person { .. }) | None => None,
        }
    }

    /// The switch is known: enters it, unless another session speaks for it already.
    fn up(&mut self, info: SwitchInfo) -> Result<(), End> {
        let dpid = info.dpid;
        if let Some(holder) = self.holder.take_if(|holder| !holder.may_be(dpid)) {
            return self.refuse(dpid, "dpid", End::Theft(holder, dpid));
        }
        self.check_pin(dpid)?;
        self.guest.admit().map_err(End::Refused)?;
        let card = Arc::new(Card {
            peer_addr: self.guest.address().to_string(),
            version: info.version,
            since: std::time::Instant::now(),
            packet_ins: AtomicU64::new(0),
            shed: AtomicU64::new(0),
            usage: Mutex::default(),
            ceiling: SharedCeiling::default(),
            fenced: AtomicU64::new(0),
            face: Mutex::new(Face::of(&info)),
            identity: Mutex::new(Identity::of(&info.ports)),
            guest: self.io.node.registry.has_guest().then(Mutex::default),
        });
        self.io.out.set_version(info.version);
        let Some(registration) = self.io.node.registry.register(dpid, Arc::clone(&card)) else {
            // The live session is asked to prove itself; the newcomer may try again once it is gone.
            let _ = self.io.node.registry.post(dpid, Letter::Probe);
            return self.refuse(dpid, "duplicate", End::Duplicate(dpid));
        };
        let holder = self.holder.as_ref().map(tracing::field::display);
        tracing::info!(target: log_target::SESSION, %dpid, peer = %self.guest.address(), version = %info.version, ports = info.ports.len(), holder, "session up");
        self.io.node.metrics.session_opened();
        // Whoever pinned the id since it was checked above found no session to tell.
        registration.mailbox.nudge();
        self.registration = Some(registration);
        self.switch = Some(Switch::new(&mut self.io, info, card));
        Ok(())
    }
}

/// Makes room for the next read.
///
/// Packets that are kept are slices of what was read, and keep all of it: a chunk takes many reads.
fn make_room(inbox: &mut BytesMut, last_read: usize) {
    let [little, much] = READ_CHUNKS;
    let is_calm = last_read < READ_LEAST;
    if is_calm && inbox.is_empty() {
        if inbox.capacity() > little {
            // Whoever was in a flood gives back what it took.
            *inbox = BytesMut::with_capacity(little);
        }
        // If nothing of it is kept, the next read goes where the last one went, which is in the processor's cache still.
        let _ = inbox.try_reclaim(little);
    }
    if inbox.capacity() - inbox.len() < READ_LEAST {
        inbox.reserve(if is_calm { little } else { much });
    }
}

/// How long the channel waits.
fn channel_time(timer: openflow::channel::Timer) -> Duration {
    match timer {
        openflow::channel::Timer::Handshake => Duration::from_secs(5),
        openflow::channel::Timer::Idle => Duration::from_secs(5),
        openflow::channel::Timer::Echo => Duration::from_secs(5),
    }
}

/// What a session's task waits for.
enum Turn {
    /// The rest of the node has something to say.
    Word(Word),
    /// Something has happened to the link to the node's guest.
    Guest(LinkEvent),
    /// So many bytes were read.
    Read(io::Result<usize>),
    /// Something was written.
    Moved(io::Result<()>),
    /// What waits has its turn.
    Mine,
    /// A deadline has come.
    Alarm,
}
