//! The backlog: packet-ins that the gate has let through, and that this node has not answered yet.
//!
//! ```text
//!   switch ──> gate ──> backlog ──a few at once──> applications, guest or forwarding
//!                          └──at the cut of a hand-over──> the winner's backlog
//! ```
//!
//! All other messages of the switch are handled as they come, so a marker does not wait for the backlog.
//!
//! The switch is read however long the backlog is, because it would drop markers too on a connection that is not read. A backlog without
//! room sheds its oldest packet-ins. Checkpoints then keep up with the stream, and so the copies of standbys stay within their limit.

use super::Marker;
use crate::stream::Stamp;
use crate::stream::buffer::{Buffer, Run};
use migration::gate::Limit;
use serde::{Deserialize, Serialize};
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
    /// The oldest entries, decoded. They include the first one.
    front: Buffer,
    rest: Buffer,

    limit: Limit,
    /// How many may be answered now, if the driver decides that.
    allowed: Option<usize>,
    /// Whether answers pause, so that a source reaches its marker sooner.
    reads_ahead: bool,
    /// The room since the backlog began to shed, until it is empty.
    reduced: Option<Room>,
}

/// How much a backlog holds before it sheds.
///
/// A long backlog saves a burst, but under a lasting flood it only delays answers and moves. So each packet-in that finds no room also
/// reduces the room by its own size. A burst loses at most twice its excess that way.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Room {
    packets: usize,
    bytes: usize,
}

impl Room {
    /// What a lasting flood leaves: several reads of the socket, so that applications do not run out of work.
    const LEAST: Self = Self { packets: 2_000, bytes: 2 << 20 };

    /// Leaves a quarter of the limit to what standbys keep besides: the packet-ins since the last checkpoint, and during a move.
    fn of(Limit { packets, bytes }: Limit) -> Self {
        Self { packets: packets - packets / 4, bytes: bytes - bytes / 4 }
    }
}

