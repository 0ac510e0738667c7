//! Keeps one switch as declared: what is done next.
//!
//! ```text
//!   1  send what is due: meters, then groups, then flows; up to BATCH at once, and a barrier behind them
//!   2  ask for what has to be known: one question at a time
//!   3  delete the flows that nobody declares any more, once all that is declared is there
//!   4  delete groups and meters, once nothing uses them
//! ```

use super::question::{Question, Scope};
use super::roster::{Roster, Tally};
use super::spec::Key;
use super::{Kind, Line, State, Status, Target, cookie, normal};
use openflow::{
    ErrorMessage, FlowMod, FlowRemoved, FlowRemovedReason, Message, MultipartReply, Version, Xid,
};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// Keeps the flows, groups and meters of one switch as they are declared, while this node answers for it.
#[derive(Clone, Debug)]
pub struct Keeper {
    version: Version,
    target: Arc<Target>,
    roster: Roster,
    /// Whether this node answers for the switch.
    is_owner: bool,
    /// How many questions were asked.
    questions: u32,
    question: Option<Question>,
    batch: Option<Batch>,
    /// What was sent last: an error may come after the barrier reply.
    sent: VecDeque<(Xid, Item)>,
    /// When all meters, groups and flows are compared next.
    compare_at: [Duration; 3],
    /// Of which kinds the switch does not tell what it has.
    mute: [bool; 3],
    /// Nothing is to be done before, unless something happens.
    idle_until: Duration,
    changes: u64,
}

/// Messages under way, with a barrier behind them.
#[derive(Clone, Debug)]
struct Batch {
    barrier: Option<Xid>,
    sent_at: Duration,
    items: Vec<Item>,
}

/// What a message does.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Item {
    /// Puts a declared object at the switch.
    Put(Key),
    /// Deletes a flow.
    DeleteFlow,
    /// Deletes a group or a meter.
    Delete(Key),
}

/// How many messages go out before the switch has answered a barrier.
const BATCH: usize = 100;
/// Errors about messages before the last so many are not known any more.
const REMEMBERED: usize = 10 * BATCH;
/// Up to so many flows are asked for one by one.
const FEW: usize = 8;
/// Time without an answer after which there will be none.
const PATIENCE: Duration = Duration::from_secs(30);
/// Time between comparisons: at least this, and more for each object.
const COMPARE_EVERY: Duration = Duration::from_secs(10);
const COMPARE_EVERY_PER_OBJECT: Duration = Duration::from_millis(10);
/// A comparison that takes long takes up to one part in so many of the switch's time.
const SHARE: u32 = 50;
/// The same for a switch that does not answer, or has nothing that is declared.
const RARELY: Duration = Duration::from_secs(600);

impl Keeper {
    /// Returns the keeper of a switch that speaks `version`; it does nothing before [`Self::owned`].
    pub fn new(version: Version) -> Self {
        Self {
            version,
            target: Arc::default(),
            roster: Roster::new(version),
            is_owner: false,
            questions: 0,
            question: None,
            batch: None,
            sent: VecDeque::new(),
            compare_at: [Duration::ZERO; 3],
            mute: [false; 3],
            idle_until: Duration::ZERO,
            changes: 0,
        }
    }

    /// Takes in what is declared now, if its revision is another one than before.
    pub fn declare(&mut self, target: &Arc<Target>, now: Duration) {
        if self.target.revision == target.revision {
            return;
        }
        let was_empty = self.roster.entries.is_empty();
        let leaves_some = self.roster.declare(&self.target, target, self.questions);
        let flows = Kind::Flow as usize;
        if !self.mute[flows] && (leaves_some || was_empty) {
            let soon = if leaves_some { now } else { now + COMPARE_EVERY };
            self.compare_at[flows] = self.compare_at[flows].min(soon);
        }
        self.target = Arc::clone(target);
        self.note_change();
    }

    /// Returns what is declared, as far as the keeper was told.
    pub fn target(&self) -> &Arc<Target> {
        &self.target
    }

    /// Returns whether this node answers for the switch.
    pub fn is_owner(&self) -> bool {
        self.is_owner
    }

    /// Returns whether a flow is declared for the table, priority and match of `flow`, and nothing keeps it from the switch.
    pub fn has_place_of(&self, flow: &FlowMod) -> bool {
        if self.roster.entries.is_empty() {
            return false;
        }
        let place = normal::place(flow.table_id, flow.priority, &flow.fields);
        let entry = self.roster.at(place).and_then(|key| self.roster.entries.get(&key));
        entry.is_some_and(|entry| !entry.is_in_trouble())
    }

    /// This node answers for the switch from now on; the switch may have lost anything, or nothing.
    pub fn owned(&mut self, now: Duration) {
        self.disowned();
        self.is_owner = true;
        self.roster.forget();
        (self.compare_at, self.mute) = ([now; 3], [false; 3]);
        self.note_change();
    }

    /// Another node answers for the switch, or nobody.
    pub fn disowned(&mut self) {
        if !self.is_owner {
            return;
        }
        self.is_owner = false;
        (self.question, self.batch) = (None, None);
        self.sent.clear();
        self.note_change();
    }

