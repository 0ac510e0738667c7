//! Changes to certificate folders: prepared in memory, then written.
//!
//! A folder is created or replaced atomically, so its key and certificate always match, even after a crash. A reader can still
//! open one file before the exchange and another after it. It then finds a mismatch and retries, as
//! [`Material::load`](crate::tls::Material::load) does.

use super::authority::Authority;
use super::error::PkiError;
use crate::certificate::CertificateInfo;
use crate::certificate::files::KEY;
use rustix::process::geteuid;
use std::fmt;
use std::fs::{self, DirBuilder, File, Metadata, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

/// Pending writes.
#[derive(Default)]
pub struct Change {
    /// The new certificates.
    pub certificates: Vec<(PathBuf, CertificateInfo)>,
    /// Set if a replaced certificate could not be revoked: it stays valid until the roll-over of this CA ends.
    pub still_counts: Option<Authority>,
    parts: Vec<Part>,
}

/// One atomic step.
enum Part {
    /// Creates a folder.
    Make(PathBuf, Vec<Content>),
    /// Replaces a folder.
    Exchange(PathBuf, Vec<Content>),
    /// Creates or replaces a file.
    Replace(PathBuf, Content),
    /// Removes a file.
    Remove(PathBuf),
}

/// A file of a folder.
pub(super) struct Content {
    pub(super) name: String,
    pub(super) bytes: Vec<u8>,
    pub(super) secret: bool,
}

impl Content {
    pub(super) fn public(name: &str, text: String) -> Self {
        Self { name: name.to_owned(), bytes: text.into_bytes(), secret: false }
    }

    pub(super) fn secret(name: &str, text: String) -> Self {
        Self { secret: true, ..Self::public(name, text) }
    }
}

impl Change {
    pub(super) fn make(&mut self, folder: PathBuf, files: Vec<Content>) {
        self.parts.push(Part::Make(folder, files));
    }

    pub(super) fn exchange(&mut self, folder: PathBuf, files: Vec<Content>) {
        self.parts.push(Part::Exchange(folder, files));
    }

    pub(super) fn replace(&mut self, folder: &Path, file: Content) {
        self.parts.push(Part::Replace(folder.to_owned(), file));
    }

    /// Replaces a file by this text, or removes it if there is none.
    pub(super) fn replace_or_remove(&mut self, folder: &Path, name: &str, text: String) {
        if text.is_empty() {
            self.parts.push(Part::Remove(folder.join(name)));
        } else {
            self.replace(folder, Content::public(name, text));
        }
    }

    /// Returns the folders and files that it writes.
    pub fn paths(&self) -> Vec<PathBuf> {
        let path = |part: &Part| match part {
            Part::Make(folder, _) | Part::Exchange(folder, _) => folder.clone(),
            Part::Replace(folder, file) => folder.join(&file.name),
            Part::Remove(path) => path.clone(),
        };
        self.parts.iter().map(path).collect()
    }

    /// Writes it, durably.
    pub fn write(&self) -> Result<(), PkiError> {
        self.parts.iter().try_for_each(|part| match part {
            Part::Make(folder, files) => make(folder, files),
            Part::Exchange(folder, files) => exchange(folder, files),
            Part::Replace(folder, file) => replace(folder, file),
            Part::Remove(path) => remove(path).map_err(|error| PkiError::unwritten(path, error)),
        })
    }
}

/// Prints only the paths, because the contents include keys.
impl fmt::Debug for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Change").field(&self.paths()).finish()
    }
}

fn make(folder: &Path, files: &[Content]) -> Result<(), PkiError> {
    if fs::symlink_metadata(folder).is_ok() {
        return Err(PkiError::Exists(folder.to_owned()));
    }
    let failed = |error: io::Error| PkiError::unwritten(folder, error);
    let temporary = build(folder, files).map_err(failed)?;
    fs::rename(&temporary, folder).and_then(|()| sync_parent(folder)).map_err(failed)
}

