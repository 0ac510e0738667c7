//! Writes out what a file may abbreviate: YAML's merge key `<<`, and ranges of ports.

use network::port_range;
use serde::de::DeserializeOwned;
use serde_norway::Value;

/// Ports that the ranges of one file may stand for, and the bytes of their settings.
const MAX_RANGED_PORTS: usize = 200_000;
const MAX_RANGED_BYTES: usize = 16 << 20;
/// The most that a VLAN of a range takes as text.
const VLAN_BYTES: usize = 5;

/// What the ranges of a file have taken so far.
#[derive(Debug, Default)]
pub(super) struct Ranges {
    ports: usize,
    bytes: usize,
}

/// Reads a document, with the maps that `<<` names merged in.
pub(super) fn from_yaml<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    if text.contains("<<")
        && let Ok(mut value) = serde_norway::from_str(text)
        && merge(&mut value)?
    {
        // Only the parser of text reads a number where a name is expected. Its lines are not the user's.
        let read =
            serde_norway::to_string(&value).and_then(|merged| serde_norway::from_str(&merged));
        return read.map_err(|error| {
            let text = error.to_string();
            text.rsplit_once(" at line ").map_or(&*text, |(what, _)| what).to_owned()
        });
    }
    serde_norway::from_str(text).map_err(|error| error.to_string())
}

/// Returns whether it has merged anything. It begins with the innermost maps, because the library misses a merge within a merged map.
fn merge(value: &mut Value) -> Result<bool, String> {
    let add = |any: bool, inner| Ok::<_, String>(merge(inner)? || any);
    let has_merged = match &mut *value {
        Value::Mapping(map) => map.values_mut().try_fold(false, add)?,
        Value::Sequence(items) => items.iter_mut().try_fold(false, add)?,
        _ => false,
    };
    if value.get("<<").is_none() {
        return Ok(has_merged);
    }
    value.apply_merge().map(|()| true).map_err(|error| format!("<<: {error}"))
}

impl Ranges {
    /// Returns the settings of ports with one text for each port of a range like `port=1-24,tag=10`.
    pub(super) fn expand(&mut self, ports: Vec<String>) -> Result<Vec<String>, String> {
        let mut all = Vec::new();
        for text in ports {
            let (mut numbers, mut rest, mut vlans) = (Vec::new(), Vec::new(), 0);
            for item in text.split([',', ' ', '\t']) {
                let (key, value) = item.split_once('=').unwrap_or(("", item));
                match port_range(value) {
                    Some(range) if key.eq_ignore_ascii_case("port") && numbers.is_empty() => {
                        numbers.extend(range)
                    }
                    range => {
                        vlans += range.map_or(0, Iterator::count);
                        rest.push(item);
                    }
                }
            }
            self.ports += numbers.len();
            self.bytes += numbers.len() * text.len() + numbers.len().max(1) * vlans * VLAN_BYTES;
            if self.ports > MAX_RANGED_PORTS || self.bytes > MAX_RANGED_BYTES {
                return Err(format!(
                    "ports: the file's ranges stand for more than {MAX_RANGED_PORTS} ports or {} MiB, which is the maximum; \
                     split it by switch, or write vlan_mode=trunk for all VLANs",
                    MAX_RANGED_BYTES >> 20
                ));
            }
            all.extend(numbers.iter().map(|port| format!("port={port},{}", rest.join(","))));
            all.extend(numbers.is_empty().then_some(text));
        }
        Ok(all)
    }
}
