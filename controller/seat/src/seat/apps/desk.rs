//! The events of an application besides packet-ins: hears them at every node, and asks about them at the owner.

use super::{Apps, port_of};
use crate::apps::agenda::{Agenda, Outgoing, Request, Source};
use crate::apps::chain::{Presence, WINDOW};
use crate::apps::errand::Done;
use crate::apps::journal::{Journal, Place};
use crate::apps::replica::Piece;
use crate::apps::{AppNote, digest};
use crate::seat::backlog::Queue;
use crate::seat::cx::Cx;
use crate::seat::{Io, Right, SeatEvent, Timer};
use crate::stream::Stamp;
use baton_app::protocol::Event;
use baton_app::{Options, State, limits};
use migration::delivery::Delivery;
use network::PortEntry;
use openflow::{ErrorCode, Message, ofctl};
use state::AppMarks;
use std::time::Duration;

/// What a seat keeps for one application.
#[derive(Clone, Debug)]
pub(super) struct Desk {
    /// The name under which the replica keeps the agenda. No application can have it.
    pub(super) key: String,
    /// It is there while this node leads.
    pub(super) agenda: Option<Agenda>,
    pub(super) journal: Journal,
    pub(super) options: Options,
    /// The digest of what the application has been told of the cluster.
    shared: u64,
    /// What the log should say of it, and what it says.
    pub(super) marks: [AppMarks; 2],
    /// Whether this node has begun to lead, and no first flows have been sent since.
    pub(super) is_unguarded: bool,
    /// Whether the application may have flows from below level 5, once the log has been asked.
    pub(super) is_older: Option<bool>,
}

const REPORTS: &str = "reports";
const PIN: &str = "pin";
/// Packet-ins of the backlog among which the one before a report is looked for.
const MAX_SEARCHED: usize = 4_096;
/// The longest sleep. The time of day may be set meanwhile.
const MAX_SLEEP_MS: u64 = 10_000;

impl Desk {
    pub(super) fn new(name: &str) -> Self {
        let (journal, options, marks) = Default::default();
        Self {
            key: format!("@{name}"),
            agenda: None,
            journal,
            options,
            shared: 0,
            marks,
            is_unguarded: false,
            is_older: None,
        }
    }

    pub(super) fn ask_again(&mut self) {
        self.journal.ask_again();
        self.agenda.iter_mut().for_each(Agenda::ask_again);
    }
}

impl Apps {
    /// Takes in an application's options, and the digest of what it knows of the cluster.
    pub(crate) fn describe(&mut self, app: usize, options: &Options, shared: u64) {
        let desk = &mut self.desks[app];
        (desk.options, desk.shared) = (options.clone(), shared);
    }

    /// Reads the agendas, when this node begins to lead.
    pub(super) fn open_desks(&mut self, cx: &mut Cx<'_, impl Io>) {
        let empty = State::default();
        for (app, (desk, name)) in self.desks.iter_mut().zip(&self.names).enumerate() {
            let state = self.replica.state(&desk.key).unwrap_or(&empty);
            desk.is_unguarded = true;
            let agenda = desk.agenda.insert(Agenda::load(name, cx.view.dpid, state));

            match agenda.mark(REPORTS) {
                Some(cursor) => {
                    if let lost @ 1.. = desk.journal.take_over(cursor) {
                        let why = format!(
                            "{lost} removed flows and changed ports are lost: they came before this node connected"
                        );
                        cx.out.report(SeatEvent::AppFailed(app, &why));
                    }
                }
                None => agenda.set_mark(REPORTS, desk.journal.begin()),
            }
        }
    }

    /// Makes the changes of an agenda a part of the next entry.
    pub(super) fn save(&mut self, app: usize) {
        let desk = &mut self.desks[app];
        if let Some(changes) =
            desk.agenda.as_mut().map(Agenda::take_changes).filter(|it| !it.is_empty())
        {
            self.replica.change(&desk.key, 0, changes);
        }
    }

    fn is_agenda_full(&self, app: usize) -> bool {
        self.replica
            .state(&self.desks[app].key)
            .is_some_and(|state| state.bytes() >= limits::MAX_STATE)
    }

    /// Takes in a packet-in. Later reports wait for it.
    #[inline]
    pub(crate) fn note_packet(&mut self, stamp: Option<Stamp>, has_copies: bool) {
        self.has_heard_packet = true;
        self.last_packet = stamp.or(self.last_packet).filter(|_| has_copies);
    }

