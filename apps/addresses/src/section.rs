//! The section `addresses` of an `apply` file.

use crate::health;
use baton_app::Outcome;
use baton_app::service::{MAX_VLAN, Network};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};

/// Virtual addresses by name.
pub(crate) type Section = BTreeMap<String, Address>;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Address {
    pub(crate) address: SocketAddrV4,
    #[serde(default)]
    pub(crate) protocol: Protocol,
    backends: Backends,
    backend_port: Option<u16>,
    /// The VLAN in which Baton looks for backends that have sent nothing.
    #[serde(default)]
    pub(crate) vlan: u16,
    check: Option<bool>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Protocol {
    #[default]
    #[serde(alias = "TCP")]
    Tcp,
    #[serde(alias = "UDP")]
    Udp,
}

#[derive(Debug, Deserialize)]
#[serde(
    untagged,
    expecting = "expected a list of IPv4 addresses, or a map of them to weights from 0 to 255"
)]
enum Backends {
    Equal(BTreeSet<Ipv4Addr>),
    Weighted(BTreeMap<Ipv4Addr, u8>),
}

/// Backends of one address. Open vSwitch spreads connections over at most so many buckets by their weights.
const MAX_BACKENDS: usize = 200;

impl Address {
    /// Returns each backend with its weight.
    pub(crate) fn backends(&self) -> impl Iterator<Item = (SocketAddrV4, u8)> {
        let all: Vec<_> = match &self.backends {
            Backends::Equal(all) => all.iter().map(|ip| (*ip, 1)).collect(),
            Backends::Weighted(all) => all.clone().into_iter().collect(),
        };
        all.into_iter().map(|(ip, weight)| (SocketAddrV4::new(ip, self.backend_port()), weight))
    }

    pub(crate) fn backend_port(&self) -> u16 {
        self.backend_port.unwrap_or(self.address.port())
    }

    pub(crate) fn is_checked(&self) -> bool {
        self.check.unwrap_or(self.protocol == Protocol::Tcp)
    }

    /// Returns the backends whose health is checked.
    pub(crate) fn checked(&self) -> impl Iterator<Item = SocketAddrV4> {
        self.backends().map(|(backend, _)| backend).filter(|_| self.is_checked())
    }

    /// Returns the match of the clients' packets.
    pub(crate) fn requests(&self) -> String {
        format!(
            "{},nw_dst={},tp_dst={}",
            self.protocol.name(),
            self.address.ip(),
            self.address.port()
        )
    }
}

impl Protocol {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Tcp => "tcp",
            Self::Udp => "udp",
        }
    }
}

pub(crate) fn check(section: &Section, network: &Network) -> Outcome {
    let (hosts, mut taken) = (network.hosts_by_address(), BTreeMap::new());
    let is_virtual =
        |backend: &SocketAddrV4| section.values().any(|it| it.address.ip() == backend.ip());
    for (name, it) in section {
        let ip = *it.address.ip();
        let why =
            if ip.is_multicast() || ip.is_broadcast() || ip.is_unspecified() || ip.is_loopback() {
                format!("{ip} is not an address that a host could have")
            } else if [it.address.port(), it.backend_port()]
                .iter()
                .any(|port| [0, health::PORT].contains(port))
            {
                format!("a port must be neither 0 nor {}, which health checks use", health::PORT)
            } else if hosts.contains_key(&ip.into()) {
                format!("a host uses {ip}; choose a free address")
            } else if let Some(other) = taken.insert((it.address, it.protocol), name) {
                format!("{other} has the same address")
            } else if let Some(backend) = it.backends().map(|(backend, _)| backend).find(is_virtual)
            {
                format!("backend {} is a virtual address", backend.ip())
            } else if !(1..=MAX_BACKENDS).contains(&it.backends().count()) {
                format!("it needs 1 to {MAX_BACKENDS} backends")
            } else if it.vlan > MAX_VLAN {
                format!("the last VLAN is {MAX_VLAN}")
            } else if it.is_checked() && it.protocol == Protocol::Udp {
                "only TCP backends can be checked".to_owned()
            } else {
                continue;
            };
        return Err(format!("{name}: {why}").into());
    }
    Ok(())
}
