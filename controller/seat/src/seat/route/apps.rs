//! Routes events to users' applications, and their changes to the other nodes.

use crate::apps::AppNote;
use crate::apps::chain::{Job, Presence};
use crate::apps::errand::Errand;
use crate::apps::replica::{Piece, Replica};
use crate::seat::apps::{Apps, Occasion, Turn, for_apps, port_of};
use crate::seat::cx::cx;
use crate::seat::tables::Tables;
use crate::seat::{Io, Obstacle, Right, Seat};
use baton_app::protocol::{Command, Reply};
use baton_app::{Options, Verdict};
use migration::NodeId;
use migration::delivery::Checkpoint;
use migration::gate::Mode;
use network::App;
use openflow::{Dpid, PacketIn};
use std::time::Duration;

/// Time in which the log shows that a node has given a switch up.
const LOG_WITHIN: Duration = Duration::from_millis(500);

impl<A: App> Seat<A> {
    /// Gives a new seat the node's applications, and the state that an earlier session has left. From then on,
    /// [`Self::advance_apps`] must follow every call, or run of frames.
    pub fn start_apps(&mut self, out: &mut impl Io, names: Vec<String>, replica: Replica) {
        self.apps = Some(Box::new(Apps::new(out, names, replica)));
    }

    /// Returns whether applications may be added or removed now: no packet-in is on its way to them, or to another node.
    pub fn may_change_apps(&self) -> bool {
        self.party().is_none()
            && !self.is_suspended()
            && self.gate.held() == 0
            && self.gate.backlog().is_empty()
            && self.apps.as_ref().is_none_or(|apps| apps.is_calm())
    }

    /// As [`Self::start_apps`], for services that all nodes turn on now. No node has state of theirs to wait for.
    pub fn add_apps(&mut self, out: &mut impl Io, names: Vec<String>) {
        let apps = Apps::new(out, names, Replica::default());
        self.apps.insert(Box::new(apps)).admit(cx!(self, out));
    }

    /// Forgets the applications and their state.
    pub fn remove_apps(&mut self, out: &mut impl Io) {
        self.stop_leading(out);
        self.apps = None;
    }

    /// Returns the applications' state at this node.
    pub fn app_state(&self) -> Option<&Replica> {
        self.apps.as_ref().map(|apps| apps.replica())
    }

    /// Returns the switch's ports as applications see them.
    pub fn ports_for_apps(&self) -> Vec<baton_app::Port> {
        self.view.ports.iter().map(port_of).collect()
    }

    /// Returns the first application that keeps this node from serving the switch, and why.
    pub fn app_obstacle(&self) -> Option<(usize, Obstacle)> {
        let apps = self.apps.as_ref()?;
        // A new master does not fence an `EQUAL` owner, so that must not give up while its answers are on their way.
        let is_early =
            || apps.is_any_away() && self.view.is_unfenced() && self.exit.bundles.awaits_any();
        apps.obstacle().filter(|_| !is_early())
    }

    /// Returns whether this node is giving the switch up, and the next master would not fence it.
    pub(super) fn leaves_unfenced(&self) -> bool {
        let log = &self.view.log;
        log.is_equal && !log.is_alone && self.party().is_none() && self.app_obstacle().is_some()
    }

    /// Takes in how an application serves.
    pub fn follow_app(&mut self, app: usize, presence: Presence) {
        if let Some(apps) = &mut self.apps {
            apps.set_presence(app, presence);
        }
    }

    /// Takes in an application's options, and a digest of what it has been told of the cluster: 0 for nothing.
    pub fn describe_app(&mut self, app: usize, options: &Options, shared: u64) {
        if let Some(apps) = &mut self.apps {
            apps.describe(app, options, shared);
        }
    }

    /// Takes in replies of an application.
    pub fn take_replies(&mut self, app: usize, replies: Vec<Reply>) {
        if let Some(apps) = &mut self.apps {
            apps.take_replies(app, replies);
        }
    }

    /// Returns the application and the number of the oldest open question.
    pub fn awaited_reply(&self) -> Option<(usize, u64)> {
        self.apps.as_ref()?.awaited_reply()
    }

