//! A switch's part in a hand-over: joins one, feeds its engine, carries out what that wants, leaves it.

use super::{
    Account, Body, Forger, HandOver, Held, Io, Marker, Party, Refused, Right, Seat, SeatEvent,
    Timer,
};
use crate::engine::{self, Engine, Outcome, PeerMessage, Proposal, Side, Terms};
use crate::gate::{Mode, Order};
use crate::ownership::{AbortReason, Migration, Op, Protocol, State};
use crate::protocol::Probe;
use crate::reconcile::Wanted;
use crate::{MigrationId, NodeId};
use network::{App, ImportError};
use openflow::{ControllerStatus, ErrorCode, FlowRemoved, Frame, Message, Role, Xid};
use std::time::Duration;

/// Bytes of application state, or of what was kept, in one message between nodes.
const CHUNK: usize = 256 << 10;
/// Messages about migrations that this node is no party of yet, at most.
const MAX_WORDS: usize = 32;

impl<A: App> Seat<A> {
    /// Becomes a party of the running migration, if the log wants that of this node.
    pub(super) fn join_running(&mut self, out: &mut impl Io) {
        let me = out.me();
        let Some((id, migration)) = self.log.running.clone() else { return };
        if !self.has_lease(out) {
            return;
        }
        let terms = Terms::of(id, &migration);
        let may_start = migration.protocol.table().starts == Side::Target;
        let engine = match migration.state {
            // What an earlier session held is lost, and it may have asked for the commit.
            State::Open if migration.source == me && self.is_undecided(me) => {
                let reason = AbortReason::ChannelLost(me);
                return out.propose(Op::Abort { id, reason });
            }
            // Another controller has taken the switch, which tells this node nothing more.
            State::Open if migration.source == me && self.is_demoted() => {
                let reason = AbortReason::ChannelLost(me);
                return out.propose(Op::Abort { id, reason });
            }
            State::Open if migration.source == me && !self.can(migration.protocol) => {
                let why = "the switch has not shown that it tells a controller of a lost role: take another protocol";
                let reason = AbortReason::Refused(me, why.to_owned());
                return out.propose(Op::Abort { id, reason });
            }
            // The cut is lost, and no second marker will come.
            State::Open if migration.source == me && self.has_passed_marker(id, &migration) => {
                let why = "the marker came before the source had heard of the migration: try again";
                let reason = AbortReason::Refused(me, why.to_owned());
                return out.propose(Op::Abort { id, reason });
            }
            // A source that is not settled as the one that answers has nothing to hand over: it joins once it is.
            State::Open if migration.source == me && self.answers() => {
                Engine::source(terms, &migration.candidates)
            }
            // A second marker would be a second cut.
            State::Open if may_start && self.began_in == Some(id) => {
                let reason = "its session with the switch began anew".to_owned();
                return self.refuse(out, id, migration.source, reason);
            }
            State::Open if may_start && migration.candidates.contains(&me) => {
                if let Err(reason) = out.take_place() {
                    return self.refuse(out, id, migration.source, reason);
                }
                Engine::target(terms, me)
            }
            State::Committed if migration.winner == Some(me) => Engine::winner(id, &migration, me),
            // It took the switch for its own until now, and has heard what a candidate that joined late has not.
            State::Committed if migration.keeper == Some(me) && self.has_followed(&migration) => {
                Engine::source(terms, &migration.candidates)
            }
            // Its session ended in between, and with it what the winner may be waiting for.
            State::Committed if migration.keeper == Some(me) => {
                return self.tell_nothing_kept(out, id, migration.winner);
            }
            State::Open | State::Committed | State::Done | State::Aborted(_) => return,
        };
        self.join(out, Party::new(engine, me, migration.nonce));
        self.follow_migration(out, &migration);
        self.hear_waiting(out);
        if self.is_source() && self.marker_waits() {
            // Up to the marker it is this node's as before; the engine hears of the marker in its place. A keeper hands all of
            // it over instead.
            self.order(out, Order::Release);
        }
    }

    fn has_passed_marker(&self, id: MigrationId, migration: &Migration) -> bool {
        self.passed_marker.is_some_and(|it| (it.migration, it.nonce) == (id, migration.nonce))
    }

