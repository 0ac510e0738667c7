//! Looks after users' applications: starts their programs, ends those that hang, and tells them what all switches share.

mod capacity;
mod program;
pub mod services;
pub mod view;

use crate::alarms::Alarms;
use crate::cluster::feed::Feed;
use crate::config::Config;
use crate::log_target;
use crate::metrics::Metrics;
use crate::registry::Registry;
use baton_app::protocol::Input;
use baton_app::{Link, Shared};
use consensus::{Consensus, StateChange};
use migration::apps::chain::Presence;
use migration::ownership::{AlarmKind, Subject};
use program::Program;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// What this task needs.
pub(crate) struct Supervisor {
    pub(crate) config: Config,
    pub(crate) consensus: Consensus,
    pub(crate) feed: Feed,
    pub(crate) registry: Arc<Registry>,
    pub(crate) metrics: Metrics,
    pub(crate) alarms: Alarms,
}

/// What it remembers of one application. Time is counted in rounds, so a node that stood still does not blame its applications.
#[derive(Default)]
struct Watch {
    program: Option<Program>,
    shared: Arc<Shared>,
    /// The revision of the hosts in `shared`.
    hosts: Option<u64>,
    heard: u64,
    silent_for: Duration,
    away_for: Duration,
    errors: u64,
    /// What is left of the alarm for its last error.
    error_for: Duration,
}

const ROUND: Duration = Duration::from_millis(100);
/// Time for which events wait for an application that has failed. Another node takes the switch within it, if one can.
const HOLD_FOR: Duration = Duration::from_secs(3);
/// Time for which an event without effect raises the alarm.
const ERROR_ALARM: Duration = Duration::from_secs(30);

/// Runs for the life of the process. It sleeps while there is no application, and no service has a section.
pub(crate) async fn run(mut node: Supervisor) {
    if let Some(per_second) = node.config.apps.capacity {
        let server = capacity::run(per_second, Arc::clone(&node.registry));
        node.consensus.tasks().spawn("capacity", server);
    }
    let program = |name: &str| {
        node.config
            .apps
            .chain
            .iter()
            .find(|app| app.name == name)
            .and_then(|app| Program::of(app, &node.config))
    };
    let mut watches: Vec<Watch> = node
        .registry
        .apps
        .names()
        .map(|name| Watch { program: program(name), ..Watch::default() })
        .collect();
    let subject = Subject::Node(node.config.node);
    loop {
        node.feed.take();
        let mut troubles: Vec<String> = watches
            .iter_mut()
            .enumerate()
            .filter_map(|(place, it)| it.round(&node, place))
            .collect();
        let services =
            node.consensus.read(|state| services::list(state, &node.registry.apps.extensions));
        let failed = services
            .iter()
            .filter(|it| !it.error.is_empty() && node.consensus.leader().borrow().is_me);
        troubles
            .extend(failed.map(|it| format!("service {} is not in force: {}", it.name, it.error)));
        if troubles.is_empty() {
            node.alarms.clear(&subject, AlarmKind::AppFails);
        } else {
            node.alarms.raise(
                subject.clone(),
                AlarmKind::AppFails,
                format!("{}; next: baton app list", troubles.join("; ")),
            );
        }
        node.metrics.apps().show(&node.registry.apps.list(node.config.node).apps);
        node.metrics.apps().show_services(&services);
        let changed =
            node.feed.next_that(|change| !matches!(change, StateChange::Applied(it) if !it.apps));
        if node.registry.apps.is_on() || !services.is_empty() {
            tokio::time::sleep(ROUND).await;
        } else if changed.await.is_none() {
            return;
        }
    }
}