    /// Another node owns the switch, and deletes what is declared no more: by the time that this one owns it, the same number may
    /// be another program's.
    pub fn stand_by(&mut self) {
        self.disowned();
        self.roster.drop_deletions();
    }

    /// Returns whether nothing will be due by then, unless something happens.
    pub fn is_idle_at(&self, then: Duration) -> bool {
        self.idle_until > then || self.target.revision == 0 && self.roster.is_empty()
    }

    /// Sends what is due.
    pub fn tick(&mut self, now: Duration, line: &mut dyn Line) {
        if !self.is_owner || self.is_idle_at(now) {
            return;
        }
        if self.batch.is_some() && !self.has_patience_for_batch(now, line) {
            self.finish_batch(now);
        }
        if self.question.as_ref().is_some_and(|question| now >= question.heard_at + PATIENCE) {
            self.give_up_question(now);
        }
        if self.batch.is_none() {
            self.advance(now, line);
        }
    }

    /// Takes in a part of an answer; returns whether the question was this keeper's.
    pub fn multipart(
        &mut self,
        xid: Xid,
        reply: &MultipartReply,
        now: Duration,
        line: &mut dyn Line,
    ) -> bool {
        let Some(mut question) = self.question.take_if(|question| question.xid == xid) else {
            return false;
        };
        question.heard_at = now;
        if !question.learn(&mut self.roster, &reply.body, self.version) {
            self.question = Some(question);
            self.give_up_question(now);
        } else if reply.has_more() {
            self.question = Some(question);
        } else {
            self.conclude(question, now);
            self.tick(now, line);
        }
        true
    }

    /// Takes in a barrier reply; returns whether the barrier was this keeper's.
    pub fn barrier(&mut self, xid: Xid, now: Duration, line: &mut dyn Line) -> bool {
        let is_ours = self.batch.as_ref().is_some_and(|batch| batch.barrier == Some(xid));
        if is_ours {
            self.finish_batch(now);
            self.tick(now, line);
        }
        is_ours
    }

