//! The ledger of one switch: what the [oracle](vswitch::oracle) needs, and who owes an answer.
//!
//! The oracle permits any loss at a failed node without copies. The protocols promise more, so the ledger also records which node has
//! taken each packet-in in. That can only add violations. A node that leaves a hand-over without winning passes its debts on.

use super::event_queue::Micros;
use migration::{NodeId, Token};
use seat::Disposition;
use std::collections::BTreeMap;
use vswitch::oracle::{Answer, Arrival, Fault, History, Recipients, Span};

/// The ledger of one switch.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    pub(super) history: History,
    pub(super) faults: Vec<Fault>,
    /// When nodes have reported gaps, or packet-ins for which they had no room.
    pub(super) reports: Vec<Span>,
    debts: Vec<Debt>,
    /// For each node that has lost a hand-over, the first packet-in that was raised after that.
    lost_before: BTreeMap<NodeId, u64>,
    newest_token: Token,
    pub(super) twice: u64,
    pub(super) reordered: u64,
    pub(super) unheard: u64,
    pub(super) gaps: u64,
    /// Longest time from a packet-in to its answer.
    pub(super) longest: Micros,
}

#[derive(Clone, Copy, Debug)]
struct Debt {
    /// Nodes that processed it, a bit for each.
    processed_by: u64,
    /// Nodes that held it back, a bit for each.
    held_by: u64,
}

impl Ledger {
    /// Returns how many packet-ins were raised, which is the number of the next one.
    pub(super) fn raised(&self) -> u64 {
        self.history.next_number()
    }

    /// Returns when a packet-in was raised.
    pub(super) fn raised_at(&self, number: u64) -> Option<Micros> {
        self.history.get(number).map(|packet| packet.raised_at)
    }

    pub(super) fn raise(&mut self, at: Micros, recipients: Recipients) {
        self.history.raise(at, recipients);
        self.debts.push(Debt { processed_by: 0, held_by: 0 });
    }

    pub(super) fn heard(&mut self, number: u64, by: NodeId, disposition: Disposition) {
        let Some(debt) = self.debts.get_mut(number as usize) else { return };
        match disposition {
            Disposition::Processed => debt.processed_by |= 1 << by.0,
            // What was on its way to a loser is as the rest of what it held: the owner's.
            Disposition::Held
                if self.lost_before.get(&by).is_some_and(|&before| number < before) => {}
            Disposition::Held => debt.held_by |= 1 << by.0,
            Disposition::Overflowed | Disposition::Discarded => {}
        }
    }

    /// A node has left a hand-over without winning, and forgets what it held back: whoever took that over owes it
    /// now, and the answers that the switch refused, which were handed over with it.
    ///
    /// Who was hit since a packet-in came owes nothing, and so hands no debt over.
    pub(super) fn forgive(
        &mut self,
        node: NodeId,
        heir: Option<NodeId>,
        sound_since: Micros,
        handed_over: &[u64],
    ) {
        let me = 1 << node.0;
        if heir.is_none() {
            self.lost_before.insert(node, self.raised());
        }
        for (number, packet) in self.history.unanswered() {
            let debt = &mut self.debts[number as usize];
            let mut owed = debt.held_by & me != 0;
            debt.held_by &= !me;
            if heir.is_some() && handed_over.contains(&number) {
                owed |= debt.processed_by & me != 0;
                debt.processed_by &= !me;
            }
            let sound = sound_since < packet.raised_at;
            debt.held_by |= heir.filter(|_| owed && sound).map_or(0, |heir| 1 << heir.0);
        }
    }

    /// Records an answer that the switch has carried out.
    pub(super) fn answered(&mut self, number: u64, at: Micros, by: NodeId) {
        match self.history.answer(number, Answer { at, by: by.0 }) {
            Arrival::Repeat(earlier) => return self.twice += u64::from(earlier == 1),
            Arrival::OutOfOrder => self.reordered += 1,
            Arrival::InOrder | Arrival::Stray => {}
        }
        self.longest = self.longest.max(at - self.raised_at(number).unwrap_or(at));
    }

