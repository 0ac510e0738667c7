//! Nicira's forms of packet-ins.
//!
//! A guest's request for one goes to the switch, because only these forms carry user data and continuations. The seat gets each
//! packet-in in the standard form, and the guest gets the original.

use openflow::nicira::{PacketIn2Property, PacketInFormat, ShortPort};
use openflow::{Frame, Match, Message, NiciraMessage, PacketIn, Version, key, nxm};
use std::collections::VecDeque;

/// The form that one guest has asked for.
#[derive(Debug)]
pub(crate) struct Formats {
    wanted: PacketInFormat,
    /// The form of the last packet-in of the switch.
    seen: PacketInFormat,
    /// Packet-ins that the guest has not been given, in both forms.
    originals: VecDeque<(PacketIn, NiciraMessage)>,
}

/// Originals that are kept; the oldest is forgotten first.
const MAX_ORIGINALS: usize = 32_768;

/// Returns a packet-in of Nicira's in the standard form of its version; nothing for any other message.
pub fn standard_packet_in(frame: &Frame) -> Option<Frame> {
    let Message::Nicira(message) = &frame.message else { return None };
    let (_, packet) = standard(message, frame.version)?;
    Some(Frame { version: frame.version, xid: frame.xid, message: Message::PacketIn(packet) })
}

impl Formats {
    pub(crate) fn new() -> Self {
        let (wanted, seen) = (PacketInFormat::STANDARD, PacketInFormat::STANDARD);
        Self { wanted, seen, originals: VecDeque::new() }
    }

    pub(crate) fn set(&mut self, wanted: PacketInFormat) {
        self.wanted = wanted;
    }

    /// Takes in a message of the switch; returns whether it is a packet-in.
    pub(crate) fn hear(&mut self, message: &NiciraMessage, version: Version) -> bool {
        let Some((format, packet)) = standard(message, version) else { return false };
        self.seen = format;
        if format == self.wanted {
            if self.originals.len() == MAX_ORIGINALS {
                self.originals.pop_front();
            }
            self.originals.push_back((packet, message.clone()));
        }
        true
    }

    /// Returns the form for the guest, if that is not the standard one. It lacks a cookie that `hides` selects.
    pub(crate) fn original(
        &mut self,
        packet: &PacketIn,
        hides: fn(u64) -> bool,
    ) -> Option<Message> {
        if self.wanted == PacketInFormat::STANDARD || self.wanted != self.seen {
            return None;
        }
        let index = self.originals.iter().position(|(standard, _)| standard == packet);
        // Those before it were markers, or were discarded. One that another node has kept has no original.
        let mut original = match index.and_then(|index| self.originals.drain(..=index).next_back())
        {
            Some((_, original)) => original,
            None if self.wanted == PacketInFormat::NXT_PACKET_IN => {
                NiciraMessage::PacketIn(packet.clone())
            }
            None => NiciraMessage::PacketIn2(packet.clone().into()),
        };
        match &mut original {
            NiciraMessage::PacketIn(packet) if hides(packet.cookie) => {
                packet.cookie = PacketIn::NO_COOKIE
            }
            NiciraMessage::PacketIn2(packet) => packet
                .properties
                .retain(|it| !matches!(it, PacketIn2Property::Cookie(cookie) if hides(*cookie))),
            _ => {}
        }
        Some(Message::Nicira(Box::new(original)))
    }
}

fn standard(message: &NiciraMessage, version: Version) -> Option<(PacketInFormat, PacketIn)> {
    let (format, mut packet) = match message {
        NiciraMessage::PacketIn(packet) => (PacketInFormat::NXT_PACKET_IN, packet.clone()),
        NiciraMessage::PacketIn2(packet) => {
            (PacketInFormat::NXT_PACKET_IN2, packet.to_packet_in()?)
        }
        _ => return None,
    };
    // NXM has a field of its own for the port, and OpenFlow 1.0 has no place for any other field.
    let port = packet
        .in_port()
        .or_else(|| packet.fields.get(nxm::IN_PORT).map(|port| ShortPort(port).into()))?;
    if version == Version::V1_0 || packet.in_port().is_none() {
        packet.fields = Match::any().with(key::IN_PORT, port);
    }
    Some((format, packet))
}
