//! Reconciles one switch with its declared state, in this order:
//!
//! ```text
//!   1  send what is due: meters, then groups, then flows; up to BATCH at once, and a barrier behind them
//!   2  ask for what has to be known: one query at a time
//!   3  delete the flows that are no longer declared, once all that is declared is there
//!   4  delete groups and meters, once nothing uses them
//! ```

use super::entry::Entry;
use super::objects::{Objects, Tally};
use super::query::{Query, Scope};
use super::spec::Key;
use super::{Kind, Sender, State, Status, Target, cookie, normal};
use openflow::{
    ErrorMessage, FlowMod, FlowRemoved, FlowRemovedReason, Message, MultipartReply, Version, Xid,
};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// Keeps the flows, groups and meters of one switch as they are declared, while this node owns it.
#[derive(Clone, Debug)]
pub struct Reconciler {
    version: Version,
    target: Arc<Target>,
    objects: Objects,
    /// Whether this node owns the switch.
    is_owner: bool,
    /// Number of queries sent.
    queries: u32,
    query: Option<Query>,
    batch: Option<Batch>,
    /// Recently sent messages: an error may come after the barrier reply.
    sent: VecDeque<(Xid, Item)>,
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
}

/// Messages in flight, with a barrier behind them.
#[derive(Clone, Debug)]
struct Batch {
    barrier: Option<Xid>,
    sent_at: Duration,
    items: Vec<Item>,
}

/// What a message does.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Item {
    /// Installs a declared object.
    Put(Key),
    DeleteFlow,
    /// Deletes a group or a meter.
    Delete(Key),
}

/// How many messages go out before the switch has answered a barrier.
const BATCH: usize = 100;
/// Number of sent messages that errors can be matched to.
const REMEMBERED: usize = 10 * BATCH;
/// Up to this many flows are queried one by one.
const FEW: usize = 8;
/// The longest wait for a reply.
const TIMEOUT: Duration = Duration::from_secs(30);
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

impl Reconciler {
    /// Returns the reconciler of a switch that speaks `version`; it does nothing before [`Self::owned`].
    pub fn new(version: Version) -> Self {
        Self {
            version,
            target: Arc::default(),
            objects: Objects::new(version),
            is_owner: false,
            queries: 0,
            query: None,
            batch: None,
            sent: VecDeque::new(),
            compare_at: [Duration::ZERO; 3],
            no_stats: [false; 3],
            idle_until: Duration::ZERO,
            poll_at: Duration::MAX,
            report_at: None,
            reported_at: Duration::ZERO,
            changes: 0,
        }
    }

    /// Adopts `target` if its revision has changed.
    pub fn declare(&mut self, target: &Arc<Target>, now: Duration) {
        let version = |target: &Target| (target.revision, target.ports_revision);
        if version(&self.target) == version(target) {
            return;
        }
        let was_empty = self.objects.entries.is_empty();
        let leaves_some = self.objects.declare(&self.target, target, self.queries);
        let flows = Kind::Flow as usize;
        if !self.no_stats[flows] && (leaves_some || was_empty) {
            let soon = if leaves_some { now } else { now + COMPARE_EVERY };
            self.compare_at[flows] = self.compare_at[flows].min(soon);
        }
        self.target = Arc::clone(target);
        self.note_change();
    }

    /// Returns the last target.
    pub fn target(&self) -> &Arc<Target> {
        &self.target
    }

    /// Returns whether this node owns the switch.
    pub fn is_owner(&self) -> bool {
        self.is_owner
    }

    /// Returns whether a flow is declared for the table, priority and match of `flow`, and has not failed.
    pub fn has_place_of(&self, flow: &FlowMod) -> bool {
        if self.objects.entries.is_empty() {
            return false;
        }
        let place = normal::place(flow.table_id, flow.priority, &flow.fields);
        let entry = self.objects.at(place).and_then(|key| self.objects.entries.get(&key));
        entry.is_some_and(|entry| !entry.has_failed())
    }

    /// Starts reconciling as the switch's owner, assuming nothing about the switch's contents.
    pub fn owned(&mut self, now: Duration) {
        self.disowned();
        self.is_owner = true;
        self.objects.forget();
        (self.compare_at, self.no_stats) = ([now; 3], [false; 3]);
        self.note_change();
    }

