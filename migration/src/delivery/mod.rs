//! What becomes of packet-ins when their owner crashes.
//!
//! ```text
//! switch ──> p1 p2 p3 p4 c1 p5 p6 ──> owner      answers p1 and p2, then has the switch send the checkpoint c1
//!        └─> p1 p2 p3 p4 c1 p5 p6 ──> standby    keeps copies; c1 says "up to p2", so it keeps p3 to p6
//! ```
//!
//! The switch sends the owner and its standbys the same stream. A checkpoint names the last answered packet-in by its [`Position`]. The checkpoint's
//! own place in the stream says nothing about answers, but later positions count from it. A node that takes over replays its
//! copies. Nothing goes through the log.
//!
//! With [`Delivery::ExactlyOnce`], answers and their checkpoint are one atomic bundle. The bundle also rewrites the *cursor*, a flow
//! whose cookie is the position, because a switch may drop a checkpoint on its way to a controller.

mod checkpoint;
pub mod marker;

pub use checkpoint::{Checkpoint, Name, Position};

use crate::protocol::{UnknownName, find};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// How often a packet-in is answered if its owner crashes.
#[derive(
    Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize,
)]
pub enum Delivery {
    /// Packet-ins are lost until another node has taken over.
    BestEffort,
    /// None is lost, and those since the last checkpoint may be answered twice. A log begins with this, until level 7.
    #[default]
    AtLeastOnce,
    /// None is lost or answered twice.
    ExactlyOnce,
}

/// Why a session gives less than the settings ask for.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum Limitation {
    /// A guest answers.
    Guest,
    /// The switch speaks OpenFlow 1.0.
    OldVersion,
    /// The switch has no roles.
    NoRoles,
    /// The switch has not carried out a bundle yet.
    NoBundles,
    /// The cluster has no other node.
    OneNode,
    /// The switch sends this standby no checkpoints.
    NoCopies,
}

/// Why packet-ins may be lost or repeated in spite of the settings.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum Gap {
    /// This node has received other packet-ins than the owner has answered.
    Mismatch,
    /// The copies have exceeded their limit.
    Overflow,
    /// This node has taken over, and does not know what was answered.
    UnknownPosition,
    /// The switch has refused a bundle, so its commands were sent one by one.
    BundleRefused,
    /// This node has taken over without the last changes of the applications' state.
    StaleState,
    /// A node or a guest has failed while it may have had a late answer from before a move.
    LateAnswer,
}

impl Delivery {
    /// All modes, the weakest first.
    pub const ALL: [Self; 3] = [Self::BestEffort, Self::AtLeastOnce, Self::ExactlyOnce];

    /// Returns the name that commands use.
    pub fn name(self) -> &'static str {
        match self {
            Self::BestEffort => "best-effort",
            Self::AtLeastOnce => "at-least-once",
            Self::ExactlyOnce => "exactly-once",
        }
    }
}

impl fmt::Display for Delivery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Delivery {
    type Err = UnknownName;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        find("delivery", name, &Self::ALL, Self::name)
    }
}

impl fmt::Display for Limitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Guest => "a guest answers, and its writes do not name their packet-ins",
            Self::OldVersion => "OpenFlow 1.0 sends no packet-ins to standbys",
            Self::OneNode => "the cluster has one node",
            Self::NoCopies => "the switch sends no packet-ins to standbys",
            Self::NoRoles => "the switch gives no roles",
            Self::NoBundles => "the switch has not carried out a bundle with a packet-out",
        })
    }
}

impl Gap {
    /// All reasons.
    pub const ALL: [Self; 6] = [
        Self::Mismatch,
        Self::Overflow,
        Self::UnknownPosition,
        Self::BundleRefused,
        Self::StaleState,
        Self::LateAnswer,
    ];

    /// Returns the name that logs and metrics use.
    pub fn name(self) -> &'static str {
        match self {
            Self::Mismatch => "mismatch",
            Self::Overflow => "overflow",
            Self::UnknownPosition => "unknown-position",
            Self::BundleRefused => "bundle-refused",
            Self::StaleState => "stale-state",
            Self::LateAnswer => "late-answer",
        }
    }
}
