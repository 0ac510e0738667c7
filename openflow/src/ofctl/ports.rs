use std::borrow::Cow;
use std::fmt;

use super::text::Piece;
use super::{ParseError, Reason};
use crate::PortNo;
use crate::nicira::ShortPort;

/// The names of a switch's ports.
///
/// `()` has none: ports are numbers then, but for the reserved ones.
pub trait Ports {
    /// Returns the port that has this name, unless several have it.
    fn number(&self, name: &str) -> Option<PortNo>;

    /// Returns all ports that have this name. OpenFlow cuts names after 15 bytes, so they may be several.
    fn numbers(&self, name: &str) -> Vec<PortNo> {
        Vec::from_iter(self.number(name))
    }

    /// Returns the name of a port.
    fn name(&self, port: PortNo) -> Option<Cow<'_, str>>;

    /// Returns a port for the unknown name that `error` blames, so that the parser goes on. By default it fails.
    fn for_unknown(&self, error: ParseError) -> Result<PortNo, ParseError> {
        Err(error)
    }
}

impl Ports for () {
    fn number(&self, _: &str) -> Option<PortNo> {
        None
    }

    fn name(&self, _: PortNo) -> Option<Cow<'_, str>> {
        None
    }
}

/// Reads a port: a number, the name of a reserved one in any case, or a name of the switch's, with quotes
/// if it needs them.
pub(super) fn parse_port(piece: Piece<'_>, ports: &dyn Ports) -> Result<PortNo, ParseError> {
    port(piece.text(), ports).map_or_else(|| ports.for_unknown(unknown_port(piece)), Ok)
}

pub(super) fn unknown_port(piece: Piece<'_>) -> ParseError {
    let reserved = RESERVED.iter().map(|(name, _)| *name);
    piece.wrong(Reason::unknown("port", piece.text(), reserved))
}

/// As [`parse_port`], where there is room for 16 bits.
pub(super) fn parse_short_port(
    piece: Piece<'_>,
    ports: &dyn Ports,
) -> Result<ShortPort, ParseError> {
    let port = parse_port(piece, ports)?;
    ShortPort::of(port).ok_or_else(|| piece.wrong(Reason::TooWide { bits: 16 }))
}

/// Returns the port that a text names, if any.
pub(super) fn port(text: &str, ports: &dyn Ports) -> Option<PortNo> {
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        let number: u32 = text.parse().ok()?;
        // The reserved numbers of OpenFlow 1.0 stand for those of later versions.
        return Some(u16::try_from(number).map_or(PortNo(number), |short| ShortPort(short).into()));
    }
    let reserved = RESERVED.iter().find(|(name, _)| name.eq_ignore_ascii_case(text));
    let named = || match text.starts_with('"') {
        true => ports.number(&unquoted(text)?),
        false => ports.number(text),
    };
    reserved.map(|(_, port)| *port).or_else(named)
}

/// Returns the name of a port that stands in quotes, as `ovs-ofctl --names` prints it: `"s1-eth1"`.
pub fn unquoted(text: &str) -> Option<String> {
    unescaped(text.strip_prefix('"')?.strip_suffix('"')?)
}

/// Prints a port as `ovs-ofctl` does: by its name if it has one.
pub(super) struct ShownPort<'p>(pub(super) PortNo, pub(super) &'p dyn Ports);

impl fmt::Display for ShownPort<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ShownPort(port, ports) = *self;
        let is_reserved = RESERVED.iter().any(|(_, reserved)| *reserved == port);
        match ports.name(port).filter(|_| !is_reserved) {
            Some(name) => write_name(&name, f),
            // Open vSwitch has 16 bits, and shows the others that are reserved by them.
            None if !is_reserved && port >= PortNo::MAX => write!(f, "{}", port.0 & 0xffff),
            None => port.fmt(f),
        }
    }
}

/// Prints a name, with quotes if it is more than letters and digits.
fn write_name(name: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let is_plain = name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric());
    if is_plain {
        return f.write_str(name);
    }
    f.write_str("\"")?;
    for character in name.chars() {
        match character {
            '"' | '\\' => write!(f, "\\{character}")?,
            control if control.is_control() => write!(f, "\\u{:04x}", u32::from(control))?,
            other => write!(f, "{other}")?,
        }
    }
    f.write_str("\"")
}

/// Returns what stands between the quotes of a JSON string.
fn unescaped(text: &str) -> Option<String> {
    let mut name = String::with_capacity(text.len());
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        if character != '\\' {
            name.push(character);
            continue;
        }
        name.push(match characters.next()? {
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'b' => '\u{8}',
            'f' => '\u{c}',
            'u' => {
                let digits: String = characters.by_ref().take(4).collect();
                char::from_u32(u32::from_str_radix(&digits, 16).ok()?)?
            }
            other => other,
        });
    }
    Some(name)
}

const RESERVED: &[(&str, PortNo)] = &[
    ("IN_PORT", PortNo::IN_PORT),
    ("TABLE", PortNo::TABLE),
    ("NORMAL", PortNo::NORMAL),
    ("FLOOD", PortNo::FLOOD),
    ("ALL", PortNo::ALL),
    ("CONTROLLER", PortNo::CONTROLLER),
    ("LOCAL", PortNo::LOCAL),
    ("ANY", PortNo::ANY),
    ("UNSET", PortNo::UNSET),
    ("NONE", PortNo::ANY),
];

#[cfg(test)]
mod tests {
    use super::*;

    struct Named;

    impl Ports for Named {
        fn number(&self, name: &str) -> Option<PortNo> {
            ["eth1", "to \"b\""].iter().position(|known| *known == name).map(|at| PortNo(at as u32))
        }

        fn name(&self, port: PortNo) -> Option<Cow<'_, str>> {
            ["eth1", "to \"b\""].get(port.0 as usize).map(|&name| name.into())
        }
    }

    #[test]
    fn a_port_has_a_number_or_a_name() {
        for (text, expected) in [
            ("7", Some(PortNo(7))),
            ("65534", Some(PortNo::LOCAL)),
            ("4294967294", Some(PortNo::LOCAL)),
            ("local", Some(PortNo::LOCAL)),
            ("none", Some(PortNo::ANY)),
            ("eth1", Some(PortNo(0))),
            (r#""to \"b\"""#, Some(PortNo(1))),
            ("eth2", None),
            ("-1", None),
            ("4294967296", None),
            ("", None),
        ] {
            assert_eq!(port(text, &Named), expected, "{text}");
        }
    }

    #[test]
    fn what_is_printed_is_read() {
        for number in [0, 1, 5, PortNo::MAX.0, PortNo::LOCAL.0, PortNo::ANY.0] {
            let text = ShownPort(PortNo(number), &Named).to_string();
            assert_eq!(port(&text, &Named), Some(PortNo(number)), "{text}");
        }
        assert_eq!(ShownPort(PortNo(1), &Named).to_string(), r#""to \"b\"""#);
    }
}
