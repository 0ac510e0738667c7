//! Snapshot files: the task that saves them periodically, and which of them it deletes.

use baton_config::Backup;
use baton_log::alarms::Alarms;
use baton_metrics::clock::{moment, unix_ms};
use consensus::{Archive, Consensus, Origin};
use migration::NodeId;
use platform::spawn_blocking;
use state::{AlarmKind, Subject};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::sleep;

pub use crate::private_file::write;

/// Returns the snapshots in `dir`, the oldest first, each with the id of its cluster; that is 0 for an unreadable file.
pub(crate) fn found_in(dir: &Path) -> Vec<(PathBuf, u64)> {
    let files = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let files = files.filter(|file| file.to_string_lossy().ends_with(SUFFIX) && file.is_file());
    let mut found = Vec::from_iter(files.map(|file| (origin(&file), file)));
    found.sort_by_key(|(origin, _)| origin.as_ref().map(|origin| origin.saved_at_ms));
    found
        .into_iter()
        .map(|(origin, file)| (file, origin.map_or(0, |origin| origin.cluster)))
        .collect()
}

/// Returns the newest intact snapshot of `cluster` in `dir`. A [former](keep_former) cluster may have had its id, and more entries.
pub(crate) fn last_of(dir: &Path, cluster: u64) -> Option<(Archive, PathBuf)> {
    let is_former = |file: &Path| file.with_extension("").extension() == Some("former".as_ref());
    let own = found_in(dir).into_iter().filter(|(file, of)| *of == cluster && !is_former(file));
    own.rev().find_map(|(file, _)| Some((Archive::from_bytes(&fs::read(&file).ok()?).ok()?, file)))
}

fn origin(file: &Path) -> Option<Origin> {
    Origin::read(File::open(file).ok()?)
}

/// Takes a node's existing files out of the rotation, before it starts with an empty disk. Clusters that are founded by the same
/// numbers at the same addresses have the same id, so only this tells their files apart.
pub(crate) fn keep_former(node: NodeId, backup: &Backup) {
    let folder = Folder::of(node, backup.clone());
    for file in folder.files().unwrap_or_default() {
        let kept = file.with_extension(format!("former{SUFFIX}"));
        // A file that cannot be renamed cannot be deleted either.
        if fs::rename(&file, &kept).is_ok() {
            tracing::info!(file = %kept.display(), "keeping a snapshot from before this node's data");
        }
    }
}

