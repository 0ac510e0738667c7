//! What a seat finds at a real node: the switch's connection, the clock, the lease, the log, other nodes.

use super::declared::Reader;
use super::needs::Needs;
use super::places::Place;
use super::suspicions::Suspicions;
use super::task::Io;
use super::timers;
use crate::registry::Card;
use crate::registry::{Ceiling, HostNews};
use crate::tasks::links::Kind;
use migration::NodeId;
use migration::ownership::{Op, Ownership};
use migration::seat::{Excess, Face, HandOver, News, Outside, Timer};
use network::declared::Target;
use network::{Directory, Finding, Keyring, Station, Stats, Topology};
use openflow::{Dpid, Message, Xid};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::watch;

/// What a session keeps for its seat.
pub(super) struct Post {
    pub(super) dpid: Dpid,
    /// What the rest of the node sees of the switch.
    pub(super) card: Arc<Card>,
    pub(super) suspicions: Suspicions,
    /// Ports of other switches that went down with hosts behind them, as far as this session has heard of them.
    unplugged: u64,
    /// Where hosts are.
    directory: watch::Receiver<Arc<Directory>>,
    /// The place of the hand-over that this node is a candidate of.
    place: Option<Place>,
    declared: Reader,
}

/// The node, as a seat sees it during one call.
pub(super) struct Desk<'a> {
    pub(super) io: &'a mut Io,
    pub(super) post: &'a mut Post,
}

impl Post {
    pub(super) fn new(dpid: Dpid, card: Arc<Card>, node: &Needs) -> Self {
        let unplugged = node.registry.unplugged.told();
        let (suspicions, declared) = (Suspicions::default(), Reader::default());
        let directory = node.registry.hosts.watch();
        Self { dpid, card, suspicions, unplugged, directory, place: None, declared }
    }

    /// Counts what came through the switch that should not, and raises an alarm if one is due.
    pub(super) fn tell_suspicions(&mut self, stats: Stats, node: &Needs) {
        self.suspicions.tell(self.dpid, &self.card, stats, node);
    }
}

impl Outside for Desk<'_> {
    fn me(&self) -> NodeId {
        self.io.node.log.id
    }

    fn now(&self) -> Duration {
        self.io.uptime
    }

    fn look_at_clock(&mut self) {
        self.io.look_at_clock();
    }

    fn unix_us(&self) -> u64 {
        self.io.node.clock.unix_us()
    }

    fn has_lease(&self) -> bool {
        self.io.node.log.lease.is_valid()
    }

    fn had_lease(&self) -> bool {
        self.io.node.log.lease.is_valid_at(self.io.lease_now)
    }

    fn read<T>(&self, read: impl FnOnce(&Ownership) -> T) -> T {
        self.io.node.log.consensus.read(read)
    }

    fn topology(&self) -> Arc<Topology> {
        self.io.node.topology.borrow().clone()
    }

    fn declared(&mut self) -> Arc<Target> {
        let dpid = self.post.dpid;
        let now = self.read(|state| state.declared().get(&dpid).cloned());
        self.post.declared.read(dpid, now)
    }

    fn keys(&self) -> Arc<Keyring> {
        self.io.node.discovery.keys()
    }

    fn unplugged(&mut self) -> Vec<Arc<[Station]>> {
        self.io.node.registry.unplugged.since(&mut self.post.unplugged)
    }

    fn new_directory(&mut self) -> Option<Arc<Directory>> {
        // Most of the time there is none, which costs one load and no lock.
        let is_new = self.post.directory.has_changed().unwrap_or(false);
        is_new.then(|| self.post.directory.borrow_and_update().clone())
    }

    fn load(&self) -> u32 {
        self.io.node.load.permille()
    }

    fn excess(&self) -> Excess {
        let card = &self.post.card;
        let ceiling = Ceiling::configured(&self.io.node.config.admission).min(card.ceiling.look());
        Excess { shed: card.shed.load(Ordering::Relaxed), per_second: ceiling.per_second() }
    }

    fn send(&mut self, message: &Message) -> Xid {
        self.io.send(message)
    }

    fn send_command(&mut self, message: &Message) -> Xid {
        self.io.send_command(message)
    }

    fn take_back(&mut self, xid: Xid) -> Option<Message> {
        self.io.out.take_back(xid)
    }

    fn forget_commands(&mut self) {
        self.io.out.turn();
    }

    fn set_timer(&mut self, timer: Timer, after: Duration) {
        self.io.timers.set(timers::Timer::Seat(timer), after);
    }

    fn clear_timer(&mut self, timer: Timer) {
        self.io.timers.clear(timers::Timer::Seat(timer));
    }

    fn tell(&mut self, to: NodeId, message: HandOver) {
        self.io.node.peers.send(to, message);
    }

    fn propose(&mut self, op: Op) {
        self.io.node.log.propose_aside(op);
    }

    fn take_place(&mut self) -> Result<(), String> {
        self.post.place = Some(self.io.node.places.take()?);
        Ok(())
    }

    fn give_place_back(&mut self) {
        self.post.place = None;
    }

    fn nudge(&mut self) {
        self.io.node.registry.nudge(self.post.dpid);
    }

    fn tell_cluster(&mut self, finding: Finding) {
        let (links, hosts) = (&self.io.node.links, &self.io.node.registry.hosts);
        match finding {
            Finding::LinkSeen(link) => links.seen(Kind::Cable, link),
            Finding::LinkLost(link) => links.lost(Kind::Cable, link),
            Finding::PathSeen(path) => links.seen(Kind::Path, path),
            Finding::PathLost(path) => links.lost(Kind::Path, path),
            Finding::Unplugged(stations) => {
                self.tell_unplugged(&stations);
                hosts.tell(HostNews::Left(self.post.dpid, stations));
            }
            Finding::HostSeen(seen) => hosts.tell(HostNews::Seen(self.post.dpid, seen)),
            Finding::HostsSilent(stations) => {
                hosts.tell(HostNews::Left(self.post.dpid, stations));
            }
            Finding::Thefts(thefts) => self.tell_thefts(&thefts),
            Finding::Loops(loops) => self.tell_loops(&loops),
        }
    }

    fn show(&mut self, face: &Face) {
        let before = self.post.card.show(*face);
        if before.guarantees != face.guarantees {
            self.log_guarantees(before.guarantees, face.guarantees);
        }
        // The log keeps these two.
        if (before.generation, before.probed) != (face.generation, face.probed) {
            self.io.node.registry.touch(self.post.dpid);
        }
    }

    fn report(&mut self, news: News<'_>) {
        self.take_in(news);
    }
}
