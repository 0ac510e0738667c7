//! The notation of a column's value (RFC 7047 §5.1). A value of an unexpected type reads as empty.

use serde_json::{Value, json};

/// Returns the elements of a set. A set of one may be written as that element.
fn elements(value: &Value) -> &[Value] {
    match value[1].as_array() {
        Some(elements) if value[0] == "set" => elements,
        _ => std::slice::from_ref(value),
    }
}

/// Returns the value of an optional column, or null.
pub(crate) fn optional(value: &Value) -> &Value {
    elements(value).first().unwrap_or(&Value::Null)
}

/// Returns the value of `key` in a map, or null.
pub(crate) fn entry<'a>(map: &'a Value, key: &str) -> &'a Value {
    let mut pairs = map[1].as_array().into_iter().flatten();
    pairs.find(|pair| pair[0] == key).map_or(&Value::Null, |pair| &pair[1])
}

/// Returns a string in a form that is safe to print.
pub(crate) fn text(value: &Value) -> String {
    let chars = optional(value).as_str().unwrap_or_default().chars();
    chars.filter(|char| !char.is_control()).take(MAX_TEXT_CHARS).collect()
}

/// Returns the rows that a column refers to.
pub(crate) fn uuids(value: &Value) -> Vec<String> {
    elements(value).iter().filter_map(|uuid| uuid[1].as_str()).map(str::to_owned).collect()
}

/// Returns the condition that selects one row.
pub(crate) fn row(uuid: &str) -> Value {
    json!([["_uuid", "==", ["uuid", uuid]]])
}

/// Room for the longest host name in a target or a mark.
const MAX_TEXT_CHARS: usize = 320;
