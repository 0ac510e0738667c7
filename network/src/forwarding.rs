//! The default application: switches that together behave like one bridge.
//!
//! A frame to a known address goes to its host, and a flow takes those that follow. Anything else is flooded along a spanning tree,
//! without a flow. There are two ways to know an address:
//!
//! - Nodes tell each other of the hosts at their switches ([`Directory`](super::Directory)). A frame takes one of the shortest ways
//!   there ([`Paths`]), and questions for the address of a known host are answered here (`answers`).
//! - Where bridges of others join switches, or a node of the first level is in the cluster, each switch learns by itself by which
//!   port of the tree an address was heard, and sends frames back that way.
//!
//! Frames leave the switch by explicit ports, in exactly one `OFPT_PACKET_OUT`, or with the flow if the switch has kept the
//! frame; one that is dropped instead is counted by reason. An address counts in one VLAN: the same in another is another host.
//!
//! # Loops
//!
//! Links are discovered with frames of our own ([`Probes`]), and the tree is computed from the links that the cluster
//! knows ([`Topology`](super::Topology)). The danger is the time before it knows them. Picture a ring of four switches that
//! powers up at once, with hosts that broadcast from the first moment:
//!
//! ```text
//!   0 ms  s1 gets an owner, which probes every port; s2, s3 and s4 within some 100 ms, at other nodes
//!         a port that has not been probed for HOLD_DOWN takes part in nothing: frames from it are dropped
//!  ~5 ms  each probe that meets a switch with an owner comes in there: its port floods nothing
//!         for PATIENCE, unless the cluster's tree takes it in before
//! 500 ms  both ends of each link are ready: LinkSeen. s1 floods to its hosts
//! ~540 ms the log has the links; all nodes compute the same tree, and s1 floods along it
//! ```
//!
//! Should a link stay hidden, because probes were lost or the log was slow, the [`Guard`] sees floods return, and lets none
//! of them go round. It does not apply to who takes over after an owner has probed the ports, but for a port that came up
//! lately. Such an owner tells the log, once, and the log keeps it as long as the switch's links: until nobody has a
//! session with the switch. A migration's source tells the target besides, as of that moment. An owner whose own
//! session begins anew probes all ports again: the switch may have restarted.
//!
//! # Forged links
//!
//! A discovery frame counts only with the tag of a node, made of late. One of a node whose key is on its way here is asked
//! about again at every tick until it is too old, the last one of each port: at the start of a cluster no link is found
//! later for it, and what a host sends keeps out nothing but what comes by its own port.
//!
//! # Stale addresses
//!
//! This is about switches that learn addresses by themselves. Where an address was learnt from a frame, the way back along that frame's path leads to it, whatever the tree is, as long
//! as every cable of the path is there. So a link that is new changes nothing about addresses, and no frame is lost for it.
//! When one is lost, addresses behind it are forgotten at every switch, and learnt again from frames that are flooded along
//! the new tree. Some that are under way still follow the old one: what was learnt since is forgotten again a few times, as
//! `LOOK_AGAIN` says.
//!
//! Nodes of the first level drop what comes by a cable out of the tree. While one of them is in the cluster, addresses
//! are forgotten whenever the tree changes.
//!
//! A host that is unplugged may turn up anywhere, and say nothing. What was behind a port that goes down is told to
//! all switches (`Unplugged`), which forget it.
//!
//! # Stale flows
//!
//! A flow may lead to an address only where the table of addresses says it is: flows go whenever the table
//! changes, and a host that moved is noticed since flows match the port that it sends from. Flows of an
//! earlier owner are unknown; until the last has timed out, an address that is new to this one drops them.

mod answers;
mod changes;
mod discovery;
mod learning;
mod tags;
mod unicast;

use super::asked::Asked;
use super::budget::Budget;
use super::ethernet::{EXPERIMENTAL, Header, LLDP};
use super::flows::{Answer, HARD_TIMEOUT_S, delete_flows_of, miss, packet_out};
use super::guard::{Guard, Verdict};
use super::hosts::{Hosts, Station};
use super::loops::Loop;
use super::paths::Paths;
use super::ports::Watched;
use super::probes::{HOLD_DOWN, Probes};
use super::resolution::Said;
use super::state::State;
use super::stats::{DropReason, Stats};
use super::theft::Arrivals;
use super::view::View;
use super::vlans::Vlans;
use super::{App, Context, Finding, ImportError, Out};
use openflow::{Action, BufferId, Message, PacketIn, PortNo, PortStatus};
use std::time::Duration;
use unicast::Way;

