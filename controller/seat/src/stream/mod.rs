//! One session's view of the switch's stream: where it stands, what is answered, and copies of the rest.

pub mod buffer;
pub mod cursor;

use crate::stream::buffer::{Buffer, Run};
use migration::delivery::{Gap, Name, Position};
use migration::gate::Limit;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The cursors of a stream, and copies of the packet-ins that may be unanswered.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(crate) struct Stream {
    /// The last entry of the stream; none before the first checkpoint.
    head: Option<Stamp>,
    /// The entry up to which everything is answered, if that is known.
    answered: Option<Stamp>,
    /// Whether that is known from this node's own answers, which the switch may have refused.
    is_own: bool,
    /// This node's last answer, while it is in doubt. The entries follow it, so they are in step once another node confirms it.
    doubted: Option<Stamp>,
    /// The number of the last entry that was dropped for lack of room.
    dropped: u64,
    /// The entries after `answered`. Each has a stamp.
    queue: Buffer,
    /// The last answer that the switch has confirmed, and the entries from there to `answered`, while this node keeps those.
    doubtful: Option<Box<(Stamp, Buffer)>>,
    /// The last position that a checkpoint has confirmed and that is not among the entries.
    unknown: Option<Position>,
    /// The last checkpoint that came before the stream was known to have no hole, and the entries before it.
    early: Option<(Name, usize)>,
    limit: Limit,
}

/// An entry of the stream.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) struct Stamp {
    /// Its number in this session.
    pub number: u64,
    /// Its position, which is the same at every node.
    pub position: Position,
}

/// A standby's copies up to its last checkpoint, for a node whose own begin later.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Excerpt<P> {
    answered: Position,
    entries: Vec<(Position, Option<P>)>,
}

impl<P> Excerpt<P> {
    pub(crate) fn packets(&self) -> usize {
        self.entries.iter().filter(|(_, packet)| packet.is_some()).count()
    }

    pub(crate) fn has_position(&self) -> bool {
        self.answered != Position::NONE
    }

    /// Converts each packet-in; returns nothing if one fails.
    pub(crate) fn try_map<Q>(self, convert: impl Fn(P) -> Option<Q>) -> Option<Excerpt<Q>> {
        let entries = self.entries.into_iter().map(|(position, packet)| match packet {
            Some(packet) => Some((position, Some(convert(packet)?))),
            None => Some((position, None)),
        });
        Some(Excerpt { answered: self.answered, entries: entries.collect::<Option<_>>()? })
    }
}

/// Answered entries that wait for their checkpoints: a tenth of a second of a fast application.
const MAX_DOUBTFUL: usize = 4_096;
/// The numbers below it are for a backlog that is older than the session.
const FIRST_NUMBER: u64 = 1 << 32;

impl Stream {
    /// Returns the view of a session that has seen no checkpoint.
    pub(crate) fn new(limit: Limit) -> Self {
        Self {
            head: None,
            answered: None,
            is_own: false,
            doubted: None,
            dropped: FIRST_NUMBER,
            queue: Buffer::default(),
            doubtful: None,
            unknown: None,
            early: None,
            limit,
        }
    }

    /// Forgets the stream. Stamps that were given out stay older than all later ones.
    pub(crate) fn reset(&mut self) {
        let dropped = self.last_number();
        *self = Self { dropped, ..Self::new(self.limit) };
    }

    /// Returns whether a replay would begin at the right packet-in, and leave none out.
    pub(crate) fn is_in_step(&self) -> bool {
        self.answered.is_some_and(|answered| answered.number >= self.dropped)
    }

    /// Returns the position of this node's last answer, unless another node has answered since.
    pub(crate) fn own_position(&self) -> Option<Position> {
        self.own_stamp().map(|stamp| stamp.position).filter(|it| *it != Position::NONE)
    }

    pub(crate) fn own_stamp(&self) -> Option<Stamp> {
        self.answered.filter(|_| self.is_own)
    }

