//! A node of that model: the shipped seat, and its connection to the switch.

use crate::answering::Answering;
use crate::fixtures::{self, SWITCH, keyring};
use crate::shared::Shared;
use crate::stubs::io_stubs;
use bytes::Bytes;
use migration::NodeId;
use migration::gate::{Limit, Mode};
use network::{Keyring, Signer, Topology};
use openflow::{Frame, Hello, Message, Version, Xid};
use seat::{Choice, HandOver, Io, SeatEvent, Timer};
use state::{Op, Ownership};
use std::collections::{BTreeMap, VecDeque};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

pub(super) type Seat = seat::Seat<Answering>;

pub(super) const HELD: Limit = Limit { packets: 64, bytes: 1 << 20 };
const VERSION: Version = Version::V1_4;

#[derive(Clone, Debug)]
pub(super) struct Node {
    /// The seat while the node lives.
    seat: Option<Shared<Seat>>,
    pub(super) io: Driver,
    pub(super) unread: VecDeque<Frame>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Driver {
    pub(super) me: NodeId,
    pub(super) log: Arc<Ownership>,
    /// Whether the session is newer than what the node knows of the log.
    pub(super) awaits_log: bool,
    pub(super) to_switch: VecDeque<Bytes>,
    pub(super) has_gap: bool,
    pub(super) has_replayed: bool,
    pub(super) shed: usize,
    pub(super) proposals: VecDeque<Op>,
    choice: Option<Choice>,
    /// Time passes only at the end of a search.
    now: Duration,
    timers: BTreeMap<Timer, Duration>,
    is_nudged: bool,
    last_xid: u32,
    commands: BTreeMap<u32, Message>,
    words: Vec<(NodeId, HandOver)>,
}

impl Node {
    pub(super) fn new(me: NodeId, log: Arc<Ownership>, awaits_log: bool) -> Self {
        Self::connect(Driver { me, log, awaits_log, ..Driver::default() })
    }

    /// Returns the same process after its session has begun anew.
    pub(super) fn with_new_session(&self) -> Self {
        let Driver { me, log, proposals, choice, .. } = self.io.clone();
        Self::connect(Driver { me, log, proposals, choice, awaits_log: true, ..Driver::default() })
    }

    fn connect(mut io: Driver) -> Self {
        io.send(&Message::Hello(Hello { highest: VERSION.wire(), elements: Vec::new() }));
        let seat =
            Seat::new(&mut io, fixtures::switch(VERSION), Answering, fixtures::settings(HELD));
        Self { seat: Some(Shared::new(seat)), io, unread: VecDeque::new() }
    }

    pub(super) fn is_alive(&self) -> bool {
        self.seat.is_some()
    }

    /// Returns whether it is no party of a move, and answers only if it is the owner.
    pub(super) fn is_at_rest(&self, owns: bool) -> bool {
        let mode = if owns { Mode::Process } else { Mode::Discard };
        self.seat.as_ref().is_none_or(|seat| seat.party().is_none() && seat.mode() == mode)
    }

    pub(super) fn die(&mut self) {
        (self.seat, self.unread, self.io.last_xid) = (None, VecDeque::new(), 0);
    }

    pub(super) fn receive(&mut self, frame: Frame) {
        self.unread.extend(self.is_alive().then_some(frame));
    }

    /// Calls the seat, if the node lives; returns what it tells other nodes.
    pub(super) fn call(
        &mut self,
        call: impl FnOnce(&mut Seat, &mut Driver),
    ) -> Vec<(NodeId, HandOver)> {
        if let Some(seat) = &mut self.seat {
            call(seat, &mut self.io);
            while std::mem::take(&mut self.io.is_nudged) {
                seat.follow_log(&mut self.io);
            }
        }
        std::mem::take(&mut self.io.words)
    }

    fn key(&self) -> impl Eq + Hash {
        let Driver { to_switch, has_gap, has_replayed, last_xid, .. } = &self.io;
        (
            // `Seat::state_key` leaves out the copies and the checkpoints.
            self.seat.as_ref().map(|seat| seat.digest(|seat| format!("{seat:?}"))),
            (self.io.awaits_log, self.io.log.owner_of(SWITCH), self.io.choice.is_some()),
            &self.unread,
            &self.io.proposals,
            to_switch,
            has_gap,
            has_replayed,
            last_xid,
        )
    }
}

impl PartialEq for Node {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Node {}

impl Hash for Node {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.key().hash(state);
    }
}

impl Driver {
    /// Lets time pass; returns the timers that have run out.
    pub(super) fn pass(&mut self, time: Duration) -> Vec<Timer> {
        self.now += time;
        self.timers.extract_if(.., |_, at| *at <= self.now).map(|(timer, _)| timer).collect()
    }
}

impl Io for Driver {
    io_stubs!();

    fn me(&self) -> NodeId {
        self.me
    }

    fn now(&self) -> Duration {
        self.now
    }

    fn unix_us(&self) -> u64 {
        0
    }

    fn has_lease(&self) -> bool {
        !self.awaits_log
    }

    fn read<T>(&self, read: impl FnOnce(&Ownership) -> T) -> T {
        read(&self.log)
    }

    fn topology(&self) -> Arc<Topology> {
        Arc::default()
    }

    fn keys(&self) -> Arc<Keyring> {
        keyring(Signer(0))
    }

    fn load(&self) -> u32 {
        0
    }

    fn send(&mut self, message: &Message) -> Xid {
        self.last_xid += 1;
        let (xid, mut bytes) = (Xid(self.last_xid), Vec::new());
        openflow::encode(VERSION, xid, message, &mut bytes)
            .expect("the version can say all that a seat sends");
        self.to_switch.push_back(bytes.into());
        xid
    }

    fn send_command(&mut self, message: &Message) -> Xid {
        let xid = self.send(message);
        self.commands.insert(xid.0, message.clone());
        xid
    }

    fn take_back(&mut self, xid: Xid) -> Option<Message> {
        self.commands.remove(&xid.0)
    }

    fn set_timer(&mut self, timer: Timer, after: Duration) {
        self.timers.insert(timer, self.now + after);
    }

    fn clear_timer(&mut self, timer: Timer) {
        self.timers.remove(&timer);
    }

    fn keep_choice(&mut self, choice: Choice) {
        self.choice = Some(choice);
    }

    fn last_choice(&self) -> Option<Choice> {
        self.choice.clone()
    }

    fn tell(&mut self, to: NodeId, message: HandOver) {
        self.words.push((to, message));
    }

    fn propose(&mut self, op: Op) {
        if !self.proposals.contains(&op) {
            self.proposals.push_back(op);
        }
    }

    fn take_place(&mut self) -> Result<(), String> {
        Ok(())
    }

    fn nudge(&mut self) {
        self.is_nudged = true;
    }

    fn report(&mut self, event: SeatEvent<'_>) {
        self.has_gap |= matches!(event, SeatEvent::Gap(_));
        self.has_replayed |= matches!(event, SeatEvent::Replayed(1..));
        if let SeatEvent::Shed(count) = event {
            self.shed += count;
        }
    }
}