    /// Stops reconciling: this node no longer owns the switch.
    pub fn disowned(&mut self) {
        if !self.is_owner {
            return;
        }
        self.is_owner = false;
        (self.query, self.batch) = (None, None);
        self.sent.clear();
        self.note_change();
    }

    /// Leaves pending deletions to the owner: when this node takes over, their numbers may belong to another program.
    pub fn stand_by(&mut self) {
        self.disowned();
        self.objects.drop_deletions();
    }

    /// Returns whether nothing will be due by then, unless something happens.
    pub fn is_idle_at(&self, then: Duration) -> bool {
        self.idle_until > then || self.target.revision == 0 && self.objects.is_empty()
    }

    /// Sends what is due.
    pub fn tick(&mut self, now: Duration, sender: &mut dyn Sender) {
        if !self.is_owner || self.is_idle_at(now) && now < self.poll_at {
            return;
        }
        if self.batch.is_some() && !self.awaits_barrier(now, sender) {
            self.finish_batch(now);
        }
        if self.query.as_ref().is_some_and(|query| now >= query.replied_at + TIMEOUT) {
            self.abandon_query(now);
        }
        if self.batch.is_none() {
            self.advance(now, sender);
        }
    }

    /// Handles one part of a multipart reply; returns whether the query was this reconciler's.
    pub fn multipart(
        &mut self,
        xid: Xid,
        reply: &MultipartReply,
        now: Duration,
        sender: &mut dyn Sender,
    ) -> bool {
        let Some(mut query) = self.query.take_if(|query| query.xid == xid) else {
            return false;
        };
        query.replied_at = now;
        if !query.learn(&mut self.objects, &reply.body, self.version) {
            self.query = Some(query);
            self.abandon_query(now);
        } else if reply.has_more() {
            self.query = Some(query);
        } else {
            self.conclude(query, now);
            self.tick(now, sender);
        }
        true
    }

    /// Handles a barrier reply; returns whether the barrier was this reconciler's.
    pub fn barrier(&mut self, xid: Xid, now: Duration, sender: &mut dyn Sender) -> bool {
        let is_ours = self.batch.as_ref().is_some_and(|batch| batch.barrier == Some(xid));
        if is_ours {
            self.finish_batch(now);
            self.tick(now, sender);
        }
        is_ours
    }

    /// Handles an error; returns whether the message at fault was this reconciler's.
    pub fn refused(&mut self, xid: Xid, error: &ErrorMessage, now: Duration) -> bool {
        if self.query.as_ref().is_some_and(|query| query.xid == xid) {
            self.abandon_query(now);
            return true;
        }
        if self.batch.as_ref().is_some_and(|batch| batch.barrier == Some(xid)) {
            self.finish_batch(now);
            return true;
        }
        let Some((_, item)) = self.sent.iter().rev().find(|(sent, _)| *sent == xid) else {
            return false;
        };
        if let Item::Put(key) = item
            && let Some(entry) = self.objects.entries.get_mut(key)
        {
            entry.refuse(error, self.queries, now);
            self.note_change();
        }
        true
    }

    /// Handles `OFPT_FLOW_REMOVED`.
    pub fn flow_removed(&mut self, removed: &FlowRemoved, now: Duration) {
        let reason = removed.reason;
        // The flow was removed with its group or meter.
        if [FlowRemovedReason::GROUP_DELETE, FlowRemovedReason::METER_DELETE].contains(&reason) {
            self.objects.recheck_numbered();
            self.note_change();
        }
        if !cookie::is_declared(removed.cookie) {
            return;
        }
        let Some(entry) = self.objects.entries.get_mut(&Key::Flow(removed.cookie)) else { return };
        if reason == FlowRemovedReason::IDLE_TIMEOUT && entry.expire(now) {
            self.report_at = Some(now.max(self.reported_at + REPORT_EVERY));
            return self.note_change();
        }
        let place = normal::place(removed.table_id, removed.priority, &removed.fields);
        if entry.shown().place == place {
            let expired = [FlowRemovedReason::IDLE_TIMEOUT, FlowRemovedReason::HARD_TIMEOUT];
            entry.lose(expired.contains(&reason), self.queries, now);
            // OpenFlow 1.3 has no reason for a deleted meter.
            if reason == FlowRemovedReason::DELETE && !entry.spec.uses().is_empty() {
                self.objects.recheck_numbered();
            }
            self.note_change();
        }
    }