    /// Returns whether the last answer is known to be the one at `position`.
    pub(crate) fn stands_at(&self, position: Position) -> bool {
        self.answered.is_some_and(|answered| answered.position == position)
    }

    /// Returns whether an entry is known to be answered.
    pub(crate) fn is_answered(&self, stamp: Stamp) -> bool {
        self.answered.is_some_and(|answered| stamp.number <= answered.number)
    }

    /// Returns whether an entry after the one with this number is known to be answered.
    pub(crate) fn is_answered_beyond(&self, number: u64) -> bool {
        self.answered.is_some_and(|answered| answered.number > number)
    }

    /// Returns the stamp under which a packet-in is kept that comes before the first checkpoint, if that is still to come.
    pub(crate) fn unplaced(&self) -> Option<Stamp> {
        self.head.is_none().then_some(Stamp { number: self.dropped, position: Position::NONE })
    }

    /// Counts a packet-in. It has no position before the first checkpoint.
    #[inline(always)]
    pub(crate) fn stamp_packet(&mut self, frame: &[u8]) -> Option<Stamp> {
        let head = self.head.as_mut()?;
        let stamp = Stamp { number: head.number + 1, position: head.position.then(frame) };
        *head = stamp;
        Some(stamp)
    }

    /// Counts a checkpoint.
    pub(crate) fn stamp_checkpoint(&mut self, name: Name) -> Stamp {
        *self.head.insert(Stamp { number: self.last_number() + 1, position: Position::at(name) })
    }

    /// Takes in a checkpoint that gives no position yet. A take-over may still ask for the copies before it.
    pub(crate) fn note_early_checkpoint(&mut self, name: Name) {
        self.early = Some((name, self.queue.len())).filter(|(_, count)| *count > 0);
    }

    /// Keeps the newest entries, which this node does not answer now, if they have stamps.
    pub(crate) fn keep(&mut self, run: Run) -> Result<(), Gap> {
        let Some(last) = run.stamp_at(run.count() - 1) else { return Ok(()) };
        self.queue.push(run);
        if self.queue.exceeds(self.limit) { self.overflow(last.number) } else { Ok(()) }
    }

    pub(crate) fn kept(&self) -> &Buffer {
        &self.queue
    }

    /// Returns the memory of all copies, including the answered ones that wait for their checkpoints.
    pub(crate) fn bytes(&self) -> usize {
        self.queue.bytes() + self.doubtful.as_ref().map_or(0, |it| it.1.bytes())
    }

    pub(crate) fn set_max_bytes(&mut self, bytes: usize) {
        self.limit.bytes = bytes;
    }

    #[cold]
    pub(crate) fn overflow(&mut self, number: u64) -> Result<(), Gap> {
        let was_in_step = self.is_in_step();
        (self.queue, self.dropped) = (Buffer::default(), number);
        if was_in_step { Err(Gap::Overflow) } else { Ok(()) }
    }

    /// Records that this node has answered everything up to an entry.
    #[inline(always)]
    pub(crate) fn answer(&mut self, stamp: Stamp) {
        if !self.is_answered(stamp) {
            self.advance(stamp);
            self.is_own = true;
        }
    }

    /// The same for a position among the entries, or right before a backlog that this node has adopted.
    pub(crate) fn answer_up_to(&mut self, position: Position) {
        self.skip_to(position);
        if let Some(answered) = &mut self.answered {
            (answered.position, self.is_own) = (position, true);
        }
    }

    /// Records that this node has answered the entries that it keeps, if they are only checkpoints.
    pub(crate) fn answer_checkpoints(&mut self) {
        let last = self.queue.runs().next_back().filter(|_| self.queue.packets() == 0);
        if let Some(last) = last.map(first) {
            self.answer(last);
        }
    }

