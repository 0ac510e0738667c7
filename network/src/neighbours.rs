//! Who is at the other end of a switch's ports, or in their segments, by the discovery frames that came in.

use super::keyring::Reach;
use super::topology::Topology;
use crate::link::Link;
use openflow::{Dpid, PortNo};
use std::collections::BTreeMap;
use std::time::Duration;

/// Links that one switch has heard, at most [`MAX_NEIGHBOURS`].
#[derive(Clone, Debug, Default)]
pub(super) struct Neighbours {
    /// By the port that they end at, then by where they begin.
    heard: BTreeMap<Key, Heard>,
    /// Whether there may be one that the cluster does not know and should.
    has_news: bool,
}

type Key = (PortNo, Dpid, PortNo);

/// One link.
#[derive(Clone, Copy, Debug)]
struct Heard {
    /// `Cable` once an LLDP frame has crossed it. Beacons keep such a link alive as well: a filter may take LLDP frames out.
    reach: Reach,
    last: Duration,
    /// Since when both ends may take part in flooding.
    ready: Option<Duration>,
    /// When the cluster was last told of it, while it does not know it.
    told: Option<Duration>,
    is_known: bool,
}

/// News of a link for the cluster.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct News {
    pub(super) link: Link,
    pub(super) reach: Reach,
}

/// Links that are kept for one switch.
const MAX_NEIGHBOURS: usize = 4_096;
/// How long a port is blocked behind which a switch was found, while the cluster does not know of the link.
pub(super) const PATIENCE: Duration = Duration::from_secs(1);
/// Time between two tellings of the same link.
const TELL_EVERY: Duration = Duration::from_secs(3);

impl Neighbours {
    /// Records that a frame has crossed `link`, whose ends are both ready at `ready`; returns whether there was room.
    pub(super) fn hear(
        &mut self,
        link: Link,
        reach: Reach,
        ready: Option<Duration>,
        now: Duration,
    ) -> bool {
        let key = key_of(&link);
        if self.heard.len() >= MAX_NEIGHBOURS && !self.heard.contains_key(&key) {
            return false;
        }
        let new = Heard { reach, last: now, ready: None, told: None, is_known: false };
        let heard = self.heard.entry(key).or_insert(new);
        heard.last = now;
        heard.ready = heard.ready.or(ready);
        if reach < heard.reach {
            // The cluster knows it as a link of the other kind, if at all.
            *heard = Heard { reach, ready, ..new };
        }
        self.has_news |= !heard.is_known;
        true
    }

    /// Records what the cluster knows of the links that end at `dpid`; one that was not heard here gets a full life.
    pub(super) fn follow(&mut self, topology: &Topology, dpid: Dpid, now: Duration) {
        for heard in self.heard.values_mut() {
            heard.is_known = false;
        }
        let links = topology.links_to(dpid).map(|link| (link, Reach::Cable));
        let paths = topology.paths_to(dpid).map(|path| (path, Reach::Segment));
        for (link, reach) in paths.chain(links) {
            let new = Heard { reach, last: now, ready: Some(now), told: None, is_known: true };
            let heard = self.heard.entry(key_of(&link)).or_insert(new);
            heard.reach = heard.reach.min(reach);
            heard.is_known |= heard.reach == reach;
        }
        self.has_news = self.heard.values().any(|heard| !heard.is_known);
    }

    /// Returns links that the cluster is to be told of: it does not know them, and both ends are ready, ours by `is_ready`.
    pub(super) fn news(
        &mut self,
        to: Dpid,
        now: Duration,
        is_ready: impl Fn(PortNo) -> bool,
    ) -> Vec<News> {
        if !std::mem::take(&mut self.has_news) {
            return Vec::new();
        }
        let (mut lowest, mut news) = (None, Vec::new());
        for (&key, heard) in &mut self.heard {
            if heard.ready.is_none() || !is_wanted(to, key, heard.reach, &mut lowest) {
                continue;
            }
            self.has_news |= !heard.is_known;
            let is_due = heard.told.is_none_or(|told| told + TELL_EVERY <= now);
            let both_ready = heard.ready.is_some_and(|ready| ready <= now) && is_ready(key.0);
            if !heard.is_known && is_due && both_ready {
                heard.told = Some(now);
                news.push(News { link: link_of(to, key), reach: heard.reach });
            }
        }
        news
    }

    /// Returns whether there may be links that the cluster does not know.
    pub(super) fn has_news(&self) -> bool {
        self.has_news
    }

    /// Returns whether the cluster may be about to learn that `port` has a link, so that nothing must be flooded by it.
    pub(super) fn is_pending(&self, port: PortNo, now: Duration) -> bool {
        let is_pending = |heard: &Heard| match (heard.reach, heard.ready) {
            // Until then the other end takes part in nothing.
            (Reach::Segment, None) => false,
            (Reach::Cable, None) => true,
            (_, Some(ready)) => now < ready + PATIENCE,
        };
        self.at(port).any(|heard| !heard.is_known && is_pending(heard))
    }

    /// Returns whether any switch was heard by `port` lately.
    pub(super) fn has_any(&self, port: PortNo) -> bool {
        // Most switches have hosts only.
        !self.heard.is_empty() && self.at(port).next().is_some()
    }

    /// Forgets links that no frame has crossed for `age`, and returns what the cluster need know no more: those, and of
    /// each segment all but one.
    pub(super) fn expire(&mut self, to: Dpid, now: Duration, age: Duration) -> Vec<Link> {
        let old = |heard: &mut Heard| now.saturating_sub(heard.last) > age;
        let expired = self.heard.extract_if(.., |_, heard| old(heard));
        let mut lost: Vec<Link> = expired.map(|(key, _)| link_of(to, key)).collect();
        let (mut lowest, mut known) = (None, None);
        for (&key, heard) in &mut self.heard {
            if is_wanted(to, key, heard.reach, &mut lowest) {
                known = heard.is_known.then_some(key.0);
            } else if heard.is_known && known == Some(key.0) {
                lost.push(link_of(to, key));
            }
        }
        lost
    }

