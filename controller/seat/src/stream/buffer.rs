//! The buffer in which packet-ins wait, as the switch has sent them.
//!
//! ```text
//!   chunks    [ p1 p2 p3 p4 p5 ] [ p6 p7 p8 p9 ]     one for each read of the socket
//!   copies         |-----------| |-------------|     p1 is confirmed
//!   backlog              |-----| |-------------|     p2 and p3 are given out
//! ```
//!
//! A [`Buffer`] is a list of ranges in chunks. Taking from its front moves a cursor, and frees a chunk once no range is left in it.
//! A packet-in is decoded only when somebody answers it, or when a closed gate holds it back.

use crate::stream::Stamp;
use bytes::Bytes;
use migration::delivery::Position;
use migration::delivery::marker::Marker;
use migration::gate::{Limit, Line};
use openflow::framing::{self, Frames};
use openflow::{Frame, Message, PacketIn, Version};
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

/// Entries of a switch's stream, in its order.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub struct Buffer {
    runs: VecDeque<Run>,
    entries: usize,
    checkpoints: usize,
    wire_bytes: usize,
}

/// Packet-ins that have followed each other, or one checkpoint or marker.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct Run {
    content: Content,
    /// Never empty.
    range: Range<usize>,
    first: Option<Stamp>,
    /// When it joined a backlog, at this node or another.
    pub(crate) arrived: Option<Duration>,
    /// When this node kept it as a copy or held it back, if the driver measures waits.
    pub(crate) kept_at: Option<Duration>,
}

#[derive(Clone, Debug, Eq, Hash, PartialEq)]
enum Content {
    Wire(Arc<Chunk>),
    Decoded(Arc<PacketIn>, Origin),
    Checkpoint,
    /// A marker whose time has not come. What follows it may be another node's.
    Marker(Marker),
}

/// It owns its bytes. A slice would keep the whole read alive, which no limit counts.
#[derive(Debug, Eq, Hash, PartialEq)]
struct Chunk {
    bytes: Bytes,
    /// The end of each message, and the digest of its position.
    index: Box<[(u32, u32)]>,
}

/// Where a packet-in comes from.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) enum Origin {
    Switch,
    /// It is a copy of one that the last owner has not confirmed.
    Replay,
    /// It is from the source's backlog, with its place in the source's stream.
    Handed(Option<Position>),
}

/// What an entry counts for besides its bytes on the wire. A replay or a hand-over decodes all entries, which then take that much.
const ENTRY_BYTES: usize = size_of::<(PacketIn, Option<Stamp>)>();
/// The bytes of a usual packet-in before its packet, at most.
const HEADER_BYTES: usize = 64;
/// Small packet-ins in a full read.
const USUAL_RUN: usize = 1_024;
/// Runs for which a buffer keeps its room after a flood.
const SPARE_RUNS: usize = 8;

