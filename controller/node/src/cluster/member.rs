//! The context for founding a cluster, joining one, and changing this node's address.

use crate::cluster::log::Log;
use crate::cluster::named::Enrolled;
use crate::cluster::succession::Succession;
use crate::transport::security::Security;
use migration::NodeId;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

/// This node as a current or future member.
#[derive(Clone)]
pub(crate) struct Member {
    pub(crate) log: Log,
    pub(crate) security: Security,
    /// This node's advertised peer address.
    pub(crate) address: String,
    /// The configured initial members.
    pub(crate) founders: BTreeMap<NodeId, String>,
    pub(crate) data_dir: PathBuf,
    /// Set if the node is configured by name.
    pub(crate) enrolled: Option<Enrolled>,
    pub(crate) succession: Arc<Succession>,
}
