//! Reads private keys, and refuses those that are world-readable.
//!
//! | who can read the file | what happens |
//! |---|---|
//! | its owner | it is read |
//! | a group too, as Debian's `ssl-cert` | it is read; with a warning if the owner is not root |
//! | everybody | it is refused |
//! | everybody, but it is root's and on a read-only tmpfs | it is read: Kubernetes mounts a Secret like this, for one container |
//!
//! OpenSSH and PostgreSQL refuse a world-readable key too. They also refuse a group if the owner is not root: here that is a warning,
//! since a node that is upgraded has to start.

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Why a private key was not read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SecretError {
    /// The file cannot be read.
    #[error(transparent)]
    Unreadable(#[from] io::Error),
    /// All users have access to the file.
    #[error("is a private key that everybody on this machine can use (mode {0:04o})")]
    Exposed(u32),
}

/// Reads a private key.
pub(crate) fn read_secret(path: &Path) -> Result<Vec<u8>, SecretError> {
    let mut file = File::open(path)?;
    let status = file.metadata()?;
    let mode = status.mode() & 0o7777;
    if is_exposed(mode, status.uid(), platform::is_on_read_only_tmpfs(&file)) {
        return Err(SecretError::Exposed(mode));
    }
    if mode & GROUP != 0 && status.uid() != 0 {
        let (path, mode) = (path.display(), format!("{mode:04o}"));
        tracing::warn!(%path, mode, "a group can use this private key; if it need not: chmod 600");
    }
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn is_exposed(mode: u32, owner: u32, is_on_read_only_tmpfs: bool) -> bool {
    mode & OTHERS != 0 && !(owner == 0 && is_on_read_only_tmpfs)
}

/// What to do about a key that is exposed.
pub(crate) const EXPOSED_HINT: &str = "keep it to its owner (chmod 600) or to a group (chmod 640); if others have an account here, \
                               replace it: baton pki rotate FOLDER";
const GROUP: u32 = 0o070;
const OTHERS: u32 = 0o007;

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn only_a_mounted_secret_may_be_readable_by_everybody() {
        let files = [(0, true), (0, false), (1_000, true)];
        let exposed = files.map(|(owner, is_mounted)| is_exposed(0o644, owner, is_mounted));
        assert_eq!(exposed, [false, true, true]);
    }

    #[test]
    fn a_key_is_for_its_owner_or_a_group_and_never_for_everybody() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("key.pem");
        fs::write(&path, "secret").expect("a file");
        for (mode, is_read) in [
            (0o600, true),
            (0o400, true),
            (0o640, true),
            (0o644, false),
            (0o604, false),
            (0o602, false),
        ] {
            fs::set_permissions(&path, Permissions::from_mode(mode)).expect("our file");
            match read_secret(&path) {
                Ok(bytes) => assert!(is_read && bytes == b"secret", "{mode:o}"),
                Err(error) => {
                    let expected = format!("everybody on this machine can use (mode {mode:04o})");
                    assert!(!is_read && error.to_string().ends_with(&expected), "{error}");
                }
            }
        }
    }
}
