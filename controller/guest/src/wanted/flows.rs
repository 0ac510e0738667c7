//! The flows that a guest wants.

use super::{Full, Mismatch, Request};
use crate::change::Key;
use crate::inventory::{Found, Inventory};
use crate::place::{Filter, Place, deletes, does_the_same, is_permanent};
use crate::reserved;
use openflow::{
    BufferId, FlowMod, FlowModCommand, FlowModFlags, FlowRemoved, FlowRemovedReason, Instructions,
    Message, Version, Xid,
};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// The flows that a guest has added, and its changes to flows that others have added.
#[derive(Debug)]
pub(super) struct Flows {
    version: Version,
    entries: BTreeMap<Place, Entry>,
    sweeps: VecDeque<Sweep>,
    /// Places of entries that a sweep deleted by their cookies or actions, and when. The switch may have an older flow there,
    /// which the entry would have replaced and the sweep does not select.
    emptied: BTreeMap<Place, Duration>,
    /// Whether only the entries matter, and no sweep is remembered.
    is_view: bool,
    /// Whether a flow is not among the entries, as one that found no room. An unknown flow may be wanted then, so none is deleted.
    is_partial: bool,
    expired_at: Duration,
}

#[derive(Debug)]
struct Entry {
    flow: FlowMod,
    xid: Option<Xid>,
    at: Duration,
    /// When the switch was last known to have a flow in its place, which then was not idle.
    seen_at: Duration,
}

/// A suppressed modification or deletion. It concerns the flows that the switch had at the time.
#[derive(Debug)]
struct Sweep {
    filter: Filter,
    /// The new instructions; nothing for a deletion.
    instructions: Option<Instructions>,
    /// The new cookie: a modification sets it in OpenFlow 1.0.
    cookie: Option<u64>,
    at: Duration,
}

/// Flows that are remembered for one switch.
const MAX_FLOWS: usize = 250_000;
/// Sweeps that are remembered; the oldest is forgotten first.
const MAX_SWEEPS: usize = 4_096;
/// Time between two searches for flows that have timed out.
const EXPIRE_EVERY: Duration = Duration::from_secs(10);

