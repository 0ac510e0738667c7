//! Keeps the copies in step with the backlog.

use super::{Checkpoints, Packed};
use crate::seat::packets::Held;
use std::collections::VecDeque;

impl Checkpoints {
    /// Takes in that the backlog is answered, and with it the checkpoints that came meanwhile.
    pub(crate) fn end_backlog(&mut self) {
        self.copies.answer_checkpoints();
    }

    /// Makes the source's backlog at the front of `released` a part of this node's stream, so that its checkpoints can name those
    /// packet-ins to the standbys. This node may have had no copies of them.
    pub(crate) fn adopt(&mut self, released: &mut VecDeque<Held>) {
        let next = released.iter().find_map(Held::stamp);
        let handed = released.iter_mut().take_while(|held| matches!(held, Held::Handed(..)));
        let (places, packets): (Vec<_>, Vec<_>) = handed
            .filter_map(|held| {
                let Held::Handed(packet, Some(position)) = &*held else { return None };
                let copy = (*position, Packed::of(packet), held.bytes());
                Some((held, copy))
            })
            .unzip();
        for (held, (stamp, packet)) in places.into_iter().zip(self.copies.adopt(packets, next)) {
            *held = Held::Packet(packet.unpack(), Some(stamp));
        }
    }
}