    /// Returns the names and revisions of idle flows whose declarations are to be withdrawn. One that stays declared comes again.
    pub fn take_expired(&mut self, now: Duration) -> Vec<(String, u64)> {
        if self.report_at.is_none_or(|at| now < at) {
            return Vec::new();
        }
        let expired = self.objects.entries.values_mut().filter_map(|entry| {
            let revision = entry.report_expired(now, now + REPORT_AGAIN)?;
            Some((entry.name.to_string(), revision))
        });
        let expired = expired.collect();
        self.report_at = self.objects.entries.values().filter_map(Entry::report_at).min();
        self.reported_at = now;
        expired
    }

    /// Returns the state of each declared object: meters, groups and flows, each sorted by name.
    pub fn states(&self) -> Vec<Status> {
        let mut states = self.objects.states(self.no_stats);
        states.extend(self.target.unresolved.iter().cloned());
        states.sort_by(|one, other| (one.kind, &one.name).cmp(&(other.kind, &other.name)));
        // The owner enforces VLANs itself.
        states.extend(self.target.vlans.ports().map(|port| Status {
            kind: Kind::Port,
            name: port.to_string().into(),
            state: State::Installed,
        }));
        states
    }

    /// Returns a number that changes whenever [`Self::states`] does.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    fn note_change(&mut self) {
        self.changes += 1;
        self.idle_until = Duration::ZERO;
    }

    /// Does the next thing, unless it waits for the switch.
    fn advance(&mut self, now: Duration, sender: &mut dyn Sender) {
        if self.no_stats.contains(&true) {
            self.objects.assume(self.no_stats, now);
        }
        let tallies = self.objects.tally(now);
        if let Some((kind, rank)) = first_due(&tallies) {
            let due = self.objects.due(kind, rank, BATCH, now);
            let due = due.into_iter().filter_map(|key| {
                let entry = self.objects.entries.get(&key)?;
                Some((Item::Put(key), entry.message(key, self.version, now)))
            });
            return self.send(due.collect(), now, sender);
        }
        if self.query.is_some() {
            return;
        }
        if let Some(scope) = self.next_query(&tallies, now) {
            return self.ask(scope.in_version(self.version), now, sender);
        }
        let strays = self.objects.take_strays(BATCH);
        if !strays.is_empty() {
            let strays = strays.into_iter().map(|deletion| (Item::DeleteFlow, deletion));
            return self.send(strays.collect(), now, sender);
        }
        if std::mem::take(&mut self.objects.has_more_strays) {
            self.compare_at[Kind::Flow as usize] = now;
            return;
        }
        let removals = self.objects.removals.due(now).into_iter();
        let removals: Vec<_> =
            removals.filter_map(|key| Some((Item::Delete(key), key.deletion()?))).collect();
        if !removals.is_empty() {
            return self.send(removals, now, sender);
        }
        let polled = [Kind::Meter, Kind::Group].map(|kind| kind as usize).into_iter();
        let polls = polled.filter(|kind| tallies[*kind].objects > 0);
        self.poll_at = polls.map(|kind| self.compare_at[kind]).min().unwrap_or(Duration::MAX);
        let flows_at = self.compare_at[Kind::Flow as usize];
        self.idle_until = self.objects.wakes_at().map_or(flows_at, |at| at.min(flows_at));
    }

    /// Returns the query that blocks progress, or the comparison that is due.
    fn next_query(&self, tallies: &[Tally; 3], now: Duration) -> Option<Scope> {
        let is_due = |kind: Kind| self.compare_at[kind as usize] <= now;
        let lacks_stats = |kind: Kind| self.no_stats[kind as usize];
        for (kind, scope) in [(Kind::Meter, Scope::Meters), (Kind::Group, Scope::Groups)] {
            let tally = &tallies[kind as usize];
            let lacks =
                tally.unseen + tally.missing > 0 || self.objects.removals.looks_for(kind, now);
            if tally.objects > 0 && is_due(kind) || lacks && !lacks_stats(kind) {
                return Some(scope);
            }
        }
        let flows = &tallies[Kind::Flow as usize];
        if lacks_stats(Kind::Flow) && !is_due(Kind::Flow) {
            return None;
        }
        if flows.missing > FEW {
            return Some(Scope::Flows);
        }
        if is_due(Kind::Flow) || flows.unseen > FEW {
            return Some(Scope::Declared);
        }
        let one = flows.first_unseen.map(Scope::Of).or(flows.first_missing.map(Scope::At));
        let is_used = || self.objects.removals.asks_for_users(now) && !self.objects.has_strays();
        one.or_else(|| is_used().then_some(Scope::Flows))
    }

    fn ask(&mut self, scope: Scope, now: Duration, sender: &mut dyn Sender) {
        let Some(xid) = sender.send(&scope.request(&self.objects)) else { return };
        self.queries += 1;
        self.query = Some(Query::new(xid, self.queries, scope, now));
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
        if query.scope.is_wide() {
            let by_size = COMPARE_EVERY_PER_OBJECT * query.objects as u32;
            let by_time = (now - query.asked_at) * SHARE;
            let is_empty = self.objects.entries.is_empty();
            let least = if is_numbered { COMPARE_NUMBERED_EVERY } else { COMPARE_EVERY };
            // Distance makes the reply for a few groups or meters slow, and costs the switch nothing.
            let by_time = if is_numbered { by_time.min(by_size * SHARE) } else { by_time };
            let pause = if is_empty { RARELY } else { least.max(by_size).max(by_time) };
            self.compare_at[kind] = now + pause;
        }
    }

    /// Abandons a query that was refused or timed out.
    fn abandon_query(&mut self, now: Duration) {
        let Some(query) = self.query.take() else { return };
        self.note_change();
        if let Scope::At(key) = query.scope {
            // The switch may be rejecting the match; then it will reject the flow too.
            if let Some(entry) = self.objects.entries.get_mut(&key) {
                entry.assume(now);
            }
            return;
        }
        let kind = query.scope.kind() as usize;
        (self.no_stats[kind], self.compare_at[kind]) = (true, now + RARELY);
    }

    fn send(&mut self, messages: Vec<(Item, Message)>, now: Duration, sender: &mut dyn Sender) {
        let mut items = vec![];
        for (item, message) in messages {
            let Some(xid) = sender.send(&message) else { break };
            match item {
                Item::Put(key) => {
                    if let Some(entry) = self.objects.entries.get_mut(&key) {
                        entry.send(self.queries, now);
                    }
                }
                Item::DeleteFlow => {}
                Item::Delete(key) => self.objects.removals.send(key),
            }
            if self.sent.len() == REMEMBERED {
                self.sent.pop_front();
            }
            self.sent.push_back((xid, item));
            items.push(item);
        }
        if !items.is_empty() {
            let barrier = sender.send(&Message::BarrierRequest);
            self.batch = Some(Batch { barrier, sent_at: now, items });
        }
    }

    /// Returns whether the barrier reply may still come.
    fn awaits_barrier(&mut self, now: Duration, sender: &mut dyn Sender) -> bool {
        let Some(batch) = &mut self.batch else { return false };
        if batch.barrier.is_none() {
            batch.barrier = sender.send(&Message::BarrierRequest);
        }
        now < batch.sent_at + TIMEOUT
    }

    /// Records that the switch has processed the batch.
    fn finish_batch(&mut self, now: Duration) {
        let Some(batch) = self.batch.take() else { return };
        let mut helps_flows = false;
        for item in batch.items {
            match item {
                Item::Put(key) => {
                    let entry = self.objects.entries.get_mut(&key);
                    let is_taken = entry.is_some_and(|entry| entry.acknowledge(self.queries));
                    helps_flows |= is_taken && key.kind() != Kind::Flow;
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
