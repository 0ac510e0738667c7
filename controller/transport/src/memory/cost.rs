//! The most memory that an input takes once it is parsed, found without parsing it.
//!
//! A parser's memory follows the number of values, not of bytes: `{a: 0},` takes 1,600 bytes. Separators also count within
//! quotes, where they separate the fields and actions of a flow.

use prost::encoding::{WireType, decode_key, decode_varint};

/// Returns the bytes for a file in YAML, before its aliases are replaced.
pub fn of_yaml(text: &[u8]) -> usize {
    let weight = |at: usize| {
        let is_before_space = || !text.get(at + 1).is_some_and(u8::is_ascii_graphic);
        let is_after_word = || at > 0 && text[at - 1].is_ascii_alphanumeric();
        match text[at] {
            b'{' | b'?' => YAML_VALUE,
            b':' if is_before_space() || !is_after_word() => YAML_VALUE,
            b'-' if is_before_space() => YAML_VALUE / 2,
            b'=' => ITEM,
            b'[' => YAML_VALUE / 2,
            b',' | b'|' | b'&' => YAML_VALUE / 4,
            b' ' | b'\t' | b'\n' if is_after_word() => ITEM,
            // Lines are listed, and other characters become escapes.
            ..b' ' | 0x7f.. => 4 * BYTE,
            _ => BYTE,
        }
    };
    (0..text.len()).map(weight).fold(0, usize::saturating_add)
}

/// Returns the bytes for a request in JSON.
pub fn of_json(text: &[u8]) -> usize {
    let weight = |at: usize| match text[at] {
        b'{' => 4 * ITEM,
        b'[' | b',' | b'|' => ITEM,
        b' ' if at > 0 && text[at - 1].is_ascii_alphanumeric() => ITEM,
        _ => BYTE,
    };
    (0..text.len()).map(weight).fold(0, usize::saturating_add)
}

/// Returns the bytes for a message of Protocol Buffers, and for the texts in it.
pub fn of_protobuf(message: &[u8]) -> usize {
    of_fields(message).saturating_add(of_json(message))
}

/// Returns the bytes for the fields of a message that may be messages themselves.
pub(crate) fn of_fields(message: &[u8]) -> usize {
    count_fields(message, MESSAGE_DEPTH).saturating_mul(2 * ITEM)
}

fn count_fields(mut message: &[u8], depth: usize) -> usize {
    let mut count = 0;
    while depth > 0
        && !message.is_empty()
        && let Ok((_, kind)) = decode_key(&mut message)
    {
        let length = match kind {
            WireType::Varint => decode_varint(&mut message).map(|_| 0),
            WireType::LengthDelimited => decode_varint(&mut message),
            WireType::ThirtyTwoBit => Ok(4),
            WireType::SixtyFourBit => Ok(8),
            WireType::StartGroup | WireType::EndGroup => Ok(0),
        };
        let Some(field) = length.ok().and_then(|length| message.split_off(..length as usize))
        else {
            break;
        };
        if kind == WireType::LengthDelimited {
            count += 1 + count_fields(field, depth - 1);
        }
    }
    count
}

/// Refuses JSON that an application's parser would fail on, because it nests too deeply.
pub fn check_depth(what: &str, json: &str) -> Result<(), String> {
    let (mut bytes, mut depth, mut is_quoted) = (json.bytes(), 0_usize, false);
    while let Some(byte) = bytes.next() {
        match (byte, is_quoted) {
            (b'"', _) => is_quoted = !is_quoted,
            (b'\\', true) => _ = bytes.next(),
            (b'[' | b'{', false) => depth += 1,
            (b']' | b'}', false) => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth > MAX_JSON_DEPTH {
            return Err(format!(
                "the {what} has more than {MAX_JSON_DEPTH} levels of nesting, which is the maximum: nothing was changed"
            ));
        }
    }
    Ok(())
}

/// The copies of one byte of text.
pub const BYTE: usize = 12;
/// The largest value of YAML, a map: its events in the parser, and its copies as YAML and as JSON.
pub const YAML_VALUE: usize = 1_500;
/// One flow of a parsed rule.
pub const RULE_FLOW: usize = 600;
/// An item of a list that has doubled its capacity.
const ITEM: usize = 200;
/// No message of the API nests deeper.
const MESSAGE_DEPTH: usize = 8;
/// `serde_json` reads no more.
const MAX_JSON_DEPTH: usize = 127;
