//! The connections of users' applications to this node.

use super::left::Left;
use super::{Command, Registry};
use crate::config;
use baton_app::protocol::{Input, Reply};
use baton_app::service::Service;
use baton_app::{Manifest, State, limits};
use baton_proto::admin as proto;
use migration::NodeId;
use migration::apps::chain::Presence;
use migration::apps::replica::Replica;
use openflow::Dpid;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tonic::Status;

/// The node's applications, in the order of its chain.
#[derive(Debug, Default)]
pub struct Apps {
    pub(crate) slots: Vec<Slot>,
    /// The state that ended sessions have left.
    pub(crate) left: Left<Replica>,
    /// What the program adds to the node.
    pub extensions: Extensions,
    /// Whether any application is not idle. Sessions have no chain otherwise.
    is_on: AtomicBool,
}

/// What a program adds to its nodes, besides the applications of their chains.
#[derive(Clone, Default)]
pub struct Extensions {
    /// Services, by name.
    pub services: Vec<(String, Arc<dyn Service>)>,
}

impl Extensions {
    /// Returns the service of this name.
    pub fn service(&self, name: &str) -> Option<&Arc<dyn Service>> {
        self.services.iter().find(|(known, _)| known == name).map(|(_, service)| service)
    }
}

impl std::fmt::Debug for Extensions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.services.iter().map(|(name, _)| name)).finish()
    }
}

/// One application.
#[derive(Debug)]
pub(crate) struct Slot {
    pub(crate) name: String,
    pub(crate) link: Mutex<Link>,
    /// Messages from it.
    pub(crate) heard: AtomicU64,
    pub(crate) events: AtomicU64,
    pub(crate) busy_us: AtomicU64,
    pub(crate) errors: AtomicU64,
    pub(crate) last_error: Mutex<String>,
}

/// The way to an application.
#[derive(Clone, Debug)]
pub(crate) struct Link {
    pub(crate) presence: Presence,
    /// Each session has a bounded number of events in it, and a connection that does not read is ended.
    pub(crate) inputs: Option<UnboundedSender<Vec<Input>>>,
    /// Counts the changes of what all switches share.
    pub(crate) changes: u64,
    /// Why it is not up.
    pub(crate) why: String,
    /// What it becomes once it has what all switches share.
    pub(crate) greeting: Option<Presence>,
    connections: u64,
}

/// A connection of an application. Dropping it ends the connection.
#[derive(Debug)]
pub struct Attachment {
    registry: Arc<Registry>,
    place: usize,
    connection: u64,
}

/// Replies of an application for one switch.
#[derive(Debug)]
pub(crate) struct Replies {
    pub(crate) app: usize,
    pub(crate) replies: Vec<Reply>,
    pub(crate) busy: Duration,
}

/// Keys of a switch's state that are shown, and bytes of each value.
const SHOWN: (usize, usize) = (1_000, 1_000);

impl Apps {
    /// The handlers of services come first: they consume only the packets that their own flows have sent.
    pub(crate) fn new(config: &config::Config, extensions: Extensions) -> Self {
        let services = extensions
            .services
            .iter()
            .filter(|(_, it)| config.guest.address.is_none() && it.handlers().is_some());
        let chain = config.apps.chain.iter().map(|app| (&app.name, Presence::Away));
        let slot = |(name, presence): (&String, Presence)| Slot {
            name: name.clone(),
            link: Mutex::new(Link {
                presence,
                inputs: None,
                changes: 0,
                why: "it has not connected yet".to_owned(),
                greeting: None,
                connections: 0,
            }),
            heard: AtomicU64::new(0),
            events: AtomicU64::new(0),
            busy_us: AtomicU64::new(0),
            errors: AtomicU64::new(0),
            last_error: Mutex::default(),
        };
        let slots =
            services.map(|(name, _)| (name, Presence::Idle)).chain(chain).map(slot).collect();
        Self {
            slots,
            left: Left::default(),
            extensions,
            is_on: (!config.apps.chain.is_empty()).into(),
        }
    }

    pub(crate) fn is_on(&self) -> bool {
        self.is_on.load(Ordering::Relaxed)
    }

    /// Takes in that the presence of a service may have changed.
    pub(crate) fn follow_presence(&self) {
        self.is_on.store(
            self.slots.iter().any(|slot| slot.link.lock().presence != Presence::Idle),
            Ordering::Relaxed,
        );
    }

