//! The text of a field's value, with its mask.

use std::fmt::{self, Display};
use std::net::{Ipv4Addr, Ipv6Addr};

use super::asked::Bits;
use super::fields::{FieldInfo, Style, ones};
use super::flags::{self, Flags};
use super::number::{number, parse_octets, parse_u16};
use super::ports::{ShownPort, parse_port, parse_short_port};
use super::text::Piece;
use super::{ParseError, Ports, Reason};
use crate::nicira::ShortPort;
use crate::{MacAddr, PortNo};

/// Reads `value` or `value/mask`; `*` asks for nothing.
pub(super) fn parse_value(
    field: &FieldInfo,
    piece: Piece<'_>,
    ports: &dyn Ports,
) -> Result<Bits, ParseError> {
    if piece.text() == "*" {
        return Ok(Bits::ANY);
    }
    let bits = match field.style {
        Style::Decimal | Style::Hex => masked(piece, u128::MAX, |piece| {
            Ok(number(&parse_octets(piece, 8 * u16::from(field.bytes))?))
        })?,
        Style::Mac => masked(piece, ones(48), parse_mac)?,
        Style::Ipv4 => masked_address(piece, 32, parse_ipv4)?,
        Style::Ipv6 => masked_address(piece, 128, parse_ipv6)?,
        Style::ShortPort => Bits::exact(parse_short_port(piece, ports)?.0.into()),
        Style::Port => Bits::exact(parse_port(piece, ports)?.0.into()),
        Style::Frag => parse_fragment(piece)?,
        Style::CtState => flags::parse(piece, &Flags::CT_STATE)?,
        Style::TunFlags => flags::parse(piece, &Flags::TUNNEL)?,
        Style::TcpFlags => flags::parse(piece, &Flags::TCP)?,
        Style::PacketType => Bits::exact(parse_packet_type(piece)?),
    };
    let is_whole = bits.mask & ones(field.bits) == ones(field.bits);
    if !field.maskable && !is_whole && bits.mask != 0 {
        return Err(piece.wrong(Reason::Mask));
    }
    Ok(bits)
}

/// Reads a value without a mask.
pub(super) fn parse_exact(
    field: &FieldInfo,
    piece: Piece<'_>,
    ports: &dyn Ports,
) -> Result<u128, ParseError> {
    let bits = parse_value(field, piece, ports)?;
    let is_whole = bits.mask & ones(field.bits) == ones(field.bits);
    if is_whole { Ok(bits.value) } else { Err(piece.expected("a value without a mask")) }
}

