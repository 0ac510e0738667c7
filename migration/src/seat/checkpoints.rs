//! Checkpoints at a seat: the owner sends them, and every node follows them. See [`crate::delivery`].

use super::packets::PACKET_OVERHEAD;
use super::replay::Recovery;
use super::{Body, HandOver, Io, Right, Seat, SeatEvent, TICK_EVERY, bundle, masks};
use crate::delivery::{
    Checkpoint, Copies, Delivery, Gap, Limitation, Name, Position, Stamp, cursor,
};
use crate::gate::{Limit, Mode};
use crate::{MigrationId, NodeId};
use network::App;
use openflow::{ErrorCode, Message, PacketIn, Role, Version, Xid};
use std::time::Duration;

/// What a seat keeps for delivery.
#[derive(Clone, Debug)]
pub(super) struct Checkpoints {
    /// The mode that this session aims at.
    pub(super) mode: Delivery,
    limitation: Option<Limitation>,
    pub(super) copies: Copies<PacketIn>,
    /// The name of this node's next checkpoint.
    pub(super) next: Name,
    /// Packet-ins that this node has answered since its last checkpoint.
    unconfirmed: u32,
    /// Until when ticks send no checkpoint for so few.
    quiet_until: Duration,
    /// Whether a standby wants a checkpoint, to get in step.
    is_wanted: bool,
    /// The checkpoint that was sent for it. The one that follows its return has a position that the standby knows.
    first_of_two: Option<Name>,
    /// The owner that this standby has asked for that.
    asked: Option<NodeId>,
    /// Whether a bundled checkpoint has come, from any node.
    takes_bundles: bool,
    /// Bundles that this node has tried without that proof.
    trials: u8,
    /// Whether the cursor is as new as the last checkpoint.
    pub(super) has_cursor: bool,
    /// The cursor, as a take-over has read it.
    pub(super) cursor: Option<Position>,
    pub(super) recovery: Option<Recovery>,
    /// The last migration that this node has ended with a replay.
    pub(super) replayed_in: Option<MigrationId>,
    /// The last packet-in before each of the guest's last two echo requests, if it is news.
    pub(super) given: [Option<Position>; 2],
}

/// Answers after which a checkpoint is due. A crash repeats at most so many.
const MAX_UNCONFIRMED: u32 = 32;
/// What each switch of the cluster adds to the pause between the checkpoints of ticks, and the longest such pause. Thousands of switches
/// with few packet-ins would otherwise send as many checkpoints as packet-ins.
const PAUSE: (Duration, Duration) = (Duration::from_millis(1), Duration::from_secs(8));
/// Bundles after which a switch that carries out none is left alone.
const MAX_TRIALS: u8 = 3;

impl Checkpoints {
    pub(super) fn new(limit: Limit, first: Name) -> Self {
        Self {
            mode: Delivery::BestEffort,
            limitation: None,
            copies: Copies::new(limit),
            next: first,
            unconfirmed: 0,
            quiet_until: Duration::ZERO,
            is_wanted: false,
            first_of_two: None,
            asked: None,
            takes_bundles: false,
            trials: 0,
            has_cursor: false,
            cursor: None,
            recovery: None,
            replayed_in: None,
            given: [None; 2],
        }
    }

    pub(super) fn is_on(&self) -> bool {
        self.mode != Delivery::BestEffort
    }

    pub(super) fn bundles(&self) -> bool {
        self.mode == Delivery::ExactlyOnce && self.takes_bundles
    }

    /// Returns whether a checkpoint should follow soon.
    pub(super) fn is_due(&self) -> bool {
        self.is_on() && (self.unconfirmed > 0 || self.is_wanted || self.wants_trial())
    }

    /// The same for a tick at this time.
    pub(super) fn is_due_at(&self, now: Duration) -> bool {
        self.is_due() && (now >= self.quiet_until || self.is_wanted || self.wants_trial())
    }

