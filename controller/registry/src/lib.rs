//! The sessions of this node: which task serves which switch, and how to reach it.

mod app_requests;
mod apps;
mod busy;
mod ceiling;
mod databases;
mod demand;
mod digests;
mod guest;
mod hosts;
mod inbox;
mod leader_clock;
mod left;
mod lost_state;
mod mailbox;
mod query;
mod report;
mod successions;
mod unplugged;
mod usage;

pub use apps::{Apps, Attachment, Extensions, HeldState, Successor};
pub use apps::{Call, Central, Link, Output, Reload, Replies, Slot};
pub use ceiling::{Cause, Ceiling, SharedCeiling};
pub use databases::Databases;
pub use demand::{DemandMeter, Sample};
pub use guest::GuestView;
pub use hosts::HostEvent;
use hosts::Hosts;
pub use inbox::Inbox;
pub use leader_clock::{LeaderClock, Reading};
pub use lost_state::keep_lost_state;
pub use mailbox::{Mail, Mailbox};
pub use query::refused_with;
pub use query::{
    QUERY_TIMEOUT, decode_reply, encode_deletions, encode_query, is_refused_with, query_switch,
    remove, run_query,
};
pub use query::{Query, QueryResult, Removal};
pub use report::{checked_session, describe_state, own_loads, own_states};
use unplugged::Unplugged;
pub use usage::Smoother;
pub use usage::Usage;

use baton_proto::peer::DeclaredRequest;
use network::declared::{PortNames, Status};
use openflow::{Dpid, Port, PortStatus, Version};
use parking_lot::Mutex;
use seat::{HandOver, Obstacle, SwitchStatus};
use state::{Identity, Sighting};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, oneshot};

/// Every live session of this node, by switch.
#[derive(Debug, Default)]
pub struct Registry {
    sessions: Mutex<BTreeMap<Dpid, Session>>,
    /// Switches whose sessions have opened, closed or changed in a way that the log records.
    touched: Mutex<BTreeSet<Dpid>>,
    changed: Notify,
    /// Whether other nodes run a guard that this one lacks.
    lacks_guard: AtomicBool,
    /// Sessions that wait for [`SharedState::knows_log`].
    new: Mutex<BTreeMap<Dpid, Arc<SharedState>>>,
    opened: Notify,
    /// See [`Self::follow_size`].
    rough_size: AtomicUsize,
    /// Switches whose last session has ended because it alone was cut off.
    pub cut_off: Mutex<BTreeSet<Dpid>>,
    /// Hosts that were behind a port that went down.
    pub unplugged: Unplugged,
    /// What ended sessions knew of their switches, and when they ended.
    pub knowledge: left::Left<(Vec<u8>, Duration)>,
    /// Moves that run ahead of the log.
    pub successions: successions::Successions,
    /// Host locations.
    pub hosts: Hosts,
    /// Switches that have dialled this node as their manager.
    pub databases: Databases,
    /// The load of each node.
    pub busy: busy::Busy,
    /// The clock by which migrations are timed.
    pub clock: LeaderClock,
    /// Digests of this node's state, which other nodes compare with theirs.
    pub digests: digests::Digests,
    /// Users' applications.
    pub apps: Apps,
    /// What all sessions know of the guest.
    pub shared_guest: guest::SharedGuest,
    /// Where the node's guest listens.
    guest: Option<SocketAddr>,
}

/// A command to a session's task.
#[derive(Debug)]
pub enum Command {
    /// Handle a message from another party of a hand-over.
    HandOver(HandOver),
    /// Messages to or from this node were dropped.
    PeerLost(migration::NodeId),
    /// A second connection claims the same switch: see whether this one is still alive.
    Probe,
    /// The switch may have dropped this session: see whether it answers.
    Echo,
    /// Report the status of the switch's declared objects.
    Declared(DeclaredRequest, oneshot::Sender<(u64, Vec<Status>)>),
    /// Send a multipart request to the switch.
    Query(Box<Query>),
    /// Delete flows.
    Remove(Removal),
    /// Close: other nodes have sessions with a different switch that has the same datapath id.
    DpidConflict,
    /// Take in replies of a user's application.
    AppReplies(Replies),
    /// Report the state of the applications.
    AppState(oneshot::Sender<HeldState>),
}

