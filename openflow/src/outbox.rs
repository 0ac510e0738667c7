//! The output buffer of a session. Messages are encoded when sent, written in batches, and retained briefly: the switch refuses a
//! command that is in flight when its owner changes, and the new owner sends it again.
//!
//! ```text
//! chunks   [ written, kept ] [ written, kept ] [ written | waiting ] [ waiting   ... ]
//!            forgotten first                              ^ pending()     ^ messages are appended
//! ```
//!
//! A message never spans chunks. Neither retention nor a slow switch causes a copy.

use crate::{Answer, BundleFlags, EncodeError, Frame, Message, MessageType, Version, Xid, framing};
use bytes::Bytes;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

/// Unwritten and recently written messages for one switch.
#[derive(Debug)]
pub struct Outbox {
    version: Version,
    last_number: u32,
    /// Never empty.
    chunks: VecDeque<Chunk>,
    /// Number of fully written chunks; never includes the last.
    done: usize,
    /// Bytes written of the next chunk.
    written: usize,
    /// Unwritten bytes.
    waiting: usize,
    /// Number of chunks that were already done at the last rotation.
    old: usize,
    retention: Retention,
    /// Whether chunks are kept beyond the node's budget.
    keeps_all: bool,
    /// The last message that could not be encoded, by its type.
    failure: Option<(&'static str, EncodeError)>,
}

/// The budget for written chunks that all sessions of a node share. Each session keeps its last one anyway.
///
/// Each kept chunk holds a clone of the inner reference, which so counts them.
#[derive(Clone, Debug, Default)]
#[allow(clippy::redundant_allocation, reason = "sessions and chunks are counted apart")]
pub struct Retention(Arc<Arc<()>>);

/// Whole messages.
#[derive(Debug, Default)]
struct Chunk {
    bytes: Vec<u8>,
    /// The last number before those in this chunk.
    after: u32,
    /// Its part of the node's budget.
    permit: Option<Arc<()>>,
}

/// Bytes that may wait for a switch that reads slowly; beyond it nothing more is read from that switch.
pub const HIGH_WATER: usize = 256 << 10;
/// Bytes of a chunk, as long as no message is longer.
const CHUNK: usize = 32 << 10;
/// A new chunk begins when fewer bytes are free.
const ROOM: usize = 2 << 10;
/// Chunks that are kept at most.
const KEPT: usize = 16;
/// Chunks that a node keeps beyond the last of each session: 4 MiB.
const KEPT_BY_NODE: usize = 128;
/// The counter bits of a transaction id. The top bit belongs to the channel.
const NUMBER: u32 = 0x3fff_ffff;
/// Bit of a command's transaction id.
const COMMAND: u32 = 0x4000_0000;
/// Where a message has its transaction id.
const XID: Range<usize> = 4..8;

impl Outbox {
    /// Returns an empty outbox for a connection that speaks `version`.
    pub fn new(version: Version, retention: Retention) -> Self {
        let chunks = VecDeque::from([Chunk::default()]);
        Self {
            version,
            last_number: 0,
            chunks,
            done: 0,
            written: 0,
            waiting: 0,
            old: 0,
            retention,
            keeps_all: false,
            failure: None,
        }
    }

    /// Sets whether commands are retained whatever other sessions retain: a hand-over or a bundle may need them.
    pub fn keep_all(&mut self, keeps_all: bool) {
        self.keeps_all = keeps_all;
    }

    /// Appends `message` under the next transaction id, and returns that.
    pub fn send(&mut self, message: &Message) -> Xid {
        self.send_marked(0, message)
    }

    /// As [`Self::send`]; if the switch refuses it soon, it can be taken back.
    pub fn send_command(&mut self, message: &Message) -> Xid {
        self.send_marked(COMMAND, message)
    }

    /// As [`Self::send_command`], for a usual answer to a packet-in.
    #[inline]
    pub fn answer(&mut self, answer: Answer<'_>) -> Xid {
        self.send_with(
            COMMAND,
            || answer.kind().name(),
            |version, xid, bytes| answer.encode(version, xid, bytes),
        )
    }

    /// The same inside a bundle.
    pub fn answer_in(&mut self, bundle: (u32, BundleFlags), answer: Answer<'_>) -> Xid {
        self.send_with(
            COMMAND,
            || MessageType::BUNDLE_ADD_MESSAGE.name(),
            |version, xid, bytes| answer.encode_in_bundle(bundle, version, xid, bytes),
        )
    }

    /// Returns a transaction id that no message gets.
    pub fn reserve_xid(&mut self) -> Xid {
        self.last_number = (self.last_number + 1) & NUMBER;
        Xid(self.last_number)
    }

    /// Appends a frame that has its transaction id already.
    pub fn send_frame(&mut self, frame: &Frame) {
        self.append(|| frame.message.type_name(), |bytes| frame.encode(bytes));
    }

