//! The tables inside the stages. A cookie has room for 16 stages, so the flows of an inner table have the cookie of a stage near it.

use tables::Stage;

/// An inner table. Switches keep their numbers across upgrades, so new ones come last.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Inner {
    /// Takes in a reply that another switch does not know.
    Relay,
    /// Finds out whether the receiver is at this switch.
    Locate,
    /// Gives a routed packet the Ethernet address of its sender, for the rules.
    Sender,
    /// The same for its receiver.
    Receiver,
    /// Judges a reply by the first packet of its connection.
    Replies,
    /// Relays a denied packet that may be a reply. It also has the routines of numbered lists.
    Doubt,
    /// Takes back what `Sender` and `Receiver` have done.
    Unmask,
    /// Mirrors, limits the rate, counts and logs.
    Treat,
    /// Finds a frame's VLAN for the services, and whether a host has sent it.
    Admit,
    /// Finds packets for virtual addresses.
    Translate,
    /// Acts on their connection.
    Connection,
    /// Chooses a backend or a router by a hash.
    Choose,
    /// Records the choice.
    Backend,
    /// Addresses the frame to its backend.
    Readdress,
    /// Finds a packet's chain.
    Steer,
    /// Has what the switch has noted of frames inside middleboxes.
    Learnt,
    /// Takes a frame back from a middlebox.
    Returned,
    /// Leads a frame to its next middlebox.
    Hop,
    /// Finds the replies of backends.
    Restore,
    /// Goes on after these have their virtual address again.
    Restored,
    /// Compares a packet with the MTU of its next network.
    Size,
    /// Holds a frame if the port of its moving host is down.
    Present,
    /// Copies a group's packet by its bits.
    Bits,
    /// Delivers it to the members.
    Members,
}

/// A table of the pipeline.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Table {
    Stage(Stage),
    Inner(Inner),
}

impl Table {
    /// Returns the stage that its cookies name.
    pub(super) fn stage(self) -> Stage {
        match self {
            Self::Stage(stage) => stage,
            Self::Inner(step) => stage_of_step(step as u8),
        }
    }

    /// Returns whether its priorities have a meaning outside of it.
    pub(super) fn has_own_priorities(self) -> bool {
        matches!(
            self,
            Self::Stage(Stage::Entry | Stage::Rules) | Self::Inner(Inner::Replies | Inner::Doubt)
        )
    }
}

/// Returns the stage that the cookies of the inner table with this number name.
pub(super) fn stage_of_step(step: u8) -> Stage {
    match step {
        _ if step <= Inner::Treat as u8 => Stage::Track,
        _ if step <= Inner::Readdress as u8 => Stage::Route,
        _ => Stage::Path,
    }
}

impl From<Stage> for Table {
    fn from(stage: Stage) -> Self {
        Self::Stage(stage)
    }
}

impl From<Inner> for Table {
    fn from(step: Inner) -> Self {
        Self::Inner(step)
    }
}