    /// Returns whether the switch can say all that a protocol has it say: the cut of Direct is `ROLE_STATUS`.
    fn can(&self, protocol: Protocol) -> bool {
        protocol != Protocol::Direct || self.tells_role_status
    }

    /// Returns whether only the log can tell whose the switch is: an earlier session of this node may have asked it
    /// to commit a migration that is still open as far as this one knows.
    pub(super) fn is_undecided(&self, me: NodeId) -> bool {
        let open = |migration: &Migration| migration.state == State::Open && migration.source == me;
        let running = self.log.running.as_ref();
        running.is_some_and(|(id, migration)| self.began_in == Some(*id) && open(migration))
    }

    /// Returns whether a candidate has followed this node, which has held back since its session began anew: the
    /// candidate may not have joined by then.
    fn has_followed(&self, migration: &Migration) -> bool {
        migration.token != migration.reserved && self.gate.mode() == Mode::Buffer
    }

    /// Returns whether this node would answer, but is a slave at the switch.
    fn is_demoted(&self) -> bool {
        self.gate.mode() == Mode::Process && self.status.role == Role::Slave
    }

    /// Returns whether this node answers for the switch, but for a marker that came before its migration.
    fn answers(&self) -> bool {
        match self.gate.mode() {
            Mode::Process => true,
            Mode::Shadow => self.marker_waits(),
            // It has yet to be settled: until then a marker waits among the packet-ins.
            Mode::Buffer | Mode::Discard => false,
        }
    }

    fn marker_waits(&self) -> bool {
        self.gate.kept().any(|held| matches!(held, Held::Marker(_)))
    }

    /// Takes in a marker, wherever it came from.
    pub(super) fn handle_marker(&mut self, out: &mut impl Io, marker: Marker) {
        match &self.party {
            Some(party) if party.expects(&marker) => {
                if self.suspended.is_some() {
                    // Without a lease this node has not answered all that came before: that is no cut yet.
                    let _ = self.gate.offer(Held::Marker(marker), 0);
                    return;
                }
                let event = engine::SwitchEvent::Marker { of: marker.target };
                self.drive(out, engine::Event::Switch(event));
            }
            Some(party) if party.id() == marker.migration => {
                out.report(SeatEvent::ForgedMarker(Forger::Controller));
            }
            Some(_) | None => self.let_wait(out, marker),
        }
    }

    /// A marker of a migration that this node is no party of yet: it waits in its place.
    fn let_wait(&mut self, out: &mut impl Io, marker: Marker) {
        if !self.may_yet_join(marker.migration) {
            return;
        }
        if self.gate.mode() == Mode::Process {
            self.order(out, Order::Shadow);
            out.set_timer(Timer::Early, EARLY);
        }
        // A standby discards it, as all else.
        let _ = self.gate.offer(Held::Marker(marker), 0);
    }

    /// Returns whether this node may become a party of `id` once its log has got there.
    fn may_yet_join(&self, id: MigrationId) -> bool {
        let running = self.log.running.as_ref().is_some_and(|(running, _)| *running == id);
        running || self.log.last.is_none_or(|last| id > last)
    }

    /// The log has not told of the migration whose marker came: it was none.
    pub(super) fn forget_early(&mut self, out: &mut impl Io) {
        if self.party.is_some() {
            return out.set_timer(Timer::Early, EARLY);
        }
        if self.marker_waits() {
            out.report(SeatEvent::StrayMarker);
            let mut all = self.gate.order(Order::Release);
            all.retain(|held| {
                let Held::Marker(marker) = held else { return true };
                self.passed_marker = Some(*marker);
                false
            });
            self.shadow(all);
            self.order(out, Order::Release);
        }
    }

    /// Takes in that the switch refused a message; returns whether that was a hand-over's barrier.
    ///
    /// A switch deals with messages in their order: even its refusal says that it has dealt with all before.
    pub(super) fn is_refused_barrier(
        &mut self,
        out: &mut impl Io,
        xid: Xid,
        code: ErrorCode,
    ) -> bool {
        let waited = self.party.as_ref().and_then(|party| party.barrier);
        let Some((_, barrier)) = waited.filter(|(waited, _)| *waited == xid) else { return false };
        out.report(SeatEvent::Refused(Refused::Barrier, code));
        self.drive(out, engine::Event::Switch(engine::SwitchEvent::BarrierReply(barrier)));
        true
    }

