//! Decides whether this node becomes a party of a migration: because the log wants that, or because the source invites it.

use super::{Action, HandOvers, Party};
use crate::engine::{Engine, Event, PeerMessage, Side, Terms};
use crate::gate::Mode;
use crate::ownership::{AbortReason, Level, Migration, Op, State};
use crate::protocol::Probe;
use crate::seat::cx::Cx;
use crate::seat::packets::check_lease;
use crate::seat::view::LogView;
use crate::seat::{Body, HandOver, Io, Right, SeatEvent, Timer};
use crate::{MigrationId, NodeId};
use openflow::{Message, Role};
use std::time::Duration;

/// Messages about migrations that this node is no party of yet, at most.
const MAX_EARLY: usize = 32;
/// Packet-ins that wait less than this do not delay a candidate.
const SHORT_WAIT: Duration = Duration::from_millis(20);
/// The longest delay of a candidate, well within the time that a source waits for an answer.
const MAX_HESITATION: Duration = Duration::from_millis(500);

impl HandOvers {
    /// Becomes a party of the running migration, if the log wants that of this node. Returns no action if it does not join.
    pub(crate) fn join_running(&mut self, cx: &mut Cx<'_, impl Io>) -> Vec<Action> {
        if let Some((id, migration)) = &cx.view.log.running
            && check_lease(cx.out)
            && let Some(engine) = self.engine_for(cx, *id, migration)
        {
            let party = Party::new(engine, cx.out.me(), migration.nonce);
            return vec![self.join(cx.out, party), Action::Drive(self.follow(cx, migration))];
        }
        vec![]
    }

    /// Returns the engine of this node's part in `migration`. If it has a part and cannot take it, it says so.
    fn engine_for(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        id: MigrationId,
        migration: &Migration,
    ) -> Option<Engine> {
        let (me, terms, gate) = (cx.out.me(), Terms::of(id, migration), cx.gate.mode());
        let may_start = migration.protocol.table().starts == Side::Target;
        match migration.state {
            State::Open if migration.source == me => {
                if let Some(reason) = self.source_obstacle(cx, id, migration) {
                    cx.out.propose(Op::Abort { id, reason });
                    return None;
                }
                // A source that is not settled as the one that answers has nothing to hand over: it joins once it is.
                if gate == Mode::Process || (gate == Mode::Shadow && cx.gate.marker_waits()) {
                    return Some(Engine::source(terms, &cx.view.invitees(cx.out, migration)?));
                }
            }
            // A second marker would be a second cut.
            State::Open if may_start && self.began_in == Some(id) => {
                decline(cx, &terms, "its session with the switch began anew".to_owned());
            }
            State::Open if cx.view.log.is_catching_up => {}
            State::Open if may_start && migration.candidates.contains(&me) => {
                if self.hesitates(cx, id) {
                    return None;
                }
                match cx.out.take_place() {
                    Ok(()) => return Some(Engine::target(terms, me)),
                    Err(reason) => decline(cx, &terms, reason),
                }
            }
            State::Committed if migration.winner == Some(me) => {
                return Some(Engine::winner(id, migration, me));
            }
            State::Committed if migration.keeper == Some(me) => {
                // It has held back since its session began anew, and has heard what a candidate that joined late has not.
                if migration.token != migration.reserved && gate == Mode::Buffer {
                    return Some(Engine::source(terms, &migration.candidates));
                }
                // Its session ended in between, and with it what the winner may be waiting for.
                tell_nothing_kept(cx, id, migration.winner?);
            }
            State::Open | State::Committed | State::Done | State::Aborted(_) => {}
        }
        None
    }

    /// Returns why this node cannot be the source of an open migration.
    fn source_obstacle(
        &self,
        cx: &Cx<'_, impl Io>,
        id: MigrationId,
        migration: &Migration,
    ) -> Option<AbortReason> {
        let (me, status) = (cx.out.me(), &cx.view.status);
        // Another controller has taken the switch, which tells this node nothing more.
        let is_demoted = cx.gate.is_open() && status.role == Role::Slave;
        // What an earlier session held is lost, and it may have asked for the commit.
        if is_demoted || self.is_undecided(&cx.view.log, me) {
            return Some(AbortReason::ChannelLost(me));
        }
        let passed = self.passed_marker.map(|marker| (marker.migration, marker.nonce));
        let why = if migration.protocol.table().needs_role_status()
            && !status.guarantees.role_status
        {
            "the switch has not shown that it tells a controller of a lost role: take another protocol"
        } else if passed == Some((id, migration.nonce)) {
            // The cut is lost, and no second marker will come.
            "the marker came before the source had heard of the migration: try again"
        } else {
            return None;
        };
        Some(AbortReason::Refused(me, why.to_owned()))
    }

    /// Returns whether only the log can tell whose the switch is: an earlier session of this node may have asked it
    /// to commit a migration that is still open as far as this one knows.
    pub(crate) fn is_undecided(&self, log: &LogView, me: NodeId) -> bool {
        let open = |migration: &Migration| migration.state == State::Open && migration.source == me;
        let running = log.running.as_ref();
        running.is_some_and(|(id, migration)| self.began_in == Some(*id) && open(migration))
    }

