//! Expansion of a leading `~` in paths.

use std::path::{Path, PathBuf};

/// Replaces a leading `~`, alone or before a slash, by the user's home directory.
pub fn expand(path: &Path) -> Result<PathBuf, NoHome> {
    let Ok(rest) = path.strip_prefix("~") else { return Ok(path.to_owned()) };
    let home = std::env::home_dir().filter(|home| !home.as_os_str().is_empty()).ok_or(NoHome)?;
    Ok(if rest.as_os_str().is_empty() { home } else { home.join(rest) })
}

/// Returns the folder in `variable`, or else `default`, which may begin with `~`. A relative path in the variable is ignored
/// (XDG Base Directory Specification).
pub fn folder(variable: &str, default: &str) -> PathBuf {
    let configured =
        std::env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
    configured.unwrap_or_else(|| default.into())
}

/// The user has no home directory.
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