    /// Takes in the end of a flow: it may be a marker.
    pub(super) fn handle_flow_removed(&mut self, out: &mut impl Io, removed: &FlowRemoved) {
        let Some(party) = &self.party else { return };
        if Marker::is_cut(party.nonce, removed) {
            let of = match party.engine.side() {
                Side::Source => party.engine.target_node(),
                Side::Target | Side::Heir | Side::Keeper | Side::Backup => out.me(),
            };
            let marker = party.marker(of);
            self.handle_marker(out, marker);
        }
    }

    /// Takes in what the switch tells of a controller: it may be a marker.
    pub(super) fn handle_controller_status(
        &mut self,
        out: &mut impl Io,
        status: &ControllerStatus,
    ) {
        self.tells_controllers = true;
        let Some(party) = &self.party else { return };
        if let Some(of) = party.marked_by(status) {
            let marker = party.marker(of);
            self.handle_marker(out, marker);
        }
    }

    /// Takes part as a candidate that was invited; names itself, if the switch is to tell the others of it.
    fn join_invited(&mut self, out: &mut impl Io, terms: Terms, nonce: u64) {
        let me = out.me();
        let mut party = Party::new(Engine::target(terms, me), me, nonce);
        let short_id = party.short_id(me).filter(|_| self.tells_controllers);
        party.engine = party.engine.with_controller_status(short_id.is_some());
        if let Some(id) = short_id.filter(|_| party.engine.marks_by_role()) {
            self.write(out, &Message::ShortId(id), Right::Party);
        }
        self.join(out, party);
    }

    fn join(&mut self, out: &mut impl Io, party: Party) {
        out.report(SeatEvent::Joined(&party));
        self.party = Some(party);
        self.want(out, Wanted::HandsOff);
    }

    /// Takes in what another party says.
    pub fn handle_peer(&mut self, out: &mut impl Io, message: HandOver) {
        let HandOver { dpid, migration: id, from, body } = message;
        let ours = self.party.as_ref().map(Party::id);
        if body == Body::WantCheckpoint {
            return self.want_checkpoint(out);
        }
        if let Body::App(note) = body {
            return self.handle_app_note(out, from, note);
        }
        if let Body::Start { terms, nonce } = body {
            return match &self.party {
                // The log may have been quicker than the source.
                Some(party) if party.id() == id && party.engine.side() == Side::Target => {
                    self.drive(out, engine::Event::Peer { from, message: PeerMessage::Start });
                }
                // The last migration is over, or this one could not have opened: only the log is late here.
                Some(party) if party.id() < id => {
                    let body = Body::Start { terms, nonce };
                    self.keep_word(out, HandOver { dpid, migration: id, from, body });
                }
                Some(_) | None => self.take_part(out, Terms { id, source: from, ..terms }, nonce),
            };
        }
        if let Body::Earlier(frames) = body {
            return self.take_earlier(out, id, frames);
        }
        if ours != Some(id) {
            return self.keep_word(out, HandOver { dpid, migration: id, from, body });
        }
        if let Some(message) = self.read_body(out, id, from, body) {
            self.drive(out, engine::Event::Peer { from, message });
        }
    }

    /// Becomes a candidate, as its source asks, or declines.
    fn take_part(&mut self, out: &mut impl Io, terms: Terms, nonce: u64) {
        let (id, source) = (terms.id, terms.source);
        match self.may_join(out, &terms) {
            Ok(()) => {
                self.join_invited(out, terms, nonce);
                let message = PeerMessage::Start;
                self.drive(out, engine::Event::Peer { from: source, message });
                self.follow_log(out);
            }
            Err(reason) => self.refuse(out, id, source, reason),
        }
    }

    /// A word of a migration that this node is no party of yet: it will be, once its log tells of it.
    fn keep_word(&mut self, out: &mut impl Io, word: HandOver) {
        let HandOver { migration: id, from, .. } = word;
        if matches!(word.body, Body::Collect) && self.party.is_none() {
            self.tell_nothing_kept(out, id, Some(from));
        } else if self.may_yet_join(id) && self.words.len() < MAX_WORDS {
            self.words.push(word);
        }
    }

