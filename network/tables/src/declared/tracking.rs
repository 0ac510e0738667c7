//! Tracks the declared objects of one switch, in this order:
//!
//! ```text
//!   1  send what is due: meters, then groups, then flows; up to BATCH at once
//!   2  ask for what has to be known: one query at a time
//!   3  delete the flows that are no longer declared, once all that is declared is there
//!   4  delete groups and meters, once nothing uses them
//! ```

use super::objects::{Objects, Tally};
use super::query::{Query, Scope};
use super::spec::Key;
use super::{Declarations, Kind, State, Status, normal};
use crate::exchange::{Requests, Tracker};
use crate::leftovers::Leftovers;
use openflow::{
    ErrorMessage, FlowRemoved, FlowRemovedReason, Message, MultipartReplyBody, Version,
};
use std::time::Duration;

/// The declared objects of one switch, and when they are compared with it.
#[derive(Clone, Debug)]
pub(crate) struct Tracking {
    declarations: Declarations,
    pub(crate) objects: Objects,
    leftovers: Leftovers,
    /// Whether the flows are compared although nothing was ever declared.
    seeks_leftovers: bool,
    /// Number of queries sent.
    queries: u32,
    /// When all meters, groups and flows are compared next.
    compare_at: [Duration; 3],
    /// For each kind, whether the switch fails to report its objects.
    no_stats: [bool; 3],
    /// No work is due before this time, unless an event arrives.
    idle_until: Duration,
    /// When groups or meters are compared next. That may be late, so it needs no tick of its own.
    poll_at: Duration,
    /// When expired flows are reported next, if there may be any.
    report_at: Option<Duration>,
    reported_at: Duration,
    changes: u64,
    /// Whether all that can be done for the declarations is done, and the switch has confirmed it.
    is_settled: bool,
}

/// What a message does.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Item {
    /// Installs a declared object.
    Put(Key),
    DeleteFlow,
    /// Deletes a group or a meter.
    Delete(Key),
}

/// How many messages go out before the switch has answered a barrier.
const BATCH: usize = 100;
/// Up to this many flows are queried one by one, and one more for each thousand that a list of all would have.
const FEW: usize = 8;
/// Time between comparisons: at least this, and more for each object.
const COMPARE_EVERY: Duration = Duration::from_secs(10);
const COMPARE_EVERY_PER_OBJECT: Duration = Duration::from_millis(10);
/// The least time for groups and meters: a switch does not report their deletion. It is below the second that a seat rests.
const COMPARE_NUMBERED_EVERY: Duration = Duration::from_millis(900);
/// Least time between two reports of expired flows, so that those which expire together share one.
const REPORT_EVERY: Duration = Duration::from_millis(200);
/// Time after which an expired flow that is still declared is reported again.
const REPORT_AGAIN: Duration = Duration::from_secs(3);
/// The pause after a comparison is at least this multiple of its duration.
const SHARE: u32 = 50;
/// Time between comparisons if the switch does not reply, or nothing is declared.
const RARELY: Duration = Duration::from_secs(600);

impl Tracking {
    pub(crate) fn new(version: Version) -> Self {
        Self {
            declarations: Declarations::default(),
            objects: Objects::new(version),
            leftovers: Leftovers::default(),
            seeks_leftovers: false,
            queries: 0,
            compare_at: [Duration::ZERO; 3],
            no_stats: [false; 3],
            idle_until: Duration::ZERO,
            poll_at: Duration::MAX,
            report_at: None,
            reported_at: Duration::ZERO,
            changes: 0,
            is_settled: false,
        }
    }

    /// Adopts `new` if its revision has changed; returns whether it has.
    pub(crate) fn declare(&mut self, new: Declarations, now: Duration) -> bool {
        let revision = |it: &Declarations| (it.revision, it.ports_revision);
        if revision(&self.declarations) == revision(&new) {
            return false;
        }
        let was_empty = self.objects.entries.is_empty();
        let leaves_some = self.objects.declare(&self.declarations, &new, self.queries);
        let flows = Kind::Flow as usize;
        if !self.no_stats[flows] && (leaves_some || was_empty) {
            let soon = if leaves_some { now } else { now + COMPARE_EVERY };
            self.compare_at[flows] = self.compare_at[flows].min(soon);
        }
        self.declarations = new;
        self.treat(self.leftovers);
        self.note_change();
        true
    }

