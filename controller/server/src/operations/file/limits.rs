//! Limits of a file, checked before the YAML parser sees it.
//!
//! That parser keeps the whole document in memory, takes quadratic time for nested brackets, and copies every alias.

use crate::cost;
use serde::de::{
    self, DeserializeSeed, Deserializer, EnumAccess, MapAccess, SeqAccess, VariantAccess, Visitor,
};
use std::fmt;

/// Bytes of a file: about a million flows.
pub const MAX_BYTES: usize = 64 << 20;
/// Depth of brackets. A valid file has five levels.
const MAX_DEPTH: usize = 32;
/// Items of lists and entries of maps, all together.
const MAX_ITEMS: usize = 2_000_000;

/// Refuses a file of too many bytes.
pub fn check_length(bytes: usize) -> Result<(), String> {
    if bytes <= MAX_BYTES {
        return Ok(());
    }
    Err(format!(
        "it has more than {} MiB, which is the maximum; split it by switch",
        MAX_BYTES >> 20
    ))
}

/// Refuses too deep nesting and too many items. It looks at indicators outside of quotes and comments only.
pub fn check_shape(text: &str) -> Result<(), String> {
    check_length(text.len())?;
    let bytes = text.as_bytes();
    let (mut at, mut depth, mut items) = (0, 0_usize, 0);
    // A quote within a plain text is an ordinary character.
    let mut is_in_text = false;
    while at < bytes.len() {
        let byte = bytes[at];
        at += 1;
        match byte {
            b' ' | b'\t' => {}
            b'\n' | b'\r' => is_in_text = false,
            // Outside of brackets it may stand in a text of several lines, where nothing closes it.
            b'"' | b'\'' if !is_in_text => at = end_of_quote(bytes, at, byte, depth == 0),
            b'#' if at == 1 || bytes[at - 2].is_ascii_whitespace() => {
                at += bytes[at..].iter().take_while(|it| !matches!(it, b'\n' | b'\r')).count();
            }
            b'[' | b'{' if depth > 0 || !is_in_text => {
                (depth, items, is_in_text) = (depth + 1, items + 1, false)
            }
            b']' | b'}' => depth = depth.saturating_sub(1),
            // A value may follow an anchor, a tag or a document marker.
            b'&' | b'!' | b'-'
                if !is_in_text && (byte != b'-' || bytes[at..].starts_with(b"--")) =>
            {
                let is_name = |it: &&u8| !it.is_ascii_whitespace() && !b"[]{},".contains(it);
                at += bytes[at..].iter().take_while(is_name).count();
            }
            b',' if depth > 0 => (items, is_in_text) = (items + 1, false),
            b':' if depth > 0 && !is_in_text => {}
            b'-' | b'?' | b':' if bytes.get(at).is_none_or(u8::is_ascii_whitespace) => {
                (items, is_in_text) = (items + usize::from(depth == 0), false);
            }
            // A byte order mark or a Unicode space may precede a value.
            0x80.. => continue,
            _ => {
                is_in_text = true;
                continue;
            }
        }
        if depth > MAX_DEPTH {
            let line = bytes[..at].iter().filter(|it| **it == b'\n').count() + 1;
            return Err(format!(
                "line {line}: more than {MAX_DEPTH} levels of nesting, which is the maximum"
            ));
        }
        if items > MAX_ITEMS {
            return Err(format!(
                "it has more than {MAX_ITEMS} items, which is the maximum; split it by switch"
            ));
        }
    }
    Ok(())
}

/// Returns the position after the closing `quote`, or after the line if the quote `ends_with_line`.
fn end_of_quote(bytes: &[u8], mut at: usize, quote: u8, ends_with_line: bool) -> usize {
    while at < bytes.len() && bytes[at] != quote && !(ends_with_line && bytes[at] == b'\n') {
        at += if quote == b'"' && bytes[at] == b'\\' { 2 } else { 1 };
    }
    bytes.len().min(at + 1)
}

/// Refuses a document that exceeds the limits once its aliases are replaced.
pub fn check_aliases(text: &str) -> Result<(), String> {
    alias_cost(text).map(drop)
}

