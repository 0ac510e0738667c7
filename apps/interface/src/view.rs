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
    /// The table of the flow that has sent it.
    pub table: u8,
    /// The cookie of that flow.
    pub cookie: u64,
    /// Its VLAN, by its tag or by the settings of its port; 0 for none.
    pub vlan: u16,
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
    /// Its speed; 0 if unknown.
    pub speed_kbps: u32,
    /// Its Ethernet address.
    pub mac: MacAddr,
}

/// A flow that is gone.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
#[non_exhaustive]
pub struct Removal {
    /// Its match, as `ovs-ofctl` writes it.
    pub fields: String,
    /// `idle`, `hard`, `delete`, `group_delete`, `meter_delete`, `eviction` or `unknown`.
    pub reason: &'static str,
    /// Its table.
    pub table: u8,
    /// Its priority.
    pub priority: u16,
    /// The packets that it has matched.
    pub packets: u64,
    /// Their bytes.
    pub bytes: u64,
    /// How long it has lasted.
    pub age: std::time::Duration,
}

impl From<&openflow::FlowRemoved> for Removal {
    fn from(flow: &openflow::FlowRemoved) -> Self {
        const REASONS: [&str; 6] =
            ["idle", "hard", "delete", "group_delete", "meter_delete", "eviction"];
        Self {
            fields: openflow::ofctl::fields(&flow.fields).to_string(),
            reason: REASONS.get(usize::from(flow.reason.0)).unwrap_or(&"unknown"),
            table: flow.table_id.0,
            priority: flow.priority,
            packets: flow.packet_count,
            bytes: flow.byte_count,
            age: std::time::Duration::new(flow.duration_sec.into(), flow.duration_nsec),
        }
    }
}

/// A call of an application's endpoint.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Request {
    /// `GET`, `POST` and so on.
    pub method: String,
    /// The path below the endpoint with its query, as it was sent: `/rules?port=22`.
    pub path: String,
    /// The body.
    pub body: String,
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
