//! What an application waits for at one switch: timers, answers, background work, and commands that must wait for other switches.
//!
//! The agenda is kept like the application's state, and changes together with it. So each item causes one event, at whichever node
//! serves the switch then. What is on its way is not kept: the next node sends it again.

use super::errand::{Errand, Proposal, Task};
use super::table::Table;
use baton_app::limits::MAX_STATE;
use baton_app::protocol::{Command, Event, Input, Reply};
use baton_app::{Change, Question, State};
use openflow::Dpid;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The agenda of one application at one switch.
#[derive(Clone, Debug)]
pub struct Agenda {
    app: String,
    dpid: Dpid,
    timers: Table<'t', String, Alarm>,
    requests: Table<'r', u64, Request>,
    /// They are taken one at a time. Each has the id of its event's first step.
    steps: Table<'s', u64, (u64, Step)>,
    marks: Marks,
    /// The timers by their time.
    due: BTreeSet<(u64, String)>,
    /// The requests that have not been sent by this node.
    unsent: BTreeSet<u64>,
    /// When each open errand was sent first, and is sent next.
    errands: BTreeMap<u64, (u64, u64)>,
    /// The background work that this node's application has.
    working: BTreeSet<u64>,
    answers: BTreeMap<u64, Result<String, String>>,
    /// The items whose events are on their way.
    asked: BTreeSet<Source>,
}

type Marks = Table<'m', String, (u64, u64)>;

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct Alarm {
    due_ms: u64,
    interval_ms: Option<u64>,
}

/// Something whose end is an event.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) enum Request {
    Question {
        name: String,
        at: Dpid,
        question: Question,
    },
    Work {
        name: String,
        json: String,
    },
    /// It has failed already.
    Error(String),
}

/// A part of an event's commands that waits for the parts before it.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) enum Step {
    Commands(Dpid, Vec<u8>),
    Begin(Request),
    /// Commands for the log, encoded.
    Log(Vec<u8>),
}

/// What an event adds to the agenda.
#[derive(Debug, Default)]
pub struct Additions {
    /// Each name, the time until it is due, and whether it repeats.
    pub(super) timers: Vec<(String, Option<u64>, bool)>,
    pub(super) requests: Vec<Request>,
    pub(super) steps: Vec<Step>,
}

/// The item that has caused an event.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Source {
    /// A timer, by its time and name.
    Timer(u64, String),
    /// A request.
    Answer(u64),
    /// What all switches share has this digest now.
    Shared(u64),
    /// The oldest report of the switch.
    Report,
}

/// What must be sent.
#[derive(Debug)]
pub enum Outgoing {
    /// To the owner of this switch, so many milliseconds after the first time.
    Errand(Dpid, Errand, u64),
    /// To the application.
    Work(Input),
    /// To the log.
    Proposal(Proposal),
}

/// Is set in the numbers of [`Event::Work`].
const WORK: u64 = 1 << 63;
/// Questions, and background work, that are on their way at once.
const MAX_OPEN: usize = 64;
/// An errand is sent again after half of its age, and at least after this time.
const RETRY_MS: u64 = 50;
const TIMEOUT_MS: u64 = 10_000;
/// A repeating timer that is later than this leaves out what it has missed.
const MAX_LATE_MS: u64 = 2_000;
const LAST_ID: &str = "id";
const SHARED: &str = "shared";

impl Additions {
    /// Checks that an agenda, which is kept as `state`, may grow.
    pub fn check_room(&self, state: &State) -> Result<(), String> {
        if self.is_empty() || state.bytes() < MAX_STATE {
            return Ok(());
        }
        Err(format!(
            "its timers, questions and waiting commands have {MAX_STATE} bytes, which is their limit"
        ))
    }

    /// Returns whether it adds nothing.
    pub fn is_empty(&self) -> bool {
        self.timers.is_empty() && self.requests.is_empty() && self.steps.is_empty()
    }
}

impl Agenda {
    /// Returns the agenda that `state` holds.
    pub fn load(app: &str, dpid: Dpid, state: &State) -> Self {
        let (timers, requests) = (Table::<'t', String, Alarm>::load(state), Table::load(state));
        Self {
            app: app.to_owned(),
            dpid,
            due: timers.iter().map(|(name, alarm)| (alarm.due_ms, name.clone())).collect(),
            unsent: requests.keys().copied().collect(),
            timers,
            requests,
            steps: Table::load(state),
            marks: Table::load(state),
            errands: BTreeMap::new(),
            working: BTreeSet::new(),
            answers: BTreeMap::new(),
            asked: BTreeSet::new(),
        }
    }

    /// Returns the changes of that state since the last call.
    pub fn take_changes(&mut self) -> Vec<Change> {
        let mut changes = Vec::new();
        self.timers.drain_changes(&mut changes);
        self.requests.drain_changes(&mut changes);
        self.steps.drain_changes(&mut changes);
        self.marks.drain_changes(&mut changes);
        changes
    }

