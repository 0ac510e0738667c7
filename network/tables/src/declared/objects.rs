//! The objects declared for a switch, and those to remove from it.

use super::entry::{Entry, Stage};
use super::removals::{Removals, Trace};
use super::spec::{Key, Spec, flow_deletion, used_by_group};
use super::{Claim, Declarations, Declared, Kind, State, Status, normal};
use crate::cookie;
use crate::leftovers::{begins_rules, is_place_of_rule};
use openflow::{FlowMod, FlowStats, GroupMod, Match, Message, MeterMod, TableId, Version};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// The objects of one switch.
#[derive(Clone, Debug)]
pub(crate) struct Objects {
    pub(super) version: Version,
    pub(super) entries: BTreeMap<Key, Entry>,
    /// The declared flow for each place.
    places: BTreeMap<u64, Key>,
    /// Objects that cannot be installed, and why.
    rejected: Vec<Status>,
    /// Groups and meters to remove.
    pub(super) removals: Removals,
    /// Flows to remove, in order.
    strays: BTreeMap<Stray, Message>,
    /// Whether the last comparison found more of them than there was room for.
    pub(super) has_more_strays: bool,
    /// Whether another cluster's rules stay, and the last query that has shown them.
    pub(super) keeps_rules: bool,
    pub(super) rules_seen_in: Option<u32>,
    /// Whether all flows stay that another cluster has declared.
    pub(super) keeps_strays: bool,
    /// Number of lists received.
    lists: u64,
}

/// A flow that has a declared flow's cookie and is not declared.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Stray {
    table: TableId,
    priority: u16,
    place: u64,
    cookie: u64,
}

/// Counts of the objects of one kind by stage; objects in backoff count only in the total.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Tally {
    pub(super) objects: usize,
    /// Those to query, and the first of them.
    pub(super) unseen: usize,
    pub(super) first_unseen: Option<Key>,
    /// Those whose place must be checked, and the first of them.
    pub(super) missing: usize,
    pub(super) first_missing: Option<Key>,
    /// Those that are to be sent, and the lowest rank among them.
    pub(super) due: usize,
    pub(super) first_rank: u32,
    /// Those that objects of later kinds have to wait for.
    pub(super) ahead: usize,
}

/// More flows than this are left for the next comparison.
const MAX_STRAYS: usize = 1_000;
/// Longer chains of groups are sent in any order.
const MAX_CHAIN: u32 = 32;

