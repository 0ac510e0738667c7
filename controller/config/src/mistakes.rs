//! Diagnoses common TOML mistakes, and suggests the corrected line.

use toml::de::{DeTable, DeValue};

/// Explains a syntax error, and returns its line too.
pub(super) fn syntax_error(text: &str, error: &toml::de::Error) -> (String, usize) {
    let start = error.span().map_or(0, |span| span.start).min(text.len());
    let number = line_number(text, start);
    let line = text.lines().nth(number - 1).unwrap_or_default();
    let problem = match cause(line) {
        Some((cause, corrected)) => format!("{cause}: write {corrected}"),
        None => error.message().replace('\n', ", "),
    };
    (problem, number)
}

/// Explains a type error that missing or extra quotes cause.
pub(super) fn type_error(name: &str, message: &str) -> Option<String> {
    let (found, expected) = message.strip_prefix("invalid type: ")?.rsplit_once(", expected ")?;
    let (kind, value) = found.split_once(' ')?;
    let value = value.trim_matches(['"', '`']);
    let is_plain = value.parse::<i64>().is_ok() || value.parse::<bool>().is_ok();
    match kind {
        "string" if is_plain => Some(format!("must not be in quotes: write {name} = {value}")),
        "integer" | "floating" if expected.ends_with("string") => {
            let value = value.trim_start_matches("point `");
            Some(format!("{message}: write it in quotes, \"{value}\""))
        }
        _ => None,
    }
}

/// Returns the line of a key, like `node.id`, if the text has it.
pub(super) fn line_of(text: &str, key: &str) -> Option<usize> {
    let root = DeTable::parse(text).ok()?;
    let (mut table, mut rest) = (root.get_ref(), key);
    loop {
        let is_meant =
            |name: &str| rest.strip_prefix(name).filter(|it| it.is_empty() || it.starts_with('.'));
        let found =
            table.iter().find_map(|(name, value)| Some((name, value, is_meant(name.get_ref())?)));
        let (name, value, left) = found?;
        match (left.strip_prefix('.'), value.get_ref()) {
            (None, _) => return Some(line_number(text, name.span().start)),
            (Some(left), DeValue::Table(inner)) => (table, rest) = (inner, left),
            (Some(_), _) => return None,
        }
    }
}

fn line_number(text: &str, offset: usize) -> usize {
    text.as_bytes()[..offset].iter().filter(|&&byte| byte == b'\n').count() + 1
}

/// Returns why a line is invalid TOML, and its correction.
fn cause(line: &str) -> Option<(&'static str, String)> {
    let line = line.trim();
    if is_toml(line) {
        return None;
    }
    let straight: String = line.chars().map(straight).collect();
    let in_quotes =
        || straight.split_once('=').map(|(key, value)| format!("{key}= {}", quoted(value)));
    let equals = || straight.split_once(':').map(|(key, value)| format!("{key} ={value}"));
    let equals_quoted =
        || straight.split_once(':').map(|(key, value)| format!("{key} = {}", quoted(value)));
    let bare = || Some(straight.trim_end_matches([';', ',']).to_owned());
    let header = || Some(format!("[{}]", straight.trim_matches(['[', ']', ':', ' '])));
    let is_header = straight.starts_with('[') != straight.ends_with(']');
    [
        (
            "the quotes are typographic, as word processors make them",
            Some(straight.clone()).filter(|it| it != line),
        ),
        ("a line ends without ; or ,", bare()),
        ("text needs quotes", in_quotes()),
        ("a value follows an equals sign", equals()),
        ("a value follows an equals sign", equals_quoted()),
        ("a section name needs brackets", header().filter(|_| is_header)),
    ]
    .into_iter()
    .find_map(|(cause, corrected)| Some((cause, corrected.filter(|corrected| is_toml(corrected))?)))
}

fn is_toml(line: &str) -> bool {
    line.parse::<toml::Table>().is_ok()
}

/// Returns the straight quote for a typographic one.
fn straight(it: char) -> char {
    match it {
        '\u{201c}'..='\u{201f}' | '«' | '»' | '\u{2033}' | '\u{ff02}' => '"',
        '\u{2018}'..='\u{201b}' | '‹' | '›' | '\u{2032}' | '\u{ff07}' | '`' => '\'',
        _ => it,
    }
}

/// Quotes the bare words in a value, such as addresses and paths.
fn quoted(value: &str) -> String {
    let (value, comment) = value.split_once(" #").unwrap_or((value, ""));
    let is_nested = value.trim().starts_with(['{', '[']);
    let word = |word: &str| {
        let inner = word.trim();
        let is_value = inner.is_empty() || format!("a = {inner}").parse::<toml::Table>().is_ok();
        let is_key = is_nested && !inner.contains([':', '/', '.']);
        let is_broken = inner.contains(['=', '"', '\'']);
        if is_value || is_key || is_broken {
            word.to_owned()
        } else {
            word.replacen(inner, &format!("\"{inner}\""), 1)
        }
    };
    let written = if is_nested {
        value
            .split_inclusive(['{', '}', '[', ']', ',', '='])
            .map(|part| {
                let end = part.trim_end_matches(['{', '}', '[', ']', ',', '=']);
                word(end) + &part[end.len()..]
            })
            .collect()
    } else {
        word(value)
    };
    let written = written.trim();
    if comment.is_empty() { written.to_owned() } else { format!("{written} #{comment}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_corrected_line_is_suggested() {
        for (line, corrected) in [
            ("data_dir = “/var/lib/baton”", "data_dir = \"/var/lib/baton\""),
            ("data_dir = „/var/lib/baton“", "data_dir = \"/var/lib/baton\""),
            ("data_dir = ‘/var/lib/baton’", "data_dir = '/var/lib/baton'"),
            ("data_dir = \"/var/lib/baton”", "data_dir = \"/var/lib/baton\""),
            ("admin = 127.0.0.1:6655", "admin = \"127.0.0.1:6655\""),
            ("admin = 127.0.0.1:6655 # mine", "admin = \"127.0.0.1:6655\" # mine"),
            ("data_dir = ~/baton", "data_dir = \"~/baton\""),
            ("format = json", "format = \"json\""),
            (
                "members = { 1 = 10.0.0.1:6654, 2 = b:6654 }",
                "members = { 1 = \"10.0.0.1:6654\", 2 = \"b:6654\" }",
            ),
            ("versions = [1.0, OpenFlow/13]", "versions = [1.0, \"OpenFlow/13\"]"),
            ("id = 1;", "id = 1"),
            ("id: 1", "id = 1"),
            ("data_dir: /var/lib/baton", "data_dir = \"/var/lib/baton\""),
            ("[node", "[node]"),
        ] {
            let found = cause(line).map(|(_, corrected)| corrected);
            assert_eq!(found.as_deref(), Some(corrected), "{line}");
        }
        assert_eq!(cause("id = = 1"), None);
        assert_eq!(cause("???"), None);
    }

    #[test]
    fn a_key_has_a_line() {
        let text =
            "[node]\nid = 1\n\n[openflow.tables]\ns1 = 1\n\"a.b\" = 2\n[log]\nformat = \"text\"";
        for (key, line) in [
            ("node", Some(1)),
            ("node.id", Some(2)),
            ("openflow.tables.s1", Some(5)),
            ("openflow.tables.a.b", Some(6)),
            ("log.format", Some(8)),
            ("log.level", None),
            ("node.id.x", None),
            ("", None),
        ] {
            assert_eq!(line_of(text, key), line, "{key}");
        }
    }
}
