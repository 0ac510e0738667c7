//! The winner tells the log that it has finished only once the switch has its answers: the source then drops its copies.
//!
//! The barrier follows the last step of every protocol, so it delays no packet-in, and is in no table and no report.

use super::HandOvers;
use crate::seat::Io;
use crate::seat::cx::Cx;
use crate::seat::requests::Request;
use openflow::{Message, Role};
use state::Op;

impl HandOvers {
    /// Proposes the end, or sends the barrier that must come first.
    pub(super) fn finish(&mut self, cx: &mut Cx<'_, impl Io>) {
        // A lapsed lease or a replay has stopped the release: nothing is done yet.
        let Some(party) = self.party.as_mut().filter(|_| !cx.gate.is_suspended()) else { return };
        // A master has heard all that the source has. Another winner has once its first barrier is answered.
        let needed = if party.engine.role() == Role::Master { 1 } else { 2 };
        if party.barriers < needed {
            if !cx.exit.requests.awaits(Request::Finish) {
                cx.request(Request::Finish, &Message::BarrierRequest);
            }
            return;
        }
        let (id, winner, report) = (party.id(), cx.out.me(), party.report.clone());
        cx.out.propose(match party.moved {
            0 => Op::Finish { id, winner, report },
            moved => Op::FinishWithBacklog { id, winner, report, moved },
        });
    }

    /// Takes in the answer to that barrier. An error counts too: a switch handles messages in order.
    pub(in crate::seat) fn confirm_answers(&mut self, cx: &mut Cx<'_, impl Io>) {
        cx.exit.requests.forget(|request| request == Request::Finish);
        if let Some(party) = self.party.as_mut().filter(|party| party.engine.is_finishing()) {
            party.barriers += 1;
            self.finish(cx);
        }
    }
}
