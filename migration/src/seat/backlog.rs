//! The backlog: packet-ins that the gate has let through, and that this node has not answered yet.
//!
//! ```text
//!   switch ──> gate ──> backlog ──a few at once──> applications, guest or forwarding
//!                          └──at the cut of a hand-over──> the winner's backlog
//! ```
//!
//! All other messages of the switch are handled as they come, so a marker does not wait for the backlog.

use super::packets::Held;
use crate::gate::Limit;
use std::collections::VecDeque;
use std::time::Duration;

/// The packet-ins of a switch that wait for this node's answer.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Backlog {
    /// How many there are.
    pub packets: usize,
    /// How long the oldest has waited.
    pub waited: Duration,
}

/// The backlog of one seat, in the switch's order.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(super) struct Queue {
    /// Each with the time of its arrival.
    entries: VecDeque<(Held, Duration)>,
    bytes: usize,
    limit: Limit,
    /// How many may be answered now, if the driver decides that.
    allowed: Option<usize>,
    /// Whether answers pause, so that a source reaches its marker sooner.
    reads_ahead: bool,
    /// Answers that are due before a long backlog takes further packet-ins.
    debt: usize,
}

/// Answers that a long backlog gives for each packet-in that it takes. So it shrinks, and the switch is still read: otherwise the
/// switch would end the connection of a node that has taken over a long one.
const ANSWERS_A_READ: usize = 2;

impl Queue {
    pub(super) fn new(limit: Limit) -> Self {
        Self {
            entries: VecDeque::new(),
            bytes: 0,
            limit,
            allowed: None,
            reads_ahead: false,
            debt: 0,
        }
    }

    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn get(&self, place: usize) -> Option<&Held> {
        self.entries.get(place).map(|(held, _)| held)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Held> {
        self.entries.iter().map(|(held, _)| held)
    }

    pub(super) fn describe(&self, now: Duration) -> Backlog {
        let waited = self.entries.front().map(|(_, since)| now.saturating_sub(*since));
        Backlog { packets: self.len(), waited: waited.unwrap_or_default() }
    }

    /// Returns whether it has reached its limit.
    pub(super) fn is_full(&self) -> bool {
        self.len() >= self.limit.packets || self.bytes >= self.limit.bytes
    }

    /// Returns whether it has reached half of it. The other half is for reading ahead to a marker.
    pub(super) fn is_long(&self) -> bool {
        self.len() * 2 >= self.limit.packets || self.bytes * 2 >= self.limit.bytes
    }

    /// Returns whether the switch must not be read outside of hand-overs.
    pub(super) fn is_congested(&self) -> bool {
        self.is_long() && self.debt > 0
    }

    /// Returns whether something else than applications decides when packet-ins are answered.
    #[inline]
    pub(super) fn is_paced(&self) -> bool {
        self.allowed.is_some() || self.reads_ahead
    }

    /// Returns whether that lets the next one be answered.
    pub(super) fn may_answer(&self) -> bool {
        self.allowed != Some(0) && (!self.reads_ahead || self.is_long())
    }

    pub(super) fn allow(&mut self, answers: usize) {
        self.allowed = Some(answers);
    }

    pub(super) fn read_ahead(&mut self, reads_ahead: bool) {
        self.reads_ahead = reads_ahead;
    }

    pub(super) fn push(&mut self, held: Held, now: Duration) {
        self.debt = if self.is_long() { self.debt + ANSWERS_A_READ } else { 0 };
        self.bytes += held.bytes();
        self.entries.push_back((held, now));
    }

    /// Adds the time that the first entries have waited at another node. They are taken to have come at even intervals.
    pub(super) fn backdate(&mut self, moved: Backlog) {
        for (left, (_, since)) in (1..=moved.packets).rev().zip(&mut self.entries) {
            *since = since.saturating_sub(moved.waited.mul_f64(left as f64 / moved.packets as f64));
        }
    }

    /// Lets the switch be read, whatever the gate has just released.
    pub(super) fn forgive(&mut self) {
        self.debt = 0;
    }

    /// Takes the oldest entry out, to answer it.
    pub(super) fn pop(&mut self) -> Option<(Held, Duration)> {
        self.debt = self.debt.saturating_sub(1);
        let entry = self.entries.pop_front()?;
        self.bytes -= entry.0.bytes();
        self.allowed = self.allowed.map(|allowed| allowed.saturating_sub(1));
        Some(entry)
    }

    /// Puts back an entry whose answer the fence has stopped.
    pub(super) fn put_back(&mut self, entry: (Held, Duration)) {
        self.bytes += entry.0.bytes();
        self.entries.push_front(entry);
    }

    pub(super) fn take_all(&mut self) -> VecDeque<Held> {
        (self.bytes, self.debt, self.reads_ahead) = (0, 0, false);
        std::mem::take(&mut self.entries).into_iter().map(|(held, _)| held).collect()
    }

    /// Frees the memory of a burst that is over.
    pub(super) fn shrink(&mut self) {
        if self.is_empty() {
            self.entries.shrink_to_fit();
        }
    }
}
