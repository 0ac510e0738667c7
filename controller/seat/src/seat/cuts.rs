//! Where a cut lies among the packet-ins, so that source and winner can see whether they cut at the same place.
//!
//! They do not if the switch delays or drops packet-ins for one of them, as Open vSwitch does with `controller_rate_limit`.
//! Without copies, the winner knows no packet-in before its cut. If packet-ins come so steadily that they may come out of such a
//! queue, both nodes therefore wait for the first one after it.

use super::Marker;
use migration::delivery::{Name, Position};
use migration::{MigrationId, NodeId};
use openflow::PacketIn;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::time::Duration;

/// The packet-ins on both sides of a cut, as far as one node has received them.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Cut {
    /// A digest of the last one before it.
    before: Option<u32>,
    /// Whether that came a moment ago. Otherwise no queue holds further ones, and a difference is a loss that is over.
    is_recent: bool,
    /// A digest of the first one after it.
    after: Option<u32>,
    /// Whether packet-ins came steadily up to it.
    is_steady: bool,
}

/// The last packet-in of a session, and its last cuts.
#[derive(Clone, Debug)]
pub(super) struct Cuts {
    headers: [u8; HEADER_BYTES],
    /// How many bytes of `headers` count; 0 if this node may have missed a later packet-in.
    length: usize,
    heard_at: Duration,
    /// When the last one before the last cut came.
    cut_after: Duration,
    /// Packet-ins since the last gap that was longer than [`STEADY_GAP`].
    streak: usize,
    /// Whether the switch sends packet-ins to this node as a slave too.
    hears_as_slave: bool,
    /// The migration in which this node has lost its role, and its winner, while packet-ins from before that may still come.
    pub(super) successor: Option<(MigrationId, NodeId)>,
    cuts: VecDeque<(Marker, Cut)>,
}

/// Bytes by which packets are told apart.
const HEADER_BYTES: usize = 64;
const RECENT: Duration = Duration::from_millis(200);
/// Open vSwitch empties a queue at 100 packet-ins a second or more.
const STEADY_GAP: Duration = Duration::from_millis(25);
/// It lets ten pass before it queues any.
const STEADY_STREAK: usize = 8;
/// Cuts that are remembered: those of two races.
const MAX_CUTS: usize = 2 * state::MAX_CANDIDATES;

impl Cut {
    /// Returns whether the two cannot be at the same place of one stream.
    pub(super) fn differs_from(self, other: Self) -> bool {
        let differ = |a: Option<u32>, b: Option<u32>| a.zip(b).is_some_and(|(a, b)| a != b);
        (differ(self.before, other.before) && (self.is_recent || other.is_recent))
            || differ(self.after, other.after)
    }

    /// Returns whether only the source's first packet-in after the cut can be compared, and has not come here.
    pub(super) fn lacks_next_of(self, source: Self) -> bool {
        source.is_steady && source.after.is_some() && self.before.or(self.after).is_none()
    }
}

impl Cuts {
    pub(super) fn new() -> Self {
        let (headers, cuts) = ([0; HEADER_BYTES], VecDeque::new());
        Self {
            headers,
            length: 0,
            heard_at: Duration::ZERO,
            cut_after: Duration::ZERO,
            streak: 0,
            hears_as_slave: false,
            successor: None,
            cuts,
        }
    }

    /// Takes in so many packets of hosts, and the last of them. Discovery frames do not count, because they may overtake others.
    pub(super) fn hear(&mut self, count: usize, last: &[u8], now: Duration) {
        if now.saturating_sub(self.heard_at) > STEADY_GAP {
            self.streak = 0;
        }
        self.streak = self.streak.saturating_add(count);
        (self.length, self.heard_at) = (last.len().min(HEADER_BYTES), now);
        self.headers[..self.length].copy_from_slice(&last[..self.length]);
    }

