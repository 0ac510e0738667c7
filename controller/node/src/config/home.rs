//! `~` at the beginning of a path, which only shells replace, and not everywhere.

use std::path::{Path, PathBuf};

/// Returns a path with the home directory of this user in the place of `~`, alone or before a slash.
pub fn expand(path: &Path) -> Result<PathBuf, NoHome> {
    let Ok(rest) = path.strip_prefix("~") else { return Ok(path.to_owned()) };
    let home = std::env::home_dir().filter(|home| !home.as_os_str().is_empty()).ok_or(NoHome)?;
    Ok(if rest.as_os_str().is_empty() { home } else { home.join(rest) })
}

/// Returns the folder that a variable names, or the usual one, which may begin with `~` (XDG Base Directory Specification: a
/// relative path in such a variable is invalid).
pub fn folder(variable: &str, usual: &str) -> PathBuf {
    let told = std::env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
    told.unwrap_or_else(|| usual.into())
}

/// Nobody knows what `~` stands for.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error("~ stands for your home directory, and this user has none; write the whole path")]
pub struct NoHome;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_tilde_of_its_own_is_the_home_directory() {
        let home = std::env::home_dir().unwrap();
        for (written, expected) in [
            ("~", home.clone()),
            ("~/baton/node1", home.join("baton/node1")),
            ("~ann/baton", "~ann/baton".into()),
            ("/a/~/b", "/a/~/b".into()),
            ("a~", "a~".into()),
        ] {
            assert_eq!(expand(Path::new(written)), Ok(expected), "{written}");
        }
    }
}
