//! The ports of a node. Each accepts its own kind of certificate.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A port of a node, as `[listen]` names it.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Port {
    /// For switches.
    Openflow,
    /// For other nodes.
    Peer,
    /// For the command line.
    Admin,
    /// For metrics and health.
    Http,
}

impl fmt::Display for Port {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Openflow => "openflow",
            Self::Peer => "peer",
            Self::Admin => "admin",
            Self::Http => "http",
        })
    }
}
