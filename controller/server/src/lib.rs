//! The admin API, and the HTTP port for metrics and health. Every node serves both.
//!
//! `operations` has one function for each request of the admin API; `grpc` and `rest` serve them on one `port`. [`http`] is the other port.

mod chronicle;
mod grpc;
pub mod http;
mod log_target;
mod ofctl;
mod operations;
pub mod page;
mod port;
mod rest;
mod server;
mod tenancy;
#[cfg(test)]
mod tests;
mod traffic;

pub use chronicle::{Chronicle, witnesses};
pub use operations::{marks_from, place_from, read_connection, trail_from};
pub use port::serve;
pub use rest::{is_same_origin, problem};
pub use server::Server;

use baton_node::alarms::Alarms;
use baton_node::audit::Audit;
use baton_node::cluster::feed::Feed;
use baton_node::cluster::releases::Releases;
use baton_node::config::FlowTables;
use baton_node::metrics::Metrics;
use baton_node::registry::Registry;
use baton_node::transport::security::Security;
use consensus::Consensus;
use migration::NodeId;
use std::sync::Arc;
use tokio::runtime::Handle;

/// What the admin service and the HTTP server know of the node that they run in.
#[derive(Clone)]
pub struct Node {
    /// This node.
    pub id: NodeId,
    /// The replicated state.
    pub consensus: Consensus,
    /// This node's sessions with switches.
    pub registry: Arc<Registry>,
    /// What its ports demand, and how it dials others.
    pub security: Security,
    /// Where newcomers are greeted.
    pub doors: Handle,
    /// What it counts.
    pub metrics: Metrics,
    /// Where it tells what it refuses.
    pub audit: Audit,
    /// What is wrong at it and at its switches.
    pub alarms: Alarms,
    /// What the other nodes run.
    pub releases: Releases,
    /// Whether migrations may run by protocols that lose packet-ins.
    pub unsafe_protocols: bool,
    /// Where its own flows go.
    pub flow_tables: FlowTables,
    /// Tells what each entry of the log has changed, once it is applied here.
    pub feed: Feed,
    /// What has happened lately.
    pub chronicle: Arc<Chronicle>,
}
