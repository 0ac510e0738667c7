//! The stages of the pipeline, which a flow's cookie names.
//!
//! ```text
//! | 0xba02 16 | stage 4 | digest 44 |
//! ```

use crate::layout::cookies;

/// What a flow of the pipeline does. Each stage but the first has a table of its own.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum Stage {
    /// Leads from table 0, or from the table of Baton's forwarding, into the pipeline.
    Entry,
    /// Finds a frame's VLAN for the rules.
    Vlan,
    /// Marks control packets, and frames that the same rules have passed at a neighbour.
    Mark,
    /// Looks up a packet's connection.
    Track,
    /// Chooses the list of rules that is in force.
    Select,
    /// The rules.
    Rules,
    /// Admits a frame by its port and VLAN.
    Port,
    /// Decides whether the controller gets a copy.
    Source,
    /// Finds the receiver.
    Destination,
    /// Routes between VLANs.
    Route,
    /// Chooses the next hop to another switch.
    Path,
    /// Decides who gets a frame without one known receiver.
    Flood,
    /// Sends a frame by many ports.
    Outputs,
    /// Sends the copy to the controller.
    Copy,
    /// Gives a frame the tag of its VLAN.
    Tag,
    /// Sends a frame by one port, if that is in its VLAN.
    Egress,
}

const DIGEST_BITS: u32 = 44;

impl Stage {
    const ALL: [Self; 16] = [
        Self::Entry,
        Self::Vlan,
        Self::Mark,
        Self::Track,
        Self::Select,
        Self::Rules,
        Self::Port,
        Self::Source,
        Self::Destination,
        Self::Route,
        Self::Path,
        Self::Flood,
        Self::Outputs,
        Self::Copy,
        Self::Tag,
        Self::Egress,
    ];

    /// Returns the stage of the flow with this cookie, if it belongs to the pipeline.
    #[inline]
    pub fn of(cookie: u64) -> Option<Self> {
        cookies::PIPELINE
            .contains(cookie)
            .then(|| Self::ALL[(cookie >> DIGEST_BITS) as usize & 0xf])
    }

    /// Returns the cookie of a flow of this stage, which takes the high bits of the flow's `digest`.
    pub fn cookie(self, digest: u64) -> u64 {
        cookies::PIPELINE.first | (self as u64) << DIGEST_BITS | digest >> (64 - DIGEST_BITS)
    }

    /// Returns its name, for people.
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}
