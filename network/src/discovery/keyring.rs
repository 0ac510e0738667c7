//! Signs and verifies discovery frames.
//!
//! Each run of a node has a random key, which it shares only with the other nodes. A frame carries its [`Origin`] and a tag:
//! HMAC-SHA256 (RFC 2104) with the sender's key, truncated to 128 bits. The caller supplies the cryptography as a [`Secret`].
//!
//! ```text
//! tag = HMAC("baton discovery\0" | dpid 8 | port 4 | node 8 | key id 8 | made at 8)     of an LLDP frame
//!       HMAC("baton segments\0\0" | the same)                                          of a broadcast probe
//! ```
//!
//! A broadcast probe reaches every host of a segment. Its tag has a separate domain, so a host cannot forge a link from it.
//!
//! Timestamps are milliseconds of the signer's clock. The verifier learns the offset with the key, so clocks need not agree.
//!
//! Relaying is not detected: if one host passes a frame to another, which sends it within [`WINDOW`], a false link appears.

use openflow::{Dpid, PortNo};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// A node's signing key, and the keys of its peers.
#[derive(Clone, Debug)]
pub struct Keyring {
    me: Signer,
    own: Key,
    others: BTreeMap<Signer, PeerKey>,
}

/// The number of the node that made a discovery frame.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Signer(pub u64);

/// Computes and verifies tags.
pub trait Secret: Send + Sync {
    /// Returns the tag of the concatenated parts of `message`.
    fn tag(&self, message: [&[u8]; 2]) -> Tag;

    /// Verifies `tag` in constant time.
    fn verifies(&self, message: [&[u8]; 2], tag: &Tag) -> bool;
}

/// The key of one run of a node.
#[derive(Clone)]
pub struct Key {
    id: u64,
    secret: Arc<dyn Secret>,
}

/// Another node's key.
#[derive(Clone, Debug)]
struct PeerKey {
    key: Key,
    /// Its clock when ours was zero, in milliseconds; too low by the latency of the key's message.
    clock_ms: i128,
}

/// The port, node and time at which a discovery frame was sent.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct Origin {
    pub(crate) dpid: Dpid,
    pub(crate) port: PortNo,
    pub(crate) node: Signer,
    pub(crate) key_id: u64,
    /// When, by that node's clock.
    pub(crate) at_ms: u64,
}

/// An origin and its signature.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct Signed {
    pub(crate) origin: Origin,
    pub(crate) tag: Tag,
}

/// The first half of an HMAC-SHA256.
pub type Tag = [u8; 16];

/// How far a discovery frame goes.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) enum Reach {
    /// To the other end of the cable: an LLDP frame.
    Cable,
    /// To whatever a broadcast reaches: a broadcast probe.
    Segment,
}

/// Why a discovery frame is rejected.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Rejection {
    /// Its key has not been received.
    UnknownKey,
    /// The tag does not match.
    Forged,
    /// Its timestamp is outside the window.
    Stale,
}

/// Maximum age of a frame. One that a hand-over, or an owner without a lease, holds back for longer is lost.
pub(crate) const WINDOW: Duration = Duration::from_secs(5);
/// The most peer keys kept. Without TLS anyone can claim to be a node.
const MAX_KEYS: usize = 1_024;

impl Key {
    /// Returns a key; `id` distinguishes it from the keys of other runs.
    pub fn new(id: u64, secret: impl Secret + 'static) -> Self {
        Self { id, secret: Arc::new(secret) }
    }
}

/// Shows only the id.
impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({:016x})", self.id)
    }
}

impl Keyring {
    /// Returns a keyring without peers.
    pub fn new(me: Signer, own: Key) -> Self {
        Self { me, own, others: BTreeMap::new() }
    }

    /// Sets the key of a peer whose clock shows `its_ms` at `now`; returns whether there was room.
    pub fn hear(&mut self, node: Signer, key: Key, its_ms: u64, now: Duration) -> bool {
        if self.others.len() >= MAX_KEYS && !self.others.contains_key(&node) {
            return false;
        }
        let clock_ms = i128::from(its_ms) - ms(now);
        self.others.insert(node, PeerKey { key, clock_ms });
        true
    }

    /// Returns the signed origin of a frame that leaves this port now.
    pub(crate) fn sign(&self, dpid: Dpid, port: PortNo, reach: Reach, now: Duration) -> Signed {
        let at_ms = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
        let origin = Origin { dpid, port, node: self.me, key_id: self.own.id, at_ms };
        let tag = self.own.secret.tag([reach.domain(), &origin.bytes()]);
        Signed { origin, tag }
    }

