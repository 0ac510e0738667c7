//! Cuts a stream of bytes into messages.

use bytes::{Buf, Bytes, BytesMut};

use crate::frame::HEADER;
use crate::overlong::{OVERFLOW, is_overlong};
use crate::wire::{DecodeError, Structure};
use crate::{Frame, Message, MessageType, PacketIn, Refusal, Version, Xid};

/// Takes all whole messages off the front of `buffer`, to be read one by one.
///
/// The length in a header makes nobody allocate, and no message is copied: what is kept of one keeps all that
/// was taken at once.
pub fn take_frames(buffer: &mut BytesMut) -> Frames {
    Frames::of(take_whole(buffer))
}

/// Takes the bytes of all whole messages off the front of `buffer`, as [`take_frames`] does; all that is there if
/// the framing is lost.
pub fn take_whole(buffer: &mut BytesMut) -> Bytes {
    take_while(buffer, |_| true)
}

/// As [`take_whole`], for what a switch sends: Open vSwitch also sends packet-ins of more than 65,535 bytes, whose header has a wrong
/// length. Takes the messages before the first of these, and drops that one once all of it is there.
///
/// Returns the messages, and whether it has dropped one; more messages may then be in `buffer`.
pub fn take_from_switch(buffer: &mut BytesMut) -> (Bytes, bool) {
    let whole = take_while(buffer, |rest| is_overlong(rest) == Some(false));
    let length = match buffer[..] {
        [_, _, high, low, ..] => usize::from(u16::from_be_bytes([high, low])) + OVERFLOW,
        _ => return (whole, false),
    };
    let drops = buffer.len() >= length && is_overlong(buffer) == Some(true);
    if drops {
        buffer.advance(length);
    }
    (whole, drops)
}

/// Takes whole messages for as long as `accepts` the bytes from their start on.
fn take_while(buffer: &mut BytesMut, accepts: impl Fn(&[u8]) -> bool) -> Bytes {
    let mut whole = 0;
    let all = loop {
        if !accepts(&buffer[whole..]) {
            break whole;
        }
        match first_length(&buffer[whole..]) {
            Ok(Some(length)) => whole += length,
            Ok(None) => break whole,
            // Nothing that comes can be read: this tells.
            Err(_) => break buffer.len(),
        }
    };
    buffer.split_to(all).freeze()
}

/// Whole messages, read as they are asked for; ends after a [`Refusal`] that
/// [loses the framing](Refusal::loses_framing).
#[derive(Clone, Debug)]
pub struct Frames {
    bytes: Bytes,
    at: usize,
}

impl Frames {
    /// Returns the messages that `bytes` are.
    pub fn of(bytes: Bytes) -> Self {
        Frames { bytes, at: 0 }
    }

    /// Reads the next message into `frame`, if both are packet-ins of one version that have no field but the port; returns whether it
    /// has. In a flood this is much faster than [`Iterator::next`], which must read all other messages.
    #[inline]
    pub fn next_packet_in(&mut self, frame: &mut Frame) -> bool {
        self.next_packet_if(frame, |_| true).is_some()
    }

    /// As [`Self::next_packet_in`], if it also `accepts` the packet.
    #[inline(always)]
    pub fn next_packet_if<'a>(
        &mut self,
        frame: &'a mut Frame,
        accepts: impl Fn(&[u8]) -> bool,
    ) -> Option<&'a PacketIn> {
        let Message::PacketIn(packet) = &mut frame.message else { return None };
        let (xid, header, data) =
            usual(frame.version, &self.bytes[self.at..]).filter(|it| accepts(it.2))?;
        packet.overwrite(frame.version, header)?;
        self.at += HEADER + header.len() + data.len();
        frame.xid = xid;
        packet.data = self.bytes.slice(self.at - data.len()..self.at);
        Some(packet)
    }

    /// Returns the packets of the next such packet-ins without taking them, each after the bytes up to its end.
    #[inline]
    pub fn packets(&self, version: Version) -> impl Iterator<Item = (usize, &[u8])> {
        let (rest, mut end) = (&self.bytes[self.at..], 0);
        std::iter::from_fn(move || {
            let (_, header, data) = usual(version, &rest[end..])?;
            end += HEADER + header.len() + data.len();
            Some((end, data))
        })
    }

    /// Takes the messages up to one of those ends, without decoding them.
    pub fn take_bytes(&mut self, end: usize) -> &[u8] {
        self.at += end;
        &self.bytes[self.at - end..self.at]
    }
}

/// Returns the parts of the packet-in that `bytes` begin with, if it has no field but the port.
#[inline(always)]
fn usual(version: Version, bytes: &[u8]) -> Option<(Xid, &[u8], &[u8])> {
    let &[wire, kind, high, low, xid @ ..] = bytes.first_chunk::<HEADER>()?;
    let is_same = wire == version.wire() && kind == MessageType::PACKET_IN.0;
    let body =
        bytes.get(HEADER..usize::from(u16::from_be_bytes([high, low]))).filter(|_| is_same)?;
    let (header, data) = PacketIn::split_usual(version, body)?;
    Some((Xid(u32::from_be_bytes(xid)), header, data))
}

