//! Links between switches.

use openflow::{Dpid, PortNo};
use serde::{Deserialize, Serialize};

/// A link from one switch's port to another's, as a discovery frame crossed it.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Link {
    /// Switch that sent the frame.
    pub from: Dpid,
    /// Port that it left by.
    pub from_port: PortNo,
    /// Switch that raised the packet-in.
    pub to: Dpid,
    /// Port that it came in by.
    pub to_port: PortNo,
}

impl Link {
    /// Returns the same link, the other way.
    pub fn reversed(self) -> Self {
        Self { from: self.to, from_port: self.to_port, to: self.from, to_port: self.from_port }
    }
}