fn exchange(folder: &Path, files: &[Content]) -> Result<(), PkiError> {
    let failed = |error: io::Error| PkiError::unwritten(folder, error);
    let temporary = build(folder, files).map_err(failed)?;
    copy_folder_access(&temporary, folder).map_err(failed)?;
    platform::exchange(&temporary, folder).map_err(failed)?;
    move_subfolders(&temporary, folder)
        .and_then(|()| sync_parent(folder))
        .and_then(|()| fs::remove_dir_all(&temporary))
        .map_err(failed)
}

/// Copies owners and permissions from the old folder and its files to the new ones.
fn copy_folder_access(new: &Path, old: &Path) -> io::Result<()> {
    let folder = fs::metadata(old)?;
    for file in fs::read_dir(new)? {
        let file = file?;
        match fs::metadata(old.join(file.file_name())) {
            Ok(before) => {
                copy_access(&file.path(), &before)?;
                if file.file_name() == KEY {
                    // Keep the access of owner and group, and remove that of all others.
                    let mode = before.mode() & 0o770;
                    fs::set_permissions(file.path(), Permissions::from_mode(mode))?;
                }
            }
            Err(_) => copy_owner(&file.path(), &folder)?,
        }
    }
    copy_access(new, &folder)
}

fn copy_access(path: &Path, before: &Metadata) -> io::Result<()> {
    copy_owner(path, before)?;
    fs::set_permissions(path, before.permissions())
}

/// Changes the owner of a file if it differs, which only root can do.
fn copy_owner(path: &Path, another: &Metadata) -> io::Result<()> {
    let (now, wanted) = (fs::metadata(path)?, (another.uid(), another.gid()));
    if (now.uid(), now.gid()) == wanted {
        return Ok(());
    }
    chown(path, Some(wanted.0), Some(wanted.1))
}

/// Moves the user's subfolders to the new folder.
fn move_subfolders(old: &Path, new: &Path) -> io::Result<()> {
    for entry in fs::read_dir(old)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            fs::rename(entry.path(), new.join(entry.file_name()))?;
        }
    }
    Ok(())
}

fn replace(folder: &Path, file: &Content) -> Result<(), PkiError> {
    let path = folder.join(&file.name);
    let temporary = temporary(&path);
    let keep_access = || match fs::metadata(&path) {
        Ok(before) => copy_access(&temporary, &before),
        Err(_) => fs::metadata(folder).and_then(|folder| copy_owner(&temporary, &folder)),
    };
    let written = remove(&temporary)
        .and_then(|()| write(&temporary, file))
        .and_then(|()| keep_access())
        .and_then(|()| fs::rename(&temporary, &path))
        .and_then(|()| sync_parent(&path));
    written.map_err(|error| PkiError::unwritten(&path, error))
}

/// Makes a folder beside the wanted one, with all of its files.
fn build(folder: &Path, files: &[Content]) -> io::Result<PathBuf> {
    let temporary = temporary(folder);
    remove(&temporary)?;
    DirBuilder::new().recursive(true).mode(0o700).create(&temporary)?;
    files.iter().try_for_each(|file| write(&temporary.join(&file.name), file))?;
    // Files that root creates in a user's folder belong to that user.
    if let Some(parent) = folder.parent().filter(|_| geteuid().is_root()) {
        let parent = fs::metadata(parent)?;
        let mut all =
            files.iter().map(|file| temporary.join(&file.name)).chain([temporary.clone()]);
        all.try_for_each(|path| copy_owner(&path, &parent))?;
    }
    File::open(&temporary)?.sync_all()?;
    Ok(temporary)
}

fn write(path: &Path, content: &Content) -> io::Result<()> {
    let mode = if content.secret { 0o600 } else { 0o644 };
    let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path)?;
    file.write_all(&content.bytes)?;
    file.sync_all()
}

/// Removes what a crash may have left.
fn remove(path: &Path) -> io::Result<()> {
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    match removed {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        Ok(()) | Err(_) => Ok(()),
    }
}

fn temporary(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    path.with_file_name(format!(".{name}.new"))
}

fn sync_parent(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), |parent| File::open(parent)?.sync_all())
}