impl Flows {
    pub(super) fn new(version: Version, is_view: bool) -> Self {
        Self {
            version,
            entries: BTreeMap::new(),
            sweeps: VecDeque::new(),
            emptied: BTreeMap::new(),
            is_view,
            is_partial: false,
            expired_at: Duration::ZERO,
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &FlowMod> {
        self.entries.values().map(|entry| &entry.flow)
    }

    /// Returns the entries that the change replaces or deletes.
    pub(super) fn note(
        &mut self,
        xid: Option<Xid>,
        change: &FlowMod,
        at: Duration,
    ) -> Result<Vec<Message>, Full> {
        if change.command == FlowModCommand::Add {
            return self.add(xid, change, at);
        }
        let instructions = (!deletes(change)).then(|| change.instructions.clone());
        let is_old_modification = self.version == Version::V1_0 && !deletes(change);
        // Open vSwitch takes all ones for "leave the cookie".
        let cookie = Some(change.cookie).filter(|it| is_old_modification && *it != u64::MAX);
        let sweep = Sweep { filter: Filter::of(change), instructions, cookie, at };
        let displaced = self.apply(&sweep);
        // A modification that selects nothing is an addition (OpenFlow 1.0.0 §4.6).
        if is_old_modification && displaced.is_empty() {
            self.add(xid, change, at)?;
        }
        if !self.is_view {
            self.remember(sweep)?;
        }
        Ok(displaced)
    }

    pub(super) fn has(&self, place: &Place) -> bool {
        self.entries.contains_key(place)
    }

    pub(super) fn has_lasting(&self, filter: &Filter, count: usize) -> bool {
        let candidates = match filter.only_place() {
            Some(place) => self.entries.range(place..=place),
            None => self.entries.range::<Place, _>(..),
        };
        let lasting = candidates
            .filter(|(_, entry)| is_permanent(&entry.flow) && filter.selects(&entry.flow));
        lasting.take(count).count() == count
    }

    pub(super) fn lose_track(&mut self) {
        self.is_partial = true;
    }

    pub(super) fn forget_at(&mut self, flow: &FlowMod) {
        self.entries.remove(&Place::of(flow));
    }

    pub(super) fn forget(&mut self, is_gone: impl Fn(&FlowMod) -> bool) {
        self.entries.retain(|_, entry| !is_gone(&entry.flow));
    }

    /// Forgets a flow that the switch has ended by itself. A deletion is some guest's request, and may precede this one's addition.
    pub(super) fn removed(&mut self, removed: &FlowRemoved) {
        use FlowRemovedReason as Reason;
        if matches!(removed.reason, Reason::IDLE_TIMEOUT | Reason::HARD_TIMEOUT | Reason::EVICTION)
        {
            let place = Place::new(removed.table_id, removed.priority, &removed.fields);
            if self.entries.get(&place).is_some_and(|entry| !is_permanent(&entry.flow)) {
                self.entries.remove(&place);
            }
        }
    }

    pub(super) fn expire(&mut self, now: Duration) {
        if now >= self.expired_at + EXPIRE_EVERY {
            self.expired_at = now;
            self.entries.retain(|_, entry| entry.is_alive(now));
        }
    }

    /// Returns the additions, and the changes to flows that the guest has not added.
    pub(super) fn difference(&self, inventory: &Inventory) -> (Vec<Request>, Vec<Request>) {
        let now = inventory.asked_at;
        let (mut present, mut changes) = (BTreeSet::new(), Vec::new());
        for found in inventory.flows() {
            let place = Place::of(&found.flow);
            match self.entries.get(&place).filter(|entry| entry.is_alive(now)) {
                Some(entry) => {
                    present.extend(does_the_same(&entry.flow, &found.flow).then_some(place))
                }
                None => changes.extend(self.change_of(found, inventory)),
            }
        }
        let missing = self.entries.iter().filter(|(place, it)| {
            it.is_alive(now) && !present.contains(place) && !it.modifies_others(inventory)
        });
        // Later tables and higher priorities come first, so that no packet meets half a pipeline.
        (missing.rev().map(|(_, entry)| entry.addition(now)).collect(), changes)
    }

    /// See [`Wanted::mismatches`](super::Wanted::mismatches).
    pub(super) fn mismatches(
        &mut self,
        inventory: &Inventory,
        until: Duration,
        should_know: impl Fn(&Found) -> bool,
    ) -> Vec<(Mismatch, Key)> {
        let (now, mut all, mut known) = (inventory.asked_at, Vec::new(), BTreeSet::new());
        for (place, entry) in &mut self.entries {
            let found = inventory.flow_at(&entry.flow);
            if let Some(found) = found {
                entry.seen_at = now;
                known.insert(Place::of(&found.flow));
            }
            let mismatch = match found {
                _ if entry.at > until || !entry.is_alive(now) => continue,
                Some(found)
                    if does_the_same(&entry.flow, &found.flow)
                        || !inventory.had_at(found, until) =>
                {
                    continue;
                }
                Some(_) => Mismatch::Different,
                // A flow with a timeout may have ended.
                None if !is_permanent(&entry.flow) || entry.modifies_others(inventory) => continue,
                None => Mismatch::Missing,
            };
            all.push((mismatch, Key::Flow(place.clone())));
        }
        let counts = |found: &&Found| {
            !self.is_partial
                && is_permanent(&found.flow)
                && inventory.had_at(found, until)
                && should_know(found)
        };
        let others = inventory.flows_of_guests().filter(counts).map(|found| Place::of(&found.flow));
        all.extend(
            others
                .filter(|place| !known.contains(place))
                .map(|place| (Mismatch::Unknown, Key::Flow(place))),
        );
        all
    }

    fn add(
        &mut self,
        xid: Option<Xid>,
        flow: &FlowMod,
        at: Duration,
    ) -> Result<Vec<Message>, Full> {
        let place = Place::of(flow);
        if self.entries.len() >= MAX_FLOWS && !self.has(&place) {
            self.is_partial = true;
            return Err(Full);
        }
        let old = self.entries.insert(place, Entry { flow: flow.clone(), xid, at, seen_at: at });
        Ok(old.map(|old| old.object()).into_iter().collect())
    }

    /// Changes the entries that `sweep` selects; returns them as they were.
    fn apply(&mut self, sweep: &Sweep) -> Vec<Message> {
        let candidates = match sweep.filter.only_place() {
            Some(place) => self.entries.range_mut(place..=place),
            None => self.entries.range_mut::<Place, _>(..),
        };
        let (mut displaced, mut deleted) = (Vec::new(), Vec::new());
        for (place, entry) in candidates.filter(|(_, entry)| sweep.filter.selects(&entry.flow)) {
            displaced.push(entry.object());
            if !sweep.modify(&mut entry.flow) {
                deleted.push(place.clone());
            }
        }
        for place in deleted {
            self.entries.remove(&place);
            if !self.is_view && !sweep.filter.goes_by_place() && self.emptied.len() < MAX_FLOWS {
                self.emptied.insert(place, sweep.at);
            }
        }
        self.is_partial &= !(sweep.instructions.is_none() && sweep.filter.selects_all());
        displaced
    }

    fn remember(&mut self, sweep: Sweep) -> Result<(), Full> {
        // Guests repeat their deletions, and the last one covers the others.
        let is_repeated = |old: &Sweep| old.instructions.is_none() && old.filter == sweep.filter;
        // A modification in between may have changed the port or group by which a deletion selects.
        if sweep.instructions.is_none() && !sweep.filter.looks_at_actions() {
            self.sweeps.retain(|old| !is_repeated(old));
        }
        self.sweeps.push_back(sweep);
        if self.sweeps.len() > MAX_SWEEPS {
            self.sweeps.pop_front();
            return Err(Full);
        }
        Ok(())
    }

    /// Returns what is to be done with a flow of the switch that the guest has not added.
    fn change_of(&self, found: &Found, inventory: &Inventory) -> Option<Request> {
        let old = &found.flow;
        if self.is_partial || reserved::is_flow(old.cookie, &old.fields, old.hard_timeout) {
            return None;
        }
        let mut flow = old.clone();
        let is_emptied =
            self.emptied.get(&Place::of(old)).is_some_and(|at| inventory.had_at(found, *at));
        let mut sweeps = self.sweeps.iter().filter(|sweep| inventory.had_at(found, sweep.at));
        let change =
            if is_emptied || sweeps.any(|it| it.filter.selects(&flow) && !it.modify(&mut flow)) {
                FlowMod { command: FlowModCommand::DeleteStrict, cookie: 0, ..flow }
                    .with_instructions([])
            } else if does_the_same(&flow, old) {
                return None;
            } else {
                FlowMod { command: FlowModCommand::ModifyStrict, ..flow }
            };
        Some(Request { xid: None, message: Message::FlowMod(change) })
    }
}

impl Sweep {
    /// Changes a flow; returns `false` if the sweep deletes it.
    fn modify(&self, flow: &mut FlowMod) -> bool {
        let Some(instructions) = &self.instructions else { return false };
        flow.instructions.clone_from(instructions);
        flow.cookie = self.cookie.unwrap_or(flow.cookie);
        true
    }
}

impl Entry {
    /// Returns whether the switch would still have the flow, even if no packet had used it.
    fn is_alive(&self, now: Duration) -> bool {
        let lasts = |seconds: u16, since: Duration| {
            seconds == 0 || now < since + Duration::from_secs(seconds.into())
        };
        lasts(self.flow.idle_timeout, self.seen_at) && lasts(self.flow.hard_timeout, self.at)
    }

    /// Returns whether the entry is a modification of OpenFlow 1.0 that selects flows of other guests, and so adds none.
    fn modifies_others(&self, inventory: &Inventory) -> bool {
        let filter = || Filter::of(&self.flow);
        self.flow.command == FlowModCommand::Modify
            && inventory.flow_at(&self.flow).is_none()
            && inventory
                .flows_of_guests()
                .any(|found| inventory.had_at(found, self.at) && filter().selects(&found.flow))
    }

    fn object(&self) -> Message {
        Message::FlowMod(FlowMod { command: FlowModCommand::Add, ..self.flow.clone() })
    }

    /// Returns the write that adds the flow for the rest of its life.
    fn addition(&self, now: Duration) -> Request {
        let age_s = u16::try_from(now.saturating_sub(self.at).as_secs()).unwrap_or(u16::MAX);
        let flow = FlowMod {
            command: FlowModCommand::Add,
            buffer_id: BufferId::NO_BUFFER,
            flags: self.flow.flags - FlowModFlags::CHECK_OVERLAP,
            hard_timeout: self.flow.hard_timeout.saturating_sub(age_s),
            ..self.flow.clone()
        };
        Request { xid: self.xid, message: Message::FlowMod(flow) }
    }
}