/// Bridges one switch.
#[derive(Debug)]
pub struct Forwarding {
    seed: u64,
    hosts: Hosts,
    probes: Probes,
    guard: Guard,
    tenure: Option<Tenure>,
    /// State of the last owner, until the clock and the ports are known that it is to be seen with.
    inherited: Option<State>,
    /// Until when there may be flows that an earlier owner has left.
    strange_flows_until: Duration,
    now: Duration,
    aged_at: Duration,
    view: View,
    vlans: Vlans,
    /// Ways to other switches, if frames to known addresses take the shortest.
    paths: Paths,
    arrivals: Arrivals,
    /// Questions that were answered in the name of other hosts; `None` if none are to be.
    asked: Option<Asked>,
    /// When addresses were last forgotten for the topology, and how often what was learnt since was forgotten again.
    upset: Option<(Duration, usize)>,
    floods: Budget,
    /// Ports that are blocked for a loop, as last told.
    loops: Vec<Loop>,
    stats: Stats,
    answer: Answer,
}

/// Since when this node answers for the switch.
#[derive(Clone, Copy, Debug)]
struct Tenure {
    since: Duration,
    /// Ports that are up since then or before were probed by an earlier owner, if any were.
    probed: Option<Duration>,
}

impl Forwarding {
    /// Returns the application of one session; `seed` is a number that hosts do not know.
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            hosts: Hosts::new(seed),
            probes: Probes::default(),
            guard: Guard::new(seed),
            tenure: None,
            inherited: None,
            strange_flows_until: Duration::ZERO,
            now: Duration::ZERO,
            aged_at: Duration::ZERO,
            view: View::default(),
            vlans: Vlans::default(),
            paths: Paths::default(),
            arrivals: Arrivals::default(),
            asked: Some(Asked::new(seed)),
            upset: None,
            floods: Budget::new(FLOODS_PER_SECOND, FLOOD_BURST),
            loops: Vec::new(),
            stats: Stats::default(),
            answer: Answer::default(),
        }
    }

    /// Has all questions for addresses reach the hosts that they are for.
    #[must_use]
    pub fn without_answers(self) -> Self {
        Self { asked: None, ..self }
    }
}

impl App for Forwarding {
    fn owned(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.arrive(cx, out);
        out.send(&Message::FlowMod(miss()));
        self.probes.announce_anew();
        self.announce(cx, out);
    }

    fn packet_in(&mut self, cx: &Context<'_>, packet: &PacketIn, out: &mut dyn Out) {
        self.arrive(cx, out);
        self.stats.packet_ins += 1;
        if let Err(reason) = self.answer(cx, packet, out) {
            self.stats.drop(reason);
        }
    }

    fn port_status(&mut self, cx: &Context<'_>, status: &PortStatus, out: &mut dyn Out) {
        self.arrive(cx, out);
        let port = status.port.port_no;
        let is_up = cx.ports.up_since(port).is_some();
        let watched = cx.ports.get(port).filter(|_| is_up);
        if watched.is_some_and(|watched| watched.may_link()) {
            self.announce(cx, out);
            return;
        }
        self.probes.forget_port(cx, port, out);
        if watched.is_some_and(|watched| watched.sends() && watched.receives()) {
            return;
        }
        self.guard.forget_port(port);
        let unplugged = self.forget_port(port, out);
        // Behind a cable are hosts of other switches, and the cluster hears of its loss.
        if !cx.topology.is_cable(cx.dpid, port) && !unplugged.is_empty() {
            out.tell(Finding::Unplugged(unplugged));
        }
    }

    fn unplugged(&mut self, cx: &Context<'_>, stations: &[Station], out: &mut dyn Out) {
        self.arrive(cx, out);
        if self.view.has_paths {
            return self.forget_elsewhere(cx, stations, out);
        }
        let strange = self.now < self.strange_flows_until;
        for station in stations {
            // One that is at a port of this switch has turned up here already.
            let is_here = |port| !self.view.is_link(port);
            match self.hosts.find(*station) {
                Some(port) if is_here(port) => {}
                None if !strange => {}
                _ => {
                    self.hosts.forget(*station);
                    delete_flows_of(*station, out);
                }
            }
        }
    }

    fn tick(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.arrive(cx, out);
        self.announce(cx, out);
        for found in self.probes.ask_again(cx) {
            self.count(found);
        }
        self.tell(cx, out);
        self.guard.tick(self.now);
        self.look_again(out);
        if self.now < self.aged_at + AGE_EVERY {
            return;
        }
        self.aged_at = self.now;
        let silent = self.hosts.expire(self.now);
        silent.iter().for_each(|station| delete_flows_of(*station, out));
        self.tell_silent(cx, silent, out);
        if self.arrivals.expire(self.now) {
            self.tell_thefts(out);
        }
        self.probes.expire(cx, out);
        self.tell_loops(cx, out);
    }