/// Does the same, and returns the memory that the document then takes; 0 if it has no aliases.
pub(super) fn alias_cost(text: &str) -> Result<usize, String> {
    // The parser copies the directive's prefix into every tag.
    if text.lines().any(|line| line.trim_start_matches('\u{feff}').starts_with("%TAG")) {
        return Err("it has the directive %TAG, which no section uses; remove it".to_owned());
    }
    let mut size = Size::default();
    if text.contains('&') && text.contains('*') {
        size.deserialize(serde_norway::Deserializer::from_str(text))
            .map_err(|error| error.to_string())?;
    }
    Ok(size.values * cost::YAML_VALUE + size.bytes * cost::BYTE)
}

/// The size of a document so far.
#[derive(Debug, Default)]
struct Size {
    values: usize,
    bytes: usize,
}

impl Size {
    fn add<E: de::Error>(&mut self, bytes: usize) -> Result<(), E> {
        (self.values, self.bytes) = (self.values + 1, self.bytes + bytes);
        if self.values <= MAX_ITEMS && self.bytes <= MAX_BYTES {
            return Ok(());
        }
        Err(E::custom(format!(
            "with its aliases replaced, it has more than {MAX_ITEMS} values or {} MiB, which is the maximum",
            MAX_BYTES >> 20
        )))
    }
}

impl<'de> DeserializeSeed<'de> for &mut Size {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, value: D) -> Result<(), D::Error> {
        value.deserialize_any(self)
    }
}

macro_rules! scalars {
    ($($method:ident($($kind:ty)?),)*) => {$(
        fn $method<E: de::Error>(self $(, _: $kind)?) -> Result<(), E> {
            self.add(0)
        }
    )*};
}

impl<'de> Visitor<'de> for &mut Size {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    scalars! {
        visit_unit(), visit_none(), visit_bool(bool), visit_f64(f64),
        visit_i64(i64), visit_u64(u64), visit_i128(i128), visit_u128(u128),
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<(), E> {
        self.add(text.len())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(&mut *self)?.is_some() {}
        self.add(0)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        while entries.next_key_seed(&mut *self)?.is_some() {
            entries.next_value_seed(&mut *self)?;
        }
        self.add(0)
    }

    /// Measures a value with a tag.
    fn visit_enum<A: EnumAccess<'de>>(self, tagged: A) -> Result<(), A::Error> {
        tagged.variant_seed(&mut *self)?.1.newtype_variant_seed(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn files_beyond_the_limits_are_refused() {
        for open in ["[", "{a: ", "{\"a\":", "[\"]\", ", "['it''s]', ", "[ # ]\n", "[it's, "] {
            let error = check_shape(&format!("switches: {}", open.repeat(200_000))).unwrap_err();
            assert!(error.contains("32 levels of nesting"), "{open}: {error}");
        }
        for start in ["", "\u{feff}", "--- ", "a: &b ", "- !c ", "a: |\n \"\nb: "] {
            assert!(check_shape(&format!("{start}{}", "[".repeat(99))).is_err(), "{start}");
        }
        for (start, item) in [("[", "0,"), ("", "- ")] {
            let error = check_shape(&format!("{start}{}", item.repeat(MAX_ITEMS + 1))).unwrap_err();
            assert!(error.contains("2000000 items"), "{item}: {error}");
        }
        let copies = |count| format!("a: &a {}\nb: [{}]", "x".repeat(100_000), "*a,".repeat(count));
        assert_eq!(check_aliases(&copies(10)), Ok(()));
        assert!(check_aliases(&copies(1_000)).unwrap_err().contains("aliases replaced"));
    }

    proptest! {
        /// The YAML and JSON writers are the judges of what stands within quotes.
        #[test]
        fn only_real_brackets_count(text in "[\\[\\]{}'\"\\\\#:, a-]{0,80}", depth in 1..2 * MAX_DEPTH) {
            let nested = (0..depth).fold(serde_json::json!(text), |inner, _| serde_json::json!([text, inner]));
            prop_assert_eq!(check_shape(&nested.to_string()).is_ok(), depth <= MAX_DEPTH);
            let names = serde_norway::to_string(&vec![format!("[{text}"); 2 * MAX_DEPTH]).unwrap();
            prop_assert_eq!(check_shape(&names), Ok(()));
        }
    }
}
