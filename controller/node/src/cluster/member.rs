//! This node as a member of its cluster, or as one that would like to be: what it needs to ask others about that.

use crate::cluster::log::Log;
use crate::transport::security::Security;
use migration::NodeId;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// This node, and where the others are.
#[derive(Clone)]
pub(crate) struct Member {
    pub(crate) log: Log,
    pub(crate) security: Security,
    /// Where others reach this node.
    pub(crate) address: String,
    /// The first members of the cluster, as the configuration names them.
    pub(crate) founders: BTreeMap<NodeId, String>,
    pub(crate) data_dir: PathBuf,
}
