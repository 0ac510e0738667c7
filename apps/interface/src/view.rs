//! What an application sees of packets, ports and the cluster.

use bytes::Bytes;
use network::Route;
use openflow::{Dpid, MacAddr, PortNo};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

/// A packet that a switch has sent to its controller.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Packet<'a> {
    /// The port by which it came in.
    pub in_port: PortNo,
    /// What a flow has written into the field `metadata`; otherwise 0.
    pub metadata: u64,
    /// Where its receiver is. The packets just before it may not have been learnt from yet.
    pub route: Route,
    /// The packet from its Ethernet header on. A crate such as `etherparse` reads it.
    pub data: &'a Bytes,
}

impl Packet<'_> {
    /// Returns its receiver.
    pub fn dst(&self) -> MacAddr {
        self.address(0)
    }

    /// Returns its sender.
    pub fn src(&self) -> MacAddr {
        self.address(6)
    }

    fn address(&self, at: usize) -> MacAddr {
        MacAddr(self.data.get(at..).and_then(<[u8]>::first_chunk).copied().unwrap_or_default())
    }
}

/// A port of a switch.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Port {
    /// Its number.
    pub number: PortNo,
    /// Its name, which flows may use in place of the number.
    pub name: String,
    /// Whether it carries frames. A port that is deleted does not.
    pub is_up: bool,
}

/// What is the same at all switches, as far as this node knows it.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Shared {
    /// The application's state of the cluster. The key `config` holds its section of the `apply` file.
    pub cluster: Arc<BTreeMap<String, Item>>,
    /// The links between switches, if the [manifest](crate::Manifest::wants_network) asks for them.
    pub links: Vec<Link>,
    /// The hosts that Baton's forwarding has seen, likewise.
    pub hosts: Vec<Host>,
}

/// A value of the cluster's state.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Item {
    /// The value, by convention JSON.
    pub value: String,
    /// A number that no other write has had; never 0.
    pub revision: u64,
}

/// One direction of a cable between two switches.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Link {
    /// Where frames leave.
    pub from: (Dpid, PortNo),
    /// Where they arrive.
    pub to: (Dpid, PortNo),
}

/// A host.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Host {
    /// Its Ethernet address.
    pub mac: MacAddr,
    /// Its VLAN; 0 for none.
    pub vlan: u16,
    /// Its switch and port.
    pub at: (Dpid, PortNo),
    /// Its IP addresses.
    pub addresses: Vec<IpAddr>,
}

impl Host {
    /// Returns the host of each address; of several, the first.
    pub fn by_address(hosts: &[Self]) -> BTreeMap<IpAddr, &Self> {
        let hosts = hosts.iter().rev();
        hosts.flat_map(|host| host.addresses.iter().map(move |it| (*it, host))).collect()
    }
}