fn masked(
    piece: Piece<'_>,
    whole: u128,
    parse: impl Fn(Piece<'_>) -> Result<u128, ParseError>,
) -> Result<Bits, ParseError> {
    match piece.split_once("/") {
        Some((value, mask)) => Ok(Bits { value: parse(value)?, mask: parse(mask)? }),
        None => Ok(Bits { value: parse(piece)?, mask: whole }),
    }
}

/// Reads an address and perhaps a mask or the length of a prefix. The first byte alone will do before a slash, as in `10/8` and `0/0`.
fn masked_address(
    piece: Piece<'_>,
    bits: u16,
    parse: fn(Piece<'_>) -> Result<u128, ParseError>,
) -> Result<Bits, ParseError> {
    let Some((address, mask)) = piece.split_once("/") else {
        return Ok(Bits { value: parse(piece)?, mask: ones(bits) });
    };
    let value = match address.text().parse::<u8>() {
        Ok(first) => u128::from(first) << (bits - 8),
        Err(_) => parse(address)?,
    };
    let is_length = mask.text().len() <= 3 && mask.text().bytes().all(|b| b.is_ascii_digit());
    let mask = match mask.text().parse::<u16>() {
        _ if !is_length => parse(mask)?,
        Ok(length) if length <= bits => ones(bits) & !ones(bits - length),
        _ => return Err(mask.wrong(Reason::Range { min: 0, max: bits.into() })),
    };
    Ok(Bits { value, mask })
}

fn parse_mac(piece: Piece<'_>) -> Result<u128, ParseError> {
    let wrong = || piece.expected("an Ethernet address, such as 02:00:00:00:00:01");
    let digit = |byte: u8| char::from(byte).to_digit(16);
    let mut octets = piece.text().as_bytes().split(|byte| *byte == b':').map(|pair| match *pair {
        [low] => digit(low),
        [high, low] => Some(digit(high)? << 4 | digit(low)?),
        _ => None,
    });
    let address = (0..6).try_fold(0, |address, _| Some(address << 8 | u128::from(octets.next()??)));
    address.filter(|_| octets.next().is_none()).ok_or_else(wrong)
}

pub(super) fn parse_ipv4(piece: Piece<'_>) -> Result<u128, ParseError> {
    let address: Option<Ipv4Addr> = piece.text().parse().ok();
    let address = address.ok_or_else(|| piece.expected("an IPv4 address, such as 10.0.0.1"))?;
    Ok(address.to_bits().into())
}

pub(super) fn parse_ipv6(piece: Piece<'_>) -> Result<u128, ParseError> {
    let address: Option<Ipv6Addr> = piece.text().parse().ok();
    let address = address.ok_or_else(|| piece.expected("an IPv6 address, such as fe80::1"))?;
    Ok(address.to_bits())
}

fn parse_fragment(piece: Piece<'_>) -> Result<Bits, ParseError> {
    let known = FRAGMENTS.iter().find(|(name, _)| name.eq_ignore_ascii_case(piece.text()));
    let bits = known.map(|(_, bits)| *bits);
    bits.ok_or_else(|| piece.expected("no, yes, first, later or not_later"))
}

/// Reads `(namespace,type)`.
fn parse_packet_type(piece: Piece<'_>) -> Result<u128, ParseError> {
    let expected = || piece.expected("(namespace,type), such as (1,0x800)");
    let (_, inner) = piece.split_once("(").ok_or_else(expected)?;
    let (inner, rest) = inner.split_once(")").ok_or_else(expected)?;
    let (namespace, kind) = inner.split_once(",").ok_or_else(expected)?;
    if !rest.is_empty() || !piece.text().starts_with('(') {
        return Err(expected());
    }
    Ok(u128::from(parse_u16(namespace.trim())?) << 16 | u128::from(parse_u16(kind.trim())?))
}

/// A field's value and mask, as `set_field` and `learn` print them.
pub(super) struct ShownValue<'v> {
    pub(super) field: &'v FieldInfo,
    pub(super) bits: Bits,
    pub(super) ports: &'v dyn Ports,
}

impl Display for ShownValue<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ShownValue { field, bits: Bits { value, mask }, ports } = *self;
        let width = ones(8 * u16::from(field.bytes));
        let mask = mask & width;
        if mask == 0 {
            return f.write_str("ANY");
        }
        let is_masked = mask != width;
        match field.style {
            Style::Port => ShownPort(PortNo(value as u32), ports).fmt(f),
            Style::ShortPort => ShownPort(ShortPort(value as u16).into(), ports).fmt(f),
            Style::Decimal if is_masked => write!(f, "{value}/{mask:#x}"),
            Style::Decimal => write!(f, "{value}"),
            Style::Hex => write_masked_hex(f, value, is_masked.then_some(mask)),
            Style::Mac => {
                MacShown(value).fmt(f)?;
                if is_masked { write!(f, "/{}", MacShown(mask)) } else { Ok(()) }
            }
            Style::Ipv4 => write_ipv4(f, self.bits),
            Style::Ipv6 => write_ipv6(f, self.bits),
            Style::Frag => f.write_str(fragment_name(self.bits)),
            Style::CtState => flags::write(f, &Flags::CT_STATE, Bits { value, mask }),
            Style::TunFlags => flags::write(f, &Flags::TUNNEL, Bits { value, mask }),
            Style::TcpFlags => flags::write(f, &Flags::TCP, Bits { value, mask }),
            Style::PacketType => write!(f, "packet_type=({},{:#x})", value >> 16, value & 0xffff),
        }
    }
}

