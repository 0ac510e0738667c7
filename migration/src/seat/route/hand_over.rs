//! Routes the messages of other nodes, and the actions of a hand-over.

use crate::delivery::buffer::Run;
use crate::engine::{self, PeerMessage, Side, SwitchEvent};
use crate::gate::{Mode, Order};
use crate::protocol::Fact;
use crate::reconcile::{self, Wanted};
use crate::seat::apps::Apps;
use crate::seat::cx::cx;
use crate::seat::hand_over::{Action, Readiness, packets_of};
use crate::seat::{Body, HandOver, Io, Marker, Seat};
use crate::{MigrationId, NodeId};
use network::App;
use openflow::Role;

impl<A: App> Seat<A> {
    /// Takes in what another party says.
    pub fn handle_peer(&mut self, out: &mut impl Io, message: HandOver) {
        let actions = match message.body {
            Body::WantCheckpoint => {
                self.delivery.want();
                return self.send_due_checkpoint(out);
            }
            Body::Copies(note) => return self.handle_copies_note(out, message.from, note),
            Body::App(note) => return self.handle_app_note(out, message.from, note),
            Body::Overloaded(room) => return self.handle_overloaded(out, message.migration, room),
            Body::Marked => return self.handle_marked(out, message.migration, message.from),
            Body::Earlier(frames) => return self.take_earlier(out, message.migration, frames),
            Body::Ending(ref ending)
                if !ending.is_rest
                    && self.must_compare_later(out, message.migration, ending.cut) =>
            {
                return self.hand_over.put_message_off(message);
            }
            Body::LocalState { last: true, .. } if self.awaits_copies(out) => {
                return self.hand_over.put_message_off(message);
            }
            Body::Last { .. } => return self.handle_last(out, message),
            Body::Start { .. } => {
                let readiness = self.readiness(out);
                self.hand_over.handle_start(cx!(self, out), message, readiness)
            }
            _ => self.hand_over.handle_peer(cx!(self, out), message, &mut self.app),
        };
        self.apply(out, actions);
    }

    /// Takes in that messages to or from `node` were dropped.
    pub fn handle_lost_peer(&mut self, out: &mut impl Io, node: NodeId) {
        self.drive(out, engine::Event::PeerLost(node));
    }

    /// Takes in that a stream to or from the source of migration `id` has broken, and works again. It matters below the sixth level.
    pub fn handle_reconnection(&mut self, out: &mut impl Io, id: MigrationId) {
        for step in self.hand_over.remind(id) {
            self.take_step(out, step);
        }
    }

    /// Returns what this node's applications and its guest mean for a move.
    pub(super) fn readiness(&self, out: &impl Io) -> Readiness {
        let apps = self.apps.as_deref();
        Readiness {
            objection: apps.and_then(Apps::objection).or_else(|| self.guest.objection()),
            is_loading: apps.is_some_and(|apps| !apps.leads() && apps.needs_loading())
                && !self.view.nears_deadline(out),
            has_small_state: apps.is_none_or(Apps::has_small_state),
        }
    }

    /// Takes in a backup's packet-ins. The winner does not wait for them, so they may come after the hand-over.
    fn take_earlier(&mut self, out: &mut impl Io, id: MigrationId, frames: Vec<Vec<u8>>) {
        if self.delivery.has_replayed(id) {
            return;
        }
        let packets = packets_of(out, id, frames);
        self.pace.count(packets.len() as u64);
        if self.gate.mode() == Mode::Buffer {
            self.gate.take_over(packets);
        } else {
            self.pass_all(out, packets.into());
        }
    }

    /// Handles the messages that came too early, once their time has come.
    pub(super) fn handle_early(&mut self, out: &mut impl Io) {
        if let Some(start) = self.hand_over.take_early_start(&self.view.log) {
            self.handle_peer(out, start);
        }
        for message in self.hand_over.take_early() {
            self.handle_peer(out, message);
        }
    }

    pub(super) fn join_running(&mut self, out: &mut impl Io) {
        self.guest.delays_move = self.guest.is_answering && self.pauses_guest(out);
        if self.guest.delays_move {
            return;
        }
        let readiness = self.readiness(out);
        let actions = self.hand_over.join_running(cx!(self, out), readiness);
        if actions.is_empty() {
            return;
        }
        self.apply(out, actions);
        self.handle_early(out);
        if self.hand_over.is(Side::Source) && self.gate.marker_waits() {
            // Up to the marker it is this node's as before; the engine hears of the marker in its place. A keeper hands all of
            // it over instead.
            self.order(out, Order::Release);
        }
    }

    pub(super) fn handle_marker(&mut self, out: &mut impl Io, marker: Marker) {
        if !self.delay_marker(out, marker) {
            self.cut_at(out, marker);
        }
        if marker.target == out.me() {
            self.tell_marked(out);
        }
    }

