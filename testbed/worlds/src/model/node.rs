//! A node of the model: the shipped [`Seat`], and what lies between it and the others.

use super::driver::{Driver, DriverState};
use super::log::SWITCH;
use super::switch::Effect;
use crate::answering::Answering;
use crate::fixtures;
use crate::shared::Shared;
use bytes::Bytes;
use migration::engine::{self, Engine, Side, Terms};
use migration::gate::{Limit, Mode};
use migration::protocol::{Fact, Table};
use migration::{AbortReason, NodeId, Token};
use openflow::channel::SwitchInfo;
use openflow::{
    Desc, ErrorCode, ErrorMessage, FlowRemoved, FlowRemovedReason, Frame, GenerationId, Match,
    Message, MultipartReply, MultipartReplyBody, PacketIn, PacketOut, PortNo, Role, RoleReason,
    RoleRequest, RoleStatus, TableId, Version, Xid,
};
use seat::{Body, HandOver, Marker, Party, Seat, Timer};
use state::Ownership;
use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

/// One node, as far as the switch and the migration are concerned.
#[derive(Clone, Debug, Default)]
pub(crate) struct Node {
    pub(crate) me: NodeId,
    pub(crate) alive: bool,
    /// Whether it ever lost a session, and what that one held.
    pub(crate) broke: bool,
    /// Entries of the log that it has read.
    pub(crate) read: usize,
    /// From the switch.
    pub(crate) replies: VecDeque<Reply>,
    /// Whether the removal of the marker's flow has been told and not been heard: it is in no order.
    pub(crate) removed: bool,
    /// Whether it ever processed what another party had kept.
    pub(crate) took_over: bool,
    /// How often a timer had to run out because nothing else happened.
    pub(crate) retries: u8,
    /// Whether it has waited for the source's word in vain.
    pub(crate) waited: bool,
    /// Whether it has learnt that messages of the source are lost before it knew of its own commit.
    pub(crate) lost_source_early: bool,
    pub(crate) kept: DriverState,
    /// Its place at the switch, while it has a session.
    seat: Option<Shared<Seat<Answering>>>,
    /// Stands for all of the above where nodes are compared; none while the node changes.
    pub(crate) digest: Option<u64>,
}

/// A message to the switch.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) enum Request {
    /// Nobody looks at the answer to a `quiet` one.
    Role {
        role: Role,
        token: Token,
        xid: u8,
        quiet: bool,
    },
    Marker {
        of: NodeId,
    },
    Barrier {
        xid: u8,
        /// Whether the switch will answer with an error.
        refused: bool,
    },
    /// Asks for the role that it has, and so for the newest generation id.
    Look {
        xid: u8,
    },
    Effect(Effect),
    Plant,
    Cut,
}

/// A message from the switch.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) enum Reply {
    PacketIn(u8),
    Role { role: Role, generation: Option<Token>, xid: u8 },
    RoleRefused { xid: u8 },
    RoleStatus,
    Marker { of: NodeId },
    Barrier { xid: u8, refused: bool },
    Refused(Effect),
    FlowRemoved,
}

impl Request {
    /// Returns by which transaction id it is answered, if it is.
    pub(super) fn xid(self) -> Option<u8> {
        match self {
            Self::Role { quiet: true, .. } => None,
            Self::Role { xid, .. } | Self::Barrier { xid, .. } | Self::Look { xid } => Some(xid),
            Self::Marker { .. } | Self::Effect(_) | Self::Plant | Self::Cut => None,
        }
    }
}

impl Reply {
    /// Returns the transaction id of the request that it answers, if it does.
    pub(super) fn xid(self) -> Option<u8> {
        match self {
            Self::Role { xid, .. } | Self::RoleRefused { xid } | Self::Barrier { xid, .. } => {
                Some(xid)
            }
            Self::PacketIn(_)
            | Self::RoleStatus
            | Self::Marker { .. }
            | Self::Refused(_)
            | Self::FlowRemoved => None,
        }
    }
}

/// Messages that one node sends to another in one step.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(crate) struct Batch {
    pub(crate) from: usize,
    pub(crate) to: usize,
    pub(crate) said: Vec<Body>,
}