impl Watch {
    /// Returns what is wrong with the application, if anything.
    fn round(&mut self, node: &Supervisor, place: usize) -> Option<String> {
        let slot = &node.registry.apps.slots[place];
        let is_service = node.registry.apps.extensions.service(&slot.name).is_some();
        if is_service && !node.consensus.read(|state| state.apps().contains_key(&slot.name)) {
            let mut link = slot.link.lock();
            let before = std::mem::replace(&mut link.presence, Presence::Idle);
            link.greeting =
                link.greeting.or(matches!(before, Presence::Up { .. }).then_some(before));
            drop(link);
            if before != Presence::Idle {
                node.registry.apps.follow_presence();
                node.registry.nudge_all();
            }
            return None;
        }
        let link = slot.link.lock().clone();
        let ended = self
            .program
            .as_mut()
            .and_then(|program| program.keep_running(link.inputs.is_some(), ROUND));
        let Presence::Up { connection, manifest } = link.greeting.unwrap_or(link.presence) else {
            (self.silent_for, self.away_for) = (Duration::ZERO, self.away_for + ROUND);
            let mut link = slot.link.lock();
            link.why = ended.unwrap_or_else(|| link.why.clone());
            let trouble = format!("application {} is not running: {}", slot.name, link.why);
            if self.away_for >= HOLD_FOR && link.presence == Presence::Away {
                link.presence = Presence::Out;
                drop(link);
                node.registry.nudge_all();
            }
            return (self.heard > 0 || self.away_for >= HOLD_FOR).then_some(trouble);
        };
        let has_changed = self.follow_cluster(node, &slot.name, manifest.wants_network);
        let is_news = has_changed || link.greeting.is_some();
        let inputs = Vec::from_iter(is_news.then(|| Input::Shared(Arc::clone(&self.shared))));
        // If the connection has just ended, its attachment says so.
        let _ = link.inputs.map(|sender| sender.send(inputs));
        if is_news {
            let mut current = slot.link.lock();
            current.presence = current
                .greeting
                .take_if(|it| Some(*it) == link.greeting)
                .unwrap_or(current.presence);
            current.changes += u64::from(has_changed);
            drop(current);
            node.registry.apps.follow_presence();
            node.registry.nudge_all();
        }
        let heard = slot.heard.load(Ordering::Relaxed);
        let is_silent = std::mem::replace(&mut self.heard, heard) == heard;
        (self.silent_for, self.away_for) =
            (if is_silent { self.silent_for + ROUND } else { Duration::ZERO }, Duration::ZERO);
        if self.silent_for > node.config.apps.timeout {
            let why = format!("it did not answer for {} ms", node.config.apps.timeout.as_millis());
            tracing::warn!(target: log_target::APPS, app = slot.name, why, "an application hangs");
            node.registry.detach(place, connection, why);
        }
        let errors = slot.errors.load(Ordering::Relaxed);
        let has_failed = std::mem::replace(&mut self.errors, errors) != errors;
        self.error_for =
            if has_failed { ERROR_ALARM } else { self.error_for.saturating_sub(ROUND) };
        (!self.error_for.is_zero())
            .then(|| format!("events of application {} have failed", slot.name))
    }

    /// Updates what all switches share; returns whether it has changed.
    fn follow_cluster(&mut self, node: &Supervisor, name: &str, wants_network: bool) -> bool {
        let (cluster, links) = node.consensus.read(|state| {
            let links: Vec<Link> =
                state.links().iter().filter(|_| wants_network).map(view::link).collect();
            (state.apps().get(name).cloned().unwrap_or_default(), links)
        });
        let directory = wants_network.then(|| node.registry.hosts.directory());
        let revision = directory.as_ref().map(|directory| directory.revision());
        if std::mem::replace(&mut self.hosts, revision) == revision
            && (&cluster, &links) == (&self.shared.cluster, &self.shared.links)
        {
            return false;
        }
        let hosts = directory.as_deref().map(view::hosts).unwrap_or_default();
        let shared = Arc::new(Shared { cluster, links, hosts });
        std::mem::replace(&mut self.shared, Arc::clone(&shared)) != shared
    }
}