    fn wants_trial(&self) -> bool {
        self.mode == Delivery::ExactlyOnce && !self.takes_bundles && self.trials < MAX_TRIALS
    }
}

impl<A: App> Seat<A> {
    /// Ends a run of messages from the switch. The driver calls it before it looks at the clock again, and before any other call.
    pub fn flush(&mut self, out: &mut impl Io) {
        if self.exit.bundles.is_open() {
            self.send_checkpoint(out);
        }
        self.wake_if_busy(out);
    }

    /// Returns which asynchronous messages this session wants.
    pub(super) fn async_masks(&self) -> Message {
        Message::SetAsync(masks(self.exit.version, self.exit.has_guest || self.checkpoints.is_on()))
    }

    /// Follows the settings, as far as the switch allows.
    pub(super) fn follow_delivery(&mut self, out: &mut impl Io) {
        let limitation = [
            (self.exit.version == Version::V1_0, Limitation::OldVersion),
            (!self.status.guarantees.roles, Limitation::NoRoles),
            (self.log.has_one_node, Limitation::OneNode),
        ];
        let limitation = limitation.into_iter().find_map(|(holds, it)| holds.then_some(it));
        let (most, limitation) = match limitation {
            Some(_) => (Delivery::BestEffort, limitation),
            None if self.exit.has_guest => (Delivery::AtLeastOnce, Some(Limitation::Guest)),
            None => (Delivery::ExactlyOnce, None),
        };
        let mode = self.log.delivery.min(most);
        self.checkpoints.limitation = limitation.filter(|_| mode != self.log.delivery);
        let (before, was_on) = (self.checkpoints.mode, self.checkpoints.is_on());
        self.checkpoints.mode = mode;
        if was_on != self.checkpoints.is_on() {
            self.checkpoints.copies.reset();
            (self.checkpoints.asked, self.checkpoints.given) = (None, [None; 2]);
            out.send(&self.async_masks());
        }
        if before == Delivery::ExactlyOnce && mode != before && self.may_write(out) {
            self.write(out, &cursor::delete(), Right::Owner);
        }
        if self.checkpoints.asked != self.log.owner {
            self.ask_for_checkpoint(out);
        }
        self.send_due_checkpoint(out);
        self.show_delivery(out);
    }

    /// Asks the owner for a checkpoint, if this node is not in step: an idle owner sends none.
    pub(super) fn ask_for_checkpoint(&mut self, out: &mut impl Io) {
        let (from, needs_one) = (out.me(), !self.checkpoints.copies.is_in_step());
        let owner = self.log.owner.filter(|owner| *owner != from);
        if let Some(owner) = owner.filter(|_| needs_one && self.checkpoints.is_on()) {
            self.checkpoints.asked = Some(owner);
            let (dpid, migration) = (self.dpid, MigrationId::default());
            out.tell(owner, HandOver { dpid, migration, from, body: Body::WantCheckpoint });
        }
    }

    /// Takes in a standby's request for a checkpoint.
    pub(super) fn want_checkpoint(&mut self, out: &mut impl Io) {
        self.checkpoints.is_wanted = true;
        self.send_due_checkpoint(out);
    }

    /// Sends a checkpoint if one is due and this node answers.
    pub(super) fn send_due_checkpoint(&mut self, out: &mut impl Io) {
        self.flush(out);
        if self.checkpoints.is_due() && (!self.exit.has_guest || self.checkpoints.is_wanted) {
            out.look_at_clock();
            if self.may_write(out) {
                self.send_checkpoint(out);
            }
        }
    }

    /// As [`Self::send_due_checkpoint`], for a tick.
    pub(super) fn tick_checkpoints(&mut self, out: &mut impl Io) {
        if self.checkpoints.is_due_at(out.now()) {
            let pause = (PAUSE.0 * self.log.switches as u32).min(PAUSE.1);
            self.checkpoints.quiet_until = out.now() + pause.saturating_sub(TICK_EVERY);
            self.send_due_checkpoint(out);
        }
    }

