//! `[backup]`: snapshots that a node saves by itself.

use super::{ConfigError, within};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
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
}

/// `[backup]`
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct BackupSection {
    /// The folder of the files; without one, nothing is saved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dir: Option<PathBuf>,
    /// Time between two snapshots.
    pub interval_ms: usize,
    /// Number of this node's files that are kept.
    pub keep: usize,
}

impl Default for BackupSection {
    fn default() -> Self {
        Self { dir: None, interval_ms: 3_600_000, keep: 24 }
    }
}

impl Backup {
    pub(super) fn of(section: BackupSection) -> Result<Option<Self>, ConfigError> {
        let interval_ms = within("backup.interval_ms", section.interval_ms, 1_000, MONTH_MS)?;
        let interval = Duration::from_millis(interval_ms as u64);
        let keep = within("backup.keep", section.keep, 1, 100_000)?;
        if section.dir.as_ref().is_some_and(|dir| dir.as_os_str().is_empty()) {
            return Err(ConfigError::new("backup.dir", "empty; name a folder, or leave it out"));
        }
        Ok(section.dir.map(|dir| Self { dir, interval, keep }))
    }
}

const MONTH_MS: usize = 31 * 86_400_000;
