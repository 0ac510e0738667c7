//! Values of header fields: numbers and addresses in JSON, octets in messages.

use super::ParseError;
use super::number::{parse, read_number};
use openflow::{FieldValue, MacAddr};
use serde_json::Value;
use std::fmt::Display;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

/// How the value of a field is written.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Form {
    /// A number of this many bytes.
    Number(usize),
    Mac,
    Ipv4,
    Ipv6,
}

impl Form {
    /// Returns how many bytes a value has.
    pub(super) fn bytes(self) -> usize {
        match self {
            Self::Number(bytes) => bytes,
            Self::Mac => 6,
            Self::Ipv4 => 4,
            Self::Ipv6 => 16,
        }
    }

    /// Reads `value` or `value/mask`.
    pub(super) fn read(
        self,
        name: &str,
        value: &Value,
    ) -> Result<(Vec<u8>, Option<Vec<u8>>), ParseError> {
        let halves = value.as_str().and_then(|text| text.split_once('/'));
        let Some((left, right)) = halves else { return Ok((self.octets(name, value)?, None)) };
        let octets = self.octets(name, &left.into())?;
        let mask = match (self, right.parse()) {
            (Self::Ipv4 | Self::Ipv6, Ok(length)) => prefix(octets.len(), length)
                .ok_or_else(|| ParseError::expected(name, "a shorter prefix", value))?,
            _ => self.octets(name, &right.into())?,
        };
        let octets = octets.iter().zip(&mask).map(|(octet, mask)| octet & mask);
        Ok((octets.collect(), Some(mask)))
    }

    fn octets(self, name: &str, value: &Value) -> Result<Vec<u8>, ParseError> {
        match self {
            Self::Number(bytes) => {
                let number: u64 = read_number(name, value)?;
                let octets = number.to_be_bytes();
                let (unused, octets) = octets.split_at(octets.len() - bytes);
                let fits = unused.iter().all(|octet| *octet == 0);
                let too_long = || {
                    ParseError::expected(name, &format!("a number of {} bits", 8 * bytes), value)
                };
                if fits { Ok(octets.to_vec()) } else { Err(too_long()) }
            }
            Self::Mac => address::<MacAddr>(name, "an Ethernet address", value),
            Self::Ipv4 => address::<Ipv4Addr>(name, "an IPv4 address", value),
            Self::Ipv6 => address::<Ipv6Addr>(name, "an IPv6 address", value),
        }
    }

    /// Returns a value as Ryu shows it: with a mask as a text.
    pub(super) fn render(self, octets: &[u8], mask: Option<&[u8]>) -> Value {
        match (self, mask) {
            (Self::Number(_), None) if octets.len() <= 8 => (number(octets) as u64).into(),
            (_, None) => self.text(octets).into(),
            (_, Some(mask)) => format!("{}/{}", self.text(octets), self.text(mask)).into(),
        }
    }

    pub(super) fn text(self, octets: &[u8]) -> String {
        let text = match self {
            Self::Number(_) => None,
            Self::Mac => render::<MacAddr>(octets),
            Self::Ipv4 => render::<Ipv4Addr>(octets),
            Self::Ipv6 => render::<Ipv6Addr>(octets),
        };
        text.unwrap_or_else(|| number(octets).to_string())
    }
}

fn address<T: FromStr + FieldValue>(
    name: &str,
    expected: &str,
    value: &Value,
) -> Result<Vec<u8>, ParseError> {
    let address: Option<T> = value.as_str().and_then(|text| text.parse().ok());
    let address = address.ok_or_else(|| ParseError::expected(name, expected, value))?;
    Ok(address.octets().as_ref().to_vec())
}

fn render<T: FieldValue + Display>(octets: &[u8]) -> Option<String> {
    T::from_octets(octets).map(|address| address.to_string())
}

/// Returns the mask of a prefix of `length` bits.
fn prefix(bytes: usize, length: usize) -> Option<Vec<u8>> {
    let ones = |byte: usize| match length.saturating_sub(8 * byte) {
        0 => 0,
        left @ 1..8 => 0xff << (8 - left),
        _ => 0xff,
    };
    (length <= 8 * bytes).then(|| (0..bytes).map(ones).collect())
}

/// Returns the number in network byte order; its last 16 bytes, if it has more.
fn number(octets: &[u8]) -> u128 {
    octets.iter().fold(0, |number, octet| number << 8 | u128::from(*octet))
}

/// Reads a VLAN as the value of its OXM field: in decimal it is an id and the packet has a tag, in hexadecimal it is the value itself.
pub(super) fn read_vlan(
    name: &str,
    value: &Value,
) -> Result<(Vec<u8>, Option<Vec<u8>>), ParseError> {
    let is_id = match value {
        Value::String(text) => text.parse::<u16>().is_ok() && parse(text).is_some(),
        _ => true,
    };
    let (mut octets, mask) = Form::Number(2).read(name, value)?;
    if is_id {
        octets[0] |= VLAN_PRESENT;
    }
    Ok((octets, mask))
}

/// Returns a VLAN as Ryu shows it.
pub(super) fn render_vlan(octets: &[u8], mask: Option<&[u8]>) -> Value {
    let value = number(octets);
    let present = u128::from(VLAN_PRESENT) << 8;
    let text = match mask {
        Some(mask) => format!("{value:#06x}/{:#06x}", number(mask)),
        None if value & present != 0 => (value & !present).to_string(),
        None => format!("{value:#06x}"),
    };
    text.into()
}

/// `OFPVID_PRESENT` in the first byte.
const VLAN_PRESENT: u8 = 0x10;