/// The state that a session's task shares with the rest of the node.
#[derive(Debug)]
pub struct SharedState {
    /// The address of the switch.
    pub peer_addr: String,
    /// The version of OpenFlow that the session speaks.
    pub version: Version,
    pub(crate) since: Instant,
    /// Whether this node has applied all that the log held at that time.
    pub knows_log: AtomicBool,
    /// See [`Registry::doubt_sessions`].
    is_doubted: AtomicBool,
    /// Packet-ins received, including shed ones.
    pub packet_ins: AtomicU64,
    /// Packet-ins shed for exceeding the ceiling.
    pub shed: AtomicU64,
    /// Packet-ins that were admitted, and shed for lack of room.
    pub shed_at_seat: AtomicU64,
    /// The time that the guest has spent on its packet-ins.
    pub guest_ms: AtomicU64,
    /// The smoothed load that the switch causes.
    pub usage: Mutex<Smoother>,
    /// What the switch offers, and what the node answers.
    pub demand: Mutex<DemandMeter>,
    /// The round trip to the switch.
    pub round_trip_ms: AtomicU32,
    /// Set by the admission task. Only the session writes the other fields.
    pub ceiling: SharedCeiling,
    /// Messages that the fence kept from the switch.
    pub fenced: AtomicU64,
    /// Packet-ins that were answered from copies after a take-over.
    pub replayed: AtomicU64,
    /// Gaps in the delivery of packet-ins.
    pub gaps: AtomicU64,
    pub(crate) status: Mutex<SwitchStatus>,
    /// Distinguishes the switch from another with the same datapath id.
    pub(crate) identity: Mutex<Identity>,
    /// The names of the switch's ports.
    pub port_names: Mutex<Arc<PortNames>>,
    pub(crate) guest: Option<Mutex<GuestView>>,
    /// The application that keeps the node from serving the switch.
    pub app_obstacle: Mutex<Option<(usize, Obstacle)>>,
    /// The name in the switch's certificate, and its end in milliseconds since 1970.
    pub certificate: std::sync::OnceLock<(String, u64)>,
}

#[derive(Clone, Debug)]
struct Session {
    mailbox: Arc<Mailbox>,
    shared: Arc<SharedState>,
}

/// A session's entry in the registry; dropping it removes the session.
#[derive(Debug)]
pub struct Registration {
    registry: Arc<Registry>,
    dpid: Dpid,
    /// What other tasks ask of the session.
    pub mailbox: Arc<Mailbox>,
    shared: Arc<SharedState>,
}

impl Registry {
    /// Returns what the session with `dpid` shares.
    pub fn session(&self, dpid: Dpid) -> Option<Arc<SharedState>> {
        self.sessions.lock().get(&dpid).map(|session| Arc::clone(&session.shared))
    }

    /// Returns a switch whose tracker may not translate ports alone, if this node has a session with one.
    pub fn without_port_translation(&self) -> Option<Dpid> {
        self.sessions
            .lock()
            .iter()
            .find(|(_, it)| it.shared.status().lacks_port_translation)
            .map(|(dpid, _)| *dpid)
    }

    /// Returns a switch's version, and whether it is Open vSwitch, if this node has a session with it.
    pub fn make_of(&self, dpid: Dpid) -> Option<(Version, bool)> {
        self.session(dpid).map(|it| (it.version, it.status().is_open_vswitch))
    }

    /// Returns the names of a switch's ports, if this node has a session with it.
    pub fn port_names(&self, dpid: Dpid) -> Option<Arc<PortNames>> {
        self.sessions.lock().get(&dpid).map(|session| Arc::clone(&session.shared.port_names.lock()))
    }

    /// Returns what every session shares, ordered by switch.
    pub(crate) fn all(&self) -> Vec<(Dpid, Arc<SharedState>)> {
        self.sessions.lock().iter().map(|(&dpid, it)| (dpid, Arc::clone(&it.shared))).collect()
    }

    /// Returns how many packet-ins each switch has sent, and how many of them were shed.
    pub fn packet_ins(&self) -> Vec<(Dpid, u64, u64)> {
        let counts = |shared: &SharedState| {
            [&shared.packet_ins, &shared.shed].map(|it| it.load(Ordering::Relaxed))
        };
        let sessions = self.sessions.lock();
        let all = sessions.iter().map(|(&dpid, session)| (dpid, counts(&session.shared)));
        all.map(|(dpid, [packet_ins, shed])| (dpid, packet_ins, shed)).collect()
    }

