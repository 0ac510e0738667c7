//! The configuration of an experiment's nodes.

use super::Experiment;
use baton_node::config::Config;
use std::net::SocketAddr;
use std::path::Path;
use toml::{Table, Value};

/// The sections and keys that the harness sets.
const RESERVED: [&str; 6] = ["node", "listen", "cluster", "tls", "history", "guest.address"];

/// Refuses settings that a node would refuse.
pub(super) fn check(experiment: &Experiment) -> Result<(), String> {
    let is_set = |key: &&str| match key.split_once('.') {
        Some((section, key)) => {
            experiment.settings.get(section).is_some_and(|it| it.get(key).is_some())
        }
        None => experiment.settings.contains_key(*key),
    };
    if let Some(key) = RESERVED.into_iter().find(is_set) {
        return Err(format!("settings.{key}: the experiment sets this itself"));
    }
    let text = format!(
        "{}[node]\nid = 1\ndata_dir = 'data'\n",
        text(experiment, Path::new("history"), None)
    );
    Config::parse("settings", &text, []).map(drop).map_err(|error| error.to_string())
}

/// Returns what a node has beyond its addresses.
pub(super) fn text(experiment: &Experiment, history: &Path, guest: Option<SocketAddr>) -> String {
    // The balancer looks back over a minute by default, which a short run does not have.
    let balance_ms = (experiment.duration.as_millis() as i64 / 10).clamp(1_000, 60_000);
    let defaults = [
        ("openflow", "forwarding", Value::from("reactive")),
        ("lab", "unsafe_protocols", Value::from(true)),
        ("timing", "balance_ms", Value::from(balance_ms)),
        ("history", "dir", Value::from(history.display().to_string())),
    ];
    let guest = guest.map(|address| ("guest", "address", Value::from(address.to_string())));
    let mut all = experiment.settings.clone();
    for (section, key, value) in defaults.into_iter().chain(guest) {
        if let Value::Table(section) = all.entry(section).or_insert_with(|| Table::new().into()) {
            section.entry(key).or_insert(value);
        }
    }
    all.to_string()
}
