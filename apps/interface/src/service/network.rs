//! The network, as a service sees it.

use super::entries::Entries;
use super::{Routing, Vlans};
use crate::{Host, Link, Outcome};
use openflow::{Dpid, MacAddr, PortNo};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;

/// A switch and one of its ports.
pub type Place = (Dpid, PortNo);

/// Switches, links and hosts at one moment.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Network {
    /// The time, in milliseconds since 1970.
    pub unix_ms: u64,
    /// The switches that can run services: Open vSwitch with Baton's pipeline.
    pub switches: BTreeMap<Dpid, View>,
    /// The cables between them, in both directions.
    pub links: Vec<Link>,
    /// Whether bridges that Baton does not control join any of its ports.
    pub has_segments: bool,
    /// Whether Baton routes between VLANs.
    pub has_gateways: bool,
    /// Its gateways and routes.
    pub routing: Routing,
    /// The entries that are in force.
    pub entries: Arc<Entries>,
    /// The hosts at them.
    pub hosts: Vec<Host>,
}

/// One switch.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct View {
    /// Its name, for people.
    pub name: String,
    /// The VLANs of its ports. Cables carry every VLAN, and are left out.
    pub vlans: Vlans,
    /// Its access rules, in order, as `baton rule list` writes them.
    pub rules: Vec<String>,
    /// Its ports by name; none if the leader has no session with it.
    pub ports: BTreeMap<String, PortNo>,
}

/// Shortest paths to one switch: for each other switch that reaches it, the link to take.
pub type Tree = BTreeMap<Dpid, Link>;

impl Network {
    /// Reads a place such as `s3:4`, `s3:eth4` or `s3-eth4`. A port that is given by number need not exist yet.
    pub fn place(&self, text: &str) -> Outcome<Place> {
        let (dpid, port) = self.future_place(text)?;
        Ok((dpid, port.ok_or_else(|| format!("{text:?}: the switch has no such port"))?))
    }

    /// The same, but a name that the switch does not have yet gives no port.
    pub fn future_place(&self, text: &str) -> Outcome<(Dpid, Option<PortNo>)> {
        let wrong = || {
            format!(
                "{text:?}: expected a switch and a port, like s3:4 or s3:eth4, or a name that one port has"
            )
        };
        let Some((switch, port)) = text.trim().rsplit_once(':') else {
            let mut all = self
                .switches
                .iter()
                .filter_map(|(dpid, view)| Some((*dpid, Some(*view.ports.get(text.trim())?))));
            return Ok(all.next().filter(|_| all.next().is_none()).ok_or_else(wrong)?);
        };
        let number = port.parse().ok().filter(|port| (1..0xff00).contains(port)).map(PortNo);
        if number.is_none() && !port.starts_with(|it: char| it.is_ascii_alphabetic()) {
            return Err(wrong().into());
        }
        let named = self
            .switches
            .iter()
            .find(|(_, view)| view.name.eq_ignore_ascii_case(switch))
            .map(|(dpid, _)| *dpid);
        let numbered = || {
            switch
                .strip_prefix(['s', 'S'])
                .map_or_else(|| switch.parse().ok(), |number| number.parse().ok().map(Dpid))
        };
        let dpid = named.or_else(numbered).filter(|dpid| self.switches.contains_key(dpid));
        let dpid = dpid
            .ok_or_else(|| format!("{text:?}: there is no such switch; next: baton switch list"))?;
        Ok((dpid, number.or_else(|| self.switches[&dpid].ports.get(port).copied())))
    }

    /// Writes a place as [`Self::place`] reads it.
    pub fn name_of(&self, (dpid, port): Place) -> String {
        format!(
            "{}:{port}",
            self.switches.get(&dpid).map_or_else(|| dpid.to_string(), |view| view.name.clone())
        )
    }

    /// Returns the host of each IP address. If several VLANs use an address, the lowest counts.
    pub fn hosts_by_address(&self) -> BTreeMap<IpAddr, &Host> {
        Host::by_address(&self.hosts)
    }

    /// Returns shortest paths to a switch.
    pub fn tree_to(&self, root: Dpid) -> Tree {
        let mut arriving = BTreeMap::<Dpid, Vec<Link>>::new();
        self.links.iter().for_each(|link| arriving.entry(link.to.0).or_default().push(*link));
        let (mut tree, mut open) = (Tree::new(), VecDeque::from([root]));
        while let Some(dpid) = open.pop_front() {
            for link in arriving.remove(&dpid).unwrap_or_default() {
                if link.from.0 != root && !tree.contains_key(&link.from.0) {
                    tree.insert(link.from.0, link);
                    open.push_back(link.from.0);
                }
            }
        }
        tree
    }

    /// Returns a fabric for tests. Leaves are `s1` and up, with hosts `10.0.LEAF.PORT` at their first ports. Spines are `s101` and up.
    pub fn leaves_and_spines(leaves: u8, spines: u8, hosts: u8) -> Self {
        let mut network = Self::default();
        for number in (1..=leaves).chain(101..101 + spines) {
            network.switches.insert(
                Dpid(number.into()),
                View { name: format!("s{number}"), ..View::default() },
            );
        }
        let place = |switch: u8, port: u8| (Dpid(switch.into()), PortNo(port.into()));
        for leaf in 1..=leaves {
            network.hosts.extend((1..=hosts).map(|port| Host {
                mac: MacAddr([2, 0, 0, 0, leaf, port]),
                vlan: 0,
                at: place(leaf, port),
                addresses: vec![[10, 0, leaf, port].into()],
            }));
            for spine in 1..=spines {
                let (from, to) = (place(leaf, hosts + spine), place(100 + spine, leaf));
                network.links.extend([Link { from, to }, Link { from: to, to: from }]);
            }
        }
        network
    }
}

impl View {
    /// Returns the VLANs that some port names.
    pub fn named_vlans(&self) -> BTreeSet<u16> {
        self.vlans
            .ports()
            .filter_map(|port| self.vlans.of(port))
            .flat_map(|it| it.tagged.iter().copied().chain(it.untagged))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_read_in_each_spelling() {
        let network = Network::leaves_and_spines(12, 1, 1);
        for text in ["s12:4", " S12:4 ", "c:4", "0x0c:4", "00:00:00:00:00:00:00:0c:4"] {
            assert_eq!(network.place(text).unwrap(), (Dpid(12), PortNo(4)), "{text}");
        }
        for text in ["s12", "s13:4", "s12:0", "s12:65534", ":", ""] {
            assert!(network.place(text).is_err(), "{text}");
        }
    }
}