    fn is_calm(&self) -> bool {
        self.has_probed() && self.upset.is_none() && self.probes.is_calm() && self.guard.is_calm()
    }

    fn export(&self) -> Vec<u8> {
        // A switch that moves on before anything happened at it.
        if let Some(inherited) = &self.inherited {
            return inherited.write();
        }
        let View { digest, has_segments, .. } = self.view;
        State::new(self.has_probed(), digest, &self.hosts, self.now, has_segments).write()
    }

    fn import(&mut self, bytes: &[u8]) -> Result<(), ImportError> {
        self.inherited = Some(State::read(bytes)?);
        Ok(())
    }

    fn disowned(&mut self) {
        let (floods, stats) = (self.floods.clone(), self.stats);
        let asked = self.asked.as_ref().map(|_| Asked::new(self.seed));
        *self = Self { floods, stats, asked, ..Self::new(self.seed) };
    }

    /// Counts the ports that this owner found, probed by it or before it.
    fn has_probed(&self) -> bool {
        self.tenure.is_some_and(|tenure| tenure.has_settled(Duration::ZERO, self.now))
    }
}

impl Forwarding {
    /// Returns what it has done so far, under every owner's term of this session.
    pub fn stats(&self) -> Stats {
        self.stats
    }

    /// Records what may have changed since the last call.
    fn arrive(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.now = cx.now;
        if self.tenure.is_none() {
            self.begin(cx, out);
        }
        if self.view.digest != cx.topology.digest() {
            self.follow_topology(cx, out);
        }
        if self.vlans.digest() != cx.vlans.digest() {
            self.follow_vlans(cx, out);
        }
    }

    fn begin(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.strange_flows_until = self.now + Duration::from_secs(HARD_TIMEOUT_S.into());
        self.view = View::of(cx, false);
        self.vlans = cx.vlans.clone();
        self.probes.follow_topology(cx, out);
        self.paths = Paths::new(cx.topology.routes(cx.dpid));
        let (mut probed, mut gap) = (cx.probed, FAILOVER);
        let inherited = self.inherited.take();
        let last_topology = inherited.as_ref().map(|state| state.topology);
        if let Some(state) = inherited {
            for (station, host) in state.hosts(self.now) {
                self.hosts.inherit(station, host);
            }
            self.view.ways = Some(cx.topology.ways(cx.dpid));
            // They may have been learnt along an earlier tree.
            self.view.is_mixed = self.view.has_segments;
            // A source that has just restarted holds down what the log knows to be probed.
            probed |= state.settled;
            gap = Duration::ZERO;
        }
        let lately = self.now.saturating_sub(gap + HOLD_DOWN);
        // When a port came up that was up as the session began is not known.
        let probed = probed.then(|| lately.max(cx.ports.since()));
        self.tenure = Some(Tenure { since: self.now, probed });
        let is_same = last_topology == Some(cx.topology.digest());
        if !is_same && (self.view.has_paths || last_topology.is_some()) {
            // What has changed on the way is not known, nor by which ways earlier flows lead.
            for port in self.view.links.clone() {
                self.forget_port(port, out);
            }
            self.paths.doubt(self.now);
        }
        if self.view.has_paths {
            // A node that followed the tree learnt addresses there.
            for port in self.view.cables.clone() {
                self.hosts.forget_port(port);
            }
        }
        self.share_hosts(cx, out);
    }