impl Queue {
    pub(super) fn new(limit: Limit) -> Self {
        let (front, rest) = Default::default();
        Self { front, rest, limit, allowed: None, reads_ahead: false, reduced: None }
    }

    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.front.is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.front.len() + self.rest.len()
    }

    pub(super) fn bytes(&self) -> usize {
        self.front.bytes() + self.rest.bytes()
    }

    pub(super) fn set_max_bytes(&mut self, bytes: usize) {
        self.limit.bytes = bytes;
    }

    /// Returns an entry that is [decoded](Self::decode).
    pub(super) fn get(&self, place: usize) -> Option<&Run> {
        self.front.runs().nth(place)
    }

    pub(super) fn decoded(&self) -> impl Iterator<Item = &Run> {
        self.front.runs()
    }

    pub(super) fn runs(&self) -> impl Iterator<Item = &Run> {
        self.front.runs().chain(self.rest.runs())
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Run> {
        self.decoded().cloned().chain(self.rest.iter().map(|it| it.decoded(false)))
    }

    /// Returns the stamps of the entries from `place` on.
    pub(super) fn stamps(&self, place: usize) -> impl Iterator<Item = Option<Stamp>> + Clone {
        self.front.runs().map(Run::stamp).chain(self.rest.iter().map(|it| it.stamp())).skip(place)
    }

    /// Decodes the oldest `count` entries.
    pub(super) fn decode(&mut self, count: usize) {
        while self.front.len() < count
            && let Some(entry) = self.rest.take(1)
        {
            // If its neighbours are shed, it would keep their whole chunk alive.
            self.front.push(entry.decoded(self.sheds() && count < usize::MAX));
        }
    }

    pub(super) fn describe(&self, now: Duration) -> Backlog {
        let waited = self.get(0).and_then(|oldest| now.checked_sub(oldest.arrived?));
        Backlog { packets: self.len(), waited: waited.unwrap_or_default() }
    }

    /// Returns whether it has reached half of its limit. The other half is for reading ahead to a marker.
    pub(super) fn is_long(&self) -> bool {
        self.len() * 2 >= self.limit.packets || self.bytes() * 2 >= self.limit.bytes
    }

    /// Returns whether the driver decides how many may be answered.
    pub(super) fn is_rationed(&self) -> bool {
        self.allowed.is_some()
    }

    /// Returns whether something else than applications decides when packet-ins are answered.
    #[inline]
    pub(super) fn is_paced(&self) -> bool {
        self.is_rationed() || self.reads_ahead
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

    pub(super) fn push(&mut self, mut run: Run, now: Duration) {
        run.arrived.get_or_insert(now);
        self.rest.push(run);
        self.decode(1);
    }

    /// Drops the oldest packet-ins that exceed the room, apart from the first `begun` entries; returns their number.
    pub(super) fn shed(&mut self, begun: usize) -> usize {
        if !self.exceeds_room() {
            return 0;
        }
        let (room, before) = (self.room(), self.len());
        let excess = self.rest.runs().next_back().map_or(1, |newest| self.excess(newest));
        let each = self.bytes() / before;
        self.reduce_room(Room {
            packets: room.packets.saturating_sub(excess).max(Room::LEAST.packets),
            bytes: room.bytes.saturating_sub(excess * each).max(Room::LEAST.bytes),
        });
        self.decode(begun);
        self.front.split_off(begun).into_iter().rev().for_each(|it| self.rest.push_front(it));
        // What follows a marker is the winner's.
        let due = |it: &Self| {
            Some(it.excess(it.rest.runs().next().filter(|run| run.marker().is_none())?))
        };
        while due(self).and_then(|count| self.rest.take(count)).is_some() {}
        self.decode(1);
        before - self.len()
    }

    /// Returns how many packet-ins of `run` it would have to do without, to fit into its room.
    fn excess(&self, run: &Run) -> usize {
        let (room, each) = (self.room(), run.bytes() / run.count());
        let by_bytes = self.bytes().saturating_sub(room.bytes).div_ceil(each);
        self.len().saturating_sub(room.packets).max(by_bytes).min(run.count())
    }

    /// Removes the marker at which [`Self::shed`] has stopped, if it has, and all that follows it.
    pub(super) fn split_at_marker(&mut self, begun: usize) -> Option<(Marker, VecDeque<Run>)> {
        let marker = self.runs().nth(begun).filter(|_| self.exceeds_room())?.marker()?;
        self.decode(usize::MAX);
        let mut rest = self.front.split_off(begun);
        rest.pop_front();
        Some((marker, rest))
    }

    pub(super) fn room(&self) -> Room {
        let whole = Room::of(self.limit);
        self.reduced.map_or(whole, |it| Room { bytes: it.bytes.min(whole.bytes), ..it })
    }

    fn exceeds_room(&self) -> bool {
        let room = self.room();
        self.len() > room.packets || self.bytes() > room.bytes
    }

    /// Returns whether it has shed since it was last empty.
    pub(super) fn sheds(&self) -> bool {
        self.reduced.is_some()
    }

    pub(super) fn reduce_room(&mut self, to: Room) {
        let Room { packets, bytes } = self.room();
        let room = Room { packets: packets.min(to.packets), bytes: bytes.min(to.bytes) };
        self.reduced = (!self.is_empty()).then_some(room);
    }

    /// Takes the oldest entry out, to answer it.
    pub(super) fn pop(&mut self) -> Option<Run> {
        let entry = self.front.take(1)?;
        self.decode(1);
        self.allowed = self.allowed.map(|allowed| allowed.saturating_sub(1));
        self.reduced.take_if(|_| self.front.is_empty());
        Some(entry)
    }

    /// Puts back an entry whose answer the fence has stopped.
    pub(super) fn put_back(&mut self, entry: Run) {
        self.front.push_front(entry);
    }

    pub(super) fn take_all(&mut self) -> VecDeque<Run> {
        self.decode(usize::MAX);
        (self.reduced, self.reads_ahead) = (None, false);
        std::mem::take(&mut self.front).split_off(0)
    }

    pub(super) fn clear(&mut self) {
        *self = Self { allowed: self.allowed, ..Self::new(self.limit) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stream::buffer::tests::{packet, read};

    /// Adds packet-ins with these cookies, seven in each read, while two are begun; returns how many are shed.
    fn flood(queue: &mut Queue, cookies: std::ops::Range<u64>, bytes: usize) -> usize {
        let add = |cookies: &[u64]| {
            let run = read(cookies.iter().map(|it| packet(*it, bytes)), |_| None).unwrap();
            queue.push(run, Duration::ZERO);
            queue.shed(2)
        };
        Vec::from_iter(cookies).chunks(7).map(add).sum()
    }

    #[test]
    fn a_burst_loses_twice_its_excess_and_a_lasting_flood_leaves_a_short_backlog() {
        let mut queue = Queue::new(Limit { packets: 8_000, bytes: 64 << 20 });
        assert_eq!([0..6_000, 6_000..6_010].map(|burst| flood(&mut queue, burst, 60)), [0, 20]);
        assert!(
            queue
                .iter()
                .filter_map(Run::into_packet)
                .map(|packet| packet.cookie)
                .take(3)
                .eq([0, 1, 22])
        );
        flood(&mut queue, 0..5_000, 60);
        assert_eq!(queue.len(), Room::LEAST.packets);
        while queue.pop().is_some() {}
        assert_eq!(flood(&mut queue, 0..6_000, 60), 0, "an empty backlog has all its room again");
    }

    #[test]
    fn a_packet_in_that_is_begun_in_a_flood_keeps_no_chunk_alive() {
        let mut queue = Queue::new(Limit { packets: 8, bytes: 64 << 20 });
        flood(&mut queue, 0..14, 60);
        let chunk = queue.rest.runs().next().unwrap().messages();
        queue.pop();
        queue.decode(2);
        flood(&mut queue, 14..28, 60);
        assert!(chunk.is_unique());
    }

    #[test]
    fn large_frames_are_bounded_by_their_bytes() {
        let mut queue = Queue::new(Limit::default());
        flood(&mut queue, 0..2_000, 60_000);
        assert_eq!(queue.len(), Room::LEAST.bytes / 60_000);
    }
}
