//! Numbers as Ryu accepts them: JSON numbers, strings for Python's `int(text, 0)`, and names of reserved values.

use super::ParseError;
use serde_json::Value;

/// Reads a number that fits into `T`.
pub(in crate::ofctl) fn read_number<T: TryFrom<u64>>(
    name: &str,
    value: &Value,
) -> Result<T, ParseError> {
    let number = match value {
        Value::Number(number) => number.as_u64(),
        Value::String(text) => parse(text),
        _ => None,
    };
    let number =
        number.ok_or_else(|| ParseError::expected(name, "a non-negative number", value))?;
    T::try_from(number).map_err(|_| {
        ParseError::expected(
            name,
            &format!("a number of {} bits at most", 8 * size_of::<T>()),
            value,
        )
    })
}

/// Parses a decimal number without leading zeroes, or one with the prefix `0x`, `0o` or `0b`.
pub(super) fn parse(text: &str) -> Option<u64> {
    let text = text.trim().to_ascii_lowercase();
    let radixes = [("0x", 16), ("0o", 8), ("0b", 2)];
    let prefixed =
        radixes.iter().find_map(|(prefix, radix)| Some((text.strip_prefix(prefix)?, *radix)));
    let (digits, radix) = prefixed.unwrap_or((&text, 10));
    let is_number = !digits.is_empty() && digits.chars().all(|digit| digit.is_digit(radix));
    let has_zeroes = radix == 10 && digits.starts_with('0') && !digits.trim_matches('0').is_empty();
    (is_number && !has_zeroes).then(|| u64::from_str_radix(digits, radix).ok()).flatten()
}

/// Reserved values of one type, like the port `FLOOD`.
#[derive(Debug)]
pub(in crate::ofctl) struct Reserved {
    /// The optional prefix of a name, like `OFPP_`.
    prefix: &'static str,
    names: &'static [(&'static str, u32)],
}

impl Reserved {
    /// Reads a number or a name.
    pub(in crate::ofctl) fn read(&self, field: &str, value: &Value) -> Result<u32, ParseError> {
        let name = value.as_str().map(str::to_ascii_uppercase).unwrap_or_default();
        let name = name.strip_prefix(self.prefix).unwrap_or(&name);
        match self.names.iter().find(|(known, _)| *known == name) {
            Some((_, number)) => Ok(*number),
            None if value.as_str().is_some_and(|text| parse(text).is_none()) => {
                let names: Vec<_> = self.names.iter().map(|(name, _)| *name).collect();
                let expected = format!("a number or one of {}", names.join(", "));
                Err(ParseError::expected(field, &expected, value))
            }
            None => read_number(field, value),
        }
    }

    /// Returns the name of a number, or the number if it has none.
    pub(in crate::ofctl) fn render(&self, number: u32) -> Value {
        let known = self.names.iter().find(|(_, known)| *known == number);
        known.map_or(number.into(), |(name, _)| (*name).into())
    }

    /// Like [`Self::render`], but returns a string.
    pub(super) fn text(&self, number: u32) -> String {
        let known = self.names.iter().find(|(_, known)| *known == number);
        known.map_or_else(|| number.to_string(), |(name, _)| (*name).to_owned())
    }
}

/// Ports from OpenFlow 1.1 on.
pub(in crate::ofctl) const PORTS: Reserved = Reserved {
    prefix: "OFPP_",
    names: &[
        ("MAX", 0xffff_ff00),
        ("IN_PORT", 0xffff_fff8),
        ("TABLE", 0xffff_fff9),
        ("NORMAL", 0xffff_fffa),
        ("FLOOD", 0xffff_fffb),
        ("ALL", 0xffff_fffc),
        ("CONTROLLER", 0xffff_fffd),
        ("LOCAL", 0xffff_fffe),
        ("ANY", 0xffff_ffff),
    ],
};
/// Ports of OpenFlow 1.0.
pub(super) const V10_PORTS: Reserved = Reserved {
    prefix: "OFPP_",
    names: &[
        ("MAX", 0xff00),
        ("IN_PORT", 0xfff8),
        ("TABLE", 0xfff9),
        ("NORMAL", 0xfffa),
        ("FLOOD", 0xfffb),
        ("ALL", 0xfffc),
        ("CONTROLLER", 0xfffd),
        ("LOCAL", 0xfffe),
        ("NONE", 0xffff),
    ],
};
/// Flow tables.
pub(super) const TABLES: Reserved =
    Reserved { prefix: "OFPTT_", names: &[("MAX", 0xfe), ("ALL", 0xff)] };
/// Groups.
pub(in crate::ofctl) const GROUPS: Reserved = Reserved {
    prefix: "OFPG_",
    names: &[("MAX", 0xffff_ff00), ("ALL", 0xffff_fffc), ("ANY", 0xffff_ffff)],
};
/// Meters.
pub(in crate::ofctl) const METERS: Reserved = Reserved {
    prefix: "OFPM_",
    names: &[
        ("MAX", 0xffff_0000),
        ("SLOWPATH", 0xffff_fffd),
        ("CONTROLLER", 0xffff_fffe),
        ("ALL", 0xffff_ffff),
    ],
};
/// Queues.
pub(in crate::ofctl) const QUEUES: Reserved =
    Reserved { prefix: "OFPQ_", names: &[("ALL", 0xffff_ffff)] };
/// Bytes of a packet that go to the controller.
pub(super) const LENGTHS: Reserved =
    Reserved { prefix: "OFPCML_", names: &[("MAX", 0xffe5), ("NO_BUFFER", 0xffff)] };

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_number_may_be_a_text_as_python_reads_it() {
        for (text, number) in [("10", 10), ("0x0800", 2048), (" 0b11 ", 3), ("0", 0), ("000", 0)] {
            assert_eq!(parse(text), Some(number), "{text}");
        }
        for text in ["", "-1", "010", "0x", "1.5", "ten", "+1", "0x1_0"] {
            assert_eq!(parse(text), None, "{text}");
        }
        assert_eq!(read_number("priority", &json!("0xff")), Ok(255_u16));
        let error = read_number::<u16>("priority", &json!(70_000)).unwrap_err();
        assert_eq!(error.to_string(), "priority: expected a number of 16 bits at most, not 70000");
    }

    #[test]
    fn a_reserved_number_has_a_name_with_or_without_its_prefix() {
        for port in [json!("FLOOD"), json!("ofpp_flood"), json!(0xffff_fffb_u32)] {
            assert_eq!(PORTS.read("port", &port), Ok(0xffff_fffb));
        }
        assert_eq!((PORTS.render(0xffff_fffb), PORTS.render(2)), (json!("FLOOD"), json!(2)));
        let error = PORTS.read("port", &json!("FLOD")).unwrap_err().to_string();
        assert!(error.contains("FLOOD") && error.contains("\"FLOD\""), "{error}");
    }
}
