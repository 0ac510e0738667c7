//! The neighbours of a switch's ports, learnt from discovery frames.

use super::keyring::Reach;
use super::topology::{End, Topology};
use crate::Link;
use crate::time::Time;
use openflow::{Dpid, PortNo};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Links that one switch has discovered, at most [`MAX_NEIGHBOURS`].
#[derive(Clone, Debug, Default, Deserialize, Hash, Serialize)]
pub(crate) struct Neighbours {
    /// By the port that they end at, then by where they begin.
    heard: BTreeMap<Key, Neighbour>,
    /// Whether a link may still have to be reported.
    has_unreported: bool,
}

type Key = (PortNo, Dpid, PortNo);

/// One link.
#[derive(Clone, Copy, Debug, Deserialize, Hash, Serialize)]
struct Neighbour {
    /// `Cable` once an LLDP frame has crossed it. Broadcast probes keep such a link alive as well: a filter may take LLDP frames out.
    reach: Reach,
    last: Time,
    /// Since when both ends may take part in flooding.
    ready: Option<Time>,
    /// When it was last reported, while the cluster does not know it.
    reported: Option<Time>,
    is_known: bool,
    /// Whether a frame has crossed it. Otherwise only the log vouches for it.
    is_heard: bool,
}

/// A link to report to the cluster.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct NewLink {
    pub(crate) link: Link,
    pub(crate) reach: Reach,
}

/// Links that are kept for one switch.
const MAX_NEIGHBOURS: usize = 4_096;
/// How long a port with a new neighbour is blocked while the cluster does not know the link.
pub(crate) const PENDING_TIMEOUT: Duration = Duration::from_secs(1);
/// Time between two reports of the same link.
const REPORT_EVERY: Duration = Duration::from_secs(3);

impl Neighbours {
    /// Records that a frame has crossed `link`, whose ends are both ready at `ready`; returns whether there was room.
    pub(crate) fn learn(
        &mut self,
        link: Link,
        reach: Reach,
        ready: Option<Time>,
        now: Time,
    ) -> bool {
        let key = key_of(&link);
        if self.heard.len() >= MAX_NEIGHBOURS && !self.heard.contains_key(&key) {
            return false;
        }
        let new = Neighbour {
            reach,
            last: now,
            ready: None,
            reported: None,
            is_known: false,
            is_heard: true,
        };
        let heard = self.heard.entry(key).or_insert(new);
        (heard.last, heard.is_heard) = (now, true);
        heard.ready = heard.ready.or(ready);
        if reach < heard.reach {
            // The cluster knows it as a link of the other kind, if at all.
            *heard = Neighbour { reach, ready, ..new };
        }
        self.has_unreported |= !heard.is_known;
        true
    }

    /// Records which links to `dpid` the cluster knows; one that was not seen here gets a full lifetime.
    pub(crate) fn follow(&mut self, topology: &Topology, dpid: Dpid, now: Time) {
        for ((port, ..), heard) in &mut self.heard {
            let was_known = std::mem::take(&mut heard.is_known);
            if was_known && heard.reach == Reach::Cable && !topology.is_link(dpid, *port) {
                // The other switch may have lost its controllers. Its next frame makes this a new link.
                (heard.ready, heard.reported) = (None, None);
            }
        }
        let links = topology.links_to(dpid).map(|link| (link, Reach::Cable));
        let paths = topology.paths_to(dpid).map(|path| (path, Reach::Segment));
        for (link, reach) in paths.chain(links) {
            let new = Neighbour {
                reach,
                last: now,
                ready: Some(now),
                reported: None,
                is_known: true,
                is_heard: false,
            };
            let heard = self.heard.entry(key_of(&link)).or_insert(new);
            heard.reach = heard.reach.min(reach);
            heard.is_known |= heard.reach == reach;
        }
        self.heard.retain(|_, heard| heard.is_known || heard.is_heard);
        self.has_unreported = self.heard.values().any(|heard| !heard.is_known);
    }