    /// Returns the command that was sent with `xid`, once, if it is still known.
    pub fn take_back(&mut self, xid: Xid) -> Option<Message> {
        let number = xid.0.checked_sub(COMMAND).filter(|number| *number <= NUMBER)?;
        let ago = |of: u32| self.last_number.wrapping_sub(of) & NUMBER;
        // Numbers increase and wrap around.
        let later = self.chunks.partition_point(|chunk| ago(chunk.after) > ago(number));
        let index = later.checked_sub(1).filter(|index| *index <= self.done)?;
        let bytes = &mut self.chunks[index].bytes;
        let written = if index == self.done { self.written } else { bytes.len() };
        let range = find(&bytes[..written], xid)?;
        let command = Frame::decode(&Bytes::copy_from_slice(&bytes[range.clone()])).ok()?.message;
        bytes[range][XID].fill(0);
        Some(command)
    }

    /// Forgets commands that were written before the previous rotation.
    pub fn rotate(&mut self) {
        if self.waiting == 0 && self.written > 0 {
            self.begin_chunk(Vec::new());
        }
        self.forget(self.old);
        self.old = self.done;
    }

    /// Returns the type of the last message that was not sent, and why.
    pub fn take_failure(&mut self) -> Option<(&'static str, EncodeError)> {
        self.failure.take()
    }

    /// Encodes later messages in this version.
    pub fn set_version(&mut self, version: Version) {
        self.version = version;
    }

    /// Returns how many bytes are still to be written.
    #[inline]
    pub fn waiting(&self) -> usize {
        self.waiting
    }

    /// Returns what is to be written next; empty only if nothing waits.
    #[inline]
    pub fn pending(&self) -> &[u8] {
        &self.chunks[self.done].bytes[self.written..]
    }

    /// Marks the first `n` pending bytes as written.
    pub fn advance(&mut self, n: usize) {
        self.written += n;
        self.waiting -= n;
        if self.waiting > 0 && self.pending().is_empty() {
            self.next_chunk();
            self.trim();
        }
    }

    fn send_marked(&mut self, mark: u32, message: &Message) -> Xid {
        self.send_with(
            mark,
            || message.type_name(),
            |version, xid, bytes| crate::encode(version, xid, message, bytes),
        )
    }

    #[inline]
    fn send_with(
        &mut self,
        mark: u32,
        kind: impl FnOnce() -> &'static str,
        encode: impl FnOnce(Version, Xid, &mut Vec<u8>) -> Result<(), EncodeError>,
    ) -> Xid {
        let (version, number) = (self.version, (self.last_number + 1) & NUMBER);
        let xid = Xid(number | mark);
        self.append(kind, |bytes| encode(version, xid, bytes));
        self.last_number = number;
        xid
    }

    #[inline]
    fn append(
        &mut self,
        kind: impl FnOnce() -> &'static str,
        encode: impl FnOnce(&mut Vec<u8>) -> Result<(), EncodeError>,
    ) {
        if self.chunks.back().is_none_or(|chunk| chunk.bytes.len() + ROOM > CHUNK) {
            self.make_room();
        }
        let Some(Chunk { bytes, .. }) = self.chunks.back_mut() else { return };
        let before = bytes.len();
        if let Err(error) = encode(bytes) {
            // Not expected: our messages fit the length limit and their version.
            self.failure = Some((kind(), error));
        }
        self.waiting += bytes.len() - before;
    }

    #[cold]
    fn make_room(&mut self) {
        self.begin_chunk(Vec::with_capacity(CHUNK));
        self.trim();
    }

    fn begin_chunk(&mut self, bytes: Vec<u8>) {
        self.chunks.push_back(Chunk { bytes, after: self.last_number, permit: None });
        if self.waiting == 0 {
            self.next_chunk();
        }
    }

    /// Forgets the written chunks for which this session or the node has no room.
    fn trim(&mut self) {
        if self.done > KEPT {
            self.forget(self.done - KEPT);
        }
        let Some(last) = self.done.checked_sub(1).filter(|_| !self.keeps_all) else { return };
        let permit = &mut self.chunks[last].permit;
        if permit.is_none() {
            *permit = Some(Arc::clone(&*self.retention.0))
                .filter(|it| Arc::strong_count(it) <= KEPT_BY_NODE + 1);
        }
        if permit.is_none() {
            self.forget(self.done);
        }
    }

    /// Moves on from a fully written chunk.
    fn next_chunk(&mut self) {
        self.done += 1;
        self.written = 0;
    }