impl Buffer {
    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.entries
    }

    /// Returns whether it has no entry.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.entries == 0
    }

    pub(crate) fn packets(&self) -> usize {
        self.entries - self.checkpoints
    }

    /// Returns the length of its messages.
    pub fn wire_bytes(&self) -> usize {
        self.wire_bytes
    }

    /// Returns the memory that it counts for.
    pub(crate) fn bytes(&self) -> usize {
        self.wire_bytes + self.entries * ENTRY_BYTES
    }

    /// An application's every answer may have a checkpoint, so those count only by their bytes.
    pub(crate) fn exceeds(&self, limit: Limit) -> bool {
        self.packets() > limit.packets || self.bytes() > limit.bytes
    }

    pub(crate) fn runs(&self) -> impl DoubleEndedIterator<Item = &Run> + Clone {
        self.runs.iter()
    }

    /// Returns each entry as a run of its own.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Run> + Clone {
        self.runs().flat_map(|run| (0..run.count()).map(|at| run.part(at..at + 1)))
    }

    /// Adds the newest entries.
    pub fn push(&mut self, run: Run) {
        self.count(&run, usize::strict_add);
        self.runs.push_back(run);
    }

    pub(crate) fn push_front(&mut self, run: Run) {
        self.count(&run, usize::strict_add);
        self.runs.push_front(run);
    }

    /// Removes up to `most` entries of the oldest run.
    pub fn take(&mut self, most: usize) -> Option<Run> {
        let oldest = self.runs.front_mut().filter(|_| most > 0)?;
        let taken = if most < oldest.count() {
            let taken = oldest.part(0..most);
            (oldest.first, oldest.range.start) = (oldest.stamp_at(most), taken.range.end);
            taken
        } else {
            self.runs.pop_front()?
        };
        self.count(&taken, usize::strict_sub);
        if self.runs.capacity() > 4 * self.runs.len() + SPARE_RUNS {
            self.runs.shrink_to(2 * self.runs.len());
        }
        Some(taken)
    }

    /// Removes all but the oldest `kept` runs.
    pub(crate) fn split_off(&mut self, kept: usize) -> VecDeque<Run> {
        let newer = self.runs.split_off(kept.min(self.runs.len()));
        newer.iter().for_each(|run| self.count(run, usize::strict_sub));
        newer
    }

    fn count(&mut self, run: &Run, change: impl Fn(usize, usize) -> usize) {
        self.entries = change(self.entries, run.count());
        self.checkpoints = change(self.checkpoints, run.is_checkpoint().into());
        self.wire_bytes = change(self.wire_bytes, run.span().len());
    }
}

impl Line<Run> for Buffer {
    fn size(&self) -> Limit {
        Limit { packets: self.len(), bytes: self.bytes() }
    }

    fn at(&self, place: usize) -> &Run {
        &self.runs[place]
    }

    fn add(&mut self, entry: Run, _: usize) {
        debug_assert_eq!(entry.count(), 1, "a cut may lie between any two entries");
        self.push(entry);
    }

    fn remove_oldest(&mut self) -> Option<Run> {
        self.take(1)
    }
}

impl Run {
    /// Returns the whole messages of `bytes`, if there are any.
    pub fn of_messages(bytes: &[u8]) -> Option<Self> {
        let next = |at: &usize| Some(at + framing::first_length(&bytes[*at..]).ok()??);
        let ends = std::iter::successors(next(&0), next);
        Self::of_index(bytes, ends.map(|end| (end as u32, 0)).collect(), None)
    }

    /// Takes the usual packet-ins of hosts off the front of `frames`, and has `stamp` place each packet.
    #[inline]
    pub(crate) fn read(
        frames: &mut Frames,
        version: Version,
        mut stamp: impl FnMut(&[u8]) -> Option<Stamp>,
    ) -> Option<Self> {
        let (mut index, mut first) = (Vec::new(), None);
        for (end, packet) in frames.packets(version).take_while(|it| !network::is_discovery(it.1)) {
            let stamp = stamp(packet);
            if index.is_empty() {
                (index, first) = (Vec::with_capacity(USUAL_RUN), stamp);
            }
            index.push((end as u32, stamp.map_or(0, |it| it.position.digest)));
        }
        Self::of_index(frames.take_bytes(index.last()?.0 as usize), index, first)
    }

    fn of_index(bytes: &[u8], index: Vec<(u32, u32)>, first: Option<Stamp>) -> Option<Self> {
        let (bytes, range) = (&bytes[..index.last()?.0 as usize], 0..index.len());
        let chunk = Chunk { bytes: Bytes::copy_from_slice(bytes), index: index[..].into() };
        Some(Self { range, ..Self::single(Content::Wire(Arc::new(chunk)), first) })
    }

    fn single(content: Content, first: Option<Stamp>) -> Self {
        Self { content, range: 0..1, first, arrived: None, kept_at: None }
    }

