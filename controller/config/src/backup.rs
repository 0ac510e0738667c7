//! `[backup]`: snapshots that a node saves by itself.

use super::{ConfigError, within};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Where and how often a node saves snapshots.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Backup {
    /// The folder of the files.
    pub dir: PathBuf,
    /// Time between two snapshots.
    pub interval: Duration,
    /// Number of this node's files that are kept.
    pub keep: usize,
    /// Least time from the node's start to its first snapshot.
    pub delay: Duration,
}

/// `[backup]`
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct BackupSection {
    /// The folder of the files; without one, they are in the data directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dir: Option<PathBuf>,
    /// Time between two snapshots.
    pub interval_ms: usize,
    /// Number of this node's files that are kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep: Option<usize>,
}

impl Default for BackupSection {
    fn default() -> Self {
        Self { dir: None, interval_ms: 3_600_000, keep: None }
    }
}

impl BackupSection {
    pub(super) fn checked(self) -> Result<Self, ConfigError> {
        within("backup.interval_ms", self.interval_ms, 1_000, MONTH_MS)?;
        self.keep.map(|keep| within("backup.keep", keep, 1, 100_000)).transpose()?;
        if self.dir.as_ref().is_some_and(|dir| dir.as_os_str().is_empty()) {
            return Err(ConfigError::new("backup.dir", "empty; name a folder, or leave it out"));
        }
        Ok(self)
    }

    /// Returns the settings of a node whose data is in `data_dir`.
    pub fn beside(&self, data_dir: &Path) -> Backup {
        let interval = Duration::from_millis(self.interval_ms as u64);
        let (dir, keep, delay) = match &self.dir {
            // An operator learns at once whether the folder can be written.
            Some(dir) => (dir.clone(), 24, Duration::ZERO),
            None => (data_dir.join("snapshots"), 3, interval.min(FIRST_CHANGES)),
        };
        Backup { dir, interval, keep: self.keep.unwrap_or(keep), delay }
    }
}

/// Time in which a new cluster usually gets its first switches and its file.
const FIRST_CHANGES: Duration = Duration::from_secs(60);
const MONTH_MS: usize = 31 * 86_400_000;
