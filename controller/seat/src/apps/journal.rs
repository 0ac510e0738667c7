//! The removed flows and changed ports that a node has heard of, for one application.
//!
//! The switch reports them to every node in the same order, but not in order with the marker of a hand-over. So each node keeps
//! them, and the owner's [`Cursor`] says how far they are handled.
//!
//! A node that begins to follow does not know the numbers of its reports. The owner therefore *pins* them: it says how many it had
//! heard at a checkpoint that both have got.

use super::digest;
use crate::stream::Stamp;
use baton_app::protocol::Event;
use std::collections::VecDeque;
use std::time::Duration;

/// How many reports have been handled, and the identity of the last. Equal reports are common, so it takes both.
pub(crate) type Cursor = (u64, u64);

#[derive(Clone, Debug, Default)]
pub(crate) struct Journal {
    reports: VecDeque<Report>,
    /// The first that is not handled, and how many from there on are on their way.
    handled: usize,
    asked: usize,
    /// The cursor's count that `handled` stands for.
    count: Option<u64>,
    /// Whether that count is known, and not inferred from the identities.
    is_pinned: bool,
    /// Until then, the digest of each checkpoint and the reports before it, also dropped ones.
    checkpoints: VecDeque<(u64, usize)>,
    dropped: usize,
}

#[derive(Clone, Debug)]
pub(crate) struct Report {
    pub(crate) event: Event,
    pub(crate) after: Place,
    id: u64,
    heard_at: Duration,
}

/// The packet-in before a report.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Place {
    Stamp(Stamp),
    /// Without copies: the turns that this node's backlog will have had with it.
    Turn(u64),
}

/// Reports that wait; further ones are lost.
const MAX_REPORTS: usize = 262_144;
/// Handled reports that stay. The switch may not have confirmed this node's last answers.
const KEPT: usize = 256;
/// Checkpoints that may pass before the owner has pinned one.
const MAX_CHECKPOINTS: usize = 1_024;
/// How long a node keeps reports while it does not know the cursor.
const KEPT_FOR: Duration = Duration::from_secs(30);

/// Returns what tells an event from others at every node.
pub fn identity(event: &Event) -> u64 {
    match event {
        Event::Packet(it) => digest(&(0, it.in_port.0, &it.data[..])),
        Event::Port(it) => digest(&(1, it.number.0, it.is_up)),
        Event::Removed(it) => digest(&(2, &it.fields, it.table, it.priority, it.bytes, it.age)),
        Event::Timer(name) => digest(&(3, name)),
        Event::Result { name, .. } => digest(&(4, name)),
        Event::Error(why) => digest(&(5, why)),
        Event::Changed => 6,
        Event::Gained => 7,
        Event::Tick | Event::FlowRemoved(_) | Event::Work { .. } | Event::Request(_) => 8,
    }
}

impl Journal {
    /// Adds a report; returns whether there was room.
    pub(crate) fn hear(&mut self, event: Event, after: Place, heard_at: Duration) -> bool {
        let has_room = self.reports.len() < MAX_REPORTS;
        self.reports.extend(has_room.then(|| Report {
            id: identity(&event),
            event,
            after,
            heard_at,
        }));
        has_room
    }

    pub(crate) fn is_pinned(&self) -> bool {
        self.is_pinned
    }

    pub(crate) fn unpin(&mut self) {
        self.is_pinned = false;
    }

    /// Returns the count that the cursor will have after all that was heard.
    pub(crate) fn heard(&self) -> u64 {
        self.count.unwrap_or(0) + (self.reports.len() - self.handled) as u64
    }

    pub(crate) fn hear_checkpoint(&mut self, digest: u64) {
        self.checkpoints.drain(..self.checkpoints.len().saturating_sub(MAX_CHECKPOINTS));
        self.checkpoints.push_back((digest, self.dropped + self.reports.len()));
    }

    /// Takes in what the owner had [heard](Self::heard) at a checkpoint.
    pub(crate) fn pin(&mut self, (checkpoint, count): (u64, u64)) {
        let found = self.checkpoints.iter().find(|(digest, _)| *digest == checkpoint);
        if let Some(before) = found.and_then(|(_, before)| before.checked_sub(self.dropped)) {
            (self.handled, self.count, self.is_pinned) = (before, Some(count), true);
            self.checkpoints = VecDeque::new();
        }
    }

