//! The packets that a guest got as copies lately.
//!
//! A guest may answer a copy after its node has taken the switch over. The former owner has answered that packet already, so
//! the answer is recognised by its buffer id or its bytes, and suppressed.

use openflow::{BufferId, PacketIn};
use siphasher::sip::SipHasher13;
use std::collections::BTreeSet;
use std::time::Duration;

/// Digests of packets, in two generations.
#[derive(Debug, Default)]
pub(crate) struct Copies {
    young: BTreeSet<u64>,
    old: BTreeSet<u64>,
    turned_at: Duration,
}

/// Time that one generation lasts.
const TURN_EVERY: Duration = Duration::from_secs(1);
/// Packets of one generation.
const MAX_YOUNG: usize = 32_768;

impl Copies {
    pub(crate) fn insert(&mut self, packet: &PacketIn) {
        if self.young.len() == MAX_YOUNG {
            self.old = std::mem::take(&mut self.young);
        }
        self.young.insert(digest(packet.buffer_id, &packet.data));
    }

    /// Forgets copies that look like a packet which the guest must answer: a second answer is better than none.
    pub(crate) fn remove(&mut self, packet: &PacketIn) {
        if !self.is_empty() {
            let digest = digest(packet.buffer_id, &packet.data);
            self.young.remove(&digest);
            self.old.remove(&digest);
        }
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

fn digest(buffer_id: BufferId, data: &[u8]) -> u64 {
    if buffer_id == BufferId::NO_BUFFER {
        SipHasher13::new().hash(data)
    } else {
        buffer_id.0.into()
    }
}
