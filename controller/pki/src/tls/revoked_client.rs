//! Names the holder of a revoked certificate. rustls reports only that a certificate is revoked.

use crate::certificate::{Identity, identity_of};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use std::cell::Cell;
use std::sync::Arc;

tokio::task_local! {
    /// All handshakes share a verifier, and its error must stay as it is: it decides the alert that the client gets.
    static HOLDER: Cell<Option<Identity>>;
}

/// Runs a handshake, and also returns the name in the client's certificate if that is revoked.
pub(super) async fn watch<T>(handshake: impl Future<Output = T>) -> (T, Option<Identity>) {
    HOLDER.scope(Cell::default(), async { (handshake.await, HOLDER.with(Cell::take)) }).await
}

/// A verifier that reports revoked certificates to [`watch`], and changes no verdict.
#[derive(Debug)]
pub(super) struct Reporting(pub(super) Arc<dyn ClientCertVerifier>);

impl ClientCertVerifier for Reporting {
    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let verdict = self.0.verify_client_cert(end_entity, intermediates, now);
        // The CA's signature is checked before its list, so the name is genuine.
        if let Err(Error::InvalidCertificate(CertificateError::Revoked)) = verdict {
            // Open connections are checked again outside of any handshake.
            let _ = HOLDER.try_with(|holder| holder.set(identity_of(end_entity).ok()));
        }
        verdict
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.0.root_hint_subjects()
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
