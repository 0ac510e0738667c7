//! The packets that a guest has lately heard and sent, at all of its switches.

use crate::recent::digest;
use openflow::{BufferId, Dpid};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// What the relays of one node share.
#[derive(Debug, Default)]
pub struct Sightings {
    /// The younger one first.
    generations: [Generation; 2],
    turned_at: Duration,
}

#[derive(Debug, Default)]
struct Generation {
    /// Whether the guest was to answer each ARP request.
    heard: BTreeMap<u64, bool>,
    sent: BTreeSet<(u64, Dpid)>,
    last_sent: BTreeMap<u64, Dpid>,
}

/// The time and the packets of one generation.
const TURN_EVERY: Duration = Duration::from_secs(1);
const MAX_YOUNG: usize = 65_536;

impl Sightings {
    /// Records that the guest has got a packet, to answer or as a copy.
    pub fn note_heard(&mut self, packet: &[u8], is_own: bool, now: Duration) {
        self.young(now).heard.insert(digest(BufferId::NO_BUFFER, packet), is_own);
    }

    /// Returns whether the guest was to answer a packet, if it has got that.
    pub fn heard(&mut self, packet: &[u8], now: Duration) -> Option<bool> {
        self.young(now);
        let digest = digest(BufferId::NO_BUFFER, packet);
        self.generations.iter().find_map(|it| it.heard.get(&digest).copied())
    }

    /// Records that the guest sends a packet at a switch.
    pub fn note_sent(&mut self, packet: &[u8], at: Dpid, now: Duration) {
        let (young, digest) = (self.young(now), digest(BufferId::NO_BUFFER, packet));
        young.sent.insert((digest, at));
        young.last_sent.insert(digest, at);
    }

    pub(crate) fn has_sent(&self, digest: u64, at: Dpid) -> bool {
        self.generations.iter().any(|it| it.sent.contains(&(digest, at)))
    }

    pub(crate) fn sender_of(&self, digest: u64) -> Option<Dpid> {
        self.generations.iter().find_map(|it| it.last_sent.get(&digest).copied())
    }

    fn young(&mut self, now: Duration) -> &mut Generation {
        let [young, old] = &mut self.generations;
        if now >= self.turned_at + 2 * TURN_EVERY {
            *young = Generation::default();
        }
        if now >= self.turned_at + TURN_EVERY || young.heard.len() + young.sent.len() >= MAX_YOUNG {
            (*old, self.turned_at) = (std::mem::take(young), now);
        }
        young
    }
}