    /// Takes in that an application has worked so long for each of its last events.
    pub fn note_app_cost(&mut self, app: usize, each: Duration) {
        if let Some(apps) = &mut self.apps {
            apps.note_cost(app, each);
        }
    }

    /// Asks the applications about what waits, and handles the messages whose replies are there.
    pub fn advance_apps(&mut self, out: &mut impl Io) {
        if self.apps.is_none() {
            return;
        }
        self.flush(out);
        out.look_at_clock();
        if self.view.is_unfenced()
            && self.app_obstacle().is_some()
            && let Some(apps) = self.apps.as_mut().filter(|apps| apps.leads() && apps.is_any_away())
        {
            mark!(unfenced_owner_loses_application);
            apps.rests_until = Some(out.now() + LOG_WITHIN);
        }
        // The source's last version has the changes of answers that the switch has refused, and that a replay repeats.
        if self.hand_over.replays_rest() {
            self.apps.iter_mut().for_each(|apps| apps.replay_state(false));
        }
        // A candidate may have waited for its applications.
        if self.view.log.running.is_some()
            && self.apps.as_ref().is_some_and(|apps| apps.loads_ahead())
            && !self.readiness(out).is_loading
        {
            if self.party().is_none() && self.view.log.owner != Some(out.me()) {
                self.join_running(out);
            }
            self.handle_early(out);
        }
        while let Some(apps) = &mut self.apps {
            let followed = apps.follow_gate(cx!(self, out), self.delivery.has_feed());
            apps.load(cx!(self, out));
            self.note_gap(out, followed);
            self.ask_ahead(out);
            if !self.step(out) && !self.take_put_off_steps(out) {
                break;
            }
            while self.step(out) {}
        }
        self.publish_state(out);
        if self.apps.as_mut().is_some_and(|apps| apps.end_wipe(out)) {
            self.keep_tables(out);
        }
    }

    /// Takes in the changes that another node's checkpoint carries.
    pub(super) fn follow_entry(&mut self, out: &mut impl Io, checkpoint: &PacketIn) {
        if let Some(apps) = &mut self.apps
            && let Some(piece) = Piece::decode(Checkpoint::piece(checkpoint))
        {
            apps.follow_checkpoint(cx!(self, out), piece);
        }
    }

    fn ask_ahead(&mut self, out: &mut impl Io) {
        let answers = self.right_to_answer().is_some();
        let may_begin = self.gate.is_open() || self.hand_over.finishes_backlog();
        let Some(apps) = self.apps.as_mut().filter(|apps| apps.leads() && answers) else { return };
        self.gate.backlog_mut().decode(apps.window());
        self.view.follow_directory(out);
        let context = self.view.context(out.now(), self.tables.target());
        apps.ask_ahead(cx!(self, out), may_begin, context.vlans, |packet| {
            self.app.route(&context, packet)
        });
    }

    /// Handles the next event; returns whether it has got further, or nothing if it is the backlog's turn.
    pub(super) fn step_event(&mut self, out: &mut impl Io, right: Right) -> Option<bool> {
        let apps = self.apps.as_mut()?;
        let packet =
            self.gate.backlog().decoded().find_map(|held| Some(for_apps(held.packet()?)?.0));
        match apps.next_turn(cx!(self, out), occasion(&self.tables, self.view.dpid, packet, right))
        {
            Turn::Proceed => {
                let job = apps.pop_event()?;
                self.carry_out_job(out, job, None, right);
            }
            Turn::Wait => return Some(false),
            Turn::Again => {}
            Turn::Proposed => self.wake(out),
            Turn::Confirm => {
                if self.delivery.is_on() {
                    self.send_checkpoint(out);
                }
                self.apps.as_mut()?.send_barrier(out);
                self.wake(out);
            }
        }
        Some(true)
    }

