//! The section `multicast` of an `apply` file: the members of each group, by address or by port.

use baton_app::Outcome;
use baton_app::service::entries::Group;
use baton_app::service::{Network, Plan};
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

/// Returns the groups, each in the VLAN of its first known member.
pub(crate) fn read(network: &Network, plan: &mut Plan) -> Outcome<Vec<Group>> {
    let section: BTreeMap<Ipv4Addr, Vec<String>> = plan.section()?;
    let (hosts, mut groups) = (network.hosts_by_address(), Vec::new());
    for (address, mut names) in section {
        if !address.is_multicast() || address.octets()[..3] == [224, 0, 0] {
            return Err(format!("{address}: expected a multicast address from 224.0.1.0 on").into());
        }
        let (mut group_vlan, mut members) = (None, BTreeMap::<_, BTreeSet<_>>::new());
        // A trunk does not tell which VLAN is meant.
        let is_trunk = |name: &String| {
            network
                .place(name)
                .is_ok_and(|(dpid, port)| network.switches[&dpid].vlans.enter(port, None).is_none())
        };
        names.sort_by_cached_key(is_trunk);
        for name in names {
            let (place, vlan) = match name.parse().map(|address| hosts.get(&address).ok_or(address))
            {
                Ok(Ok(host)) => (host.at, host.vlan),
                Ok(Err(member)) => {
                    plan.seek(member, None);
                    plan.lacks(format!("{name} has not been seen"));
                    continue;
                }
                Err(_) => {
                    let Ok(place) =
                        network.place(&name).map_err(|why| plan.fails(format!("{address}: {why}")))
                    else {
                        continue;
                    };
                    let native = network.switches[&place.0].vlans.enter(place.1, None);
                    let trunked = || network.switches[&place.0].vlans.of(place.1)?.tags().next();
                    (place, group_vlan.or(native).or_else(trunked).unwrap_or(0))
                }
            };
            if network.links.iter().any(|link| link.from == place) {
                plan.fails(format!("{address}: {name} leads to another switch"));
            } else if *group_vlan.get_or_insert(vlan) == vlan
                && network.switches[&place.0].vlans.leave(place.1, vlan).is_some()
            {
                members.entry(place.0).or_default().insert(place.1);
            } else {
                plan.lacks(format!("{address}: {name} is not in the VLAN of the first member"));
            }
        }
        groups.push(Group { address: address.into(), vlan: group_vlan.unwrap_or(0), members });
    }
    Ok(groups)
}
