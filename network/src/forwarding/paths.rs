//! Chooses the next hop to another switch, and whether a flow may be installed for it.
//!
//! Each switch forwards to a neighbour that is closer to the destination, which is loop-free while all nodes have the same links. Nodes
//! learn of a change at different times, and two that differ could bounce a frame for ever. Two rules prevent that:
//!
//! 1. **All transit flows agree with one topology.** A flow for frames from another switch is added only if its path was a shortest one
//!    in every topology that this node had during the last [`CONVERGENCE`], and is deleted when it stops being one. Let *t* be the
//!    oldest topology of any node. A node with a later one got it less than `CONVERGENCE` ago, so its flows are shortest paths in *t*
//!    too. A frame that meets only flows thus comes closer in *t* at every hop. Flows from an edge port are in no loop, because no
//!    frame returns on that port.
//! 2. **Without such a flow, each frame passes once.** The controller drops it when it returns
//!    ([`LoopGuard::has_passed`](super::LoopGuard::has_passed)). By the first rule, every loop has such a switch.
//!
//! Likewise, transit flows to a host that moved are added only after `CONVERGENCE`, and flows to its old location are deleted at once.
//!
//! A node that is cut off for `CONVERGENCE` loses its lease. Its successor does not know its flows, and deletes all those on links.
//!
//! Frames are not duplicated either. Known unicast has no copies, but copies of a flooded frame may meet nodes that know the
//! destination, and reach its switch by several paths. That switch is the first to learn the host and the first to forget it. At first
//! it installs no flow from other switches to the host, and passes each frame once.

use crate::discovery::topology::Routes;
use crate::policy::ecmp::FlowHash;
use openflow::{Dpid, PortNo};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Shortest paths from one switch to all others.
#[derive(Clone, Debug, Default)]
pub(super) struct Paths {
    routes: Routes,
    /// Paths that are shortest in every recent topology.
    steady: Routes,
    /// Until when the two may differ.
    differ_until: Duration,
    /// Switches that became unreachable, and when.
    cut_off: BTreeMap<Dpid, Duration>,
}

/// The next hop of a frame.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct NextHop {
    pub(super) port: PortNo,
    /// Whether it has been a shortest path for long enough.
    pub(super) is_steady: bool,
}

/// How long a change takes at most to reach every node that has a lease.
pub(super) const CONVERGENCE: Duration = Duration::from_millis(500);
/// How long hosts of an unreachable switch still count as known: a flood for them may meet nodes that know another path.
const CUT_OFF: Duration = Duration::from_secs(10);

impl Paths {
    /// Returns the paths of a switch whose flows, if any, agree with `routes`.
    pub(super) fn new(routes: Routes) -> Self {
        Self { steady: routes.clone(), routes, ..Self::default() }
    }

    /// Adopts new routes; returns the ports that flows must no longer use.
    pub(super) fn follow(&mut self, routes: Routes, now: Duration) -> BTreeSet<PortNo> {
        let lost = routes.lost_since(&self.routes);
        let before = if now < self.differ_until { &self.steady } else { &self.routes };
        self.steady = routes.common(before);
        self.differ_until = now + CONVERGENCE;
        let cut_off = self.routes.reached().filter(|dpid| routes.to(*dpid).is_empty());
        let cut_off: Vec<Dpid> = cut_off.collect();
        self.cut_off.retain(|dpid, since| routes.to(*dpid).is_empty() && now < *since + CUT_OFF);
        self.cut_off.extend(cut_off.into_iter().map(|dpid| (dpid, now)));
        self.routes = routes;
        lost
    }

    /// Treats no path as steady for a while, because the other nodes' topologies are uncertain.
    pub(super) fn mark_unsteady(&mut self, now: Duration) {
        (self.steady, self.differ_until) = (Routes::default(), now + CONVERGENCE);
    }

    pub(super) fn routes(&self) -> &Routes {
        &self.routes
    }

    /// Returns whether a switch is reachable, or was until recently.
    pub(super) fn reach(&self, to: Dpid, now: Duration) -> bool {
        !self.routes.to(to).is_empty()
            || self.cut_off.get(&to).is_some_and(|since| now < *since + CUT_OFF)
    }