    /// Puts another node's unanswered packet-ins in the place of all entries before `next`, or else of all.
    /// Returns them with their stamps; none before the first checkpoint.
    pub(crate) fn adopt(
        &mut self,
        packets: Vec<(Position, Run)>,
        next: Option<Stamp>,
    ) -> impl Iterator<Item = (Stamp, Run)> {
        let count = if self.head.is_some() { packets.len() } else { 0 };
        if count > 0 {
            let last = next.map_or(self.last_number(), |next| next.number - 1);
            let position = self.answered.map_or(Position::at(Name::default()), |it| it.position);
            self.advance(Stamp { number: last, position });
            for (number, (position, packet)) in (0..=last).rev().zip(packets.into_iter().rev()) {
                self.queue.push_front(packet.with_stamp(Stamp { number, position }));
            }
            let number = last - count as u64;
            (self.answered, self.is_own) = (Some(Stamp { number, position }), false);
            if self.dropped <= last {
                self.dropped = self.dropped.min(number);
            }
        }
        self.assert_invariants();
        self.unanswered().take(count)
    }

    /// Records that another node has answered everything up to a position.
    pub(crate) fn confirm(&mut self, position: Position) -> Result<(), Gap> {
        let was_sure = self.is_in_step() && !self.is_own;
        let found = self.find(position).or(self.doubted.filter(|it| it.position == position));
        mark!(doubted_answer_is_confirmed, found.is_some() && self.find(position).is_none());
        self.doubt_own();
        self.unknown = found.is_none().then_some(position);
        self.is_own = false;
        match found {
            Some(stamp) => self.advance(stamp),
            None => self.answered = None,
        }
        let agrees = found.is_some_and(|stamp| stamp.position == position);
        if was_sure && !agrees { Err(Gap::Mismatch) } else { Ok(()) }
    }

    /// As [`Self::confirm`] for the cursor, which has no digest, and lies before answers that the switch refused this node.
    pub(crate) fn follow_cursor(&mut self, position: Position) {
        if !self.skip_to(position) && !self.is_own {
            self.answered = None;
        }
    }

    /// Returns whether `position` is that of an entry before `next`.
    pub(crate) fn lies_before(&self, position: Position, next: Option<Stamp>) -> bool {
        next.is_some_and(|next| self.find(position).is_some_and(|it| it.number < next.number))
    }

    /// Drops the entries up to another node's answer; returns whether its position is known here.
    pub(crate) fn skip_to(&mut self, position: Position) -> bool {
        let found = self.find(position);
        if let Some(stamp) = found.filter(|stamp| !self.is_answered(*stamp)) {
            self.advance(stamp);
            self.is_own = false;
        }
        found.is_some()
    }

    /// Forgets what is answered, because the switch has refused this node's answers.
    pub(crate) fn doubt_own(&mut self) {
        self.doubted = self.answered.take_if(|_| self.is_own).or(self.doubted);
    }

    /// Keeps the entries that this node answers from now on, until [`Self::confirm_answered`] names them.
    pub(crate) fn keep_answered(&mut self) {
        self.doubtful = self.answered.map(|stamp| Box::new((stamp, Buffer::default())));
    }

    pub(crate) fn keeps_answered(&self) -> bool {
        self.doubtful.is_some()
    }

    pub(crate) fn confirm_answered(&mut self, position: Position) {
        let Some((confirmed, entries)) = self.doubtful.as_deref_mut() else { return };
        let found = entries.iter().position(|it| first(&it).position == position);
        for _ in 0..found.map_or(0, |place| place + 1) {
            *confirmed = entries.take(1).as_ref().map_or(*confirmed, first);
        }
    }

    /// Stops keeping them. If they `are_refused`, the unconfirmed ones are unanswered again; returns whether they are.
    pub(crate) fn end_keeping(&mut self, are_refused: bool) -> bool {
        let Some(doubtful) = self.doubtful.take().filter(|_| are_refused) else { return false };
        let (confirmed, entries) = *doubtful;
        entries.runs().rev().for_each(|run| self.queue.push_front(run.clone()));
        (self.answered, self.is_own) = (Some(confirmed), false);
        self.assert_invariants();
        true
    }

