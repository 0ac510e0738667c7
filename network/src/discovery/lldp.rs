//! Discovery frames (IEEE 802.1AB), from a port of one switch to whatever is at the other end.
//!
//! ```text
//! dst 01:80:c2:00:00:0e | src | 0x88cc
//! chassis id  type 1: subtype 7 (locally assigned), the dpid in hexadecimal
//! port id     type 2: subtype 7, the port's number in decimal
//! ttl         type 3: seconds
//! Baton's     type 127: OUI 62-61-74, subtype 2, then                 what Baton itself reads
//!             dpid 8 | port 4 | node 8 | key id 8 | made at 8 | tag 16
//! end         type 0
//! ```
//!
//! Each TLV has 7 bits of type and 9 of length. A frame without Baton's TLV is foreign; the [`Keyring`](crate::Keyring) verifies ours.

use super::keyring::Signed;
use crate::packet::ethernet::{HEADER, LLDP, MIN_FRAME};
use openflow::MacAddr;

/// A parsed LLDP frame.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Lldp {
    /// It claims to come from one of our switches.
    Ours(Signed),
    /// It has Baton's TLV without a signature.
    Unsigned,
    /// Another device's.
    Foreign,
    /// It violates the standard.
    Malformed,
}

pub(crate) const NEAREST_BRIDGE: MacAddr = MacAddr([0x01, 0x80, 0xc2, 0x00, 0x00, 0x0e]);

const END: u8 = 0;
const CHASSIS_ID: u8 = 1;
const PORT_ID: u8 = 2;
const TTL: u8 = 3;
const ORGANISATION: u8 = 127;
const LOCALLY_ASSIGNED: u8 = 7;
/// A locally administered OUI ("bat").
const BATON: [u8; 3] = [0x62, 0x61, 0x74];
/// The only subtype under it.
const SIGNED: u8 = 2;

pub(crate) fn encode(signed: &Signed, src: MacAddr, ttl_s: u16) -> Vec<u8> {
    let origin = signed.origin;
    let mut frame = Vec::with_capacity(2 * MIN_FRAME);
    frame.extend_from_slice(&NEAREST_BRIDGE.0);
    frame.extend_from_slice(&src.0);
    frame.extend_from_slice(&LLDP.to_be_bytes());
    let chassis = format!("{:016x}", origin.dpid.0);
    field(&mut frame, CHASSIS_ID, &[&[LOCALLY_ASSIGNED], chassis.as_bytes()]);
    let number = origin.port.0.to_string();
    field(&mut frame, PORT_ID, &[&[LOCALLY_ASSIGNED], number.as_bytes()]);
    field(&mut frame, TTL, &[&ttl_s.to_be_bytes()]);
    field(&mut frame, ORGANISATION, &[&BATON, &[SIGNED], &origin.bytes(), &signed.tag]);
    field(&mut frame, END, &[]);
    frame.resize(frame.len().max(MIN_FRAME), 0);
    frame
}

fn field(frame: &mut Vec<u8>, kind: u8, parts: &[&[u8]]) {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    // Each of our fields is shorter than 256 bytes, so that the length's ninth bit is never set.
    frame.extend_from_slice(&[kind << 1, length as u8]);
    for part in parts {
        frame.extend_from_slice(part);
    }
}

/// Parses a frame with LLDP's ethertype.
pub(crate) fn decode(frame: &[u8]) -> Lldp {
    parse(frame).unwrap_or(Lldp::Malformed)
}

fn parse(frame: &[u8]) -> Option<Lldp> {
    let mut rest = frame.get(HEADER..)?;
    let mut origin = Lldp::Foreign;
    // The first three fields are mandatory, in this order.
    for expected in [CHASSIS_ID, PORT_ID, TTL] {
        let (kind, _, after) = next_field(rest)?;
        if kind != expected {
            return None;
        }
        rest = after;
    }
    loop {
        let (kind, value, after) = next_field(rest)?;
        rest = after;
        match kind {
            END => return Some(origin),
            ORGANISATION => {
                if let Some(value) = value.strip_prefix(&BATON) {
                    let signed = value.strip_prefix(&[SIGNED]).and_then(Signed::read);
                    origin = signed.map_or(Lldp::Unsigned, Lldp::Ours);
                }
            }
            _ => {}
        }
    }
}

