//! What a cluster below the sixth level needs, because its nodes may lose a message without notice. [Links](crate::link) replace all of it.
//!
//! A winner reminds its source, and the source repeats what it has said. A source also sends heartbeats from its choice until the move
//! ends, because a winner of release 0.5 gives up a source that sends none.

use super::{Action, Engine, Side};
use crate::NodeId;
use crate::protocol::{Fact, Probe, Step};

/// An engine has this while messages may be lost.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(super) struct Reminders;

impl Engine {
    /// Takes in that every message arrives, unless [`Event::PeerLost`](super::Event::PeerLost) says otherwise.
    pub fn trust_links(&mut self) {
        self.reminders = None;
    }

    pub fn sends_heartbeats(&self) -> bool {
        matches!(self.side, Side::Source | Side::Keeper)
            && (self.knows(Fact::Chosen) || self.knows(Fact::Committed))
    }

    /// Tells the source again what it was told before: what it has said since may have been lost.
    pub fn remind(&mut self, actions: &mut Vec<Action>) {
        match self.side {
            _ if self.reminders.is_none() || self.over => {}
            // The commit says all that a lost invitation would.
            Side::Target if self.table.probe == Probe::None && !self.knows(Fact::Started) => {
                self.learn(Fact::Started, actions)
            }
            Side::Target if self.knows(Fact::Handed) => self.take(Step::TellTaken, actions),
            Side::Target if self.knows(Fact::Committed) || self.has_cut() => {
                self.take(Step::TellReady, actions)
            }
            Side::Heir if self.knows(Fact::Granted) && !self.has_all() => {
                self.take(Step::TellCollect, actions)
            }
            Side::Target | Side::Heir | Side::Source | Side::Keeper | Side::Backup => {}
        }
    }

    /// The target still waits: the source's last word to it was lost, or is still to come.
    pub(super) fn hear_reminder(&mut self, from: NodeId, actions: &mut Vec<Action>) {
        if self.reminders.is_none() || self.side != Side::Source || from != self.target {
            return;
        }
        let awaits_taken = self.table.exchange.target_is_equal && !self.knows(Fact::Taken);
        let awaits_cut = self.knows(Fact::Copying) && !self.knows(Fact::Marked);
        match self.last_word {
            Some(step) => self.take(step, actions),
            None if (awaits_taken || awaits_cut) && self.knows(Fact::Chosen) => {
                self.take(Step::TellState, actions)
            }
            None => {}
        }
    }
}
