//! Removal of groups and meters that are no longer declared.
//!
//! ```text
//!   Unseen ──there──> There ──no flow and no other group uses it──> Due ──> Sent ──barrier──> Unseen ──not there──> Gone
//!      ^                │ in use
//!      └──after a pause─┘
//! ```
//!
//! Deleting one deletes the flows that use it (OpenFlow 1.3.5 §6.7), and those may be foreign.

use super::normal::Form;
use super::spec::Key;
use super::{Kind, State, Status};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The groups and meters to remove.
#[derive(Clone, Debug, Default)]
pub(super) struct Removals {
    objects: BTreeMap<Key, Removal>,
}

/// A group or a meter that was declared.
#[derive(Clone, Debug)]
pub(super) struct Trace {
    pub(super) name: Arc<str>,
    /// Depth of the group chain below it; the highest is deleted first.
    pub(super) rank: u32,
    /// The contents that it may have at the switch.
    pub(super) forms: Vec<Form>,
}

#[derive(Clone, Debug)]
struct Removal {
    trace: Trace,
    /// Whether any object with its number is Baton's. Otherwise only one with the content of the trace is.
    is_ours: bool,
    /// Whether the log still lists it, and awaits its removal.
    is_listed: bool,
    stage: Stage,
    not_before: Duration,
    attempts: u32,
    /// The last queries whose replies showed it, and a user of it.
    seen_in: u32,
    used_in: u32,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Stage {
    /// The switch may have it.
    Unseen,
    /// The switch has it; something may use it.
    There,
    /// It is there, and nothing uses it.
    Due,
    /// Its deletion was sent.
    Sent,
    /// It is removed; a later object with its number is foreign.
    Gone,
}

/// Pause before something that was in use, or stayed, is looked at again.
const PAUSE: Duration = Duration::from_secs(10);

impl Removals {
    /// Adds an object that is no longer declared.
    pub(super) fn add(&mut self, key: Key, trace: Trace, is_ours: bool) {
        self.objects.entry(key).or_insert_with(|| Removal {
            trace,
            is_ours,
            is_listed: false,
            stage: Stage::Unseen,
            not_before: Duration::ZERO,
            attempts: 0,
            seen_in: 0,
            used_in: 0,
        });
    }

    /// Records which objects of a kind the log lists as retired.
    pub(super) fn list(&mut self, kind: Kind, listed: &BTreeMap<Key, Trace>) {
        for (key, trace) in listed {
            self.add(*key, trace.clone(), false);
            let Some(removal) = self.objects.get_mut(key) else { continue };
            removal.trace.name = Arc::clone(&trace.name);
            if removal.trace.forms != trace.forms {
                (removal.trace.forms, removal.is_ours) =
                    (trace.forms.clone(), removal.is_claimed());
                removal.stage = Stage::Unseen;
            }
        }
        for (key, removal) in self.objects.iter_mut().filter(|(key, _)| key.kind() == kind) {
            removal.is_listed = listed.contains_key(key);
        }
        self.drop_gone();
    }

    /// Schedules another query for their users: more may be declared by now.
    pub(super) fn recheck(&mut self) {
        for removal in self.objects.values_mut().filter(|it| it.stage == Stage::Due) {
            removal.stage = Stage::There;
        }
    }

    /// Cancels the removal of an object that is declared again; returns whether its number is ours.
    pub(super) fn keep(&mut self, key: Key) -> bool {
        self.objects.remove(&key).is_some_and(|removal| removal.is_claimed())
    }

    /// Leaves the deletions to another node, after which another program may take the numbers.
    pub(super) fn disclaim(&mut self) {
        self.objects.retain(|_, removal| removal.is_listed);
        self.objects.values_mut().for_each(|removal| removal.is_ours = false);
    }

    /// Forgets what was known of the switch.
    pub(super) fn forget(&mut self) {
        for removal in self.objects.values_mut().filter(|it| it.stage != Stage::Gone) {
            (removal.stage, removal.not_before, removal.attempts) =
                (Stage::Unseen, Duration::ZERO, 0);
        }
    }

    /// Returns whether a query for the objects of a kind is due.
    pub(super) fn looks_for(&self, kind: Kind, now: Duration) -> bool {
        let mut objects = self.objects.iter();
        objects.any(|(key, it)| key.kind() == kind && it.is(Stage::Unseen, now))
    }

    /// Returns whether a query for their users is due.
    pub(super) fn asks_for_users(&self, now: Duration) -> bool {
        self.objects.values().any(|removal| removal.is(Stage::There, now))
    }

