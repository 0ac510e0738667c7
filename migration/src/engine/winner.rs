//! The winner decides how often it asks for the source's last word, and when it takes over without it.

use super::{Action, Engine, Proposal, Side, Timer};
use crate::ownership::{NodeId, Token};
use crate::protocol::{Fact, Probe, Step};

/// How often a winner asks again for the source's word, before it goes on without.
pub(super) const MAX_WAITS: u8 = 2;

impl Engine {
    /// The source's word has not come in time, or will not come.
    ///
    /// What came before a target's cut is the source's to answer for as long as that lives: it is reminded, and
    /// waited for. An heir asks for what the source holds back, and asks again in case that the stream between them
    /// broke. If the source is lost, nobody knows whether what it did has taken effect.
    pub(super) fn roll_forward(&mut self, actions: &mut Vec<Action>) {
        match self.side {
            // The log decides, unless the source is lost.
            Side::Target if self.knows(Fact::Diverged) && self.keeper.is_some() => {}
            Side::Target if self.knows(Fact::Diverged) => self.inherit(self.token, None, actions),
            // A target that has claimed and has the source's word waits for the switch alone.
            Side::Target if self.claiming && self.knows(Fact::Ended) => {}
            Side::Target if !self.knows(Fact::Committed) => {}
            // The commit says all that the invitation would. An heir would repeat the answers since the last checkpoint.
            Side::Target if self.keeper.is_some() && self.awaits_invitation() => {
                actions.push(Action::SetTimer(Timer::Forward));
                self.learn(Fact::Started, actions);
            }
            Side::Target if self.keeper.is_some() && self.waited < MAX_WAITS => {
                self.remind(actions)
            }
            Side::Target if self.keeper.is_some() && self.has_cut() => {
                self.learn(Fact::Ended, actions);
            }
            Side::Target => self.inherit(self.token, self.keeper, actions),
            Side::Heir if self.knows(Fact::Ended) => {}
            Side::Heir if self.waited < MAX_WAITS => {
                self.waited += 1;
                actions.push(Action::SetTimer(Timer::Forward));
                if self.knows(Fact::Granted) {
                    self.take(Step::TellCollect, actions);
                }
            }
            Side::Heir => self.learn(Fact::Ended, actions),
            Side::Source | Side::Keeper | Side::Backup => {}
        }
    }

    /// Returns whether the timer `Forward` would make this winner ask its source again, and not give it up.
    pub(crate) fn would_ask_again(&self) -> bool {
        self.has_source() && self.waited < MAX_WAITS
    }

    /// Returns whether this is a winner that may have a source to ask.
    pub(crate) fn has_source(&self) -> bool {
        match self.side {
            Side::Target => self.keeper.is_some() && self.knows(Fact::Committed),
            Side::Heir => true,
            Side::Source | Side::Keeper | Side::Backup => false,
        }
    }

    /// Takes in that asking again is useless, so that the timer `Forward` gives the source up.
    pub(crate) fn exhaust_waits(&mut self) {
        self.waited = MAX_WAITS;
    }

    /// Takes in that the last wait was cut short, and so says nothing about the source.
    pub(crate) fn discount_wait(&mut self) {
        self.waited = self.waited.saturating_sub(1);
    }

    /// Leaves the switch to the source, whose stream is whole, unless this party has begun to take over.
    pub(super) fn give_back(&mut self, actions: &mut Vec<Action>) {
        let has_begun = self.knows(Fact::Ended) && self.has_cut();
        if self.side == Side::Target && !has_begun && self.facts.add(Fact::Diverged as usize) {
            self.propose(Proposal::GiveBack, actions);
        }
    }

    /// Returns whether this is a target whose marker has not come. A switch drops packet-ins for a congested connection.
    pub(crate) fn lacks_marker(&self) -> bool {
        self.side == Side::Target && self.table.probe == Probe::Marker && !self.has_cut()
    }

    /// Returns whether this target knows which packet-ins are its own.
    fn has_cut(&self) -> bool {
        let cut = if self.table.probe == Probe::None { Fact::Granted } else { Fact::Marked };
        self.knows(cut)
    }

    /// Returns whether the source has committed without an answer of this target, whose invitation may thus be lost.
    fn awaits_invitation(&self) -> bool {
        self.table.probe == Probe::None && !self.knows(Fact::Started)
    }

    /// Tells a source that lives what it was told before: what it said since may have been lost.
    fn remind(&mut self, actions: &mut Vec<Action>) {
        self.waited += 1;
        actions.push(Action::SetTimer(Timer::Forward));
        let step = if self.knows(Fact::Handed) { Step::TellTaken } else { Step::TellReady };
        self.take(step, actions);
    }

    /// The source lost what it held and cannot vouch for what it did: its session with the switch is a new one.
    pub(super) fn hear_nothing(&mut self, actions: &mut Vec<Action>) {
        match self.side {
            // It had handed over before: all that it did has taken effect.
            Side::Target if self.knows(Fact::Ended) => {}
            Side::Target => {
                self.alone = true;
                self.go_on_alone(actions);
            }
            Side::Heir => self.learn(Fact::Ended, actions),
            Side::Source | Side::Keeper | Side::Backup => {}
        }
    }

    /// Inherits from a source that hands nothing over, once the log says that there is something to inherit.
    pub(super) fn go_on_alone(&mut self, actions: &mut Vec<Action>) {
        if self.alone && self.side == Side::Target && self.knows(Fact::Committed) {
            self.inherit(self.token, None, actions);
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
