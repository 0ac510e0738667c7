//! ARP and neighbour requests that were recently passed to one known host.
//!
//! A host repeats a request soon only if it got no reply: the address may have passed to another host unannounced. The same
//! request is therefore passed on once in [`ONCE_IN`], and flooded otherwise.

use crate::Station;
use crate::time::Time;
use foldhash::fast::FixedState;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::net::IpAddr;
use std::time::Duration;

/// Recent requests; on a collision the newer one replaces the older.
#[derive(Clone, Debug, Default, Deserialize, Hash, Serialize)]
pub(super) struct Answered {
    seed: u64,
    /// By the low bits of their digests.
    slots: BTreeMap<u64, (u64, Time)>,
}

/// Hosts detect an unreachable neighbour in about 30 s (RFC 4861 §7.3.3), and multicast the request again.
const ONCE_IN: Duration = Duration::from_secs(120);
const SLOTS: u64 = 1_024;

impl Answered {
    /// Returns an empty table; `seed` must be secret from hosts.
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, slots: BTreeMap::new() }
    }

    /// Records a request, and returns whether it is not a recent repeat.
    pub(super) fn is_first(&mut self, requester: Station, target: IpAddr, now: Time) -> bool {
        let digest = FixedState::with_seed(self.seed).hash_one((requester, target));
        let before = self.slots.insert(digest % SLOTS, (digest, now));
        before.is_none_or(|(last, at)| last != digest || now >= at + ONCE_IN)
    }

    pub(super) fn expire(&mut self, now: Time) {
        self.slots.retain(|_, (_, at)| now < *at + ONCE_IN);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::MacAddr;

    #[test]
    fn a_repeated_request_is_not_answered() {
        let mut answered = Answered::new(1);
        let requester = |number| Station { vlan: 0, address: MacAddr([number; 6]) };
        let mut ask = |number, last, at: u64| {
            answered.is_first(
                requester(number),
                [10, 0, 0, last].into(),
                Time::from_millis(1_000 * at),
            )
        };
        assert!(ask(2, 1, 0) && ask(2, 2, 0) && ask(4, 1, 0));
        assert!(!ask(2, 1, 100) && !ask(2, 1, 219), "it goes on asking");
        assert!(ask(2, 1, 339));
    }
}