    pub(super) fn see(&mut self, key: Key, form: Form, query: u32) {
        if let Some(removal) = self.objects.get_mut(&key)
            && (removal.is_ours || removal.trace.forms.contains(&form))
        {
            (removal.seen_in, removal.is_ours) = (query, true);
        }
    }

    /// Records what something at the switch uses.
    pub(super) fn see_used(&mut self, used: impl IntoIterator<Item = Key>, query: u32) {
        if self.objects.is_empty() {
            return;
        }
        for key in used {
            if let Some(removal) = self.objects.get_mut(&key) {
                removal.used_in = query;
            }
        }
    }

    /// Returns whether the object with this number will be deleted.
    pub(super) fn deletes(&self, key: Key) -> bool {
        self.objects.get(&key).is_some_and(|removal| removal.is_ours)
    }

    /// Evaluates a list of all objects of a kind.
    pub(super) fn conclude(&mut self, kind: Kind, query: u32, now: Duration) {
        for (_, removal) in self.objects.iter_mut().filter(|(key, _)| key.kind() == kind) {
            match removal.stage {
                Stage::Gone | Stage::Sent | Stage::Due => {}
                _ if removal.seen_in != query => removal.stage = Stage::Gone,
                _ if removal.used_in == query => removal.wait(now),
                _ => removal.stage = Stage::There,
            }
        }
        self.drop_gone();
    }

    /// Evaluates a list of all flows.
    pub(super) fn conclude_users(&mut self, query: u32, now: Duration) {
        for removal in self.objects.values_mut().filter(|it| it.is(Stage::There, now)) {
            if removal.used_in == query {
                removal.wait(now);
            } else {
                removal.stage = Stage::Due;
            }
        }
    }

    /// Advances without confirmation for the kinds in `no_stats`.
    pub(super) fn assume(&mut self, no_stats: [bool; 3], now: Duration) {
        for (key, removal) in &mut self.objects {
            let is_unknown = removal.is(Stage::Unseen, now) && no_stats[key.kind() as usize]
                || removal.is(Stage::There, now) && no_stats[Kind::Flow as usize];
            if is_unknown {
                let is_due = removal.is_ours && removal.attempts == 0;
                removal.stage = if is_due { Stage::Due } else { Stage::Gone };
            }
        }
        self.drop_gone();
    }

    /// Returns the objects to delete now: groups before meters, and the head of a chain first.
    pub(super) fn due(&self, now: Duration) -> Vec<Key> {
        let due = || self.objects.iter().filter(|(_, removal)| removal.is(Stage::Due, now));
        let class = |(key, removal): &(&Key, &Removal)| (key.kind(), removal.trace.rank);
        let first = due().map(|it| class(&it)).max();
        due().filter(|it| Some(class(it)) == first).map(|(key, _)| *key).collect()
    }

    pub(super) fn send(&mut self, key: Key) {
        if let Some(removal) = self.objects.get_mut(&key) {
            (removal.stage, removal.attempts) = (Stage::Sent, removal.attempts + 1);
        }
    }

    /// Records the barrier reply after a deletion, and schedules a query for the result.
    pub(super) fn acknowledge(&mut self, key: Key, now: Duration) {
        if let Some(removal) = self.objects.get_mut(&key) {
            let pause = if removal.attempts > 1 { PAUSE } else { Duration::ZERO };
            (removal.stage, removal.not_before) = (Stage::Unseen, now + pause);
        }
    }

    /// Returns when work is next due, if ever.
    pub(super) fn wakes_at(&self) -> Option<Duration> {
        let waiting = self.objects.values().filter(|removal| removal.stage != Stage::Gone);
        waiting.map(|removal| removal.not_before).min()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.objects.is_empty()
    }

    /// Returns the states of the objects that the log lists.
    pub(super) fn states(&self) -> impl Iterator<Item = Status> {
        self.objects.iter().filter(|(_, removal)| removal.is_listed).map(|(key, removal)| Status {
            kind: key.kind(),
            name: Arc::clone(&removal.trace.name),
            state: match removal.stage {
                Stage::Gone => State::Removed,
                Stage::Unseen if removal.used_in > 0 => State::InUse,
                _ => State::Pending,
            },
        })
    }

    fn drop_gone(&mut self) {
        self.objects.retain(|_, removal| removal.is_listed || removal.stage != Stage::Gone);
    }
}

impl Removal {
    fn is_claimed(&self) -> bool {
        self.is_ours && self.stage != Stage::Gone
    }

    fn is(&self, stage: Stage, now: Duration) -> bool {
        self.stage == stage && self.not_before <= now
    }

    fn wait(&mut self, now: Duration) {
        (self.stage, self.not_before) = (Stage::Unseen, now + PAUSE);
    }
}
