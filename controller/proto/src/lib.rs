//! The messages of Baton's gRPC services, and a [`client`] of the admin API.

pub mod batch;
pub mod client;
pub mod connector;
pub mod http;

pub use baton::admin::v1 as admin;
pub use baton::app::v1 as app;
pub use baton::peer::v1 as peer;
use std::fmt;

/// The admin service's methods and the JSON schemas of its messages, for the OpenAPI document.
pub const ADMIN_SCHEMAS: &str = include_str!("../generated/admin.json");
/// `admin.proto` as an encoded `FileDescriptorSet`, for gRPC reflection.
pub const ADMIN_DESCRIPTORS: &[u8] = include_bytes!("../generated/admin.bin");
/// The trailer that says how far the method `Apply` came before its error.
pub const APPLY_FAILURE: &str = "baton-failure";
/// Bytes of a request that lists no objects.
pub const MAX_REQUEST: usize = 64 << 10;
/// The metadata in which a reply about moves names the node whose guest decides for all switches.
pub const DECIDER: &str = "baton-decider";
/// Bytes of a request that lists objects: about 50,000 flows.
pub const MAX_BULK_REQUEST: usize = 8 << 20;
/// Bytes of one reply: every switch of the largest cluster.
pub const MAX_REPLY: usize = 64 << 20;

/// Prints the node, and hides the key.
impl fmt::Debug for peer::DiscoveryKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DiscoveryKey").field("node", &self.node).finish_non_exhaustive()
    }
}

/// Modules that mirror the package names, because one package refers to the other.
#[allow(missing_docs, unreachable_pub, unused_qualifications)]
mod baton {
    /// Between an operator and a node: `admin.proto`.
    pub mod admin {
        pub mod v1 {
            include!("../generated/baton.admin.v1.rs");
        }
    }

    /// Between a node and a user's application: `app.proto`.
    pub mod app {
        pub mod v1 {
            include!("../generated/baton.app.v1.rs");
        }
    }

    /// Between two nodes: `peer.proto`.
    pub mod peer {
        pub mod v1 {
            include!("../generated/baton.peer.v1.rs");
        }
    }
}
