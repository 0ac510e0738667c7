//! The match of OpenFlow 1.0 (§5.2.3).

use super::number::V10_PORTS;
use super::octets::Form::{self, Ipv4, Ipv6, Mac, Number};
use super::v10::{ALL_WILDCARDS, MATCH, decode, fixed, octets_of};
use super::{Fields, ParseError};
use openflow::{FlowMod, Match};
use serde_json::{Map, Value};

/// A field of `struct ofp_match` (OpenFlow 1.0 §5.2.3).
struct Layout {
    name: &'static str,
    /// Its first byte.
    offset: usize,
    form: Form,
    /// Its lowest bit in the wildcards.
    bit: u32,
}

/// Reads a match.
pub(super) fn read(value: &Value) -> Result<Match, ParseError> {
    let names: Vec<_> = FIELDS.iter().map(|field| field.name).collect();
    let fields = Fields::of("match", value, &names)?;
    let mut wildcards = ALL_WILDCARDS;
    let mut fixed = [0; MATCH];
    for Layout { name, offset, form, bit } in FIELDS {
        let Some(value) = fields.get(name) else { continue };
        let (octets, mask) = match name {
            "in_port" => (octets_of(V10_PORTS.read(name, value)?, 2), None),
            _ => form.read(name, value)?,
        };
        let ignored = match (form, mask) {
            (_, None) => 0,
            (Ipv4, Some(mask)) => ignored_bits(&mask)
                .ok_or_else(|| ParseError::expected(name, "a prefix of 1 to 32 bits", value))?,
            (_, Some(_)) => {
                return Err(ParseError::expected(name, "a value without a mask", value));
            }
        };
        let bits = if form == Ipv4 { 0x3f } else { 1 };
        wildcards = wildcards & !(bits << bit) | ignored << bit;
        fixed[offset..offset + octets.len()].copy_from_slice(&octets);
    }
    fixed[..4].copy_from_slice(&wildcards.to_be_bytes());
    Ok(decode(fixed, &[])?.fields)
}

/// Returns the number of wildcarded low bits, if the mask is a prefix.
fn ignored_bits(mask: &[u8]) -> Option<u32> {
    let mask = mask.iter().fold(0, |all, octet| all << 8 | u32::from(*octet));
    let ignored = mask.trailing_zeros();
    (mask != 0 && mask.leading_ones() + ignored == 32).then_some(ignored)
}

/// Returns a match as Ryu shows it.
pub(super) fn render(fields: &Match) -> Value {
    let flow = FlowMod::add().with_match(fields.clone());
    let Some((fixed, _)) = fixed(flow) else { return Value::Null };
    let number = |offset: usize| u32::from_be_bytes([0, 1, 2, 3].map(|byte| fixed[offset + byte]));
    let wildcards = number(0);
    let mut all = Map::new();
    for Layout { name, offset, form, bit } in FIELDS {
        let octets = |bytes: usize| &fixed[offset..offset + bytes];
        let value = match form {
            Ipv4 => match wildcards >> bit & 0x3f {
                0 => form.render(octets(4), None),
                ignored @ 1..32 => format!("{}/{}", form.text(octets(4)), 32 - ignored).into(),
                _ => continue,
            },
            _ if wildcards >> bit & 1 != 0 => continue,
            Number(2) if name == "in_port" => V10_PORTS.render(number(offset) >> 16),
            Number(bytes) => form.render(octets(bytes), None),
            Mac | Ipv6 => form.render(octets(6), None),
        };
        all.insert(name.to_owned(), value);
    }
    all.into()
}

/// Returns the names of wildcards of a table.
///
/// Ryu takes each mask for the position of a bit, and names what it finds there. Scripts get the same from Baton.
pub(super) fn wildcards(wildcards: u32) -> Vec<&'static str> {
    const POSITIONS: [(u32, &str); 7] = [
        (1, "IN_PORT"),
        (2, "DL_VLAN"),
        (4, "DL_SRC"),
        (8, "NW_SRC_SHIFT"),
        (16, "DL_TYPE"),
        (6, "NW_DST_BITS"),
        (14, "NW_DST_SHIFT"),
    ];
    let set = POSITIONS.iter().filter(|(position, _)| wildcards >> position & 1 != 0);
    set.map(|(_, name)| *name).collect()
}

const fn field(name: &'static str, offset: usize, form: Form, bit: u32) -> Layout {
    Layout { name, offset, form, bit }
}

const FIELDS: [Layout; 12] = [
    field("in_port", 4, Number(2), 0),
    field("dl_src", 6, Mac, 2),
    field("dl_dst", 12, Mac, 3),
    field("dl_vlan", 18, Number(2), 1),
    field("dl_vlan_pcp", 20, Number(1), 20),
    field("dl_type", 22, Number(2), 4),
    field("nw_tos", 24, Number(1), 21),
    field("nw_proto", 25, Number(1), 5),
    field("nw_src", 28, Ipv4, 8),
    field("nw_dst", 32, Ipv4, 14),
    field("tp_src", 36, Number(2), 6),
    field("tp_dst", 38, Number(2), 7),
];
