//! The section `multicast` of an `apply` file: the members of each group, by address or by port.

use baton_app::Outcome;
use baton_app::openflow::{Dpid, PortNo};
use baton_app::service::{Network, Plan};
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

/// A group, in the VLAN of its first known member.
#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) address: Ipv4Addr,
    pub(crate) vlan: u16,
    pub(crate) members: BTreeMap<Dpid, BTreeSet<PortNo>>,
}

impl Group {
    /// Returns the match of its VLAN between switches.
    pub(crate) fn on_cables(&self) -> String {
        if self.vlan == 0 {
            "vlan_tci=0/0xfff".to_owned()
        } else {
            format!("dl_vlan={}", self.vlan)
        }
    }
}

pub(crate) fn read(network: &Network, plan: &mut Plan) -> Outcome<Vec<Group>> {
    let section: BTreeMap<Ipv4Addr, Vec<String>> = plan.section()?;
    if network.has_segments && !section.is_empty() {
        return Err(
            "other bridges join some ports, so packets could loop; next: baton link list".into()
        );
    }
    let (hosts, mut groups) = (network.hosts_by_address(), Vec::new());
    for (address, names) in section {
        if !address.is_multicast() || address.octets()[..3] == [224, 0, 0] {
            return Err(format!("{address}: expected a multicast address from 224.0.1.0 on").into());
        }
        let (mut group_vlan, mut members) = (None, BTreeMap::<_, BTreeSet<_>>::new());
        for name in names {
            let (place, vlan) = match name.parse().map(|address| hosts.get(&address)) {
                Ok(Some(host)) => (host.at, host.vlan),
                Ok(None) => {
                    plan.lacks(format!("{name} has not been seen"));
                    continue;
                }
                Err(_) => {
                    let place = network.place(&name).map_err(|why| format!("{address}: {why}"))?;
                    let native = network.switches[&place.0].vlans.enter(place.1, None);
                    (place, group_vlan.or(native).unwrap_or(0))
                }
            };
            if network.links.iter().any(|link| link.from == place) {
                return Err(format!("{address}: {name} leads to another switch").into());
            }
            if *group_vlan.get_or_insert(vlan) == vlan
                && network.switches[&place.0].vlans.leave(place.1, vlan).is_some()
            {
                members.entry(place.0).or_default().insert(place.1);
            } else {
                plan.lacks(format!("{address}: {name} is not in the VLAN of the first member"));
            }
        }
        groups.push(Group { address, vlan: group_vlan.unwrap_or(0), members });
    }
    Ok(groups)
}