    /// Returns whether a frame was made by the node that it names, and not long ago.
    pub(crate) fn check(
        &self,
        signed: &Signed,
        reach: Reach,
        now: Duration,
    ) -> Result<(), Rejection> {
        let origin = signed.origin;
        let (key, clock_ms) = if origin.node == self.me {
            (&self.own, 0)
        } else {
            let peer = self.others.get(&origin.node).ok_or(Rejection::UnknownKey)?;
            (&peer.key, peer.clock_ms)
        };
        if key.id != origin.key_id {
            return Err(Rejection::UnknownKey);
        }
        if !key.secret.verifies([reach.domain(), &origin.bytes()], &signed.tag) {
            return Err(Rejection::Forged);
        }
        let age_ms = ms(now) + clock_ms - i128::from(origin.at_ms);
        if age_ms.abs() <= ms(WINDOW) { Ok(()) } else { Err(Rejection::Stale) }
    }
}

fn ms(time: Duration) -> i128 {
    i128::try_from(time.as_millis()).unwrap_or(i128::MAX)
}

impl Origin {
    const LENGTH: usize = 36;

    /// Returns the bytes that are signed, in the order in which a frame has them.
    pub(crate) fn bytes(&self) -> [u8; Self::LENGTH] {
        let mut bytes = [0; Self::LENGTH];
        bytes[..8].copy_from_slice(&self.dpid.0.to_be_bytes());
        bytes[8..12].copy_from_slice(&self.port.0.to_be_bytes());
        bytes[12..20].copy_from_slice(&self.node.0.to_be_bytes());
        bytes[20..28].copy_from_slice(&self.key_id.to_be_bytes());
        bytes[28..].copy_from_slice(&self.at_ms.to_be_bytes());
        bytes
    }
}

impl Reach {
    fn domain(self) -> &'static [u8; 16] {
        match self {
            Self::Cable => b"baton discovery\0",
            Self::Segment => b"baton segments\0\0",
        }
    }
}

impl Signed {
    /// Bytes of an origin and its tag.
    pub(crate) const LENGTH: usize = Origin::LENGTH + size_of::<Tag>();

    /// Reads what [`Origin::bytes`] and the tag make up; `None` if it is of another length.
    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        let (dpid, rest) = bytes.split_first_chunk()?;
        let (port, rest) = rest.split_first_chunk()?;
        let (node, rest) = rest.split_first_chunk()?;
        let (key_id, rest) = rest.split_first_chunk()?;
        let (at_ms, tag) = rest.split_first_chunk()?;
        let origin = Origin {
            dpid: Dpid(u64::from_be_bytes(*dpid)),
            port: PortNo(u32::from_be_bytes(*port)),
            node: Signer(u64::from_be_bytes(*node)),
            key_id: u64::from_be_bytes(*key_id),
            at_ms: u64::from_be_bytes(*at_ms),
        };
        Some(Self { origin, tag: tag.try_into().ok()? })
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A secret for tests, without cryptography: FNV-1a of itself and the message, twice.
    #[derive(Clone, Debug)]
    pub(crate) struct Plain(pub(crate) Vec<u8>);

    impl Secret for Plain {
        fn tag(&self, message: [&[u8]; 2]) -> Tag {
            let half = |seed: u64| {
                let all = [&self.0, message[0], message[1]].concat();
                all.iter().fold(seed, |hash, byte| {
                    (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
                })
            };
            (u128::from(half(0xcbf2_9ce4_8422_2325)) << 64 | u128::from(half(1))).to_be_bytes()
        }

        fn verifies(&self, message: [&[u8]; 2], tag: &Tag) -> bool {
            self.tag(message) == *tag
        }
    }

    /// What the tests of both kinds of frames carry.
    pub(crate) const SAMPLE: Signed = Signed {
        origin: Origin {
            dpid: Dpid(0x1_0002),
            port: PortNo(5),
            node: Signer(3),
            key_id: 0xa1a2_a3a4_a5a6_a7a8,
            at_ms: 0x0102,
        },
        tag: [0xee; 16],
    };