    /// Gives switches their ceilings; returns how many of them are bounded.
    pub fn set_ceilings(&self, ceilings: &[(Dpid, Ceiling)]) -> usize {
        let sessions = self.sessions.lock();
        for (dpid, ceiling) in ceilings {
            if let Some(session) = sessions.get(dpid) {
                session.shared.ceiling.set(*ceiling);
            }
        }
        ceilings.iter().filter(|(_, ceiling)| *ceiling != Ceiling::NONE).count()
    }

    /// Returns the switches that this node has sessions with.
    pub fn switches(&self) -> Vec<Dpid> {
        self.sessions.lock().keys().copied().collect()
    }

    /// Returns what the log should record about a switch, if this node can serve it.
    pub fn sighting(&self, dpid: Dpid) -> Option<Sighting> {
        self.sessions
            .lock()
            .get(&dpid)
            .filter(|it| it.shared.can_serve() && !self.lacks_guard.load(Ordering::Relaxed))
            .filter(|it| !it.shared.is_doubted.load(Ordering::Relaxed))
            .map(|it| it.shared.sighting(dpid))
    }

    /// Hides each session from the log until its switch has sent something. A switch drops a node that was cut off, and that
    /// node's socket stays open.
    pub fn doubt_sessions(&self) {
        for session in self.sessions.lock().values() {
            session.shared.is_doubted.store(true, Ordering::Relaxed);
            // With a full mailbox, the session's own idle timer asks.
            let _ = session.mailbox.post(Command::Echo);
        }
    }

    /// Sets whether this node serves no switch, because it lacks a guard.
    pub fn set_lacks_guard(&self, lacks: bool) {
        if self.lacks_guard.swap(lacks, Ordering::Relaxed) != lacks {
            self.switches().into_iter().for_each(|dpid| self.touch(dpid));
        }
    }

    /// Returns when the certificates of the sessions end, by the names of their switches; the earliest for each name.
    pub fn certificates(&self) -> BTreeMap<String, u64> {
        let mut all = BTreeMap::new();
        for (name, end_ms) in
            self.sessions.lock().values().filter_map(|it| it.shared.certificate.get())
        {
            let earliest = all.entry(name.clone()).or_insert(*end_ms);
            *earliest = (*end_ms).min(*earliest);
        }
        all
    }

    /// Registers a session; `None` while another session with the same switch lives.
    pub fn register(
        self: &Arc<Self>,
        dpid: Dpid,
        shared: Arc<SharedState>,
    ) -> Option<Registration> {
        let mailbox = Arc::new(Mailbox::default());
        let mut sessions = self.sessions.lock();
        if sessions.contains_key(&dpid) {
            return None;
        }
        sessions
            .insert(dpid, Session { mailbox: Arc::clone(&mailbox), shared: Arc::clone(&shared) });
        drop(sessions);
        self.cut_off.lock().remove(&dpid);
        self.new.lock().insert(dpid, Arc::clone(&shared));
        self.opened.notify_one();
        self.touch(dpid);
        Some(Registration { registry: Arc::clone(self), dpid, mailbox, shared })
    }

    /// Waits for sessions that have begun since the last call.
    pub async fn new_sessions(&self) -> BTreeMap<Dpid, Arc<SharedState>> {
        self.opened.notified().await;
        std::mem::take(&mut self.new.lock())
    }

    /// Returns whether a switch has shown this node that it would refuse a former master.
    pub fn is_fencing(&self, dpid: Dpid) -> bool {
        self.sessions.lock().get(&dpid).is_some_and(|session| session.shared.status().fences())
    }

    /// Sends `command` to the session with `dpid`; returns it if there is no session or the mailbox is full.
    pub fn post(&self, dpid: Dpid, command: Command) -> Result<(), Command> {
        let session = self.sessions.lock().get(&dpid).cloned();
        match session {
            Some(session) => session.mailbox.post(command),
            None if dpid == baton_app::CLUSTER => self.apps.post(command),
            None => Err(command),
        }
    }

    /// Notifies the session with `dpid` that the log has changed for its switch.
    pub fn nudge(&self, dpid: Dpid) {
        if let Some(session) = self.sessions.lock().get(&dpid) {
            session.mailbox.nudge();
        }
    }

    /// Notifies every session that the log has changed.
    pub fn nudge_all(&self) {
        self.sessions.lock().values().for_each(|session| session.mailbox.nudge());
    }

    /// Takes in how many switches the cluster has, and notifies every session when that has changed by about a tenth.
    ///
    /// The number decides how often a session sends checkpoints, and how long it waits for a silent switch.
    pub fn follow_size(&self, switches: usize) {
        // Only the four highest bits count, so all nodes do this at the same entries.
        let ignored = switches.max(1).ilog2().saturating_sub(3);
        let rough = switches >> ignored << ignored;
        if self.rough_size.swap(rough, Ordering::Relaxed) != rough {
            self.nudge_all();
        }
    }