    pub(crate) fn of(packet: &PacketIn, stamp: Option<Stamp>) -> Self {
        Self::owning(
            PacketIn { data: Bytes::copy_from_slice(&packet.data), ..packet.clone() },
            stamp,
        )
    }

    /// Returns a run of one packet-in whose data keeps no larger buffer alive.
    pub(crate) fn owning(packet: PacketIn, stamp: Option<Stamp>) -> Self {
        Self::single(Content::Decoded(Arc::new(packet), Origin::Switch), stamp)
    }

    pub(crate) fn checkpoint(stamp: Stamp) -> Self {
        Self::single(Content::Checkpoint, Some(stamp))
    }

    pub(crate) fn of_marker(marker: Marker) -> Self {
        Self::single(Content::Marker(marker), None)
    }

    /// Decodes a single entry. Its data stays in the chunk, unless it is to be `apart`.
    pub(crate) fn decoded(self, apart: bool) -> Self {
        let entry = match self.content {
            Content::Wire(_) if apart => Self::of(&self.unpack(), self.first),
            Content::Wire(_) => Self::owning(self.unpack(), self.first),
            _ => return self,
        };
        Self { arrived: self.arrived, kept_at: self.kept_at, ..entry }
    }

    /// Decodes a single packet-in, and says where it comes from.
    pub(crate) fn with_origin(self, origin: Origin) -> Self {
        let mut entry = self.decoded(false);
        if let Content::Decoded(_, own) = &mut entry.content {
            *own = origin;
        }
        entry
    }

    pub(crate) fn origin(&self) -> Origin {
        if let Content::Decoded(_, origin) = self.content { origin } else { Origin::Switch }
    }

    pub(crate) fn is_handed(&self) -> bool {
        matches!(self.origin(), Origin::Handed(_))
    }

    /// Returns the packet-in of a decoded entry.
    pub(crate) fn packet(&self) -> Option<&PacketIn> {
        debug_assert!(!matches!(self.content, Content::Wire(_)), "the entry is decoded");
        if let Content::Decoded(packet, _) = &self.content { Some(packet) } else { None }
    }

    pub(crate) fn into_packet(self) -> Option<PacketIn> {
        self.packet().cloned()
    }

    pub(crate) fn marker(&self) -> Option<Marker> {
        if let Content::Marker(marker) = self.content { Some(marker) } else { None }
    }

    /// Gives a single entry another stamp.
    pub(crate) fn with_stamp(self, stamp: Stamp) -> Self {
        debug_assert_eq!(self.count(), 1, "the digests of further entries would not follow");
        Self { first: Some(stamp), ..self }
    }

    /// Returns the number of its entries.
    pub fn count(&self) -> usize {
        self.range.len()
    }

    pub(crate) fn is_checkpoint(&self) -> bool {
        matches!(self.content, Content::Checkpoint)
    }

    /// Returns the memory that it counts for.
    pub(crate) fn bytes(&self) -> usize {
        self.span().len() + self.count() * ENTRY_BYTES
    }

    /// Returns the stamp of its first entry.
    pub(crate) fn stamp(&self) -> Option<Stamp> {
        self.first
    }

    pub(crate) fn stamp_at(&self, at: usize) -> Option<Stamp> {
        let (Content::Wire(chunk), 1..) = (&self.content, at) else {
            return self.first;
        };
        let Stamp { number, position } = self.first?;
        let (count, digest) =
            (position.count.wrapping_add(at as u32), chunk.index[self.range.start + at].1);
        Some(Stamp { number: number + at as u64, position: Position { count, digest, ..position } })
    }

    /// Returns the stamp of the entry at `position`, whatever its digest.
    pub(crate) fn find(&self, position: Position) -> Option<Stamp> {
        let first = self.first?.position;
        let at = position.count.wrapping_sub(first.count) as usize;
        (first.after == position.after && at < self.count()).then(|| self.stamp_at(at))?
    }