    /// Records the token under which a change was made that the switch has carried out; returns whether it is
    /// older than one that came before.
    pub(super) fn is_out_of_turn(&mut self, token: Token) -> bool {
        let out_of_turn = token < self.newest_token;
        self.newest_token = self.newest_token.max(token);
        out_of_turn
    }

    /// Returns how many packet-ins have no answer.
    pub(super) fn lost(&self) -> u64 {
        self.history.unanswered().count() as u64
    }

    /// Returns packet-ins without an answer that a node owes one which is `sound` since they came.
    pub(super) fn owed(&self, sound: impl Fn(NodeId, Micros) -> bool) -> Vec<(u64, Vec<NodeId>)> {
        let by = |(number, packet): (u64, &vswitch::oracle::Packet)| {
            let debt = self.debts[number as usize];
            let nodes = (1..64)
                .map(NodeId)
                .filter(|node| (debt.processed_by | debt.held_by) & (1 << node.0) != 0);
            let sound: Vec<NodeId> = nodes.filter(|&node| sound(node, packet.raised_at)).collect();
            (!sound.is_empty()).then_some((number, sound))
        };
        self.history.unanswered().filter_map(by).collect()
    }

    /// Returns the first packet-in from `number` on that was not answered exactly once.
    pub(super) fn first_amiss_from(&self, number: u64) -> Option<(u64, u32)> {
        let late = self.history.packets().skip(number as usize);
        late.map(|(number, packet)| (number, packet.answers())).find(|(_, answers)| *answers != 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: NodeId = NodeId(1);
    const TARGET: NodeId = NodeId(2);

    /// Packet-ins at 10, 20, 30, of which the source has answered the first and holds the others back.
    fn ledger() -> Ledger {
        let mut ledger = Ledger::default();
        for (number, at) in [(0, 10), (1, 20), (2, 30)] {
            ledger.raise(at, Recipients::default());
            ledger.heard(
                number,
                SOURCE,
                if number == 0 { Disposition::Processed } else { Disposition::Held },
            );
        }
        ledger
    }

    fn owed(ledger: &Ledger, hit: &[NodeId]) -> Vec<(u64, Vec<NodeId>)> {
        ledger.owed(|node, _| !hit.contains(&node))
    }

    #[test]
    fn who_takes_over_owes_what_was_held_and_what_was_answered_in_vain() {
        let mut ledger = ledger();
        ledger.forgive(SOURCE, Some(TARGET), 0, &[0]);
        assert_eq!(owed(&ledger, &[SOURCE]), [0, 1, 2].map(|number| (number, vec![TARGET])));
        assert!(owed(&ledger, &[TARGET]).is_empty());
    }

    #[test]
    fn an_answer_that_was_not_handed_over_is_still_owed() {
        let mut ledger = ledger();
        ledger.forgive(SOURCE, Some(TARGET), 0, &[]);
        assert_eq!(owed(&ledger, &[TARGET]), [(0, vec![SOURCE])]);
    }

    #[test]
    fn who_was_hit_hands_no_debt_over() {
        let mut ledger = ledger();
        ledger.forgive(SOURCE, Some(TARGET), 25, &[]);
        assert_eq!(owed(&ledger, &[SOURCE]), [(2, vec![TARGET])]);
    }

    #[test]
    fn what_comes_late_to_a_loser_is_not_its_own() {
        let mut ledger = ledger();
        ledger.forgive(TARGET, None, 0, &[]);
        ledger.raise(40, Recipients::default());
        ledger.heard(2, TARGET, Disposition::Held);
        ledger.heard(3, TARGET, Disposition::Held);
        assert_eq!(owed(&ledger, &[SOURCE]), [(3, vec![TARGET])]);
    }
}