    /// Waits until a switch was touched since the last wait.
    pub async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Marks a session as changed in a way that the log records.
    pub fn touch(&self, dpid: Dpid) {
        self.touched.lock().insert(dpid);
        self.changed.notify_one();
    }

    /// Returns the switches that were touched since the last call.
    pub fn take_touched(&self) -> BTreeSet<Dpid> {
        std::mem::take(&mut self.touched.lock())
    }
}

impl Registration {
    /// Records that the switch has sent something.
    #[inline]
    pub fn note_life(&self) {
        if self.shared.is_doubted.load(Ordering::Relaxed) {
            self.shared.is_doubted.store(false, Ordering::Relaxed);
            self.registry.touch(self.dpid);
        }
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.registry.new.lock().remove(&self.dpid);
        self.registry.sessions.lock().remove(&self.dpid);
        self.registry.touch(self.dpid);
    }
}

impl SharedState {
    /// Returns the state of a session that begins now.
    pub fn new(
        peer: SocketAddr,
        version: Version,
        status: SwitchStatus,
        identity: Identity,
        has_guest: bool,
    ) -> Arc<Self> {
        Arc::new(Self {
            peer_addr: peer.to_string(),
            version,
            since: Instant::now(),
            knows_log: AtomicBool::new(false),
            is_doubted: AtomicBool::new(false),
            packet_ins: AtomicU64::new(0),
            shed: AtomicU64::new(0),
            shed_at_seat: AtomicU64::new(0),
            guest_ms: AtomicU64::new(0),
            usage: Mutex::default(),
            demand: Mutex::default(),
            round_trip_ms: AtomicU32::new(0),
            ceiling: SharedCeiling::default(),
            fenced: AtomicU64::new(0),
            replayed: AtomicU64::new(0),
            gaps: AtomicU64::new(0),
            status: Mutex::new(status),
            identity: Mutex::new(identity),
            port_names: Mutex::default(),
            app_obstacle: Mutex::default(),
            certificate: Default::default(),
            guest: has_guest.then(Mutex::default),
        })
    }

    /// Returns the status that the seat has last published.
    #[inline]
    pub fn status(&self) -> SwitchStatus {
        *self.status.lock()
    }

    /// Replaces the status, and returns the previous one.
    pub fn set_status(&self, status: SwitchStatus) -> SwitchStatus {
        std::mem::replace(&mut self.status.lock(), status)
    }

    /// Records a port that the switch has reported.
    pub fn note_port(&self, port: &Port) {
        self.identity.lock().note(port);
    }

    /// Records the name of a port that the switch has reported; returns whether a name or number has changed.
    pub fn note_port_name(&self, status: &PortStatus) -> bool {
        let mut names = self.port_names.lock();
        let changes = names.is_changed_by(status);
        if changes {
            Arc::make_mut(&mut names).update(status);
        }
        changes
    }

    fn sighting(&self, dpid: Dpid) -> Sighting {
        let identity = self.identity.lock().clone();
        let SwitchStatus { generation, probed, .. } = self.status();
        Sighting { dpid, generation, identity, probed }
    }

    /// Returns how many packet-ins were shed for any reason.
    pub fn all_shed(&self) -> u64 {
        self.shed.load(Ordering::Relaxed) + self.shed_at_seat.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::{GenerationId, Role};
    use std::task::{Context, Waker};

    #[test]
    fn the_first_session_learns_that_the_cluster_grows_but_not_of_each_switch() {
        let (registry, peer) = (Arc::new(Registry::default()), ([127, 0, 0, 1], 1).into());
        let status = SwitchStatus::new(Version::V1_3, Role::Master, GenerationId(1));
        let shared = SharedState::new(peer, Version::V1_3, status, Identity::default(), false);
        let first = registry.register(Dpid(1), shared).unwrap();
        let told = Vec::from_iter((100..=3_000).filter(|&switches| {
            registry.follow_size(switches);
            first.mailbox.poll(&mut Context::from_waker(Waker::noop())).is_ready()
        }));
        assert!(told.windows(2).all(|it| 8 * it[1] <= 9 * it[0]), "{told:?}");
        assert!(told.len() < 50 && told.last() > Some(&2_700), "{told:?}");
    }
}
