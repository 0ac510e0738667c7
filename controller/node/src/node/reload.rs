//! Reloads the certificates and the log level on SIGHUP, and the certificates also when they change.

use super::service::{self, State};
use crate::logging;
use baton_config::{Config, File};
use baton_metrics::clock::next_round;
use baton_transport::security::Security;
use platform::spawn_blocking;
use std::path::PathBuf;
use std::time::Duration;
use tokio::signal::unix::SignalKind;
use toml::{Table, Value};

/// The source of this process's configuration.
#[derive(Clone, Debug)]
pub struct Source {
    /// The file.
    pub path: PathBuf,
    /// Its content at startup, with the environment's overrides.
    pub file: File,
}

/// Reloads at each SIGHUP, and logs the result.
pub(super) async fn on_hangup(security: Security, source: Option<Source>) {
    let mut hangups = platform::Signal::new(SignalKind::hangup());
    loop {
        hangups.received().await;
        tracing::info!("SIGHUP: reading the certificates and the configuration again");
        service::notify(State::Reloading);
        // A failed reload logs its error and keeps the current certificates.
        let _ = security.reload();
        if let Some(source) = &source {
            reload(source);
        }
        service::notify(State::Ready);
    }
}

/// Reloads the certificates whenever their files have changed.
pub(super) async fn on_change(security: Security) {
    let Some(mut watcher) = security.watcher() else { return };
    loop {
        next_round(POLL_INTERVAL).await;
        let polled = spawn_blocking(move || {
            watcher.poll();
            watcher
        });
        watcher = match polled.await {
            Ok(watcher) => watcher,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Err(_) => return,
        };
    }
}

fn reload(source: &Source) {
    let (file, config) = match Config::load_to_join(&source.path) {
        Ok(read) => read,
        Err(error) => {
            return tracing::error!(%error, "the configuration cannot be used: nothing of it has changed");
        }
    };
    logging::set(&config.log.level);
    tracing::info!(log_level = file.log.level, "the level of the log is read again");
    let keys = changed(&source.file, &file);
    if !keys.is_empty() {
        let keys = keys.join(", ");
        tracing::warn!(
            keys,
            "these have changed in the configuration, and need a restart of the node"
        );
    }
}

/// Returns the changed keys that need a restart.
fn changed(before: &File, now: &File) -> Vec<String> {
    let table = |file| Table::try_from(file).unwrap_or_default();
    let mut keys = Vec::new();
    compare("", &table(before), &table(now), &mut keys);
    keys.retain(|key| key != "log.level");
    keys
}

fn compare(prefix: &str, before: &Table, now: &Table, keys: &mut Vec<String>) {
    let names = before.keys().chain(now.keys().filter(|name| !before.contains_key(*name)));
    for name in names {
        let key = format!("{prefix}{name}");
        match (before.get(name), now.get(name)) {
            (Some(Value::Table(before)), Some(Value::Table(now))) => {
                compare(&format!("{key}."), before, now, keys);
            }
            (before, now) if before != now => keys.push(key),
            _ => {}
        }
    }
}

const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_that_need_a_restart_are_listed() {
        let file = |more: &str| {
            let text = format!("[node]\nid = 1\ndata_dir = \"d\"\n{more}");
            Config::parse("node.toml", &text, []).unwrap().0
        };
        let before = file("[log]\nlevel = \"info\"\n");
        assert!(changed(&before, &file("[log]\nlevel = \"debug\"\n")).is_empty());
        let other = "[log]\nformat = \"json\"\n[cluster]\nmembers = { 1 = \"127.0.0.1:6654\" }\n";
        assert_eq!(changed(&before, &file(other)), ["cluster.members.1", "log.format"]);
    }
}
