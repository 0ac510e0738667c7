//! Packets that a guest got lately. Most packet-outs carry the buffer id or the bytes of the packet-in that they answer.

use openflow::{BufferId, PacketIn};
use siphasher::sip::SipHasher13;
use std::collections::BTreeSet;
use std::time::Duration;

/// Digests of packets, in two generations.
#[derive(Debug, Default)]
pub(crate) struct Recent {
    young: BTreeSet<u64>,
    old: BTreeSet<u64>,
    turned_at: Duration,
}

/// Time that one generation lasts.
const TURN_EVERY: Duration = Duration::from_secs(3);
/// Packets of one generation.
const MAX_YOUNG: usize = 32_768;

impl Recent {
    pub(crate) fn insert(&mut self, packet: &PacketIn) {
        if self.young.len() == MAX_YOUNG {
            self.old = std::mem::take(&mut self.young);
        }
        self.young.insert(digest(packet.buffer_id, &packet.data));
    }

    /// Forgets a packet; returns whether it was known.
    pub(crate) fn remove(&mut self, buffer_id: BufferId, data: &[u8]) -> bool {
        if self.is_empty() {
            return false;
        }
        let digest = digest(buffer_id, data);
        self.young.remove(&digest) | self.old.remove(&digest)
    }

    pub(crate) fn contains(&self, buffer_id: BufferId, data: &[u8]) -> bool {
        let has = |digest| self.young.contains(&digest) || self.old.contains(&digest);
        !self.is_empty() && has(digest(buffer_id, data))
    }

    pub(crate) fn expire(&mut self, now: Duration) {
        if now >= self.turned_at + TURN_EVERY {
            (self.old, self.turned_at) = (std::mem::take(&mut self.young), now);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.young.is_empty() && self.old.is_empty()
    }
}

pub(crate) fn digest(buffer_id: BufferId, data: &[u8]) -> u64 {
    if buffer_id == BufferId::NO_BUFFER {
        SipHasher13::new().hash(data)
    } else {
        buffer_id.0.into()
    }
}
