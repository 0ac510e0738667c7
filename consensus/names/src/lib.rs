//! Numbers of nodes and names of tenants. Certificates and the log both hold them, and neither imports the other.

use serde::{Deserialize, Serialize};
use std::fmt;

/// Number of a controller node, unique for the life of the cluster.
#[derive(
    Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize,
)]
#[serde(transparent)]
pub struct NodeId(pub u64);

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Bytes of a tenant's name.
pub const MAX_TENANT: usize = 63;

/// Returns whether a name could be a tenant's: as the values of Kubernetes' labels are, in lower case.
pub fn is_tenant(name: &str) -> bool {
    let plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    let fits = |byte: u8| plain(byte) || matches!(byte, b'.' | b'_' | b'-');
    let bytes = name.as_bytes();
    let ends = [bytes.first(), bytes.last()];
    name.len() <= MAX_TENANT
        && name.bytes().all(fits)
        && ends.into_iter().all(|end| end.is_some_and(|&byte| plain(byte)))
}
