//! gRPC over TLS or plain text: how a node accepts connections, and how it opens them.
//!
//! ```text
//!  client                            node
//!     |---- TCP ---------------------->|  crate::transport::listener: limits on number and time
//!     |<--- TLS, both certificates --->|  each request then carries the client's identity: Caller
//!     |<--- HTTP/2 SETTINGS -----------|  Connector: the first sign that the node accepted the client's certificate
//!     |---- requests ----------------->|
//! ```
//!
//! A port looks up its requirements for each connection, so certificates can change at any time.

mod guarded;
mod incoming;
#[cfg(test)]
mod tests;

pub use guarded::{Caller, Guarded};
pub use incoming::incoming;

use crate::audit::{Audit, Who};
use crate::log_target;
use crate::metrics::Metrics;
use crate::transport::security::Security;
use baton_pki::tls::Identity;
use baton_proto::connector::connect_lazy;
use migration::NodeId;
use std::time::Duration;
use tonic::transport::Server;

/// Returns a server of HTTP/2, with so many requests under way on one connection, that nobody makes busy for ever by what is no request.
///
/// Beside these bounds of ours: a frame has at most 16 KiB (RFC 9113 §6.5.2), and the server ends a connection after 1,024
/// streams that it had to reset for errors of the client.
pub fn server(streams: u32) -> Server {
    Server::builder()
        .max_concurrent_streams(streams)
        .http2_max_pending_accept_reset_streams(Some(MAX_RESETS))
        .http2_max_header_list_size(MAX_HEADERS)
        .http2_keepalive_interval(Some(KEEP_ALIVE))
}

/// Requests that a client has taken back before they were looked at: with one more it is hung up on (CVE-2023-44487).
const MAX_RESETS: usize = 20;
/// Bytes of a request's headers, all together.
const MAX_HEADERS: u32 = 16 << 10;
/// A connection whose other end is gone gives its place back.
const KEEP_ALIVE: Duration = Duration::from_secs(20);

/// Returns how the replicated log reaches the other nodes.
pub(crate) fn dial(security: &Security) -> consensus::Dial {
    let security = security.clone();
    consensus::Dial::new(move |node, endpoint| {
        let security = security.clone();
        connect_lazy(&endpoint, move || security.dial(Some(node)))
    })
}

/// Returns who may speak in a node's name to the replicated log: in TLS, whoever shows that node's certificate.
pub(crate) fn vouch(metrics: Metrics, audit: Audit) -> consensus::Vouch {
    consensus::Vouch::new(move |connection, sender: NodeId| {
        let Some(caller) = connection.get::<Caller>() else { return false };
        match &caller.identity {
            // In plain text nobody can be told from another.
            None => true,
            Some(Identity::Node(node)) if *node == sender => true,
            Some(other) => {
                tracing::warn!(target: log_target::GRPC, caller = %other, %sender, "refused a message of Raft in the name of another node");
                metrics.impostor_refused();
                let object = format!("as node {sender}");
                audit.refused(&Who::from(caller), "speak", object, "the certificate is another's");
                false
            }
        }
    })
}
