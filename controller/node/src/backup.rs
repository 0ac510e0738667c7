//! Snapshot files: how one is written, and the task that saves them periodically.

use crate::alarms::Alarms;
use crate::clock::{moment, unix_ms};
use crate::config::Backup;
use crate::log_target;
use consensus::{Archive, Consensus};
use migration::NodeId;
use migration::ownership::{AlarmKind, Subject};
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

/// Replaces `file` with `bytes`, durably and all at once. Only its owner can read it, because it holds the whole state.
pub fn write(file: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = file.with_added_extension("part");
    let written = create_private(&temporary).and_then(|mut part| {
        part.write_all(bytes)?;
        part.sync_all()?;
        fs::rename(&temporary, file)
    });
    if written.is_err() {
        // The file may not exist.
        let _ = fs::remove_file(&temporary);
    }
    written?;
    let parent = file.parent().filter(|path| !path.as_os_str().is_empty());
    File::open(parent.unwrap_or(Path::new(".")))?.sync_all()
}

/// Creates a file that only its owner can read and write, regardless of an existing file and of the umask.
fn create_private(path: &Path) -> io::Result<File> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }
    let file = OpenOptions::new().write(true).create_new(true).mode(PRIVATE_MODE).open(path)?;
    file.set_permissions(Permissions::from_mode(PRIVATE_MODE))?;
    Ok(file)
}

/// Saves a snapshot at each interval. Without a majority it saves none, so the last good ones stay.
pub(crate) async fn run(node: NodeId, backup: Backup, consensus: Consensus, alarms: Alarms) {
    let folder = Folder { prefix: format!("baton-node{node}-"), backup };
    // A restart neither delays the next snapshot, nor displaces an old one.
    let mut pause = folder.backup.interval.saturating_sub(folder.newest_age());
    loop {
        sleep(pause).await;
        pause = folder.backup.interval.min(RETRY_INTERVAL);
        let Ok(archive) = consensus.archive(unix_ms()).await else { continue };
        let saving = folder.clone();
        let saved = spawn_blocking(move || saving.save(&archive)).await;
        match saved.unwrap_or_else(|panic| Err(io::Error::other(panic))) {
            Ok(file) => {
                tracing::info!(target: log_target::BACKUP, file = %file.display(), "saved a snapshot");
                alarms.clear(&Subject::Node(node), AlarmKind::BackupFails);
                pause = folder.backup.interval;
            }
            Err(error) => {
                let dir = folder.backup.dir.display();
                let text = format!("saves no snapshots in {dir}: {error}; check backup.dir");
                alarms.raise(Subject::Node(node), AlarmKind::BackupFails, text);
            }
        }
    }
}

/// One node's files in a folder that it may share with others.
#[derive(Clone, Debug)]
struct Folder {
    backup: Backup,
    prefix: String,
}

impl Folder {
    /// Saves `archive`, and then removes the oldest files.
    fn save(&self, archive: &Archive) -> io::Result<PathBuf> {
        let time = moment(archive.origin.saved_at_ms).replace([':', '-'], "");
        let file = self.backup.dir.join(format!("{}{time}{SUFFIX}", self.prefix));
        fs::create_dir_all(&self.backup.dir)?;
        write(&file, &archive.to_bytes().map_err(io::Error::other)?)?;
        surplus(self.files()?, &file, self.backup.keep).try_for_each(fs::remove_file)?;
        Ok(file)
    }

    /// Returns this node's files, oldest first.
    fn files(&self) -> io::Result<Vec<PathBuf>> {
        let mut files = Vec::new();
        for entry in fs::read_dir(&self.backup.dir)? {
            let name = entry?.file_name();
            let time =
                name.to_str().and_then(|it| it.strip_prefix(&self.prefix)?.strip_suffix(SUFFIX));
            if time.is_some_and(|time| time.bytes().all(|it| b"0123456789T.Z".contains(&it))) {
                files.push(self.backup.dir.join(name));
            }
        }
        files.sort();
        Ok(files)
    }

    /// Returns the age of the newest file; the maximum if it is unknown.
    fn newest_age(&self) -> Duration {
        let age = || self.files().ok()?.pop()?.metadata().ok()?.modified().ok()?.elapsed().ok();
        age().unwrap_or(Duration::MAX)
    }
}

/// Returns the files to remove. Those with a later date than the `newest` go first: they were saved before the clock went back.
fn surplus(mut files: Vec<PathBuf>, newest: &Path, keep: usize) -> impl Iterator<Item = PathBuf> {
    files.sort_by_key(|file| file.as_path() <= newest);
    files.into_iter().rev().skip(keep)
}

const SUFFIX: &str = ".snapshot";
/// Permissions of a file that only its owner can read and write.
const PRIVATE_MODE: u32 = 0o600;
/// Time after a failure until the next attempt.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshots_from_the_future_go_first() {
        let files = ["1", "2", "3", "8", "9"].map(PathBuf::from).to_vec();
        assert_eq!(
            Vec::from_iter(surplus(files, Path::new("3"), 2)),
            ["1", "9", "8"].map(PathBuf::from)
        );
    }
}