    pub(super) fn set_hears_as_slave(&mut self, hears: bool) {
        if hears {
            self.follow_role();
        }
        self.hears_as_slave = hears;
    }

    /// Takes in that this node may have been a slave until now.
    pub(super) fn follow_role(&mut self) {
        if !self.hears_as_slave {
            self.forget_last();
        }
    }

    pub(super) fn forget_last(&mut self) {
        self.length = 0;
    }

    pub(super) fn has(&self, marker: Marker) -> bool {
        self.cuts.iter().any(|(known, _)| *known == marker)
    }

    /// Records that the cut of `marker` lies here, unless it has come before.
    pub(super) fn mark(&mut self, marker: Marker, now: Duration) {
        if !self.has(marker) {
            let before = (self.length > 0).then(|| digest(&self.headers[..self.length]));
            let gap = now.saturating_sub(self.heard_at);
            let (is_recent, is_steady) =
                (gap < RECENT, gap < STEADY_GAP && self.streak >= STEADY_STREAK);
            self.cut_after = self.heard_at;
            self.cuts.truncate(MAX_CUTS - 1);
            self.cuts.push_front((marker, Cut { before, is_recent, after: None, is_steady }));
        }
    }

    /// Returns the cut of `marker`, if it has come; `held` are the packet-ins since.
    pub(super) fn of<'a>(
        &self,
        marker: Marker,
        mut held: impl Iterator<Item = &'a PacketIn>,
    ) -> Option<Cut> {
        let (_, cut) = self.cuts.iter().find(|(known, _)| *known == marker)?;
        let first = held.find(|packet| !network::is_discovery(&packet.data));
        Some(Cut { after: first.map(|packet| digest(&packet.data)), ..*cut })
    }

    /// Returns until when a source without copies waits for the first packet-in after its cut.
    pub(super) fn source_waits_until(&self, cut: Cut) -> Option<Duration> {
        (cut.is_steady && cut.after.is_none()).then(|| self.cut_after + STEADY_GAP)
    }
}

fn digest(frame: &[u8]) -> u32 {
    let mut headers = [0; HEADER_BYTES];
    headers.iter_mut().zip(frame).for_each(|(to, from)| *to = *from);
    Position::at(Name::default()).then(&headers).digest
}

#[cfg(test)]
mod tests {
    use super::*;

    const MARKER: Marker = Marker { migration: MigrationId(1), target: NodeId(2), nonce: 3 };

    /// Returns the cut of a node that has heard a frame with this last byte so long before.
    fn cut(byte: u8, age: Duration, hears_as_slave: bool) -> Cut {
        let mut cuts = Cuts::new();
        cuts.set_hears_as_slave(hears_as_slave);
        cuts.hear(1, &[&[0; 42][..], &[byte]].concat(), Duration::ZERO);
        cuts.follow_role();
        cuts.mark(MARKER, age);
        cuts.of(MARKER, std::iter::empty()).unwrap()
    }

    #[test]
    fn later_copies_do_not_prolong_the_wait_of_a_source() {
        let mut cuts = Cuts::new();
        cuts.hear(STEADY_STREAK, &[1], RECENT);
        cuts.mark(MARKER, RECENT);
        cuts.hear(1, &[2], RECENT + STEADY_GAP / 2);
        let cut = cuts.of(MARKER, std::iter::empty()).unwrap();
        assert_eq!(cuts.source_waits_until(cut), Some(RECENT + STEADY_GAP));
    }

    #[test]
    fn only_recent_packet_ins_that_both_would_have_heard_make_a_difference() {
        let source = cut(1, Duration::ZERO, true);
        assert!(!source.differs_from(cut(1, Duration::ZERO, true)));
        assert!(source.differs_from(cut(2, RECENT, true)));
        assert!(!source.differs_from(cut(2, Duration::ZERO, false)));
        assert!(!cut(1, RECENT, true).differs_from(cut(2, RECENT, true)));
    }
}