    /// Returns a usable next hop from `dpid` to another switch.
    pub(super) fn choose(
        &self,
        dpid: Dpid,
        to: Dpid,
        hash: FlowHash,
        now: Duration,
        is_usable: impl Fn(PortNo) -> bool,
    ) -> Option<NextHop> {
        let choose = |ways: &[PortNo]| {
            let port = ways[hash.choose(dpid, ways.len())?];
            if is_usable(port) {
                return Some(port);
            }
            let usable: Vec<PortNo> =
                ways.iter().copied().filter(|port| is_usable(*port)).collect();
            Some(usable[hash.choose(dpid, usable.len())?])
        };
        let is_sure = now >= self.differ_until;
        let steady = if is_sure { None } else { choose(self.steady.to(to)) };
        let way = steady.or_else(|| choose(self.routes.to(to)));
        way.map(|port| NextHop { port, is_steady: is_sure || steady.is_some() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Topology;
    use crate::tests::link;
    use openflow::MacAddr;

    const AT: fn(u64) -> Duration = Duration::from_millis;

    fn routes(cables: &[(u64, u32, u64, u32)]) -> Routes {
        let links = cables.iter().map(|&(a, p, b, q)| link(a, p, b, q));
        Topology::with_segments(links, []).routes(Dpid(1))
    }

    /// Returns where a frame to switch 3 goes on, and whether a flow may take others.
    fn way(paths: &Paths, now: Duration, down: u32) -> Option<(u32, bool)> {
        let to = crate::Station { vlan: 0, address: MacAddr([2; 6]) };
        let hash = FlowHash::of(MacAddr([4; 6]), to);
        let way = paths.choose(Dpid(1), Dpid(3), hash, now, |port| port != PortNo(down));
        way.map(|way| (way.port.0, way.is_steady))
    }

    #[test]
    fn a_new_path_gets_flows_once_every_node_knows_it() {
        let (short, long) = ((1, 1, 3, 1), [(1, 2, 2, 1), (2, 2, 3, 2)]);
        let both = [&long[..], &[short]].concat();
        let mut paths = Paths::new(routes(&long));
        assert_eq!(way(&paths, AT(0), 0), Some((2, true)));
        assert_eq!(paths.follow(routes(&both), AT(0)), BTreeSet::from([PortNo(2)]));
        assert_eq!(way(&paths, AT(499), 0), Some((1, false)));
        assert_eq!(way(&paths, AT(500), 0), Some((1, true)));
        // Back and forth within that time: neither was the shortest all the while.
        assert_eq!(paths.follow(routes(&long), AT(600)), BTreeSet::from([PortNo(1)]));
        paths.follow(routes(&both), AT(700));
        assert_eq!(way(&paths, AT(1_199), 0), Some((1, false)));
        assert_eq!(way(&paths, AT(1_200), 0), Some((1, true)));
    }

    #[test]
    fn of_several_paths_those_that_were_there_before_are_taken_first() {
        let (one, two) = ((1, 1, 3, 1), (1, 2, 3, 2));
        let mut paths = Paths::new(routes(&[one, two]));
        assert!(paths.follow(routes(&[one]), AT(0)).contains(&PortNo(2)));
        assert_eq!(way(&paths, AT(1), 0), Some((1, true)));
        assert!(paths.follow(routes(&[one, two]), AT(2)).is_empty());
        assert_eq!(way(&paths, AT(3), 0), Some((1, true)));
        assert_eq!(way(&paths, AT(3), 1), Some((2, false)), "it is down");
        assert_eq!(
            [way(&paths, AT(600), 1), way(&paths, AT(600), 2)],
            [Some((2, true)), Some((1, true))]
        );
        paths.mark_unsteady(AT(600));
        assert_eq!(way(&paths, AT(601), 1), Some((2, false)));
        assert!(paths.reach(Dpid(3), AT(0)) && !paths.reach(Dpid(9), AT(0)));
    }

    #[test]
    fn a_switch_that_is_cut_off_counts_as_reached_for_a_while() {
        let mut paths = Paths::new(routes(&[(1, 1, 3, 1)]));
        paths.follow(routes(&[]), AT(100));
        assert!(paths.reach(Dpid(3), AT(10_099)) && !paths.reach(Dpid(3), AT(10_100)));
        assert_eq!(way(&paths, AT(100), 0), None);
    }
}