    /// This reads all entries, so only the changes that put entries in front of others call it.
    fn assert_invariants(&self) {
        debug_assert!(
            self.queue.iter().is_sorted_by_key(|it| first(&it).number),
            "copies have the order of the stream"
        );
    }

    /// Forgets what is answered.
    pub(crate) fn forget_answers(&mut self) {
        self.answered = None;
    }

    /// Returns the packet-ins after the last answered one, in the switch's order.
    pub(crate) fn unanswered(&self) -> impl Iterator<Item = (Stamp, Run)> {
        self.queue.iter().filter(|it| !it.is_checkpoint()).map(|it| (first(&it), it))
    }

    /// Returns the oldest checkpoint among the entries.
    pub(crate) fn first_checkpoint(&self) -> Option<Name> {
        self.first_checkpoint_stamp().map(|stamp| stamp.position.after)
    }

    pub(crate) fn first_checkpoint_stamp(&self) -> Option<Stamp> {
        self.queue.runs().find(|it| it.is_checkpoint()).map(first)
    }

    /// Returns the copies for a node whose own begin at checkpoint `first`, if that is among them.
    pub(crate) fn excerpt(&self, first: Name) -> Option<Excerpt<Run>> {
        self.find(Position::at(first)).filter(|_| self.is_in_step())?;
        let last = self.queue.runs().rfind(|it| it.is_checkpoint())?.stamp()?;
        self.up_to(last.position.after)
    }

    pub(crate) fn has_checkpoint(&self, name: Name) -> bool {
        self.place_of(Position::at(name)).is_some()
    }

    /// Returns all copies up to checkpoint `last`, whether they are in step or not.
    pub(crate) fn up_to(&self, last: Name) -> Option<Excerpt<Run>> {
        if let Some((_, count)) = self.early.filter(|it| it.0 == last && self.answered.is_none()) {
            mark!(copies_precede_first_position);
            let packets = self.queue.iter().take(count).map(placed);
            let entries = packets.chain([(Position::at(last), None)]).collect();
            return Some(Excerpt { answered: Position::NONE, entries });
        }
        let answered = self.answered.map_or(Position::NONE, |stamp| stamp.position);
        let entries = self.queue.iter().take(self.place_of(Position::at(last))? + 1).map(placed);
        Some(Excerpt { answered, entries: entries.collect() })
    }

    /// Returns whether these copies have all that comes after `excerpt`.
    pub(crate) fn continues(&self, excerpt: &Excerpt<Run>) -> bool {
        self.end_of(excerpt).is_some()
    }

    /// Returns whether `excerpt` has other packet-ins between two checkpoints than this session has received.
    pub(crate) fn contradicts(&self, excerpt: &Excerpt<Run>) -> bool {
        let own = self.answered.into_iter().chain(self.queue.iter().map(|it| first(&it)));
        let own = ends(own.map(|stamp| stamp.position));
        let theirs = excerpt.entries.iter().map(|(position, _)| *position);
        let theirs = ends([excerpt.answered].into_iter().chain(theirs));
        own.iter().any(|(name, end)| theirs.get(name).is_some_and(|theirs| theirs != end))
    }

    /// Puts `excerpt` before the entries that continue it. All of them get new numbers.
    pub(crate) fn prepend(&mut self, excerpt: Excerpt<Run>) {
        if let Some(end) = self.end_of(&excerpt) {
            self.replace_first(end + 1, excerpt);
            self.assert_invariants();
        }
    }

    /// Takes all entries for unanswered, for want of a position. They get new numbers.
    pub(crate) fn assume_unanswered(&mut self) {
        self.replace_first(0, Excerpt { answered: Position::NONE, entries: Vec::new() });
    }

