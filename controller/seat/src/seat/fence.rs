//! The fence: what may leave this node for a switch.

use migration::gate::Mode;
use openflow::Message;

/// In what capacity a message is sent.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) enum Right {
    /// As the node that answers for the switch.
    Owner,
    /// As a party of an open migration, in a step of its protocol.
    Party,
}

/// Returns whether `message` may be written now. What changes a switch goes out only under a lease, and only from the node whose
/// gate lets packet-ins through, or as a step of an open migration.
pub(super) fn permits(
    message: &Message,
    right: Right,
    gate: Mode,
    has_lease: impl FnOnce() -> bool,
) -> bool {
    !message.changes_switch() || permits_change(right, gate, has_lease())
}

/// Returns whether a message that changes the switch may be written now.
#[inline]
pub(super) fn permits_change(right: Right, gate: Mode, has_lease: bool) -> bool {
    has_lease && (right == Right::Party || gate == Mode::Process)
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::FlowMod;

    #[test]
    fn a_change_needs_a_lease_and_a_place() {
        let change = Message::FlowMod(FlowMod::add());
        let permits = |right, gate, lease| permits(&change, right, gate, || lease);
        assert!(permits(Right::Owner, Mode::Process, true));
        assert!(permits(Right::Party, Mode::Shadow, true));
        assert!(!permits(Right::Owner, Mode::Shadow, true));
        assert!(!permits(Right::Owner, Mode::Process, false));
        assert!(!permits(Right::Party, Mode::Process, false));
        let question = Message::BarrierRequest;
        assert!(super::permits(&question, Right::Owner, Mode::Discard, || false));
    }
}