    /// Hears what was said too early, once the time for it has come, and forgets what never will be.
    pub(super) fn hear_waiting(&mut self, out: &mut impl Io) {
        let words = std::mem::take(&mut self.words);
        self.words = words.into_iter().filter(|word| self.may_yet_join(word.migration)).collect();
        let is_start = |word: &HandOver| matches!(word.body, Body::Start { .. });
        if self.party.is_none()
            && let Some(place) = self.words.iter().position(is_start)
        {
            let start = self.words.remove(place);
            self.handle_peer(out, start);
        }
        let Some(ours) = self.party.as_ref().map(Party::id) else { return };
        let words = std::mem::take(&mut self.words).into_iter();
        let (now, later) = words.partition::<Vec<_>, _>(|word| word.migration == ours);
        self.words = later;
        for word in now {
            self.handle_peer(out, word);
        }
    }

    /// Takes out what is the driver's; returns what the engine is to hear, if anything.
    fn read_body(
        &mut self,
        out: &mut impl Io,
        id: MigrationId,
        from: NodeId,
        body: Body,
    ) -> Option<PeerMessage> {
        let party = self.party.as_mut().filter(|party| party.id() == id)?;
        match body {
            // These are dealt with before they get here.
            Body::Start { .. }
            | Body::Unplugged(_)
            | Body::Late(_)
            | Body::Guest(_)
            | Body::WantCheckpoint
            | Body::App(_)
            | Body::Earlier(_) => None,
            Body::Refuse(reason) => Some(PeerMessage::Refuse(reason)),
            Body::Ready { load } => {
                let probe_us = party.probe_us(from, out.unix_us());
                Some(PeerMessage::Ready { score: score(probe_us, load) })
            }
            Body::LocalState { piece, last } => {
                party.take_state(&piece);
                if last {
                    self.import(out, id, A::import);
                }
                last.then_some(PeerMessage::LocalState)
            }
            Body::Changes { piece, last } => {
                party.take_state(&piece);
                if last && !party.engine.has_all() {
                    self.import(out, id, A::import_changes);
                }
                None
            }
            Body::Taken => Some(PeerMessage::Taken),
            Body::Nothing => Some(PeerMessage::Nothing),
            Body::Collect => Some(PeerMessage::Collect),
            Body::Kept(frames) => {
                self.keep(out, id, frames);
                None
            }
            Body::End(account) => {
                party.take_over(account);
                Some(PeerMessage::End)
            }
            Body::Rest(account) => {
                let kept = party.take_over(account);
                self.packet_ins += kept.len() as u64;
                self.gate
                    .take_over(kept.into_iter().map(|packet| Held::Packet(packet, None)).collect());
                Some(PeerMessage::Rest)
            }
        }
    }

    /// Hands the application the state that has come in.
    fn import(
        &mut self,
        out: &mut impl Io,
        id: MigrationId,
        import: fn(&mut A, &[u8]) -> Result<(), ImportError>,
    ) {
        let Some(party) = &mut self.party else { return };
        let state = party.finish_state();
        if let Err(error) = import(&mut self.app, &state) {
            // Addresses are learnt again from traffic: a hand-over does not fail for want of them.
            out.report(SeatEvent::Unreadable(id, &error));
        }
    }

    /// Takes in what another party could not finish.
    fn keep(&mut self, out: &mut impl Io, id: MigrationId, frames: Vec<Vec<u8>>) {
        let Some(party) = &mut self.party else { return };
        for message in decode(out, id, frames) {
            party.keep(message);
        }
    }

    /// Takes a place for a migration, if one is needed, or says why this node cannot take part.
    fn may_join(&self, out: &mut impl Io, terms: &Terms) -> Result<(), String> {
        let id = terms.id;
        if let Some(party) = &self.party {
            return Err(format!("migration {} of the switch is not over here", party.id()));
        }
        // The log may not have got here yet; what it holds already must not contradict.
        out.read(|state| match state.migrations().get(&id) {
            None => Ok(()),
            Some(migration) if migration.state.is_final() => {
                Err(format!("migration {id} is {}", migration.state.name()))
            }
            Some(migration) if migration.source != terms.source => {
                Err(format!("node {} is not the source of migration {id}", terms.source))
            }
            Some(migration) if !migration.candidates.contains(&out.me()) => {
                Err(format!("node {} is no candidate of migration {id}", out.me()))
            }
            Some(_) => Ok(()),
        })?;
        // Where there is no choice the log commits whatever is answered: a winner cannot decline.
        if terms.protocol.table().probe == Probe::None {
            return Ok(());
        }
        if let Some(((app, obstacle), apps)) = self.app_obstacle().zip(self.apps.as_ref()) {
            return Err(format!("its application {} {obstacle}", apps.names[app]));
        }
        if !out.has_lease() {
            return Err("it has no lease".to_owned());
        }
        out.take_place()
    }