    /// Takes in a message of the switch.
    pub(crate) fn report(&mut self, cx: &mut Cx<'_, impl Io>, message: &Message) {
        let (event, apps) = match message {
            Message::PortStatus(status) => {
                let gone = PortEntry { port: status.port.clone(), up_since: None };
                (
                    Event::Port(port_of(cx.view.ports.get(status.port.port_no).unwrap_or(&gone))),
                    0..self.names.len(),
                )
            }
            Message::FlowRemoved(removed) if let Some(app) = self.owner_of(removed.cookie) => {
                (Event::Removed(Box::new(removed.into())), app..app + 1)
            }
            _ => return,
        };
        self.follow_cursors(cx);
        // The gate also holds markers.
        let waiting =
            cx.gate.backlog().len() + if self.has_heard_packet { cx.gate.held() } else { 0 };
        let after = self.last_packet.map_or(Place::Turn(self.turns + waiting as u64), Place::Stamp);
        for app in apps.filter(|app| self.chain.presence(*app) != Presence::Idle) {
            if !self.desks[app].journal.hear(event.clone(), after, cx.out.now()) && self.leads {
                cx.out.report(SeatEvent::AppFailed(
                    app,
                    "too many removed flows and changed ports wait for it; one is lost",
                ));
            }
        }
    }

    /// Takes in a checkpoint of another node, which carries `piece`.
    pub(crate) fn follow_checkpoint(&mut self, cx: &mut Cx<'_, impl Io>, piece: Piece) {
        let name = self.desks.iter().any(|it| !it.journal.is_pinned()).then(|| digest(&piece));
        self.follow_entry(cx, piece);
        let Some(name) = name else { return };
        for desk in self.desks.iter_mut().filter(|it| !it.journal.is_pinned()) {
            desk.journal.hear_checkpoint(name);
            if let Some(pin) = self.replica.state(&desk.key).and_then(|it| Agenda::mark_in(it, PIN))
            {
                desk.journal.pin(pin);
            }
        }
    }

    /// Takes in a checkpoint of this node. The first after a copy of the state pins the reports.
    pub(crate) fn hear_own_checkpoint(&mut self, cx: &Cx<'_, impl Io>, piece: &[u8]) {
        let is_this = |name: &mut u64| Piece::decode(piece).is_some_and(|it| digest(&it) == *name);
        let Some(name) = self.peers.pinning.take_if(is_this).filter(|_| cx.gate.is_open()) else {
            return;
        };
        for app in 0..self.desks.len() {
            let Desk { agenda: Some(agenda), journal, .. } = &mut self.desks[app] else { continue };
            agenda.set_mark(PIN, (name, journal.heard()));
            self.save(app);
        }
    }

    /// Drops the reports that another node has handled.
    pub(super) fn follow_cursors(&mut self, cx: &Cx<'_, impl Io>) {
        // A cursor that has come through the switch cannot overtake its reports, so those that are missing are older than this session.
        let (is_final, now) = (cx.view.status.delivery != Delivery::BestEffort, cx.out.now());
        for desk in self.desks.iter_mut().filter(|desk| desk.agenda.is_none()) {
            let state = self.replica.state(&desk.key).filter(|_| self.replica.has_missed_nothing());
            match state.and_then(|state| Agenda::mark_in(state, REPORTS)) {
                Some(cursor) => desk.journal.follow(cursor, is_final),
                None => desk.journal.expire(now),
            }
        }
    }

    /// Tells an application that the switch has refused its command.
    pub(crate) fn report_refused(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        command: &Message,
        code: ErrorCode,
    ) {
        let expected = [
            ErrorCode::BAD_REQUEST_IS_SLAVE,
            ErrorCode::GROUP_MOD_EXISTS,
            ErrorCode::METER_MOD_EXISTS,
        ];
        let (app, what) = match command {
            _ if expected.contains(&code) => return,
            Message::FlowMod(flow) => (self.owner_of(flow.cookie), ofctl::flow(flow).to_string()),
            Message::GroupMod(group) => (self.last_numbered, ofctl::group(group).to_string()),
            Message::MeterMod(meter) => (self.last_numbered, ofctl::meter(meter).to_string()),
            Message::PortMod(port) => {
                (self.last_numbered, format!("a change of port {}", port.port_no))
            }
            _ => return,
        };
        let Some(app) = app else { return };
        let why = format!("the switch refused {what}: {code}");
        let has_room = cx.gate.is_open() && !self.is_agenda_full(app);
        match self.desks[app].agenda.as_mut().filter(|_| has_room) {
            Some(agenda) => agenda.begin(Request::Error(why), cx.out.unix_us() / 1_000),
            None => cx.out.report(SeatEvent::AppFailed(app, &why)),
        }
    }

