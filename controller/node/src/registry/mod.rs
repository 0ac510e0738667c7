//! The sessions of this node: which task serves which switch, and how to reach it.

mod asked;
mod busy;
mod ceiling;
mod guest;
mod hosts;
mod mailbox;
mod told;
mod unplugged;
mod usage;

pub use asked::{Answer, Question, Removal, answer, ask_own, deletions, parts, question, remove};
pub(crate) use busy::Strain;
pub(crate) use ceiling::{Cause, Ceiling, SharedCeiling};
pub use guest::GuestView;
pub(crate) use hosts::HostNews;
use hosts::Hosts;
pub(crate) use mailbox::{Mailbox, Word};
pub use told::{own_loads, own_session, own_states, words};
use unplugged::Unplugged;
pub(crate) use usage::Smoother;
pub use usage::Usage;

use migration::gate::Mode;
use migration::ownership::{Identity, Sighting};
use migration::seat::{Face, Guarantees, HandOver};
use network::declared::Status;
use openflow::{Dpid, GenerationId, Port, Role, Version};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, oneshot};

/// Every live session of this node, by switch.
#[derive(Debug, Default)]
pub struct Registry {
    sessions: Mutex<BTreeMap<Dpid, Session>>,
    /// Switches whose sessions have come or gone, or show something that the log should know.
    touched: Mutex<BTreeSet<Dpid>>,
    changed: Notify,
    /// What every session is to hear of.
    pub(crate) unplugged: Unplugged,
    pub hosts: Hosts,
    pub busy: busy::Busy,
    /// Where the node's guest listens.
    guest: Option<SocketAddr>,
}

/// What an operator can see of one session.
#[derive(Clone, Debug)]
pub struct SessionView {
    /// The switch.
    pub dpid: Dpid,
    /// Where its connection comes from.
    pub peer_addr: String,
    /// OpenFlow version that was negotiated.
    pub version: Version,
    /// Role, as the switch last told it.
    pub role: Role,
    /// Generation id, as the switch last told it.
    pub generation: GenerationId,
    /// What this node does with packet-ins.
    pub gate: Mode,
    /// Age of the session.
    pub connected_for: Duration,
    /// Packet-ins received on this session.
    pub packet_ins: u64,
    /// How many of them were shed: there were more than the switch may have.
    pub shed: u64,
    /// What it asks of this node in a second.
    pub usage: Usage,
    /// How many packet-ins a second it may have answered now; `None` for all that come.
    pub ceiling: Option<u32>,
    /// Messages that the fence kept from the switch.
    pub fenced: u64,
    /// Ports that the switch has.
    pub n_ports: usize,
    /// What the switch has shown to keep.
    pub guarantees: Guarantees,
    /// How the node's guest serves the switch.
    pub guest: Option<GuestView>,
}

/// Something for a session's task to deal with.
#[derive(Debug)]
pub(crate) enum Letter {
    /// A party of a hand-over has sent this.
    HandOver(HandOver),
    /// A second connection claims the same switch: see whether this one is still alive.
    Probe,
    /// Somebody wants to know what has become of what is declared for the switch.
    Declared(oneshot::Sender<Vec<Status>>),
    /// Somebody asks the switch something.
    Ask(Box<Question>),
    /// Somebody wants to be rid of flows.
    Remove(Removal),
    /// Other nodes have sessions with another switch that says the same of itself.
    Stranger,
}

/// What a session's task shows to the rest of the node; written by that task alone.
#[derive(Debug)]
pub struct Card {
    pub(crate) peer_addr: String,
    pub(crate) version: Version,
    pub(crate) since: Instant,
    /// Those that were shed included.
    pub(crate) packet_ins: AtomicU64,
    pub(crate) shed: AtomicU64,
    pub(crate) usage: Mutex<Smoother>,
    /// Set by the keeper of the intake.
    pub(crate) ceiling: SharedCeiling,
    pub(crate) fenced: AtomicU64,
    pub(crate) face: Mutex<Face>,
    /// By what the switch is told from another with the same datapath id.
    pub(crate) identity: Mutex<Identity>,
    pub(crate) guest: Option<Mutex<GuestView>>,
}

#[derive(Clone, Debug)]
struct Session {
    mailbox: Arc<Mailbox>,
    card: Arc<Card>,
}

/// A session's place in the registry; dropping it takes the session out.
#[derive(Debug)]
pub(crate) struct Registration {
    registry: Arc<Registry>,
    dpid: Dpid,
    pub(crate) mailbox: Arc<Mailbox>,
}

impl Registry {
    /// Returns what can be seen of the session with `dpid`.
    pub fn session(&self, dpid: Dpid) -> Option<SessionView> {
        self.lock().get(&dpid).map(|session| session.card.view(dpid))
    }

    /// Returns what can be seen of every session, by switch.
    pub fn all(&self) -> Vec<SessionView> {
        self.lock().iter().map(|(&dpid, session)| session.card.view(dpid)).collect()
    }