/// Saves a snapshot at each interval. Without a majority it saves none, so the last good ones stay.
pub(crate) async fn run(node: NodeId, backup: Backup, consensus: Consensus, alarms: Alarms) {
    let folder = Folder::of(node, backup);
    // A restart neither delays the next snapshot, nor displaces an old one.
    let due = folder.backup.interval.saturating_sub(folder.newest_age(consensus.cluster()));
    let mut pause = due.max(folder.backup.delay);
    loop {
        sleep(pause).await;
        pause = folder.backup.interval.min(RETRY_INTERVAL);
        let Ok(archive) = consensus.archive(unix_ms()).await else { continue };
        let saving = folder.clone();
        let saved = spawn_blocking(move || saving.save(&archive)).await;
        match saved.unwrap_or_else(|panic| Err(io::Error::other(panic))) {
            Ok(file) => {
                tracing::info!(file = %file.display(), "saved a snapshot");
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
    node: NodeId,
    prefix: String,
}

impl Folder {
    fn of(node: NodeId, backup: Backup) -> Self {
        Self { prefix: format!("baton-node{node}-"), node, backup }
    }

    /// Saves `archive`, and then removes the oldest files of its cluster.
    fn save(&self, archive: &Archive) -> io::Result<PathBuf> {
        let time = moment(archive.origin.saved_at_ms).replace([':', '-'], "");
        let file = self.backup.dir.join(format!("{}{time}{SUFFIX}", self.prefix));
        fs::create_dir_all(&self.backup.dir)?;
        write(&file, &archive.to_bytes().map_err(io::Error::other)?)?;
        let own = self.files_of(archive.origin.cluster)?.collect();
        surplus(own, &file, self.backup.keep).try_for_each(fs::remove_file)?;
        if archive.state.name_of(self.node).is_some() {
            self.rotate_retired(archive)?;
        }
        Ok(file)
    }

    /// Lets this node's files displace those of numbers that have passed their names on, which no node would remove otherwise.
    fn rotate_retired(&self, archive: &Archive) -> io::Result<()> {
        let (state, cluster) = (&archive.state, archive.origin.cluster);
        let mut files = Vec::new();
        for &node in state.retired().keys().filter(|&&node| state.last_name_of(node).is_none()) {
            files.extend(Self::of(node, self.backup.clone()).files_of(cluster)?);
        }
        files.sort_by_cached_key(|file| origin(file).map(|origin| origin.saved_at_ms));
        let room = self.backup.keep.saturating_sub(self.files_of(cluster)?.count());
        for file in files.iter().rev().skip(room) {
            // Another node that shares the folder may have been faster.
            let _ = fs::remove_file(file);
        }
        Ok(())
    }

    fn files_of(&self, cluster: u64) -> io::Result<impl DoubleEndedIterator<Item = PathBuf>> {
        let is_own =
            move |file: &PathBuf| origin(file).is_some_and(|origin| origin.cluster == cluster);
        Ok(self.files()?.into_iter().filter(is_own))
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
    fn newest_age(&self, cluster: u64) -> Duration {
        let age = || {
            self.files_of(cluster)
                .ok()?
                .next_back()?
                .metadata()
                .ok()?
                .modified()
                .ok()?
                .elapsed()
                .ok()
        };
        age().unwrap_or(Duration::MAX)
    }
}

/// Returns the files to remove. Those with a later date than the `newest` go first: they were saved before the clock went back.
fn surplus(mut files: Vec<PathBuf>, newest: &Path, keep: usize) -> impl Iterator<Item = PathBuf> {
    files.sort_by_key(|file| file.as_path() <= newest);
    files.into_iter().rev().skip(keep)
}

const SUFFIX: &str = ".snapshot";
/// Time after a failure until the next attempt.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests {
    use super::*;
    use state::{Command, Level, Naming, Op, Ownership};

    fn keeping_two(node: NodeId, dir: &Path) -> Folder {
        let (interval, delay) = (Duration::ZERO, Duration::ZERO);
        Folder::of(node, Backup { dir: dir.to_owned(), interval, keep: 2, delay })
    }

    #[test]
    fn only_the_files_of_the_own_cluster_are_rotated_and_recovered() {
        let dir = tempfile::tempdir().unwrap();
        let folder = keeping_two(NodeId(1), dir.path());
        for (saved_at_ms, cluster) in (1..).zip([7, 7, 7, 8, 8, 8]) {
            let origin = Origin { cluster, applied: 1, term: 1, saved_at_ms };
            folder.save(&Archive { origin, state: Default::default() }).unwrap();
        }
        let left = found_in(dir.path()).into_iter().map(|(_, cluster)| cluster);
        assert_eq!(Vec::from_iter(left), [7, 7, 8, 8]);
        let last = |cluster| last_of(dir.path(), cluster).map(|(it, _)| it.origin.saved_at_ms);
        assert_eq!([7, 8, 9].map(last), [Some(3), Some(6), None]);
        keep_former(NodeId(1), &folder.backup);
        assert_eq!(last(7), None);
    }

    #[test]
    fn the_files_from_before_a_lost_disk_are_rotated() {
        let dir = tempfile::tempdir().unwrap();
        let mut state = Ownership::default();
        for disk in 1..=4 {
            let naming = Naming { name: "a".to_owned(), disk };
            for op in [Op::Raise(Level::FIFTH), Op::Enrol { naming, above: NodeId(0) }] {
                state.apply(Command { actor: String::new(), at_ms: 0, origin: None, op });
            }
            let origin = Origin { cluster: 7, applied: 1, term: 1, saved_at_ms: disk };
            keeping_two(NodeId(disk), dir.path())
                .save(&Archive { origin, state: state.clone() })
                .unwrap();
        }
        let left =
            found_in(dir.path()).into_iter().map(|(file, _)| origin(&file).unwrap().saved_at_ms);
        assert_eq!(Vec::from_iter(left), [3, 4]);
    }

    #[test]
    fn snapshots_from_the_future_go_first() {
        let files = ["1", "2", "3", "8", "9"].map(PathBuf::from).to_vec();
        assert_eq!(
            Vec::from_iter(surplus(files, Path::new("3"), 2)),
            ["1", "9", "8"].map(PathBuf::from)
        );
    }
}
