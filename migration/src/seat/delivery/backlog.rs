//! Keeps the copies in step with the backlog.

use super::{Checkpoints, MAX_UNCONFIRMED};
use crate::delivery::buffer::Run;
use crate::delivery::{Checkpoint, Name, Position};
use crate::seat::packets::Held;
use std::collections::VecDeque;

impl Checkpoints {
    /// Takes in that the backlog is answered, and with it the checkpoints that came meanwhile.
    pub(crate) fn end_backlog(&mut self) {
        self.copies.answer_checkpoints();
    }

    /// Keeps the copies of further answers until their checkpoints return; returns the earlier checkpoint that is on its way.
    pub(crate) fn keep_answered(&mut self) -> Option<Name> {
        self.copies.keep_answered();
        self.unreturned
    }

    pub(crate) fn keeps_answered(&self) -> bool {
        self.copies.keeps_answered()
    }

    pub(crate) fn confirm_answered(&mut self, own: Checkpoint) {
        own.answered.into_iter().for_each(|position| self.copies.confirm_answered(position));
    }

    /// Stops keeping them; returns whether the unconfirmed ones count as unanswered again, because they `are_refused`.
    pub(crate) fn end_keeping(&mut self, are_refused: bool) -> bool {
        self.copies.end_keeping(are_refused)
    }

    /// As [`Self::note_answer`], for a packet-in of the source's backlog that this node could not [adopt](Self::adopt).
    pub(crate) fn note_handed_answer(&mut self, position: Position) -> bool {
        if self.is_on() && position != Position::NONE {
            mark!(winner_confirms_backlog_that_it_cannot_adopt);
            (self.handed, self.unconfirmed) = (Some(position), self.unconfirmed.saturating_add(1));
        }
        self.unconfirmed >= MAX_UNCONFIRMED
    }

    /// Makes the source's backlog at the front of `released` a part of this node's stream, so that its checkpoints can name those
    /// packet-ins to the standbys. This node may have had no copies of them.
    pub(crate) fn adopt(&mut self, released: &mut VecDeque<Held>) {
        // Packet-ins from before this node's first checkpoint would be missing between the backlog and its own copies.
        if released.iter().any(|held| matches!(held, Held::Packet(_, None))) {
            return;
        }
        let next = released.iter().find_map(Held::stamp);
        let handed = released.iter_mut().take_while(|held| matches!(held, Held::Handed(..)));
        let (places, packets): (Vec<_>, Vec<_>) = handed
            .filter_map(|held| {
                let Held::Handed(packet, Some(position)) = &*held else { return None };
                let copy = (*position, Run::owning(packet.clone(), None));
                Some((held, copy))
            })
            .unzip();
        for (held, (stamp, packet)) in places.into_iter().zip(self.copies.adopt(packets, next)) {
            *held = Held::Packet(packet.unpack(), Some(stamp));
        }
    }
}
