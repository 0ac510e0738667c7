//! Notices when a late answer may be lost. The new owner's checkpoints cover its packet-in, so no take-over replays that.
//!
//! ```text
//!   any node            former owner            new owner            switch
//!      |                     |─── late answers ────>|─── the same ─────>|
//!      |                     |<── Received ─────────|─── barrier ──────>|
//!      |─── AskLate ────────>|─────────────────────>|                   |   at each tick after a move
//!      |<── HasLate ─────────|<─────────────────────|                   |
//! ```
//!
//! A node that falls silent, or whose guest has restarted, before all have denied twice is a gap. So is a missing receipt.
//! No move waits for any of this.

use super::Relay;
use crate::{Host, State};
use migration::NodeId;
use openflow::{Message, Xid};
use seat::{GuestNote, GuestPacket, Writer};
use std::collections::BTreeMap;
use std::time::Duration;

/// The late packet-outs for which this node is responsible.
#[derive(Debug, Default)]
pub(super) struct Late {
    /// Echo replies after which the guest has handled the packet-ins from before the last move.
    echoes_due: u8,
    /// Those that were forwarded and have no receipt, and the ticks since the last receipt.
    forwarded: u64,
    silent_ticks: u8,
    /// Those that have come from each node since the last tick.
    received: BTreeMap<NodeId, u64>,
    /// Whether one has gone to the switch since the last barrier.
    has_written: bool,
    barrier: Option<Xid>,
}

/// The questions to the other nodes that may have late answers.
#[derive(Debug, Default)]
pub(super) struct Poll {
    nodes: BTreeMap<NodeId, Polled>,
    /// Rounds in which all must still deny.
    rounds_due: u8,
    round_began_at: Duration,
}

#[derive(Debug)]
struct Polled {
    since: Duration,
    silent_ticks: u8,
    has_denied: bool,
}

/// Ticks without a reply that make a gap.
const MAX_SILENT_TICKS: u8 = 15;
/// The same for a node that the log has given up. This node may be the last that knows of the gap, and may fail too.
const MAX_ABSENT_TICKS: u8 = 5;
/// During the first round, an answer can pass to a node that has denied already.
const ROUNDS: u8 = 2;
/// One request may be under way, and some guests answer the next out of turn.
const ECHOES: u8 = 3;

impl Relay {
    /// Returns whether this node knows of no late answer that could still be lost.
    pub fn is_settled(&self) -> bool {
        self.poll.nodes.is_empty() && !self.has_late()
    }

    pub(super) fn follow_move(&mut self, host: &impl Host) {
        let source = host.source_of_move();
        if source.is_some() {
            self.poll.begin_round(ROUNDS, host.now());
        }
        if source == Some(Writer::Ours) {
            self.late.echoes_due = ECHOES;
        }
        if self.poll.rounds_due > 0 {
            for writer in source.into_iter().chain([host.say()]) {
                let Writer::Theirs(node) = writer else { continue };
                let new = Polled { since: host.now(), silent_ticks: 0, has_denied: false };
                self.poll.nodes.entry(node).or_insert(new);
            }
        }
    }

    pub(super) fn tick_late(&mut self, host: &mut impl Host) {
        if self.state() == State::Behind && self.guest_owes_late() {
            self.late.echoes_due = 0;
            host.report_gap();
        }
        self.late.tick(host);
        if self.has_late() && self.poll.rounds_due > 0 {
            self.poll.begin_round(ROUNDS, host.now());
        }
        self.poll.tick(host);
    }

    pub(super) fn answer_poll(&self, host: &mut impl Host, to: NodeId, stamp_us: u64) {
        let has_late = self.has_late() || host.source_of_move().is_some();
        let age_us = host.now().saturating_sub(self.opened_at).as_micros() as u64;
        host.send_note(to, GuestNote::HasLate { stamp_us, age_us, has_late });
    }

    pub(super) fn count_late_echo(&mut self) {
        if self.late.echoes_due > 0 && !self.has_delayed_own() && !self.has_waiting_packet() {
            self.late.echoes_due -= 1;
        }
    }

