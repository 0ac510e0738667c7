//! Connections: permanent flows between two hosts, in both directions, along a shortest path.
//!
//! ```text
//!   Pair ──where the hosts are, links, VLANs──> Route: two flows for each switch on the way
//! ```
//!
//! Connected hosts send no packet-ins, so the directory forgets them. A route therefore remembers their locations until they appear
//! elsewhere. It keeps its path while that is a shortest one: frames that meet old and new flows, or flows of
//! [`Forwarding`](crate::Forwarding), come closer at every hop.

pub use super::detours::{Detours, Extra, Part};

use super::ecmp::FlowHash;
use super::vlans::retag;
use crate::hosts::transit::paths_between_ports;
use crate::{HostName, Names, NoHost, NoPath, Station, Topology, Transit, Vlans};
use openflow::{Action, Dpid, FlowMod, GroupId, Match, PortNo, TableId, key, ofctl};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Two hosts that are to reach each other.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Pair {
    /// The hosts, the lower name first.
    pub hosts: [HostName; 2],
    /// Their VLAN, where an address is used in several.
    pub vlan: Option<u16>,
}

/// The path between the hosts of a pair.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Route {
    /// The hosts that the names resolved to.
    pub stations: [Station; 2],
    /// The switches from the first host to the second.
    pub legs: Vec<Leg>,
}

/// One switch of a route.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Leg {
    /// Its ports, as frames of the first host pass them.
    pub transit: Transit,
    /// The flows for frames of each host, as `ovs-ofctl` writes them.
    pub flows: [String; 2],
}

/// The inputs of routing.
pub struct Map<'a> {
    /// The links.
    pub topology: &'a Topology,
    /// The hosts.
    pub names: &'a Names<'a>,
    /// The VLANs of the ports, for the switches that have any.
    pub vlans: &'a BTreeMap<Dpid, Vlans>,
    /// The table of Baton's own flows at a switch.
    pub table: &'a dyn Fn(Dpid) -> TableId,
}

/// Why two hosts cannot be connected now.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum NoRoute {
    /// A name leads to no host, or to several.
    #[error(transparent)]
    Host(#[from] NoHost),
    /// No links join their switches.
    #[error(transparent)]
    Path(#[from] NoPath),
    /// A connection does not route between VLANs.
    #[error("the hosts or their ports are in different VLANs")]
    Vlans,
    /// Their frames to each other pass no switch.
    #[error("both hosts are behind the same port")]
    SamePort,
    /// The path is longer than `MAX_LEGS`.
    #[error("the path has more than {MAX_LEGS} switches")]
    TooLong,
    /// Another connection has the same hosts under other names.
    #[error("connection {0} joins these hosts already")]
    Twice(String),
}

/// A host, and its location.
type End = (Station, (Dpid, PortNo));

/// Returns the connections that have no route, or whose hosts have moved. While links and VLANs stay, no others need a plan.
///
/// Returns `None` if one of them joins the same hosts as a connection that stays, because their names then decide between them.
pub fn unsettled<'a, K>(
    all: impl Iterator<Item = (K, &'a Pair, Option<&'a Route>)>,
    names: &Names<'_>,
) -> Option<Vec<K>> {
    let sorted = |[one, other]: [Station; 2]| [one.min(other), one.max(other)];
    let (mut found, mut wanted, mut joined) = (Vec::new(), BTreeSet::new(), Vec::new());
    for (key, pair, route) in all {
        let ends = pair.ends(names, route).ok();
        match route
            .filter(|route| ends.map(|it| it.map(Some)) == Some([route.end(0), route.end(1)]))
        {
            Some(route) => joined.push(sorted(route.stations)),
            None => {
                found.push(key);
                wanted.extend(ends.map(|ends| sorted(ends.map(|(station, _)| station))));
            }
        }
    }
    (!joined.iter().any(|stations| wanted.contains(stations))).then_some(found)
}

impl Pair {
    /// Returns the pair of two hosts, in whichever order they are named.
    pub fn new(one: HostName, other: HostName, vlan: Option<u16>) -> Self {
        Self { hosts: [one.min(other), one.max(other)], vlan }
    }

    /// Returns the default name of the connection.
    pub fn usual_name(&self) -> String {
        let ([one, other], vlan) = (self.hosts, self.vlan.map(|vlan| format!("@{vlan}")));
        format!("{one}-{other}{}", vlan.unwrap_or_default())
    }

