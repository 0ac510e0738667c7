//! The flows that a guest wants.

use super::{Full, Request};
use crate::inventory::Inventory;
use crate::place::{Filter, Place, deletes};
use crate::reserved;
use network::declared::cookie;
use openflow::{
    Action, BufferId, FlowMod, FlowModCommand, FlowModFlags, FlowRemoved, FlowRemovedReason,
    Instruction, Instructions, Message, PortNo, Version, Xid,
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
    /// When the guest deleted all flows to join the others.
    joined_at: Option<Duration>,
    /// Whether a flow found no room. An unknown flow may be wanted then, so none is deleted.
    is_partial: bool,
    expired_at: Duration,
}

#[derive(Debug)]
struct Entry {
    flow: FlowMod,
    xid: Option<Xid>,
    at: Duration,
}

/// A suppressed modification or deletion. It concerns the flows that the switch had at the time.
#[derive(Debug)]
struct Sweep {
    filter: Filter,
    /// The new instructions; nothing for a deletion.
    instructions: Option<Instructions>,
    at: Duration,
}

/// Flows that are remembered for one switch.
const MAX_FLOWS: usize = 250_000;
/// Sweeps that are remembered; the oldest is forgotten first.
const MAX_SWEEPS: usize = 4_096;
/// Time between two searches for flows that have timed out.
const EXPIRE_EVERY: Duration = Duration::from_secs(10);
/// Age below which an unknown flow stays: this guest may be about to add it too.
const RECENT: Duration = Duration::from_secs(2);

impl Flows {
    pub(super) fn new(version: Version) -> Self {
        let (entries, sweeps) = (BTreeMap::new(), VecDeque::new());
        Self {
            version,
            entries,
            sweeps,
            emptied: BTreeMap::new(),
            joined_at: None,
            is_partial: false,
            expired_at: Duration::ZERO,
        }
    }

    pub(super) fn note(
        &mut self,
        xid: Option<Xid>,
        change: &FlowMod,
        at: Duration,
        is_sent: bool,
    ) -> Result<(), Full> {
        if change.command == FlowModCommand::Add {
            return self.add(xid, change, at, is_sent);
        }
        let instructions = (!deletes(change)).then(|| change.instructions.clone());
        let sweep = Sweep { filter: Filter::of(change), instructions, at };
        let has_changed = self.apply(&sweep, is_sent);
        // A modification that selects nothing is an addition (OpenFlow 1.0.0 §4.6).
        if self.version == Version::V1_0 && !has_changed && !deletes(change) {
            self.add(xid, change, at, is_sent)?;
        }
        if is_sent { Ok(()) } else { self.remember(sweep) }
    }

