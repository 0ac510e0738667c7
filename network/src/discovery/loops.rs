//! Ports that are blocked to prevent flooding loops, as reported to operators.

use openflow::{Dpid, PortNo};
use std::fmt;

/// A port that is blocked for a loop.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Loop {
    /// The port.
    pub port: PortNo,
    /// Why it is blocked.
    pub behind: LoopCause,
}

/// Why a port is blocked.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum LoopCause {
    /// Other bridges join it to this port, which serves them.
    Segment(Dpid, PortNo),
    /// It receives its own frames: other bridges form a loop.
    Itself,
    /// Flooded frames return on it, over a path that discovery does not see.
    Unknown,
}

/// The port's alarm text, with the remedy.
impl fmt::Display for LoopCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Segment(dpid, port) => write!(
                f,
                "blocked, since other bridges join it to port {port} of switch {dpid}, which serves them: \
                 unplug one of the two, unless it is a spare"
            ),
            Self::Itself => f.write_str(
                "blocked, since what leaves by it comes back: unplug the cable that closes a loop behind it",
            ),
            Self::Unknown => f.write_str(
                "blocked for floods, since they come back by it: look for a way between switches that discovery \
                 frames do not take",
            ),
        }
    }
}