    /// Adopts what becomes of leftovers, and looks for them if that has changed.
    pub(crate) fn treat(&mut self, leftovers: Leftovers) {
        let lifts_rules = self.has_foreign_rules() && !leftovers.keeps_rules;
        self.objects.keeps_strays &=
            self.declarations.revision == 0 && !leftovers.removes_flows && !lifts_rules;
        if std::mem::replace(&mut self.leftovers, leftovers) != leftovers {
            self.objects.keeps_rules = leftovers.keeps_rules;
            self.objects.rules_seen_in.take_if(|_| !leftovers.keeps_rules);
            (self.seeks_leftovers, self.compare_at[Kind::Flow as usize]) = (true, Duration::ZERO);
            self.note_change();
        }
    }

    pub(crate) fn keeps_rules(&self) -> bool {
        self.leftovers.keeps_rules
    }

    pub(crate) fn has_foreign_rules(&self) -> bool {
        self.objects.rules_seen_in.is_some()
    }

    /// Forgets what was known of the switch.
    pub(crate) fn forget(&mut self, now: Duration) {
        self.objects.forget();
        (self.compare_at, self.no_stats) = ([now; 3], [false; 3]);
        self.note_change();
    }

    #[inline]
    pub(crate) fn is_idle_at(&self, then: Duration) -> bool {
        self.idle_until > then
            || self.declarations.revision == 0 && self.objects.is_empty() && !self.seeks_leftovers
    }

    /// Returns whether an object whose name begins so is being installed.
    pub(crate) fn has_pending(&self, prefix: &str) -> bool {
        let mut named =
            self.objects.entries.open().filter(|(_, entry)| entry.name.starts_with(prefix));
        named.any(|(_, entry)| entry.state(false) == State::Pending)
    }

    /// Handles `OFPT_FLOW_REMOVED`; returns whether it concerns a declared object.
    pub(crate) fn flow_removed(&mut self, removed: &FlowRemoved, now: Duration) -> bool {
        let (reason, changes) = (removed.reason, self.changes);
        // The flow was removed with its group or meter.
        if [FlowRemovedReason::GROUP_DELETE, FlowRemovedReason::METER_DELETE].contains(&reason) {
            self.objects.recheck_numbered();
            self.note_change();
        }
        self.lose(removed, now);
        self.changes != changes
    }

    /// Returns the names and revisions of idle flows whose declarations are to be withdrawn. One that stays declared comes again.
    pub(crate) fn take_expired(&mut self, now: Duration) -> Vec<(String, u64)> {
        if self.report_at.is_none_or(|at| now < at) {
            return Vec::new();
        }
        let mut expired = Vec::new();
        self.objects.entries.change_open(|_, entry| {
            let revision = entry.report_expired(now, now + REPORT_AGAIN);
            expired.extend(revision.map(|revision| (entry.name.to_string(), revision)));
        });
        self.report_at =
            self.objects.entries.open().filter_map(|(_, entry)| entry.report_at()).min();
        self.reported_at = now;
        expired
    }

    pub(crate) fn states(&self) -> Vec<Status> {
        self.sorted(self.objects.states(self.objects.entries.range(..), self.no_stats))
    }

    pub(crate) fn flow_states(&self, name: &str) -> Vec<Status> {
        let key = self.declarations.flows.cookie_of(name).map(Key::Flow);
        let entries = key.into_iter().flat_map(|key| self.objects.entries.range(key..=key));
        self.sorted(self.objects.states(entries, self.no_stats))
    }

    pub(crate) fn open_states(&self) -> Vec<Status> {
        self.sorted(self.objects.states(self.objects.entries.open(), self.no_stats))
    }

    pub(crate) fn is_settled(&self) -> bool {
        self.is_settled
    }

    fn sorted(&self, states: impl Iterator<Item = Status>) -> Vec<Status> {
        let mut states: Vec<_> = states.collect();
        states.extend(self.declarations.unresolved.iter().cloned());
        states.sort_by(|one, other| (one.kind, &one.name).cmp(&(other.kind, &other.name)));
        states
    }

    pub(crate) fn changes(&self) -> u64 {
        self.changes
    }

    pub(crate) fn note_change(&mut self) {
        self.changes += 1;
        (self.idle_until, self.is_settled) = (Duration::ZERO, false);
    }

