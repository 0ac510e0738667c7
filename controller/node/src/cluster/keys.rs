//! How nodes come to know each other's keys for discovery frames ([`Keyring`]).
//!
//! ```text
//! node 1                                    node 2
//!    | random key, in memory only              |
//!    |==== stream for hand-overs, in TLS ====> |  first of all, and then every TELL_EVERY
//!    |     DiscoveryKey { key, its clock }     |  believed if the certificate is node 1's
//!    |                                         |  sessions look at the keyring at every tick
//! ```
//!
//! A key is on no disk, in no log, and in no entry of Raft; it ends with the process. It is told again every now and then
//! because no two clocks go equally fast.

use crate::clock::Clock;
use aws_lc_rs::{constant_time, hmac};
use baton_proto::peer::DiscoveryKey;
use migration::NodeId;
use network::{Key, Keyring, Secret, Signer, Tag};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The key of this run of the node, and those of the others.
pub(crate) struct Discovery {
    me: NodeId,
    id: u64,
    secret: [u8; SECRET],
    clock: Clock,
    keys: watch::Sender<Arc<Keyring>>,
}

/// Bytes of a key: as many as its hash gives (RFC 2104 §3).
const SECRET: usize = 32;
/// Time between two tellings of a key to the same node: clocks that differ by 100 ppm are 6 ms apart after it.
pub(crate) const TELL_EVERY: Duration = Duration::from_secs(60);

/// Why a key was not taken.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub(crate) enum NotTaken {
    /// It has another length than ours.
    #[error("a key of {0} bytes, and {SECRET} are expected; links of its switches are not found")]
    Length(usize),
    /// So many nodes have told one that there is no room.
    #[error("too many nodes have told a key; links of its switches are not found")]
    NoRoom,
}

impl Discovery {
    /// Makes the key of this run.
    pub(crate) fn start(me: NodeId, clock: Clock) -> Result<Self, getrandom::Error> {
        let (id, mut secret) = (getrandom::u64()?, [0; SECRET]);
        getrandom::fill(&mut secret)?;
        let keys = Keyring::new(Signer(me.0), Key::new(id, Hmac::new(&secret)));
        Ok(Self { me, id, secret, clock, keys: watch::Sender::new(Arc::new(keys)) })
    }

    /// Returns the keys as of now.
    pub(crate) fn keys(&self) -> Arc<Keyring> {
        self.keys.borrow().clone()
    }

    /// Returns what another node must know to believe this one's discovery frames.
    pub(crate) fn tell(&self) -> DiscoveryKey {
        let clock_ms = u64::try_from(self.clock.elapsed().as_millis()).unwrap_or(u64::MAX);
        DiscoveryKey { node: self.me.0, id: self.id, secret: self.secret.to_vec(), clock_ms }
    }

    /// Takes in what another node tells.
    pub(crate) fn hear(&self, told: &DiscoveryKey) -> Result<(), NotTaken> {
        if told.secret.len() != SECRET {
            return Err(NotTaken::Length(told.secret.len()));
        }
        let key = Key::new(told.id, Hmac::new(&told.secret));
        let (mut taken, now) = (false, self.clock.elapsed());
        self.keys.send_modify(|keys| {
            taken = Arc::make_mut(keys).hear(Signer(told.node), key, told.clock_ms, now);
        });
        if taken { Ok(()) } else { Err(NotTaken::NoRoom) }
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

/// Says whose it is, and nothing of the key.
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
    fn each_run_has_a_key_of_its_own_and_none_is_shown() {
        let (first, second) = (node(1), node(1));
        let (one, two) = (first.tell(), second.tell());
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
    fn a_key_of_another_length_is_not_taken() {
        let short = DiscoveryKey { secret: vec![7; SECRET - 1], ..node(1).tell() };
        assert_eq!(node(2).hear(&short), Err(NotTaken::Length(31)));
        assert_eq!(node(2).hear(&node(1).tell()), Ok(()));
    }
}