    /// Takes in that the guest was sent an echo request, behind all of its packet-ins.
    pub fn guest_was_asked(&mut self) {
        let state = &mut self.checkpoints;
        if std::mem::take(&mut state.unconfirmed) > 0 {
            state.given[1] = state.copies.own_position();
        }
    }

    /// Takes in the reply. It confirms the packet-ins before the echo request before, because some guests answer echoes out of turn.
    pub fn guest_has_replied(&mut self, out: &mut impl Io) {
        let [answered, next] = self.checkpoints.given;
        self.checkpoints.given = [next, None];
        if answered.is_some() && self.may_write(out) {
            let name = self.checkpoints.next;
            self.checkpoints.next = name.next();
            out.send(&Checkpoint { by: out.me(), name, is_bundled: false, answered }.packet_out());
        }
    }

    fn may_write(&self, out: &impl Io) -> bool {
        self.gate.mode() == Mode::Process && out.had_lease()
    }

    /// Sends a checkpoint, and commits the open bundle. The fence has let its answers through at the same reading of the clock.
    pub(super) fn send_checkpoint(&mut self, out: &mut impl Io) {
        let mut pieces = self.take_entry();
        let last = pieces.pop().map(|piece| piece.encode()).unwrap_or_default();
        let (state, bundles) = (&mut self.checkpoints, &mut self.exit.bundles);
        for piece in pieces {
            let is_bundled = state.bundles();
            let carrier =
                Checkpoint { by: out.me(), name: state.next, is_bundled: false, answered: None };
            state.next = state.next.next();
            let message = carrier.carrying(&piece.encode());
            out.send(&if is_bundled { bundles.add(message) } else { message });
        }
        // A guest may not have answered yet: a later checkpoint tells.
        let has_guest = self.exit.has_guest;
        let (name, answered) = (state.next, state.copies.own_position().filter(|_| !has_guest));
        (state.next, state.unconfirmed) = (name.next(), has_guest.into());
        if std::mem::take(&mut state.is_wanted) {
            state.first_of_two.get_or_insert(name);
        }
        let is_bundled = state.bundles();
        let checkpoint = Checkpoint { by: out.me(), name, is_bundled, answered };
        if is_bundled {
            let cursor = answered.map(|it| cursor::write(it, self.exit.miss.table_id));
            for message in cursor.into_iter().chain([checkpoint.carrying(&last)]) {
                out.send(&bundles.add(message));
            }
            return bundles.commit(|commit| out.send(commit));
        }
        out.send(&checkpoint.carrying(&last));
        if state.wants_trial() {
            let trial =
                Checkpoint { name: state.next, is_bundled: true, answered: None, ..checkpoint };
            (state.next, state.trials) = (state.next.next(), state.trials + 1);
            out.send(&bundles.add(trial.packet_out()));
            bundles.commit(|commit| out.send(commit));
        }
    }

    /// Records that the application has answered a packet-in.
    pub(super) fn note_answer(&mut self, out: &mut impl Io, stamp: Option<Stamp>) {
        let state = &mut self.checkpoints;
        if let Some(stamp) = stamp.filter(|_| state.is_on()) {
            state.copies.answer(stamp);
            state.unconfirmed = state.unconfirmed.saturating_add(1);
        }
        if state.unconfirmed >= MAX_UNCONFIRMED && !self.exit.has_guest {
            self.send_checkpoint(out);
        }
    }

    /// Gives a packet-in its position. Discovery frames have none: they may overtake others, and must not be replayed.
    pub(super) fn stamp(&mut self, packet: &PacketIn) -> Option<Stamp> {
        let counts = self.checkpoints.is_on() && !network::is_discovery(&packet.data);
        counts.then(|| self.checkpoints.copies.stamp_packet(&packet.data)).flatten()
    }