    /// Returns the names of the applications.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.slots.iter().map(|slot| &*slot.name)
    }

    /// Returns the applications of `node`, which is this one.
    pub fn list(&self, node: NodeId) -> proto::ListAppsReply {
        let app = |slot: &Slot| {
            let Link { presence, why, .. } = slot.link.lock().clone();
            let (state, version) = match presence {
                Presence::Up { manifest, .. } => ("up", manifest.version),
                Presence::Away => ("away", 0),
                Presence::Out => ("out", 0),
                Presence::Idle => return None,
            };
            let [events, busy_us, errors] =
                [&slot.events, &slot.busy_us, &slot.errors].map(|it| it.load(Ordering::Relaxed));
            let (node, name, state, last_error) =
                (node.0, slot.name.clone(), state.to_owned(), slot.last_error.lock().clone());
            Some(proto::App {
                node,
                name,
                state,
                why,
                version,
                events,
                busy_ms: busy_us / 1_000,
                errors,
                last_error,
            })
        };
        proto::ListAppsReply {
            apps: self.slots.iter().filter_map(app).collect(),
            ..Default::default()
        }
    }
}

impl Slot {
    /// Counts an event without effect; returns how many there have been.
    pub(crate) fn fail(&self, why: &str) -> u64 {
        why[..why.floor_char_boundary(SHOWN.1)].clone_into(&mut self.last_error.lock());
        self.errors.fetch_add(1, Ordering::Relaxed) + 1
    }
}

impl Registry {
    /// Connects an application; returns its end of the connection, and its inputs. An empty batch asks for a sign of life.
    pub fn attach(
        self: &Arc<Self>,
        name: &str,
        manifest: Manifest,
    ) -> Result<(Attachment, UnboundedReceiver<Vec<Input>>), Status> {
        let Some(place) = self.apps.names().position(|known| known == name) else {
            let is_users = |name: &&str| self.apps.extensions.service(name).is_none();
            let known = self.apps.names().filter(is_users).collect::<Vec<_>>().join(", ");
            return Err(Status::not_found(format!(
                "this node's applications are [{known}]; start it with --app {name:?}"
            )));
        };
        if manifest.oldest > manifest.version {
            return Err(Status::invalid_argument("the oldest version is newer than the version"));
        }
        let mut link = self.apps.slots[place].link.lock();
        if link.inputs.is_some() {
            return Err(Status::already_exists(format!(
                "a copy of {name} is connected; end that first"
            )));
        }
        let ((sender, receiver), connection) = (unbounded_channel(), link.connections + 1);
        (link.inputs, link.connections, link.why) = (Some(sender), connection, String::new());
        link.greeting = Some(Presence::Up { connection, manifest });
        Ok((Attachment { registry: Arc::clone(self), place, connection }, receiver))
    }

    /// Ends a connection of an application, unless it has ended.
    pub(crate) fn detach(&self, place: usize, connection: u64, why: String) {
        let mut link = self.apps.slots[place].link.lock();
        if link.connections == connection && link.inputs.take().is_some() {
            (link.presence, link.greeting, link.why) = (Presence::Away, None, why);
            drop(link);
            self.nudge_all();
        }
    }

    /// Returns this node's copy of an application's state of a switch.
    pub async fn app_state(&self, dpid: Dpid, app: String) -> Result<proto::AppState, Status> {
        let gone = || Status::unavailable(format!("the node has no session with switch {dpid}"));
        let (reply_to, reply) = oneshot::channel();
        self.post(dpid, Command::AppState(app, reply_to)).map_err(|_| gone())?;
        let state: State = reply.await.map_err(|_| gone())?;
        let item = |(key, value): (&str, &[u8])| proto::AppItem {
            key: key.to_owned(),
            value: String::from_utf8_lossy(&value[..value.len().min(SHOWN.1)]).into_owned(),
            bytes: value.len() as u64,
            revision: 0,
        };
        Ok(proto::AppState {
            items: state.iter().take(SHOWN.0).map(item).collect(),
            keys: state.iter().len() as u64,
            bytes: state.bytes() as u64,
            max_bytes: limits::MAX_STATE as u64,
            version: state.version,
        })
    }
}

impl Attachment {
    /// Takes in the answer to one batch, which took the application so long.
    pub fn answer(&self, replies: impl IntoIterator<Item = (Dpid, Reply)>, busy: Duration) {
        let (slot, mut by_switch) =
            (&self.registry.apps.slots[self.place], BTreeMap::<_, Vec<_>>::new());
        for (dpid, reply) in replies {
            by_switch.entry(dpid).or_default().push(reply);
        }
        let count: usize = by_switch.values().map(Vec::len).sum();
        slot.heard.fetch_add(1, Ordering::Relaxed);
        slot.events.fetch_add(count as u64, Ordering::Relaxed);
        slot.busy_us.fetch_add(busy.as_micros() as u64, Ordering::Relaxed);
        for (dpid, replies) in by_switch {
            let busy = busy.mul_f64(replies.len() as f64 / count as f64);
            // The session may have ended.
            let _ = self
                .registry
                .post(dpid, Command::AppReplies(Replies { app: self.place, replies, busy }));
        }
    }
}

impl Drop for Attachment {
    fn drop(&mut self) {
        self.registry.detach(self.place, self.connection, "its connection has ended".to_owned());
    }
}