    /// Takes in a source's invitation. `objection` is why this node's applications cannot serve the switch, if they cannot.
    pub(crate) fn handle_start(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        message: HandOver,
        objection: Option<String>,
    ) -> Vec<Action> {
        let HandOver { migration: id, from, body: Body::Start { terms, nonce }, .. } = message
        else {
            return vec![];
        };
        let start = Action::Drive(Event::Peer { from, message: PeerMessage::Start });
        let terms = Terms { id, source: from, ..terms };
        match self.id() {
            // The log may have been quicker than the source.
            Some(ours) if ours == id && self.is(Side::Target) => return vec![start],
            // The last migration is over, or this one could not have opened: only the log is late here.
            Some(ours) if ours < id => self.keep_early(cx, message),
            Some(ours) => {
                decline(cx, &terms, format!("migration {ours} of the switch is not over here"));
            }
            None if self.hesitates(cx, id) => self.keep_early(cx, message),
            None => match take_place(cx.out, &terms, objection) {
                Ok(()) => {
                    return vec![self.join_invited(cx, terms, nonce), start, Action::FollowLog];
                }
                Err(reason) => decline(cx, &terms, reason),
            },
        }
        vec![]
    }

    /// Returns whether this node lets the other candidates of a race go first, because packet-ins wait here. Its marker does not
    /// wait for them, and would win the switch for a node that answers late.
    fn hesitates(&mut self, cx: &mut Cx<'_, impl Io>, id: MigrationId) -> bool {
        let delay = hesitation(cx.out.waiting());
        let is_race = match &cx.view.log.running {
            Some((running, it)) if *running == id => {
                it.candidates.len() > 1 && it.state == State::Open
            }
            _ => cx.view.log.may_yet_join(id),
        };
        if !is_race || delay.is_zero() {
            return false;
        }
        cx.out.look_at_clock();
        let now = cx.out.now();
        self.late_start.take_if(|(race, _)| *race != id);
        let (_, at) = *self.late_start.get_or_insert((id, now + delay));
        if now < at {
            cx.out.set_timer(Timer::Lease, at - now);
        }
        now < at
    }

    /// Takes part as a candidate that was invited; names itself, if the switch is to tell the others of it.
    fn join_invited(&mut self, cx: &mut Cx<'_, impl Io>, terms: Terms, nonce: u64) -> Action {
        let me = cx.out.me();
        let mut party = Party::new(Engine::target(terms, me), me, nonce);
        let short_id = party.short_id(me).filter(|_| self.tells_controllers);
        party.engine = party.engine.with_controller_status(short_id.is_some());
        if let Some(id) = short_id.filter(|_| party.engine.marks_by_role()) {
            cx.sending(Right::Party).write(&Message::ShortId(id));
        }
        self.join(cx.out, party)
    }

    fn join(&mut self, out: &mut impl Io, mut party: Party) -> Action {
        // A source that cuts when it loses its role can answer nothing afterwards.
        party.finishes_backlog = !party.engine.terms().protocol.table().needs_role_status()
            && out.read(|state| state.level() < Level::FOURTH || state.source_finishes(party.id()));
        out.report(SeatEvent::Joined(self.party.insert(party)));
        Action::Joined
    }

    /// Keeps a message about a migration that this node is no party of yet: it will be, once its log tells of it.
    pub(super) fn keep_early(&mut self, cx: &mut Cx<'_, impl Io>, message: HandOver) {
        if matches!(message.body, Body::Collect) && self.party.is_none() {
            tell_nothing_kept(cx, message.migration, message.from);
        } else if cx.view.log.may_yet_join(message.migration) && self.early.len() < MAX_EARLY {
            self.early.push(message);
        }
    }

    /// Forgets early messages whose time will never come; returns an invitation, if this node is free to follow it.
    pub(crate) fn take_early_start(&mut self, log: &LogView) -> Option<HandOver> {
        self.early.retain(|message| log.may_yet_join(message.migration));
        let place =
            self.early.iter().position(|message| matches!(message.body, Body::Start { .. }))?;
        self.party.is_none().then(|| self.early.remove(place))
    }

    /// Returns the early messages about the migration that this node is a party of by now.
    pub(crate) fn take_early(&mut self) -> Vec<HandOver> {
        let ours = self.id();
        self.early.extract_if(.., |message| Some(message.migration) == ours).collect()
    }
}

/// Returns the delay of a candidate in a race: about the waiting time of its packet-ins while that is short, and always more for a longer one.
pub fn hesitation(waiting: Duration) -> Duration {
    if waiting < SHORT_WAIT {
        return Duration::ZERO;
    }
    MAX_HESITATION.mul_f64(waiting.div_duration_f64(waiting + MAX_HESITATION))
}

/// Takes a place for a migration, if one is needed, or says why this node cannot take part.
fn take_place(out: &mut impl Io, terms: &Terms, objection: Option<String>) -> Result<(), String> {
    let id = terms.id;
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
    objection.map_or(Ok(()), Err)?;
    if !out.has_lease() {
        return Err("it has no lease".to_owned());
    }
    out.take_place()
}

fn decline(cx: &mut Cx<'_, impl Io>, terms: &Terms, reason: String) {
    cx.out.report(SeatEvent::Declined(terms.id, &reason));
    cx.tell(terms.source, terms.id, Body::Refuse(reason));
}

/// Tells the winner not to wait: a source whose session has ended holds nothing, and nothing of what it sent by
/// that session is on its way any more. The winner answers all that it heard: nobody knows what took effect.
fn tell_nothing_kept(cx: &mut Cx<'_, impl Io>, id: MigrationId, winner: NodeId) {
    cx.out.report(SeatEvent::NothingKept(id));
    cx.tell(winner, id, Body::Nothing);
}
