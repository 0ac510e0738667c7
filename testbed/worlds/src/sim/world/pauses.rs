//! How long a packet-in may wait for its answer. Each fault of its own time adds what the manual says of that fault.

use super::inject::CONVALESCENCE;
use super::wires::MAX_BACKOFF;
use super::{Workload, World};
use crate::sim::event_queue::Micros;
use crate::sim::faults::{Fault, Plan};
use crate::sim::node::{COLD_GRACE, COLD_START, GRACE, Node, PRESENCE_EVERY};
use migration::NodeId;
use vswitch::oracle::{Harm, Packet, Span};

/// The longest wait when nothing fails: an early marker's timeout at most.
const FAULTLESS: Micros = 1_500_000;
/// A party repeats a proposal after this time.
const PROPOSAL: Micros = 1_000_000;
/// A source waits so long for a candidate, and a node for its next look at its role.
const LOOK: Micros = 2_000_000;

impl World {
    /// Records the pause that a fault may cause, under the timing in force.
    pub(super) fn book_pause(&mut self, Plan { fault, lasts, .. }: Plan) {
        let detection = self.nodes.iter().map(Node::detection).max().unwrap_or_default();
        let pause = match fault {
            Fault::Kill | Fault::PowerCut | Fault::Pause | Fault::CutOff => detection + PROPOSAL,
            Fault::ChannelLost => GRACE + PRESENCE_EVERY + PROPOSAL,
            Fault::PeerStreamLost => lasts,
            Fault::SwitchRestart => MAX_BACKOFF,
            Fault::SwitchAway => lasts + MAX_BACKOFF,
            Fault::LeaderLost | Fault::QuorumLost => PROPOSAL,
            Fault::Usurper => LOOK,
            Fault::BarrierLate | Fault::BarrierRefused => 0,
        };
        let from = self.now();
        self.pauses.push((Span { from, until: from + lasts + pause.max(CONVALESCENCE) }, pause));
    }

    /// Records the time that a leader which has just started gives a restarted `node` to get its switches back.
    pub(super) fn book_restart(&mut self, node: NodeId) {
        let from = self.now();
        let owns = self.log.truth.switches().values().any(|switch| switch.owner == Some(node));
        let is_cold = |it: &Node| {
            self.log.leader.is_none_or(|leader| leader == it.id)
                && from < it.started_at + COLD_START
        };
        if owns && self.nodes.iter().any(is_cold) {
            self.pauses.push((Span { from, until: from + COLD_START }, COLD_GRACE));
        }
    }

    /// Returns the first packet-in that has waited too long, with its wait and its bound.
    pub(super) fn overdue(&self, switch: usize) -> Option<(u64, Micros, Micros)> {
        let ledger = &self.switches[switch].ledger;
        let stops = ledger.faults.iter().filter(|it| it.harm == Harm::StopsLog);
        let stops = stops.map(|it| (it.span, it.span.until - it.span.from));
        // A guest's late answer stays at a node that is cut off. The switch is served meanwhile, and `guest_delivery` judges that.
        let is_late = |it: &Packet| it.is_out_of_order && self.scenario.workload == Workload::Guest;
        ledger.history.packets().filter(|(_, it)| !is_late(it)).find_map(|(number, packet)| {
            let life = Span { from: packet.raised_at, until: packet.first?.at };
            let wait = Some(life.until - life.from).filter(|wait| *wait > FAULTLESS)?;
            let pauses = self.pauses.iter().copied().chain(stops.clone());
            let added: Micros = pauses.filter(|it| it.0.overlaps(life)).map(|it| it.1).sum();
            let bound = FAULTLESS + self.overload() + added;
            (wait > bound).then_some((number, wait, bound))
        })
    }
}
