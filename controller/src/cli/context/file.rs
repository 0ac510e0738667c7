//! The file of contexts: where it is, and what it may hold.

use crate::cli::args::admin;
use crate::cli::exit::{Exit, Failure};
use baton_config::{expand, folder};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

/// All contexts of this user.
#[derive(Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Contexts {
    /// Name of the one that is used if a command names none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) current: Option<String>,
    #[serde(default)]
    pub(super) contexts: BTreeMap<String, Context>,
}

/// Connection settings of a cluster.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Context {
    /// Admin addresses of its nodes.
    pub(super) admin: Vec<Address>,
    /// The user's certificate folder; without it, connections are in plain text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) tls: Option<PathBuf>,
}

/// `HOST:PORT`.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(try_from = "String")]
pub(super) struct Address(pub(super) String);

impl TryFrom<String> for Address {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        match admin(&text) {
            Ok(address) if !address.is_empty() => Ok(Self(address)),
            Ok(_) => Err("expected HOST:PORT, like 127.0.0.1:6655".to_owned()),
            Err(why) => Err(format!("{why}, not {text:?}")),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Contexts {
    /// Reads the user's file; `None` if there is none.
    pub(super) fn read() -> Result<Option<Self>, Failure> {
        let Some(path) = path() else { return Ok(None) };
        let text = match fs::read_to_string(&path) {
            Ok(text) => text,
            Err(error) if is_absent(&error) => return Ok(None),
            Err(error) => return Err(unusable(&path, &format!("cannot be read: {error}"))),
        };
        let mut contexts = Self::parse(&text).map_err(|why| unusable(&path, &why))?;
        for context in contexts.contexts.values_mut() {
            let tls = context.tls.as_deref().map(expand).transpose();
            context.tls = tls.map_err(|error| unusable(&path, &error.to_string()))?;
        }
        Ok(Some(contexts))
    }

    fn parse(text: &str) -> Result<Self, String> {
        toml::from_str(text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start));
            let line = before.map(|before| 1 + before.matches('\n').count());
            let line = line.map(|line| format!("line {line}: ")).unwrap_or_default();
            format!("{line}{}", error.message().replace('\n', ", "))
        })
    }

    /// Replaces the user's file in one step.
    pub(super) fn write(&self) -> Result<(), Failure> {
        let failed = |why: String| Failure::new(Exit::Failed, "the contexts were not changed", why);
        let path = path().ok_or_else(|| failed("this user has no home directory".to_owned()))?;
        let text = toml::to_string(self).map_err(|error| failed(error.to_string()))?;
        let temporary = path.with_extension(format!("toml.{}", std::process::id()));
        let written = || {
            fs::create_dir_all(path.parent().unwrap_or(Path::new("/")))?;
            fs::write(&temporary, HEAD.to_owned() + &text)?;
            fs::rename(&temporary, &path)
        };
        written().map_err(|error| {
            let _ = fs::remove_file(&temporary);
            failed(format!("{}: {error}", path.display()))
        })
    }
}

/// Returns the path of the file.
fn path() -> Option<PathBuf> {
    Some(expand(&folder("XDG_CONFIG_HOME", "~/.config")).ok()?.join("baton/contexts.toml"))
}

fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

fn unusable(path: &Path, why: &str) -> Failure {
    Failure::new(Exit::Usage, "contexts", format!("{}: {why}", path.display()))
        .hint("nothing has changed")
        .hint("correct the file, or go without it: --context ''")
}

const HEAD: &str = "# Written by `baton context`, which keeps no comments.\n";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_its_line() {
        let good = "current = \"a\"\n[contexts.a]\nadmin = [\"127.0.0.1\"]\ntls = \"b\"\n";
        let context = &Contexts::parse(good).unwrap().contexts["a"];
        assert_eq!(context.admin[0].to_string(), "127.0.0.1:6655");
        for (right, wrong, expected) in [
            ("127.0.0.1", "a b", "line 3: expected HOST:PORT, like 127.0.0.1:6655, not \"a b\""),
            ("tls", "tsl", "line 4: unknown field `tsl`, expected `admin` or `tls`"),
            ("[\"127.0.0.1\"]", "7", "line 3: invalid type: integer `7`, expected a sequence"),
            ("\"b\"", "\"b", "line 4: "),
        ] {
            let error = Contexts::parse(&good.replace(right, wrong)).unwrap_err();
            assert!(error.starts_with(expected), "{error}");
        }
    }
}
