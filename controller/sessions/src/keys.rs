//! Exchange of the keys that sign discovery frames ([`Keyring`]).
//!
//! ```text
//! node 1                                    node 2
//!    | random key, in memory only              |
//!    |==== stream for hand-overs, in TLS ====> |  first of all, and then every ANNOUNCE_INTERVAL
//!    |     DiscoveryKey { key, its clock }     |  accepted if the certificate is node 1's
//!    |                                         |  sessions look at the keyring at every tick
//! ```
//!
//! A key exists only in memory, and is never logged or replicated. It is resent periodically to correct clock drift.

use aws_lc_rs::{constant_time, hmac};
use baton_metrics::clock::Clock;
use baton_proto::peer::DiscoveryKey;
use migration::NodeId;
use network::{Key, Keyring, Secret, Signer, Tag};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The discovery keys of this process and of the other nodes.
pub struct Discovery {
    me: NodeId,
    id: u64,
    secret: [u8; SECRET],
    clock: Clock,
    keys: watch::Sender<Arc<Keyring>>,
}

/// Key length in bytes, equal to the hash length (RFC 2104 §3).
const SECRET: usize = 32;
/// Interval between announcements of a key: clocks that differ by 100 ppm drift 6 ms in it.
pub const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(60);

/// Why a key was rejected.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum KeyError {
    /// Its length is wrong.
    #[error("a key of {0} bytes, and {SECRET} are expected; links of its switches are not found")]
    Length(usize),
    /// The keyring is full.
    #[error("too many nodes have sent a key; links of its switches are not found")]
    Full,
}

impl Discovery {
    /// Generates this process's key.
    pub fn start(me: NodeId, clock: Clock) -> Result<Self, getrandom::Error> {
        let (id, mut secret) = (getrandom::u64()?, [0; SECRET]);
        getrandom::fill(&mut secret)?;
        let keys = Keyring::new(Signer(me.0), Key::new(id, Hmac::new(&secret)));
        Ok(Self { me, id, secret, clock, keys: watch::Sender::new(Arc::new(keys)) })
    }

    /// Returns the current keys.
    pub fn keys(&self) -> Arc<Keyring> {
        self.keys.borrow().clone()
    }

    /// Returns what another node needs to verify this node's discovery frames.
    pub fn announcement(&self) -> DiscoveryKey {
        let clock_ms = u64::try_from(self.clock.elapsed().as_millis()).unwrap_or(u64::MAX);
        DiscoveryKey { node: self.me.0, id: self.id, secret: self.secret.to_vec(), clock_ms }
    }

    /// Stores another node's key.
    pub fn receive(&self, announced: &DiscoveryKey) -> Result<(), KeyError> {
        if announced.secret.len() != SECRET {
            return Err(KeyError::Length(announced.secret.len()));
        }
        let key = Key::new(announced.id, Hmac::new(&announced.secret));
        let (mut accepted, now) = (false, self.clock.elapsed());
        self.keys.send_modify(|keys| {
            accepted =
                Arc::make_mut(keys).hear(Signer(announced.node), key, announced.clock_ms, now);
        });
        if accepted { Ok(()) } else { Err(KeyError::Full) }
    }
}

/// HMAC-SHA256 (RFC 2104), cut to the length of a tag.
struct Hmac(hmac::Key);

impl Hmac {
    fn new(secret: &[u8]) -> Self {
        Self(hmac::Key::new(hmac::HMAC_SHA256, secret))
    }
}

impl Secret for Hmac {
    fn tag(&self, message: [&[u8]; 2]) -> Tag {
        let mut context = hmac::Context::with_key(&self.0);
        message.into_iter().for_each(|part| context.update(part));
        let mut tag = Tag::default();
        tag.copy_from_slice(&context.sign().as_ref()[..size_of::<Tag>()]);
        tag
    }

    fn verifies(&self, message: [&[u8]; 2], tag: &Tag) -> bool {
        constant_time::verify_slices_are_equal(&self.tag(message), tag).is_ok()
    }
}

/// Omits the key.
impl fmt::Debug for Discovery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Discovery").field("me", &self.me).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: u64) -> Discovery {
        Discovery::start(NodeId(id), Clock::start()).expect("there is randomness")
    }

    #[test]
    fn each_process_has_its_own_key_and_never_prints_it() {
        let (first, second) = (node(1), node(1));
        let (one, two) = (first.announcement(), second.announcement());
        assert_ne!((one.id, &one.secret), (two.id, &two.secret));
        let numbers = format!("{:?}", &one.secret[..4]);
        let numbers = numbers.trim_matches(['[', ']']);
        for shown in [format!("{first:?}"), format!("{one:?}"), format!("{:?}", first.keys())] {
            assert!(!shown.contains(numbers) && shown.contains('1'), "{shown}");
        }
    }

    #[test]
    fn a_tag_is_half_of_an_hmac_sha256() {
        // Another implementation's: Python's hmac.new(b"one", b"baton discovery\0of a frame", "sha256").
        let (one, message) = (Hmac::new(b"one"), [&b"baton discovery\0"[..], b"of a frame"]);
        let tag = one.tag(message);
        let hex: String = tag.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(hex, "9c00c47baf92ebb1398c12f845cb7b9e");
        assert!(one.verifies(message, &tag) && !Hmac::new(b"two").verifies(message, &tag));
        assert!(!one.verifies([message[0], b"of another"], &tag));
    }

    #[test]
    fn a_key_of_the_wrong_length_is_rejected() {
        let short = DiscoveryKey { secret: vec![7; SECRET - 1], ..node(1).announcement() };
        assert_eq!(node(2).receive(&short), Err(KeyError::Length(31)));
        assert_eq!(node(2).receive(&node(1).announcement()), Ok(()));
    }
}