    pub(super) fn has_late(&self) -> bool {
        self.guest_owes_late()
            || self.holds_late_packet()
            || self.late.forwarded > 0
            || self.late.is_writing()
    }

    fn guest_owes_late(&self) -> bool {
        self.late.echoes_due > 0
            && (!self.owed.is_empty() || self.has_delayed_own() || self.has_waiting_packet())
    }

    fn has_delayed_own(&self) -> bool {
        self.delayed.iter().any(|heard| matches!(heard, GuestPacket::Own(_)))
    }
}

impl Late {
    pub(super) fn note_forwarded(&mut self) {
        self.forwarded += 1;
    }

    pub(super) fn note_received(&mut self, from: NodeId) {
        *self.received.entry(from).or_default() += 1;
    }

    pub(super) fn note_written(&mut self, is_own: bool) {
        self.has_written |= !is_own || self.echoes_due > 0;
    }

    pub(super) fn handle_receipt(&mut self, count: u64) {
        (self.forwarded, self.silent_ticks) = (self.forwarded.saturating_sub(count), 0);
    }

    /// Takes in a reply of the switch; returns whether it is to the barrier.
    pub(super) fn handle_reply(&mut self, xid: Xid) -> bool {
        self.barrier.take_if(|barrier| *barrier == xid).is_some()
    }

    /// Takes in that the switch has refused a write. Only a move has the next owner send it again.
    pub(super) fn handle_refusal(&mut self, host: &mut impl Host) {
        if self.is_writing() && host.source_of_move().is_none() {
            (self.has_written, self.barrier) = (false, None);
            host.report_gap();
        }
    }

    fn is_writing(&self) -> bool {
        self.has_written || self.barrier.is_some()
    }

    fn tick(&mut self, host: &mut impl Host) {
        for (node, count) in std::mem::take(&mut self.received) {
            host.send_note(node, GuestNote::Received(count));
        }
        if std::mem::take(&mut self.has_written) {
            self.barrier = host.send_to_switch(&Message::BarrierRequest, None);
        }
        self.silent_ticks += u8::from(self.forwarded > 0);
        if self.silent_ticks == MAX_SILENT_TICKS {
            (self.forwarded, self.silent_ticks) = (0, 0);
            host.report_gap();
        }
    }
}

impl Poll {
    /// Takes in the reply to the question of `asked_at`, from a node whose guest has been connected for `age`.
    pub(super) fn handle_reply(
        &mut self,
        host: &mut impl Host,
        from: NodeId,
        asked_at: Duration,
        age: Duration,
        has_late: bool,
    ) {
        let Some(node) = self.nodes.get_mut(&from) else { return };
        if node.since + age < asked_at {
            node.since = host.now();
            host.report_gap();
        }
        node.silent_ticks = 0;
        node.has_denied |= asked_at >= self.round_began_at;
        if has_late {
            self.begin_round(ROUNDS, host.now());
        }
    }

    fn begin_round(&mut self, rounds_due: u8, now: Duration) {
        // Questions carry whole microseconds.
        self.round_began_at = Duration::from_micros(now.as_micros() as u64);
        self.rounds_due = rounds_due;
        self.nodes.values_mut().for_each(|node| node.has_denied = false);
    }

    fn tick(&mut self, host: &mut impl Host) {
        if self.nodes.values().all(|node| node.has_denied) {
            self.begin_round(self.rounds_due.saturating_sub(1), host.now());
        }
        if self.rounds_due == 0 {
            return self.nodes.clear();
        }
        self.nodes.retain(|&id, node| {
            let patience = if host.serves(id) { MAX_SILENT_TICKS } else { MAX_ABSENT_TICKS };
            if node.silent_ticks >= patience {
                host.report_gap();
                return false;
            }
            node.silent_ticks += 1;
            host.send_note(id, GuestNote::AskLate { stamp_us: host.now().as_micros() as u64 });
            true
        });
    }
}
