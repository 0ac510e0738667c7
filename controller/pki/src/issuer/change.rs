//! What a verb writes: all of it is made in memory, and nothing on the disk differs until it is written.
//!
//! A folder appears, or changes places with the one that it replaces, in one step. So a key and a certificate
//! that do not belong together are never in one folder, not even after a crash. What can still happen is that a
//! reader opens one file before the step and another after it: it finds a pair that does not match, and reads
//! again (as [`Material::load`](crate::tls::Material::load) does).

use super::authority::Authority;
use super::error::PkiError;
use crate::certificate::Facts;
use crate::certificate::files::KEY;
use rustix::process::geteuid;
use std::fmt;
use std::fs::{self, DirBuilder, File, Metadata, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

/// What is to be written.
#[derive(Default)]
pub struct Change {
    /// The certificates among it.
    pub certificates: Vec<(PathBuf, Facts)>,
    /// Set if a certificate was replaced and could not be revoked: it counts until the roll-over of this authority ends.
    pub still_counts: Option<Authority>,
    parts: Vec<Part>,
}

/// What is done as a whole or not at all.
enum Part {
    /// A folder that is not there yet.
    Make(PathBuf, Vec<Content>),
    /// A folder that takes the place of another.
    Exchange(PathBuf, Vec<Content>),
    /// A file, there already or not.
    Replace(PathBuf, Content),
    /// A file that is to be there no more.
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

/// Names the paths: what is written has keys in it.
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
    let beside = build(folder, files).map_err(failed)?;
    fs::rename(&beside, folder).and_then(|()| sync_parent(folder)).map_err(failed)
}

fn exchange(folder: &Path, files: &[Content]) -> Result<(), PkiError> {
    let failed = |error: io::Error| PkiError::unwritten(folder, error);
    let beside = build(folder, files).map_err(failed)?;
    take_after(&beside, folder).map_err(failed)?;
    platform::exchange(&beside, folder).map_err(failed)?;
    give_back_folders(&beside, folder)
        .and_then(|()| sync_parent(folder))
        .and_then(|()| fs::remove_dir_all(&beside))
        .map_err(failed)
}

/// Has a new folder and its files belong to whom the old ones belong, with the same permissions.
fn take_after(new: &Path, old: &Path) -> io::Result<()> {
    let folder = fs::metadata(old)?;
    for file in fs::read_dir(new)? {
        let file = file?;
        match fs::metadata(old.join(file.file_name())) {
            Ok(before) => {
                be_like(&file.path(), &before)?;
                if file.file_name() == KEY {
                    // Nobody else than before, but for those who should never have been able to.
                    let mode = before.mode() & 0o770;
                    fs::set_permissions(file.path(), Permissions::from_mode(mode))?;
                }
            }
            Err(_) => belong_to_owner_of(&file.path(), &folder)?,
        }
    }
    be_like(new, &folder)
}

fn be_like(path: &Path, before: &Metadata) -> io::Result<()> {
    belong_to_owner_of(path, before)?;
    fs::set_permissions(path, before.permissions())
}

/// Gives a file away, which only root can; to whom it belongs already, nothing is done.
fn belong_to_owner_of(path: &Path, another: &Metadata) -> io::Result<()> {
    let (now, wanted) = (fs::metadata(path)?, (another.uid(), another.gid()));
    if (now.uid(), now.gid()) == wanted {
        return Ok(());
    }
    chown(path, Some(wanted.0), Some(wanted.1))
}

/// Moves folders that somebody has made within the old one to the new one.
fn give_back_folders(old: &Path, new: &Path) -> io::Result<()> {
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
    let beside = beside(&path);
    let like_before = || match fs::metadata(&path) {
        Ok(before) => be_like(&beside, &before),
        Err(_) => fs::metadata(folder).and_then(|folder| belong_to_owner_of(&beside, &folder)),
    };
    let written = remove(&beside)
        .and_then(|()| write(&beside, file))
        .and_then(|()| like_before())
        .and_then(|()| fs::rename(&beside, &path))
        .and_then(|()| sync_parent(&path));
    written.map_err(|error| PkiError::unwritten(&path, error))
}

/// Makes a folder beside the wanted one, with all of its files.
fn build(folder: &Path, files: &[Content]) -> io::Result<PathBuf> {
    let beside = beside(folder);
    remove(&beside)?;
    DirBuilder::new().recursive(true).mode(0o700).create(&beside)?;
    files.iter().try_for_each(|file| write(&beside.join(&file.name), file))?;
    // What root makes among the files of somebody is theirs.
    if let Some(parent) = folder.parent().filter(|_| geteuid().is_root()) {
        let parent = fs::metadata(parent)?;
        let mut all = files.iter().map(|file| beside.join(&file.name)).chain([beside.clone()]);
        all.try_for_each(|path| belong_to_owner_of(&path, &parent))?;
    }
    File::open(&beside)?.sync_all()?;
    Ok(beside)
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

fn beside(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    path.with_file_name(format!(".{name}.new"))
}

fn sync_parent(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), |parent| File::open(parent)?.sync_all())
}
