//! A take-over with copies: learns what the last owner has answered, and replays the rest.
//!
//! The node is master by now, so the last owner can add nothing. Its last checkpoints may still be on their way, and a reply can
//! overtake them. The node therefore sends a checkpoint of its own, and waits until that returns.

use super::{Held, Io, Party, Seat, SeatEvent, Timer};
use crate::Token;
use crate::delivery::{Checkpoint, Gap, Name, cursor};
use crate::gate::Order;
use network::App;
use openflow::{FlowStats, Xid};
use std::collections::VecDeque;
use std::time::Duration;

/// What a take-over waits for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Recovery {
    /// Its first checkpoint, until that or a later one has returned.
    checkpoint: Option<Name>,
    /// Its last request for the cursor, until that is answered.
    cursor: Option<Xid>,
    tries: u8,
}

/// Time after which a take-over asks again.
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// Tries after which it goes on without a replay.
const MAX_TRIES: u8 = 6;

impl Recovery {
    fn is_complete(self) -> bool {
        self.checkpoint.is_none() && self.cursor.is_none()
    }
}

impl<A: App> Seat<A> {
    /// Returns whether a release follows another node's answers of which no cut tells.
    pub(super) fn needs_replay(&self, order: Order) -> bool {
        // Without bundles, the rest is exact, and a replay would repeat the answers since the last checkpoint.
        let has_rest =
            self.checkpoints.bundles() && self.party.as_ref().is_some_and(Party::has_rest);
        let is_take_over = order == Order::ReleaseAll || (order == Order::Release && has_rest);
        self.checkpoints.is_on() && is_take_over
    }

    /// Asks the switch for what a replay needs, if anything is missing; returns whether the release must wait.
    pub(super) fn awaits_switch(&mut self, out: &mut impl Io, order: Order) -> bool {
        let state = &mut self.checkpoints;
        let new = Recovery { checkpoint: Some(state.next), cursor: None, tries: 0 };
        let mut recovery = state.recovery.unwrap_or(new);
        if recovery.is_complete() || recovery.tries == MAX_TRIES || !state.copies.is_in_step() {
            return false;
        }
        recovery.tries += 1;
        // The caller has checked the lease, and neither message changes the switch.
        let checkpoint =
            Checkpoint { by: out.me(), name: state.next, is_bundled: false, answered: None };
        state.next = state.next.next();
        out.send(&checkpoint.packet_out());
        if state.bundles() {
            recovery.cursor = Some(out.send(&cursor::request()));
        }
        (state.recovery, self.suspended) = (Some(recovery), Some(order));
        out.set_timer(Timer::Lease, RETRY_AFTER);
        true
    }

    pub(super) fn hear_own_checkpoint(&mut self, out: &mut impl Io, name: Name) {
        let Some(recovery) = &mut self.checkpoints.recovery else { return };
        if recovery.checkpoint.take_if(|first| name.is_from(*first)).is_some() {
            self.continue_recovery(out);
        }
    }

    /// Takes in flows, or none for an error; returns whether they answer the request for the cursor.
    pub(super) fn hear_cursor(&mut self, out: &mut impl Io, xid: Xid, flows: &[FlowStats]) -> bool {
        let recovery = self.checkpoints.recovery.as_mut();
        if recovery.and_then(|it| it.cursor.take_if(|asked| *asked == xid)).is_none() {
            return false;
        }
        self.checkpoints.cursor = flows.iter().find_map(|flow| cursor::read(flow.cookie));
        self.continue_recovery(out);
        true
    }

    fn continue_recovery(&mut self, out: &mut impl Io) {
        if self.checkpoints.recovery.is_some_and(Recovery::is_complete) {
            self.resume(out);
        }
    }

    /// Returns what a take-over answers in place of what the gate has released, if the copies are in step.
    pub(super) fn replay(
        &mut self,
        out: &mut impl Io,
        released: &VecDeque<Held>,
    ) -> Option<VecDeque<Held>> {
        let state = &mut self.checkpoints;
        let is_complete = state.recovery.take().is_some_and(Recovery::is_complete);
        let waiting = state.copies.unanswered().count();
        if let Some(cursor) = state.cursor.take().filter(|_| state.has_cursor) {
            state.copies.follow_cursor(cursor);
        }
        let is_stale = !state.copies.is_in_step() || state.copies.unanswered().count() < waiting;
        self.replay_state(is_stale);
        let state = &mut self.checkpoints;
        if !is_complete || !state.copies.is_in_step() {
            let is_first_owner = self.stood_by && self.log.token == Token(1);
            if !is_first_owner {
                self.note_gap(out, Err(Gap::UnknownPosition));
            }
            return None;
        }
        state.replayed_in = state.replayed_in.max(self.party.as_ref().map(Party::id));
        let mut copies = state.copies.unanswered().peekable();
        let mut replay = VecDeque::new();
        // A marker of the next hand-over keeps its place. Everything else that the gate had is among the copies.
        for (place, held) in released.iter().enumerate() {
            if let Held::Marker(marker) = held {
                let next =
                    released.range(place..).find_map(Held::stamp).map_or(u64::MAX, |it| it.number);
                while let Some((stamp, packet)) = copies.next_if(|(stamp, _)| stamp.number < next) {
                    replay.push_back(Held::Copy(packet.clone(), stamp));
                }
                replay.push_back(Held::Marker(*marker));
            }
        }
        replay.extend(copies.map(|(stamp, packet)| Held::Copy(packet.clone(), stamp)));
        out.report(SeatEvent::Replayed(replay.iter().filter_map(Held::stamp).count()));
        Some(replay)
    }
}