    fn answer(
        &mut self,
        cx: &Context<'_>,
        packet: &PacketIn,
        out: &mut dyn Out,
    ) -> Result<(), DropReason> {
        let mut header = Header::of(&packet.data).ok_or(DropReason::Malformed)?;
        let in_port = packet.in_port().ok_or(DropReason::Malformed)?;
        let (watched, up_since) = cx.ports.find_up(in_port).ok_or(DropReason::NoPort)?;
        if header.ethertype == LLDP {
            let found = self.probes.lldp(cx, in_port, &packet.data)?;
            return self.discovered(cx, found, out);
        }
        if header.is_link_local() {
            return Err(DropReason::Reserved);
        }
        if header.ethertype == EXPERIMENTAL {
            let found = self.probes.beacon(cx, in_port, &packet.data)?;
            return self.discovered(cx, found, out);
        }
        if header.src.is_multicast() {
            return Err(DropReason::Malformed);
        }
        let is_whole = packet.data.len() >= usize::from(packet.total_len);
        if packet.buffer_id == BufferId::NO_BUFFER && !is_whole {
            return Err(DropReason::Truncated);
        }
        if !self.is_settled(up_since) {
            return Err(DropReason::NotSettled);
        }
        if !self.takes_from(cx, watched) {
            return Err(DropReason::Blocked);
        }
        header.vlan = self.vlan_of(cx, &header, in_port).ok_or(DropReason::OtherVlan)?;
        let way = self.way_of(cx, &header, in_port);
        let has_returned = match way {
            Ok(Way::Flow(_)) | Err(_) => false,
            Ok(Way::Once(_)) => self.guard.has_passed(in_port, &packet.data, self.now),
            Ok(Way::Unknown) => {
                self.guard.judge(cx.dpid, in_port, &packet.data, self.now) == Verdict::Returned
            }
        };
        if has_returned {
            // Nor is anything learnt from it: its sender is where it came from first.
            return Err(DropReason::Returned);
        }
        let said = cx.directory.and_then(|_| Said::by(&header, &packet.data));
        self.learn(cx, &header, in_port, said, out);
        match way? {
            Way::Flow(port) | Way::Once(port) if port == in_port => Err(DropReason::Hairpin),
            Way::Flow(port) => {
                let retag = self.retag(cx, &header, port).ok_or(DropReason::OtherVlan)?;
                self.stats.forwarded += 1;
                let buffer_id = packet.buffer_id;
                out.send(self.answer.to(&header, in_port, port, &retag, buffer_id));
                // A packet that the switch keeps follows its flow.
                if buffer_id == BufferId::NO_BUFFER {
                    let actions = retag.into_iter().chain([Action::output(port)]);
                    out.send(&packet_out(packet, in_port, actions));
                }
                Ok(())
            }
            Way::Once(port) => {
                let retag = self.retag(cx, &header, port).ok_or(DropReason::OtherVlan)?;
                self.stats.forwarded += 1;
                let actions = retag.into_iter().chain([Action::output(port)]);
                out.send(&packet_out(packet, in_port, actions));
                Ok(())
            }
            Way::Unknown if self.resolves(cx, &header, packet, in_port, said, out) => Ok(()),
            Way::Unknown => self.flood(cx, &header, packet, in_port, out),
        }
    }

    fn flood(
        &mut self,
        cx: &Context<'_>,
        header: &Header,
        packet: &PacketIn,
        in_port: PortNo,
        out: &mut dyn Out,
    ) -> Result<(), DropReason> {
        if !self.floods.spend(self.now) {
            return Err(DropReason::OverBudget);
        }
        let ports = cx.ports.up().filter(|(watched, up_since)| {
            let port = watched.port.port_no;
            port != in_port
                && watched.floods()
                && self.is_settled(*up_since)
                && !self.guard.blocks(port)
                && if self.view.is_link(port) {
                    !self.view.silent.contains(&port)
                } else {
                    !self.probes.holds_back(cx, watched)
                }
        });
        let actions = self.outputs(cx, header, ports.map(|(watched, _)| watched.port.port_no));
        if actions.is_empty() {
            return Err(DropReason::Nowhere);
        }
        self.stats.flooded += 1;
        out.send(&packet_out(packet, in_port, actions));
        Ok(())
    }

    /// Returns whether a port that has been up since then has been probed for long enough.
    fn is_settled(&self, up_since: Duration) -> bool {
        self.tenure.is_some_and(|tenure| tenure.has_settled(up_since, self.now))
    }

    /// Returns whether frames from hosts are taken from a port, and known hosts are behind it.
    fn takes_from(&self, cx: &Context<'_>, watched: &Watched) -> bool {
        let port = watched.port.port_no;
        if self.view.is_link(port) {
            !self.view.closed.contains(&port)
        } else {
            watched.receives() && !self.probes.refuses(cx, watched)
        }
    }
}

impl Tenure {
    /// Returns whether a port that has been up since then has been probed for long enough.
    fn has_settled(self, up_since: Duration, now: Duration) -> bool {
        self.probed.is_some_and(|probed| up_since <= probed)
            || self.since.max(up_since) + HOLD_DOWN <= now
    }
}

/// Time from the death of an owner until another answers, after an election: nobody probes a port that comes up
/// meanwhile.
pub(super) const FAILOVER: Duration = Duration::from_millis(1_500);
/// Time between looks for what has grown old.
const AGE_EVERY: Duration = Duration::from_secs(1);
/// Frames flooded by one switch, on average at most.
const FLOODS_PER_SECOND: u32 = 20_000;
/// Frames flooded by one switch at once.
pub(super) const FLOOD_BURST: u32 = 4_000;
