//! A small table of recently flooded frames: their digests and ingress ports.

use crate::time::Time;
use foldhash::fast::FixedState;
use openflow::PortNo;
use serde::{Deserialize, Serialize, Serializer};
use std::hash::{BuildHasher, Hash, Hasher};
use std::time::Duration;

/// Frames of the last [`RECENT`]; in a full bucket a new frame replaces the oldest.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "Newest")]
pub(super) struct Recent {
    /// The secret of the digests, so that hosts cannot craft collisions.
    seed: u64,
    /// Each frame has a bucket of slots, by its digest; the number of buckets is a power of two, or zero.
    slots: Vec<[Slot; WAYS]>,
}

/// What the next owner gets of the table.
#[derive(Deserialize, Serialize)]
struct Newest {
    seed: u64,
    slots: Vec<Slot>,
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
struct Slot {
    digest: u64,
    port: PortNo,
    /// Milliseconds; an unused slot is never live.
    at_ms: u64,
}

/// How long a frame is remembered. Hosts repeat an ARP request after a second, possibly from another port.
pub(super) const RECENT: Duration = Duration::from_millis(900);
/// Most switches flood little.
const FIRST_SLOTS: usize = 64;
/// A frame that loops comes back within milliseconds: at the highest rate of floods, hardly any is replaced by then.
const MAX_SLOTS: usize = 4_096;
/// The frames that the next owner gets. Older ones have returned by then, even at the highest rate of floods.
const MAX_HANDED: usize = 512;
/// Slots of a bucket.
const WAYS: usize = 4;
const UNUSED: Slot = Slot { digest: 0, port: PortNo(0), at_ms: u64::MAX };

impl Recent {
    /// Returns an empty table; `seed` must be secret from hosts.
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, ..Self::default() }
    }

    /// Returns the digest by which a frame is known here.
    pub(super) fn digest(&self, frame: &[u8]) -> u64 {
        FixedState::with_seed(self.seed).hash_one(frame)
    }

    /// Returns the port by which a frame first came recently.
    pub(super) fn find(&self, digest: u64, now: Time) -> Option<PortNo> {
        self.find_with_age(digest, now).map(|(port, _)| port)
    }

    /// Returns the same, and how long ago that was.
    pub(super) fn find_with_age(&self, digest: u64, now: Time) -> Option<(PortNo, Duration)> {
        let bucket = self.slots.get(self.bucket(digest))?;
        let is_it = |slot: &&Slot| slot.digest == digest && slot.is_live(now);
        let slot = bucket.iter().find(is_it)?;
        Some((slot.port, now.since(Time::from_millis(slot.at_ms))))
    }

    /// Records that a frame arrived on `port`.
    pub(super) fn note(&mut self, digest: u64, port: PortNo, now: Time) {
        let slot = Slot { digest, port, at_ms: now.elapsed().as_millis() as u64 };
        let place = |slots: &Self| {
            let bucket = slots.slots.get(slots.bucket(digest))?;
            let is_free = |slot: &Slot| slot.digest == digest || !slot.is_live(now);
            bucket.iter().position(is_free)
        };
        let mut free = place(self);
        while free.is_none() && self.slots.len() * WAYS < MAX_SLOTS {
            self.grow(now);
            free = place(self);
        }
        let bucket = self.bucket(digest);
        let bucket = &mut self.slots[bucket];
        let oldest = || (0..WAYS).min_by_key(|way| bucket[*way].at_ms).unwrap_or(0);
        let way = free.unwrap_or_else(oldest);
        bucket[way] = slot;
    }

    /// Forgets what arrived on `port`: it may come by another now.
    pub(super) fn forget_port(&mut self, port: PortNo) {
        for slot in self.slots.iter_mut().flatten().filter(|slot| slot.port == port) {
            *slot = UNUSED;
        }
    }

    fn bucket(&self, digest: u64) -> usize {
        digest as usize & self.slots.len().saturating_sub(1)
    }

    fn grow(&mut self, now: Time) {
        let length = (self.slots.len() * 4).max(FIRST_SLOTS / WAYS);
        let before = std::mem::replace(&mut self.slots, vec![[UNUSED; WAYS]; length]);
        for slot in before.into_iter().flatten().filter(|slot| slot.is_live(now)) {
            let bucket = self.bucket(slot.digest);
            // Each new bucket is filled from one old bucket, so there is room.
            if let Some(free) = self.slots[bucket].iter_mut().find(|slot| !slot.is_live(now)) {
                *free = slot;
            }
        }
    }
}

impl Serialize for Recent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut slots = Vec::from_iter(
            self.slots.iter().flatten().copied().filter(|it| it.at_ms != UNUSED.at_ms),
        );
        if let Some(older) = slots.len().checked_sub(MAX_HANDED) {
            slots.select_nth_unstable_by_key(older, |slot| slot.at_ms);
            slots.drain(..older);
        }
        Newest { seed: self.seed, slots }.serialize(serializer)
    }
}

impl From<Newest> for Recent {
    fn from(Newest { seed, mut slots }: Newest) -> Self {
        let mut recent = Self::new(seed);
        slots.sort_unstable_by_key(|slot| slot.at_ms);
        slots.iter().for_each(|it| recent.note(it.digest, it.port, Time::from_millis(it.at_ms)));
        recent
    }
}

/// A digest leaves the frames out: they are forgotten before a standby could use them.
impl Hash for Recent {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Slot {
    fn is_live(&self, now: Time) -> bool {
        let age_ms = (now.elapsed().as_millis() as u64).checked_sub(self.at_ms);
        age_ms.is_some_and(|age_ms| age_ms < RECENT.as_millis() as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Time = Time::from_millis;

    #[test]
    fn a_frame_is_known_for_a_while_by_where_it_first_came_in() {
        let mut recent = Recent::default();
        let (one, two) = (recent.digest(b"one"), recent.digest(b"two"));
        assert_eq!(recent.find(one, MS(5)), None);
        recent.note(one, PortNo(1), MS(5));
        assert_eq!((recent.find(one, MS(6)), recent.find(two, MS(6))), (Some(PortNo(1)), None));
        assert_eq!(recent.find(one, MS(5) + RECENT), None);
        recent.note(two, PortNo(2), MS(7));
        recent.forget_port(PortNo(1));
        assert_eq!((recent.find(one, MS(8)), recent.find(two, MS(8))), (None, Some(PortNo(2))));
    }

    #[test]
    fn at_the_highest_rate_the_last_frames_are_known_and_the_table_is_bounded() {
        let mut recent = Recent::default();
        let digests: Vec<u64> =
            (0..20_000_u32).map(|number| recent.digest(&number.to_be_bytes())).collect();
        for (digest, us) in digests.iter().zip((0..).step_by(50)) {
            recent.note(*digest, PortNo(1), MS(0) + Duration::from_micros(us));
        }
        assert_eq!(recent.slots.len() * WAYS, MAX_SLOTS);
        let last = &digests[19_800..];
        let is_known = |digest: &&u64| recent.find(**digest, MS(1_000)).is_some();
        assert!(last.iter().filter(is_known).count() >= 199, "of those in the last 10 ms");
    }
}
