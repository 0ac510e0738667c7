//! Virtual addresses: the client's switch chooses a backend for each connection, and remembers it in its connection tracker.
//! This crate decides which backends get new connections; the pipeline does the rest. After Cheetah (Barbette et al., NSDI 2020).

mod health;
mod section;

use baton_app::service::entries::{self, Backend, Entry};
use baton_app::service::{Network, Plan, Service, Station};
use baton_app::{Application, Host, Outcome};
use section::{Address, MAX_BACKENDS, Section};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The service `addresses`.
#[derive(Clone, Copy, Debug)]
pub struct Addresses;

impl Service for Addresses {
    fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome {
        let section: Section = plan.section()?;
        section::check(&section)?;
        if !plan.state.is_empty() {
            let checked = BTreeSet::from_iter(
                section.values().flat_map(Address::checked).map(|it| it.down_key()),
            );
            plan.state.retain(|key, _| checked.contains(key));
        }
        let hosts = network.hosts_by_address();
        let before = BTreeMap::from_iter(
            network.entries.addresses().map(|(_, it)| ((it.ip, it.port, it.is_udp), it)),
        );
        for (name, address) in &section {
            let (ip, port, is_udp) =
                (address.address.ip(), address.address.port(), address.is_udp());
            if hosts.contains_key(&ip) {
                plan.fails(format!("{name}: a host uses {ip}; choose a free address"));
            } else if is_gateway(ip, network) {
                plan.fails(format!("{name}: the gateway uses {ip}; choose a free address"));
            }
            plan.notes.extend(mistake(address, network).map(|why| format!("{name}: {why}")));
            let mut backends = backends(name, address, (network, &hosts), plan);
            // Those that were taken out may still have connections.
            let former =
                before.get(&(ip, port, is_udp)).into_iter().flat_map(|it| it.backends.keys());
            let former =
                Vec::from_iter(former.filter(|ip| !backends.contains_key(ip)).take(MAX_BACKENDS));
            backends.extend(former.into_iter().map(|ip| {
                (
                    *ip,
                    Backend {
                        weight: 0,
                        host: hosts.get(ip).map(|it| place_of(it)),
                        is_gone: true,
                    },
                )
            }));
            plan.entry(
                name,
                Entry::Address(entries::Address {
                    ip,
                    port,
                    is_udp,
                    backend_port: address.backend_port(),
                    backends,
                }),
            );
        }
        Ok(())
    }

    fn handlers(&self) -> Option<Box<dyn Application>> {
        Some(Box::<health::Checks>::default())
    }
}

fn is_gateway(ip: IpAddr, network: &Network) -> bool {
    network.routing.gateways.iter().any(|it| it.address.addr() == ip)
}

/// Returns why an address that is valid cannot work.
fn mistake(address: &Address, network: &Network) -> Option<String> {
    if network.routing.is_broadcast(address.address.ip()) {
        Some("its address is the broadcast address of its network".to_owned())
    } else if let Some(ip) =
        address.backends().map(|(it, _)| it.address.ip()).find(|ip| is_gateway(*ip, network))
    {
        Some(format!("backend {ip} is the gateway, which serves no port"))
    } else {
        let is_drained = address.backends().all(|(_, weight)| weight == 0);
        is_drained.then(|| "all weights are 0, so it takes no new connection".to_owned())
    }
}

/// Returns the backends, of which those that are unknown or down have no weight. If all fail their checks, the checks may be wrong.
fn backends(
    name: &str,
    address: &Address,
    (network, hosts): (&Network, &BTreeMap<IpAddr, &Host>),
    plan: &mut Plan,
) -> BTreeMap<IpAddr, Backend> {
    let (mut all, mut down) = (BTreeMap::new(), BTreeSet::new());
    for (server, weight) in address.backends() {
        let ip = server.address.ip();
        let (host, hop) = (hosts.get(&ip).map(|it| place_of(it)), network.routing.next_hop(ip));
        let is_gone = host.is_none() && hop.is_none_or(|(router, _)| router == ip);
        if is_gone && weight > 0 {
            plan.lacks(format!("{name}: backend {ip} has not been seen"));
            plan.seek(ip, hop.map(|(_, gateway)| gateway.vlan).or(address.vlan));
        } else if !plan.state.is_empty()
            && address.is_checked()
            && plan.state.contains_key(&server.down_key())
        {
            plan.notes.extend(
                (weight > 0).then(|| format!("{name}: backend {} is down", server.address)),
            );
            down.insert(ip);
        }
        all.insert(ip, Backend { weight: if is_gone { 0 } else { weight }, host, is_gone });
    }
    if all.iter().any(|(ip, it)| it.weight > 0 && !down.contains(ip)) {
        all.iter_mut()
            .filter(|(ip, _)| down.contains(ip))
            .for_each(|(_, it)| (it.weight, it.is_gone) = (0, true));
    } else if all.values().any(|it| it.weight > 0) {
        let from = address.address.ip();
        plan.notes.insert(format!("{name}: no backend passes its check, so all get connections; the rules must allow checks from {from}"));
    }
    all
}

fn place_of(host: &Host) -> (Station, baton_app::openflow::Dpid) {
    (Station { vlan: host.vlan, address: host.mac }, host.at.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    const WEB: &str = r#"{"web": {"address": "10.0.0.100:80", "backends": {"10.0.1.1": 3, "10.0.2.1": 1, "10.0.2.2": 0, "10.0.9.9": 1}}}"#;

    fn plan(section: &str, down: &[&str]) -> Outcome<Plan> {
        let state = down.iter().map(|it| (format!("down/{it}:80"), "true".to_owned())).collect();
        Plan::of(&Addresses, &Network::leaves_and_spines(2, 1, 2), state, Some(section))
    }

    #[test]
    fn new_connections_go_to_backends_that_are_known_healthy_and_not_drained() {
        let served = |down| {
            let plan = plan(WEB, down).unwrap();
            let Entry::Address(web) = &*plan.entries["web"].1 else { panic!("{plan:?}") };
            Vec::from_iter(web.backends.values().map(|backend| backend.weight > 0))
        };
        assert_eq!(served(&[]), [true, true, false, false]);
        assert_eq!(served(&["10.0.1.1"]), [false, true, false, false]);
        assert_eq!(served(&["10.0.1.1", "10.0.2.1"]), [true, true, false, false]);
    }

    #[test]
    fn a_wrong_section_is_refused_with_its_key() {
        for (from, to, why) in [
            ("backends", "backend", "web.backend: unknown field"),
            (":80", "", "web.address"),
            ("10.0.0.100", "10.0.1.2", "a host uses 10.0.1.2"),
            ("10.0.9.9", "10.0.0.100", "is a virtual address"),
            ("10.0.9.9", "fd00::9", "family"),
            (": 3", ": 300", "weights from 0 to 255"),
        ] {
            let error = plan(&WEB.replace(from, to), &[]).unwrap_err().to_string();
            assert!(error.contains(why), "{error}");
        }
    }
}