    pub(super) fn join(&mut self, at: Duration) {
        *self = Self { joined_at: Some(at), ..Self::new(self.version) };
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
    pub(super) fn difference(
        &self,
        inventory: &Inventory,
        claims: bool,
    ) -> (Vec<Request>, Vec<Request>) {
        let now = inventory.asked_at;
        let (mut present, mut changes) = (BTreeSet::new(), Vec::new());
        let cleared_at = self.joined_at.filter(|_| !self.has_same_permanent_flows(inventory));
        for (found, age) in &inventory.flows {
            let place = Place::of(found);
            match self.entries.get(&place).filter(|entry| entry.is_alive(now)) {
                Some(entry) => present.extend(does_the_same(&entry.flow, found).then_some(place)),
                None => changes.extend(self.change_of(found, *age, now, claims, cleared_at)),
            }
        }
        let missing =
            self.entries.iter().filter(|(place, it)| it.is_alive(now) && !present.contains(place));
        // Later tables and higher priorities come first, so that no packet meets half a pipeline.
        (missing.rev().map(|(_, entry)| entry.addition(now)).collect(), changes)
    }

    pub(super) fn settle(&mut self, claims: bool) {
        self.sweeps.clear();
        self.emptied.clear();
        self.joined_at = None;
        self.is_partial &= claims;
        self.forget(|flow| !claims || !is_permanent(flow));
    }

    fn add(
        &mut self,
        xid: Option<Xid>,
        flow: &FlowMod,
        at: Duration,
        is_sent: bool,
    ) -> Result<(), Full> {
        let place = Place::of(flow);
        self.entries.remove(&place);
        if is_sent && !is_permanent(flow) {
            return Ok(());
        }
        if self.entries.len() >= MAX_FLOWS {
            self.is_partial = true;
            return Err(Full);
        }
        self.entries.insert(place, Entry { flow: flow.clone(), xid, at });
        Ok(())
    }

    /// Changes the entries that `sweep` selects; returns whether there are any.
    fn apply(&mut self, sweep: &Sweep, is_sent: bool) -> bool {
        let candidates = match sweep.filter.only_place() {
            Some(place) => self.entries.range_mut(place..=place),
            None => self.entries.range_mut::<Place, _>(..),
        };
        let (mut has_changed, mut deleted) = (false, Vec::new());
        for (place, entry) in candidates.filter(|(_, entry)| sweep.filter.selects(&entry.flow)) {
            has_changed = true;
            match &sweep.instructions {
                Some(instructions) => entry.flow.instructions.clone_from(instructions),
                None => deleted.push(place.clone()),
            }
        }
        for place in deleted {
            self.entries.remove(&place);
            if !is_sent && !sweep.filter.goes_by_place() && self.emptied.len() < MAX_FLOWS {
                self.emptied.insert(place, sweep.at);
            }
        }
        self.is_partial &= !(sweep.instructions.is_none() && sweep.filter.selects_all());
        has_changed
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

    fn has_same_permanent_flows(&self, inventory: &Inventory) -> bool {
        let mut found = inventory.flows.iter().map(|(flow, _)| flow).filter(|flow| {
            is_permanent(flow) && !reserved::is_flow(flow.cookie, &flow.fields, flow.hard_timeout)
        });
        let wanted = self.entries.values().filter(|entry| is_permanent(&entry.flow));
        let is_wanted = |flow| {
            self.entries.get(&Place::of(flow)).is_some_and(|it| does_the_same(&it.flow, flow))
        };
        found.clone().count() == wanted.count() && found.all(is_wanted)
    }

    /// Returns what is to be done with a flow of the switch that the guest has not added.
    fn change_of(
        &self,
        found: &FlowMod,
        age: Duration,
        now: Duration,
        claims: bool,
        cleared_at: Option<Duration>,
    ) -> Option<Request> {
        let strict = |command| FlowMod { command, cookie: 0, ..found.clone() };
        let request = |change| Some(Request { xid: None, message: Message::FlowMod(change) });
        let deletion = || request(strict(FlowModCommand::DeleteStrict).with_instructions([]));
        // Flows that built-in forwarding has left would bypass the guest.
        if cookie::is_batons(found.cookie) {
            return deletion();
        }
        if self.is_partial || reserved::is_flow(found.cookie, &found.fields, found.hard_timeout) {
            return None;
        }
        let emptied_at = self.emptied.get(&Place::of(found)).copied().max(cleared_at);
        let is_emptied = emptied_at.is_some_and(|at| at + age >= now);
        if is_emptied || (claims && is_permanent(found) && age >= RECENT) {
            return deletion();
        }
        let mut flow = found.clone();
        for sweep in self.sweeps.iter().filter(|sweep| sweep.at + age >= now) {
            if sweep.filter.selects(&flow) {
                let Some(instructions) = &sweep.instructions else { return deletion() };
                flow.instructions.clone_from(instructions);
            }
        }
        if does_the_same(&flow, found) {
            return None;
        }
        request(strict(FlowModCommand::ModifyStrict).with_instructions(flow.instructions))
    }
}

impl Entry {
    /// Returns whether the switch would still have the flow, even if no packet had used it.
    fn is_alive(&self, now: Duration) -> bool {
        let lasts =
            |seconds: u16| seconds == 0 || now < self.at + Duration::from_secs(seconds.into());
        lasts(self.flow.idle_timeout) && lasts(self.flow.hard_timeout)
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

pub(super) fn is_permanent(flow: &FlowMod) -> bool {
    (flow.idle_timeout, flow.hard_timeout) == (0, 0)
}

/// Returns whether one flow can stand for the other. The lengths of timeouts do not count: Faucet chooses them at random.
fn does_the_same(one: &FlowMod, other: &FlowMod) -> bool {
    let state_key = |flow: &FlowMod| {
        let instructions: BTreeSet<_> =
            flow.instructions.iter().cloned().filter_map(plain).collect();
        (flow.cookie, is_permanent(flow), instructions)
    };
    state_key(one) == state_key(other)
}

/// Returns an instruction without what has no effect, which a switch need not report.
fn plain(mut instruction: Instruction) -> Option<Instruction> {
    let (Instruction::ApplyActions(actions) | Instruction::WriteActions(actions)) =
        &mut instruction
    else {
        return Some(instruction);
    };
    for action in actions.iter_mut() {
        if let Action::Output { port, max_len } = action
            && *port != PortNo::CONTROLLER
        {
            *max_len = 0;
        }
    }
    (!actions.is_empty()).then_some(instruction)
}
