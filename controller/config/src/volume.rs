//! Finds the data directory on a volume that belongs to another user.
//!
//! A container's volume often belongs to root, and lets a group or everybody write. A node cannot close such a directory to other
//! users, so it keeps its data in a folder of its own there.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Returns where `user` keeps the data if `node.data_dir` is `configured`. Data that exists is found whoever owns the volume now.
pub fn data_dir(configured: &Path, user: u32) -> PathBuf {
    let own = configured.join(FOLDER);
    let has_data = ["identity", "log"].iter().any(|name| configured.join(name).exists());
    let is_shared = configured
        .metadata()
        .is_ok_and(|status| status.uid() != user && status.mode() & OTHERS_WRITE != 0);
    // Another user could have made a symbolic link.
    let uses_own = own.symlink_metadata().map_or(is_shared, |status| status.is_dir());
    if uses_own && !has_data { own } else { configured.to_owned() }
}

const FOLDER: &str = "baton-data";
const OTHERS_WRITE: u32 = 0o022;

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_writable_volume_of_another_user_gets_a_folder_and_existing_data_is_always_found() {
        let dir = tempfile::tempdir().unwrap();
        let (volume, own) = (dir.path(), dir.path().join(FOLDER));
        let owner = volume.metadata().unwrap().uid();
        let uses_own = |mode, user| {
            fs::set_permissions(volume, Permissions::from_mode(mode)).unwrap();
            data_dir(volume, user) == own
        };
        assert_eq!(
            [0o777, 0o2775, 0o755].map(|mode| uses_own(mode, owner + 1)),
            [true, true, false]
        );
        assert!(!uses_own(0o777, owner));
        std::os::unix::fs::symlink(volume, &own).unwrap();
        assert!(!uses_own(0o777, owner + 1));
        fs::remove_file(&own).unwrap();
        fs::create_dir(&own).unwrap();
        assert!(uses_own(0o700, owner));
        fs::write(volume.join("identity"), "").unwrap();
        assert!(!uses_own(0o777, owner + 1));
    }
}