    /// Returns both hosts with their locations. One that is unknown now is where the `last` route has it.
    fn ends(&self, names: &Names<'_>, last: Option<&Route>) -> Result<[End; 2], NoHost> {
        let end = |side: usize| match names.host(self.hosts[side], self.vlan) {
            Ok(host) => Ok((host.station, host.place())),
            Err(error) => last.and_then(|route| route.end(side)).ok_or(error),
        };
        Ok([end(0)?, end(1)?])
    }

    /// Returns the route that the pair should have now; `last` is the one that it has.
    pub fn route(&self, map: &Map<'_>, last: Option<&Route>) -> Result<Route, NoRoute> {
        let [(one, from), (other, to)] = self.ends(map.names, last)?;
        if from == to {
            return Err(NoRoute::SamePort);
        }
        let is_in_vlan = |(dpid, port)| map.tag_at(dpid, port, one.vlan).is_some();
        if one.vlan != other.vlan || !is_in_vlan(from) || !is_in_vlan(to) {
            return Err(NoRoute::Vlans);
        }
        let paths = paths_between_ports(map.topology, from, to)?;
        let kept = paths.iter().position(|path| last.is_some_and(|route| route.follows(path)));
        let chosen = kept.or_else(|| FlowHash::of(one.address, other).choose(from.0, paths.len()));
        let path = &paths[chosen.unwrap_or_default()];
        if path.len() > MAX_LEGS {
            return Err(NoRoute::TooLong);
        }
        let leg = |&transit: &Transit| {
            let flows = [
                map.flow([one, other], transit, None)?,
                map.flow([other, one], transit.reversed(), None)?,
            ];
            Some(Leg { transit, flows })
        };
        Ok(Route {
            stations: [one, other],
            legs: path.iter().map(leg).collect::<Option<_>>().ok_or(NoRoute::Vlans)?,
        })
    }
}

impl Map<'_> {
    /// Returns the flow for frames from one host to the other, unless a port is not in their VLAN. A `group` sends them out.
    pub(super) fn flow(
        &self,
        [from, to]: [Station; 2],
        transit: Transit,
        group: Option<GroupId>,
    ) -> Option<String> {
        let Transit { dpid, in_port, out_port } = transit;
        let tag_at = |port| self.tag_at(dpid, port, from.vlan);
        let (in_tag, out_tag) = (tag_at(in_port)?, tag_at(out_port)?);
        let fields = Match::any()
            .with(key::IN_PORT, in_port)
            .with(key::ETH_DST, to.address)
            .with(key::ETH_SRC, from.address)
            .with(key::VLAN_VID, in_tag.map_or(0, |vlan| vlan | key::VLAN_PRESENT));
        let actions = retag(in_tag, out_tag)
            .into_iter()
            .chain([group.map_or(Action::output(out_port), Action::Group)]);
        let flow = FlowMod::add()
            .with_table((self.table)(dpid))
            .with_priority(PRIORITY)
            .with_match(fields);
        Some(ofctl::flow(&flow.with_actions(actions)).to_string())
    }

    /// Returns the tag of a VLAN at a port; `None` if the port is not in it.
    fn tag_at(&self, dpid: Dpid, port: PortNo, vlan: u16) -> Option<Option<u16>> {
        let vlans = self.vlans.get(&dpid).unwrap_or(Vlans::none());
        vlans.wired(self.topology, dpid).leave(port, vlan)
    }
}

impl Route {
    /// Returns one of the two hosts, and its location.
    fn end(&self, side: usize) -> Option<End> {
        let (first, last) = (self.legs.first()?.transit, self.legs.last()?.transit);
        Some((self.stations[side], [(first.dpid, first.in_port), (last.dpid, last.out_port)][side]))
    }

    fn follows(&self, path: &[Transit]) -> bool {
        self.legs.iter().map(|leg| &leg.transit).eq(path)
    }
}

impl NoRoute {
    /// Returns whether the flows of the last route stay. The links of a switch without a controller are unknown, and may work.
    pub fn keeps_flows(&self) -> bool {
        matches!(self, Self::Path(_))
    }
}

