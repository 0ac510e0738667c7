//! What plans and checks know of a cluster.

use crate::database::Remote;
use names::NodeId;
use openflow::Dpid;
use std::collections::{BTreeMap, BTreeSet};

/// A cluster, as far as it concerns one Open vSwitch.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    /// The cluster's id.
    pub id: u64,
    /// The ids of the clusters that it replaces since a restore. Their rows count as its own.
    pub ancestors: Vec<u64>,
    /// Whether switches connect with TLS.
    pub has_tls: bool,
    /// The OpenFlow address of each node.
    pub controllers: BTreeMap<NodeId, Address>,
    /// The OVSDB address of each node, except for those that are known to have none.
    pub managers: BTreeMap<NodeId, Address>,
    /// The switches that the cluster knows, and that this Open vSwitch may be.
    pub switches: BTreeMap<Dpid, Sessions>,
}

/// Where a node listens.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Address {
    /// At this `HOST:PORT`.
    Known(String),
    /// It has not said so yet. Its row stays as it is.
    Unknown,
}

/// The nodes that a switch is connected to.
#[derive(Clone, Debug, Default)]
pub struct Sessions {
    /// The switch's owner.
    pub owner: Option<NodeId>,
    /// All of them.
    pub connected: BTreeSet<NodeId>,
}

impl Cluster {
    pub(crate) fn target(&self, address: &str) -> String {
        format!("{}:{address}", if self.has_tls { "ssl" } else { "tcp" })
    }

    /// Returns the mark of a node's row. It has the address, so a row that a user points elsewhere becomes the user's.
    pub(crate) fn mark(&self, node: NodeId, address: &str) -> String {
        format!("{:016x}/{}/{address}", self.id, node.0)
    }

    /// Returns the node for which this cluster or an ancestor has marked a row.
    pub(crate) fn marked(&self, remote: &Remote) -> Option<NodeId> {
        let mut parts = remote.mark.splitn(3, '/');
        let id = u64::from_str_radix(parts.next()?, 16).ok()?;
        let node = NodeId(parts.next()?.parse().ok()?);
        let is_ours = id == self.id || self.ancestors.contains(&id);
        (is_ours && parts.next()? == remote.address()?).then_some(node)
    }
}

/// Returns the node at each address. Of a node and its replacement at one address, the higher number counts.
pub(crate) fn by_address(nodes: &BTreeMap<NodeId, Address>) -> BTreeMap<&str, NodeId> {
    let known = nodes.iter().filter_map(|(&node, address)| match address {
        Address::Known(address) => Some((address.as_str(), node)),
        Address::Unknown => None,
    });
    known.collect()
}