/// Prints a number as `%#x` does: 0 has no `0x`.
pub(super) struct Hex(pub(super) u128);

impl Display for Hex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == 0 { f.write_str("0") } else { write!(f, "{:#x}", self.0) }
    }
}

pub(super) fn write_masked_hex(
    f: &mut fmt::Formatter<'_>,
    value: u128,
    mask: Option<u128>,
) -> fmt::Result {
    Hex(value).fmt(f)?;
    mask.map_or(Ok(()), |mask| write!(f, "/{}", Hex(mask)))
}

/// Prints an Ethernet address.
pub(super) struct MacShown(pub(super) u128);

impl Display for MacShown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [.., a, b, c, d, e, g] = self.0.to_be_bytes();
        MacAddr([a, b, c, d, e, g]).fmt(f)
    }
}

/// Prints an address with the length of its prefix, or its mask if that is none.
pub(super) fn write_ipv4(f: &mut fmt::Formatter<'_>, bits: Bits) -> fmt::Result {
    let (value, mask) = (bits.value as u32, bits.mask as u32);
    Ipv4Addr::from(value).fmt(f)?;
    match mask {
        u32::MAX => Ok(()),
        mask if mask.leading_ones() + mask.trailing_zeros() == 32 => {
            write!(f, "/{}", mask.leading_ones())
        }
        mask => write!(f, "/{}", Ipv4Addr::from(mask)),
    }
}

/// Prints an address as C does: its last four bytes as an IPv4 address if 96 zeroes stand before them.
pub(super) struct Ipv6Shown(pub(super) u128);

impl Display for Ipv6Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match u32::try_from(self.0) {
            Ok(low) if low > 0xffff => write!(f, "::{}", Ipv4Addr::from(low)),
            _ => Ipv6Addr::from(self.0).fmt(f),
        }
    }
}

/// As [`write_ipv4`].
pub(super) fn write_ipv6(f: &mut fmt::Formatter<'_>, bits: Bits) -> fmt::Result {
    Ipv6Shown(bits.value).fmt(f)?;
    match bits.mask {
        u128::MAX => Ok(()),
        mask if mask.leading_ones() + mask.trailing_zeros() == 128 => {
            write!(f, "/{}", mask.leading_ones())
        }
        mask => write!(f, "/{}", Ipv6Shown(mask)),
    }
}

/// Returns what `nw_frag` is called that asks for this.
pub(super) fn fragment_name(bits: Bits) -> &'static str {
    let bits = Bits { value: bits.value & bits.mask & 3, mask: bits.mask & 3 };
    FRAGMENTS.iter().find(|(_, known)| *known == bits).map_or("<error>", |(name, _)| name)
}

/// Whether a packet is a fragment (1), and a later one (2).
const FRAGMENTS: [(&str, Bits); 7] = [
    ("no", Bits { value: 0, mask: 3 }),
    ("first", Bits { value: 1, mask: 3 }),
    ("later", Bits { value: 3, mask: 3 }),
    ("no", Bits { value: 0, mask: 1 }),
    ("yes", Bits { value: 1, mask: 1 }),
    ("not_later", Bits { value: 0, mask: 2 }),
    ("later", Bits { value: 2, mask: 2 }),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ethernet_address_has_six_parts_of_one_or_two_digits() {
        assert_eq!(parse_mac(Piece::new("2:0:Ab:c:00:fF")), Ok(0x0200_ab0c_00ff));
        for end in ["", ":", ":6:", ":6:7", ":006", ":+6", ":g", ":é"] {
            assert!(parse_mac(Piece::new(&format!("1:2:3:4:5{end}"))).is_err(), "{end}");
        }
    }
}
