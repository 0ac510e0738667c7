//! Finds where a guest disagrees with the switch, and so with the guests that have written to it.
//!
//! A standby reads the switch's tables some time after its own guest or the owner's has written. An owner reads them after a
//! take-over, and for as long as it finds a difference.

use super::Relay;
use super::peers::InForce;
use crate::Host;
use crate::change::Key;
use crate::inventory::{Found, Inventory};
use crate::place::Place;
use crate::wanted::{Mismatch, Wanted};
use openflow::Frame;
use std::time::Duration;

/// Where a guest and the switch differ.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Disagreement {
    /// Flows, groups and meters that one side lacks, or has in another form.
    pub objects: u64,
    /// One of them, in words.
    pub example: String,
}

#[derive(Debug, Default)]
pub(super) struct Comparison {
    found: Disagreement,
    inventory: Option<Inventory>,
    /// The first and the last change that no comparison has covered.
    changes: Option<(Duration, Duration)>,
    not_before: Duration,
    /// When the guest last went without copies.
    paused_at: Duration,
}

/// Age below which a write may still be on its way from another guest.
const SETTLES_IN: Duration = Duration::from_millis(500);
/// Least time between two readings of the tables, and what each object adds to it.
const PAUSE: Duration = Duration::from_secs(1);
const PAUSE_PER_OBJECT: Duration = Duration::from_millis(2);
/// Time after which a difference is checked again, though no guest has written: flows expire.
const RECHECK_AFTER: Duration = Duration::from_secs(4);

impl Relay {
    /// Returns what the last comparison has found.
    pub fn disagreement(&self) -> &Disagreement {
        &self.comparison.found
    }

    pub(super) fn compare(&mut self, host: &mut impl Host) {
        let now = host.now();
        if let Some(inventory) = self.comparison.inventory.take_if(|it| it.is_over(now)) {
            self.conclude(&inventory, now);
        }
        if self.comparison.is_due(now) && !self.opening.is_writing() {
            let questions = Wanted::questions(&[&self.view]);
            self.comparison.inventory = Some(Inventory::begin(host, self.version, questions, now));
        }
    }

    fn conclude(&mut self, inventory: &Inventory, now: Duration) {
        let objects = u32::try_from(inventory.len()).unwrap_or(u32::MAX);
        let until = inventory.asked_at.saturating_sub(SETTLES_IN);
        self.comparison.not_before = now + PAUSE + PAUSE_PER_OBJECT * objects;
        self.comparison.changes.take_if(|(_, last)| *last <= until);
        if !inventory.is_whole() {
            return;
        }
        // A guest cannot know what others have learnt before it connected, or while its node was no standby.
        let should_know = |found: &Found| {
            let key = || Key::Flow(Place::of(&found.flow));
            !inventory.had_at(found, self.opened_at.max(self.comparison.paused_at))
                || matches!(&self.in_force, InForce::Other(other) if other.has(&key()))
        };
        let mismatches = self.view.mismatches(inventory, until, should_know);
        if mismatches.is_empty() {
            self.reload.agree(until);
        }
        let example = mismatches.iter().min().map(|(mismatch, key)| match mismatch {
            Mismatch::Different => format!("it wants {key} otherwise"),
            Mismatch::Missing => format!("it wants {key}, which the switch lacks"),
            Mismatch::Unknown => format!("it has not added {key}"),
        });
        self.comparison.found =
            Disagreement { objects: mismatches.len() as u64, example: example.unwrap_or_default() };
    }
}

impl Comparison {
    /// Records that the guest gets no copies now.
    pub(super) fn pause(&mut self, now: Duration) {
        (self.found, self.paused_at) = (Disagreement::default(), now);
    }

    pub(super) fn note_change(&mut self, now: Duration) {
        self.changes.get_or_insert((now, now)).1 = now;
    }

    /// Records a change that has gone to the switch, and so can only end a difference.
    pub(super) fn note_sent(&mut self, now: Duration) {
        if self.found.objects > 0 {
            self.note_change(now);
        }
    }

    /// Takes in a message if it answers a question; returns whether it does.
    pub(super) fn hear(&mut self, frame: &Frame) -> bool {
        self.inventory.as_mut().is_some_and(|inventory| inventory.hear(frame))
    }

    fn is_due(&self, now: Duration) -> bool {
        let has_changed = self.changes.is_some_and(|(first, _)| now >= first + SETTLES_IN);
        let may_have_expired = self.found.objects > 0 && now >= self.not_before + RECHECK_AFTER;
        self.inventory.is_none() && now >= self.not_before && (has_changed || may_have_expired)
    }
}