    pub(super) fn cut_at(&mut self, out: &mut impl Io, marker: Marker) {
        let actions = self.hand_over.handle_marker(cx!(self, out), marker);
        self.apply(out, actions);
    }

    /// Feeds the hand-over's engine and carries out what it wants.
    pub(super) fn drive(&mut self, out: &mut impl Io, event: engine::Event) {
        let differs = |theirs| self.cut().is_some_and(|ours| ours.differs_from(theirs));
        let has_diverged = self.hand_over.cut_of_source().is_some_and(differs);
        let divergence = has_diverged.then(|| self.note_divergence(out)).flatten();
        for event in divergence.into_iter().chain([event]) {
            for step in self.hand_over.handle(out, event, self.has_copies()) {
                self.take_step(out, step);
            }
        }
    }

    pub(super) fn drive_by_switch(&mut self, out: &mut impl Io, event: SwitchEvent) {
        self.drive(out, engine::Event::Switch(event));
    }

    pub(super) fn take_step(&mut self, out: &mut impl Io, step: engine::Action) {
        if self.is_too_early(out, &step) {
            return self.hand_over.put_step_off(step);
        }
        // What the applications have not answered by now is the winner's.
        if step.confirms() && !self.gate.is_open() {
            self.apps.iter_mut().for_each(|apps| apps.restart());
        }
        let joins =
            matches!(step, engine::Action::AskRole { role: Role::Equal | Role::Master, .. });
        let actions = self.hand_over.apply(cx!(self, out), step);
        if joins && self.hand_over.is_waiting_target() {
            mark!(winner_has_seen_no_checkpoint, self.delivery.lacks_positions());
            self.delivery.send_first(cx!(self, out));
        }
        self.apply(out, actions);
    }

    pub(super) fn apply(&mut self, out: &mut impl Io, actions: Vec<Action>) {
        for action in actions {
            match action {
                Action::Drive(event) => self.drive(out, event),
                Action::Joined => {
                    self.reconcile(out, reconcile::Event::Wanted(Wanted::HandsOff));
                    self.announce_overload(out);
                    if self.hand_over.is(Side::Source) {
                        self.delivery.brief_candidates(cx!(self, out));
                    }
                }
                Action::FollowLog => self.follow_log(out),
                Action::Gate(order) => self.order(out, order),
                Action::Hold(marker) => self.gate.hold(Run::of_marker(marker)),
                Action::TakeOver(packets) => {
                    self.pace.count(packets.len() as u64);
                    self.gate.take_over(packets);
                    let lacks_state = self.app_state().is_some_and(|state| state.awaits());
                    self.hand_over.plan_rest(self.can_replay_rest(), lacks_state);
                }
                Action::Tell(to, message) => self.tell_party(out, to, message),
                Action::Resend(commands) => self.gate.add_unsent(commands),
                Action::DoubtAnswers { refused, is_handed_over } => {
                    self.end_rewind(out, true);
                    if is_handed_over {
                        self.delivery.leave_refused(refused);
                    } else {
                        mark!(loser_has_refused_answers, !refused.is_empty());
                        self.stop_leading(out);
                        self.abandon(out, &refused);
                        self.leave_refused(refused);
                    }
                }
                Action::Won(role) => self.roles.assume(role, self.view.log.token),
                Action::Lost => self.disown(out),
            }
        }
    }

    /// Returns whether this node can answer a source's rest anew, in bundles that a crash does not repeat. That needs the position
    /// and the state that the switch has confirmed. Otherwise it sends the refused answers again, and takes the source's last state.
    fn can_replay_rest(&self) -> bool {
        let has_refused = self.party().is_some_and(|party| !party.refused().is_empty());
        self.delivery.can_replay_exactly()
            && self.apps.as_ref().is_none_or(|apps| apps.has_confirmed_state(has_refused))
    }

    fn tell_party(&mut self, out: &mut impl Io, to: NodeId, message: PeerMessage) {
        // Another master has ended this node's stream, perhaps before the marker, so the winner must replay.
        let is_cut_short = self.delivery.awaits_role()
            && self.party().is_some_and(|it| it.engine().knows(Fact::Demoted));
        let message = if is_cut_short && matches!(message, PeerMessage::End | PeerMessage::Last) {
            self.abandon(out, self.party().map_or(&[], |party| party.refused()));
            PeerMessage::Nothing
        } else {
            message
        };
        let mut earlier = Vec::new();
        match message {
            PeerMessage::End | PeerMessage::Rest => self.tell_version(out, to),
            PeerMessage::Last => {
                self.tell_version(out, to);
                return self.tell_last(out);
            }
            PeerMessage::Earlier if self.party().is_some() => earlier = self.gate.show_before(to),
            _ => {}
        }
        if message == PeerMessage::Rest {
            self.expect_stragglers(to);
        }
        let cut = self.cut_to_compare();
        self.hand_over.tell(cx!(self, out), to, message, &self.app, earlier, cut);
    }
}
