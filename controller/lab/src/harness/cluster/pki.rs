//! The certificates of a cluster, made by `baton pki`.

use crate::harness::{Context, Failure, process};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A folder of certificate authorities and the certificates that they issued.
#[derive(Clone, Debug)]
pub struct Pki {
    baton: PathBuf,
    dir: PathBuf,
}

impl Pki {
    /// Makes the authorities of a cluster in `dir`, and a person of each role, named after it.
    pub(super) async fn make(baton: &Path, dir: PathBuf) -> Result<Self, Failure> {
        let pki = Self { baton: baton.to_owned(), dir };
        pki.call(&["init"]).await?;
        for role in ["viewer", "operator", "admin"] {
            pki.call(&["issue", "person", role, "--role", role]).await?;
        }
        Ok(pki)
    }

    /// Runs `baton pki` with `arguments` on this folder.
    pub async fn call(&self, arguments: &[&str]) -> Result<(), Failure> {
        let mut command = super::cli::command(&self.baton);
        let output = command.arg("pki").args(arguments).env("BATON_PKI", &self.dir).output().await;
        process::stdout(format!("baton pki {}", arguments.join(" ")), output).map(drop)
    }

    /// Returns the folder of a node, a person or the authorities: `node-1`, `person-viewer`, `ca`.
    pub fn folder(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }
}

/// Reads a switch's folder, as `baton pki issue switch` makes it.
pub fn credentials(dir: &Path) -> Result<Arc<ClientConfig>, Failure> {
    let certificates = |file: &str| -> Result<Vec<CertificateDer<'static>>, Failure> {
        let path = dir.join(file);
        CertificateDer::pem_file_iter(&path).and_then(Iterator::collect).context(path.display())
    };
    let mut roots = RootCertStore::empty();
    certificates("ca.pem")?.into_iter().try_for_each(|root| roots.add(root)).context("ca.pem")?;
    let key = PrivateKeyDer::from_pem_file(dir.join("key.pem")).context("key.pem")?;
    let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()
        .context("TLS")?
        .with_root_certificates(roots)
        .with_client_auth_cert(certificates("cert.pem")?, key);
    config.map(Arc::new).context("cert.pem")
}
