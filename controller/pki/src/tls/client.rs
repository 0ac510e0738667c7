//! TLS of the command line: a person's folder, towards any node.

use super::config::client;
use super::error::{MaterialError, Problem};
use super::folder::Folder;
use super::material::{Credentials, retry_read};
use super::revocation::Revoked;
use super::trusted::Trusted;
use super::verifier::NodeVerifier;
use crate::certificate::Identity;
use crate::certificate::files::{CA, CERTIFICATE};
use rustls::ClientConfig;
use std::fmt;
use std::path::Path;
use std::sync::Arc;

/// A person's folder, read and checked.
pub struct ClientMaterial {
    /// Identity of the user.
    pub person: Identity,
    /// Client settings for an admin port. They accept any node of the cluster, under any host name.
    pub config: Arc<ClientConfig>,
}

impl ClientMaterial {
    /// Reads a person's folder.
    pub fn load(dir: &Path) -> Result<Self, MaterialError> {
        retry_read(|| Self::read(dir))
    }

    fn read(dir: &Path) -> Result<Self, MaterialError> {
        let Credentials { identity: person, key, .. } = Credentials::read(&Folder::new(dir))?;
        if !matches!(person, Identity::Person { .. }) {
            let expected = "a person".to_owned();
            return Err(Problem::Another { found: person, expected }.at(&dir.join(CERTIFICATE)));
        }
        let nodes = Trusted::read(&dir.join(CA))?;
        let chain = Revoked::read(dir, &[&nodes])?.servers(&nodes)?;
        let config = client(key, NodeVerifier { chain, expected: None });
        Ok(Self { person, config: Arc::new(config) })
    }
}

/// Omits the private key.
impl fmt::Debug for ClientMaterial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientMaterial").field("person", &self.person).finish_non_exhaustive()
    }
}
