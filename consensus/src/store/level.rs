//! The highest cluster level that a data directory has seen.
//!
//! ```text
//! DATA_DIR/release        level 2
//!                         baton 0.2.0
//! ```
//!
//! The file says which release can read everything beside it. It is read before anything else is opened, so that a program that
//! is too old changes nothing, and it is made durable before anything is written in the form of a new level. Up to the first
//! level there is no file, as release 0.1 knows of none.

use super::{StoreError, file};
use state::Level;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// The level of what is written into a data directory; a cheap handle.
#[derive(Clone, Debug)]
pub(crate) struct DataLevel {
    path: Arc<PathBuf>,
    level: Arc<AtomicU32>,
}

impl DataLevel {
    /// Reads the level of `dir`, and refuses one that this build does not support.
    pub(crate) fn open(dir: &Path) -> Result<Self, StoreError> {
        let path = dir.join("release");
        let stored = file::read(&path).map_err(StoreError::io(&path))?;
        let level = match stored.as_deref().map(parse) {
            None => Level::FIRST,
            Some(Some((level, _))) if level <= Level::NEWEST => level,
            Some(Some((level, release))) => {
                return Err(StoreError::Newer { dir: dir.to_owned(), level, release });
            }
            Some(None) => return Err(StoreError::UnknownRelease(path)),
        };
        Ok(Self { path: Arc::new(path), level: Arc::new(level.0.into()) })
    }

    /// Returns the level in whose form things are written.
    pub(crate) fn level(&self) -> Level {
        Level(self.level.load(Ordering::Acquire))
    }

    /// Durably records a level before anything is written in its form.
    pub(crate) fn raise(&self, level: Level) -> io::Result<()> {
        if level > self.level() {
            file::replace(&self.path, &[text(level).as_bytes()])?;
            self.level.fetch_max(level.0, Ordering::AcqRel);
        }
        Ok(())
    }
}

fn text(level: Level) -> String {
    format!("level {level}\nbaton {}\n", env!("CARGO_PKG_VERSION"))
}

/// Returns the level, and the release that reached it; later releases may add lines.
fn parse(bytes: &[u8]) -> Option<(Level, String)> {
    let mut lines = std::str::from_utf8(bytes).ok()?.lines();
    let level = lines.next()?.strip_prefix("level ")?.parse().ok()?;
    let release = lines.next()?.strip_prefix("baton ")?;
    Some((Level(level), release.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_level_is_never_forgotten_and_never_lowered() {
        let dir = tempfile::tempdir().unwrap();
        let data_level = DataLevel::open(dir.path()).unwrap();
        assert_eq!(data_level.level(), Level::FIRST);
        data_level.raise(Level::FIRST).unwrap();
        assert!(!dir.path().join("release").exists(), "the first release knows of no such file");
        data_level.raise(Level::SECOND).unwrap();
        data_level.raise(Level::FIRST).unwrap();
        assert_eq!(data_level.level(), Level::SECOND);
        assert_eq!(DataLevel::open(dir.path()).unwrap().level(), Level::SECOND);
    }

    #[test]
    fn a_newer_directory_is_refused_with_both_releases() {
        let dir = tempfile::tempdir().unwrap();
        let next = Level(Level::NEWEST.0 + 1);
        std::fs::write(dir.path().join("release"), format!("level {next}\nbaton 7.8.9\nmore\n"))
            .unwrap();
        let refused = DataLevel::open(dir.path()).unwrap_err().to_string();
        for part in [
            "Baton 7.8.9",
            &format!("level {next}"),
            env!("CARGO_PKG_VERSION"),
            "nothing was changed",
        ] {
            assert!(refused.contains(part), "{part}: {refused}");
        }
        std::fs::write(dir.path().join("release"), "level two").unwrap();
        assert!(matches!(DataLevel::open(dir.path()), Err(StoreError::UnknownRelease(_))));
    }
}
