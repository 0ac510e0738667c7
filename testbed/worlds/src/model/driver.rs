//! The driver of a seat at a node of the model.

use super::log::number;
use super::node::{Batch, Flaw, Outputs, Proposal, Reply, Request, Setting, of_engine};
use super::switch::Effect;
use crate::fixtures::keyring;
use crate::stubs::io_stubs;
use bytes::Bytes;
use migration::engine::{self, Action, Engine, PeerMessage, Side};
use migration::gate::Order;
use migration::{NodeId, Token};
use network::{Keyring, Signer, Topology};
use openflow::{
    Action as FlowAction, FlowModCommand, Message, PacketIn, PacketOut, PortNo, Role, Xid,
};
use seat::{Body, Cut, HandOver, Io, Marker, Reading, SeatEvent, Timer};
use state::{Op, Ownership};
use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

/// What a node keeps for its seat from one step to the next.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub(crate) struct DriverState {
    me: NodeId,
    pub(crate) timers: BTreeSet<Timer>,
    /// To the switch.
    pub(crate) requests: VecDeque<Request>,
    /// Whether it has no room for a migration, and says so once.
    pub(crate) declines: bool,
    /// Whether it finds another cut than its own in the source's last word.
    pub(crate) diverges: bool,
    /// Whether its part is over.
    pub(crate) over: bool,
    /// Whether what it hears now answers an invitation.
    pub(crate) hears_answers: bool,
    /// Transaction ids that are under way, a bit each.
    xids: u64,
    /// The token that it answers under as an owner, and the one of the hand-over that it may win.
    owner_token: Token,
    party_token: Option<Token>,
}

/// The node, as its seat sees it during one step.
pub(crate) struct Driver<'a> {
    kept: &'a mut DriverState,
    setting: Setting<'a>,
    pub(crate) outputs: Outputs,
    /// Whether the seat is to look at the log again.
    pub(crate) nudged: bool,
    /// Whether the request that comes next is the hand-over's.
    is_step: bool,
    /// Where the effects of a release begin, if they are to be turned around.
    release: Option<usize>,
}

/// There are no links here, and no discovery frames.
static TOPOLOGY: LazyLock<Arc<Topology>> = LazyLock::new(Arc::default);
static KEYS: LazyLock<Arc<Keyring>> = LazyLock::new(|| keyring(Signer(0)));

/// Transaction id of an effect, but for its packet: above all that are counted.
const EFFECT: u32 = 0x1000;
const MARKER: u32 = 0x2000;

impl DriverState {
    pub(super) fn new(me: NodeId) -> Self {
        Self { me, ..Self::default() }
    }

    /// Notes which transaction ids are still under way, so that the others are used again: how many there were makes no
    /// difference.
    pub(super) fn rest(&mut self, replies: &VecDeque<Reply>) {
        let asked = self.requests.iter().filter_map(|request| request.xid());
        let answered = replies.iter().filter_map(|reply| reply.xid());
        self.xids = asked.chain(answered).fold(0, |used, xid| used | 1 << xid);
    }

    /// The session is over, or the process.
    pub(super) fn forget(&mut self) {
        self.timers.clear();
        self.party_token = None;
    }
}

impl<'a> Driver<'a> {
    pub(super) fn new(kept: &'a mut DriverState, setting: Setting<'a>) -> Self {
        let (outputs, nudged, is_step, release) = (Outputs::default(), false, false, None);
        Self { kept, setting, outputs, nudged, is_step, release }
    }

    /// Returns the transaction id of the answer to a packet-in.
    pub(super) fn xid_of(packet: u8) -> Xid {
        Xid(EFFECT + u32::from(packet))
    }

    fn is(&self, flaw: Flaw) -> bool {
        self.setting.flaw == Some(flaw)
    }

    /// Returns the next transaction id; those of barriers and of roles are never alike.
    fn next_xid(&mut self, is_barrier: bool) -> u8 {
        let mut free = (1..).map(|n| 2 * n + u8::from(is_barrier));
        let xid = free.find(|xid| self.kept.xids >> xid & 1 == 0).expect("they are few");
        self.kept.xids |= 1 << xid;
        xid
    }

