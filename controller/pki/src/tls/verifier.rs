//! Verifies a server by its node id instead of its address.
//!
//! The node CA signs only nodes, so the id in a certificate identifies the node at any address. Checking host names would add
//! nothing, and would break forwarded ports.

use super::Roster;
use crate::certificate::{CertificateInfo, Identity};
use names::NodeId;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, SignatureScheme};
use std::sync::Arc;

/// Accepts the certificate of the expected node, or of any node.
#[derive(Debug)]
pub(super) struct NodeVerifier {
    /// Checks all but the identity: signatures, time, purpose, revocation.
    pub(super) chain: Arc<WebPkiServerVerifier>,
    /// The node that was dialled, and where to find its name; `None` if any will do.
    pub(super) expected: Option<(NodeId, Roster)>,
}

/// The server is not the node that was dialled.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{found} answers, not {}", meant(*.expected))]
pub(crate) struct WrongServer {
    /// The node that was dialled; `None` if any would have done.
    pub expected: Option<NodeId>,
    /// The actual identity.
    pub found: String,
}

impl ServerCertVerifier for NodeVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _dialled: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let info = CertificateInfo::of(end_entity).map_err(|_| CertificateError::BadEncoding)?;
        // The chain's verifier requires a name. Passing the certificate's own name disables that check.
        let own = info.hosts.iter().find_map(|host| ServerName::try_from(host.as_str()).ok());
        let own = own.ok_or(CertificateError::NotValidForName)?;
        self.chain.verify_server_cert(end_entity, intermediates, &own, ocsp_response, now)?;
        let is_meant = |owner: &Identity| match &self.expected {
            Some((node, roster)) => roster.allows(owner, *node),
            None => owner.is_node(),
        };
        let found = match info.identity() {
            Ok(owner) if is_meant(&owner) => {
                return Ok(ServerCertVerified::assertion());
            }
            Ok(another) => another.to_string(),
            Err(_) => "somebody without a name".to_owned(),
        };
        let wrong = WrongServer { expected: self.expected.as_ref().map(|(node, _)| *node), found };
        Err(CertificateError::Other(OtherError(Arc::new(wrong))).into())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chain.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chain.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chain.supported_verify_schemes()
    }
}

fn meant(node: Option<NodeId>) -> String {
    node.map_or_else(|| "a node".to_owned(), |id| format!("node {id}"))
}