impl Objects {
    pub(super) fn new(version: Version) -> Self {
        Self {
            version,
            entries: BTreeMap::new(),
            places: BTreeMap::new(),
            rejected: vec![],
            removals: Removals::default(),
            strays: BTreeMap::new(),
            has_more_strays: false,
            keeps_rules: false,
            rules_seen_in: None,
            keeps_strays: true,
            lists: 0,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.removals.is_empty() && self.strays.is_empty()
    }

    /// Leaves the deletions to another node.
    pub(crate) fn disclaim_deletions(&mut self) {
        self.removals.disclaim();
        self.strays.clear();
    }

    /// Returns whether every group and meter of an earlier declaration is deleted or replaced.
    pub(crate) fn has_no_leftovers(&self) -> bool {
        let mut numbered = self.entries.range(..Key::Flow(0));
        self.removals.wakes_at().is_none()
            && numbered.all(|(_, entry)| entry.former.is_empty() || entry.is_settled())
    }

    /// Adopts `new`; `query` is the last one sent. Returns whether flows may remain that only a comparison can find.
    pub(super) fn declare(&mut self, old: &Declarations, new: &Declarations, query: u32) -> bool {
        self.removals.recheck();
        if !Arc::ptr_eq(&old.meters, &new.meters) {
            let key = |meter: &MeterMod| Key::Meter(meter.meter_id);
            self.declare_numbered(Kind::Meter, &new.meters, key, Spec::Meter, query);
        }
        if !Arc::ptr_eq(&old.groups, &new.groups) {
            let key = |group: &GroupMod| Key::Group(group.group_id);
            self.declare_numbered(Kind::Group, &new.groups, key, Spec::Group, query);
            self.rank_groups();
        }
        !Arc::ptr_eq(&old.flows, &new.flows) && self.declare_flows(&new.flows, query)
    }

    fn declare_numbered<T>(
        &mut self,
        kind: Kind,
        objects: &[Declared<T>],
        key: impl Fn(&T) -> Key,
        spec: impl Fn(Arc<T>) -> Spec,
        query: u32,
    ) {
        self.begin_list(kind);
        let mut retired = BTreeMap::new();
        for object in objects {
            let key = key(&object.spec);
            if object.claim == Claim::Retired {
                let new = || Trace { name: Arc::clone(&object.name), rank: 0, forms: Vec::new() };
                let form = spec(Arc::clone(&object.spec)).form(key, self.version);
                retired.entry(key).or_insert_with(new).forms.extend(form);
            } else {
                self.admit(key, object, spec(Arc::clone(&object.spec)), query);
            }
        }
        for (key, entry) in self.end_list(kind) {
            self.removals.add(key, entry.trace(), entry.claims);
        }
        for (key, entry) in self.entries.range_mut(..Key::Flow(0)) {
            if let Some(trace) = retired.remove(key) {
                entry.former = trace.forms;
            }
        }
        self.removals.list(kind, &retired);
    }

    fn declare_flows(&mut self, flows: &[Declared<FlowMod>], query: u32) -> bool {
        self.begin_list(Kind::Flow);
        self.places.clear();
        let flows = || flows.iter().filter(|flow| flow.claim != Claim::Retired);
        for (flow, cookie) in flows().zip(cookie::of_names(flows().map(|flow| &*flow.name))) {
            let key = Key::Flow(cookie);
            if !self.admit(key, flow, Spec::Flow(Arc::clone(&flow.spec)), query) {
                continue;
            }
            let Some(entry) = self.entries.get_mut(&key) else { continue };
            if *self.places.entry(entry.form.place).or_insert(key) != key {
                entry.listed = 0;
                self.reject(Kind::Flow, &flow.name, State::Taken);
            }
        }
        let mut leaves_some = false;
        for (key, entry) in self.end_list(Kind::Flow) {
            let (Key::Flow(cookie), Spec::Flow(flow)) = (key, &entry.spec) else { continue };
            // Its old form may be elsewhere.
            leaves_some |= !entry.is_settled();
            let place = entry.form.place;
            self.add_stray(cookie, place, flow.table_id, flow.priority, &flow.fields);
        }
        leaves_some
    }

    fn begin_list(&mut self, kind: Kind) {
        self.lists += 1;
        self.rejected.retain(|status| status.kind != kind);
    }

    /// Removes the objects of a kind that the last list does not name, and returns them.
    fn end_list(&mut self, kind: Kind) -> Vec<(Key, Entry)> {
        let lists = self.lists;
        let is_out = |key: &Key, entry: &mut Entry| key.kind() == kind && entry.listed != lists;
        self.entries.extract_if(.., is_out).collect()
    }

    fn is_listed(&self, key: Key) -> bool {
        self.entries.get(&key).is_some_and(|entry| entry.listed == self.lists)
    }

    /// Adds one object of a list; returns whether it can be installed.
    fn admit<T>(&mut self, key: Key, object: &Declared<T>, spec: Spec, query: u32) -> bool {
        if self.is_listed(key) || spec.is_reserved() {
            self.reject(key.kind(), &object.name, State::Taken);
            return false;
        }
        let was_ours = self.removals.keep(key);
        let claims = was_ours || object.claim == Claim::Held;
        let known = self.entries.get_mut(&key);
        if let Some(entry) = known.filter(|entry| entry.spec.is(&spec)) {
            entry.listed = self.lists;
            entry.claims |= claims;
            if !Arc::ptr_eq(&entry.name, &object.name) {
                entry.name = Arc::clone(&object.name);
            }
            return true;
        }
        let Some(form) = spec.form(key, self.version) else {
            self.reject(key.kind(), &object.name, State::Unsupported);
            return false;
        };
        let entry = self.entries.entry(key).and_modify(|entry| {
            entry.name = Arc::clone(&object.name);
            entry.declare(spec.clone(), form, query);
        });
        let entry = entry.or_insert_with(|| Entry::new(&object.name, spec, form, claims));
        entry.listed = self.lists;
        entry.claims |= claims;
        entry.set_expiry(object.expiry);
        true
    }

    fn reject(&mut self, kind: Kind, name: &Arc<str>, state: State) {
        self.rejected.push(Status { kind, name: Arc::clone(name), state });
    }

    /// Gives each group a rank above those that it leads to.
    fn rank_groups(&mut self) {
        let groups = |(key, entry): (&Key, &Entry)| match &entry.spec {
            Spec::Group(group) => Some((*key, Arc::clone(group))),
            _ => None,
        };
        let groups: Vec<_> = self.entries.iter().filter_map(groups).collect();
        let mut ranks: BTreeMap<Key, u32> = groups.iter().map(|(key, _)| (*key, 0)).collect();
        for _ in 0..MAX_CHAIN {
            let mut is_done = true;
            for (key, group) in &groups {
                let below = used_by_group(&group.buckets).filter_map(|used| ranks.get(&used));
                let rank = below.max().map_or(0, |rank| (rank + 1).min(MAX_CHAIN));
                is_done &= ranks.insert(*key, rank) == Some(rank);
            }
            if is_done {
                break;
            }
        }
        for (key, rank) in ranks {
            if let Some(entry) = self.entries.get_mut(&key) {
                entry.rank = rank;
            }
        }
    }

    /// Keeps what declared objects use, whether they are at the switch or not yet.
    pub(super) fn keep_used(&mut self, query: u32) {
        if !self.removals.is_empty() {
            let specs = self.entries.values().map(|entry| &entry.spec);
            self.removals.see_used(specs.flat_map(Spec::uses), query);
        }
    }

    /// Forgets what was known of the switch.
    pub(super) fn forget(&mut self) {
        self.entries.values_mut().for_each(Entry::forget);
        self.removals.forget();
        self.strays.clear();
    }

    /// Schedules queries for groups and meters: some may be gone.
    pub(super) fn recheck_numbered(&mut self) {
        let entries = self.entries.iter_mut().filter(|(key, _)| key.kind() != Kind::Flow);
        entries.for_each(|(_, entry)| entry.recheck());
    }

    /// Schedules queries for the flows that use a missing group or meter: the switch deleted them with it (OpenFlow 1.3.5 §6.7).
    pub(super) fn recheck_users(&mut self, now: Duration) {
        let numbered = self.entries.range(..Key::Flow(0));
        let missing = numbered.filter(|(_, entry)| entry.stage(now) == Some(Stage::Due));
        let missing: BTreeSet<Key> = missing.map(|(key, _)| *key).collect();
        if missing.is_empty() {
            return;
        }
        for (_, entry) in self.entries.range_mut(Key::Flow(0)..) {
            if entry.spec.uses().iter().any(|used| missing.contains(used)) {
                entry.recheck();
            }
        }
    }

    /// Advances without confirmation for the kinds in `no_stats`.
    pub(super) fn assume(&mut self, no_stats: [bool; 3], now: Duration) {
        let entries = self.entries.iter_mut().filter(|(key, _)| no_stats[key.kind() as usize]);
        entries.for_each(|(_, entry)| entry.assume(now));
        self.removals.assume(no_stats, now);
    }

    /// Tries flows that were refused again: there may be room now, or the group that they use.
    pub(super) fn retry_now(&mut self) {
        self.entries.values_mut().for_each(Entry::retry_now);
    }

    /// Returns the flow that is declared for a place.
    pub(super) fn at(&self, place: u64) -> Option<Key> {
        self.places.get(&place).copied()
    }

    /// Returns whether a flow is declared for the place of `flow`, and has not failed.
    pub(crate) fn has_place_of(&self, flow: &FlowMod) -> bool {
        if self.entries.is_empty() {
            return false;
        }
        let key = self.at(normal::place(flow.table_id, flow.priority, &flow.fields));
        key.and_then(|key| self.entries.get(&key)).is_some_and(|entry| !entry.has_failed())
    }

    /// Handles a flow that has a declared flow's cookie, and may be a stray.
    fn add_stray(
        &mut self,
        cookie: u64,
        place: u64,
        table: TableId,
        priority: u16,
        fields: &Match,
    ) {
        let stray = Stray { table, priority, place, cookie };
        let deletion = || flow_deletion(cookie, table, priority, fields, self.version);
        self.strays.entry(stray).or_insert_with(deletion);
    }

    /// As [`Self::add_stray`], up to the limit, and unless it stays.
    pub(super) fn find_stray(&mut self, flow: &FlowStats, place: u64, query: u32) {
        if self.keeps_rules && begins_rules(flow.cookie, flow.table_id, flow.priority) {
            self.rules_seen_in = Some(query);
            self.strays.retain(|stray, _| !is_place_of_rule(stray.table, stray.priority));
        }
        if self.keeps_strays
            || self.rules_seen_in.is_some() && is_place_of_rule(flow.table_id, flow.priority)
        {
            return;
        }
        if self.strays.len() < MAX_STRAYS {
            self.add_stray(flow.cookie, place, flow.table_id, flow.priority, &flow.fields);
        } else {
            self.has_more_strays = true;
        }
    }

    pub(super) fn has_strays(&self) -> bool {
        !self.strays.is_empty()
    }

    /// Removes the first strays, and returns their deletions. Declared objects must be settled, so that replacements come first.
    pub(super) fn take_strays(&mut self, limit: usize) -> Vec<Message> {
        let mut deletions = vec![];
        while deletions.len() < limit
            && let Some((stray, deletion)) = self.strays.pop_first()
        {
            let entry = self.entries.get(&Key::Flow(stray.cookie));
            let moved = |entry: &Entry| entry.is_settled() && entry.shown().place != stray.place;
            // Whatever is in the place of a declared flow is that flow, or will be replaced by it.
            if !self.places.contains_key(&stray.place) && entry.is_none_or(moved) {
                deletions.push(deletion);
            }
        }
        deletions
    }

    /// Returns what the objects of each kind wait for: meters, groups, flows.
    pub(super) fn tally(&self, now: Duration) -> [Tally; 3] {
        let mut tallies = [Tally::default(); 3];
        for (key, entry) in &self.entries {
            let tally = &mut tallies[key.kind() as usize];
            tally.objects += 1;
            match entry.stage(now) {
                Some(Stage::Unseen) => {
                    (tally.unseen, tally.ahead) = (tally.unseen + 1, tally.ahead + 1);
                    tally.first_unseen.get_or_insert(*key);
                }
                Some(Stage::Unverified) => {
                    tally.unseen += 1;
                    tally.first_unseen.get_or_insert(*key);
                }
                Some(Stage::Missing) => {
                    (tally.missing, tally.ahead) = (tally.missing + 1, tally.ahead + 1);
                    tally.first_missing.get_or_insert(*key);
                }
                Some(Stage::Due) => {
                    let is_first = tally.due == 0 || entry.rank < tally.first_rank;
                    if is_first {
                        tally.first_rank = entry.rank;
                    }
                    (tally.due, tally.ahead) = (tally.due + 1, tally.ahead + 1);
                }
                Some(Stage::Sent) => tally.ahead += 1,
                Some(Stage::Settled) | None => {}
            }
        }
        tallies
    }

    /// Returns the first objects of a kind that are to be sent, up to a limit; groups of one rank only.
    pub(super) fn due(&self, kind: Kind, rank: u32, limit: usize, now: Duration) -> Vec<Key> {
        let is_due = |(key, entry): &(&Key, &Entry)| {
            key.kind() == kind
                && entry.stage(now) == Some(Stage::Due)
                && (kind == Kind::Flow || entry.rank == rank)
        };
        let due = self.entries.iter().filter(is_due);
        let mut due: Vec<_> = due.map(|(key, entry)| (entry.rank, *key)).collect();
        if due.len() > limit {
            due.select_nth_unstable(limit);
            due.truncate(limit);
        }
        due.sort_unstable();
        due.into_iter().map(|(_, key)| key).collect()
    }

    /// Returns when work is next due, if ever.
    pub(super) fn wakes_at(&self) -> Option<Duration> {
        let entries = self.entries.values().filter_map(Entry::wakes_at).min();
        entries.into_iter().chain(self.removals.wakes_at()).min()
    }

    /// Returns the state of each object; `no_stats` marks kinds that the switch does not report.
    pub(super) fn states(&self, no_stats: [bool; 3]) -> Vec<Status> {
        let entries = self.entries.iter().map(|(key, entry)| Status {
            kind: key.kind(),
            name: Arc::clone(&entry.name),
            state: entry.state(no_stats[key.kind() as usize]),
        });
        entries.chain(self.rejected.iter().cloned()).chain(self.removals.states()).collect()
    }
}