    fn refuse(&self, out: &mut impl Io, id: MigrationId, source: NodeId, reason: String) {
        out.report(SeatEvent::Declined(id, &reason));
        self.tell(out, source, id, Body::Refuse(reason));
    }

    /// Feeds the hand-over's engine and carries out what it wants.
    pub(super) fn drive(&mut self, out: &mut impl Io, event: engine::Event) {
        let Some(party) = &mut self.party else { return };
        for action in party.handle(out, event) {
            self.carry_out(out, action);
        }
    }

    /// Returns whether `action` would confirm that all before the cut is answered, and it is not.
    fn comes_too_early(&self, action: &engine::Action) -> bool {
        action.confirms() && !self.overdue.is_empty() && self.is_source()
    }

    /// Returns whether `action` is a marker that must not be lost to the fence, because the migration can no longer be aborted.
    pub(super) fn cuts_after_commit(&self, action: &engine::Action) -> bool {
        let is_target =
            |it: &Engine| it.side() == Side::Target && it.terms().protocol.copies_early();
        matches!(action, engine::Action::SendMarker { .. })
            && self.party.as_ref().is_some_and(|party| is_target(&party.engine))
    }

    pub(super) fn is_source(&self) -> bool {
        self.party.as_ref().is_some_and(|party| party.engine.side() == Side::Source)
    }

    pub(super) fn carry_out(&mut self, out: &mut impl Io, action: engine::Action) {
        if self.comes_too_early(&action)
            || (self.cuts_after_commit(&action) && !self.has_lease(out))
        {
            return self.postponed.push(action);
        }
        out.report(SeatEvent::Step(&action));
        match action {
            // The answer shows on the card, and so the log learns of a newer election.
            engine::Action::AskRole { role: Role::NoChange, token } => self.look(out, token),
            engine::Action::AskRole { role, token } => {
                let xid = self.ask_role(out, role, token.into());
                if let Some(party) = &mut self.party {
                    party.role_request = Some(xid);
                }
            }
            engine::Action::SendMarker { of } => {
                self.write_marker(out, of, Marker::packet_out);
            }
            engine::Action::PlantFlow => self.write_marker(out, out.me(), Marker::plant),
            engine::Action::CutFlow => self.write_marker(out, out.me(), Marker::cut),
            engine::Action::SendBarrier(barrier) => {
                let xid = self.write(out, &Message::BarrierRequest, Right::Party);
                if let Some(party) = &mut self.party {
                    party.barrier = xid.map(|xid| (xid, barrier));
                }
            }
            engine::Action::Tell { to, message } => self.tell_party(out, to, message),
            engine::Action::Propose(proposal) => self.propose(out, proposal),
            engine::Action::Gate(order) => self.order(out, order),
            engine::Action::SetTimer(timer) => {
                out.set_timer(Timer::Engine(timer), engine_time(timer));
            }
            engine::Action::ClearTimer(timer) => out.clear_timer(Timer::Engine(timer)),
            engine::Action::Over(outcome) => self.leave(out, outcome),
        }
    }

    fn write_marker(&mut self, out: &mut impl Io, of: NodeId, form: fn(Marker) -> Message) {
        if let Some(marker) = self.party.as_ref().map(|party| party.marker(of)) {
            self.write(out, &form(marker), Right::Party);
        }
    }