    fn lose(&mut self, removed: &FlowRemoved, now: Duration) {
        let (reason, key, entries) =
            (removed.reason, Key::Flow(removed.cookie), &mut self.objects.entries);
        if reason == FlowRemovedReason::IDLE_TIMEOUT
            && entries.change(key, |entry| entry.expire(now)) == Some(true)
        {
            self.report_at = Some(now.max(self.reported_at + REPORT_EVERY));
            return self.note_change();
        }
        let place = normal::place(removed.table_id, removed.priority, &removed.fields);
        if let Some(entry) = entries.get(key).filter(|entry| entry.shown().place == place) {
            let uses_others = !entry.spec.uses().is_empty();
            let expired = [FlowRemovedReason::IDLE_TIMEOUT, FlowRemovedReason::HARD_TIMEOUT];
            entries.change(key, |entry| entry.lose(expired.contains(&reason), self.queries, now));
            // OpenFlow 1.3 has no reason for a deleted meter.
            if reason == FlowRemovedReason::DELETE && uses_others {
                self.objects.recheck_numbered();
            }
            self.note_change();
        }
    }

    /// Returns the query that blocks progress, or the comparison that is due.
    fn next_query(&self, tallies: &[Tally; 3], now: Duration) -> Option<Scope> {
        let is_due = |kind: Kind| self.compare_at[kind as usize] <= now;
        let lacks_stats = |kind: Kind| self.no_stats[kind as usize];
        for (kind, scope) in [(Kind::Meter, Scope::Meters), (Kind::Group, Scope::Groups)] {
            let tally = &tallies[kind as usize];
            let lacks =
                tally.unseen + tally.missing > 0 || self.objects.removals.looks_for(kind, now);
            if is_due(kind) && self.objects.entries.has_any(kind) || lacks && !lacks_stats(kind) {
                return Some(scope);
            }
        }
        let flows = &tallies[Kind::Flow as usize];
        if lacks_stats(Kind::Flow) && !is_due(Kind::Flow) {
            return None;
        }
        let few = FEW + self.objects.entries.len() / 1_000;
        if flows.missing > few {
            return Some(Scope::Flows);
        }
        if is_due(Kind::Flow) || flows.unseen > few {
            return Some(Scope::Declared);
        }
        let one = flows.first_unseen.map(Scope::Of).or(flows.first_missing.map(Scope::At));
        let is_used = || self.objects.removals.asks_for_users(now) && !self.objects.has_strays();
        one.or_else(|| is_used().then_some(Scope::Flows))
    }

    fn ask(&mut self, scope: Scope, now: Duration, out: &mut Requests<'_, Self>) {
        let query = Query::new(self.queries + 1, scope, now);
        self.queries += u32::from(out.ask(query, scope.request(&self.objects)));
    }

    fn send(
        &mut self,
        messages: Vec<(Item, Message)>,
        now: Duration,
        out: &mut Requests<'_, Self>,
    ) {
        for (item, _) in messages.iter().take_while(|(item, message)| out.send(*item, message)) {
            match *item {
                Item::Put(key) => {
                    self.objects.entries.change(key, |entry| entry.send(self.queries, now));
                }
                Item::DeleteFlow => {}
                Item::Delete(key) => self.objects.removals.send(key),
            }
        }
    }
}

impl Tracker for Tracking {
    type Change = Item;
    type Query = Query;

