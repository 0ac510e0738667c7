//! Fills in what a user has left out of a packet, from the known hosts.

use super::{set_tag, tag_of};
use crate::operations::Operations;
use network::trace::Packet;
use network::{Directory, GATEWAY_MAC, HostRecord};
use openflow::{Dpid, key};
use std::net::IpAddr;
use tonic::Status;

impl Operations {
    /// Fills in the Ethernet addresses, the port and the tag; returns the ingress switch.
    pub(super) fn complete(&self, packet: &mut Packet, at: Option<Dpid>) -> Result<Dpid, Status> {
        let directory = self.node.registry.hosts.directory();
        let sender = sender(&directory, packet, at);
        if let Some(host) = sender {
            packet.set(key::ETH_SRC, host.station.address);
        }
        let home = sender.filter(|host| at.is_none_or(|at| at == host.dpid));
        let dpid = at.or(home.map(|host| host.dpid)).ok_or_else(|| {
            Status::invalid_argument("the ingress switch is unknown; next: name the switch, as in --at s1 with in_port=1, or a known sender from baton host list")
        })?;
        let vlans = self.vlans_of(dpid);
        if let (None, Some(host)) = (packet.get(key::IN_PORT), home) {
            packet.set(key::IN_PORT, host.port);
            if packet.get(key::VLAN_VID).is_none()
                && vlans.enter(host.port, None) != Some(host.station.vlan)
            {
                set_tag(packet, Some(host.station.vlan));
            }
        }
        let vlan = packet
            .get(key::IN_PORT)
            .and_then(|port| vlans.enter(port, tag_of(packet)))
            .or(tag_of(packet))
            .unwrap_or(0);
        if let (None, Some(target)) = (packet.get(key::ETH_DST), destination(packet)) {
            let policy = self.policy();
            let gateways = policy.routing.in_vlan(vlan);
            let is_on_link = gateways
                .iter()
                .any(|it| it.address.contains(&target) && it.address.addr() != target);
            let neighbour = directory.user_of(vlan, target).map(|host| host.station.address);
            let gateway = (!gateways.is_empty() && !is_on_link).then_some(GATEWAY_MAC);
            let elsewhere = || {
                directory
                    .iter()
                    .find(|host| host.addresses.contains(&target))
                    .map(|host| host.station.address)
            };
            let is_virtual = self
                .node
                .consensus
                .read(|state| state.entries().addresses().any(|(_, it)| it.ip == target));
            neighbour
                .or(gateway.filter(|_| !target.is_multicast()))
                .or(is_virtual.then_some(network::entries::SERVICE_MAC))
                .or_else(elsewhere)
                .into_iter()
                .for_each(|address| packet.set(key::ETH_DST, address));
        }
        Ok(dpid)
    }
}

/// Returns the known host that sends a packet. Of several, it prefers one at the named port, then one in the VLAN of the tag.
fn sender<'a>(
    directory: &'a Directory,
    packet: &Packet,
    at: Option<Dpid>,
) -> Option<&'a HostRecord> {
    let source =
        packet.get(key::IPV4_SRC).map(IpAddr::V4).or(packet.get(key::IPV6_SRC).map(IpAddr::V6));
    let is_there =
        |host: &HostRecord| Some(host.dpid) == at && Some(host.port) == packet.get(key::IN_PORT);
    let has_source = |host: &HostRecord| {
        source.is_some_and(|it| {
            host.addresses.contains(&it) && directory.addresses_of(host).any(|own| own == it)
        })
    };
    let is_named = |host: &&HostRecord| match packet.get(key::ETH_SRC) {
        Some(address) => host.station.address == address,
        None => has_source(host) || is_there(host),
    };
    let vlan = tag_of(packet).unwrap_or(0);
    directory.iter().filter(is_named).min_by_key(|host| {
        (!has_source(host), !is_there(host), host.station.vlan != vlan, host.station)
    })
}

pub(super) fn destination(packet: &Packet) -> Option<IpAddr> {
    packet.get(key::IPV4_DST).map(IpAddr::V4).or(packet.get(key::IPV6_DST).map(IpAddr::V6))
}
