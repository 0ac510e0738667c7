use std::ops::Deref;

/// The payload of an OXM field: in place when it is short, as all but IPv6 addresses are.
///
/// It takes 16 bytes. A match holds several fields in place, and is moved with every message that has one.
#[derive(Clone, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(super) enum Octets {
    /// `bytes[..length]`, zeroes after it.
    Inline { length: u8, bytes: [u8; INLINE] },
    /// Longer than fits in place.
    Heap(Box<Long>),
}

/// A slice behind a pointer of one word.
#[derive(Clone, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(super) struct Long(Box<[u8]>);

impl Octets {
    #[inline(always)]
    pub(super) fn new(payload: &[u8]) -> Self {
        if payload.len() > INLINE {
            return Octets::Heap(Box::new(Long(payload.into())));
        }
        let mut bytes = [0; INLINE];
        match payload.len() {
            // That of a port, which every packet-in has: a copy of a known length is no call.
            4 => bytes[..4].copy_from_slice(&payload[..4]),
            length => bytes[..length].copy_from_slice(payload),
        }
        Octets::Inline { length: payload.len() as u8, bytes }
    }

    /// Returns a payload that is in place: its length, and its bytes with zeroes after them.
    #[inline(always)]
    pub(super) fn in_place(&self) -> Option<(usize, [u8; INLINE])> {
        match self {
            Octets::Inline { length, bytes } => Some((usize::from(*length), *bytes)),
            Octets::Heap(_) => None,
        }
    }
}

impl Deref for Octets {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match self {
            Octets::Inline { length, bytes } => &bytes[..usize::from(*length)],
            Octets::Heap(long) => &long.0,
        }
    }
}

/// Bytes that have room in place.
pub(super) const INLINE: usize = 14;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_length_comes_back() {
        let payload: Vec<u8> = (0..=255).collect();
        for length in 0..payload.len() {
            assert_eq!(*Octets::new(&payload[..length]), payload[..length]);
        }
        assert!(matches!(Octets::new(&payload[..INLINE]), Octets::Inline { .. }));
        assert!(matches!(Octets::new(&payload[..=INLINE]), Octets::Heap(_)));
        assert_eq!(size_of::<Octets>(), 16);
    }
}