impl Batch {
    /// Returns what stands in place of dropped messages: the receiver sees a gap in the numbers.
    pub(crate) fn gap(from: usize, to: usize) -> Self {
        Self { from, to, said: Vec::new() }
    }

    pub(crate) fn is_gap(&self) -> bool {
        self.said.is_empty()
    }

    /// Returns whether it is an invitation.
    pub(crate) fn invites(&self) -> bool {
        matches!(self.said.first(), Some(Body::Start { .. }))
    }
}

/// What a node does that concerns others than the switch.
#[derive(Debug, Default)]
pub(crate) struct Outputs {
    pub(crate) words: Vec<Batch>,
    pub(crate) proposals: Vec<Proposal>,
}

/// What a node asks the log for.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd, Hash)]
pub(crate) enum Proposal {
    Commit { winner: NodeId },
    Finish,
    GiveBack,
    Abort(AbortReason),
}

/// What a node must know of the model that it is in.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Setting<'a> {
    /// The log, as far as the node has read it.
    pub(crate) state: &'a Ownership,
    pub(crate) terms: Terms,
    pub(crate) table: &'static Table,
    /// Whether the table is another than the protocol's own.
    pub(crate) is_draft: bool,
    pub(crate) flaw: Option<Flaw>,
    /// Whether another controller than ours may become master.
    pub(crate) has_foreign_master: bool,
    /// Whether the source may be lost, so that candidates need each other's markers.
    pub(crate) may_lose_source: bool,
}

impl Setting<'_> {
    /// Returns whether a party does anything when it is granted `role`.
    pub(super) fn waits_for(&self, role: Role) -> bool {
        match role {
            Role::Equal => self.needs(Fact::Joined) || self.table.exchange.source_stays,
            Role::Slave => self.needs(Fact::Yielded),
            Role::Master | Role::NoChange => true,
        }
    }

    fn needs(&self, fact: Fact) -> bool {
        let mut rules = self.table.source.iter().chain(self.table.target);
        rules.any(|rule| rule.needs.contains(&fact))
    }

    /// Returns whether `node` would do anything on hearing `reply`, now or ever.
    pub(crate) fn concerns(&self, node: NodeId, reply: Reply) -> bool {
        match reply {
            Reply::Marker { of } => node == self.terms.source || node == of || self.may_lose_source,
            Reply::RoleStatus => self.has_foreign_master || self.needs(Fact::Demoted),
            _ => true,
        }
    }
}

/// Something broken on purpose around the seat, or in its engine.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Flaw {
    /// A loser does not ask for `SLAVE`, and nobody repairs it.
    LoserStays,
    /// A loser asks for `SLAVE` with the token before the reserved one, and nobody repairs it.
    LoserIsStale,
    /// A gate that shadows forgets instead.
    ShadowForgets,
    /// A gate does not look at the cut.
    CutIsIgnored,
    /// A release turns what was held around.
    ReleaseIsReversed,
    /// What another party kept is not taken over.
    RestIsDropped,
    /// A marker that comes before its migration is in the log is ignored.
    EarlyMarkerIsIgnored,
    /// The marker's flow is never deleted.
    FlowStays,
    /// A barrier that the switch refuses is waited for, until the source is taken for lost.
    RefusedBarrierIsIgnored,
    /// A source that is slow to say that it has ended is taken for lost.
    SlowSourceIsGivenUp,
    /// Nobody tells the log of a newer election that the switch has heard of.
    NewerElectionIsIgnored,
    /// The winner drops what a backup sends it.
    BackupIsIgnored,
}

/// More than a gate holds: how a bound is reached.
const TOO_LONG: usize = 1 << 10;
const HELD: Limit = Limit { packets: 64, bytes: 64 * 512 };

impl Node {
    /// Returns a node without a session.
    pub(crate) fn new(me: NodeId) -> Self {
        Self { me, alive: true, kept: DriverState::new(me), ..Self::default() }
    }

    /// Returns whether it has a session with the switch.
    pub(crate) fn is_connected(&self) -> bool {
        self.seat.is_some()
    }

    /// Returns what becomes of the next packet-in.
    pub(crate) fn mode(&self) -> Mode {
        self.seat.as_deref().map_or(Mode::Discard, Seat::mode)
    }

    /// Returns how many packet-ins it holds back.
    pub(crate) fn held(&self) -> usize {
        self.seat.as_deref().map_or(0, Seat::held)
    }

