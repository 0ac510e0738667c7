//! The last defence against loops: a frame that was flooded and comes back by another port.
//!
//! The topology shows loops that discovery finds. Others remain: a bridge that forwards one VLAN only, a filter that takes
//! discovery frames out, an owner of another version. So each frame is flooded once, whatever comes back, which ends any
//! storm; nothing is learnt from what comes back. What then remains is a useless round of each frame, and a host that seems to move.
//!
//! ```text
//! returns by a port ──> watched for DELAY_MIN to DELAY_MAX ──> blocked for floods ──> nothing returned for QUIET ──> open
//!                       other returns stop meanwhile: forgotten     └ a frame comes by it alone ──> open at once
//! ```
//!
//! Every switch in the loop sees this, and only one port must be blocked. Each port waits for another time, and once the
//! first is blocked, nothing returns at the others. If two were blocked all the same, frames from between them come by a
//! blocked port alone, which opens it. Frames to known addresses pass a blocked port: where they lead was learnt from frames
//! that came from there, so that they never go round.

use super::recent::{RECENT, Recent};
use openflow::{Dpid, PortNo};
use std::collections::BTreeMap;
use std::time::Duration;

/// What one switch has flooded lately, and the ports by which it came back.
#[derive(Clone, Debug, Default)]
pub(super) struct Guard {
    recent: Recent,
    suspects: BTreeMap<PortNo, Suspect>,
}

/// A port by which something came back.
#[derive(Clone, Copy, Debug)]
struct Suspect {
    first: Duration,
    last: Duration,
    returned: u32,
    blocked: bool,
    /// A frame that has come by the blocked port, and by no other yet.
    alone: Option<(u64, Duration)>,
}

/// What is to become of a frame that would be flooded.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Verdict {
    /// It goes out of every port that floods.
    Flood,
    /// It was flooded already, or came by a port that is blocked.
    Returned,
}

/// Frames that must have come back by a port before it is blocked: one or two do while a tree changes.
const RETURNS: u32 = 3;
/// How long a port is watched at least before it is blocked, and by how much more others are watched.
const DELAY_MIN: Duration = Duration::from_millis(200);
const DELAY_SPREAD_MS: u64 = 1_000;
/// How long nothing returns by a port that is open again, or no suspect any more.
pub(super) const QUIET: Duration = Duration::from_secs(10);
/// Within this time a frame that goes round comes back; one that is slower does little harm.
const ROUND: Duration = Duration::from_millis(100);
/// How long a frame may take by another way.
const OTHER_WAY: Duration = Duration::from_millis(300);

impl Guard {
    /// Returns a guard that has seen nothing; `seed` is a number that hosts do not know.
    pub(super) fn new(seed: u64) -> Self {
        Self { recent: Recent::new(seed), ..Self::default() }
    }

    /// Judges a frame that has come by `port`, and would be flooded.
    pub(super) fn judge(
        &mut self,
        dpid: Dpid,
        port: PortNo,
        frame: &[u8],
        now: Duration,
    ) -> Verdict {
        let digest = self.recent.digest(frame);
        let first = self.recent.find(digest, now);
        if !self.suspects.is_empty() {
            self.compare(digest, port, now);
        }
        if first.is_some_and(|first| first != port) {
            self.note_return(dpid, port, now);
            return Verdict::Returned;
        }
        if let Some(suspect) = self.suspects.get_mut(&port).filter(|suspect| suspect.blocked) {
            suspect.alone.get_or_insert((digest, now));
            return Verdict::Returned;
        }
        self.recent.note(digest, port, now);
        Verdict::Flood
    }

    /// Returns whether a frame that goes to one host has passed here lately, and takes note of it. A host may well send two that are
    /// alike: by the same port, only one that comes soon after the other counts.
    pub(super) fn has_passed(&mut self, port: PortNo, frame: &[u8], now: Duration) -> bool {
        let digest = self.recent.digest(frame);
        let before = self.recent.find_with_age(digest, now);
        let has_passed = before.is_some_and(|(first, age)| first != port || age < ROUND);
        if !has_passed {
            self.recent.note(digest, port, now);
        }
        has_passed
    }

    /// Returns whether floods leave out `port`.
    pub(super) fn blocks(&self, port: PortNo) -> bool {
        self.suspects.get(&port).is_some_and(|suspect| suspect.blocked)
    }

    /// Returns the blocked ports, by number.
    pub(super) fn blocked(&self) -> impl Iterator<Item = PortNo> {
        self.suspects.iter().filter(|(_, suspect)| suspect.blocked).map(|(port, _)| *port)
    }