    fn replace_first(&mut self, count: usize, excerpt: Excerpt<Run>) {
        let Some(head) = self.head else { return };
        let (own, confirmed) = (std::mem::take(&mut self.queue), self.unknown);
        let own = own.iter().skip(count).map(placed);
        self.reset();
        let mut number = head.number + 1;
        self.answered = Some(Stamp { number, position: excerpt.answered });
        for (position, packet) in excerpt.entries.into_iter().chain(own) {
            number += 1;
            let stamp = Stamp { number, position };
            // An overflow leaves this node out of step, as it was.
            let _ = self.keep(packet.map_or(Run::checkpoint(stamp), |it| it.with_stamp(stamp)));
        }
        self.head = Some(Stamp { number, ..head });
        // This node may have read further than the standby.
        if let Some(stamp) = confirmed.and_then(|position| self.find(position)) {
            self.advance(stamp);
        }
    }

    fn end_of(&self, excerpt: &Excerpt<Run>) -> Option<usize> {
        self.place_of(excerpt.entries.last()?.0)
    }

    fn place_of(&self, position: Position) -> Option<usize> {
        let mut before = self.queue.len();
        self.queue.runs().rev().find_map(|run| {
            before -= run.count();
            let stamp = run.find(position).filter(|it| it.position == position)?;
            Some(before + (stamp.number - first(run).number) as usize)
        })
    }

    pub(crate) fn last_number(&self) -> u64 {
        self.head.map_or(self.dropped, |head| head.number)
    }

    pub(crate) fn head(&self) -> Option<Stamp> {
        self.head
    }

    pub(crate) fn find(&self, position: Position) -> Option<Stamp> {
        let answered = self.answered.filter(|stamp| stamp.position.is_at(position));
        answered
            .or_else(|| self.queue.runs().find_map(|run| run.find(position)))
            .filter(|_| position != Position::NONE)
    }

    #[inline(always)]
    fn advance(&mut self, to: Stamp) {
        if !self.queue.is_empty() {
            self.drop_up_to(to.number);
        }
        (self.answered, self.doubted) = (Some(to), None);
    }

    fn drop_up_to(&mut self, number: u64) {
        let due = |queue: &Buffer| {
            queue.runs().next().map_or(0, |run| (number + 1).saturating_sub(first(run).number))
        };
        while let Some(run) = self.queue.take(due(&self.queue) as usize) {
            self.doubtful.take_if(|doubtful| doubtful.1.len() + run.count() > MAX_DOUBTFUL);
            if let Some(doubtful) = &mut self.doubtful {
                doubtful.1.push(run);
            }
        }
    }
}

fn first(run: &Run) -> Stamp {
    run.stamp().expect("only entries with stamps are kept")
}

/// Returns an entry as an excerpt has it.
fn placed(entry: Run) -> (Position, Option<Run>) {
    (first(&entry).position, Some(entry).filter(|it| !it.is_checkpoint()))
}