/// Above the flows of the learning bridge, below access rules and what an operator would add.
const PRIORITY: u16 = tables::layout::priorities::CONNECTIONS;
/// The most switches in a route, so that its flows fit into one log entry.
pub(crate) const MAX_LEGS: usize = 100;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::declared::{Kind, Spec};
    use crate::tests::link;
    use crate::{Directory, Link, Sighting};
    use openflow::MacAddr;
    use std::time::Duration;

    /// Switches 1 and 4 are joined through 2, and through 3.
    struct Square {
        links: Vec<Link>,
        directory: Directory,
        ports: Vec<&'static str>,
    }

    impl Square {
        fn new(vlan: u16) -> Self {
            let links =
                vec![link(1, 1, 2, 1), link(2, 2, 4, 1), link(1, 2, 3, 1), link(3, 2, 4, 2)];
            let mut square = Self { links, directory: Directory::default(), ports: vec![] };
            square.plug(1, vlan, 1, 10);
            square.plug(2, vlan, 4, 11);
            square
        }

        fn plug(&mut self, host: u8, vlan: u16, dpid: u64, port: u32) {
            let station = Station { vlan, address: MacAddr([2, 0, 0, 0, 0, host]) };
            let address = Some([10, 0, 0, host].into());
            let seen = Sighting { station, port: PortNo(port), address, is_router: false };
            self.directory.observe(Dpid(dpid), &seen, 0, Duration::ZERO);
        }

        fn route(&self, last: Option<&Route>) -> Result<Route, NoRoute> {
            let [one, other] = ["02:00:00:00:00:02", "10.0.0.1"].map(|it| it.parse().unwrap());
            let vlans = Vlans::new(self.ports.iter().map(|port| port.parse().unwrap()));
            let map = Map {
                topology: &Topology::with_segments(self.links.clone(), []),
                names: &Names::find(&self.directory, |_| true),
                vlans: &(1..=4).map(|dpid| (Dpid(dpid), vlans.clone())).collect(),
                table: &|_| TableId(0),
            };
            Pair::new(one, other, None).route(&map, last)
        }
    }

    fn switches(route: &Route) -> Vec<u64> {
        route.legs.iter().map(|leg| leg.transit.dpid.0).collect()
    }

    #[test]
    fn a_route_goes_around_a_lost_link_and_stays_when_that_returns() {
        let mut square = Square::new(0);
        let first = square.route(None).unwrap();
        let middle = switches(&first)[1];
        square.links.retain(|link| link.to != Dpid(middle));
        let second = square.route(Some(&first)).unwrap();
        assert_eq!(switches(&second), [1, 5 - middle, 4]);
        assert_eq!(Square::new(0).route(Some(&second)).as_ref(), Ok(&second));
        square.links.clear();
        assert!(square.route(Some(&second)).unwrap_err().keeps_flows());
    }

    #[test]
    fn a_silent_host_is_where_it_was_until_it_sends_elsewhere() {
        let mut square = Square::new(0);
        let first = square.route(None).unwrap();
        square.directory = Directory::default();
        assert_eq!(square.route(Some(&first)).as_ref(), Ok(&first));
        assert!(matches!(square.route(None), Err(NoRoute::Host(NoHost::Unknown(_)))));
        square.plug(2, 0, 2, 7);
        assert_eq!(switches(&square.route(Some(&first)).unwrap()), [1, 2]);
    }

    #[test]
    fn only_new_connections_and_those_of_moved_hosts_are_unsettled() {
        let mut square = Square::new(0);
        let route = square.route(None).unwrap();
        let pair =
            |one: &str, other: &str| Pair::new(one.parse().unwrap(), other.parse().unwrap(), None);
        let (old, twin) = (pair("02:00:00:00:00:02", "10.0.0.1"), pair("10.0.0.1", "10.0.0.2"));
        let with = |square: &Square, new: &Pair| {
            let all = [("old", &old, Some(&route)), ("new", new, None)];
            unsettled(all.into_iter(), &Names::find(&square.directory, |_| true))
        };
        assert_eq!(with(&square, &pair("10.0.0.1", "10.0.0.3")), Some(vec!["new"]));
        assert_eq!(with(&square, &twin), None);
        square.plug(2, 0, 2, 7);
        assert_eq!(with(&square, &twin), Some(vec!["old", "new"]));
    }

    #[test]
    fn an_access_port_adds_and_removes_the_tag_and_another_vlan_ends_the_connection() {
        let mut square = Square::new(5);
        square.ports = vec!["port=10,tag=5", "port=11,trunks=5"];
        let route = square.route(None).unwrap();
        let [there, back] = &route.legs[0].flows;
        assert!(there.contains("push_vlan") && back.contains("pop_vlan"), "{there}; {back}");
        for flow in route.legs.iter().flat_map(|leg| &leg.flows) {
            assert_eq!(Spec::read(Kind::Flow, flow).unwrap().text(), *flow);
            assert_eq!(flow.contains("dl_vlan=5"), flow != there, "{flow}");
        }
        square.ports = vec!["port=10,tag=6", "port=11,trunks=5"];
        assert_eq!(square.route(Some(&route)), Err(NoRoute::Vlans));
        assert!(!NoRoute::Vlans.keeps_flows());
    }
}