    fn advance(&mut self, now: Duration, out: &mut Requests<'_, Self>) {
        if self.is_idle_at(now) && now < self.poll_at {
            return;
        }
        if self.no_stats.contains(&true) {
            self.objects.assume(self.no_stats, now);
        }
        let tallies = self.objects.tally(now);
        if let Some((kind, rank)) = first_due(&tallies) {
            let due = self.objects.due(kind, rank, BATCH, now);
            let due = due.into_iter().filter_map(|key| {
                let entry = self.objects.entries.get(key)?;
                Some((Item::Put(key), entry.message(key, self.objects.version, now)))
            });
            return self.send(due.collect(), now, out);
        }
        if out.is_asking() {
            return;
        }
        if let Some(scope) = self.next_query(&tallies, now) {
            return self.ask(scope.in_version(&self.objects), now, out);
        }
        let strays = self.objects.take_strays(BATCH);
        if !strays.is_empty() {
            let strays = strays.into_iter().map(|deletion| (Item::DeleteFlow, deletion));
            return self.send(strays.collect(), now, out);
        }
        if std::mem::take(&mut self.objects.has_more_strays) {
            self.compare_at[Kind::Flow as usize] = now;
            return;
        }
        let removals = self.objects.removals.due(now).into_iter();
        let removals: Vec<_> =
            removals.filter_map(|key| Some((Item::Delete(key), key.deletion()?))).collect();
        if !removals.is_empty() {
            return self.send(removals, now, out);
        }
        self.is_settled = true;
        let polls = [Kind::Meter, Kind::Group]
            .into_iter()
            .filter(|kind| self.objects.entries.has_any(*kind));
        self.poll_at =
            polls.map(|kind| self.compare_at[kind as usize]).min().unwrap_or(Duration::MAX);
        let flows_at = self.compare_at[Kind::Flow as usize];
        self.idle_until = self.objects.wakes_at().map_or(flows_at, |at| at.min(flows_at));
    }

    fn confirm(&mut self, batch: &[Item], now: Duration) {
        let mut helps_flows = false;
        for &item in batch {
            match item {
                Item::Put(key) => {
                    let is_taken =
                        self.objects.entries.change(key, |entry| entry.acknowledge(self.queries));
                    helps_flows |= is_taken == Some(true) && key.kind() != Kind::Flow;
                }
                Item::DeleteFlow => helps_flows = true,
                Item::Delete(key) => self.objects.removals.acknowledge(key, now),
            }
        }
        if helps_flows {
            self.objects.retry_now();
        }
        self.note_change();
    }

    fn refuse(&mut self, item: Item, error: &ErrorMessage, now: Duration) {
        if let Item::Put(key) = item
            && self
                .objects
                .entries
                .change(key, |entry| entry.refuse(error, self.queries, now))
                .is_some()
        {
            self.note_change();
        }
    }

    fn learn(&mut self, query: &mut Query, part: &MultipartReplyBody) -> bool {
        query.learn(&mut self.objects, part)
    }

    fn conclude(&mut self, query: Query, now: Duration) {
        let kind = query.scope.kind() as usize;
        let is_numbered = query.scope.kind() != Kind::Flow;
        if query.conclude(&mut self.objects, now) || self.no_stats[kind] {
            if is_numbered {
                self.objects.recheck_users(now);
            }
            self.note_change();
        }
        self.no_stats[kind] = false;
        self.idle_until = Duration::ZERO;
        if query.scope.is_wide() && !is_numbered {
            self.objects.rules_seen_in.take_if(|seen_in| *seen_in != query.number);
            self.seeks_leftovers = self.has_foreign_rules() || self.objects.has_strays();
        }
        if query.scope.is_wide() {
            let by_size = COMPARE_EVERY_PER_OBJECT * query.objects as u32;
            let by_time = (now - query.asked_at) * SHARE;
            let is_empty = self.objects.entries.is_empty() && !self.has_foreign_rules();
            let least = if is_numbered { COMPARE_NUMBERED_EVERY } else { COMPARE_EVERY };
            // Distance makes the reply for a few groups or meters slow, and costs the switch nothing.
            let by_time = if is_numbered { by_time.min(by_size * SHARE) } else { by_time };
            let pause = if is_empty { RARELY } else { least.max(by_size).max(by_time) };
            self.compare_at[kind] = now + pause;
        }
    }

    fn abandon(&mut self, query: Query, now: Duration) {
        self.note_change();
        if let Scope::At(key) = query.scope {
            // The switch may be rejecting the match; then it will reject the flow too.
            self.objects.entries.change(key, |entry| entry.assume(now));
            return;
        }
        let kind = query.scope.kind() as usize;
        (self.no_stats[kind], self.compare_at[kind]) = (true, now + RARELY);
    }
}

/// Returns the first kind that has objects to send, and their lowest rank, unless these have to wait for what they use.
fn first_due(tallies: &[Tally; 3]) -> Option<(Kind, u32)> {
    for (kind, tally) in [Kind::Meter, Kind::Group, Kind::Flow].into_iter().zip(tallies) {
        if tally.due > 0 {
            return Some((kind, tally.first_rank));
        }
        if tally.ahead > 0 {
            return None;
        }
    }
    None
}