    fn note_token(&mut self, engine: &Engine) {
        let may_win = matches!(engine.side(), Side::Target | Side::Heir);
        self.kept.party_token = may_win.then(|| engine.token());
    }

    /// Returns what a flaw makes of what the engine wants.
    fn change(&self, engine: &Engine, action: Action) -> Option<Action> {
        let slave = |token| Action::AskRole { role: Role::Slave, token };
        match (self.setting.flaw, action) {
            (Some(Flaw::LoserStays), Action::AskRole { role: Role::Slave, .. })
                if engine.side() == Side::Target =>
            {
                None
            }
            (Some(Flaw::LoserIsStale), Action::AskRole { role: Role::Slave, .. })
                if engine.side() == Side::Target =>
            {
                Some(slave(Token(self.setting.terms.token.0 - 1)))
            }
            (Some(Flaw::CutIsIgnored), Action::Gate(Order::Cut))
            | (Some(Flaw::FlowStays), Action::CutFlow) => None,
            (_, action) => Some(action),
        }
    }
}

impl Io for Driver<'_> {
    io_stubs!();

    fn me(&self) -> NodeId {
        self.kept.me
    }

    fn now(&self) -> Duration {
        Duration::ZERO
    }

    fn unix_us(&self) -> u64 {
        if self.kept.hears_answers { 1_000 } else { 0 }
    }

    fn has_lease(&self) -> bool {
        true
    }

    fn read<T>(&self, read: impl FnOnce(&Ownership) -> T) -> T {
        read(self.setting.state)
    }

    fn topology(&self) -> Arc<Topology> {
        Arc::clone(&TOPOLOGY)
    }

    fn keys(&self) -> Arc<Keyring> {
        Arc::clone(&KEYS)
    }

    fn load(&self) -> u32 {
        900 - 100 * number(self.kept.me) as u32
    }

    fn send(&mut self, message: &Message) -> Xid {
        let is_step = std::mem::take(&mut self.is_step);
        let request = match message {
            Message::RoleRequest(request) if request.role == Role::NoChange => {
                Request::Look { xid: self.next_xid(false) }
            }
            Message::RoleRequest(request) => {
                let stays =
                    matches!(self.setting.flaw, Some(Flaw::LoserStays | Flaw::LoserIsStale));
                if stays && !is_step && request.role == Role::Slave {
                    return Xid(0);
                }
                let (role, token) = (request.role, Token(request.generation_id.0));
                let quiet = is_step && !self.setting.waits_for(role);
                let xid = if quiet { 0 } else { self.next_xid(false) };
                Request::Role { role, token, xid, quiet }
            }
            Message::BarrierRequest => {
                Request::Barrier { xid: self.next_xid(true), refused: false }
            }
            Message::PacketOut(packet) => {
                let back = PacketIn::miss(PortNo::CONTROLLER, packet.data.clone());
                let Reading::Marker(marker) = Marker::read(&back) else { return Xid(0) };
                self.kept.requests.push_back(Request::Marker { of: marker.target });
                return Xid(MARKER);
            }
            Message::FlowMod(flow) if Marker::is_flow(&flow.fields, flow.hard_timeout) => {
                Request::Plant
            }
            Message::FlowMod(flow) if flow.command == FlowModCommand::Delete => Request::Cut,
            // The rest changes nothing here.
            _ => return Xid(0),
        };
        self.kept.requests.push_back(request);
        Xid(request.xid().unwrap_or_default().into())
    }

    fn send_command(&mut self, message: &Message) -> Xid {
        let Message::PacketOut(PacketOut { data, .. }) = message else { return Xid(0) };
        let Some(&packet) = data.first().filter(|packet| **packet != 0) else { return Xid(0) };
        let token = self.kept.party_token.unwrap_or(self.kept.owner_token);
        let effect = Effect { packet, node: number(self.kept.me) as u8, token };
        let end = self.kept.requests.len();
        let place = self.release.map_or(end, |start| start.min(end));
        self.kept.requests.insert(place, Request::Effect(effect));
        Self::xid_of(packet)
    }

    fn take_back(&mut self, xid: Xid) -> Option<Message> {
        let packet = xid.0.checked_sub(EFFECT).filter(|packet| *packet < MARKER - EFFECT)?;
        let data = Bytes::copy_from_slice(&[packet as u8]);
        Some(Message::PacketOut(PacketOut {
            in_port: PortNo(1),
            ..PacketOut::new([FlowAction::output(PortNo::FLOOD)], data)
        }))
    }

    fn set_timer(&mut self, timer: Timer, _: Duration) {
        // The others are moves of the model, or wait for what does not happen here.
        if of_engine(timer).is_some() || timer == Timer::Early {
            self.kept.timers.insert(timer);
        }
    }

    fn clear_timer(&mut self, timer: Timer) {
        self.kept.timers.remove(&timer);
    }

    fn tell(&mut self, to: NodeId, message: HandOver) {
        let mut body = message.body;
        if let Body::Ending(ending) = &mut body {
            // All nodes get the same stream here.
            (ending.cut, ending.waited_ms) = (Cut::default(), 0);
            // The account is for reports.
            ending.account.marks.clear();
            ending.account.shadowed = 0;
        }
        let (from, to) = (number(self.kept.me), number(to));
        match self.outputs.words.last_mut().filter(|word| word.to == to) {
            Some(word) => word.said.push(body),
            None => self.outputs.words.push(Batch { from, to, said: vec![body] }),
        }
    }

    fn propose(&mut self, op: Op) {
        self.outputs.proposals.extend(match op {
            Op::Commit { winner, .. } => Some(Proposal::Commit { winner }),
            Op::GiveBack { .. } => Some(Proposal::GiveBack),
            Op::Finish { .. } | Op::FinishWithBacklog { .. } => Some(Proposal::Finish),
            Op::Abort { reason, .. } => Some(Proposal::Abort(reason)),
            _ => None,
        });
    }

    fn take_place(&mut self) -> Result<(), String> {
        if std::mem::take(&mut self.kept.declines) { Err(String::new()) } else { Ok(()) }
    }

    fn nudge(&mut self) {
        self.nudged = true;
    }

    fn report(&mut self, event: SeatEvent<'_>) {
        match event {
            SeatEvent::Owns(Some(token)) => self.kept.owner_token = token,
            SeatEvent::Step(action) => {
                self.is_step = matches!(action, Action::AskRole { .. });
            }
            SeatEvent::Gate { order: Order::Release | Order::ReleaseAll, .. }
                if self.is(Flaw::ReleaseIsReversed) =>
            {
                self.release = Some(self.kept.requests.len());
            }
            SeatEvent::Joined(party) => {
                self.note_token(party.engine());
                self.kept.over = false;
            }
            SeatEvent::Left { .. } => {
                self.kept.party_token = None;
                self.kept.over = true;
            }
            _ => {}
        }
    }

    fn run(&mut self, engine: &mut Engine, event: engine::Event, actions: &mut Vec<Action>) {
        if self.setting.is_draft {
            *engine = engine.clone().with_table(self.setting.table);
        }
        let gives_up = self.is(Flaw::SlowSourceIsGivenUp) || self.is(Flaw::RefusedBarrierIsIgnored);
        let event = match event {
            engine::Event::Timeout(engine::Timer::Forward)
                if gives_up && engine.side() == Side::Target =>
            {
                let (from, message) = (self.setting.terms.source, PeerMessage::Nothing);
                engine::Event::Peer { from, message }
            }
            event => event,
        };
        let mut wanted = Vec::new();
        if let engine::Event::Peer { message: PeerMessage::End | PeerMessage::Rest, .. } = event
            && self.kept.diverges
        {
            engine.handle(engine::Event::Diverged, &mut wanted);
        }
        engine.handle(event, &mut wanted);
        self.note_token(engine);
        actions.extend(wanted.into_iter().filter_map(|action| self.change(engine, action)));
    }
}
