//! The switches that have dialled this node as their OVSDB manager.

use baton_proto::admin::Bridge;
use parking_lot::Mutex;
use prost::Message;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::OnceLock;

/// What the node's OVSDB connections have found.
#[derive(Debug, Default)]
pub struct Databases {
    /// Where switches reach this node as a manager, if it is one.
    pub address: OnceLock<String>,
    /// The bridges of each connection.
    pub bridges: Mutex<BTreeMap<SocketAddr, Vec<Bridge>>>,
}

impl Databases {
    /// Returns as many bridges as fit into a reply, first those with findings.
    pub fn report(&self) -> Vec<Bridge> {
        let connections = self.bridges.lock();
        let mut bridges = Vec::from_iter(connections.values().flatten());
        bridges.sort_by_key(|bridge| bridge.findings.is_empty());
        let mut bytes = 0;
        let fits = |bridge: &&Bridge| {
            bytes += bridge.encoded_len();
            bytes <= MAX_REPORT_BYTES
        };
        bridges.into_iter().take_while(fits).cloned().collect()
    }
}

const MAX_REPORT_BYTES: usize = 2 << 20;
