//! A take-over with copies: learns what the last owner has answered, and replays the rest.
//!
//! The node is master by now, so the last owner can add nothing. Its last checkpoints may still be on their way, and a reply can
//! overtake them. The node therefore sends a checkpoint of its own, and waits until that returns.

use super::Checkpoints;
use crate::delivery::{Gap, Name, cursor};
use crate::gate::Order;
use crate::seat::cx::Cx;
use crate::seat::packets::Held;
use crate::seat::requests::Request;
use crate::seat::{Io, SeatEvent, Timer};
use crate::{MigrationId, Token};
use openflow::FlowStats;
use std::collections::VecDeque;
use std::time::Duration;

/// What a take-over waits for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Recovery {
    /// Its first checkpoint, until that or a later one has returned.
    checkpoint: Option<Name>,
    awaits_cursor: bool,
    tries: u8,
}

/// Time after which a take-over asks again.
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// Tries after which it goes on without a replay.
const MAX_TRIES: u8 = 6;

impl Recovery {
    fn is_complete(self) -> bool {
        self.checkpoint.is_none() && !self.awaits_cursor
    }
}

impl Checkpoints {
    /// Returns whether a release follows another node's answers of which no cut tells.
    pub(crate) fn needs_replay(&self, release: Order) -> bool {
        (self.is_on() && release == Order::ReleaseAll) || self.is_recovering()
    }

    /// Returns whether a replay would repeat nothing. Without bundles, it repeats the answers since the last checkpoint.
    pub(crate) fn can_replay_exactly(&self) -> bool {
        self.bundles() && self.copies.is_in_step()
    }

    pub(crate) fn is_recovering(&self) -> bool {
        self.recovery.is_some()
    }

    pub(crate) fn cancel_recovery(&mut self) {
        self.recovery = None;
    }

    /// Returns whether a replay has answered the packet-ins of migration `id`.
    pub(crate) fn has_replayed(&self, id: MigrationId) -> bool {
        Some(id) <= self.replayed_in
    }

    /// Returns whether this node knows the position of its own answers.
    pub(crate) fn has_own_position(&self) -> bool {
        self.copies.own_position().is_some()
    }

    /// Asks the switch for what a replay needs, if anything is missing; returns whether the release must wait.
    pub(crate) fn awaits_switch(&mut self, cx: &mut Cx<'_, impl Io>) -> bool {
        let new = Recovery { checkpoint: Some(self.next), awaits_cursor: false, tries: 0 };
        let mut recovery = self.recovery.unwrap_or(new);
        if recovery.is_complete() || recovery.tries == MAX_TRIES || !self.copies.is_in_step() {
            return false;
        }
        recovery.tries += 1;
        // The caller has checked the lease, and neither message changes the switch.
        let checkpoint = self.next_checkpoint(cx.out);
        cx.out.send(&checkpoint.packet_out());
        if self.bundles() {
            cx.request(Request::Cursor, &cursor::request());
            recovery.awaits_cursor = true;
        }
        self.recovery = Some(recovery);
        cx.out.set_timer(Timer::Lease, RETRY_AFTER);
        true
    }

    /// Takes in a checkpoint of this node; returns whether it was the last thing that the replay needed.
    pub(super) fn handle_own_checkpoint(&mut self, name: Name) -> bool {
        let Some(recovery) = &mut self.recovery else { return false };
        recovery.checkpoint.take_if(|first| name.is_from(*first)).is_some()
            && recovery.is_complete()
    }

    /// Takes in the flows of the cursor, or none for an error; returns whether that was the last thing that the replay needed.
    pub(crate) fn handle_cursor(&mut self, flows: &[FlowStats]) -> bool {
        let Some(recovery) = self.recovery.as_mut().filter(|recovery| recovery.awaits_cursor)
        else {
            return false;
        };
        recovery.awaits_cursor = false;
        self.cursor = flows.iter().find_map(|flow| cursor::read(flow.cookie));
        recovery.is_complete()
    }

    /// Skips the copies that the cursor shows as answered; returns whether the last owner's last checkpoint is missing.
    pub(crate) fn follow_cursor(&mut self) -> bool {
        let waiting = self.copies.unanswered().count();
        if let Some(cursor) = self.cursor.take().filter(|_| self.has_cursor) {
            self.copies.follow_cursor(cursor);
        }
        !self.copies.is_in_step() || self.copies.unanswered().count() < waiting
    }

    /// Returns what a take-over answers in place of what the gate has released, if the copies are in step.
    pub(crate) fn replay(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        released: &VecDeque<Held>,
        migration: Option<MigrationId>,
    ) -> Option<VecDeque<Held>> {
        let is_complete = self.recovery.take().is_some_and(Recovery::is_complete);
        if !is_complete || !self.copies.is_in_step() {
            let is_first_owner = cx.view.stood_by && cx.view.log.token == Token(1);
            if !is_first_owner {
                cx.out.report(SeatEvent::Gap(Gap::UnknownPosition));
            }
            return None;
        }
        self.replayed_in = self.replayed_in.max(migration);
        let mut copies = self.copies.unanswered().peekable();
        let mut replay = VecDeque::new();
        // A marker of the next hand-over keeps its place. Everything else that the gate had is among the copies.
        for (place, held) in released.iter().enumerate() {
            if let Held::Marker(marker) = held {
                let next =
                    released.range(place..).find_map(Held::stamp).map_or(u64::MAX, |it| it.number);
                while let Some((stamp, packet)) = copies.next_if(|(stamp, _)| stamp.number < next) {
                    replay.push_back(Held::Copy(packet.unpack(), stamp));
                }
                replay.push_back(Held::Marker(*marker));
            }
        }
        replay.extend(copies.map(|(stamp, packet)| Held::Copy(packet.unpack(), stamp)));
        cx.out.report(SeatEvent::Replayed(replay.iter().filter_map(Held::stamp).count()));
        Some(replay)
    }
}
