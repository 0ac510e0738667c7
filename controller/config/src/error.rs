//! One-line configuration errors.

use super::mistakes;
use std::fmt;

/// An invalid key: `node.toml: timing.lease_ms: must be …, not 100`.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub struct ConfigError {
    /// The file, or the environment variable that overrides it.
    pub origin: String,
    /// Line of the file, from 1, if known.
    pub line: Option<usize>,
    /// Section and key, like `node.id`; empty if the whole file is meant.
    pub key: String,
    /// What was expected, what was found, and how to put it right.
    pub problem: String,
}

impl ConfigError {
    pub(super) fn new(key: impl Into<String>, problem: impl Into<String>) -> Self {
        Self { origin: String::new(), line: None, key: key.into(), problem: problem.into() }
    }

    pub(super) fn on(self, line: Option<usize>) -> Self {
        Self { line, ..self }
    }

    pub(super) fn at(mut self, origin: &str) -> Self {
        origin.clone_into(&mut self.origin);
        self
    }

    /// Converts a deserializer error, and suggests the nearest key for an unknown one.
    pub(super) fn from_toml(error: &toml::de::Error) -> Self {
        let message = error.message();
        let key = keys_of(error);
        if let Some((unknown, known)) = unknown_key(message) {
            let unknown = join(&key, unknown);
            let problem = match nearest(unknown.rsplit('.').next().unwrap_or_default(), &known) {
                Some(near) => format!("no such key; did you mean {near:?}?"),
                None => format!("no such key; known here: {}", known.join(", ")),
            };
            return Self::new(unknown, problem);
        }
        match message.strip_prefix("missing field `").and_then(|rest| rest.strip_suffix('`')) {
            Some(missing) => {
                let key = join(&key, missing);
                Self::new(key, "missing; `baton config example` shows every key")
            }
            None => {
                let name = key.rsplit('.').next().unwrap_or_default();
                let problem = mistakes::type_error(name, message);
                Self::new(key, problem.unwrap_or_else(|| message.replace('\n', ", ")))
            }
        }
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { origin, line, key, problem } = self;
        let line = line.map(|line| format!("line {line}: ")).unwrap_or_default();
        let colon = if key.is_empty() { "" } else { ": " };
        write!(f, "{origin}: {line}{key}{colon}{problem}")
    }
}

/// Returns the closest of `known`, if it is close enough to be what was meant.
pub(super) fn nearest<'a>(word: &str, known: &[&'a str]) -> Option<&'a str> {
    let edits = |known: &str| strsim::generic_levenshtein(&Vec::from(word), &Vec::from(known));
    let (distance, near) = known.iter().map(|known| (edits(known), *known)).min()?;
    (distance <= word.len().max(near.len()) / 2).then_some(near)
}

fn join(section: &str, key: &str) -> String {
    if section.is_empty() { key.to_owned() } else { format!("{section}.{key}") }
}

/// Extracts the key path, which the deserializer exposes only at the end of its message.
fn keys_of(error: &toml::de::Error) -> String {
    let text = error.to_string();
    let path = text.trim_end().rsplit_once("\nin `").and_then(|(_, path)| path.strip_suffix('`'));
    path.unwrap_or_default().to_owned()
}

/// Reads serde's "unknown field `x`, expected `a` or `b`".
pub(super) fn unknown_key(message: &str) -> Option<(&str, Vec<&str>)> {
    let mut quoted = message.strip_prefix("unknown field ")?.split('`').skip(1).step_by(2);
    Some((quoted.next()?, quoted.collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_word_is_close_or_none() {
        assert_eq!(nearest("lease", &["heartbeat_ms", "lease_ms"]), Some("lease_ms"));
        assert_eq!(
            nearest("electon_min_ms", &["election_max_ms", "election_min_ms"]),
            Some("election_min_ms")
        );
        assert_eq!(nearest("colour", &["id", "data_dir"]), None);
        assert_eq!(nearest("x", &[]), None);
    }
}
