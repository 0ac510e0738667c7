//! Normalises configuration text from editors, spreadsheets, web pages and chat programs.
//!
//! It removes byte order marks, foreign line endings, Unicode spaces and Markdown fences. Line numbers stay the same.

/// Returns the text of a file: in UTF-8, or in UTF-16, as Windows saves "Unicode".
pub fn decode(bytes: &[u8]) -> Result<String, String> {
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> =
            bytes.chunks(2).map(|it| unit([it[0], *it.get(1).unwrap_or(&0)])).collect();
        String::from_utf16(&units).map_err(|_| "is damaged UTF-16; save it as UTF-8".to_owned())
    };
    match bytes {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        // A configuration begins with a character of ASCII, whose other byte is zero.
        [1..=u8::MAX, 0, ..] => utf16(bytes, u16::from_le_bytes),
        [0, 1..=u8::MAX, ..] => utf16(bytes, u16::from_be_bytes),
        _ => match std::str::from_utf8(bytes) {
            Ok(text) => Ok(text.to_owned()),
            Err(error) => {
                let before = &bytes[..error.valid_up_to()];
                let byte = bytes[error.valid_up_to()];
                let line = before.iter().filter(|&&byte| byte == b'\n').count() + 1;
                Err(format!("line {line}: byte 0x{byte:02x} is not UTF-8; save the file as UTF-8"))
            }
        },
    }
}

/// Normalises a text for the TOML and YAML parsers.
pub fn tidy(text: &str) -> String {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let text = text.replace("\r\n", "\n").replace(['\r', '\u{85}', '\u{2028}', '\u{2029}'], "\n");
    without_fence(&plain_spaces(&text))
}

/// Empties the lines around a code block of Markdown, if the text is one.
fn without_fence(text: &str) -> String {
    let mut lines: Vec<&str> = text.split('\n').collect();
    let has_text = |line: &&str| !line.trim().is_empty();
    let first = lines.iter().position(has_text).unwrap_or_default();
    let opens = |mark: &&str| lines[first].trim_start().starts_with(mark);
    let Some(fence) = ["```", "~~~"].into_iter().find(opens) else { return text.to_owned() };
    lines[first] = "";
    if let Some(last) = lines.iter().rposition(has_text).filter(|&it| lines[it].trim() == fence) {
        lines[last] = "";
    }
    lines.join("\n")
}

/// Replaces Unicode spaces by ASCII spaces, except in strings and comments.
fn plain_spaces(text: &str) -> String {
    let mut within = None;
    let mut escaped = false;
    let plain = |it: char| {
        match (within, it) {
            (None, '"' | '\'' | '#') => within = Some(it),
            (Some('#'), '\n') => within = None,
            (Some(quote @ ('"' | '\'')), _) if it == quote && !escaped => within = None,
            _ => {}
        }
        escaped = within == Some('"') && it == '\\' && !escaped;
        let is_space = !it.is_ascii() && it.is_whitespace() || ZERO_WIDTH.contains(&it);
        if within.is_none() && is_space { ' ' } else { it }
    };
    text.chars().map(plain).collect()
}

/// Zero-width characters, which web pages and chat programs insert.
const ZERO_WIDTH: [char; 3] = ['\u{200b}', '\u{2060}', '\u{feff}'];

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# für ann\n[node]\nid = 1\n";

    #[test]
    fn utf8_and_utf16_decode_to_the_same_text() {
        let utf16 = |mark: &str, bytes: fn(u16) -> [u8; 2]| {
            format!("{mark}{TEXT}").encode_utf16().flat_map(bytes).collect::<Vec<u8>>()
        };
        for bytes in [
            TEXT.as_bytes().to_vec(),
            format!("\u{feff}{TEXT}").into_bytes(),
            utf16("\u{feff}", u16::to_le_bytes),
            utf16("\u{feff}", u16::to_be_bytes),
            utf16("", u16::to_le_bytes),
            utf16("", u16::to_be_bytes),
        ] {
            assert_eq!(decode(&bytes).map(|text| tidy(&text)), Ok(TEXT.to_owned()), "{bytes:?}");
        }
        let latin = decode(b"[node]\n# f\xfcr ann\n").unwrap_err();
        assert_eq!(latin, "line 2: byte 0xfc is not UTF-8; save the file as UTF-8");
        assert!(decode(b"\xff\xfe\x00\xd8").unwrap_err().contains("UTF-16"));
        assert_eq!(decode(b""), Ok(String::new()));
    }

    #[test]
    fn normalising_keeps_line_numbers() {
        for (text, expected) in [
            ("a = 1\r\nb = 2\r\n", "a = 1\nb = 2\n"),
            ("a = 1\rb = 2\r", "a = 1\nb = 2\n"),
            ("\u{a0}a\u{a0}=\u{202f}1\u{200b}", " a = 1 "),
            ("```toml\na = 1\n```\n", "\na = 1\n\n"),
            ("\n  ```\na = 1\n", "\n\na = 1\n"),
            ("~~~\na = 1\n~~~", "\na = 1\n"),
        ] {
            assert_eq!(tidy(text), expected, "{text:?}");
        }
    }

    #[test]
    fn strings_and_comments_stay_as_they_are() {
        for text in [
            "a = \"/my\u{a0}files\"\u{20}# \u{a0}\n",
            "a = '\\' # it's\u{a0}so\n",
            "a = \"\\\"\u{a0}\"\n",
            "a = \"\\\\\"\nb = \"\u{a0}\"",
        ] {
            assert_eq!(tidy(text), text);
        }
    }
}