    /// Keeps a copy of a packet-in that this node does not answer now.
    pub(super) fn keep_copy(&mut self, out: &mut impl Io, packet: &PacketIn, stamp: Option<Stamp>) {
        if let Some(stamp) = stamp {
            let bytes = packet.data.len() + PACKET_OVERHEAD;
            let kept = self.checkpoints.copies.keep(stamp, Some(packet.clone()), bytes);
            self.note_gap(out, kept);
        }
    }

    /// Returns whether packet-ins come only as copies. Hand-overs count on a slave hearing nothing, so the gate must not see them.
    pub(super) fn hears_copies(&self) -> bool {
        self.checkpoints.is_on() && self.status.role == Role::Slave
    }

    /// Takes in a checkpoint.
    pub(super) fn handle_checkpoint(&mut self, out: &mut impl Io, checkpoint: Checkpoint) {
        let (answers, is_own) = (self.gate.mode() == Mode::Process, checkpoint.by == out.me());
        let answers = answers && !self.hears_copies();
        let state = &mut self.checkpoints;
        if !state.is_on() {
            return;
        }
        state.takes_bundles |= checkpoint.is_bundled;
        let stamp = state.copies.stamp_checkpoint(checkpoint.name);
        let mut result = Ok(());
        if let Some(position) = checkpoint.answered {
            state.has_cursor = checkpoint.is_bundled;
            if !is_own && !answers {
                result = state.copies.confirm(position);
            }
        }
        if answers {
            state.copies.answer(stamp);
        } else {
            result = result.and(state.copies.keep(stamp, None, PACKET_OVERHEAD));
        }
        self.note_gap(out, result);
        self.show_delivery(out);
        if is_own {
            let is_back = |first: &mut Name| checkpoint.name.is_from(*first);
            if self.checkpoints.first_of_two.take_if(is_back).is_some() && self.may_write(out) {
                self.send_checkpoint(out);
            }
            self.hear_own_checkpoint(out, checkpoint.name);
        }
    }

    /// Takes in that the switch refused a message; returns whether that concerns a whole bundle.
    pub(super) fn handle_commit_refused(
        &mut self,
        out: &mut impl Io,
        xid: Xid,
        code: ErrorCode,
    ) -> bool {
        let is_deposed = code == ErrorCode::BAD_REQUEST_IS_SLAVE;
        if is_deposed && self.party.is_none() {
            self.checkpoints.copies.doubt_own();
        }
        // The commit of a slave fails too, and then all commands come back in their order.
        let Some(commands) = self.exit.bundles.settle(xid) else {
            return is_deposed && self.exit.bundles.awaits(xid);
        };
        let commands = commands.into_iter().filter_map(|xid| out.take_back(xid));
        let commands: Vec<Message> = commands.map(bundle::unwrap).collect();
        if commands.is_empty() {
            return true;
        }
        match &mut self.party {
            Some(party) if is_deposed || self.gate.mode() != Mode::Process => {
                party.refused.extend(commands)
            }
            None if is_deposed => {}
            _ => {
                self.note_gap(out, Err(Gap::BundleRefused));
                out.look_at_clock();
                for command in &commands {
                    self.command(out, command, Right::Owner);
                }
                self.checkpoints.unconfirmed += 1;
                self.send_due_checkpoint(out);
            }
        }
        true
    }

    pub(super) fn note_gap(&mut self, out: &mut impl Io, result: Result<(), Gap>) {
        if let Err(gap) = result {
            out.report(SeatEvent::Gap(gap));
            self.show_delivery(out);
        }
    }

    pub(super) fn show_delivery(&mut self, out: &mut impl Io) {
        let state = &self.checkpoints;
        let (delivery, limitation) = match state.mode {
            Delivery::ExactlyOnce if !state.takes_bundles => {
                (Delivery::AtLeastOnce, Some(Limitation::NoBundles))
            }
            mode => (mode, state.limitation),
        };
        let is_in_step = state.copies.is_in_step();
        self.show(out, |it| {
            (it.delivery, it.limitation, it.is_in_step) = (delivery, limitation, is_in_step)
        });
    }
}
