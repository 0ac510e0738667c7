//! `[history]`: files in which a node keeps every migration.

use super::{ConfigError, within};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// `[history]`
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct History {
    /// The folder of the files; without one, nothing is written.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dir: Option<PathBuf>,
    /// Number of this node's files that are kept. Each has one day.
    pub keep: usize,
}

impl Default for History {
    fn default() -> Self {
        Self { dir: None, keep: 365 }
    }
}

impl History {
    pub(super) fn checked(self) -> Result<Self, ConfigError> {
        within("history.keep", self.keep, 2, 100_000)?;
        match self.dir.as_ref().is_some_and(|dir| dir.as_os_str().is_empty()) {
            true => Err(ConfigError::new("history.dir", "empty; name a folder, or leave it out")),
            false => Ok(self),
        }
    }
}
