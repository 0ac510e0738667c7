//! Whether a session's copies can be trusted. Some switches accept the masks, and still send a slave no packet-ins.

use super::Checkpoints;
use crate::seat::cx::Cx;
use crate::seat::{Body, Io};
use migration::MigrationId;
use openflow::Role;
use serde::{Deserialize, Serialize};

/// How well a node knows which packet-ins are unanswered.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(super) enum Certainty {
    /// Its copies may begin too early or too late.
    Unknown,
    /// They are right, unless the switch has sent it nothing as a slave, or has refused its last answers.
    Unproven,
    /// It is in step.
    Proven,
}

/// What a session has seen as a slave.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Evidence {
    pub(super) is_slave: bool,
    /// Whether a checkpoint has come in that role.
    has_checkpoint: bool,
    /// The last entry of the stream before it left that role.
    slave_until: u64,
    /// The looks in a row at which it has waited for such a checkpoint in vain.
    silent_looks: u8,
    /// The last entry of the stream at the last look, and the looks in a row that have found no later one.
    quiet: (u64, u32),
}

/// Looks after which the switch is taken to send a slave no checkpoints. The owner is asked for one at each.
const MAX_SILENT_LOOKS: u8 = 3;
/// Looks without any copy after which a standby asks for a checkpoint. The switch may be idle, or may have stopped sending copies.
const MAX_QUIET_LOOKS: u32 = 5;

impl Evidence {
    pub(super) fn note_checkpoint(&mut self) {
        self.has_checkpoint |= self.is_slave;
        self.silent_looks = 0;
    }

    /// Counts a look at a stream that ends with entry `last`; returns whether the proof is to be renewed.
    fn age(&mut self, last: u64, slowness: u32) -> bool {
        let looks = if last == self.quiet.0 { self.quiet.1 + 1 } else { 0 };
        self.quiet = (last, looks);
        let vain_looks = looks.checked_sub(MAX_QUIET_LOOKS * slowness);
        self.has_checkpoint &= vain_looks < Some(MAX_SILENT_LOOKS.into());
        vain_looks.is_some()
    }

    /// Returns whether waiting for a checkpoint is of no use.
    pub(super) fn is_hopeless(self) -> bool {
        self.silent_looks == MAX_SILENT_LOOKS
    }
}

impl Checkpoints {
    pub(super) fn certainty(&self) -> Certainty {
        let Evidence { is_slave, has_checkpoint, slave_until, .. } = self.evidence;
        if !self.copies.is_in_step() {
            Certainty::Unknown
        } else if has_checkpoint || (!is_slave && self.copies.is_answered_beyond(slave_until)) {
            Certainty::Proven
        } else {
            Certainty::Unproven
        }
    }

    pub(crate) fn expects_copies(&self) -> bool {
        self.is_on() && !self.evidence.is_hopeless()
    }

    pub(crate) fn is_in_step(&self) -> bool {
        self.certainty() == Certainty::Proven
    }

    /// Returns whether this node has dropped the copies of its own answers, which the switch has not confirmed and may never get.
    pub(super) fn is_ahead(&self) -> bool {
        let is_unconfirmed = self.unreturned.is_some() || self.unconfirmed > 0;
        (self.copies.own_stamp().is_some() && is_unconfirmed) || self.given.is_ahead()
    }

    /// Takes in the role that the switch has told; returns whether this node has become a slave, or is one no longer.
    pub(crate) fn follow_role(&mut self, cx: &mut Cx<'_, impl Io>, role: Role) -> bool {
        if self.evidence.is_slave == (role == Role::Slave) {
            return false;
        }
        self.evidence.is_slave = role == Role::Slave;
        self.evidence.slave_until = self.copies.last_number();
        if self.evidence.is_slave {
            self.ask_owner(cx);
        }
        true
    }

    /// Counts a look, and drops copies that no checkpoint will ever confirm.
    pub(crate) fn look(&mut self, cx: &mut Cx<'_, impl Io>) {
        let (log, follows) = (&cx.view.log, self.is_on() && self.has_feed());
        let evidence = &mut self.evidence;
        let owner_works = log.is_served && log.running.is_none() && cx.out.has_lease();
        let expects_copies = follows && owner_works && evidence.is_slave;
        if expects_copies && evidence.has_checkpoint {
            let is_old = evidence.age(self.copies.last_number(), log.slowness());
            if let Some(owner) = log.owner.filter(|owner| is_old && *owner != cx.out.me()) {
                cx.tell(owner, MigrationId::default(), Body::WantCheckpoint);
            }
        } else if expects_copies {
            evidence.silent_looks = MAX_SILENT_LOOKS.min(evidence.silent_looks + 1);
            if evidence.is_hopeless() {
                self.copies.reset();
            }
        }
        self.ask_owner(cx);
        self.repeat_catch_up();
    }
}