    fn tell_party(&mut self, out: &mut impl Io, to: NodeId, message: PeerMessage) {
        if matches!(message, PeerMessage::End | PeerMessage::Rest) {
            self.tell_version(out, to);
        }
        let Some(party) = &mut self.party else { return };
        let id = party.id();
        let body = match message {
            PeerMessage::Start => Body::Start { terms: *party.engine.terms(), nonce: party.nonce },
            PeerMessage::Ready { .. } => Body::Ready { load: out.load() },
            PeerMessage::LocalState if party.engine.terms().protocol.copies_early() => {
                return self.tell_copy(out, to, id);
            }
            PeerMessage::LocalState => return self.tell_state(out, to, id),
            PeerMessage::Earlier => return self.tell_earlier(out, to, id),
            PeerMessage::Taken => Body::Taken,
            PeerMessage::End => {
                // Another controller may have taken the switch before all answers were there: the target sends them again.
                let refused = party.refused.clone();
                if let Some(copy) = &party.copy {
                    let changes = self.app.export_changes(copy);
                    self.tell_pieces(out, to, id, &changes, |piece, last| Body::Changes {
                        piece,
                        last,
                    });
                } else if !party.state_told || !refused.is_empty() {
                    self.tell_state(out, to, id);
                }
                if !refused.is_empty() {
                    self.tell_frames(out, to, id, refused, Body::Kept);
                }
                Body::End(self.account())
            }
            PeerMessage::Nothing => Body::Nothing,
            PeerMessage::Collect => Body::Collect,
            PeerMessage::Rest => {
                self.tell_state(out, to, id);
                self.tell_kept(out, to, id);
                Body::Rest(self.account())
            }
            PeerMessage::Refuse(reason) => Body::Refuse(reason),
        };
        self.tell(out, to, id, body);
    }

    /// Hands the application's state over, in as many messages as it takes.
    fn tell_state(&mut self, out: &mut impl Io, to: NodeId, id: MigrationId) {
        if let Some(party) = &mut self.party {
            party.state_told = true;
        }
        self.tell_pieces(out, to, id, &self.app.export(), |piece, last| Body::LocalState {
            piece,
            last,
        });
    }

    /// Sends the state that later changes refer to. If it was lost, the same is sent again.
    fn tell_copy(&mut self, out: &mut impl Io, to: NodeId, id: MigrationId) {
        let Some(party) = &mut self.party else { return };
        party.copy.get_or_insert_with(|| self.app.export());
        let copy = self.party.as_ref().and_then(|party| party.copy.as_deref()).unwrap_or_default();
        self.tell_pieces(out, to, id, copy, |piece, last| Body::LocalState { piece, last });
    }

    fn tell_pieces(
        &self,
        out: &mut impl Io,
        to: NodeId,
        id: MigrationId,
        mut rest: &[u8],
        body: fn(Vec<u8>, bool) -> Body,
    ) {
        loop {
            let (piece, after) = rest.split_at(rest.len().min(CHUNK));
            let last = after.is_empty();
            self.tell(out, to, id, body(piece.to_vec(), last));
            if last {
                return;
            }
            rest = after;
        }
    }

    /// Hands over what this node could not finish, in as many messages as it takes.
    fn tell_kept(&self, out: &mut impl Io, to: NodeId, id: MigrationId) {
        let refused = self.party.iter().flat_map(|party| party.refused.iter().cloned());
        let held = self.overdue.iter().chain(self.gate.kept()).filter_map(Held::message);
        self.tell_frames(out, to, id, refused.chain(held), Body::Kept);
    }

    pub(super) fn tell_frames(
        &self,
        out: &mut impl Io,
        to: NodeId,
        id: MigrationId,
        messages: impl IntoIterator<Item = Message>,
        body: fn(Vec<Vec<u8>>) -> Body,
    ) {
        let (mut frames, mut bytes) = (Vec::new(), 0);
        for message in messages {
            let frame = Frame { version: self.exit.version, xid: Xid(0), message };
            let mut encoded = Vec::new();
            if frame.encode(&mut encoded).is_err() {
                continue;
            }
            bytes += encoded.len();
            frames.push(encoded);
            if bytes >= CHUNK {
                self.tell(out, to, id, body(std::mem::take(&mut frames)));
                bytes = 0;
            }
        }
        self.tell(out, to, id, body(frames));
    }

    /// Tells the winner not to wait: a source whose session has ended holds nothing, and nothing of what it sent by
    /// that session is on its way any more. The winner answers all that it heard: nobody knows what took effect.
    fn tell_nothing_kept(&self, out: &mut impl Io, id: MigrationId, winner: Option<NodeId>) {
        let Some(winner) = winner else { return };
        out.report(SeatEvent::NothingKept(id));
        self.tell(out, winner, id, Body::Nothing);
    }