    /// Returns the links to report: the cluster does not know them, and both ends are ready. `is_ready` checks our end.
    pub(crate) fn new_links(
        &mut self,
        to: Dpid,
        now: Time,
        is_ready: impl Fn(Link) -> bool,
    ) -> Vec<NewLink> {
        if !std::mem::take(&mut self.has_unreported) {
            return Vec::new();
        }
        let (mut lowest, mut new_links) = (None, Vec::new());
        for (&key, heard) in &mut self.heard {
            if heard.ready.is_none() || !is_wanted(to, key, heard.reach, &mut lowest) {
                continue;
            }
            self.has_unreported |= !heard.is_known;
            let is_due = heard.reported.is_none_or(|reported| reported + REPORT_EVERY <= now);
            let both_ready =
                heard.ready.is_some_and(|ready| ready <= now) && is_ready(link_of(to, key));
            if !heard.is_known && is_due && both_ready {
                heard.reported = Some(now);
                new_links.push(NewLink { link: link_of(to, key), reach: heard.reach });
            }
        }
        new_links
    }

    /// Returns whether there may be links that the cluster does not know.
    pub(crate) fn has_unreported(&self) -> bool {
        self.has_unreported
    }

    /// Returns whether the cluster may be about to learn that `port` has a link, so that nothing must be flooded by it.
    pub(crate) fn is_pending(&self, port: PortNo, now: Time) -> bool {
        let is_pending = |heard: &Neighbour| match (heard.reach, heard.ready) {
            // The other end is still held down.
            (Reach::Segment, None) => false,
            (Reach::Cable, None) => true,
            (_, Some(ready)) => now < ready + PENDING_TIMEOUT,
        };
        self.at(port).any(|heard| !heard.is_known && is_pending(heard))
    }

    /// Returns whether `port` has a neighbour.
    #[inline]
    pub(crate) fn has_any(&self, port: PortNo) -> bool {
        // Most switches have hosts only.
        !self.heard.is_empty() && self.search(port)
    }

    #[inline(never)]
    fn search(&self, port: PortNo) -> bool {
        self.at(port).next().is_some()
    }

    /// Removes links that were silent for their `age`. Returns the links to withdraw: those, and all but one of each segment.
    pub(crate) fn expire(
        &mut self,
        to: Dpid,
        now: Time,
        age: impl Fn(Link) -> Duration,
    ) -> Vec<Link> {
        let expired =
            self.heard.extract_if(.., |key, heard| now.since(heard.last) > age(link_of(to, *key)));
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

    /// Keeps the links at `port` alive that begin at the chosen ports.
    pub(crate) fn renew(&mut self, port: PortNo, is_chosen: impl Fn(End) -> bool, now: Time) {
        let ends = (port, Dpid(0), PortNo(0))..=(port, Dpid(u64::MAX), PortNo(u32::MAX));
        for (_, heard) in
            self.heard.range_mut(ends).filter(|((_, dpid, from), _)| is_chosen((*dpid, *from)))
        {
            heard.last = now;
        }
    }

    /// Returns the ports whose links begin at one of these switches.
    pub(crate) fn ports_to(&self, switches: &BTreeSet<Dpid>) -> BTreeSet<PortNo> {
        let links = self.heard.keys().filter(|(_, from, _)| switches.contains(from));
        links.map(|(port, ..)| *port).collect()
    }

    /// Forgets one neighbour of `port`, and those that were not heard after it.
    pub(crate) fn forget(&mut self, port: PortNo, (from, from_port): End) {
        let last = self.heard.remove(&(port, from, from_port)).map(|it| it.last);
        self.heard.retain(|key, it| key.0 != port || it.is_known || Some(it.last) > last);
    }

    /// Forgets what is at the other end of `port`.
    pub(crate) fn forget_port(&mut self, port: PortNo) {
        self.heard.retain(|(to_port, _, _), _| *to_port != port);
    }

    fn at(&self, port: PortNo) -> impl Iterator<Item = &Neighbour> {
        let ends = (port, Dpid(0), PortNo(0))..=(port, Dpid(u64::MAX), PortNo(u32::MAX));
        self.heard.range(ends).map(|(_, heard)| heard)
    }
}

/// Returns whether to report a link; call it in key order. A segment needs only its lowest port, and ports that loop to themselves.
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

