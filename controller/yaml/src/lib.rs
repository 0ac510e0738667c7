//! Reads and writes the YAML of all of Baton's files.
//!
//! [`parse`] makes a tree in which every scalar keeps its text and its line, and an alias shares its anchor's content. The tree thus
//! grows only with the text, and the caller learns what the aliases stand for before anything is copied. [`Value::read`] then lets each
//! field decide what its text means: `0x0a` and `10` are one VLAN, but two switches.

mod deserializer;
mod document;
mod events;
mod located;
mod spacing;
#[cfg(test)]
mod tests;
mod value;

pub use document::{Document, MAX_BYTES, Size, check_length, parse};
pub use located::Located;
pub use value::{Node, Value};

/// Reads a text as a `T`.
pub fn from_str<T: serde::de::DeserializeOwned>(text: &str) -> Result<T, String> {
    parse(text)?.root.read()
}

/// Writes a record as YAML, with each text on one line.
pub fn to_string(record: &impl serde::Serialize) -> Result<String, String> {
    let options = serde_saphyr::ser_options! { prefer_block_scalars: false };
    serde_saphyr::to_string_with_options(record, options).map_err(|error| error.to_string())
}
