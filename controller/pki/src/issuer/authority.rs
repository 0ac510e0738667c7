//! The three certificate authorities (CAs): their signing keys and trusted certificates.

use super::error::PkiError;
use super::subject::Subject;
use super::{Validity, blocks};
use crate::certificate::CertificateInfo;
use aws_lc_rs::digest;
use rcgen::{
    BasicConstraints, Certificate, CertificateParams, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose, PublicKeyData, SanType,
    date_time_ymd,
};
use rustls::pki_types::CertificateDer;
use std::fmt;
use std::path::Path;
use std::time::Duration;

/// Makes a key. The curve is named here, because the library's default changes between its releases.
pub(super) fn new_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}

/// A certificate authority. Its certificates are invalid where another one is required.
#[derive(Clone, Copy, Debug, Eq, PartialEq, clap::ValueEnum)]
pub enum Authority {
    /// Signs the certificates of nodes.
    Node,
    /// Signs the certificates of switches.
    Switch,
    /// Signs the certificates of people.
    Admin,
}

impl Authority {
    /// All of them.
    pub(crate) const ALL: [Self; 3] = [Self::Node, Self::Switch, Self::Admin];

    /// Returns its name.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Switch => "switch",
            Self::Admin => "admin",
        }
    }

    /// Returns the authority, if this is one of Baton's CA certificates.
    pub fn of(info: &CertificateInfo) -> Option<Self> {
        let name = info.common_name.as_deref().filter(|_| info.is_authority)?;
        Self::ALL.into_iter().find(|it| name.starts_with(&it.prefix()))
    }

    /// Returns whether a distinguished name is one of its own.
    pub(super) fn signs(self, name: &str) -> bool {
        name.starts_with(&format!("CN={}", self.prefix()))
    }

    /// Creates a self-signed CA certificate.
    ///
    /// Its name is unique, because certificates and revocation lists identify their issuer by name, also after a roll-over.
    pub(super) fn create(self, validity: Validity) -> Result<Pair, PkiError> {
        let key = new_key()?;
        let digest = digest::digest(&digest::SHA256, &key.subject_public_key_info());
        let id = hex::encode(&digest.as_ref()[..4]);
        let mut params = params(&(self.prefix() + &id), validity);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        Pair::of(&params.self_signed(&key)?, &key)
    }

    /// Returns how each of its names begins.
    fn prefix(self) -> String {
        format!("baton {self} CA ")
    }

    fn usages(self) -> Vec<ExtendedKeyUsagePurpose> {
        match self {
            // A node is both a server and a client.
            Self::Node => {
                vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth]
            }
            Self::Switch | Self::Admin => vec![ExtendedKeyUsagePurpose::ClientAuth],
        }
    }
}

impl fmt::Display for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A certificate and its private key, both in PEM.
pub(super) struct Pair {
    pub(super) info: CertificateInfo,
    pub(super) certificate: String,
    pub(super) key: String,
}

impl Pair {
    fn of(certificate: &Certificate, key: &KeyPair) -> Result<Self, PkiError> {
        let info = CertificateInfo::of(certificate.der()).map_err(PkiError::Nobody)?;
        Ok(Self { info, certificate: certificate.pem(), key: key.serialize_pem() })
    }
}

/// The key and the certificates of one CA.
pub(super) struct Bundle {
    authority: Authority,
    /// Trusted certificates, in PEM; the first one signs.
    certificates: Vec<(CertificateInfo, String)>,
    issuer: Issuer<'static, KeyPair>,
}

impl Bundle {
    /// Reads a CA. The certificate that matches the key signs, at any position in the file.
    pub(super) fn read(
        authority: Authority,
        (path, text): (&Path, &str),
        (key_path, key): (&Path, &str),
    ) -> Result<Self, PkiError> {
        let key = KeyPair::from_pem(key)
            .map_err(|error| PkiError::damaged(key_path, format!("no private key: {error}")))?;
        let public = key.subject_public_key_info();
        let mut certificates = Vec::new();
        let mut issuer = None;
        for (der, pem) in blocks::<CertificateDer<'_>>(path, text, END)? {
            let info = CertificateInfo::of(&der).map_err(|error| PkiError::damaged(path, error))?;
            if info.public_key == public {
                certificates.insert(0, (info, pem));
                issuer = Some(der);
            } else {
                certificates.push((info, pem));
            }
        }
        let issuer = issuer.ok_or_else(|| {
            let why = format!("none of its certificates belongs to {}", key_path.display());
            PkiError::damaged(path, why)
        })?;
        Ok(Self { authority, certificates, issuer: Issuer::from_ca_cert_der(&issuer, key)? })
    }

    /// Returns the certificate that signs.
    pub(super) fn signer(&self) -> &CertificateInfo {
        &self.certificates[0].0
    }

    pub(super) fn issuer(&self) -> &Issuer<'static, KeyPair> {
        &self.issuer
    }

    /// Returns the certificates, in PEM.
    pub(super) fn pem(&self) -> String {
        self.certificates.iter().map(|(_, pem)| pem.as_str()).collect()
    }

    /// Returns the old certificates of an unfinished roll-over.
    pub(super) fn superseded(&self) -> Vec<&CertificateInfo> {
        let others = self.certificates.iter().skip(1).map(|(info, _)| info);
        others.filter(|info| Authority::of(info) == Some(self.authority)).collect()
    }

    /// Returns the bundle without the old certificates. External CAs, which an operator added, stay.
    pub(super) fn finished(&self) -> String {
        let left = self.superseded();
        let stay = self.certificates.iter().filter(|(info, _)| !left.contains(&info));
        stay.map(|(_, pem)| pem.as_str()).collect()
    }

    /// Makes a certificate of `key` for `subject`. Its serial number is a hash of the public key.
    pub(super) fn sign(
        &self,
        subject: &Subject,
        key: &KeyPair,
        validity: Validity,
    ) -> Result<Pair, PkiError> {
        let not_after_ms = self.signer().not_after_ms;
        if validity.not_after_ms > not_after_ms {
            return Err(PkiError::Outlives { authority: self.authority, not_after_ms });
        }
        let mut params = params(&subject.common_name(), validity);
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = self.authority.usages();
        params.subject_alt_names = CertificateParams::new(subject.hosts.clone())?.subject_alt_names;
        for uri in subject.identity().uris() {
            params.subject_alt_names.push(SanType::URI(uri.try_into()?));
        }
        Pair::of(&params.signed_by(key, &self.issuer)?, key)
    }
}

fn params(common_name: &str, validity: Validity) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    let at = |ms| date_time_ymd(1970, 1, 1) + Duration::from_millis(ms);
    params.not_before = at(validity.not_before_ms);
    params.not_after = at(validity.not_after_ms);
    params
}

/// Returns the certificates of an authority's file, in PEM: what everyone who trusts the authority gets.
pub(super) fn trusted(path: &Path, text: &str) -> Result<String, PkiError> {
    let blocks = blocks::<CertificateDer<'_>>(path, text, END)?;
    for (der, _) in &blocks {
        CertificateInfo::of(der).map_err(|error| PkiError::damaged(path, error))?;
    }
    Ok(blocks.into_iter().map(|(_, pem)| pem).collect())
}

const END: &str = "-----END CERTIFICATE-----";