    /// Returns a pair of numbers that is kept with the agenda in `state`.
    pub(crate) fn mark_in(state: &State, name: &str) -> Option<(u64, u64)> {
        Marks::read(state, name)
    }

    pub(crate) fn mark(&self, name: &str) -> Option<(u64, u64)> {
        self.marks.get(name).copied()
    }

    pub(crate) fn set_mark(&mut self, name: &str, mark: (u64, u64)) {
        self.marks.insert(name.to_owned(), mark);
    }

    /// Takes in what an event at this time has asked for.
    pub fn add(&mut self, Additions { timers, requests, steps }: Additions, unix_ms: u64) {
        for (name, after_ms, repeats) in timers {
            let interval_ms = after_ms.filter(|_| repeats);
            if !repeats || self.timers.get(&name).is_none_or(|it| it.interval_ms != interval_ms) {
                self.set_timer(
                    name,
                    after_ms
                        .map(|ms| Alarm { due_ms: unix_ms.saturating_add(ms.max(1)), interval_ms }),
                );
            }
        }
        requests.into_iter().for_each(|request| self.begin(request, unix_ms));
        let mut first = None;
        for step in steps {
            let id = self.next_id(unix_ms);
            self.steps.insert(id, (*first.get_or_insert(id), step));
        }
    }

    pub(crate) fn begin(&mut self, request: Request, unix_ms: u64) {
        let id = self.next_id(unix_ms);
        self.requests.insert(id, request);
        self.unsent.insert(id);
    }

    /// Ids follow the clock, so they also grow after a loss of the state.
    fn next_id(&mut self, unix_ms: u64) -> u64 {
        let id = (self.mark(LAST_ID).unwrap_or_default().0 + 1).max(unix_ms * 1_000);
        self.set_mark(LAST_ID, (id, 0));
        id
    }

    fn set_timer(&mut self, name: String, alarm: Option<Alarm>) {
        if let Some(old) = self.timers.remove(&name) {
            self.due.remove(&(old.due_ms, name.clone()));
        }
        if let Some(alarm) = alarm {
            self.due.insert((alarm.due_ms, name.clone()));
            self.timers.insert(name, alarm);
        }
    }

    /// Returns what must be sent now.
    pub fn outgoing(&mut self, unix_ms: u64) -> Vec<Outgoing> {
        let mut outgoing = Vec::new();
        while let Some((&id, (_, step))) = self.steps.first_key_value() {
            let Step::Begin(request) = step else {
                self.errands.entry(id).or_insert((unix_ms, unix_ms));
                break;
            };
            self.begin(request.clone(), unix_ms);
            self.steps.remove(&id);
        }
        while self.errands.len() + self.working.len() < MAX_OPEN
            && let Some(id) = self.unsent.pop_first()
        {
            match self.requests[&id].clone() {
                Request::Question { .. } => drop(self.errands.insert(id, (unix_ms, unix_ms))),
                Request::Error(why) => drop(self.answers.insert(id, Err(why))),
                Request::Work { name, json } => {
                    self.working.insert(id);
                    let event = Event::Work { name, json };
                    outgoing.push(Outgoing::Work(Input::Event {
                        dpid: self.dpid,
                        number: WORK | id,
                        unix_ms,
                        event,
                    }));
                }
            }
        }
        let due = self.errands.iter().filter(|(_, (_, next))| *next <= unix_ms);
        for (id, first) in Vec::from_iter(due.map(|(id, (first, _))| (*id, *first))) {
            let age = unix_ms.saturating_sub(first);
            if age >= TIMEOUT_MS {
                self.answer(id, Err(format!("no answer within {} s", TIMEOUT_MS / 1_000)), unix_ms);
            } else if let Some((_, Step::Log(ops))) = self.steps.get(&id) {
                // A second proposal could follow that of the next step.
                self.errands.insert(id, (first, first + TIMEOUT_MS));
                outgoing.push(Outgoing::Proposal(Proposal {
                    app: self.app.clone(),
                    from: self.dpid,
                    id,
                    ops: ops.clone(),
                }));
            } else if let Some((to, task)) = self.task(id) {
                self.errands.insert(id, (first, unix_ms + RETRY_MS.max(age / 2)));
                outgoing.push(Outgoing::Errand(
                    to,
                    Errand { app: self.app.clone(), from: self.dpid, id, task },
                    age,
                ));
            }
        }
        outgoing
    }

    fn task(&self, id: u64) -> Option<(Dpid, Task)> {
        match (self.steps.get(&id), self.requests.get(&id)) {
            (Some((_, Step::Commands(to, bytes))), _) => Some((*to, Task::Commands(bytes.clone()))),
            (_, Some(Request::Question { at, question, .. })) => {
                Some((*at, Task::Question(question.clone())))
            }
            _ => None,
        }
    }

