//! The last defence against loops: detects flooded frames that return on another port.
//!
//! Discovery misses some loops: a bridge that forwards one VLAN only, a filter for discovery frames, an owner of another version. Each
//! frame is therefore flooded only once, which ends any storm, and returned frames are not learnt from. Until a port is blocked, each
//! frame still makes one useless round, and hosts seem to move.
//!
//! ```text
//! returns by a port ──> watched for DELAY_MIN to DELAY_MAX ──> blocked for floods ──> nothing returned for QUIET ──> open
//!                       other returns stop meanwhile: forgotten     └ a frame comes by it alone ──> open at once
//! ```
//!
//! Every switch in the loop sees this, but only one port must be blocked. Each port waits for a different time, and the first block
//! stops the returns at the others. If two are blocked anyway, frames from between them arrive only on a blocked port, which opens it.
//! Known unicast passes a blocked port: it follows the reverse path of an earlier frame, so it cannot loop.

use super::recent::{RECENT, Recent};
use crate::time::Time;
use openflow::{Dpid, PortNo};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// The frames that one switch flooded recently, and the ports on which they returned.
#[derive(Clone, Debug, Default, Deserialize, Hash, Serialize)]
pub(super) struct LoopGuard {
    recent: Recent,
    suspects: BTreeMap<PortNo, Suspect>,
}

/// A port by which something came back.
#[derive(Clone, Copy, Debug, Deserialize, Hash, Serialize)]
struct Suspect {
    first: Time,
    last: Time,
    returned: u32,
    blocked: bool,
    /// A frame that arrived on the blocked port, and by no other yet.
    alone: Option<(u64, Time)>,
}

/// Returns needed to block a port: one or two occur while a tree changes.
const RETURNS: u32 = 3;
/// Minimum delay before a port is blocked, and the range of its jitter.
const DELAY_MIN: Duration = Duration::from_millis(200);
const DELAY_SPREAD_MS: u64 = 1_000;
/// Time without returns after which a port is open and no longer suspect.
pub(super) const QUIET: Duration = Duration::from_secs(10);
/// A looping frame returns within this time; a slower one does little harm.
const ROUND: Duration = Duration::from_millis(100);
/// How long a copy may take on another path.
const OTHER_PATH: Duration = Duration::from_millis(300);

impl LoopGuard {
    /// Returns a guard that has seen nothing; `seed` must be secret from hosts.
    pub(super) fn new(seed: u64) -> Self {
        Self { recent: Recent::new(seed), ..Self::default() }
    }

    /// Records a frame, and returns whether to flood it: not if it has returned, or arrived on a blocked port.
    pub(super) fn may_flood(&mut self, dpid: Dpid, port: PortNo, frame: &[u8], now: Time) -> bool {
        let digest = self.recent.digest(frame);
        let first = self.recent.find(digest, now);
        if !self.suspects.is_empty() {
            self.compare(digest, port, now);
        }
        if first.is_some_and(|first| first != port) {
            self.note_return(dpid, port, now);
            return false;
        }
        if let Some(suspect) = self.suspects.get_mut(&port).filter(|suspect| suspect.blocked) {
            suspect.alone.get_or_insert((digest, now));
            return false;
        }
        self.recent.note(digest, port, now);
        true
    }

    /// Records a unicast frame, and returns whether it passed recently. Hosts may send identical frames, so on the same port only a
    /// quick repeat counts, and only where the network `has_loops` that may bring two copies together.
    pub(super) fn has_passed(
        &mut self,
        port: PortNo,
        frame: &[u8],
        has_loops: bool,
        now: Time,
    ) -> bool {
        let digest = self.recent.digest(frame);
        let before = self.recent.find_with_age(digest, now);
        let has_passed =
            before.is_some_and(|(first, age)| first != port || has_loops && age < ROUND);
        if !has_passed {
            self.recent.note(digest, port, now);
        }
        has_passed
    }

    /// Returns whether a frame has come by this port before.
    pub(super) fn is_repeat(&self, port: PortNo, frame: &[u8], now: Time) -> bool {
        self.recent.find(self.recent.digest(frame), now) == Some(port)
    }

    /// Returns whether it has done so too recently for a host to repeat it.
    pub(super) fn is_quick_repeat(&self, port: PortNo, frame: &[u8], now: Time) -> bool {
        self.recent
            .find_with_age(self.recent.digest(frame), now)
            .is_some_and(|(first, age)| first == port && age < ROUND)
    }

    /// Blocks a port that an earlier owner has blocked.
    pub(super) fn block(&mut self, port: PortNo, now: Time) {
        let suspect =
            Suspect { first: now, last: now, returned: RETURNS, blocked: true, alone: None };
        self.suspects.insert(port, suspect);
    }

    /// Returns whether floods leave out `port`.
    pub(super) fn blocks(&self, port: PortNo) -> bool {
        self.suspects.get(&port).is_some_and(|suspect| suspect.blocked)
    }

    /// Returns the blocked ports, by number.
    pub(super) fn blocked(&self) -> impl Iterator<Item = PortNo> {
        self.suspects.iter().filter(|(_, suspect)| suspect.blocked).map(|(port, _)| *port)
    }