    /// Takes in an error; returns whether the message at fault was this keeper's.
    pub fn refused(&mut self, xid: Xid, error: &ErrorMessage, now: Duration) -> bool {
        if self.question.as_ref().is_some_and(|question| question.xid == xid) {
            self.give_up_question(now);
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
            && let Some(entry) = self.roster.entries.get_mut(key)
        {
            entry.refuse(error, self.questions, now);
            self.note_change();
        }
        true
    }

    /// Takes in the end of a flow.
    pub fn flow_removed(&mut self, removed: &FlowRemoved, now: Duration) {
        let reason = removed.reason;
        // The flow went with what it used.
        if [FlowRemovedReason::GROUP_DELETE, FlowRemovedReason::METER_DELETE].contains(&reason) {
            self.roster.doubt_numbered();
            self.note_change();
        }
        if !cookie::is_declared(removed.cookie) {
            return;
        }
        let Some(entry) = self.roster.entries.get_mut(&Key::Flow(removed.cookie)) else { return };
        let place = normal::place(removed.table_id, removed.priority, &removed.fields);
        if entry.shown().place == place {
            let expired = [FlowRemovedReason::IDLE_TIMEOUT, FlowRemovedReason::HARD_TIMEOUT];
            entry.lose(expired.contains(&reason), self.questions, now);
            self.note_change();
        }
    }

    /// Returns what has become of each declared object: meters, groups and flows, each in the order of their names.
    pub fn states(&self) -> Vec<Status> {
        let mut states = self.roster.states(self.mute);
        // The owner keeps to them itself.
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
    fn advance(&mut self, now: Duration, line: &mut dyn Line) {
        if self.mute.contains(&true) {
            self.roster.assume(self.mute, now);
        }
        let tallies = self.roster.tally(now);
        if let Some((kind, rank)) = first_due(&tallies) {
            let due = self.roster.due(kind, rank, BATCH, now);
            let due = due.into_iter().filter_map(|key| {
                let entry = self.roster.entries.get(&key)?;
                Some((Item::Put(key), entry.spec.message(key, entry.changes(), self.version)))
            });
            return self.send(due.collect(), now, line);
        }
        if self.question.is_some() {
            return;
        }
        if let Some(scope) = self.next_question(&tallies, now) {
            return self.ask(scope.in_version(self.version), now, line);
        }
        let strays = self.roster.take_strays(BATCH);
        if !strays.is_empty() {
            let strays = strays.into_iter().map(|deletion| (Item::DeleteFlow, deletion));
            return self.send(strays.collect(), now, line);
        }
        if std::mem::take(&mut self.roster.has_more_strays) {
            self.compare_at[Kind::Flow as usize] = now;
            return;
        }
        let leaving = self.roster.leaving.due(now).into_iter();
        let leaving: Vec<_> =
            leaving.filter_map(|key| Some((Item::Delete(key), key.deletion()?))).collect();
        if !leaving.is_empty() {
            return self.send(leaving, now, line);
        }
        let comparisons = self.compare_at.iter().zip(&tallies).enumerate();
        let comparisons = comparisons
            .filter(|(kind, (_, tally))| *kind == Kind::Flow as usize || tally.objects > 0);
        let next = comparisons.map(|(_, (at, _))| *at).chain(self.roster.wakes_at()).min();
        self.idle_until = next.unwrap_or(now);
    }

    /// Returns what has to be known before anything else can be done, or is due to be compared.
    fn next_question(&self, tallies: &[Tally; 3], now: Duration) -> Option<Scope> {
        let is_due = |kind: Kind| self.compare_at[kind as usize] <= now;
        let is_mute = |kind: Kind| self.mute[kind as usize];
        for (kind, scope) in [(Kind::Meter, Scope::Meters), (Kind::Group, Scope::Groups)] {
            let tally = &tallies[kind as usize];
            let lacks =
                tally.unseen + tally.missing > 0 || self.roster.leaving.looks_for(kind, now);
            if tally.objects > 0 && is_due(kind) || lacks && !is_mute(kind) {
                return Some(scope);
            }
        }
        let flows = &tallies[Kind::Flow as usize];
        if is_mute(Kind::Flow) && !is_due(Kind::Flow) {
            return None;
        }
        if flows.missing > FEW {
            return Some(Scope::Flows);
        }
        if is_due(Kind::Flow) || flows.unseen > FEW {
            return Some(Scope::Declared);
        }
        let one = flows.first_unseen.map(Scope::Of).or(flows.first_missing.map(Scope::At));
        let is_used = || self.roster.leaving.asks_for_users(now) && !self.roster.has_strays();
        one.or_else(|| is_used().then_some(Scope::Flows))
    }

    fn ask(&mut self, scope: Scope, now: Duration, line: &mut dyn Line) {
        let Some(xid) = line.send(&scope.request(&self.roster)) else { return };
        self.questions += 1;
        self.question = Some(Question::new(xid, self.questions, scope, now));
    }

    fn conclude(&mut self, question: Question, now: Duration) {
        let kind = question.scope.kind() as usize;
        if question.conclude(&mut self.roster, now) || self.mute[kind] {
            self.note_change();
        }
        self.mute[kind] = false;
        self.idle_until = Duration::ZERO;
        if question.scope.is_wide() {
            let by_size = COMPARE_EVERY_PER_OBJECT * question.objects as u32;
            let by_time = (now - question.asked_at) * SHARE;
            let is_empty = self.roster.entries.is_empty();
            let pause = if is_empty { RARELY } else { COMPARE_EVERY.max(by_size).max(by_time) };
            self.compare_at[kind] = now + pause;
        }
    }

    /// Does without an answer: the switch refuses to give one, or says nothing.
    fn give_up_question(&mut self, now: Duration) {
        let Some(question) = self.question.take() else { return };
        self.note_change();
        if let Scope::At(key) = question.scope {
            // It may be the match that the switch does not take: it will say so of the flow too.
            if let Some(entry) = self.roster.entries.get_mut(&key) {
                entry.assume(now);
            }
            return;
        }
        let kind = question.scope.kind() as usize;
        (self.mute[kind], self.compare_at[kind]) = (true, now + RARELY);
    }

    fn send(&mut self, messages: Vec<(Item, Message)>, now: Duration, line: &mut dyn Line) {
        let mut items = vec![];
        for (item, message) in messages {
            let Some(xid) = line.send(&message) else { break };
            match item {
                Item::Put(key) => {
                    if let Some(entry) = self.roster.entries.get_mut(&key) {
                        entry.send(self.questions, now);
                    }
                }
                Item::DeleteFlow => {}
                Item::Delete(key) => self.roster.leaving.send(key),
            }
            if self.sent.len() == REMEMBERED {
                self.sent.pop_front();
            }
            self.sent.push_back((xid, item));
            items.push(item);
        }
        if !items.is_empty() {
            let barrier = line.send(&Message::BarrierRequest);
            self.batch = Some(Batch { barrier, sent_at: now, items });
        }
    }

    /// Returns whether the answer to the barrier may still come.
    fn has_patience_for_batch(&mut self, now: Duration, line: &mut dyn Line) -> bool {
        let Some(batch) = &mut self.batch else { return false };
        if batch.barrier.is_none() {
            batch.barrier = line.send(&Message::BarrierRequest);
        }
        now < batch.sent_at + PATIENCE
    }

    /// The switch has dealt with all that was under way.
    fn finish_batch(&mut self, now: Duration) {
        let Some(batch) = self.batch.take() else { return };
        let mut helps_flows = false;
        for item in batch.items {
            match item {
                Item::Put(key) => {
                    let entry = self.roster.entries.get_mut(&key);
                    let is_taken = entry.is_some_and(|entry| entry.arrive(self.questions));
                    helps_flows |= is_taken && key.kind() != Kind::Flow;
                }
                Item::DeleteFlow => helps_flows = true,
                Item::Delete(key) => self.roster.leaving.arrive(key, now),
            }
        }
        if helps_flows {
            self.roster.hurry();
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