    /// Takes in the answer to an errand. Commands that fail end those of their event.
    pub fn answer(&mut self, id: u64, result: Result<String, String>, unix_ms: u64) {
        if let Some((_, Step::Log(_))) = self.steps.get(&id) {
            self.errands.remove(&id);
            self.steps.remove(&id);
            if let Err(why) = result {
                self.begin(
                    Request::Error(format!("a declaration or a move has failed: {why}")),
                    unix_ms,
                );
            }
            return;
        }
        let Some((to, _)) = self.errands.remove(&id).and_then(|_| self.task(id)) else { return };
        match (self.steps.remove(&id), result.map_err(|why| format!("switch {to}: {why}"))) {
            (None, result) => drop(self.answers.insert(id, result)),
            (Some(_), Ok(_)) => {}
            (Some((event, _)), Err(why)) => {
                while let Some((&next, _)) =
                    self.steps.first_key_value().filter(|(_, it)| it.0 == event)
                {
                    self.steps.remove(&next);
                }
                self.begin(
                    Request::Error(format!("{why}; the later commands of the event are left out")),
                    unix_ms,
                );
            }
        }
    }

    /// Takes the results of background work out of `replies`.
    pub fn take_results(&mut self, replies: &mut Vec<Reply>) {
        for Reply { number, mut commands, error, .. } in
            replies.extract_if(.., |it| it.number & WORK != 0)
        {
            let result = match commands.pop() {
                Some(Command::Respond { json, .. }) => Ok(json),
                _ => Err(error.unwrap_or_else(|| "it has no result".to_owned())),
            };
            self.answers.extend(self.working.take(&(number & !WORK)).map(|id| (id, result)));
        }
    }

    /// Takes in that the application has lost its background work.
    pub(crate) fn repeat_work(&mut self) {
        self.unsent.append(&mut self.working);
    }

    /// Returns the next event that is due and not on its way. What all switches share has the digest `shared`.
    pub fn next_event(&mut self, unix_ms: u64, shared: u64) -> Option<(Event, Source)> {
        let has_changed = self.mark(SHARED).unwrap_or_default().0 != shared
            && self.asked.range(Source::Shared(0)..).next().is_none();
        let timers = self.due.iter().take_while(|(due, _)| *due <= unix_ms);
        let source = has_changed
            .then_some(Source::Shared(shared))
            .into_iter()
            .chain(self.answers.keys().copied().map(Source::Answer))
            .chain(timers.map(|(due, name)| Source::Timer(*due, name.clone())))
            .find(|source| !self.asked.contains(source))?;
        let event = match &source {
            Source::Timer(_, name) => Event::Timer(name.clone()),
            Source::Answer(id) => match (&self.requests[id], self.answers[id].clone()) {
                (Request::Error(why), _) => Event::Error(why.clone()),
                (Request::Question { name, .. } | Request::Work { name, .. }, result) => {
                    match result {
                        Ok(json) => Event::Result { name: name.clone(), json },
                        Err(why) => Event::Error(format!("{name} has failed: {why}")),
                    }
                }
            },
            Source::Shared(_) | Source::Report => Event::Changed,
        };
        self.asked.insert(source.clone());
        Some((event, source))
    }

    /// Returns whether an event that is on its way must not take effect, because an earlier one has changed its timer.
    pub(crate) fn is_void(&self, source: &Source) -> bool {
        matches!(source, Source::Timer(due, name) if self.timers.get(name).is_none_or(|it| it.due_ms != *due))
    }

    /// Takes in that the event of an item is over, whether its handler has failed or not.
    pub fn finish(&mut self, source: Source, unix_ms: u64) {
        self.asked.remove(&source);
        match source {
            Source::Timer(due, name) => {
                let from = if unix_ms > due + MAX_LATE_MS { unix_ms } else { due };
                let interval_ms = self.timers.get(&name).and_then(|alarm| alarm.interval_ms);
                self.set_timer(
                    name,
                    interval_ms.map(|ms| Alarm { due_ms: from.saturating_add(ms), interval_ms }),
                );
            }
            Source::Answer(id) => drop((self.requests.remove(&id), self.answers.remove(&id))),
            Source::Shared(digest) => self.set_mark(SHARED, (digest, 0)),
            Source::Report => {}
        }
    }

    /// Takes in that the events on their way have been dropped.
    pub(crate) fn ask_again(&mut self) {
        self.asked.clear();
    }

    /// Returns when something is due next, after all that was due at `unix_ms` has been taken.
    pub fn next_due_ms(&self, unix_ms: u64) -> Option<u64> {
        let timer = self.due.range((unix_ms + 1, String::new())..).next().map(|(due, _)| *due);
        let has_step =
            self.steps.first_key_value().is_some_and(|(id, _)| !self.errands.contains_key(id));
        let has_request =
            !self.unsent.is_empty() && self.errands.len() + self.working.len() < MAX_OPEN;
        let at_once = (has_step || has_request).then_some(unix_ms);
        self.errands.values().map(|(_, next)| *next).chain(timer).chain(at_once).min()
    }
}
