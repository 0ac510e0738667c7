//! Finds settings that are valid, and cannot work at this site. They are no errors, because an export of any state must apply.

use super::Site;
use openflow::Dpid;
use std::collections::BTreeSet;

impl Site<'_> {
    /// Returns a warning for each such setting.
    pub fn mistakes(&self) -> BTreeSet<String> {
        let (routing, interfaces) = (&self.policy.routing, &self.policy.interfaces);
        let used = BTreeSet::from_iter(self.hosts.iter().flat_map(|host| &host.addresses));
        let taken = routing.gateways.iter().filter(|it| used.contains(&it.address.addr()));
        let lost = routing.routes.iter().filter(|it| routing.is_broadcast(it.via));
        let advertised = interfaces.vlans.values().flat_map(|it| &it.advertised);
        let mut all = BTreeSet::from_iter(
            taken.map(|it| format!("a host uses the address of the gateway {it}")),
        );
        all.extend(lost.map(|it| format!("the next hop of the route {it} is a broadcast address")));
        all.extend(advertised.filter(|it| it.prefix_len() != 64).map(|it| {
            format!("{it} is advertised, but hosts choose their own addresses only in a /64")
        }));
        all.extend(interfaces.bonds.keys().filter_map(|dpid| self.wrong_bond(*dpid)));
        all
    }

    fn wrong_bond(&self, dpid: Dpid) -> Option<String> {
        let switch = self.switches.get(&dpid)?;
        let vlans = |port| switch.vlans.of(port).map(|it| (it.untagged, &it.tagged));
        self.policy.interfaces.bonds_at(dpid, &*switch.names).into_iter().find_map(|members| {
            let (&first, others) = members.split_first()?;
            let other = others.iter().find(|it| vlans(**it).is_some_and(|it| Some(it) != vlans(first)))?;
            Some(format!("switch {dpid}: port {other} has VLANs of its own, but its bond takes those of port {first}"))
        })
    }
}