/// Returns a field's type and value, and what follows it.
fn next_field(bytes: &[u8]) -> Option<(u8, &[u8], &[u8])> {
    let (head, rest) = bytes.split_first_chunk()?;
    let head = u16::from_be_bytes(*head);
    let (value, rest) = rest.split_at_checked(usize::from(head & 0x1ff))?;
    Some(((head >> 9) as u8, value, rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discovery::keyring::tests::{SAMPLE, SAMPLE_BYTES};
    use crate::discovery::keyring::{Origin, Signer};
    use openflow::{Dpid, PortNo};
    use proptest::prelude::*;

    const SRC: MacAddr = MacAddr([2, 0, 0, 0, 0, 9]);

    #[rustfmt::skip]
    const HEAD: [u8; 47] = [
        0x01, 0x80, 0xc2, 0x00, 0x00, 0x0e,                         // dst: nearest bridge
        0x02, 0x00, 0x00, 0x00, 0x00, 0x09,                         // src
        0x88, 0xcc,                                                 // LLDP
        0x02, 0x11, 0x07,                                           // chassis id, 17, locally assigned
        b'0', b'0', b'0', b'0', b'0', b'0', b'0', b'0',
        b'0', b'0', b'0', b'1', b'0', b'0', b'0', b'2',             // dpid
        0x04, 0x02, 0x07, b'5',                                     // port id, 2, locally assigned
        0x06, 0x02, 0x00, 0x09,                                     // ttl, 2: 9 s
        0xfe, 0x38, 0x62, 0x61, 0x74, 0x02,                         // organisation, 56, Baton's, signed
    ];
    /// Where Baton's field has its OUI.
    const OUI: usize = HEADER + 27 + 2;

    /// Returns the frame that carries the sample.
    fn frame() -> Vec<u8> {
        let end = [0x00, 0x00];
        [&HEAD[..], &SAMPLE_BYTES, &end].concat()
    }

    #[test]
    fn a_frame_carries_its_origin() {
        assert_eq!(encode(&SAMPLE, SRC, 9), frame());
        assert_eq!(decode(&frame()), Lldp::Ours(SAMPLE));
    }

    #[test]
    fn every_proper_prefix_is_malformed() {
        let frame = frame();
        for len in 0..frame.len() {
            assert_eq!(decode(&frame[..len]), Lldp::Malformed, "{len}");
        }
    }

    #[test]
    fn a_frame_without_batons_field_is_foreign() {
        let mut foreign = frame();
        foreign[OUI] ^= 1;
        assert_eq!(decode(&foreign), Lldp::Foreign);
    }

    #[test]
    fn batons_field_in_another_form_proves_nothing() {
        let mut other = frame();
        other[OUI + 3] = 1;
        assert_eq!(decode(&other), Lldp::Unsigned);
        // Without a tag, as an earlier form had it: only dpid and port.
        let frame = frame();
        let bare = [&frame[..OUI - 1], &[0x10], &frame[OUI..OUI + 16], &[0, 0]].concat();
        assert_eq!(decode(&bare), Lldp::Unsigned);
    }

    #[test]
    fn mandatory_fields_out_of_order_are_malformed() {
        let mut disordered = frame();
        disordered[HEADER] = PORT_ID << 1;
        assert_eq!(decode(&disordered), Lldp::Malformed);
    }

    proptest! {
        #[test]
        fn any_bytes_are_taken(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            let _ = decode(&bytes);
        }

        #[test]
        fn any_origin_survives(dpid: u64, port: u32, node: u64, key_id: u64, at_ms: u64, tag: [u8; 16]) {
            let (dpid, port, node) = (Dpid(dpid), PortNo(port), Signer(node));
            let signed = Signed { origin: Origin { dpid, port, node, key_id, at_ms }, tag };
            prop_assert_eq!(decode(&encode(&signed, SRC, 9)), Lldp::Ours(signed));
        }
    }
}
