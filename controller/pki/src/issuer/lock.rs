//! One change of a folder of certificates at a time.

use super::error::PkiError;
use std::fs::File;
use std::io;
use std::path::Path;

/// Keeps other processes, and other holders in this one, from changing a folder of certificates while it lives.
#[derive(Debug)]
pub struct Lock(#[expect(dead_code, reason = "held, never read")] Option<File>);

impl Lock {
    /// Locks the folder itself, so that no file is left behind. A folder that is not there needs no lock.
    pub(super) fn take(dir: &Path) -> Result<Self, PkiError> {
        let folder = match File::open(dir) {
            Ok(folder) => folder,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Self(None)),
            Err(error) => return Err(PkiError::read(dir, error)),
        };
        // Some network file systems cannot lock folders. There, users must avoid concurrent changes themselves.
        Ok(Self(folder.lock().is_ok().then_some(folder)))
    }
}