/// Returns the last position after each checkpoint that another one follows.
fn ends(stream: impl Iterator<Item = Position> + Clone) -> BTreeMap<u32, Position> {
    let is_end = |(last, next): &(Position, Position)| {
        *last != Position::NONE && *next == Position::at(next.after) && last.after != next.after
    };
    stream
        .clone()
        .zip(stream.skip(1))
        .filter(is_end)
        .map(|(last, _)| (last.after.into(), last))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stream::buffer::tests::{packet, read};

    const FIRST: u32 = 7;

    fn position(frames: &[u8]) -> Position {
        frames.iter().fold(Position::at(FIRST.into()), |at, &frame| at.then(&[frame; 60]))
    }

    /// Returns a standby that is in step, and has received these frames since the first checkpoint.
    fn standby(frames: &[u8]) -> (Stream, Result<(), Gap>) {
        let mut copies = Stream::new(Limit { packets: 4, bytes: 10_000 });
        assert_eq!(copies.stamp_packet(&[0; 60]), None);
        let stamp = copies.stamp_checkpoint(FIRST.into());
        assert_eq!(copies.keep(Run::checkpoint(stamp)).and(copies.confirm(stamp.position)), Ok(()));
        let run =
            read(frames.iter().map(|&it| packet(it.into(), 60)), |it| copies.stamp_packet(it));
        let kept = run.map_or(Ok(()), |run| copies.keep(run));
        (copies, kept)
    }

    fn unanswered(copies: &Stream) -> Vec<u8> {
        copies.unanswered().map(|(_, it)| it.unpack().data[0]).collect()
    }

    #[test]
    fn equal_frames_are_told_apart_by_their_count() {
        let (mut copies, _) = standby(&[1, 1, 1, 2]);
        assert_eq!(copies.confirm(position(&[1, 1])), Ok(()));
        assert_eq!((unanswered(&copies), copies.is_in_step()), (vec![1, 2], true));
        copies.follow_cursor(Position { digest: 0, ..position(&[1, 1, 1]) });
        assert_eq!((unanswered(&copies), copies.is_in_step()), (vec![2], true));
    }

    #[test]
    fn a_missing_packet_in_is_a_gap_once() {
        assert_eq!(standby(&[1, 3, 4]).0.confirm(position(&[1, 2, 3])), Err(Gap::Mismatch));
        let (mut copies, _) = standby(&[1]);
        assert_eq!(copies.confirm(position(&[1, 2])), Err(Gap::Mismatch));
        assert_eq!((copies.confirm(position(&[1, 2, 3])), copies.is_in_step()), (Ok(()), false));
        let stamp = copies.stamp_checkpoint(9.into());
        assert_eq!(copies.keep(Run::checkpoint(stamp)).and(copies.confirm(stamp.position)), Ok(()));
        assert_eq!((unanswered(&copies), copies.is_in_step()), (vec![], true));
    }

    #[test]
    fn other_packet_ins_between_two_checkpoints_contradict() {
        let stream = |frames: &[u8], answered: &[u8]| {
            let (mut copies, _) = standby(frames);
            checkpoint(&mut copies, 8, answered);
            copies
        };
        let own = stream(&[1, 2], &[1, 2]);
        let contradicts = |frames: &[u8]| {
            let excerpt = stream(frames, &[]).up_to(8.into());
            own.contradicts(&excerpt.unwrap())
        };
        assert_eq!([&[1, 2][..], &[3, 4], &[1], &[]].map(contradicts), [false, true, true, true]);
    }

    fn checkpoint(copies: &mut Stream, name: u32, answered: &[u8]) {
        let stamp = copies.stamp_checkpoint(name.into());
        assert_eq!(
            copies.confirm(position(answered)).and(copies.keep(Run::checkpoint(stamp))),
            Ok(())
        );
    }

    #[test]
    fn a_new_node_gets_in_step_by_the_copies_of_a_standby() {
        let (mut old, _) = standby(&[1, 2, 3, 4]);
        let mut new = Stream::new(old.limit);
        assert!(old.excerpt(8.into()).is_none());
        checkpoint(&mut old, 8, &[]);
        checkpoint(&mut old, 9, &[1]);
        let excerpt = old.excerpt(8.into()).unwrap();
        checkpoint(&mut new, 8, &[]);
        assert!(!new.continues(&excerpt), "the standby has read further");
        checkpoint(&mut new, 9, &[1]);
        let stamp = new.stamp_packet(&[5; 60]).unwrap();
        assert_eq!(new.keep(Run::of(&packet(5, 60), Some(stamp))), Ok(()));
        checkpoint(&mut new, 10, &[1, 2]);
        new.prepend(excerpt);
        assert_eq!((unanswered(&new), new.is_in_step()), (vec![3, 4, 5], true));
    }

    #[test]
    fn too_many_copies_are_a_gap_and_a_cursor_beyond_them_is_no_position() {
        let (copies, kept) = standby(&[1, 2, 3, 4, 5]);
        assert_eq!((kept, copies.is_in_step()), (Err(Gap::Overflow), false));
        let (mut copies, _) = standby(&[1]);
        copies.follow_cursor(position(&[1, 2]));
        assert!(!copies.is_in_step());
    }
}
