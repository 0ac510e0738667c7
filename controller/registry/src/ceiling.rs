//! The limit on a switch's packet-in rate, and its cause.

use baton_config::Admission;
use std::sync::atomic::{AtomicU64, Ordering};

/// A bound for one switch, or none.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Ceiling(u64);

/// Why a switch has a ceiling.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Cause {
    /// It exceeds its fair share during overload.
    Share = 1,
    /// The switch's own rate, as configured.
    Switch = 2,
    /// Its tenant's rate, as configured.
    Tenant = 3,
}

/// A ceiling that one task sets and another reads; [`Ceiling::NONE`] by default.
#[derive(Debug, Default)]
pub struct SharedCeiling(AtomicU64);

impl Ceiling {
    /// No bound.
    pub const NONE: Self = Self(0);

    /// Returns the switch's own bound, as configured.
    pub fn configured(config: &Admission) -> Self {
        config.switch_rate.map_or(Self::NONE, |rate| Self::at(rate.into(), Cause::Switch))
    }

    /// Returns a bound, in packet-ins a second.
    pub fn at(per_second: u64, cause: Cause) -> Self {
        let per_second = u64::from(u32::try_from(per_second).unwrap_or(u32::MAX));
        Self((cause as u64) << 32 | per_second)
    }

    /// Returns how many packet-ins a second there may be, if they are bounded.
    #[inline]
    pub fn per_second(self) -> Option<u32> {
        self.cause().map(|_| self.0 as u32)
    }

    /// Returns why they are bounded, if they are.
    #[inline]
    pub fn cause(self) -> Option<Cause> {
        match self.0 >> 32 {
            1 => Some(Cause::Share),
            2 => Some(Cause::Switch),
            3 => Some(Cause::Tenant),
            _ => None,
        }
    }

    /// Returns the lower of two bounds.
    #[inline]
    pub fn min(self, other: Self) -> Self {
        match (self.per_second(), other.per_second()) {
            (Some(ours), Some(theirs)) if theirs < ours => other,
            (None, Some(_)) => other,
            (Some(_), _) | (None, None) => self,
        }
    }
}

impl Cause {
    /// Returns its label in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Share => "share",
            Self::Switch => "switch",
            Self::Tenant => "tenant",
        }
    }
}

impl SharedCeiling {
    /// Returns the ceiling in force.
    #[inline]
    pub fn get(&self) -> Ceiling {
        // Relaxed is enough: no other data is published with it.
        Ceiling(self.0.load(Ordering::Relaxed))
    }

    pub(crate) fn set(&self, ceiling: Ceiling) {
        self.0.store(ceiling.0, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ceiling_survives_being_shared_and_the_lower_one_counts() {
        let shared = SharedCeiling::default();
        assert_eq!((shared.get(), shared.get().per_second()), (Ceiling::NONE, None));
        for cause in [Cause::Share, Cause::Switch, Cause::Tenant] {
            shared.set(Ceiling::at(7, cause));
            assert_eq!((shared.get().per_second(), shared.get().cause()), (Some(7), Some(cause)));
        }
        let (low, high) = (Ceiling::at(0, Cause::Share), Ceiling::at(u64::MAX, Cause::Switch));
        assert_eq!((low.per_second(), high.per_second()), (Some(0), Some(u32::MAX)));
        for (a, b) in [(low, high), (high, low), (low, Ceiling::NONE), (Ceiling::NONE, low)] {
            assert_eq!(a.min(b), low);
        }
    }
}
