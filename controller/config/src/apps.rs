//! `[apps]`: users' applications.

use super::ConfigError;
use super::home::expand;
use baton_app::limits::{MAX_NAME, is_name};
use serde::{Deserialize, Serialize};
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// `[apps]`
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct AppsSection {
    /// The applications in their order: programs that the node starts, or names under which others connect.
    pub chain: Vec<String>,
    /// Time that an application may be silent.
    pub timeout_ms: u64,
    /// The interpreter of `.py` files.
    pub python: String,
    /// Whether a program is reloaded when its file is saved.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub watch: bool,
    /// The certificate folder of the programs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls: Option<PathBuf>,
}

impl Default for AppsSection {
    fn default() -> Self {
        Self {
            chain: Vec::new(),
            timeout_ms: 1_000,
            python: Apps::default_python(),
            watch: false,
            tls: None,
        }
    }
}

/// The node's applications, checked.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Apps {
    /// The applications in their order.
    pub chain: Vec<App>,
    /// Time that one may be silent.
    pub timeout: Duration,
    /// The interpreter of `.py` files.
    pub python: PathBuf,
    /// Whether a program is reloaded when its file is saved.
    pub watch: bool,
    /// The certificate folder of the programs.
    pub tls: Option<PathBuf>,
    /// Packet-ins a second that the node answers at most, in an experiment.
    pub capacity: Option<NonZeroU32>,
    /// Whether the time of each packet-in is then exponentially distributed.
    pub has_random_service: bool,
}

/// One application.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct App {
    /// Its name, which its state and its flows belong to.
    pub name: String,
    /// Its file, if the node starts it.
    pub program: Option<PathBuf>,
}

/// Applications of one node.
const MAX_APPS: usize = 12;
const MIN_TIMEOUT_MS: u64 = 300;

impl Apps {
    /// The application that `lab.capacity` puts first in the chain.
    pub const CAPACITY: &str = "lab-capacity";

    /// Returns the interpreter of the environment that pip has installed this program into, which has the library, or else `python3`.
    pub fn default_python() -> String {
        let beside = |name| {
            Some(std::env::current_exe().ok()?.with_file_name(name)).filter(|it| it.exists())
        };
        // With `--user` the interpreter is elsewhere, and pip names it in the script's first line, unless its path is unfit for that.
        let named_in = |script| {
            let text = std::fs::read_to_string(script).ok()?;
            Some(text.lines().next()?.strip_prefix("#!")?.into())
                .filter(|it: &PathBuf| it.exists() && !it.ends_with("sh"))
        };
        // Removing the library's own package deletes the script, but a virtual environment still has `activate`.
        beside("baton-app")
            .or_else(|| beside("activate"))
            .and_then(|script| named_in(script).or_else(|| beside("python3")))
            .map_or("python3".to_owned(), |it| it.display().to_string())
    }

    pub(super) fn of(section: AppsSection, capacity: u32) -> Result<Self, ConfigError> {
        if section.timeout_ms < MIN_TIMEOUT_MS {
            return Err(ConfigError::new(
                "apps.timeout_ms",
                format!("must be at least {MIN_TIMEOUT_MS}"),
            ));
        }
        let path = |key, path: &Path| {
            expand(path).map_err(|error| ConfigError::new(key, error.to_string()))
        };
        let mut apps = Self {
            chain: Vec::new(),
            timeout: Duration::from_millis(section.timeout_ms),
            python: path("apps.python", Path::new(&section.python))?,
            tls: section.tls.map(|tls| path("apps.tls", &tls)).transpose()?,
            watch: section.watch,
            capacity: NonZeroU32::new(capacity),
            has_random_service: false,
        };
        if capacity > 0 {
            apps.chain.push(App { name: Self::CAPACITY.to_owned(), program: None });
        }
        for entry in &section.chain {
            apps.add(entry).map_err(|problem| ConfigError::new("apps.chain", problem))?;
        }
        Ok(apps)
    }

    /// Adds an application at the end. An entry with `/` or `.` is a file, whose name without its ending names the application.
    pub fn add(&mut self, entry: &str) -> Result<(), String> {
        let program = entry
            .contains(['/', '.'])
            .then(|| expand(Path::new(entry)))
            .transpose()
            .map_err(|error| error.to_string())?;
        let name = program
            .as_ref()
            .map_or(Some(entry), |path| path.file_stem()?.to_str())
            .unwrap_or_default()
            .to_owned();
        if !is_name(&name) {
            return Err(format!(
                "{entry:?}: the name of an application has 1 to {MAX_NAME} letters, digits, - and _"
            ));
        }
        if self.chain.iter().any(|app| app.name == name) {
            return Err(format!("two applications are called {name}; rename one"));
        }
        if self.chain.len() == MAX_APPS {
            return Err(format!("a node runs at most {MAX_APPS} applications"));
        }
        self.chain.push(App { name, program });
        Ok(())
    }
}
