//! Makes an owner that loses its role a full standby at once, as after a `direct` move.
//!
//! The switch refuses its last bundles, and the next owner answers their packet-ins anew. If those wait in a backlog, that can take
//! long. An owner with a backlog therefore keeps its copies and its old state until each bundle's checkpoint has returned.

use crate::seat::{Io, Seat};
use migration::delivery::{Checkpoint, Name};
use migration::gate::Mode;
use network::App;
use openflow::Role;

/// Whether an owner can return to what the switch has confirmed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(in crate::seat) enum Rewind {
    Off,
    /// It can once this checkpoint has returned, which it sent before it began to keep anything.
    After(Name),
    Ready,
}

impl<A: App> Seat<A> {
    /// Keeps what a rewind needs from the next answer on, if that goes into a bundle.
    pub(super) fn prepare_rewind(&mut self, out: &mut impl Io) {
        let is_paced =
            self.apps.as_ref().map_or(self.gate.backlog().is_rationed(), |apps| apps.leads());
        if !is_paced || !self.delivery.can_replay_exactly() {
            self.end_rewind(out, false);
        } else if !self.delivery.copies().keeps_answered() {
            self.publish_state(out);
            self.flush(out);
            self.rewind = self.delivery.keep_answered().map_or(Rewind::Ready, Rewind::After);
            self.apps.iter_mut().for_each(|apps| apps.keep_undo());
        }
    }

    /// Takes in a checkpoint, with its `piece` of the applications' changes.
    pub(super) fn follow_rewind(
        &mut self,
        out: &mut impl Io,
        checkpoint: Checkpoint,
        piece: &[u8],
    ) {
        let is_deposed = self.view.status.role == Role::Slave;
        // Until the next owner has begun, it may still need this node's last state.
        let has_begun = !piece.is_empty() || (self.apps.is_none() && checkpoint.answered.is_some());
        if checkpoint.by == out.me() {
            if self.rewind == Rewind::After(checkpoint.name) {
                self.rewind = Rewind::Ready;
            }
            self.delivery.confirm_answered(checkpoint);
            self.apps.iter_mut().for_each(|apps| apps.confirm_undo(piece));
        } else if self.gate.mode() == Mode::Discard || (has_begun && !self.gate.is_open()) {
            self.end_rewind(out, is_deposed);
        }
    }

    /// Stops keeping it. If this node `is_deposed`, it returns to what the switch has confirmed.
    pub(super) fn end_rewind(&mut self, out: &mut impl Io, is_deposed: bool) {
        let rewind = std::mem::replace(&mut self.rewind, Rewind::Off);
        if rewind == Rewind::Off {
            return;
        }
        let rewinds = self.delivery.end_keeping(is_deposed && rewind == Rewind::Ready);
        mark!(deposed_owner_rewinds, rewinds);
        // A node that no longer leads may already wait for the last changes of the next hand-over.
        if rewinds && self.leads_apps() {
            self.stop_leading(out);
        }
        self.apps.iter_mut().for_each(|apps| apps.end_undo(rewinds));
    }
}