    /// Returns the source's part of the report.
    fn account(&mut self) -> Account {
        let shadowed = self.gate.held() as u64;
        let marks = self.party.as_ref().map(|party| party.report.marks.clone());
        Account { marks: marks.unwrap_or_default(), shadowed }
    }

    fn tell(&self, out: &mut impl Io, to: NodeId, migration: MigrationId, body: Body) {
        let from = out.me();
        out.tell(to, HandOver { dpid: self.dpid, migration, from, body });
    }

    fn propose(&mut self, out: &mut impl Io, proposal: Proposal) {
        let Some(party) = &self.party else { return };
        let (id, me) = (party.id(), out.me());
        let op = match proposal {
            Proposal::Commit { winner } => Op::Commit { id, token: party.engine.token(), winner },
            // A lapsed lease or a replay has stopped the release: nothing is done yet.
            Proposal::Finish if self.suspended.is_some() => return,
            Proposal::Finish => Op::Finish { id, winner: me, report: party.report.clone() },
            Proposal::Abort(reason) => Op::Abort { id, reason },
        };
        out.propose(op);
    }

    /// A hand-over is over for this node: back to what the log says.
    fn leave(&mut self, out: &mut impl Io, outcome: Outcome) {
        let Some(party) = self.party.take() else { return };
        self.postponed.clear();
        if !party.refused.is_empty() && self.gate.mode() != Mode::Process {
            self.checkpoints.copies.doubt_own();
        }
        let (record, owner) = (self.log.ours.as_ref(), self.log.owner);
        out.report(SeatEvent::Left { party: &party, outcome, record, owner });
        out.give_place_back();
        for timer in engine::Timer::ALL {
            out.clear_timer(Timer::Engine(timer));
        }
        let was_source = matches!(party.engine.side(), Side::Source | Side::Keeper);
        let won = outcome == Outcome::Done && !was_source;
        if won {
            self.reconciler.assume(party.engine.role(), self.log.token);
            self.claimed_at = None;
            // Not every switch tells when another controller has taken it meanwhile.
            out.set_timer(Timer::Look, LOOK_SOON);
        }
        if outcome != Outcome::Aborted && !won {
            self.disown(out);
        }
        // The log may have the switch's next migration already: what it wants comes before any claim as an owner,
        // which would be a cut of its own.
        out.nudge();
    }
}

/// Returns the messages that another party has handed over, and reports those that cannot be read.
pub(super) fn decode(out: &mut impl Io, id: MigrationId, frames: Vec<Vec<u8>>) -> Vec<Message> {
    let read = |bytes: Vec<u8>| {
        let frame = Frame::decode(&bytes.into());
        frame.inspect_err(|refusal| out.report(SeatEvent::Unreadable(id, refusal))).ok()
    };
    frames.into_iter().filter_map(read).map(|frame| frame.message).collect()
}

/// How long a node with this probe and load would take, as in a queue that is so busy; less is better.
fn score(probe_us: u64, load: u32) -> u64 {
    let idle = 1_001 - u64::from(load.min(1_000));
    probe_us.saturating_mul(1_000) / idle
}

/// How long a marker may come before its migration is in this node's log.
const EARLY: Duration = Duration::from_secs(1);
/// Time after which a winner looks whether the switch still agrees.
const LOOK_SOON: Duration = Duration::from_millis(250);

/// How long a hand-over waits.
fn engine_time(timer: engine::Timer) -> Duration {
    match timer {
        engine::Timer::Answer => Duration::from_secs(2),
        engine::Timer::Poll => Duration::from_millis(20),
        engine::Timer::Proposal => Duration::from_secs(1),
        engine::Timer::Forward => Duration::from_secs(5),
        engine::Timer::Claim => Duration::from_millis(500),
    }
}

#[cfg(test)]
mod tests {
    use super::score;

    #[test]
    fn a_busy_node_scores_as_if_it_were_further_away() {
        assert!(score(1_000, 0) < score(1_100, 0));
        assert!(score(1_000, 500) > score(1_900, 0));
        assert!(score(1_000, u32::MAX) < u64::MAX);
    }
}
