//! The winner decides how long it waits for the source's last word, and when it takes over without it.

use super::{Action, Engine, Proposal, Side, Timer};
use crate::protocol::{Fact, Probe};
use crate::{NodeId, Token};

/// How often a winner waits again for the source's word, before it goes on without.
pub(super) const MAX_WAITS: u8 = 2;

impl Engine {
    /// The source's word has not come in time, or will not come.
    ///
    /// What came before a target's cut is the source's to answer for as long as that lives, so the winner waits for it. If the source
    /// is lost, nobody knows whether what it did has taken effect.
    pub(super) fn roll_forward(&mut self, actions: &mut Vec<Action>) {
        if !self.awaits_source() {
            return;
        }
        if self.waited < MAX_WAITS && self.keeper.is_some() {
            self.waited += 1;
            actions.push(Action::SetTimer(Timer::Forward));
        } else if self.side == Side::Target && (self.keeper.is_none() || !self.has_cut()) {
            self.inherit(self.token, self.keeper, actions);
        } else {
            self.learn(Fact::Ended, actions);
        }
    }

    fn awaits_source(&self) -> bool {
        match self.side {
            Side::Target if !self.knows(Fact::Committed) => false,
            // The log decides, unless the source is lost.
            Side::Target if self.knows(Fact::Diverged) => self.keeper.is_none(),
            Side::Target => !(self.has_claimed() && self.has_all()),
            Side::Heir => !self.has_all(),
            Side::Source | Side::Keeper | Side::Backup => false,
        }
    }

    /// Messages of the source are lost. Copies can replace them; a winner that has none asks for all of them again.
    pub(super) fn lose_peer(&mut self, node: NodeId, actions: &mut Vec<Action>) {
        let waited = self.waited;
        if node != self.terms.source || self.knows(Fact::Diverged) || self.has_all() {
            return;
        }
        if self.has_copies || waited == MAX_WAITS || !self.awaits_source() {
            return self.hear_nothing(actions);
        }
        mark!(winner_without_copies_asks_again);
        self.inherit(self.token, self.keeper, actions);
        self.waited = waited + 1;
    }

    /// Leaves the switch to the source, whose stream is whole, unless this party has begun to take over.
    pub(super) fn give_back(&mut self, actions: &mut Vec<Action>) {
        let has_begun = self.knows(Fact::Ended) && self.has_cut();
        if self.side == Side::Target && !has_begun && self.facts.add(Fact::Diverged as usize) {
            self.propose(Proposal::GiveBack, actions);
        }
    }

    /// Returns whether this is a target whose marker or last checkpoint has not come. A switch drops packet-ins for a congested connection.
    pub fn lacks_marker(&self) -> bool {
        self.side == Side::Target
            && (self.table.probe == Probe::Marker || self.knows(Fact::Copied))
            && !self.has_cut()
    }

    /// Returns whether this target knows which packet-ins are its own.
    pub(super) fn has_cut(&self) -> bool {
        let cut = if self.table.probe == Probe::None { Fact::Granted } else { Fact::Marked };
        self.knows(cut)
    }

    /// The source lost what it held and cannot vouch for what it did: its session with the switch is a new one.
    pub(super) fn hear_nothing(&mut self, actions: &mut Vec<Action>) {
        // If it has handed over before, all that it did has taken effect.
        if !self.has_all() {
            self.keeper = None;
            self.roll_forward(actions);
        }
    }

    /// Starts anew as the heir of a hand-over that lost a party; `keeper` holds what this one has not heard.
    pub(super) fn inherit(
        &mut self,
        token: Token,
        keeper: Option<NodeId>,
        actions: &mut Vec<Action>,
    ) {
        self.mark_for_backups(actions);
        self.start_anew(Side::Heir, self.me, token, actions);
        self.keeper = keeper;
        match keeper {
            Some(keeper) => {
                self.target = keeper;
                self.facts.add(Fact::Kept as usize);
                actions.push(Action::SetTimer(Timer::Forward));
            }
            None => self.learn(Fact::Ended, actions),
        }
        self.learn(Fact::Committed, actions);
    }
}
