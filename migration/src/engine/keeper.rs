//! The source gives an heir the packet-ins that it holds back.

use super::{Action, Engine, Side};
use crate::protocol::{Fact, Step};
use crate::{NodeId, Token};

impl Engine {
    /// The winner wants what this party holds back.
    ///
    /// Only the log's winner asks, so that being asked by the node that it has chosen tells a source of the
    /// commit, even before it has read of it. Another winner is remembered until the log tells of it here.
    pub(super) fn hear_collect(&mut self, from: NodeId, actions: &mut Vec<Action>) {
        self.asked_by.insert(from);
        match self.side {
            _ if from != self.target || self.knows(Fact::Done) => {}
            Side::Source => self.keep_for(from, self.token, actions),
            // It has told before, and that was lost.
            Side::Keeper if self.knows(Fact::Drained) => self.take(Step::TellRest, actions),
            Side::Keeper => self.learn(Fact::Collected, actions),
            Side::Target | Side::Heir | Side::Backup => {}
        }
    }

    /// Starts anew as a source that keeps for `winner` what it holds back.
    pub(super) fn keep_for(&mut self, winner: NodeId, token: Token, actions: &mut Vec<Action>) {
        mark!(later_heir_has_asked_already, self.asked_by.iter().any(|node| *node != winner));
        self.start_anew(Side::Keeper, winner, token, actions);
        self.learn(Fact::Committed, actions);
        if self.asked_by.contains(&winner) {
            self.learn(Fact::Collected, actions);
        }
    }
}
