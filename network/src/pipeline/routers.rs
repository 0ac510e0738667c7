//! Chooses among the routers of one network. The remote address alone decides, so every switch makes the same choice.

use super::registers::{ARGUMENT, LIST};
use super::{Flows, Inner, Layout, nicira};
use crate::packet::ip::ethertype;
use crate::policy::cube::Cube;
use crate::policy::rules::digest;
use crate::{Directory, HostRecord, Routing};
use ipnet::IpNet;
use openflow::nicira::{Multipath, Subfield};
use openflow::{Action, Dpid, NiciraAction, key};
use std::collections::BTreeSet;

/// `NX_HASH_FIELDS_NW_SRC` and `NX_HASH_FIELDS_NW_DST`, which give one address the same hash.
pub(super) const BY_SOURCE: u16 = 4;
pub(super) const BY_DESTINATION: u16 = 5;

/// Returns the network of each static route, with those of its routers that answer. One at a switch that is `cut_off` counts only if all are.
pub(super) fn known<'a>(
    routing: &'a Routing,
    directory: &'a Directory,
    cut_off: &BTreeSet<Dpid>,
) -> impl Iterator<Item = (IpNet, Vec<&'a HostRecord>)> {
    routing.by_network().map(move |routes| {
        let hops = routes.iter().filter_map(|route| routing.hop_of(route));
        let routers = hops.filter_map(|(hop, gateway)| directory.user_of(gateway.vlan, hop));
        let (far, near): (Vec<_>, Vec<_>) = routers.partition(|it| cut_off.contains(&it.dpid));
        (routes[0].to, if near.is_empty() { far } else { near })
    })
}

/// Returns the actions that choose one of some routers, and `then` go on. Networks with the same routers add the same flows.
pub(super) fn choose(
    at: Layout,
    fields: u16,
    (network, routers): (IpNet, &[&HostRecord]),
    then: impl Fn(&HostRecord) -> Vec<Action>,
    flows: &mut Flows,
) -> Option<Vec<Action>> {
    if routers.len() < 2 {
        return routers.first().map(|only| then(only));
    }
    let number = digest(&(fields, Vec::from_iter(routers.iter().map(|it| it.station)))) as u32;
    let packets = Cube::any().with(key::ETH_TYPE, ethertype(network.addr())).with(LIST, number);
    for (router, slot) in routers.iter().zip(0..) {
        flows.add(at.flow(Inner::Choose, 1, &packets.clone().with(ARGUMENT, slot), then(router)));
    }
    let hash = Multipath {
        fields,
        basis: 0,
        algorithm: 0,
        max_link: routers.len() as u16 - 1,
        argument: 0,
        target: Subfield::all(ARGUMENT),
    };
    Some(vec![
        Action::set_field(LIST, number),
        nicira(NiciraAction::Multipath(hash)),
        at.run(Inner::Choose),
    ])
}
