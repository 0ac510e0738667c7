//! Python's dialect of JSON: Ryu reads the body of a change as a Python literal.
//!
//! ```text
//! {'dpid': 1, 'match': {'dl_type': 0x800},}  ──>  {"dpid": 1, "match": {"dl_type": 2048}}
//! ```

use super::json::ParseError;
use serde::Serialize;
use serde_json::Value;
use serde_json::ser::{Formatter, Serializer};
use std::io::{self, Write};

/// Reads a body as JSON, or else as a Python literal. An empty body is `Null`.
pub(super) fn read(body: &[u8]) -> Result<Value, ParseError> {
    if body.iter().all(u8::is_ascii_whitespace) {
        return Ok(Value::Null);
    }
    let error = match serde_json::from_slice(body) {
        Ok(value) => return Ok(value),
        Err(error) => error,
    };
    let literal = std::str::from_utf8(body).ok().and_then(to_json);
    let literal = literal.and_then(|text| serde_json::from_str(&text).ok());
    literal.ok_or_else(|| ParseError::new("the body", error.to_string()))
}

/// Converts a Python literal to JSON; other text passes through.
fn to_json(literal: &str) -> Option<String> {
    let (mut json, mut rest) = (String::new(), literal);
    while let Some(next) = rest.chars().next() {
        let length = match next {
            '\'' | '"' => {
                let (text, length) = string(&rest[1..], next)?;
                json.push_str(&serde_json::to_string(&text).ok()?);
                length + 1
            }
            ')' | ']' | '}' => {
                let last = json.trim_end().strip_suffix(',').map(str::len);
                json.truncate(last.unwrap_or(json.len()));
                json.push(if next == ')' { ']' } else { next });
                1
            }
            next if next.is_ascii_alphanumeric() => {
                let end = rest.find(|it: char| !it.is_ascii_alphanumeric()).unwrap_or(rest.len());
                json.push_str(&word(&rest[..end], &rest[end..]));
                end
            }
            next => {
                json.push(if next == '(' { '[' } else { next });
                next.len_utf8()
            }
        };
        rest = &rest[length..];
    }
    Some(json)
}

/// Returns the text up to its closing quote, and the length of both.
fn string(rest: &str, quote: char) -> Option<(String, usize)> {
    let (mut text, mut escaped) = (String::new(), false);
    for (at, next) in rest.char_indices() {
        match next {
            next if escaped && matches!(next, '\\' | '\'' | '"') => text.push(next),
            // Requests need no other escapes.
            _ if escaped => return None,
            '\\' => {}
            next if next == quote => return Some((text, at + 1)),
            next => text.push(next),
        }
        escaped = next == '\\' && !escaped;
    }
    None
}

/// Returns a name or a number in JSON.
fn word(word: &str, behind: &str) -> String {
    let hexadecimal = word.strip_prefix("0x").map(|digits| u64::from_str_radix(digits, 16));
    match (word, hexadecimal) {
        ("True", _) => "true".to_owned(),
        ("False", _) => "false".to_owned(),
        ("None", _) => "null".to_owned(),
        // Unicode strings of Python 2.
        ("u", _) if behind.starts_with(['\'', '"']) => String::new(),
        (_, Some(Ok(number))) => number.to_string(),
        _ => word.to_owned(),
    }
}

/// Serializes a value with the spacing of Python's `json`, because scripts may search the text.
pub(super) fn write(value: &Value) -> Vec<u8> {
    let mut text = Vec::new();
    // Writing into memory does not fail, and every value can be written.
    let _ = value.serialize(&mut Serializer::with_formatter(&mut text, Spaced));
    text
}

struct Spaced;

impl Formatter for Spaced {
    fn begin_array_value<W: ?Sized + Write>(&mut self, to: &mut W, first: bool) -> io::Result<()> {
        to.write_all(if first { b"" } else { b", " })
    }

    fn begin_object_key<W: ?Sized + Write>(&mut self, to: &mut W, first: bool) -> io::Result<()> {
        to.write_all(if first { b"" } else { b", " })
    }

    fn begin_object_value<W: ?Sized + Write>(&mut self, to: &mut W) -> io::Result<()> {
        to.write_all(b": ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_literal_of_python_is_read_like_json() {
        for (text, value) in [
            ("", Value::Null),
            (r#"{"dpid": 1}"#, json!({ "dpid": 1 })),
            (
                "{'dpid': 1, 'match': {'dl_type': 0x800,},}",
                json!({ "dpid": 1, "match": { "dl_type": 2048 } }),
            ),
            (
                "{u'a': (True, False, None), \"b\": 'it\\'s 0x1'}",
                json!({ "a": [true, false, null], "b": "it's 0x1" }),
            ),
            ("{'a': 'b\"c', 'd': [1 , ]}", json!({ "a": "b\"c", "d": [1] })),
        ] {
            assert_eq!(read(text.as_bytes()), Ok(value), "{text}");
        }
        for text in ["{", "{'dpid': 1", "{'a': '\\n'}", "dpid=1", "{'dpid': one}", "\u{1f600}", "'"]
        {
            let error = read(text.as_bytes()).unwrap_err().to_string();
            assert!(error.starts_with("the body: "), "{text}: {error}");
        }
        assert!(read(&[0xff, 0xfe]).is_err());
    }

    #[test]
    fn an_answer_has_the_spaces_of_python() {
        let value = json!({ "1": [{ "actions": ["OUTPUT:2"], "priority": 1 }, 2], "2": {} });
        let text = r#"{"1": [{"actions": ["OUTPUT:2"], "priority": 1}, 2], "2": {}}"#;
        assert_eq!(String::from_utf8(write(&value)).unwrap(), text);
    }
}
