//! A guest that reads its configuration again while it stays connected, as Faucet does.
//!
//! Guests reload at different times, and one that computes for long loses the switch meanwhile. So its writes may reach the switch in
//! part, or not at all. Until the switch is seen to agree, each take-over therefore installs all lasting flows of the guest, and
//! removes the others that the reload has deleted.
//!
//! This concerns only a guest that has deleted all flows before, and so counts on knowing every flow. A deletion alone is
//! no reload: a user may have asked one guest for it.

use crate::change::Change;
use crate::inventory::Inventory;
use crate::place::{Filter, deletes, is_permanent};
use crate::wanted::{Difference, Request, Wanted};
use openflow::{FlowMod, Message, Version};
use std::time::Duration;

#[derive(Debug, Default)]
pub(crate) struct Reload {
    knows_all: bool,
    /// Its latest deletions, and how many lasting flows it has added right after them.
    begun: Option<(Deletions, usize)>,
    /// This guest's reload, until the switch agrees with it.
    own: Option<Deletions>,
    /// That of the owner's guest, until it has had the time to finish.
    owners: Option<Deletions>,
    /// Until when the guest is taken to answer packet-ins, although it is behind.
    answers_until: Duration,
}

/// The deletions of a reload, and the time of its last write.
#[derive(Debug, Default)]
struct Deletions(Vec<FlowMod>, Duration);

/// Deletions that are kept. Beyond that, a deletion of all flows stands for them.
const MAX_DELETIONS: usize = 1_024;
/// A reload replaces at least so many flows at once.
const MIN_FLOWS: usize = 2;
/// A guest that answers an echo this long after its deletion has sent the flows that replace the deleted ones.
const FINISHES_IN: Duration = Duration::from_secs(2);

/// A flow that follows an answer within this time belongs to the next one.
const BETWEEN_ANSWERS: Duration = Duration::from_millis(100);

impl Reload {
    pub(crate) fn note_opening(&mut self, change: &Change<'_>) {
        self.knows_all |= change.deletes_all_flows();
    }

    /// Takes in a later write; returns whether it must not count as a late answer.
    ///
    /// A reload deletes lasting flows and adds others, or does either after a silence, while the guest `is_behind`.
    pub(crate) fn note(
        &mut self,
        change: &Change<'_>,
        view: &Wanted,
        is_behind: bool,
        now: Duration,
    ) -> bool {
        self.note_opening(change);
        let deletion = self.deletion(change, view, 1);
        let adds = matches!(change, Change::Flow(flow) if change.is_put() && is_permanent(flow));
        let is_lasting = deletion.is_some() || self.knows_all && adds;
        self.begun.take_if(|(Deletions(_, at), _)| *at + FINISHES_IN <= now);
        let was_silent = is_behind && now >= self.answers_until;
        if deletion.is_some()
            || is_lasting && (was_silent || self.is_open() || self.begun.is_some())
        {
            let (deletions, added) = self.begun.get_or_insert_default();
            deletions.add(deletion, now);
            *added += usize::from(adds);
            if *added >= MIN_FLOWS || is_behind || self.own.is_some() {
                let begun = self.begun.take().map(|(deletions, _)| deletions);
                self.open(begun, now);
            }
        }
        is_lasting && is_behind || change.deletes_all_flows()
    }

    /// Records that the guest answers a packet-in, which it does not do in the middle of a reload.
    /// Flows that it has only added were therefore late answers.
    pub(crate) fn note_answer(&mut self, now: Duration) {
        (self.begun, self.answers_until) = (None, now + BETWEEN_ANSWERS);
        self.own.take_if(|Deletions(deletions, _)| deletions.is_empty());
    }

    /// Takes in a write of the owner's guest. The opening covers a deletion of all flows.
    pub(crate) fn note_owners(&mut self, change: &Change<'_>, view: &Wanted, now: Duration) {
        if let Some(deletion) =
            self.deletion(change, view, MIN_FLOWS).filter(|_| !change.deletes_all_flows())
        {
            self.owners.get_or_insert_default().add(Some(deletion), now);
        }
    }

    /// Records that the owner's guest has answered an echo request of this time.
    pub(crate) fn confirm(&mut self, asked_at: Duration) {
        self.owners.take_if(|Deletions(_, at)| *at + FINISHES_IN <= asked_at);
    }

    /// Takes over the reload that a failed owner's guest has left unfinished.
    pub(crate) fn inherit(&mut self, now: Duration) {
        let unfinished = self.owners.take();
        self.open(unfinished, now);
    }

    fn open(&mut self, begun: Option<Deletions>, now: Duration) {
        if let Some(Deletions(deletions, _)) = begun {
            let own = self.own.get_or_insert_default();
            deletions.iter().map(Some).chain([None]).for_each(|deletion| own.add(deletion, now));
        }
    }

    /// Records that the switch agrees with all that the guest has written until then.
    pub(crate) fn agree(&mut self, until: Duration) {
        self.own.take_if(|Deletions(_, at)| *at <= until);
    }

    pub(crate) fn is_open(&self) -> bool {
        self.own.is_some()
    }

    /// Returns the writes that give the switch the guest's configuration, if a reload is open.
    pub(crate) fn difference(
        &self,
        version: Version,
        view: &Wanted,
        inventory: &Inventory,
    ) -> Option<Difference> {
        let mut deleted = Wanted::new(version);
        for flow in &self.own.as_ref().filter(|_| inventory.is_whole())?.0 {
            // There is room for more deletions than are kept here.
            let _ = deleted.note(
                &Request { xid: None, message: Message::FlowMod(flow.clone()) },
                inventory.asked_at,
            );
        }
        let mut difference = deleted.difference(inventory).with_puts_of(view.difference(inventory));
        difference.retain(version, |change| match change {
            Change::Flow(flow) if change.is_put() => is_permanent(flow),
            Change::Flow(_) => !view.has(change),
            _ => true,
        });
        Some(difference)
    }

    fn deletion<'a>(
        &self,
        change: &'a Change<'_>,
        view: &Wanted,
        flows: usize,
    ) -> Option<&'a FlowMod> {
        let Change::Flow(flow) = change else { return None };
        let removes_any =
            || change.deletes_all_flows() || view.has_lasting(&Filter::of(flow), flows);
        (self.knows_all && deletes(flow) && removes_any()).then_some(flow)
    }
}

impl Deletions {
    fn add(&mut self, deletion: Option<&FlowMod>, now: Duration) {
        if self.0.len() == MAX_DELETIONS {
            self.0 = vec![FlowMod::delete()];
        }
        self.0.extend(deletion.cloned());
        self.1 = now;
    }
}
