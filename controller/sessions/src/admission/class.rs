//! Classifies a message without decoding it.

use bytes::Bytes;
use migration::delivery::Checkpoint;
use openflow::{Frame, Message};

/// The class of a message, for admission.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Class {
    /// An ordinary packet-in.
    PacketIn,
    /// A packet-in that may be a hand-over's marker, whose position in the stream matters.
    Marker,
    /// A packet-in with a discovery frame. Links time out if these are shed.
    Discovery,
    /// Anything else: roles, barriers, echoes, errors, ports.
    Control,
}

impl Class {
    /// Classifies one whole message.
    pub(crate) fn peek(message: &[u8]) -> Self {
        match message {
            [version, PACKET_IN, ..] => {
                let frame = from_ethertype(*version, message).unwrap_or_default();
                if frame.starts_with(&LLDP) || frame.starts_with(BEACON) {
                    Self::Discovery
                } else if frame.starts_with(&EXPERIMENTAL) {
                    Self::Marker
                } else {
                    Self::PacketIn
                }
            }
            _ => Self::Control,
        }
    }
}

/// Returns whether a packet-in is a checkpoint of delivery.
pub(super) fn is_checkpoint(message: &[u8]) -> bool {
    let decoded = || Frame::decode(&Bytes::copy_from_slice(message));
    Class::peek(message) == Class::Marker
        && matches!(decoded(), Ok(Frame { message: Message::PacketIn(it), .. }) if Checkpoint::read(&it).is_some())
}

/// Returns the packet in a packet-in from its ethertype on, if it reaches so far.
fn from_ethertype(version: u8, message: &[u8]) -> Option<&[u8]> {
    let packet = if version == V1_0 {
        PACKET_1_0
    } else {
        let length = u16::from_be_bytes(*message.get(MATCH + 2..)?.first_chunk()?);
        // The match is padded to 8 bytes, and two follow (OpenFlow 1.3.5 §7.4.1).
        MATCH + usize::from(length).next_multiple_of(8) + 2
    };
    message.get(packet + 12..)
}

const V1_0: u8 = 1;
/// `OFPT_PACKET_IN`, in every version.
const PACKET_IN: u8 = 10;
/// Where the packet begins in OpenFlow 1.0.
const PACKET_1_0: usize = 18;
/// Where the match begins in later versions.
const MATCH: usize = 24;
const EXPERIMENTAL: [u8; 2] = [0x88, 0xb5];
const LLDP: [u8; 2] = [0x88, 0xcc];
/// Ethertype and first bytes of a discovery frame for segments.
const BEACON: &[u8; 8] = b"\x88\xb5BEACON";

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::{Match, PacketIn, PortNo, Version, Xid, key};

    fn encoded(version: Version, message: Message) -> Vec<u8> {
        let mut bytes = vec![];
        Frame { version, xid: Xid(1), message }
            .encode(&mut bytes)
            .expect("the version can encode it");
        bytes
    }

    fn packet_in(fields: Match, data: &'static [u8]) -> Message {
        Message::PacketIn(PacketIn { fields, ..PacketIn::miss(PortNo(1), data) })
    }

    #[test]
    fn packet_ins_are_classified_by_ethertype_in_every_version() {
        let frames: [(&[u8], Class); 5] = [
            (b"\xff\xff\xff\xff\xff\xff\x02\0\0\0\0\x02\x88\xb5BEACON\x01", Class::Discovery),
            (b"\x02\0\0\0\0\x01\x02\0\0\0\0\x02\x88\xb5BATON\0", Class::Marker),
            (b"\x02\0\0\0\0\x01\x02\0\0\0\0\x02\x88\xcc\x02\x07", Class::Discovery),
            (b"\x02\0\0\0\0\x01\x02\0\0\0\0\x02\x08\x00\x45", Class::PacketIn),
            (b"\x02\0\0", Class::PacketIn),
        ];
        for version in Version::ALL {
            for (frame, expected) in frames {
                let port = Match::any().with(key::IN_PORT, PortNo(3));
                let mut all = vec![port.clone()];
                if version > Version::V1_0 {
                    all.push(port.with(key::METADATA, 7));
                }
                for fields in all {
                    let bytes = encoded(version, packet_in(fields, frame));
                    assert_eq!(Class::peek(&bytes), expected, "{version} {frame:02x?}");
                }
            }
            let echo = encoded(version, Message::EchoRequest(Bytes::new()));
            assert_eq!(Class::peek(&echo), Class::Control);
        }
    }

    #[test]
    fn no_length_leads_beyond_the_message() {
        let port = Match::any().with(key::IN_PORT, PortNo(3));
        let mut bytes = encoded(Version::V1_3, packet_in(port, &[0x88; 20]));
        bytes[26..28].copy_from_slice(&[0xff, 0xff]);
        for len in 0..=bytes.len() {
            let seen = Class::peek(&bytes[..len]);
            assert!(matches!(seen, Class::PacketIn | Class::Control), "{len}: {seen:?}");
        }
    }
}
