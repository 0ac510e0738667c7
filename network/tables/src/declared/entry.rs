//! One declared object, and the stage of its installation.
//!
//! ```text
//!            not there                 free                     barrier                there
//!   Unseen ────────────> Missing ──────────────> Due ──> Sent ───────────> Unproven ─────────> Settled
//!      │                    ^  what else is       ^                            │                  │
//!      │                    │  in its place?      │ something else             │ not there        │ FLOW_REMOVED,
//!      │                    └─── refused, taken ──┼─────────<──────────────────┘                  │ changed
//!      └── there, with another content ───────────┴───────────────────────<───────────────────────┘
//! ```
//!
//! The form that the switch reports after accepting an object twice is remembered as correct, and is not repaired again.

use super::normal::Form;
use super::removals::Trace;
use super::spec::{Key, Spec};
use super::{Expiry, State};
use crate::exchange::{LASTING, backoff};
use openflow::{ErrorCode, ErrorMessage, Message, Version};
use std::sync::Arc;
use std::time::Duration;

/// A declared object.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) name: Arc<str>,
    pub(super) spec: Spec,
    /// Its normal form, as declared.
    pub(super) form: Form,
    /// Sending order within its kind, the lowest first.
    pub(super) rank: u32,
    /// Whether it replaces a foreign object in its place.
    pub(super) claims: bool,
    /// The contents of earlier declarations with its number, which it replaces too.
    pub(super) former: Vec<Form>,
    /// The last list of declared objects that contained it.
    pub(super) listed: u64,
    expiry: Option<Expiry>,
    /// When to report next that the switch has removed it for being idle.
    report_at: Option<Duration>,
    stage: Stage,
    failure: Option<Failure>,
    /// Time of the next attempt.
    not_before: Duration,
    put_at: Duration,
    /// Failures in a row.
    failures: u32,
    /// How the switch describes it, if that is not as declared.
    reported: Option<Form>,
    /// What the switch had instead when it was sent last.
    before: Option<Form>,
    /// Whether it was resent because the switch reported another form.
    resent: bool,
    /// Whether the switch may have it with another match or priority.
    may_be_elsewhere: bool,
    /// The last query sent before this changed; its reply is stale for this object.
    changed_in: u32,
    /// A query's number, and what its reply showed.
    observed: Option<(u32, Observed)>,
}

/// The stage of an object's installation.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Stage {
    /// The switch may have it.
    Unseen,
    /// The switch does not have it; something else may be in its place.
    Missing,
    /// It is to be sent.
    Due,
    /// The switch has not answered the barrier behind it.
    Sent,
    /// The switch accepted it, and has not reported it yet.
    Unverified,
    /// The switch has it.
    Settled,
}

/// Why an object is not there.
#[derive(Clone, Debug)]
enum Failure {
    Refused(Box<ErrorMessage>),
    Vanished,
    Taken,
}

/// An object as the switch reported it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Observed {
    pub(super) form: Form,
    /// Its age, in seconds and nanoseconds.
    pub(super) age: (u32, u32),
}

/// What is known of the place of an object that the switch does not have.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Vacancy {
    Unknown,
    Free,
    /// A foreign flow is there.
    Taken,
}

/// The longest pause after failures is two to this power, in seconds.
const MAX_DOUBLINGS: u32 = 6;
/// How often a flow that keeps disappearing is reinstalled without backoff.
const LOSSES_AT_ONCE: u32 = 4;
/// How long an object must stay installed before its failures are forgotten.
const STABLE_AFTER: Duration = Duration::from_secs(60);

impl Entry {
    /// Returns an object whose presence at the switch is unknown.
    pub(super) fn new(name: &Arc<str>, spec: Spec, form: Form, claims: bool) -> Self {
        Self {
            name: Arc::clone(name),
            rank: spec.rank(),
            spec,
            form,
            claims,
            former: Vec::new(),
            listed: 0,
            expiry: None,
            report_at: None,
            stage: Stage::Unseen,
            failure: None,
            not_before: Duration::ZERO,
            put_at: Duration::ZERO,
            failures: 0,
            reported: None,
            before: None,
            resent: false,
            may_be_elsewhere: false,
            changed_in: 0,
            observed: None,
        }
    }