    fn handle_errand(&mut self, out: &mut impl Io, from: NodeId, errand: Errand) {
        self.flush(out);
        out.look_at_clock();
        let Some(apps) = &mut self.apps else { return };
        if !apps.takes_errand(cx!(self, out), from, &errand) {
            return;
        }
        self.exit.bundles.is_filling = self.delivery.bundles();
        let request = apps.run_errand(
            cx!(self, out),
            &errand,
            occasion(&self.tables, self.view.dpid, None, Right::Owner),
        );
        self.exit.bundles.is_filling = false;
        self.publish_state(out);
        if let Some(apps) = &mut self.apps {
            apps.open_errand(cx!(self, out), from, errand, request);
        }
    }

    /// Lets the replies to one event take effect; returns the last verdict on its packet. The caller has checked the lease.
    pub(super) fn carry_out_job(
        &mut self,
        out: &mut impl Io,
        job: Job,
        packet: Option<&PacketIn>,
        right: Right,
    ) -> Verdict {
        // The changes of this event must not be published before its packet counts as answered.
        // Groups and meters are not bundled, and must not overtake earlier events.
        let mut commands = job.replies.iter().flat_map(|(_, reply)| &reply.commands);
        let overtakes = self.exit.bundles.is_open()
            && commands.any(|it| matches!(it, Command::Group(_) | Command::Meter(_)));
        if overtakes || self.apps.as_ref().is_some_and(|apps| apps.must_publish()) {
            self.publish_state(out);
        }
        let Some(apps) = &mut self.apps else { return Verdict::Pass };
        self.exit.bundles.is_filling = self.delivery.bundles();
        let mut loops = Vec::new();
        if job.floods() {
            let context = self.view.context(out.now(), self.tables.target());
            let ports = self.view.ports.iter().map(|entry| entry.port.port_no);
            loops.extend(ports.filter(|port| !self.app.floods_by(&context, *port)));
        }
        let occasion =
            Occasion { loops: &loops, ..occasion(&self.tables, self.view.dpid, packet, right) };
        let verdict = apps.carry_out(cx!(self, out), job, occasion);
        self.exit.bundles.is_filling = false;
        if apps.is_hurried() {
            self.wake(out);
        }
        verdict
    }

    /// Sends the changes since the last time, and commits the open bundle.
    pub(super) fn publish_state(&mut self, out: &mut impl Io) {
        let (Some(apps), mode) = (&mut self.apps, self.gate.mode()) else { return };
        if !self.delivery.is_on() {
            apps.broadcast_entry(cx!(self, out));
        } else if apps.is_entry_due(mode) && out.had_lease() && mode != Mode::Discard {
            self.send_checkpoint(out);
        }
        self.flush(out);
    }

    pub(super) fn tell_version(&mut self, out: &mut impl Io, to: NodeId) {
        self.publish_state(out);
        if let Some(apps) = &mut self.apps {
            apps.tell_version(cx!(self, out), to);
        }
    }

    pub(super) fn handle_app_note(&mut self, out: &mut impl Io, from: NodeId, note: AppNote) {
        if let AppNote::Errand(errand) = note {
            return self.handle_errand(out, from, errand);
        }
        if self.apps.as_ref().is_some_and(|apps| apps.will_copy(&note)) {
            self.publish_state(out);
        }
        let Some(apps) = &mut self.apps else {
            return Apps::decline_note(cx!(self, out), from, &note);
        };
        if apps.handle_note(cx!(self, out), from, note) {
            self.wake(out);
        }
    }

    /// Returns whether the source's last changes of the state are still to come.
    pub(super) fn awaits_state(&self) -> bool {
        self.app_state().is_some_and(Replica::awaits)
    }

    pub(super) fn leads_apps(&self) -> bool {
        self.apps.as_ref().is_some_and(|apps| apps.leads())
    }

    pub(super) fn stop_leading(&mut self, out: &mut impl Io) {
        if let Some(apps) = &mut self.apps {
            apps.stop_leading(cx!(self, out));
        }
    }
}

fn occasion<'a>(
    tables: &'a Tables,
    dpid: Dpid,
    packet: Option<&'a PacketIn>,
    right: Right,
) -> Occasion<'a> {
    let rules = tables.setup().policy.rules_of(dpid).map(AsRef::as_ref);
    Occasion { packet, loops: &[], rules, tables: tables.reconciler(), right }
}
