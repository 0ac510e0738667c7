//! The number of a certificate, by which its authority revokes it.

use std::fmt;
use std::str::FromStr;

/// A number that an authority gives to one certificate only (RFC 5280 §4.1.2.2), without leading zeros.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct Serial(Vec<u8>);

/// Why a text is not a [`Serial`].
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error(
    "expected a serial number: 1 to 40 hexadecimal digits, as `baton pki show -o wide` prints it"
)]
pub struct SerialError;

impl Serial {
    /// Returns the serial number with these big-endian bytes.
    pub(crate) fn of(bytes: &[u8]) -> Self {
        let zeros = bytes.iter().take_while(|byte| **byte == 0).count();
        Self(bytes[zeros..].to_vec())
    }

    /// Returns its bytes, the highest first.
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0
    }
}

/// As OpenSSL prints it.
impl fmt::Display for Serial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode_upper(&self.0))
    }
}

impl FromStr for Serial {
    type Err = SerialError;

    fn from_str(text: &str) -> Result<Self, SerialError> {
        let digits: String = text.chars().filter(|it| *it != ':').collect();
        let padded = if digits.len().is_multiple_of(2) { digits } else { format!("0{digits}") };
        match hex::decode(padded) {
            Ok(bytes) if (1..=MAX_BYTES).contains(&bytes.len()) => Ok(Self::of(&bytes)),
            Ok(_) | Err(_) => Err(SerialError),
        }
    }
}

/// "Conforming CAs MUST NOT use serialNumber values longer than 20 octets" (RFC 5280 §4.1.2.2).
const MAX_BYTES: usize = 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_serial_is_read_as_it_is_printed() {
        let serial = Serial::of(&[0, 0x0a, 0xbc]);
        assert_eq!(serial.to_string(), "0ABC");
        for text in ["0ABC", "abc", "0a:bc", "00:0A:BC"] {
            assert_eq!(text.parse(), Ok(serial.clone()), "{text}");
        }
        for text in ["", "xy", "node-1", "+1", &"1".repeat(41)] {
            assert_eq!(text.parse::<Serial>(), Err(SerialError), "{text}");
        }
    }
}
