//! Commands that the switch has refused a deposed owner. They stand for packet-ins of which that owner has no copies.

use super::{Checkpoints, commit};
use crate::seat::cx::Cx;
use crate::seat::{Io, Right};
use migration::delivery::{Checkpoint, Position};
use openflow::Message;

impl Checkpoints {
    /// Leaves refused commands to the next owner's replay. This node has no copies of their packet-ins, so it keeps the commands
    /// until it is in step again: that owner may fail first.
    pub(crate) fn leave_refused(&mut self, commands: Vec<Message>) {
        if !commands.is_empty() {
            self.doubt_own();
        }
        if self.is_on() && !self.copies.is_in_step() {
            self.left.extend(commands.into_iter().filter(|it| Checkpoint::sent_by(it).is_none()));
        }
    }

    /// Returns whether the last checkpoint has confirmed `refused` answers, which another node has then sent.
    pub(crate) fn confirms(&self, refused: &[Message]) -> bool {
        last_position(refused).is_some_and(|position| self.copies.stands_at(position))
    }

    pub(crate) fn take_left(&mut self) -> Vec<Message> {
        std::mem::take(&mut self.left)
    }

    /// Counts the answers that the switch has `refused` the source as this node's own, because it sends them again.
    fn adopt_answers(&mut self, refused: &[Message]) {
        self.takes_bundles |=
            refused.iter().filter_map(Checkpoint::sent_by).any(|it| it.0.is_bundled);
        if let Some(position) = last_position(refused).filter(|_| !self.has_own_position()) {
            mark!(winner_takes_position_of_refused_answers);
            self.copies.answer_up_to(position);
        }
    }

    /// Sends `refused` commands again; returns those that the fence has stopped. The checkpoints between them become this node's own
    /// and end its bundles, so a crash repeats no more of these answers than of others.
    pub(crate) fn send_again(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        refused: Vec<Message>,
    ) -> Vec<Message> {
        self.adopt_answers(&refused);
        let (is_bundled, mut stopped) = (self.bundles(), Vec::new());
        cx.exit.bundles.is_filling = is_bundled;
        for mut command in refused {
            let mut answered = None;
            if let Some((checkpoint, piece)) = Checkpoint::sent_by(&command) {
                (answered, self.unreturned) = (checkpoint.answered, Some(self.next));
                command = Checkpoint { answered, is_bundled, ..self.next_checkpoint(cx.out) }
                    .carrying(piece);
            }
            if !cx.exit.bundles.is_open() {
                cx.out.look_at_clock();
            }
            if !cx.sending(Right::Owner).command(&command) {
                stopped.push(command);
            } else if is_bundled && answered.is_some() {
                mark!(refused_answers_are_bundled_again);
                commit(cx, answered);
            }
        }
        cx.exit.bundles.is_filling = false;
        if cx.exit.bundles.is_open() {
            commit(cx, None);
        }
        stopped
    }
}

fn last_position(commands: &[Message]) -> Option<Position> {
    commands.iter().rev().find_map(|it| Checkpoint::sent_by(it)?.0.answered)
}