    /// The same on the wire.
    #[rustfmt::skip]
    pub(crate) const SAMPLE_BYTES: [u8; Signed::LENGTH] = [
        0x00, 0x00, 0x00, 0x00, 0x00, 0x01, 0x00, 0x02,             // dpid
        0x00, 0x00, 0x00, 0x05,                                     // port
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x03,             // node
        0xa1, 0xa2, 0xa3, 0xa4, 0xa5, 0xa6, 0xa7, 0xa8,             // key id
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x01, 0x02,             // made at, ms
        0xee, 0xee, 0xee, 0xee, 0xee, 0xee, 0xee, 0xee,             // tag
        0xee, 0xee, 0xee, 0xee, 0xee, 0xee, 0xee, 0xee,
    ];

    const AT: fn(u64) -> Duration = Duration::from_secs;

    fn ring(me: u64, secret: &[u8]) -> Keyring {
        Keyring::new(Signer(me), Key::new(me + 100, Plain(secret.to_vec())))
    }

    fn check(by: &Keyring, signed: &Signed, now: Duration) -> Result<(), Rejection> {
        by.check(signed, Reach::Cable, now)
    }

    fn sign(by: &Keyring, now: Duration) -> Signed {
        by.sign(Dpid(7), PortNo(5), Reach::Cable, now)
    }

    #[test]
    fn a_recent_frame_is_accepted_despite_a_clock_offset() {
        let (one, mut two) = (ring(1, b"one"), ring(2, b"two"));
        // Node 1 runs for an hour when node 2 starts.
        let signed = sign(&one, AT(3_610));
        assert_eq!(check(&two, &signed, AT(10)), Err(Rejection::UnknownKey), "not told yet");
        assert!(two.hear(Signer(1), one.own.clone(), 3_600_000, AT(0)));
        assert_eq!(check(&two, &signed, AT(10)), Ok(()));
        assert_eq!(check(&two, &signed, AT(10) + WINDOW), Ok(()));
        let late = AT(10) + WINDOW + Duration::from_millis(1);
        assert_eq!(check(&two, &signed, late), Err(Rejection::Stale));
        assert_eq!(check(&two, &signed, AT(4)), Err(Rejection::Stale), "of the future");
        assert_eq!(check(&one, &signed, AT(3_611)), Ok(()), "and its own too");
    }

    #[test]
    fn a_node_that_has_started_anew_has_another_key() {
        let (one, mut two) = (ring(1, b"one"), ring(2, b"two"));
        two.hear(Signer(1), one.own.clone(), 0, AT(0));
        let again = Keyring::new(Signer(1), Key::new(999, Plain(b"again".to_vec())));
        two.hear(Signer(1), again.own.clone(), 0, AT(0));
        assert_eq!(
            check(&two, &sign(&one, AT(0)), AT(0)),
            Err(Rejection::UnknownKey),
            "the old one"
        );
        assert_eq!(check(&two, &sign(&again, AT(0)), AT(0)), Ok(()));
    }

    #[test]
    fn every_bit_that_is_changed_makes_it_a_forgery() {
        let one = ring(1, b"one");
        let signed = sign(&one, AT(3));
        let bytes = [&signed.origin.bytes()[..], &signed.tag].concat();
        assert_eq!(Signed::read(&bytes), Some(signed));
        for bit in 0..bytes.len() * 8 {
            let mut changed = bytes.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            let changed = Signed::read(&changed).expect("of the same length");
            assert!(check(&one, &changed, AT(3)).is_err(), "bit {bit}");
        }
        for len in 0..bytes.len() {
            assert_eq!(Signed::read(&bytes[..len]), None, "{len}");
        }
    }

    #[test]
    fn a_broadcast_probe_proves_no_link() {
        let one = ring(1, b"one");
        let signed = sign(&one, AT(0));
        assert_eq!(one.check(&signed, Reach::Segment, AT(0)), Err(Rejection::Forged));
    }

    #[test]
    fn fake_nodes_are_bounded_and_no_key_is_shown() {
        let mut one = ring(1, b"secret");
        let key = |id| Key::new(id, Plain(b"secret".to_vec()));
        assert!((2..).take(MAX_KEYS).all(|id| one.hear(Signer(id), key(id), 0, AT(0))));
        assert!(!one.hear(Signer(9_999), key(9_999), 0, AT(0)));
        assert!(one.hear(Signer(2), key(3), 0, AT(0)), "a known one may have a new key");
        let shown = format!("{:?}", ring(1, b"secret"));
        assert!(!shown.contains("115, 101") && !shown.contains("secret"), "{shown}");
    }
}
