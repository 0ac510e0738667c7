//! The context for founding a cluster, joining one, and changing this node's address.

use crate::cluster::named::Enrolled;
use crate::cluster::succession::Succession;
use baton_log::Log;
use baton_transport::security::Security;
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
    /// All configured seeds, also those that were no members when this node joined.
    pub(crate) seeds: Vec<String>,
    /// Set if the node is configured by name.
    pub(crate) enrolled: Option<Enrolled>,
    /// The dead node that this one replaces, if the operator has given its name.
    pub(crate) replaced_name: Option<String>,
    pub(crate) succession: Arc<Succession>,
}
