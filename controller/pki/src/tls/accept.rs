//! The server side of the TLS handshake.

use super::{
    Identity, IdentityError, Secured, ServerSettings, explain, identity_of, revoked_client,
};
use crate::port::Port;
use std::io;
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

/// Why a connection was refused.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Refused {
    /// The connection failed, or the client sent nothing.
    #[error("no TLS handshake: {0}")]
    Silent(String),
    /// The negotiation failed, or the certificate is invalid on this port.
    #[error("the TLS handshake failed: {0}")]
    Handshake(String),
    /// The certificate has no valid identity.
    #[error(transparent)]
    Nobody(#[from] IdentityError),
    /// The identity is of the wrong kind for this port.
    #[error("{0} has no business here")]
    Stranger(Identity),
}

/// Accepts a client with a certificate for `port`, and returns its identity. The caller sets the timeout. The connection ends
/// when the certificate is revoked or its CA is no longer trusted.
pub async fn accept(
    stream: TcpStream,
    demand: impl Into<ServerSettings>,
    port: Port,
) -> Result<(Secured<TlsStream<TcpStream>>, Identity), Refused> {
    let ServerSettings { config, reloads } = demand.into();
    let (stream, revoked) = revoked_client::watch(TlsAcceptor::from(config).accept(stream)).await;
    let stream = stream.map_err(|error| failed(&error, revoked))?;
    let shown = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
    let shown = shown.ok_or_else(|| Refused::Handshake("no certificate was shown".to_owned()))?;
    match identity_of(shown)? {
        identity if is_for(port, &identity) => {
            Ok((Secured::accepted(stream, port, reloads), identity))
        }
        identity => Err(Refused::Stranger(identity)),
    }
}

fn failed(error: &io::Error, revoked: Option<Identity>) -> Refused {
    match (explain(error), revoked) {
        (Some(meaning), Some(holder)) => Refused::Handshake(format!("{meaning}: {holder}")),
        (Some(meaning), None) => Refused::Handshake(meaning),
        (None, _) => Refused::Silent(error.to_string()),
    }
}

/// Returns whether the identity is of the port's kind. The port's CA should have signed no other kind.
fn is_for(port: Port, identity: &Identity) -> bool {
    match port {
        Port::Peer => identity.is_node(),
        Port::Admin => matches!(identity, Identity::Person { .. }),
        Port::Openflow => matches!(identity, Identity::Switch { .. }),
        Port::Http => false,
    }
}