    /// Records that the switch does not have this new object. `query` is the last one sent.
    pub(super) fn begin_absent(&mut self, vacancy: Vacancy, query: u32) {
        self.changed_in = query;
        self.enter(vacancy, Duration::ZERO);
    }

    /// Records a changed declaration.
    pub(super) fn declare(&mut self, spec: Spec, form: Form, query: u32) {
        let shown = self.shown();
        (self.rank, self.former) = (spec.rank(), vec![shown]);
        (self.spec, self.form) = (spec, form);
        (self.reported, self.failure, self.resent) = (None, None, false);
        (self.not_before, self.failures, self.changed_in) = (Duration::ZERO, 0, query);
        self.may_be_elsewhere |= shown.place != form.place;
        match self.stage {
            Stage::Unseen | Stage::Missing => return,
            Stage::Due => {}
            Stage::Sent | Stage::Unverified | Stage::Settled => self.before = Some(shown),
        }
        // The object in its place is its own previous form.
        let stays = shown.place == form.place;
        self.stage = if stays { Stage::Due } else { Stage::Missing };
    }

    /// Records when a flow ends. A new declaration starts its timeouts again.
    pub(super) fn set_expiry(&mut self, expiry: Option<Expiry>) {
        if self.expiry.map(|it| it.revision) != expiry.map(|it| it.revision) {
            (self.expiry, self.report_at) = (expiry, None);
        }
    }

    /// Records that the switch removed it for being idle; returns whether that ends its declaration.
    pub(super) fn expire(&mut self, now: Duration) -> bool {
        let expires = self.expiry.is_some_and(|expiry| expiry.may_be_idle(now));
        if expires {
            self.report_at.get_or_insert(now);
        }
        expires
    }

    /// Returns the revision that declared it, if it has expired and a report is due; the next one is due at `again`.
    pub(super) fn report_expired(&mut self, now: Duration, again: Duration) -> Option<u64> {
        *self.report_at.as_mut().filter(|at| **at <= now)? = again;
        self.expiry.map(|expiry| expiry.revision)
    }

    /// Returns when to report that it has expired, if it has.
    pub(super) fn report_at(&self) -> Option<Duration> {
        self.report_at
    }

    /// Forgets what was known of the switch, except that the flow has expired there.
    pub(super) fn forget(&mut self) {
        (self.stage, self.failure, self.reported) = (Stage::Unseen, None, None);
        (self.not_before, self.failures) = (Duration::ZERO, 0);
        (self.before, self.resent, self.observed) = (None, false, None);
    }

    /// Returns the stage, or `None` during backoff and once it has expired.
    pub(super) fn stage(&self, now: Duration) -> Option<Stage> {
        let is_over = self.report_at.is_some() || self.expiry.is_some_and(|it| it.is_over(now));
        (self.not_before <= now && !is_over).then_some(self.stage)
    }

    /// Returns when work is next due, if ever.
    pub(super) fn wakes_at(&self) -> Option<Duration> {
        (!self.is_settled()).then_some(self.not_before)
    }

    /// Returns whether it has to be installed, verified, or reported as expired.
    pub(super) fn is_open(&self) -> bool {
        !self.is_settled() || self.report_at.is_some()
    }

    pub(super) fn is_settled(&self) -> bool {
        self.stage == Stage::Settled
    }

    pub(super) fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    /// Returns how the switch describes it, as far as is known.
    pub(super) fn shown(&self) -> Form {
        self.reported.unwrap_or(self.form)
    }

    pub(super) fn trace(&self) -> Trace {
        Trace { name: Arc::clone(&self.name), rank: self.rank, forms: vec![self.shown()] }
    }

    /// Returns the message that installs it now.
    pub(super) fn message(&self, key: Key, version: Version, now: Duration) -> Message {
        let mut message = self.spec.message(key, self.changes(), version);
        if let (Message::FlowMod(flow), Some(expiry)) = (&mut message, self.expiry) {
            flow.hard_timeout = flow.hard_timeout.min(expiry.hard_timeout(now));
        }
        message
    }

    /// Returns whether to modify rather than add. A modify keeps a flow's timeouts and importance, so the second attempt adds.
    fn changes(&self) -> bool {
        let is_alike =
            |it: Form| it.place == self.form.place && it.timeouts() == self.form.timeouts();
        self.before.is_some_and(is_alike)
            && !(self.is_flow() && (self.resent || self.has_failed() || self.expiry.is_some()))
    }

