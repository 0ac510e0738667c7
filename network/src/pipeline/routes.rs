//! The stages of the gateway. A packet is routed once, at its sender's switch, and then forwarded in the receiver's VLAN.

use super::floods::{MULTICAST, to};
use super::registers::{Flag, copy, load, set_flag, set_vlan};
use super::{Flows, Layout, Section, Stage};
use crate::packet::ethernet::{ARP, IPV4, IPV6};
use crate::packet::ip::{ICMPV6, ethertype, in_network};
use crate::policy::cube::Cube;
use crate::{Directory, GATEWAY_MAC, Gateway, Routing, Station};
use ipnet::IpNet;
use openflow::nicira::Subfield;
use openflow::{Action, PortNo, key, nxm};
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// Priorities of [`Stage::Route`]. A network has one more than the length of its prefix.
const OWN: u16 = 500;
const UNROUTABLE: u16 = 400;
const EXPIRED: u16 = 300;
const NEIGHBOUR: u16 = 200;
/// The priority of the gateway's flows in [`Stage::Destination`].
const FOR_GATEWAY: u16 = 300;
const SOLICITATION: u8 = 135;
const LINK_LOCAL: IpNet =
    IpNet::new_assert(IpAddr::V6(Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0, 0, 0)), 10);

pub(crate) fn compile(at: Layout, routing: &Routing, directory: &Directory) -> Section {
    let mut flows = Flows::default();
    if routing.gateways.is_empty() {
        return flows.finish();
    }
    let ask = || [at.ask_controller()];
    let families: BTreeSet<_> =
        routing.gateways.iter().map(|it| (it.vlan, ethertype(it.address.addr()))).collect();
    for (vlan, family) in families {
        let packets = served(vlan).with(key::ETH_DST, GATEWAY_MAC).with(key::ETH_TYPE, family);
        flows.add(at.flow(Stage::Destination, FOR_GATEWAY, &packets, [at.run(Stage::Route)]));
    }
    for gateway in &routing.gateways {
        add_resolution(at, gateway, &mut flows);
        let network = gateway.address;
        flows.add(at.flow(Stage::Route, OWN, &to(network.addr().into()), ask()));
        flows.add(at.flow(Stage::Route, 1 + u16::from(network.prefix_len()), &to(network), ask()));
    }
    let [from_link_local, _] = in_network(LINK_LOCAL);
    let unroutable =
        MULTICAST.into_iter().chain([LINK_LOCAL, IpAddr::from(Ipv4Addr::BROADCAST).into()]).map(to);
    for packets in
        unroutable.chain([Cube::any().with(key::ETH_TYPE, IPV6).with_field(&from_link_local)])
    {
        flows.add(at.flow(Stage::Route, UNROUTABLE, &packets, [at.run(Stage::Copy)]));
    }
    for (family, hops) in [(IPV4, 0), (IPV4, 1), (IPV6, 0), (IPV6, 1)] {
        flows.add(at.flow(
            Stage::Route,
            EXPIRED,
            &Cube::any().with(key::ETH_TYPE, family).with(nxm::IP_TTL, hops),
            ask(),
        ));
    }
    let send = |next| [at.run(Stage::Copy)].into_iter().chain(forward(at, next));
    for host in directory.iter().filter(|host| !routing.in_vlan(host.station.vlan).is_empty()) {
        for &address in &host.addresses {
            let is_direct = routing
                .next_hop(address)
                .is_some_and(|(hop, it)| (hop, it.vlan) == (address, host.station.vlan));
            if is_direct
                && directory
                    .user_of(host.station.vlan, address)
                    .is_some_and(|it| it.station == host.station)
            {
                flows.add(at.flow(
                    Stage::Route,
                    NEIGHBOUR,
                    &to(address.into()),
                    send(host.station),
                ));
            }
        }
    }
    for route in &routing.routes {
        let router =
            routing.gateway_of(route.via).and_then(|it| directory.user_of(it.vlan, route.via));
        let actions: Vec<Action> =
            router.map_or(ask().into(), |router| send(router.station).collect());
        flows.add(at.flow(
            Stage::Route,
            1 + u16::from(route.to.prefix_len()),
            &to(route.to),
            actions,
        ));
    }
    flows.add(at.flow(Stage::Route, 0, &Cube::any(), ask()));
    flows.finish()
}

/// Returns the actions that route a packet to a neighbour. It may leave by the port that it came by.
pub(crate) fn forward(at: Layout, next: Station) -> [Action; 8] {
    [
        set_flag(Flag::Copy, false),
        set_flag(Flag::Routed, true),
        Action::DecNwTtl,
        Action::set_field(key::ETH_SRC, GATEWAY_MAC),
        Action::set_field(key::ETH_DST, next.address),
        set_vlan(next.vlan),
        load(Subfield::all(nxm::IN_PORT), 0),
        at.run(Stage::Destination),
    ]
    .map(|action| at.in_version(action))
}

/// Returns the frames of a VLAN from hosts whose gateway this switch is.
fn served(vlan: u16) -> Cube {
    Cube::any().with_flag(Flag::Gateway, true).in_vlan(vlan)
}

/// Adds the flow for requests for a gateway's address. The switch answers ARP by itself, so IPv4 is routed without a controller.
fn add_resolution(at: Layout, gateway: &Gateway, flows: &mut Flows) {
    let frames = served(gateway.vlan);
    let (requests, actions) = match gateway.address.addr() {
        IpAddr::V4(address) => {
            let requests =
                frames.with(key::ETH_TYPE, ARP).with(key::ARP_OP, 1).with(key::ARP_TPA, address);
            let reply = vec![
                at.run(Stage::Copy),
                copy(nxm::ETH_SRC, nxm::ETH_DST, 48),
                copy(nxm::ARP_SHA, nxm::ARP_THA, 48),
                copy(nxm::ARP_SPA, nxm::ARP_TPA, 32),
                Action::set_field(key::ETH_SRC, GATEWAY_MAC),
                Action::set_field(key::ARP_SHA, GATEWAY_MAC),
                Action::set_field(key::ARP_SPA, address),
                Action::set_field(key::ARP_OP, 2),
                Action::output(PortNo::IN_PORT),
            ];
            (requests, reply)
        }
        IpAddr::V6(address) => {
            let icmp = frames.with(key::ETH_TYPE, IPV6).with(key::IP_PROTO, ICMPV6);
            let requests =
                icmp.with(key::ICMPV6_TYPE, SOLICITATION).with(key::IPV6_ND_TARGET, address);
            (requests, vec![at.ask_controller()])
        }
    };
    flows.add(at.flow(Stage::Destination, FOR_GATEWAY + 1, &requests, actions));
}
