//! Connects a seat to the node's applications.

use super::Driver;
use baton_metrics::clock::millis;
use baton_registry::Replies;
use network::App;
use seat::apps::chain::Presence;
use seat::{Obstacle, Seat};
use state::{AlarmKind, Subject};
use std::sync::atomic::Ordering;
use std::time::Duration;

/// A seat ticks so often while a question is open.
const TICK: Duration = Duration::from_millis(100);
/// Timeouts after which an application that shows signs of life must have answered an event.
const PATIENCE: u32 = 10;

/// The keys, and the bytes, that a slow program loads in a second.
const LOADS_PER_S: (usize, usize) = (20_000, 2 << 20);
/// The most time that all loads together get.
const MAX_LOADING_MS: u64 = 120_000;

impl Driver<'_> {
    pub(crate) fn start_apps(&mut self, seat: &mut Seat<impl App>) {
        let apps = &self.io.node.registry.apps;
        self.state.apps.obstacle = *self.state.shared.app_obstacle.lock();
        if apps.is_on() || self.state.apps.obstacle.is_some() {
            let state = apps.left.take(self.state.dpid);
            let names = self.link_apps();
            seat.start_apps(self, names, state);
        }
    }

    /// Returns the names of the applications, and keeps a way to each.
    fn link_apps(&mut self) -> Vec<String> {
        let apps = &self.io.node.registry.apps;
        self.state.apps.links =
            apps.slots.iter().map(|slot| (slot.link.lock().clone(), Vec::new())).collect();
        apps.names().map(str::to_owned).collect()
    }

    /// Gives the seat a chain when the first service is turned on, and takes it away after the last.
    pub(crate) fn add_or_remove_apps(&mut self, seat: &mut Seat<impl App>) {
        let is_on = self.io.node.registry.apps.is_on();
        if is_on != self.state.apps.is_empty() || !seat.may_change_apps() {
            return;
        }
        if is_on {
            let names = self.link_apps();
            seat.add_apps(self, names);
            self.follow_apps(seat);
        } else {
            seat.remove_apps(self);
            self.publish_apps(seat);
            self.state.apps.links.clear();
        }
    }

    /// Tells the seat how the applications serve now.
    pub(crate) fn follow_apps(&mut self, seat: &mut Seat<impl App>) {
        for (app, slot) in
            self.io.node.registry.apps.slots.iter().enumerate().take(self.state.apps.links.len())
        {
            let mut link = slot.link.lock().clone();
            seat.follow_app(app, link.presence);
            seat.describe_app(app, &link.options, link.digest());
            // A connection gets no event before it is up.
            link.inputs.take_if(|_| !matches!(link.presence, Presence::Up { .. }));
            self.state.apps.links[app].0 = link;
        }
    }

    pub(crate) fn take_replies(
        &mut self,
        seat: &mut Seat<impl App>,
        Replies { app, replies, busy }: Replies,
    ) {
        self.io.node.load.add(busy);
        self.io.tally.guest_busy += busy;
        self.state.shared.guest_ms.store(millis(self.io.tally.guest_busy), Ordering::Relaxed);
        // Results of background work take none.
        if !busy.is_zero() {
            seat.note_app_cost(app, busy / replies.len().max(1) as u32);
        }
        seat.take_replies(app, replies);
    }

    /// Sends the seat's questions, and publishes what keeps an application from serving.
    pub(crate) fn publish_apps(&mut self, seat: &Seat<impl App>) {
        self.state.apps.send();
        let (obstacle, node, dpid) = (seat.app_obstacle(), &self.io.node, self.state.dpid);
        if std::mem::replace(&mut self.state.apps.obstacle, obstacle) != obstacle {
            *self.state.shared.app_obstacle.lock() = obstacle;
            node.registry.touch(dpid);
            node.alarms.clear(&Subject::Switch(dpid), AlarmKind::AppFails);
            self.report_obstacle();
        }
    }

    /// Gives an application the time for a state that comes in one piece, in whole seconds.
    pub(crate) fn allow_loading(&self, app: usize, state: &baton_app::State) {
        let seconds = state.iter().len() / LOADS_PER_S.0 + state.bytes() / LOADS_PER_S.1;
        let left_ms = &self.io.node.registry.apps.slots[app].loading_ms;
        left_ms.fetch_add(1_000 * seconds as u64, Ordering::Relaxed);
        left_ms.fetch_min(MAX_LOADING_MS, Ordering::Relaxed);
    }

    /// Ends the connection of an application that leaves one event unanswered.
    pub(crate) fn tick_apps(&mut self, seat: &Seat<impl App>) {
        self.report_obstacle();
        let (apps, node) = (&mut self.state.apps, &self.io.node);
        let ticks = apps
            .awaited
            .filter(|(before, _)| Some(*before) == seat.awaited_reply())
            .filter(|((app, _), _)| {
                let slot = &node.registry.apps.slots[*app];
                !slot.is_stopped.load(Ordering::Relaxed)
                    && slot.loading_ms.load(Ordering::Relaxed) == 0
            })
            .map_or(0, |(_, ticks)| ticks + 1);
        apps.awaited = seat.awaited_reply().map(|question| (question, ticks));
        if let Some(((app, number), _)) =
            apps.awaited.filter(|_| TICK * ticks > node.config.apps.timeout * PATIENCE)
            && let Presence::Up { connection, .. } = apps.links[app].0.presence
        {
            node.registry.detach(app, connection, format!("it did not answer event {number}"));
        }
    }

    /// Keeps the state for the switch's next session.
    pub(crate) fn leave_apps(&mut self, seat: &Seat<impl App>) {
        self.state.apps.send();
        if let Some(state) = seat.app_state().filter(|state| state.version().is_some()) {
            self.io.node.registry.apps.left.keep(self.state.dpid, state.clone());
        }
    }

    pub(crate) fn report_app_error(&self, app: usize, why: &str) {
        let slot = &self.io.node.registry.apps.slots[app];
        let errors = slot.fail(why);
        if errors < 10 || errors.is_power_of_two() {
            tracing::warn!(app = slot.name, dpid = %self.state.dpid, errors, why, "an event has had no effect");
        }
    }

    pub(crate) fn report_lost_state(&self, app: usize) {
        let (slot, dpid) = (&self.io.node.registry.apps.slots[app], self.state.dpid);
        let why = format!(
            "the state of switch {dpid} was lost with the nodes that had it; only durable keys are kept"
        );
        tracing::warn!(app = slot.name, "{why}");
        *slot.last_error.lock() = why;
    }

    pub(crate) fn report_awaited_state(&self, holder: migration::NodeId) {
        let why = format!(
            "switch {} waits for its state, which only nodes that are down have, such as node \
             {holder}; next: bring one back, or remove them to go on without the state",
            self.state.dpid
        );
        tracing::warn!("{why}");
        self.io
            .node
            .registry
            .apps
            .slots
            .iter()
            .for_each(|it| it.last_error.lock().clone_from(&why));
    }

    pub(crate) fn keep_left_state(&self, app: usize, state: baton_app::State) {
        let (node, dpid) = (std::sync::Arc::clone(&self.io.node), self.state.dpid);
        platform::spawn_blocking(move || {
            let slot = &node.registry.apps.slots[app];
            let kept = match baton_registry::keep_lost_state(
                &node.config.data_dir,
                dpid,
                &slot.name,
                &state,
            ) {
                Ok(file) => format!("is kept in {}", file.display()),
                Err(error) => format!("could not be kept: {error}"),
            };
            let why = format!(
                "switch {dpid} has failed over to a node that was no standby; in case that node \
                 reports the state as lost, this node's copy {kept}"
            );
            tracing::warn!(app = slot.name, "{why}");
            *slot.last_error.lock() = why;
        });
    }

    fn report_obstacle(&self) {
        if let Some((app, obstacle @ Obstacle::Unreadable { .. })) = self.state.apps.obstacle {
            let name = &self.io.node.registry.apps.slots[app].name;
            let text = format!(
                "application {name} {obstacle}, so this node cannot take the switch; start a version that reads it"
            );
            self.io.node.alarms.raise(Subject::Switch(self.state.dpid), AlarmKind::AppFails, text);
        }
    }
}