    /// Returns how many packet-ins each switch has sent, and how many of them were shed.
    pub(crate) fn packet_ins(&self) -> Vec<(Dpid, u64, u64)> {
        let counts =
            |card: &Card| [&card.packet_ins, &card.shed].map(|it| it.load(Ordering::Relaxed));
        let sessions = self.lock();
        let all = sessions.iter().map(|(&dpid, session)| (dpid, counts(&session.card)));
        all.map(|(dpid, [packet_ins, shed])| (dpid, packet_ins, shed)).collect()
    }

    /// Gives switches their ceilings; returns how many of them are bounded.
    pub(crate) fn set_ceilings(&self, ceilings: &[(Dpid, Ceiling)]) -> usize {
        let sessions = self.lock();
        for (dpid, ceiling) in ceilings {
            if let Some(session) = sessions.get(dpid) {
                session.card.ceiling.set(*ceiling);
            }
        }
        ceilings.iter().filter(|(_, ceiling)| *ceiling != Ceiling::NONE).count()
    }

    /// Returns the switches that this node has sessions with.
    pub(crate) fn switches(&self) -> Vec<Dpid> {
        self.lock().keys().copied().collect()
    }

    /// Returns what is seen of a switch, if this node can serve it.
    pub(crate) fn sighting(&self, dpid: Dpid) -> Option<Sighting> {
        self.lock().get(&dpid).filter(|it| it.card.can_serve()).map(|it| it.card.sighting(dpid))
    }

    /// Registers a session; `None` while another session with the same switch lives.
    pub(crate) fn register(self: &Arc<Self>, dpid: Dpid, card: Arc<Card>) -> Option<Registration> {
        let mailbox = Arc::new(Mailbox::default());
        let mut sessions = self.lock();
        if sessions.contains_key(&dpid) {
            return None;
        }
        sessions.insert(dpid, Session { mailbox: Arc::clone(&mailbox), card });
        drop(sessions);
        self.touch(dpid);
        Some(Registration { registry: Arc::clone(self), dpid, mailbox })
    }

    /// Hands `letter` to the session with `dpid`; gives it back if there is none, or it is overwhelmed.
    pub(crate) fn post(&self, dpid: Dpid, letter: Letter) -> Result<(), Letter> {
        let session = self.lock().get(&dpid).cloned();
        match session {
            Some(session) => session.mailbox.post(letter),
            None => Err(letter),
        }
    }

    /// Tells the session with `dpid` that the log has something new about its switch.
    pub(crate) fn nudge(&self, dpid: Dpid) {
        if let Some(session) = self.lock().get(&dpid) {
            session.mailbox.nudge();
        }
    }

    /// Tells every session that the log has something new.
    pub(crate) fn nudge_all(&self) {
        self.lock().values().for_each(|session| session.mailbox.nudge());
    }

    /// Waits until a session has come or gone, or shows something new, since the last wait.
    pub(crate) async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Says that a session's card shows something that the log should know.
    pub(crate) fn touch(&self, dpid: Dpid) {
        self.touched.lock().unwrap_or_else(PoisonError::into_inner).insert(dpid);
        self.changed.notify_one();
    }

    /// Returns the switches that were touched since the last call.
    pub(crate) fn take_touched(&self) -> BTreeSet<Dpid> {
        std::mem::take(&mut self.touched.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Dpid, Session>> {
        self.sessions.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.registry.lock().remove(&self.dpid);
        self.registry.touch(self.dpid);
    }
}

impl Card {
    pub(crate) fn face(&self) -> Face {
        *self.face.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn usage(&self) -> MutexGuard<'_, Smoother> {
        self.usage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Shows another face from now on; returns the last.
    pub(crate) fn show(&self, face: Face) -> Face {
        std::mem::replace(&mut self.face.lock().unwrap_or_else(PoisonError::into_inner), face)
    }

    /// Records a port that the switch has told of.
    pub(crate) fn note_port(&self, port: &Port) {
        self.identity.lock().unwrap_or_else(PoisonError::into_inner).note(port);
    }

    fn sighting(&self, dpid: Dpid) -> Sighting {
        let identity = self.identity.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let Face { generation, probed, .. } = self.face();
        Sighting { dpid, generation, identity, probed }
    }

    fn view(&self, dpid: Dpid) -> SessionView {
        let face = self.face();
        SessionView {
            dpid,
            peer_addr: self.peer_addr.clone(),
            version: self.version,
            role: face.role,
            generation: face.generation,
            gate: face.gate,
            connected_for: self.since.elapsed(),
            packet_ins: self.packet_ins.load(Ordering::Relaxed),
            shed: self.shed.load(Ordering::Relaxed),
            usage: self.usage().rates(),
            ceiling: self.ceiling.look().per_second(),
            fenced: self.fenced.load(Ordering::Relaxed),
            n_ports: face.n_ports,
            guarantees: face.guarantees,
            guest: self.guest(),
        }
    }
}
