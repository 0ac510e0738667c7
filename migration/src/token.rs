//! The token with which a node claims a switch.

use openflow::GenerationId;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Fencing token of a switch: the `generation_id` of role requests (OpenFlow 1.3.5 §6.3.5).
#[derive(
    Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize,
)]
#[serde(transparent)]
pub struct Token(pub u64);

impl Token {
    /// Returns the token after this one.
    pub fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// Returns whether a switch that has heard of the election `seen` refuses this token as stale
    /// (OpenFlow 1.3.5 §6.3.5), and the cluster can follow it.
    ///
    /// Ids are compared around the wrap: the upper half is older than any token that was counted up to, and following a
    /// switch there would leave no newer token to give.
    pub fn is_behind(self, seen: GenerationId) -> bool {
        seen.0 <= u64::MAX / 2 && self < Self(seen.0)
    }

    /// The same for a token that other controllers have taken so far that the upper half is newer, up to the last 2^32 ids.
    pub fn is_far_behind(self, seen: GenerationId) -> bool {
        (self.0..u64::MAX << 32).contains(&seen.0) && GenerationId::from(self).is_older_than(seen)
    }
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl From<Token> for GenerationId {
    fn from(token: Token) -> Self {
        Self(token.0)
    }
}