    pub(super) fn handle_done(&mut self, out: &impl Io, Done { app, id, result }: Done) {
        let desk = self.names.iter().position(|name| *name == app).map(|app| &mut self.desks[app]);
        if let Some(agenda) = desk.and_then(|desk| desk.agenda.as_mut()) {
            agenda.answer(id, result, out.unix_us() / 1_000);
        }
    }

    /// Asks about the reports that came before the next packet-in; returns whether none of them is left.
    pub(super) fn ask_reports(&mut self, backlog: &Queue) -> bool {
        let stamps = backlog.stamps(self.scanned);
        let is_behind_packet = |after| match after {
            Place::Turn(turn) => {
                self.scanned < backlog.len() && self.turns + (self.scanned as u64) < turn
            }
            // A backlog from another node has other numbers.
            Place::Stamp(Stamp { number, position }) => stamps
                .clone()
                .take(MAX_SEARCHED)
                .flatten()
                .any(|it| it.number <= number || it.position == position),
        };
        for app in 0..self.desks.len() {
            let (priorities, desk) = (self.priorities(app), &mut self.desks[app]);
            while let Some(report) = desk.journal.next()
                && !matches!(self.chain.presence(app), Presence::Out | Presence::Idle)
                && !is_behind_packet(report.after)
            {
                if self.chain.len() >= WINDOW.min(2 * self.window.size()) {
                    return false;
                }
                let mut event = report.event.clone();
                if let Event::Removed(flow) = &mut event {
                    flow.priority = priorities.written(flow.priority);
                }
                self.chain.push_due(app, event, Source::Report);
                desk.journal.note_asked();
            }
        }
        true
    }

    /// Sends what the agendas have to send, asks about their events, and sets the timer for the next.
    pub(super) fn follow_agendas(&mut self, cx: &mut Cx<'_, impl Io>, unix_ms: u64) {
        let mut next_ms: Option<u64> = None;
        // The application that the others' commands wait for may have ended.
        self.send(cx, Right::Owner, Vec::new());
        for app in 0..self.desks.len() {
            if matches!(self.chain.presence(app), Presence::Away | Presence::Out) {
                self.restore_guard(cx, app);
            }
            let (desk, is_up) =
                (&mut self.desks[app], matches!(self.chain.presence(app), Presence::Up { .. }));
            let Some(agenda) = desk.agenda.as_mut().filter(|_| is_up) else { continue };
            for outgoing in agenda.outgoing(unix_ms) {
                match outgoing {
                    Outgoing::Work(input) => cx.out.ask_app(app, input),
                    Outgoing::Proposal(proposal) => cx.out.propose_for_app(proposal),
                    Outgoing::Errand(to, errand, age_ms) => {
                        match cx.out.read(|state| errand.route(to, age_ms, state)) {
                            Ok((node, errand)) => {
                                super::errands::tell(cx.out, node, to, AppNote::Errand(errand))
                            }
                            Err(Done { id, result, .. }) => agenda.answer(id, result, unix_ms),
                        }
                    }
                }
            }
            while self.chain.len() < 2 * self.window.size()
                && let Some((event, source)) = agenda.next_event(unix_ms, desk.shared)
            {
                self.chain.push_due(app, event, source);
            }
            next_ms = next_ms.into_iter().chain(agenda.next_due_ms(unix_ms)).min();
            self.save(app);
        }
        if let Some(next_ms) = next_ms.filter(|next| self.wakes_at_ms.is_none_or(|set| *next < set))
        {
            self.wakes_at_ms = Some(next_ms);
            cx.out.set_timer(
                Timer::Apps,
                Duration::from_millis(next_ms.saturating_sub(unix_ms).min(MAX_SLEEP_MS)),
            );
        }
    }

    /// Takes in that the event of an agenda's item takes effect.
    pub(super) fn finish(&mut self, app: usize, source: Source, unix_ms: u64) {
        let Desk { agenda: Some(agenda), journal, .. } = &mut self.desks[app] else { return };
        match source {
            Source::Report => agenda.set_mark(REPORTS, journal.finish()),
            source => agenda.finish(source, unix_ms),
        }
        self.save(app);
    }
}
