//! Keeps an application's state that a new owner may have to do without.

use baton_app::State;
use openflow::Dpid;
use serde_json::{Map, Value};
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

/// Writes the state as JSON, in place of an earlier one of this switch; returns the file. A value that is no JSON becomes a list of bytes.
pub fn keep_lost_state(
    data_dir: &Path,
    dpid: Dpid,
    app: &str,
    state: &State,
) -> io::Result<PathBuf> {
    let read = |value: &[u8]| serde_json::from_slice(value).unwrap_or_else(|_| Value::from(value));
    let items = Map::from_iter(state.iter().map(|(key, value)| (key.to_owned(), read(value))));
    let folder = data_dir.join("lost-state");
    DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
    let file = folder.join(format!("{app}-{dpid}.json"));
    fs::write(&file, Value::Object(items).to_string())?;
    Ok(file)
}
