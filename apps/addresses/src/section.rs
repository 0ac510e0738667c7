//! The section `addresses` of an `apply` file.

use baton_app::Outcome;
use baton_app::service::MAX_VLAN;
use baton_app::service::entries::CHECK_PORT;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

/// Virtual addresses by name.
pub(crate) type Section = BTreeMap<String, Address>;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Address {
    pub(crate) address: SocketAddr,
    #[serde(default)]
    pub(crate) protocol: Protocol,
    backends: Backends,
    backend_port: Option<u16>,
    /// The VLAN in which Baton looks for backends that have sent nothing.
    pub(crate) vlan: Option<u16>,
    pub(crate) check: Option<bool>,
}

/// The port of a backend.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct Server {
    pub(crate) address: SocketAddr,
    pub(crate) is_udp: bool,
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
    expecting = "expected a list of IP addresses, or a map of them to weights from 0 to 255"
)]
enum Backends {
    Equal(BTreeSet<IpAddr>),
    Weighted(BTreeMap<IpAddr, u8>),
}

/// Backends of one address. The sum of their weights fits 16 bits.
pub(crate) const MAX_BACKENDS: usize = 200;

impl Address {
    /// Returns each backend with its weight.
    pub(crate) fn backends(&self) -> impl Iterator<Item = (Server, u8)> {
        let all: Vec<_> = match &self.backends {
            Backends::Equal(all) => all.iter().map(|ip| (*ip, 1)).collect(),
            Backends::Weighted(all) => all.clone().into_iter().collect(),
        };
        all.into_iter().map(|(ip, weight)| {
            (
                Server { address: SocketAddr::new(ip, self.backend_port()), is_udp: self.is_udp() },
                weight,
            )
        })
    }

    pub(crate) fn backend_port(&self) -> u16 {
        self.backend_port.unwrap_or(self.address.port())
    }

    pub(crate) fn is_udp(&self) -> bool {
        self.protocol == Protocol::Udp
    }

    pub(crate) fn is_checked(&self) -> bool {
        self.check != Some(false)
    }

    /// Returns the backends whose health is checked.
    pub(crate) fn checked(&self) -> impl Iterator<Item = Server> {
        self.backends().map(|(backend, _)| backend).filter(|_| self.is_checked())
    }
}

impl Server {
    /// Returns the key of the switch's state that counts its missed checks.
    pub(crate) fn key(self) -> String {
        format!("{}{}", self.address, if self.is_udp { "/udp" } else { "" })
    }

    /// Returns the key of the cluster's state that says that it is down.
    pub(crate) fn down_key(self) -> String {
        format!("down/{}", self.key())
    }
}

pub(crate) fn check(section: &Section) -> Outcome {
    let (all, mut taken) =
        (BTreeSet::from_iter(section.values().map(|it| it.address.ip())), BTreeMap::new());
    let is_virtual = |backend: &SocketAddr| all.contains(&backend.ip());
    for (name, it) in section {
        let ip = it.address.ip();
        let why = if ip.is_multicast()
            || ip == std::net::Ipv4Addr::BROADCAST
            || ip.is_unspecified()
            || ip.is_loopback()
        {
            format!("{ip} is not an address that a host could have")
        } else if [it.address.port(), it.backend_port()]
            .iter()
            .any(|port| [0, CHECK_PORT].contains(port))
        {
            format!("a port must be neither 0 nor {CHECK_PORT}, which health checks use")
        } else if it.backends().any(|(backend, _)| backend.address.is_ipv4() != ip.is_ipv4()) {
            "its backends must have the family of its address".to_owned()
        } else if let Some(other) = taken.insert((it.address, it.protocol), name) {
            format!("{other} has the same address")
        } else if let Some(backend) =
            it.backends().map(|(backend, _)| backend.address).find(is_virtual)
        {
            format!("backend {} is a virtual address", backend.ip())
        } else if !(1..=MAX_BACKENDS).contains(&it.backends().count()) {
            format!("it needs 1 to {MAX_BACKENDS} backends")
        } else if it.vlan > Some(MAX_VLAN) {
            format!("the last VLAN is {MAX_VLAN}")
        } else {
            continue;
        };
        return Err(format!("{name}: {why}").into());
    }
    Ok(())
}
