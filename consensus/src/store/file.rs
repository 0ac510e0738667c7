//! Atomic replacement of files, and a private data directory.

use rustix::process::geteuid;
use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

/// Replaces `path` by a file that holds `parts`, and returns once that survives a power cut.
pub(crate) fn replace(path: &Path, parts: &[&[u8]]) -> io::Result<()> {
    let temporary = path.with_extension("tmp");
    if let Err(error) = write(&temporary, parts) {
        // Half a file would only take room.
        let _ = fs::remove_file(&temporary);
        return Err(error);
    }
    fs::rename(&temporary, path)?;
    sync_dir(path.parent().unwrap_or(Path::new(".")))
}

fn write(path: &Path, parts: &[&[u8]]) -> io::Result<()> {
    let mut options = OpenOptions::new();
    let mut file = options.write(true).create(true).truncate(true).mode(OWNERS_FILE).open(path)?;
    parts.iter().try_for_each(|part| file.write_all(part))?;
    file.sync_all()
}

/// Makes the names in `dir` durable.
pub(crate) fn sync_dir(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

/// Reads a file that may be absent.
pub(crate) fn read(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(e),
    }
}

/// The owner of a directory.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Owner {
    /// This process's user, and nobody else can look into it.
    Us,
    /// Another user, who could change everything in it at any time.
    Another {
        /// The number of that user.
        owner: u32,
        /// The number of this process's user.
        user: u32,
    },
}

/// Creates a directory that only this user can access, whatever the umask, or restricts an existing one.
pub(crate) fn own_dir(dir: &Path) -> io::Result<Owner> {
    if let Some(parent) = dir.parent() {
        fs::create_dir_all(parent)?;
    }
    let made = match DirBuilder::new().mode(OWNERS_DIR).create(dir) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        made => made.is_ok(),
    };
    let (owner, user) = (fs::metadata(dir)?.uid(), geteuid().as_raw());
    if owner != user {
        return Ok(Owner::Another { owner, user });
    }
    let is_open = fs::metadata(dir)?.mode() & OTHERS != 0;
    // Restrict the contents too: another process may already have a subdirectory open.
    restrict(dir).unwrap_or_else(|error| {
        let dir = dir.display();
        tracing::warn!(%dir, %error, "other users of this machine may be able to read the data directory");
    });
    if is_open && !made {
        tracing::info!(dir = %dir.display(), "the data directory is this user's alone from now on");
    }
    Ok(Owner::Us)
}

/// Removes group and world permissions from `path`, and from this user's files in it.
fn restrict(path: &Path) -> io::Result<()> {
    // The data directory may be a symbolic link. Links inside it are not followed.
    let status = fs::metadata(path)?;
    if status.uid() != geteuid().as_raw() {
        return Ok(());
    }
    let mode = status.mode() & 0o7777;
    if mode & OTHERS != 0 {
        fs::set_permissions(path, Permissions::from_mode(mode & !OTHERS))?;
    }
    if !status.is_dir() {
        return Ok(());
    }
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        if !entry.file_type()?.is_symlink() {
            restrict(&entry.path())?;
        }
    }
    Ok(())
}

const OWNERS_DIR: u32 = 0o700;
const OWNERS_FILE: u32 = 0o600;
/// Permissions of group and world.
const OTHERS: u32 = 0o077;

#[cfg(test)]
mod tests {
    use super::*;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().mode() & 0o777
    }

    #[test]
    fn a_new_directory_and_its_files_are_for_their_owner_alone() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("some/where/data");
        assert_eq!(own_dir(&data).unwrap(), Owner::Us);
        replace(&data.join("snapshot"), &[b"secret"]).unwrap();
        assert_eq!((mode(&data), mode(&data.join("snapshot"))), (0o700, 0o600));
    }

    #[test]
    fn an_open_directory_is_closed_with_all_that_is_in_it_but_not_what_it_points_at() {
        let dir = tempfile::tempdir().unwrap();
        let (data, outside) = (dir.path().join("data"), dir.path().join("outside"));
        fs::create_dir_all(data.join("log")).unwrap();
        for file in [&data.join("log/db"), &outside] {
            fs::write(file, "x").unwrap();
            fs::set_permissions(file, Permissions::from_mode(0o644)).unwrap();
        }
        std::os::unix::fs::symlink(&outside, data.join("link")).unwrap();
        for folder in [&data, &data.join("log")] {
            fs::set_permissions(folder, Permissions::from_mode(0o777)).unwrap();
        }
        assert_eq!(own_dir(&data).unwrap(), Owner::Us);
        let modes = ["", "log", "log/db"].map(|name| mode(&data.join(name)));
        assert_eq!((modes, mode(&outside)), ([0o700, 0o700, 0o600], 0o644));
    }
}