    /// Returns what it is in the migration, if it has a part in it.
    pub(crate) fn side(&self) -> Option<Side> {
        self.engine().map(Engine::side)
    }

    fn engine(&self) -> Option<&Engine> {
        self.seat.as_ref()?.party().map(Party::engine)
    }

    /// Returns whether it has had no part yet, and has not been made to decline one.
    pub(crate) fn is_new(&self) -> bool {
        self.side().is_none() && !self.kept.over && !self.kept.declines && self.read <= 1
    }

    /// Returns whether packet-ins are its business: as a party's, or an owner's.
    pub(crate) fn is_concerned(&self) -> bool {
        self.side().is_some() || self.mode() != Mode::Discard
    }

    /// Returns whether it processes packet-ins and could.
    pub(crate) fn processes(&self) -> bool {
        self.alive && self.mode() == Mode::Process
    }

    /// Returns whether it waits for nothing.
    pub(crate) fn is_idle(&self) -> bool {
        self.side().is_none() && self.kept.timers.is_empty()
    }

    /// Returns whether it holds back because of a marker that no migration explains.
    pub(crate) fn waits_for_log(&self) -> bool {
        self.kept.timers.contains(&Timer::Early) && self.side().is_none()
    }

    /// Returns an election of which the log does not know, as far as this node has read it.
    pub(crate) fn election(&self, setting: Setting<'_>) -> Option<GenerationId> {
        let generation = self.seat.as_ref()?.status().generation;
        let is_known = generation == GenerationId::UNDEFINED
            || setting.state.knows(self.me, &(SWITCH, generation).into())
            || setting.flaw == Some(Flaw::NewerElectionIsIgnored);
        (!is_known).then_some(generation)
    }

    /// Loses its session, and with it all that the session held.
    pub(crate) fn lose_session(&mut self) {
        self.broke = true;
        self.kept.requests.clear();
        self.forget();
    }

    /// Forgets what its process held; what it has written may still arrive.
    pub(crate) fn forget(&mut self) {
        self.seat = None;
        self.kept.forget();
        self.replies.clear();
        self.removed = false;
    }

    /// Has a session again, as `EQUAL`, and does what the log says, as far as it has read.
    pub(crate) fn connect(&mut self, generation: Option<Token>, setting: Setting<'_>) -> Outputs {
        let generation_id = Some(generation.map_or(GenerationId::UNDEFINED, Into::into));
        let usual = fixtures::switch(Version::V1_3);
        let info = SwitchInfo { dpid: SWITCH, generation_id, ports: Vec::new(), ..usual };
        let settings = fixtures::settings(HELD);
        let mut driver = Driver::new(&mut self.kept, setting);
        self.seat = Some(Shared::new(Seat::new(&mut driver, info, Answering, settings)));
        let mut outputs = driver.outputs;
        // It is known to tell who loses a role.
        let desc = Desc { hw_desc: "Open vSwitch".into(), ..Desc::default() };
        let desc = MultipartReply::new(MultipartReplyBody::Desc(Box::new(desc)));
        outputs.add(self.take_in(Xid(0), Message::MultipartReply(desc), setting));
        outputs
    }

