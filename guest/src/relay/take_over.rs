//! Brings the switch in line with what the guest wants, before the guest's next write.
//!
//! ```text
//!   Unknown ──this node decides: settings, questions──> Surveying ──answers: the difference──> InLine
//! ```
//!
//! The owner takes the same way for a deletion that also selects Baton's objects, since OpenFlow cannot say "all but these".

use super::Relay;
use crate::inventory::Inventory;
use crate::reserved::{Reach, reach};
use crate::wanted::Request;
use crate::{Count, Host};
use migration::seat::Say;
use openflow::Message;

/// What is known of the switch's tables.
#[derive(Debug)]
pub(super) enum Tables {
    /// Another guest has decided, or a write was suppressed.
    Unknown,
    /// The switch is telling what it has.
    Surveying(Inventory),
    /// Every write of the guest has been sent.
    InLine,
}

impl Relay {
    pub(super) fn take_over(&mut self, host: &mut impl Host) {
        match (host.say(), &self.tables) {
            (Say::Theirs(_) | Say::Vacant, _) => self.tables = Tables::Unknown,
            (Say::Ours, Tables::Unknown) => self.begin_survey(host),
            (Say::Ours, Tables::Surveying(inventory)) if inventory.is_over(host.now()) => {
                let stages = self.wanted.difference(inventory);
                self.tables = Tables::Unknown;
                if stages.into_iter().all(|stage| self.replay(host, stage)) {
                    self.wanted.settle();
                    self.tables = Tables::InLine;
                }
            }
            (Say::Ours | Say::Undecided, _) => {}
        }
    }

    fn begin_survey(&mut self, host: &mut impl Host) {
        // Sending moves the clock, and a deletion of this moment must cover the youngest flow.
        let now = host.now();
        if self.replay(host, self.wanted.preparation()) {
            self.wanted.prepared();
            self.tables = Tables::Surveying(Inventory::begin(host, self.wanted.questions(), now));
        }
    }

    /// Sends writes and a barrier; returns whether the fence lets all of them through.
    fn replay(&mut self, host: &mut impl Host, mut writes: Vec<Request>) -> bool {
        writes.retain(|write| reach(&write.message, host.declared()) == Reach::Clear);
        for write in &writes {
            if !self.send(host, write) {
                return false;
            }
            host.count(Count::Replayed);
        }
        writes.is_empty() || host.send_to_switch(&Message::BarrierRequest, None).is_some()
    }
}
