//! Splits a stream into JSON objects. OVSDB has neither lengths nor separators.

use crate::error::Error;
use serde_json::Value;

/// The start of the next message. Each byte is scanned once, however the stream is split.
#[derive(Debug, Default)]
pub(crate) struct Framer {
    message: Vec<u8>,
    /// Open braces outside of strings.
    depth: usize,
    place: Place,
    /// The most memory that the values so far take once they are parsed.
    parsed_bytes: usize,
}

#[derive(Clone, Copy, Debug, Default)]
enum Place {
    #[default]
    Structure,
    String,
    Escape,
}

impl Framer {
    /// Takes the next byte, and returns the message that it completes.
    pub(crate) fn push(&mut self, byte: u8) -> Result<Option<Value>, Error> {
        if self.depth == 0 && byte != b'{' {
            return if byte.is_ascii_whitespace() { Ok(None) } else { Err(Error::NotJson) };
        }
        if self.message.len() == MAX_MESSAGE_BYTES {
            return Err(Error::LongMessage(MAX_MESSAGE_BYTES));
        }
        self.message.push(byte);
        self.parsed_bytes += match (self.place, byte) {
            (Place::Structure, b'{') => 700,
            (Place::Structure, b'[') => 180,
            (Place::Structure, b',' | b':') => 100,
            _ => 2,
        };
        match (self.place, byte) {
            (Place::Structure, b'{') => self.depth += 1,
            (Place::Structure, b'}') => self.depth -= 1,
            (Place::Structure, b'"') | (Place::Escape, _) => self.place = Place::String,
            (Place::String, b'"') => self.place = Place::Structure,
            (Place::String, b'\\') => self.place = Place::Escape,
            (Place::Structure | Place::String, _) => {}
        }
        if self.depth > 0 {
            return Ok(None);
        }
        let message = std::mem::take(&mut self.message);
        if std::mem::take(&mut self.parsed_bytes) > MAX_PARSED_BYTES {
            return Err(Error::LargeDatabase(MAX_PARSED_BYTES));
        }
        serde_json::from_slice(&message).map(Some).map_err(|_| Error::NotJson)
    }

    pub(crate) fn parsed_bytes(&self) -> usize {
        self.parsed_bytes
    }

    pub(crate) fn bytes(&self) -> usize {
        self.message.capacity()
    }
}

/// The first reply has all rows, and a controller's takes about 500 bytes.
const MAX_MESSAGE_BYTES: usize = 4 << 20;
/// The longest message of real rows takes less. One of tiny objects would take a hundred times its length.
const MAX_PARSED_BYTES: usize = 96 << 20;
