//! The network, as applications and services see it.

use baton_app::service::{Network, View};
use baton_app::{Host, Link};
use baton_config::FlowTables;
use baton_metrics::clock::unix_ms;
use baton_registry::Registry;
use network::declared::PortNames;
use network::pipeline::flat;
use network::{Directory, Mode, PortVlans, Vlans};
use openflow::ofctl::Ports;
use openflow::{Dpid, PortNo, TableId};
use state::Ownership;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Returns the network of the switches that can run services, and why each of the others cannot. [`add_hosts`] completes it.
pub fn network(
    state: &Ownership,
    registry: &Registry,
    tables: &FlowTables,
) -> (Network, BTreeMap<Dpid, String>) {
    let (mut switches, mut unfit) = (BTreeMap::new(), BTreeMap::new());
    for &dpid in state.switches().keys() {
        let name =
            registry.port_names(dpid).and_then(|it| it.name_of(PortNo::LOCAL).map(str::to_owned));
        let name = name.unwrap_or_else(|| dpid.to_string());
        match obstacle(state, registry, tables, dpid) {
            Some(why) => drop(unfit.insert(dpid, format!("switch {name} {why}"))),
            None => drop(switches.insert(
                dpid,
                view(state, dpid, name, &registry.port_names(dpid).unwrap_or_default()),
            )),
        }
    }
    let is_fit = |dpid| switches.contains_key(&dpid);
    let links =
        state.links().iter().filter(|it| is_fit(it.from) && is_fit(it.to)).map(link).collect();
    let hosts = Vec::new();
    let (has_segments, has_gateways) =
        (!state.paths().is_empty(), !state.policy().routing.gateways.is_empty());
    (
        Network {
            unix_ms: unix_ms(),
            switches,
            links,
            has_segments,
            has_gateways,
            routing: state.policy().routing.clone(),
            entries: Arc::clone(state.entries()),
            hosts,
        },
        unfit,
    )
}

/// Adds the hosts. They may be very many, so the caller should not hold the log's lock.
pub fn add_hosts(network: &mut Network, registry: &Registry) {
    network.hosts = hosts(&registry.hosts.directory());
    network.hosts.retain(|host| network.switches.contains_key(&host.at.0));
}

fn obstacle(
    state: &Ownership,
    registry: &Registry,
    tables: &FlowTables,
    dpid: Dpid,
) -> Option<&'static str> {
    // The log hears of a new switch's mode a second after this node knows what it is.
    let has_pipeline = |(version, is_open_vswitch)| {
        flat::Switch::has_pipeline(is_open_vswitch, version, registry.has_guest())
    };
    if state.policy().mode != Mode::Switched {
        Some("forwards reactively; next: baton forwarding switched")
    } else if !state.switching().contains(&dpid)
        && !registry.make_of(dpid).is_some_and(has_pipeline)
    {
        Some(
            "does not run Baton's pipeline, which needs Open vSwitch with OpenFlow 1.3 or later, and no guest",
        )
    } else if tables.of(dpid) != TableId(0) {
        Some(
            "has Baton's forwarding in another table than 0; next: remove openflow.table from the configuration",
        )
    } else {
        None
    }
}

fn view(state: &Ownership, dpid: Dpid, name: String, names: &PortNames) -> View {
    let vlans = state.declared().get(&dpid).map(|it| it.vlans(names)).unwrap_or_default();
    let links = state.links().iter().filter(|link| link.from == dpid && vlans.digest() != 0);
    let trunks = links.map(|link| PortVlans {
        port: link.from_port,
        untagged: None,
        tagged: Default::default(),
        mode: Some(network::VlanMode::Trunk),
    });
    let rules = state.policy().list_of(dpid).into_iter().flat_map(|it| it.list.with_default());
    View {
        name,
        vlans: Vlans::new(vlans.ports().filter_map(|port| vlans.of(port).cloned()).chain(trunks)),
        ports: names
            .names()
            .filter_map(|name| Some((name.to_owned(), names.number(name)?)))
            .collect(),
        rules: rules.map(|rule| rule.to_string()).collect(),
    }
}

pub(super) fn link(link: &network::Link) -> Link {
    Link { from: (link.from, link.from_port), to: (link.to, link.to_port) }
}

pub(super) fn hosts(directory: &Directory) -> Vec<Host> {
    let hosts = directory.iter().map(|it| Host {
        mac: it.station.address,
        vlan: it.station.vlan,
        at: (it.dpid, it.port),
        addresses: directory.addresses_of(it).collect(),
    });
    let mut hosts: Vec<Host> = hosts.collect();
    hosts.sort_by_key(|host| (host.vlan, host.mac));
    hosts
}
