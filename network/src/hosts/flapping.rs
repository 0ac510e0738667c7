//! MAC flapping: an address alternates between two ports, because of spoofing, a duplicate address or a loop.
//!
//! A host that moves appears at its new port once. If it appears there repeatedly, it was elsewhere in between.

use crate::Station;
use crate::time::Time;
use openflow::{Dpid, PortNo};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// An address that flaps between two ports.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct MacFlap {
    /// The address, in its VLAN.
    pub station: Station,
    /// Where it was last seen.
    pub here: (Dpid, PortNo),
    /// Where it was before, and probably is again.
    pub there: (Dpid, PortNo),
}

/// Addresses that recently moved to a port of one switch.
#[derive(Clone, Debug, Default, Deserialize, Hash, Serialize)]
pub(crate) struct FlapDetector(BTreeMap<Station, Moves>);

#[derive(Clone, Copy, Debug, Deserialize, Hash, Serialize)]
struct Moves {
    last: Time,
    times: u32,
    flap: Option<MacFlap>,
}

/// Moves, at most [`MAX_GAP`] apart, after which an address counts as flapping.
pub(crate) const MIN_MOVES: u32 = 4;
const MAX_GAP: Duration = Duration::from_secs(10);
/// Time without a move after which it has stopped flapping.
pub(crate) const STABLE_AFTER: Duration = Duration::from_secs(60);
/// The most addresses tracked at once.
const MAX_WATCHED: usize = 1_024;

impl FlapDetector {
    /// Records a move; returns whether the address has just started flapping.
    pub(crate) fn note(&mut self, seen: MacFlap, now: Time) -> bool {
        if self.0.len() >= MAX_WATCHED && !self.0.contains_key(&seen.station) {
            return false;
        }
        let new = Moves { last: now, times: 0, flap: None };
        let entry = self.0.entry(seen.station).or_insert(new);
        if entry.last + MAX_GAP < now {
            entry.times = 0;
        }
        (entry.last, entry.times) = (now, entry.times.saturating_add(1));
        let is_new = entry.times >= MIN_MOVES && entry.flap.is_none();
        if is_new {
            entry.flap = Some(seen);
        }
        is_new
    }

    /// Forgets stable addresses.
    pub(crate) fn expire(&mut self, now: Time) {
        self.0.retain(|_, entry| now < entry.last + STABLE_AFTER);
    }

    /// Returns the flapping addresses.
    pub(crate) fn flapping(&self) -> impl Iterator<Item = MacFlap> {
        self.0.values().filter_map(|entry| entry.flap)
    }
}

/// The alarm text, with the remedy.
impl fmt::Display for MacFlap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { station: Station { vlan, address }, here, there } = self;
        write!(f, "{address}")?;
        if *vlan != 0 {
            write!(f, " in VLAN {vlan}")?;
        }
        write!(
            f,
            " is heard in turns at port {} of switch {} and port {} of switch {}: two hosts use one address, or a loop brings \
             frames back; unplug one of the two",
            here.1, here.0, there.1, there.0
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::MacAddr;

    fn flap(number: u64) -> MacFlap {
        let [_, _, address @ ..] = number.to_be_bytes();
        let station = Station { vlan: 0, address: MacAddr(address) };
        MacFlap { station, here: (Dpid(1), PortNo(1)), there: (Dpid(2), PortNo(1)) }
    }

    fn at(seconds: u64) -> Time {
        Time::from_millis(1_000 * seconds)
    }

    #[test]
    fn occasional_moves_are_not_flapping() {
        let mut moves = FlapDetector::default();
        assert!((0..100).all(|time| !moves.note(flap(1), at(11 * time))));
    }

    #[test]
    fn fake_addresses_are_bounded_and_forgotten() {
        let mut moves = FlapDetector::default();
        (0..2_000).for_each(|number| assert!(!moves.note(flap(number), at(0))));
        assert_eq!(moves.0.len(), MAX_WATCHED);
        moves.expire(at(0) + STABLE_AFTER);
        assert!(moves.0.is_empty());
    }
}
