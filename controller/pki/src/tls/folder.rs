//! Where a holder's certificates and key are.

use crate::certificate::files::{ADMIN_CA, CERTIFICATE, CRL, KEY, NODE_CA, SWITCH_CA};
use std::fs;
use std::path::{Path, PathBuf};

/// A folder of certificates, and the private key that belongs to it.
#[derive(Clone, Debug)]
pub struct Folder {
    pub(super) dir: PathBuf,
    pub(super) key: PathBuf,
}

/// The bytes of a node's public files. A new key always comes with a new certificate.
pub(super) type Contents = [Option<Vec<u8>>; 5];

impl Folder {
    /// Returns a folder that holds its key.
    pub fn new(dir: &Path) -> Self {
        Self::with_key(dir, &dir.join(KEY))
    }

    /// Returns a folder whose key is the file `key`.
    pub fn with_key(dir: &Path, key: &Path) -> Self {
        Self { dir: dir.to_owned(), key: key.to_owned() }
    }

    pub(super) fn contents(&self) -> Contents {
        [CERTIFICATE, NODE_CA, SWITCH_CA, ADMIN_CA, CRL]
            .map(|name| fs::read(self.dir.join(name)).ok())
    }
}
