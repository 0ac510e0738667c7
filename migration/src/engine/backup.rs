//! A race that loses its source: the other candidates give the new owner what it has not received.
//!
//! Candidates join one after the other, and one may have declined. The log does not know who holds most, and names the first
//! that can serve. That node's marker divides the stream: it has received all that follows. Every other candidate stays as a
//! *backup* until the end, and sends it what came before the marker.

use super::{Action, Engine, PeerMessage, Side};
use crate::gate::Order;
use crate::protocol::{Barrier, Fact, Step};
use crate::{NodeId, Token};

impl Engine {
    /// Sets whether the hand-over is a race that lost a party, in a cluster whose nodes all know backups.
    pub fn use_backups(&mut self, uses: bool) {
        self.has_backups = uses;
    }

    /// Returns whether this party has lost the race, and may hold packet-ins that nobody else does.
    pub(super) fn is_backup(&self) -> bool {
        let only_held = !self.knows(Fact::Committed) && !self.knows(Fact::Ended);
        self.side == Side::Backup || (self.has_backups && self.side == Side::Target && only_held)
    }

    /// Becomes or stays the backup of `winner`.
    pub(super) fn back_up(&mut self, winner: NodeId, token: Token, actions: &mut Vec<Action>) {
        if self.side != Side::Backup || self.target != winner {
            self.start_anew(Side::Backup, winner, token, actions);
            actions.push(Action::Tell { to: winner, message: PeerMessage::Earlier });
        }
        self.token = token;
    }

    /// Waits for the switch once the winner has finished: the winner's marker comes before the reply.
    pub(super) fn finish_backup(&mut self, actions: &mut Vec<Action>) {
        if self.facts.add(Fact::Done as usize) {
            self.take(Step::SendBarrier(Barrier::Drain), actions);
        }
    }

    /// Notes where another candidate's marker stands among the packet-ins.
    pub(super) fn hear_other_marker(&mut self, of: NodeId, actions: &mut Vec<Action>) {
        actions.push(Action::Gate(Order::Mark(of)));
        if self.side == Side::Backup && self.target == of {
            actions.push(Action::Tell { to: of, message: PeerMessage::Earlier });
        }
    }

    /// Sends the marker that the backups wait for, unless this party has sent one as a candidate.
    pub(super) fn mark_for_backups(&mut self, actions: &mut Vec<Action>) {
        if !self.has_backups || std::mem::replace(&mut self.sent_marker, true) {
            return;
        }
        // A switch refuses the packet-out of a slave.
        if !self.has_claimed() {
            self.take(Step::AskEqual, actions);
        }
        actions.push(Action::SendMarker { of: self.me });
    }
}
