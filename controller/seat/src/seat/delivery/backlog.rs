//! Keeps the copies in step with the backlog.

use super::Checkpoints;
use crate::stream::buffer::{Origin, Run};
use migration::delivery::{Checkpoint, Name, Position};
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

    pub(crate) fn confirm_answered(&mut self, own: Checkpoint) {
        own.answered.into_iter().for_each(|position| self.copies.confirm_answered(position));
    }

    /// Stops keeping them; returns whether the unconfirmed ones count as unanswered again, because they `are_refused`.
    pub(crate) fn end_keeping(&mut self, are_refused: bool) -> bool {
        self.copies.end_keeping(are_refused)
    }

    /// Returns the copies after a position of another node, unless the switch has sent the two nodes different packet-ins.
    pub(crate) fn copies_after(&self, position: Position) -> Option<Vec<Run>> {
        let last = self
            .copies
            .find(position)
            .filter(|it| it.position == position && self.copies.is_in_step())?;
        let later = self.copies.unanswered().filter(|(stamp, _)| stamp.number > last.number);
        Some(later.map(|(_, copy)| copy.with_origin(Origin::Switch)).collect())
    }

    /// Makes the source's backlog at the front of `released` a part of this node's stream, so that its checkpoints can name those
    /// packet-ins to the standbys. This node may have had no copies of them.
    pub(crate) fn adopt(&mut self, released: &mut VecDeque<Run>) {
        // Packet-ins from before this node's first checkpoint would be missing between the backlog and its own copies.
        if released
            .iter()
            .any(|it| it.packet().is_some() && it.stamp().is_none() && !it.is_handed())
        {
            return;
        }
        let next = released.iter().find_map(Run::stamp);
        let handed = released.iter_mut().take_while(|held| held.is_handed());
        let (places, packets): (Vec<_>, Vec<_>) = handed
            .filter_map(|held| {
                let Origin::Handed(Some(position)) = held.origin() else { return None };
                let copy = (position, held.clone().with_origin(Origin::Switch));
                Some((held, copy))
            })
            .unzip();
        for (held, (_, packet)) in places.into_iter().zip(self.copies.adopt(packets, next)) {
            *held = packet;
        }
    }
}
