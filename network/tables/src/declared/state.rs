//! The states of declared objects.

use openflow::ErrorMessage;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::Arc;

/// What kind of object.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum Kind {
    /// A meter.
    Meter,
    /// A group.
    Group,
    /// A flow.
    Flow,
    /// The VLANs of a port.
    Port,
}

impl Kind {
    /// All kinds, in the order of installation.
    pub const ALL: [Self; 4] = [Self::Meter, Self::Group, Self::Flow, Self::Port];

    /// Returns the name, as commands have it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Meter => "meter",
            Self::Group => "group",
            Self::Flow => "flow",
            Self::Port => "port",
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// One object and its state.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Status {
    /// Its kind.
    pub kind: Kind,
    /// The name that it is declared under.
    pub name: Arc<str>,
    /// Its state.
    pub state: State,
}

/// The state of a declared object at the switch.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum State {
    /// It is being installed or removed.
    Pending,
    /// The switch has it.
    Installed,
    /// The switch has it, and describes it in another way than it was declared, even after a repair.
    Rewritten,
    /// The switch refuses it, with this error. It is tried again after growing pauses.
    Refused(ErrorMessage),
    /// The switch took it without an error, and does not have it. It is tried again after growing pauses.
    Vanished,
    /// Its place is occupied by a foreign object (unless it is [held](super::Claim::Held)), by one of Baton's own, or by one with an earlier name.
    Taken,
    /// The switch's OpenFlow version cannot express it.
    Unsupported,
    /// It is no longer declared, and the switch does not have it.
    Removed,
    /// It is no longer declared, and stays while a foreign flow or group uses it.
    InUse,
    /// It was sent without an error, but the switch does not report what it has.
    Unknown,
    /// It names this port, which the switch does not have. It is installed when the port appears.
    NoPort(String),
    /// Its timeout is over, and its declaration is about to be withdrawn.
    Expired,
    /// It sets the VLANs of a port that has a cable to another switch. Such a port carries every VLAN.
    OnLink,
}