    /// Returns its state; `no_stats` means that the switch does not report such objects.
    pub(super) fn state(&self, no_stats: bool) -> State {
        match &self.failure {
            _ if self.report_at.is_some() => State::Expired,
            Some(Failure::Refused(error)) => State::Refused(ErrorMessage::clone(error)),
            Some(Failure::Vanished) => State::Vanished,
            Some(Failure::Taken) => State::Taken,
            None if self.stage != Stage::Settled => State::Pending,
            None if no_stats => State::Unknown,
            None if self.reported.is_some() => State::Rewritten,
            None => State::Installed,
        }
    }

    pub(super) fn send(&mut self, query: u32, now: Duration) {
        (self.stage, self.put_at, self.changed_in) = (Stage::Sent, now, query);
    }

    /// Records the barrier reply; returns whether the switch accepted the object.
    pub(super) fn acknowledge(&mut self, query: u32) -> bool {
        let is_taken = self.stage == Stage::Sent;
        if is_taken {
            (self.stage, self.changed_in) = (Stage::Unverified, query);
        }
        is_taken
    }

    /// Advances without confirmation, for a switch that does not reply to queries.
    pub(super) fn assume(&mut self, now: Duration) {
        match self.stage(now) {
            Some(Stage::Unseen | Stage::Missing) => self.stage = Stage::Due,
            Some(Stage::Unverified) => self.settle(now),
            _ => {}
        }
    }

    /// Records that the switch refuses it.
    pub(super) fn refuse(&mut self, error: &ErrorMessage, query: u32, now: Duration) {
        match error.code {
            ErrorCode::GROUP_MOD_EXISTS | ErrorCode::METER_MOD_EXISTS if self.claims => {
                self.before = Some(self.form);
            }
            ErrorCode::GROUP_MOD_UNKNOWN_GROUP | ErrorCode::METER_MOD_UNKNOWN_METER => {
                self.before = None;
            }
            _ => {}
        }
        self.changed_in = query;
        // The switch refuses every write of a slave, so the object is not at fault.
        if error.code == ErrorCode::BAD_REQUEST_IS_SLAVE {
            (self.stage, self.not_before) = (Stage::Unseen, now + pause(1));
        } else {
            self.fail(Failure::Refused(Box::new(error.clone())), now);
        }
    }

    /// Ends the backoff of a refused flow: what it lacked may be there now.
    pub(super) fn retry_now(&mut self) {
        if self.is_flow() && matches!(self.failure, Some(Failure::Refused(_))) {
            self.not_before = Duration::ZERO;
        }
    }

    /// Records that the switch removed it, which frees its place; `expired` means by its own timeout.
    pub(super) fn lose(&mut self, expired: bool, query: u32, now: Duration) {
        if !matches!(self.stage, Stage::Settled | Stage::Unverified) {
            return;
        }
        (self.stage, self.before, self.changed_in) = (Stage::Due, None, query);
        if expired {
            return;
        }
        self.failures = if now < self.put_at + LASTING { self.failures + 1 } else { 1 };
        let pauses = self.failures.saturating_sub(LOSSES_AT_ONCE);
        if pauses > 0 {
            // A foreign flow may take its place meanwhile.
            (self.stage, self.not_before) = (Stage::Missing, now + pause(pauses));
        }
    }

    /// Schedules a query for it.
    pub(super) fn recheck(&mut self) {
        if self.stage == Stage::Settled {
            self.stage = Stage::Unseen;
        }
    }

    /// Records a reported object with this key; if there are several, keeps the most similar.
    pub(super) fn see(&mut self, query: u32, mut observed: Observed) {
        // It was installed with the rest of its hard timeout.
        if self.expiry.is_some()
            && (1..self.form.hard_timeout).contains(&observed.form.hard_timeout)
        {
            observed.form.hard_timeout = self.form.hard_timeout;
        }
        let similarity = |observed: &Observed| {
            let is_it = observed.form == self.form || Some(observed.form) == self.reported;
            let is_near = observed.form.place == self.form.place;
            let is_new = Some(observed.form) != self.before;
            (is_it, is_near, is_new, std::cmp::Reverse(observed.age))
        };
        let last = self.observed.filter(|(seen_in, _)| *seen_in == query);
        if last.is_none_or(|(_, last)| similarity(&last) < similarity(&observed)) {
            self.observed = Some((query, observed));
        }
    }