    /// Forgets what is at the other end of `port`.
    pub(super) fn forget_port(&mut self, port: PortNo) {
        self.heard.retain(|(to_port, _, _), _| *to_port != port);
    }

    fn at(&self, port: PortNo) -> impl Iterator<Item = &Heard> {
        let ends = (port, Dpid(0), PortNo(0))..=(port, Dpid(u64::MAX), PortNo(u32::MAX));
        self.heard.range(ends).map(|(_, heard)| heard)
    }
}

/// Returns whether the cluster should know of a link, asked in the order of the keys: of a segment it is enough to know who
/// has the lowest port, and whether a port hears itself.
fn is_wanted(to: Dpid, key: Key, reach: Reach, lowest: &mut Option<PortNo>) -> bool {
    let (to_port, from, from_port) = key;
    let is_loop = (from, from_port) == (to, to_port);
    reach == Reach::Cable || is_loop || lowest.replace(to_port) != Some(to_port)
}

fn key_of(link: &Link) -> Key {
    (link.to_port, link.from, link.from_port)
}

fn link_of(to: Dpid, (to_port, from, from_port): Key) -> Link {
    Link { from, from_port, to, to_port }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::link;

    const AT: fn(u64) -> Duration = Duration::from_secs;
    const TWO: Dpid = Dpid(2);

    fn cable(link: Link) -> News {
        News { link, reach: Reach::Cable }
    }

    fn path(link: Link) -> News {
        News { link, reach: Reach::Segment }
    }

    #[test]
    fn a_link_lives_as_long_as_frames_cross_it() {
        let mut neighbours = Neighbours::default();
        let (here, there) = (link(1, 1, 2, 1), link(3, 1, 2, 2));
        neighbours.follow(&Topology::new([here]), TWO, AT(0));
        assert!(neighbours.hear(there, Reach::Cable, Some(AT(0)), AT(0)));
        assert!(neighbours.hear(there, Reach::Segment, Some(AT(5)), AT(5)), "a beacon will do");
        assert_eq!(neighbours.expire(TWO, AT(9), AT(9)), []);
        assert_eq!(neighbours.expire(TWO, AT(10), AT(9)), [here]);
        neighbours.forget_port(PortNo(2));
        assert_eq!(neighbours.expire(TWO, AT(99), AT(9)), []);
    }

    #[test]
    fn a_link_is_told_once_it_is_ready_and_blocks_its_port_until_it_is_known() {
        let mut neighbours = Neighbours::default();
        let found = link(1, 1, 2, 1);
        assert!(neighbours.hear(found, Reach::Cable, Some(AT(1)), AT(0)));
        assert_eq!(neighbours.news(TWO, AT(0), |_| true), []);
        assert_eq!(neighbours.news(TWO, AT(1), |_| true), [cable(found)]);
        assert_eq!(neighbours.news(TWO, AT(2), |_| true), [], "not at every look");
        assert_eq!(neighbours.news(TWO, AT(4), |_| true), [cable(found)]);
        assert!(neighbours.is_pending(PortNo(1), AT(0)) && neighbours.is_pending(PortNo(1), AT(1)));
        assert!(!neighbours.is_pending(PortNo(1), AT(1) + PATIENCE), "long enough");
        neighbours.follow(&Topology::new([found]), TWO, AT(1));
        assert!(!neighbours.is_pending(PortNo(1), AT(1)));
        assert_eq!(neighbours.news(TWO, AT(9), |_| true), []);
    }

    #[test]
    fn of_a_segment_only_the_lowest_port_is_told() {
        let mut neighbours = Neighbours::default();
        let (low, high, other) = (link(1, 1, 2, 1), link(3, 1, 2, 1), link(3, 2, 2, 2));
        let hear = |neighbours: &mut Neighbours, all: &[Link], now| {
            for link in all {
                assert!(neighbours.hear(*link, Reach::Segment, Some(now), now));
            }
        };
        hear(&mut neighbours, &[high, other], AT(0));
        assert_eq!(neighbours.news(TWO, AT(0), |_| true), [path(high), path(other)]);
        neighbours.follow(&Topology::with_segments([], [high, other]), TWO, AT(0));
        hear(&mut neighbours, &[low, high, other], AT(1));
        assert_eq!(neighbours.news(TWO, AT(1), |_| true), [path(low)]);
        assert_eq!(neighbours.expire(TWO, AT(1), AT(9)), [], "not before the other is known");
        neighbours.follow(&Topology::with_segments([], [low, high, other]), TWO, AT(1));
        assert_eq!(neighbours.expire(TWO, AT(1), AT(9)), [high]);
    }

    #[test]
    fn a_port_that_hears_itself_is_always_told() {
        let mut neighbours = Neighbours::default();
        let (low, own) = (link(1, 1, 2, 1), link(2, 1, 2, 1));
        for link in [low, own] {
            assert!(neighbours.hear(link, Reach::Segment, Some(AT(0)), AT(0)));
        }
        assert_eq!(neighbours.news(TWO, AT(0), |_| true), [path(low), path(own)]);
    }

    #[test]
    fn made_up_links_are_bounded() {
        let mut neighbours = Neighbours::default();
        let mut hear = |dpid| neighbours.hear(link(dpid, 1, 2, 1), Reach::Cable, None, AT(0));
        assert!((0..MAX_NEIGHBOURS as u64).all(&mut hear));
        assert!(!hear(u64::MAX));
        assert!(hear(0), "a known one is heard again");
    }
}