    /// Opens ports, and forgets suspicions, as time passes.
    pub(super) fn tick(&mut self, now: Duration) {
        self.suspects.retain(|_, suspect| {
            let is_only_way = suspect.alone.is_some_and(|(_, at)| at + OTHER_WAY <= now);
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

    /// Opens all ports: the tree has changed, and what returned may return no more.
    pub(super) fn forgive(&mut self) {
        self.suspects.clear();
    }

    fn note_return(&mut self, dpid: Dpid, port: PortNo, now: Duration) {
        let new = Suspect { first: now, last: now, returned: 0, blocked: false, alone: None };
        let suspect = self.suspects.entry(port).or_insert(new);
        // A return now and then is none of a loop.
        if !suspect.blocked && suspect.last + 2 * RECENT < now {
            *suspect = new;
        }
        (suspect.last, suspect.returned) = (now, suspect.returned.saturating_add(1));
        suspect.blocked |= suspect.returned >= RETURNS && suspect.first + delay(dpid, port) <= now;
    }

    /// A frame that came by a blocked port comes by another too: that port is one way of two.
    fn compare(&mut self, digest: u64, port: PortNo, now: Duration) {
        for (_, suspect) in self.suspects.iter_mut().filter(|(blocked, _)| **blocked != port) {
            if suspect.alone.is_some_and(|(alone, _)| alone == digest) {
                (suspect.alone, suspect.last) = (None, now);
            }
        }
    }
}

/// Returns how long a port is watched; hardly two ports of a loop have the same time.
fn delay(dpid: Dpid, port: PortNo) -> Duration {
    let mixed = (dpid.0 ^ u64::from(port.0).rotate_left(32)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    DELAY_MIN + Duration::from_millis((mixed >> 32) % DELAY_SPREAD_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;
    const S1: Dpid = Dpid(1);

    /// Frames go out, and each comes back by port 2, every 100 ms for a while; returns when the port was blocked.
    fn returns(guard: &mut Guard, from_ms: u64, number: u64) -> Option<Duration> {
        (0..number).map(|n| MS(from_ms + n * 100)).find(|&now| {
            let frame = now.as_millis().to_be_bytes();
            assert_eq!(guard.judge(S1, PortNo(1), &frame, now), Verdict::Flood);
            assert_eq!(guard.judge(S1, PortNo(2), &frame, now), Verdict::Returned);
            guard.tick(now);
            guard.blocks(PortNo(2))
        })
    }

    #[test]
    fn a_frame_is_flooded_once_however_it_comes_back() {
        let mut guard = Guard::default();
        assert_eq!(guard.judge(S1, PortNo(1), b"one", MS(0)), Verdict::Flood);
        assert_eq!(guard.judge(S1, PortNo(2), b"one", MS(3)), Verdict::Returned);
        assert_eq!(guard.judge(S1, PortNo(3), b"one", MS(3)), Verdict::Returned);
        assert_eq!(
            guard.judge(S1, PortNo(1), b"one", MS(9)),
            Verdict::Flood,
            "its host repeats it"
        );
        assert_eq!(guard.judge(S1, PortNo(2), b"one", MS(9) + RECENT), Verdict::Flood, "it moved");
        assert_eq!(guard.blocked().count(), 0);
    }

    #[test]
    fn a_port_by_which_frames_keep_returning_is_blocked_until_they_stop() {
        let mut guard = Guard::default();
        let at = returns(&mut guard, 0, 20).expect("blocked within two seconds");
        assert!(at >= DELAY_MIN);
        assert_eq!(
            guard.judge(S1, PortNo(2), b"loop", at),
            Verdict::Returned,
            "nothing floods from it"
        );
        assert_eq!(
            guard.judge(S1, PortNo(1), b"loop", at),
            Verdict::Flood,
            "it comes by both ways"
        );
        guard.tick(at + QUIET - MS(1));
        assert!(guard.blocks(PortNo(2)));
        guard.tick(at + QUIET);
        assert!(!guard.blocks(PortNo(2)));
    }

    #[test]
    fn a_few_returns_as_while_a_tree_changes_block_nothing() {
        let mut guard = Guard::default();
        for round in 0..10 {
            assert_eq!(returns(&mut guard, round * 5_000, 2), None);
        }
    }

    #[test]
    fn a_blocked_port_that_is_the_only_way_opens_at_once() {
        let mut guard = Guard::default();
        let at = returns(&mut guard, 0, 20).expect("blocked within two seconds");
        assert_eq!(guard.judge(S1, PortNo(2), b"from beyond", at), Verdict::Returned);
        guard.tick(at + OTHER_WAY);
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
