//! The rustls settings of each port.
//!
//! Sessions are never resumed: resumption skips verification, so it would ignore expiry, revocation and the removal of a CA.
//! Connections are long-lived, and a full handshake takes a millisecond.

use super::provider;
use super::revoked_client::Reporting;
use super::verifier::NodeVerifier;
use rustls::client::Resumption;
use rustls::server::NoServerSessionStorage;
use rustls::server::danger::ClientCertVerifier;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, ServerConfig, SupportedProtocolVersion};
use std::sync::Arc;

/// Returns the settings of the OpenFlow port. Old switches use TLS 1.2.
pub(super) fn switches(
    own: Arc<CertifiedKey>,
    clients: Arc<dyn ClientCertVerifier>,
) -> ServerConfig {
    server(own, clients, &[&TLS13, &TLS12])
}

/// Returns the settings of the peer port, which serves gRPC.
pub(super) fn peers(own: Arc<CertifiedKey>, clients: Arc<dyn ClientCertVerifier>) -> ServerConfig {
    let mut config = server(own, clients, &[&TLS13]);
    config.alpn_protocols = vec![H2.to_vec()];
    config
}

/// Returns the settings of the admin port, which serves gRPC, and REST over HTTP/1.1 or 2.
pub(super) fn admin(own: Arc<CertifiedKey>, clients: Arc<dyn ClientCertVerifier>) -> ServerConfig {
    let mut config = peers(own, clients);
    config.alpn_protocols.push(HTTP1.to_vec());
    config
}

/// Returns the settings with which a node or a person connects to a node.
pub(super) fn client(own: Arc<CertifiedKey>, verifier: NodeVerifier) -> ClientConfig {
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])
        .expect(HAS_CIPHER_SUITES)
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(own)));
    config.resumption = Resumption::disabled();
    config.alpn_protocols = vec![H2.to_vec()];
    config
}

fn server(
    own: Arc<CertifiedKey>,
    clients: Arc<dyn ClientCertVerifier>,
    versions: &[&'static SupportedProtocolVersion],
) -> ServerConfig {
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(versions)
        .expect(HAS_CIPHER_SUITES)
        .with_client_cert_verifier(Arc::new(Reporting(clients)))
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(own)));
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    config
}

const HAS_CIPHER_SUITES: &str = "the provider has cipher suites of TLS 1.2 and 1.3";
/// ALPN name of HTTP/2, which gRPC requires (RFC 9113 §3.1).
pub const H2: &[u8] = b"h2";
const HTTP1: &[u8] = b"http/1.1";