    /// Opens blocked ports and clears suspects whose time is up.
    pub(super) fn tick(&mut self, now: Time) {
        self.suspects.retain(|_, suspect| {
            let is_only_way = suspect.alone.is_some_and(|(_, at)| at + OTHER_PATH <= now);
            now < suspect.last + QUIET && !is_only_way
        });
    }

    /// Returns whether no port is under suspicion.
    pub(super) fn is_calm(&self) -> bool {
        self.suspects.is_empty()
    }

    /// Forgets a port that is down.
    pub(super) fn forget_port(&mut self, port: PortNo) {
        self.recent.forget_port(port);
        self.suspects.remove(&port);
    }

    /// Opens all ports: the tree has changed, so the loop may be gone.
    pub(super) fn reset(&mut self) {
        self.suspects.clear();
    }

    fn note_return(&mut self, dpid: Dpid, port: PortNo, now: Time) {
        let new = Suspect { first: now, last: now, returned: 0, blocked: false, alone: None };
        let suspect = self.suspects.entry(port).or_insert(new);
        // Occasional returns do not indicate a loop.
        if !suspect.blocked && suspect.last + 2 * RECENT < now {
            *suspect = new;
        }
        (suspect.last, suspect.returned) = (now, suspect.returned.saturating_add(1));
        suspect.blocked |= suspect.returned >= RETURNS && suspect.first + delay(dpid, port) <= now;
    }

    /// Keeps a port blocked if its frame also arrives on another port.
    fn compare(&mut self, digest: u64, port: PortNo, now: Time) {
        for (_, suspect) in self.suspects.iter_mut().filter(|(blocked, _)| **blocked != port) {
            if suspect.alone.is_some_and(|(alone, _)| alone == digest) {
                (suspect.alone, suspect.last) = (None, now);
            }
        }
    }
}

/// Returns the delay before a port is blocked; two ports of a loop rarely have the same.
fn delay(dpid: Dpid, port: PortNo) -> Duration {
    let mixed = (dpid.0 ^ u64::from(port.0).rotate_left(32)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    DELAY_MIN + Duration::from_millis((mixed >> 32) % DELAY_SPREAD_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Time = Time::from_millis;
    const S1: Dpid = Dpid(1);

    /// Frames go out, and each comes back by port 2, every 100 ms for a while; returns when the port was blocked.
    fn returns(guard: &mut LoopGuard, from_ms: u64, number: u64) -> Option<Time> {
        (0..number).map(|n| MS(from_ms + n * 100)).find(|&now| {
            let frame = now.elapsed().as_millis().to_be_bytes();
            assert!(guard.may_flood(S1, PortNo(1), &frame, now));
            assert!(!guard.may_flood(S1, PortNo(2), &frame, now));
            guard.tick(now);
            guard.blocks(PortNo(2))
        })
    }

    #[test]
    fn a_frame_is_flooded_once_however_it_comes_back() {
        let mut guard = LoopGuard::default();
        assert!(guard.may_flood(S1, PortNo(1), b"one", MS(0)));
        assert!(!guard.may_flood(S1, PortNo(2), b"one", MS(3)));
        assert!(!guard.may_flood(S1, PortNo(3), b"one", MS(3)));
        assert!(guard.may_flood(S1, PortNo(1), b"one", MS(9)), "its host repeats it");
        assert!(guard.may_flood(S1, PortNo(2), b"one", MS(9) + RECENT), "it moved");
        assert_eq!(guard.blocked().count(), 0);
    }

    #[test]
    fn a_port_by_which_frames_keep_returning_is_blocked_until_they_stop() {
        let mut guard = LoopGuard::default();
        let at = returns(&mut guard, 0, 20).expect("blocked within two seconds");
        assert!(at.elapsed() >= DELAY_MIN);
        assert!(!guard.may_flood(S1, PortNo(2), b"loop", at), "nothing floods from it");
        assert!(guard.may_flood(S1, PortNo(1), b"loop", at), "it comes by both ways");
        guard.tick(at + QUIET - Duration::from_millis(1));
        assert!(guard.blocks(PortNo(2)));
        guard.tick(at + QUIET);
        assert!(!guard.blocks(PortNo(2)));
    }

    #[test]
    fn a_few_returns_as_while_a_tree_changes_block_nothing() {
        let mut guard = LoopGuard::default();
        for round in 0..10 {
            assert_eq!(returns(&mut guard, round * 5_000, 2), None);
        }
    }

    #[test]
    fn a_blocked_port_that_is_the_only_path_opens_at_once() {
        let mut guard = LoopGuard::default();
        let at = returns(&mut guard, 0, 20).expect("blocked within two seconds");
        assert!(!guard.may_flood(S1, PortNo(2), b"from beyond", at));
        guard.tick(at + OTHER_PATH);
        assert!(!guard.blocks(PortNo(2)));
    }

    #[test]
    fn ports_of_a_loop_are_hardly_ever_blocked_at_the_same_time() {
        let mut delays: Vec<Duration> = (1..=8)
            .flat_map(|dpid| (1..=4).map(move |port| delay(Dpid(dpid), PortNo(port))))
            .collect();
        delays.sort_unstable();
        delays.dedup();
        assert!(delays.len() >= 30, "{delays:?}");
    }
}