    /// Lets the seat do something, and then look at the log for as long as it wants to.
    fn with_seat(
        &mut self,
        setting: Setting<'_>,
        f: impl FnOnce(&mut Seat<Answering>, &mut Driver<'_>),
    ) -> Outputs {
        let Some(seat) = &mut self.seat else { return Outputs::default() };
        let mut driver = Driver::new(&mut self.kept, setting);
        f(seat, &mut driver);
        while std::mem::take(&mut driver.nudged) {
            seat.follow_log(&mut driver);
        }
        driver.outputs
    }

    fn take_in(&mut self, xid: Xid, message: Message, setting: Setting<'_>) -> Outputs {
        let frame = Frame { version: Version::V1_3, xid, message };
        self.with_seat(setting, |seat, driver| seat.handle_frame(driver, &frame))
    }

    /// Takes in what the log says now.
    pub(crate) fn read(&mut self, number: usize, setting: Setting<'_>) -> Outputs {
        self.read = number;
        self.with_seat(setting, |seat, driver| seat.follow_log(driver))
    }

    /// A timer runs out.
    pub(crate) fn fire(&mut self, timer: Timer, setting: Setting<'_>) -> Outputs {
        self.kept.timers.remove(&timer);
        self.with_seat(setting, |seat, driver| seat.handle_timer(driver, timer))
    }

    /// Looks at its role at the switch, and claims what the log wants: the reconciler's regular round.
    ///
    /// The look itself is one step: nothing else happens meanwhile that its answer would not tell.
    pub(crate) fn look(
        &mut self,
        role: Role,
        generation: Option<Token>,
        setting: Setting<'_>,
    ) -> Outputs {
        self.retries += 1;
        let before = self.kept.requests.len();
        let mut outputs = self.fire(Timer::Look, setting);
        if let Some(&Request::Look { xid }) = self.kept.requests.get(before) {
            self.kept.requests.remove(before);
            outputs.add(self.hear(Reply::Role { role, generation, xid }, setting));
        }
        outputs
    }

    /// Returns whether packet-ins wait for its answer.
    pub(crate) fn has_backlog(&self) -> bool {
        self.seat.as_ref().is_some_and(|seat| seat.backlog(Duration::ZERO).packets > 0)
    }

    /// Answers one of them, if it may. From then on it answers only this way.
    pub(crate) fn answer(&mut self, setting: Setting<'_>) -> Outputs {
        self.with_seat(setting, |seat, driver| {
            seat.allow_answers(driver, 1);
            seat.allow_answers(driver, 0);
        })
    }

    /// A bound of the gate is reached.
    pub(crate) fn overflow(&mut self, setting: Setting<'_>) -> Outputs {
        let packet = PacketIn::miss(PortNo(1), vec![0; TOO_LONG + HELD.bytes]);
        self.take_in(Xid(0), Message::PacketIn(packet), setting)
    }

    /// Takes in the switch's next message.
    pub(crate) fn hear(&mut self, reply: Reply, setting: Setting<'_>) -> Outputs {
        let refusal = |code| Message::Error(ErrorMessage { code, data: Bytes::new() });
        let (xid, message) = match reply {
            Reply::PacketIn(_)
                if setting.flaw == Some(Flaw::ShadowForgets) && self.mode() == Mode::Shadow =>
            {
                return Outputs::default();
            }
            Reply::PacketIn(packet) => {
                (Xid(0), Message::PacketIn(PacketIn::miss(PortNo(1), number_of(packet))))
            }
            Reply::Marker { .. }
                if setting.flaw == Some(Flaw::EarlyMarkerIsIgnored) && self.side().is_none() =>
            {
                return Outputs::default();
            }
            Reply::Marker { of } => (Xid(0), marker(of, setting)),
            Reply::Role { role, generation, xid } => {
                let generation = generation.map_or(GenerationId::UNDEFINED, Into::into);
                (Xid(xid.into()), Message::RoleReply(RoleRequest::new(role, generation)))
            }
            Reply::RoleRefused { xid } => (Xid(xid.into()), refusal(ErrorCode::ROLE_STALE)),
            Reply::RoleStatus => {
                let status = RoleStatus {
                    role: Role::Slave,
                    reason: RoleReason::MASTER_REQUEST,
                    generation_id: GenerationId::UNDEFINED,
                    properties: Vec::new(),
                };
                (Xid(0), Message::RoleStatus(status))
            }
            Reply::Barrier { refused: true, .. }
                if setting.flaw == Some(Flaw::RefusedBarrierIsIgnored) =>
            {
                return Outputs::default();
            }
            Reply::Barrier { xid, refused: true } => {
                (Xid(xid.into()), refusal(ErrorCode::BAD_REQUEST_TYPE))
            }
            Reply::Barrier { xid, refused: false } => (Xid(xid.into()), Message::BarrierReply),
            Reply::Refused(effect) => {
                (Driver::xid_of(effect.packet), refusal(ErrorCode::BAD_REQUEST_IS_SLAVE))
            }
            Reply::FlowRemoved => (Xid(0), removal()),
        };
        self.take_in(xid, message, setting)
    }

    /// Takes in that messages to or from another node are lost.
    pub(crate) fn lose_peer(&mut self, peer: usize, setting: Setting<'_>) -> Outputs {
        let peer = super::log::node_id(peer);
        let is_winner = self.engine().is_some_and(|engine| engine.knows(Fact::Committed));
        self.lost_source_early |= peer == setting.terms.source && !is_winner;
        self.with_seat(setting, |seat, driver| seat.handle_lost_peer(driver, peer))
    }

    /// Takes in another party's message.
    pub(crate) fn listen(&mut self, word: Batch, setting: Setting<'_>) -> Outputs {
        if word.is_gap() {
            return self.lose_peer(word.from, setting);
        }
        let (from, migration) = (super::log::node_id(word.from), setting.terms.id);
        let mut outputs = Outputs::default();
        for body in word.said {
            if matches!(&body, Body::Kept(frames) if !frames.is_empty())
                || matches!(body, Body::Backlog { .. })
            {
                if setting.flaw == Some(Flaw::RestIsDropped) {
                    continue;
                }
                self.took_over |= !self.engine().is_some_and(Engine::has_all);
            }
            if matches!(body, Body::Earlier(_)) {
                if setting.flaw == Some(Flaw::BackupIsIgnored) {
                    continue;
                }
                self.took_over = true;
            }
            // Time passes until an answer comes; who is named later serves better, so that being preferred is not all that
            // counts.
            self.kept.hears_answers = true;
            let message = HandOver { dpid: SWITCH, migration, from, body };
            outputs.add(self.with_seat(setting, |seat, driver| seat.handle_peer(driver, message)));
            self.kept.hears_answers = false;
        }
        outputs
    }
}

/// Two nodes are alike if their future is: what only counts or measures is left out.
impl PartialEq for Node {
    fn eq(&self, other: &Self) -> bool {
        self.digest == other.digest
    }
}

impl Eq for Node {}

impl Hash for Node {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.digest.hash(state);
    }
}

