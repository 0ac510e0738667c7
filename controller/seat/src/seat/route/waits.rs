//! Says why a switch's packet-ins wait. The reason is computed from the parts, and none of them stores it.

use crate::seat::{Io, Seat, Wait};
use crate::stream::buffer::Run;
use migration::gate::Mode;
use network::App;

impl<A: App> Seat<A> {
    /// Returns why this node would not answer a packet-in at once, unless that is another node's.
    pub(super) fn blocked_by(&self, out: &impl Io) -> Option<Wait> {
        let gate = &self.gate;
        Some(match gate.mode() {
            Mode::Discard => return None,
            _ if !out.had_lease() => Wait::Lease,
            Mode::Process if self.awaits_probes() => Wait::Probes,
            Mode::Process if self.apps.is_some() && !self.leads_apps() => Wait::State,
            Mode::Process if gate.backlog().is_empty() => return None,
            Mode::Process => Wait::Backlog,
            _ if self.delivery.is_recovering() => Wait::Replay,
            _ if self.party().is_some() || gate.marker_waits() => Wait::Migration,
            _ => Wait::Role,
        })
    }

    /// Returns whether forwarding would drop the packet-ins of some port that an earlier owner may have served.
    #[inline]
    pub(super) fn is_probing(&self) -> bool {
        !self.exit.has_guest && self.app.is_probing(None)
    }

    /// Returns whether it would get the next one, and drop it. A long backlog does not wait, because it would overflow.
    pub(super) fn awaits_probes(&self) -> bool {
        let backlog = self.gate.backlog();
        let up_since =
            || self.view.ports.up_since(backlog.get(0).and_then(Run::packet)?.in_port()?);
        self.is_probing()
            && self.app.is_probing(up_since())
            && !backlog.is_long()
            && self.apps.as_ref().is_none_or(|apps| apps.passes_next())
    }

    /// Checks what must hold between any two inputs.
    pub(super) fn assert_invariants(&self) {
        let (gate, is_party) = (&self.gate, self.party().is_some());
        debug_assert!(!gate.is_open() || gate.held() == 0, "an open gate holds nothing back");
        debug_assert!(
            gate.mode() != Mode::Discard || (gate.held() == 0 && gate.backlog().is_empty()),
            "a standby owes no answer"
        );
        debug_assert!(
            gate.mode() != Mode::Discard || !self.delivery.is_recovering() || gate.is_suspended(),
            "a standby replays nothing"
        );
        debug_assert!(
            is_party || self.hand_over.put_off().is_empty(),
            "no step outlives its hand-over"
        );
    }
}