impl Iterator for Frames {
    type Item = Result<Frame, Refusal>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let rest = &self.bytes[self.at..];
        match first_length(rest) {
            Ok(length) => {
                let length = length?;
                self.at += length;
                Some(Frame::decode_part(&rest[..length], &self.bytes))
            }
            Err(refusal) => {
                self.at = self.bytes.len();
                Some(Err(refusal))
            }
        }
    }
}

/// Takes the next whole message off the front of `buffer`; nothing if it is not all there yet.
///
/// The length in a header makes nobody allocate: the message is a slice of `buffer`.
///
/// # Errors
/// Returns a [`Refusal`] if the length in the header is impossible, after which there is no telling
/// where the next message starts.
pub fn next_frame(buffer: &mut BytesMut) -> Result<Option<Bytes>, Refusal> {
    Ok(first_length(buffer)?.map(|length| buffer.split_to(length).freeze()))
}

/// Returns how long the whole message is that `buffer` begins with, in bytes; nothing if it is not all there.
///
/// # Errors
/// As [`next_frame`].
#[inline]
pub fn first_length(buffer: &[u8]) -> Result<Option<usize>, Refusal> {
    let Some(&[_, _, high, low]) = buffer.first_chunk::<4>() else { return Ok(None) };
    let length = usize::from(u16::from_be_bytes([high, low]));
    if length < HEADER {
        let (structure, minimum) = (Structure::Header, HEADER);
        let error = DecodeError::TooShort { structure, offset: 0, length, minimum };
        return Err(Refusal::new(error, buffer));
    }
    Ok((buffer.len() >= length).then_some(length))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ErrorCode;
    use proptest::prelude::*;

    const ECHO: [u8; 10] = [4, 2, 0, 10, 0, 0, 0, 7, 0xab, 0xcd];

    /// Returns a packet-in with the values in `body`, and sometimes one wrong byte.
    fn packet_in(version: u8, mut body: Vec<u8>, (at, byte): (usize, u8)) -> Vec<u8> {
        if version > 1 {
            body.splice(16..16, [0, 1, 0, 12, 0x80, 0, 0, 4]);
        }
        let mut message =
            [&[version, 10, 0, 8 + body.len() as u8, 1, 2, 3, byte][..], &body].concat();
        message.get_mut(at).into_iter().for_each(|it| *it = byte);
        message
    }

    proptest! {
        #[test]
        fn a_flood_is_read_in_place_as_it_is_read_anew(
            version in prop::sample::select(vec![1, 4, 5, 6]),
            parts in prop::collection::vec((prop::collection::vec(any::<u8>(), 16..60), (0..200_usize, any::<u8>())), 1..9),
        ) {
            let stream: Vec<u8> = parts.into_iter().flat_map(|(body, flaw)| packet_in(version, body, flaw)).collect();
            let (mut frames, mut read) = (Frames::of(stream.clone().into()), Vec::new());
            while let Some(mut frame) = frames.next() {
                read.push(frame.clone());
                while frame.as_mut().is_ok_and(|frame| frames.next_packet_in(frame)) {
                    read.push(frame.clone());
                }
            }
            prop_assert_eq!(read, Frames::of(stream.into()).collect::<Vec<_>>());
        }
    }

    #[test]
    fn frames_are_taken_as_far_as_they_are_whole() {
        let stream = ECHO.repeat(3);
        for cut in 0..=stream.len() {
            let mut buffer = BytesMut::from(&stream[..cut]);
            let read: Vec<_> = take_frames(&mut buffer).collect();
            assert_eq!(buffer, stream[cut / ECHO.len() * ECHO.len()..cut], "the rest stays");
            let expected = Frame::decode(&Bytes::from_static(&ECHO));
            assert_eq!(read, vec![expected; cut / ECHO.len()]);
        }
    }

    #[test]
    fn frames_end_where_the_stream_is_lost() {
        let stream = [&ECHO[..], &[4, 2, 0, 7, 0, 0, 0, 7], &ECHO].concat();
        let mut frames = take_frames(&mut BytesMut::from(&stream[..]));
        assert!(frames.next().is_some_and(|frame| frame.is_ok()));
        assert!(frames.next().is_some_and(|frame| frame.unwrap_err().loses_framing()));
        assert_eq!(frames.next(), None);
    }

    #[test]
    fn a_length_below_the_header_loses_the_stream() {
        for length in 0..8 {
            let bytes = [4, 2, 0, length, 0, 0, 0, 7, 0xff];
            let refusal = next_frame(&mut BytesMut::from(&bytes[..])).unwrap_err();
            assert!(refusal.loses_framing());
            assert_eq!(refusal.xid, Xid(7));
            assert_eq!(refusal.reply().code, ErrorCode::BAD_REQUEST_LENGTH);
        }
    }

    #[test]
    fn a_length_to_come_reserves_nothing() {
        let mut buffer = BytesMut::from(&[4, 2, 0xff, 0xff][..]);
        let before = buffer.capacity();
        assert_eq!(next_frame(&mut buffer), Ok(None));
        assert_eq!(buffer.capacity(), before);
    }
}