    const AT: fn(u64) -> Time = |seconds| Time::from_millis(1_000 * seconds);
    const TWO: Dpid = Dpid(2);

    fn cable(link: Link) -> NewLink {
        NewLink { link, reach: Reach::Cable }
    }

    fn path(link: Link) -> NewLink {
        NewLink { link, reach: Reach::Segment }
    }

    #[test]
    fn a_link_lives_as_long_as_frames_cross_it() {
        let mut neighbours = Neighbours::default();
        let (here, there) = (link(1, 1, 2, 1), link(3, 1, 2, 2));
        neighbours.follow(&Topology::new([here]), TWO, AT(0));
        assert!(neighbours.learn(there, Reach::Cable, Some(AT(0)), AT(0)));
        assert!(
            neighbours.learn(there, Reach::Segment, Some(AT(5)), AT(5)),
            "a broadcast probe is enough"
        );
        assert_eq!(neighbours.expire(TWO, AT(9), |_| Duration::from_secs(9)), []);
        assert_eq!(neighbours.expire(TWO, AT(10), |_| Duration::from_secs(9)), [here]);
        neighbours.forget_port(PortNo(2));
        assert_eq!(neighbours.expire(TWO, AT(99), |_| Duration::from_secs(9)), []);
    }

    #[test]
    fn a_cable_that_the_cluster_has_dropped_returns_as_a_new_one() {
        let mut neighbours = Neighbours::default();
        let found = link(1, 1, 2, 1);
        assert!(neighbours.learn(found, Reach::Cable, Some(AT(0)), AT(0)));
        neighbours.follow(&Topology::new([found]), TWO, AT(0));
        neighbours.follow(&Topology::new([]), TWO, AT(5));
        assert_eq!(neighbours.new_links(TWO, AT(5), |_| true), [], "no frame has crossed it since");
        assert!(neighbours.is_pending(PortNo(1), AT(5)));
        assert!(neighbours.learn(found, Reach::Cable, Some(AT(7)), AT(6)));
        assert_eq!(neighbours.new_links(TWO, AT(7), |_| true), [cable(found)]);
    }

    #[test]
    fn of_a_segment_only_the_lowest_port_is_reported() {
        let mut neighbours = Neighbours::default();
        let (low, high, other) = (link(1, 1, 2, 1), link(3, 1, 2, 1), link(3, 2, 2, 2));
        let learn = |neighbours: &mut Neighbours, all: &[Link], now| {
            for link in all {
                assert!(neighbours.learn(*link, Reach::Segment, Some(now), now));
            }
        };
        learn(&mut neighbours, &[high, other], AT(0));
        assert_eq!(neighbours.new_links(TWO, AT(0), |_| true), [path(high), path(other)]);
        neighbours.follow(&Topology::with_segments([], [high, other]), TWO, AT(0));
        learn(&mut neighbours, &[low, high, other], AT(1));
        assert_eq!(neighbours.new_links(TWO, AT(1), |_| true), [path(low)]);
        assert_eq!(
            neighbours.expire(TWO, AT(1), |_| Duration::from_secs(9)),
            [],
            "not before the other is known"
        );
        neighbours.follow(&Topology::with_segments([], [low, high, other]), TWO, AT(1));
        assert_eq!(neighbours.expire(TWO, AT(1), |_| Duration::from_secs(9)), [high]);
    }

    #[test]
    fn a_port_that_hears_itself_is_always_reported() {
        let mut neighbours = Neighbours::default();
        let (low, own) = (link(1, 1, 2, 1), link(2, 1, 2, 1));
        for link in [low, own] {
            assert!(neighbours.learn(link, Reach::Segment, Some(AT(0)), AT(0)));
        }
        assert_eq!(neighbours.new_links(TWO, AT(0), |_| true), [path(low), path(own)]);
    }

    #[test]
    fn fake_links_are_bounded() {
        let mut neighbours = Neighbours::default();
        let mut learn = |dpid| neighbours.learn(link(dpid, 1, 2, 1), Reach::Cable, None, AT(0));
        assert!((0..MAX_NEIGHBOURS as u64).all(&mut learn));
        assert!(!learn(u64::MAX));
        assert!(learn(0), "a known one is heard again");
    }
}