    /// Forgets the oldest chunks.
    fn forget(&mut self, count: usize) {
        self.chunks.drain(..count);
        self.done -= count;
        self.old = self.old.saturating_sub(count);
    }
}

/// Returns the byte range of the message with this transaction id.
fn find(bytes: &[u8], xid: Xid) -> Option<Range<usize>> {
    let mut at = 0;
    while let Ok(Some(length)) = framing::first_length(&bytes[at..]) {
        let range = at..at + length;
        if bytes[range.clone()][XID] == xid.0.to_be_bytes() {
            return Some(range);
        }
        at = range.end;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Action, FlowMod, PacketOut, PortNo};

    fn command(number: u16) -> Message {
        Message::FlowMod(FlowMod::add().with_priority(number))
    }

    /// Writes `at_once` bytes at a time, and returns all of them.
    fn write(out: &mut Outbox, at_once: usize) -> Vec<u8> {
        let mut written = Vec::new();
        while out.waiting() > 0 {
            let n = out.pending().len().min(at_once);
            written.extend_from_slice(&out.pending()[..n]);
            out.advance(n);
        }
        written
    }

    #[test]
    fn messages_of_any_size_are_written_in_order() {
        let big = PacketOut::new(vec![Action::output(PortNo(1))], vec![7; 60_000].into());
        for at_once in [1_000, usize::MAX] {
            let mut out = Outbox::new(Version::V1_3, Retention::default());
            let (mut expected, mut written) = (Vec::new(), Vec::new());
            for number in 0..2_000 {
                let message = if number % 500 == 3 {
                    Message::PacketOut(big.clone())
                } else {
                    command(number)
                };
                let xid = out.send_command(&message);
                Frame { version: Version::V1_3, xid, message }.encode(&mut expected).unwrap();
                if number % 700 == 0 {
                    written.extend(write(&mut out, at_once));
                }
            }
            written.extend(write(&mut out, at_once));
            assert!(written == expected, "{at_once} bytes at a time");
        }
    }

    #[test]
    fn a_written_command_can_be_taken_back_once() {
        let mut out = Outbox::new(Version::V1_3, Retention::default());
        let xids: Vec<Xid> = (0..2_000).map(|number| out.send_command(&command(number))).collect();
        let own = out.send(&Message::BarrierRequest);
        assert_eq!(out.take_back(xids[0]), None, "the switch has not seen it");
        write(&mut out, usize::MAX);
        for number in [0, 700, 701, 1_999] {
            assert_eq!(out.take_back(xids[usize::from(number)]), Some(command(number)));
            assert_eq!(out.take_back(xids[usize::from(number)]), None);
        }
        for other in [own, Xid(0), Xid(own.0 | COMMAND), Xid(xids[1_999].0 + 1), Xid(u32::MAX)] {
            assert_eq!(out.take_back(other), None, "{other:?}");
        }
    }

    #[test]
    fn a_command_is_retained_for_one_to_two_rotations() {
        let mut out = Outbox::new(Version::V1_3, Retention::default());
        let (first, second) = (out.send_command(&command(1)), out.send_command(&command(2)));
        write(&mut out, usize::MAX);
        out.rotate();
        let third = out.send_command(&command(3));
        assert_eq!(out.take_back(first), Some(command(1)));
        write(&mut out, usize::MAX);
        out.rotate();
        assert_eq!(out.take_back(second), None);
        assert_eq!(out.take_back(third), Some(command(3)));
        out.rotate();
        out.rotate();
        assert_eq!((out.chunks.len(), out.done, out.waiting()), (1, 0, 0));
    }

    #[test]
    fn unwritten_commands_survive_rotation() {
        let mut out = Outbox::new(Version::V1_3, Retention::default());
        let xid = out.send_command(&command(1));
        out.advance(10);
        for _ in 0..3 {
            out.rotate();
        }
        write(&mut out, usize::MAX);
        assert_eq!(out.take_back(xid), Some(command(1)));
    }

    #[test]
    fn a_flood_is_remembered_within_bounds() {
        let mut out = Outbox::new(Version::V1_3, Retention::default());
        let mut last = Xid(0);
        let fewest = KEPT * (CHUNK - ROOM) / 56;
        for number in 0..3 * fewest {
            last = out.send_command(&command(number as u16));
            write(&mut out, usize::MAX);
            assert!(out.chunks.len() <= KEPT + 2);
        }
        let kept = |ago: usize| Xid(last.0 - ago as u32);
        assert!(out.take_back(kept(fewest - 1)).is_some(), "it is within the bound");
        assert_eq!(out.take_back(kept(2 * fewest)), None);
    }

    #[test]
    fn many_floods_share_a_budget_that_a_hand_over_may_exceed() {
        let retention = Retention::default();
        let flood = |keeps_all| {
            let mut out = Outbox::new(Version::V1_3, retention.clone());
            out.keep_all(keeps_all);
            let big = Message::EchoRequest(vec![0; CHUNK / 4].into());
            for _ in 0..8 * KEPT {
                out.send(&big);
                write(&mut out, usize::MAX);
            }
            out
        };
        let floods: Vec<Outbox> = (0..100).map(|_| flood(false)).collect();
        let chunks: usize = floods.iter().map(|out| out.chunks.len()).sum();
        assert!(chunks <= KEPT_BY_NODE + floods.len(), "{chunks}");
        assert!(flood(true).chunks.len() > KEPT);
    }

    #[test]
    fn transaction_ids_wrap_around() {
        let mut out = Outbox {
            last_number: NUMBER - 1_000,
            ..Outbox::new(Version::V1_3, Retention::default())
        };
        out.chunks[0].after = out.last_number;
        let xids: Vec<Xid> = (0..2_000).map(|number| out.send_command(&command(number))).collect();
        write(&mut out, usize::MAX);
        for (number, xid) in xids.into_iter().enumerate() {
            assert_eq!(out.take_back(xid), Some(command(number as u16)));
        }
    }
}