    /// Returns its messages as they were read; nothing if it was made of a decoded one.
    pub fn messages(&self) -> Bytes {
        let Content::Wire(chunk) = &self.content else { return Bytes::new() };
        chunk.bytes.slice(self.span())
    }

    /// Decodes a single packet-in.
    pub(crate) fn unpack(&self) -> PacketIn {
        if let Content::Decoded(packet, _) = &self.content {
            return (**packet).clone();
        }
        match Frame::decode(&self.messages()) {
            Ok(Frame { message: Message::PacketIn(packet), .. }) => packet,
            other => unreachable!("`Frames::packets` accepts only what decodes, and not {other:?}"),
        }
    }

    pub(crate) fn last(&self) -> Self {
        self.part(self.count() - 1..self.count())
    }

    fn part(&self, Range { start, end }: Range<usize>) -> Self {
        let range = self.range.start + start..self.range.start + end;
        Self { range, first: self.stamp_at(start), ..self.clone() }
    }

    fn span(&self) -> Range<usize> {
        match &self.content {
            Content::Wire(chunk) => {
                let start_of = |at| chunk.index[..at].last().map_or(0, |it| it.0 as usize);
                start_of(self.range.start)..start_of(self.range.end)
            }
            Content::Decoded(packet, _) => 0..HEADER_BYTES + packet.data.len(),
            Content::Checkpoint | Content::Marker(_) => 0..0,
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::stream::Stream;
    use openflow::{PortNo, Xid};
    use proptest::prelude::*;

    /// Returns a packet-in whose cookie and bytes are `number`.
    pub(crate) fn packet(number: u64, bytes: usize) -> PacketIn {
        PacketIn { cookie: number, ..PacketIn::miss(PortNo(1), vec![number as u8; bytes]) }
    }

    /// Returns the run of packet-ins that come in one read.
    pub(crate) fn read(
        packets: impl IntoIterator<Item = PacketIn>,
        stamp: impl FnMut(&[u8]) -> Option<Stamp>,
    ) -> Option<Run> {
        let mut bytes = Vec::new();
        for packet in packets {
            openflow::encode(Version::V1_3, Xid(0), &Message::PacketIn(packet), &mut bytes)
                .unwrap();
        }
        Run::read(&mut Frames::of(bytes.into()), Version::V1_3, stamp)
    }

    proptest! {
        #[test]
        fn packet_ins_come_back_with_their_stamps_however_they_are_read_and_taken(
            lengths in prop::collection::vec(0..200_usize, 1..40),
            (read_at_once, taken_at_once) in (1..9_usize, 1..9_usize),
        ) {
            let packets = Vec::from_iter((0..).zip(lengths).map(|(n, bytes)| packet(n, bytes)));
            let (mut stream, mut buffer) = (Stream::new(Limit::default()), Buffer::default());
            stream.stamp_checkpoint(7.into());
            let mut singly = stream.clone();
            let expected = Vec::from_iter(packets.iter().map(|it| (singly.stamp_packet(&it.data), it.clone())));
            for part in packets.chunks(read_at_once) {
                buffer.push(read(part.to_vec(), |it| stream.stamp_packet(it)).unwrap());
            }
            while !buffer.is_empty() {
                let left = Vec::from_iter(buffer.iter().map(|it| (it.stamp(), it.unpack())));
                prop_assert_eq!(&left, &expected[expected.len() - buffer.len()..]);
                prop_assert_eq!(buffer.wire_bytes(), left.iter().map(|it| 42 + it.1.data.len()).sum::<usize>());
                buffer.take(taken_at_once);
            }
            prop_assert_eq!(buffer, Buffer::default());
        }
    }

    #[test]
    fn a_run_ends_before_a_frame_of_a_controller() {
        let marker = PacketIn { data: [0x88, 0xb5].repeat(30).into(), ..packet(0, 60) };
        assert_eq!(read([packet(1, 60), marker, packet(2, 60)], |_| None).unwrap().count(), 1);
    }
}