impl Node {
    /// Computes what stands for the node where worlds are compared: most steps change one node, and look at all.
    pub(crate) fn sum_up(&mut self) {
        self.kept.rest(&self.replies);
        let mut hasher = DefaultHasher::new();
        let flags = [
            self.alive,
            self.broke,
            self.removed,
            self.took_over,
            self.waited,
            self.lost_source_early,
        ];
        let seat = self.seat.as_ref().map(|seat| seat.digest(Seat::state_key));
        (self.me, flags, self.read, &self.replies, self.retries, &self.kept, seat)
            .hash(&mut hasher);
        self.digest = Some(hasher.finish());
    }
}

impl Outputs {
    pub(super) fn add(&mut self, other: Self) {
        self.words.extend(other.words);
        self.proposals.extend(other.proposals);
    }
}

/// Returns the data of a packet by its number.
fn number_of(packet: u8) -> Bytes {
    const NUMBERS: [u8; 8] = [0, 1, 2, 3, 4, 5, 6, 7];
    Bytes::from_static(&NUMBERS[usize::from(packet)..][..1])
}

/// Returns the marker of `of`, as the switch sends it back.
fn marker(of: NodeId, setting: Setting<'_>) -> Message {
    let marker = Marker { migration: setting.terms.id, target: of, nonce: 0 };
    let Message::PacketOut(PacketOut { data, .. }) = marker.packet_out() else {
        unreachable!("a marker is a packet-out")
    };
    Message::PacketIn(PacketIn::miss(PortNo::CONTROLLER, data))
}

/// Returns what the switch tells when the marker's flow is deleted.
fn removal() -> Message {
    Message::FlowRemoved(FlowRemoved {
        cookie: 0,
        priority: 1,
        reason: FlowRemovedReason::DELETE,
        table_id: TableId(0),
        duration_sec: 0,
        duration_nsec: 0,
        idle_timeout: 0,
        hard_timeout: 0,
        packet_count: 0,
        byte_count: 0,
        fields: Match::any(),
        other_stats: Vec::new(),
    })
}

/// Returns the engine's timer that a seat's stands for.
pub(crate) fn of_engine(timer: Timer) -> Option<engine::Timer> {
    match timer {
        Timer::Engine(timer) => Some(timer),
        Timer::Tick
        | Timer::Look
        | Timer::Early
        | Timer::Lease
        | Timer::Apps
        | Timer::Release
        | Timer::Race
        | Timer::Cut => None,
    }
}
