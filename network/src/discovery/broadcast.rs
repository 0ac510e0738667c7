//! Broadcast probes: discovery frames that other bridges forward.
//!
//! Bridges do not forward LLDP (IEEE 802.1Q §8.6.3), so LLDP misses switches that are joined through one. A broadcast probe reaches
//! every port of the *segment*: everything connected without one of our switches in between.
//!
//! ```text
//! dst ff:ff:ff:ff:ff:ff | src | 0x88b5 | "BEACON" | ready 1 |
//! dpid 8 | port 4 | node 8 | key id 8 | made at 8 | tag 16
//! ```
//!
//! `ready` means that the port floods unless the topology blocks it. The source address is synthetic: the port's own may equal that of
//! the switch's `LOCAL` port, and other bridges would learn it on the wrong port.
//!
//! A switch that forwards by itself goes on without a controller, but then sends no probes. Its links return a probe that is sent to
//! [`ECHO_REQUEST`], which shows that they are still in use.

use super::keyring::Signed;
use crate::packet::ethernet::{EXPERIMENTAL, HEADER};
use openflow::{Dpid, MacAddr, PortNo};
use serde::{Deserialize, Serialize};

/// The content of a broadcast probe.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct BroadcastProbe {
    /// Whether the sending port floods.
    pub(crate) ready: bool,
    /// The sending port.
    pub(crate) signed: Signed,
}

const MAGIC: &[u8; 6] = b"BEACON";
/// The destination of a probe that a link is to return, and the destination that it returns with.
pub(crate) const ECHO_REQUEST: MacAddr = MacAddr([0x03, 0xba, 0x70, 0, 0, 1]);
pub(crate) const ECHO_REPLY: MacAddr = MacAddr([0x03, 0xba, 0x70, 0, 0, 2]);

/// The value and the mask that every [`source_address`] matches.
pub(crate) const SOURCES: [MacAddr; 2] =
    [MacAddr([2, 0, 0, 0, 0, 0]), MacAddr([0xff, 0, 0, 0, 0, 0])];

impl BroadcastProbe {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let origin = self.signed.origin;
        [
            &MacAddr::BROADCAST.0[..],
            &source_address(origin.dpid, origin.port).0,
            &EXPERIMENTAL.to_be_bytes(),
            MAGIC,
            &[u8::from(self.ready)],
            &origin.bytes(),
            &self.signed.tag,
        ]
        .concat()
    }

    /// Parses a broadcast probe, ignoring padding.
    pub(crate) fn decode(frame: &[u8]) -> Option<Self> {
        let (ready, rest) = frame.get(HEADER..)?.strip_prefix(MAGIC)?.split_first()?;
        let signed = Signed::read(rest.get(..Signed::LENGTH)?)?;
        Some(Self { ready: *ready != 0, signed })
    }
}

/// Returns a locally administered address that no other port is likely to have.
pub(crate) fn source_address(dpid: Dpid, port: PortNo) -> MacAddr {
    // Multiplying by an odd number loses nothing, and the upper bits depend on all others.
    let mixed = (dpid.0 ^ u64::from(port.0).rotate_left(32)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let [a, b, c, d, e, _, _, _] = mixed.to_be_bytes();
    MacAddr([0x02, a, b, c, d, e])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discovery::keyring::tests::{SAMPLE, SAMPLE_BYTES};

    const PROBE: BroadcastProbe = BroadcastProbe { ready: true, signed: SAMPLE };

    #[rustfmt::skip]
    const HEAD: [u8; 9] = [
        0x88, 0xb5,                                                 // experimental
        b'B', b'E', b'A', b'C', b'O', b'N', 0x01,                   // ready
    ];

    #[test]
    fn a_probe_carries_its_origin() {
        let frame = PROBE.encode();
        assert_eq!(frame[..6], [0xff; 6]);
        assert_eq!(frame[12..], [&HEAD[..], &SAMPLE_BYTES].concat());
        assert_eq!(BroadcastProbe::decode(&frame), Some(PROBE));
        assert_eq!(BroadcastProbe::decode(&[&frame[..], &[0; 9]].concat()), Some(PROBE), "padded");
        for len in 0..frame.len() {
            assert_eq!(BroadcastProbe::decode(&frame[..len]), None, "{len}");
        }
    }

    #[test]
    fn each_port_has_its_own_source_address() {
        let one = source_address(Dpid(1), PortNo(1));
        assert!(!one.is_multicast() && one.0[0] & 2 != 0);
        assert_ne!(one, source_address(Dpid(1), PortNo(2)));
        assert_ne!(one, source_address(Dpid(2), PortNo(1)));
    }
}