    /// Goes on from another node's last cursor; returns how many reports after it are older than this session.
    pub(crate) fn take_over(&mut self, cursor: Cursor) -> u64 {
        self.follow(cursor, true);
        self.is_pinned = true;
        self.count.unwrap_or(0).saturating_sub(cursor.0)
    }

    /// Follows another node's cursor. Unless it `is_final`, the reports up to it may still come.
    pub(crate) fn follow(&mut self, (count, id): Cursor, is_final: bool) {
        let heard = self.reports.len();
        let expected = self
            .count
            .map_or(heard, |known| (self.handled as u64 + count).saturating_sub(known) as usize);
        if self.count == Some(count) || (expected > heard && !is_final) {
            return;
        }
        if self.is_pinned && expected == 0 {
            let handled = std::mem::take(&mut self.handled) as u64;
            self.count = self.count.map(|known| known.saturating_sub(handled));
            return;
        }
        let is_end = |end: &usize| {
            end.checked_sub(1).and_then(|last| self.reports.get(last)).is_some_and(|it| it.id == id)
        };
        let nearest = || (1..=heard).filter(is_end).min_by_key(|end| end.abs_diff(expected));
        // One that is not found is older than this session.
        self.handled = Some(expected).filter(is_end).or_else(nearest).unwrap_or(self.handled);
        self.count = Some(count);
        self.drop_first(self.handled.saturating_sub(KEPT));
    }

    /// Takes in that this node does not know the cursor.
    pub(crate) fn expire(&mut self, now: Duration) {
        self.drop_first(self.reports.partition_point(|report| report.heard_at + KEPT_FOR < now));
    }

    /// Begins after all that was heard so far.
    pub(crate) fn begin(&mut self) -> Cursor {
        (self.handled, self.count, self.is_pinned) = (self.reports.len(), Some(0), true);
        (0, self.reports.back().map_or(0, |report| report.id))
    }

    /// Returns the next report that is not on its way.
    #[inline]
    pub(crate) fn next(&self) -> Option<&Report> {
        self.reports.get(self.handled + self.asked)
    }

    pub(crate) fn note_asked(&mut self) {
        self.asked += 1;
    }

    pub(crate) fn ask_again(&mut self) {
        self.asked = 0;
    }

    /// Takes in that the oldest report is handled.
    pub(crate) fn finish(&mut self) -> Cursor {
        let cursor = (self.count.unwrap_or(0) + 1, self.reports[self.handled].id);
        (self.handled, self.asked, self.count) = (self.handled + 1, self.asked - 1, Some(cursor.0));
        self.drop_first(self.handled.saturating_sub(KEPT));
        cursor
    }

    fn drop_first(&mut self, reports: usize) {
        self.reports.drain(..reports);
        self.dropped += reports;
        self.is_pinned &= self.count.take_if(|_| reports > self.handled).is_none();
        self.handled = self.handled.saturating_sub(reports);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A port flaps: the reports alternate.
    fn report(number: u64) -> Event {
        Event::Timer((number % 2).to_string())
    }

    #[test]
    fn a_late_follower_goes_on_where_the_owner_stopped() {
        let hear = |journal: &mut Journal, numbers: std::ops::RangeInclusive<u64>| {
            numbers
                .for_each(|it| assert!(journal.hear(report(it), Place::Turn(0), Duration::ZERO)));
        };
        for (first, handled) in (1..=7).flat_map(|first| (1..=9).map(move |it| (first, it))) {
            let mut journal = Journal::default();
            hear(&mut journal, first..=6);
            journal.hear_checkpoint(77);
            hear(&mut journal, 7..=9);
            journal.follow((1, identity(&report(1))), true);
            journal.pin((77, 6));
            let lost = journal.take_over((handled, identity(&report(handled))));
            let left = (journal.reports.len() - journal.handled) as u64;
            assert_eq!(lost, (first - 1).saturating_sub(handled), "{first} {handled}");
            assert_eq!((handled + lost + left, journal.heard()), (9, 9), "{first} {handled}");
        }
    }
}