    /// Returns whether a query for its match is enough to verify it.
    pub(super) fn awaits_proof_in_place(&self) -> bool {
        self.stage == Stage::Unverified && !self.may_be_elsewhere
    }

    /// Records that a query for its match has ended; returns whether that has failed to verify it. The switch may have changed the match.
    pub(super) fn lacks_proof_in_place(&mut self, query: u32) -> bool {
        let is_seen = self.observed.is_some_and(|(seen_in, _)| seen_in == query);
        let lacks = self.awaits_proof_in_place() && self.changed_in < query && !is_seen;
        self.may_be_elsewhere |= lacks;
        lacks
    }

    /// Evaluates a complete reply; returns whether anything changed.
    pub(super) fn conclude(&mut self, query: u32, vacancy: Vacancy, now: Duration) -> bool {
        let seen = self.observed.take_if(|(seen_in, _)| *seen_in == query);
        if self.changed_in >= query {
            return false;
        }
        match seen {
            Some((_, observed)) => self.find(observed.form, vacancy, now),
            None => self.miss(vacancy, now),
        }
    }

    /// The switch has an object with this key.
    fn find(&mut self, form: Form, vacancy: Vacancy, now: Duration) -> bool {
        if form == self.form || Some(form) == self.reported {
            let was_settled = self.is_settled();
            self.reported = self.reported.filter(|_| form != self.form);
            self.settle(now);
            return !was_settled;
        }
        match self.stage {
            Stage::Due | Stage::Sent => return false,
            Stage::Unverified if self.resent => {
                self.reported = Some(form);
                self.settle(now);
            }
            // The switch may have ignored the change, or another program may have changed the object since.
            Stage::Unverified => {
                (self.stage, self.resent) = (Stage::Due, true);
                self.before.get_or_insert(form);
            }
            Stage::Unseen | Stage::Missing | Stage::Settled => {
                self.before = Some(form);
                if self.not_before > now {
                    return false;
                } else if self.may_be_foreign() && !self.former.contains(&form) {
                    self.fail(Failure::Taken, now);
                } else if form.place == self.form.place {
                    self.stage = Stage::Due;
                } else {
                    self.enter(vacancy, now);
                }
            }
        }
        true
    }

    /// The switch has no object with this key.
    fn miss(&mut self, vacancy: Vacancy, now: Duration) -> bool {
        match self.stage {
            Stage::Due | Stage::Sent => return false,
            Stage::Unverified => {
                self.before = None;
                self.fail(Failure::Vanished, now);
                return true;
            }
            // A query about the place of a flow does not show where else it is.
            Stage::Missing if self.is_flow() => {}
            Stage::Unseen | Stage::Missing | Stage::Settled => self.before = None,
        }
        self.enter(vacancy, now);
        true
    }

    /// Becomes due if its place is free and the backoff is over.
    fn enter(&mut self, vacancy: Vacancy, now: Duration) {
        self.stage = Stage::Missing;
        match vacancy {
            _ if self.not_before > now => {}
            Vacancy::Unknown => {}
            Vacancy::Taken if !self.claims => self.fail(Failure::Taken, now),
            Vacancy::Free | Vacancy::Taken => self.stage = Stage::Due,
        }
    }

    /// Returns whether an object with this key may be foreign. Flows are identified by their cookies.
    fn may_be_foreign(&self) -> bool {
        !self.claims && !self.is_flow()
    }

    fn is_flow(&self) -> bool {
        matches!(self.spec, Spec::Flow(_))
    }

    fn settle(&mut self, now: Duration) {
        (self.stage, self.failure) = (Stage::Settled, None);
        (self.before, self.resent, self.not_before) = (None, false, now);
        // From now on the object with this number is ours.
        self.claims |= !self.is_flow();
        if now >= self.put_at + STABLE_AFTER {
            self.failures = 0;
        }
    }

    fn fail(&mut self, failure: Failure, now: Duration) {
        self.failures += 1;
        (self.stage, self.failure) = (Stage::Missing, Some(failure));
        self.not_before = now + pause(self.failures);
    }
}

fn pause(failures: u32) -> Duration {
    backoff(failures.saturating_sub(1), MAX_DOUBLINGS)
}
