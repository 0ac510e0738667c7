//! The default application: switches that together behave like one bridge.
//!
//! A frame to a known address goes to its host. Other frames are flooded along a spanning tree. In switched mode the switch does both by
//! itself (`plan`, `switched`). In reactive mode, which the rest of this page describes, the controller answers the first frame of each
//! pair with a flow, and floods without one. Addresses are learnt in one of two ways:
//!
//! - Nodes exchange the hosts at their switches ([`Directory`](crate::Directory)). A frame takes a shortest path ([`Paths`]), and ARP
//!   and neighbour requests for known hosts are not flooded (`proxy_arp`).
//! - Where foreign bridges join switches, each switch learns addresses on the tree's ports.
//!
//! A frame leaves by explicit ports in exactly one `OFPT_PACKET_OUT`, or with the flow if the switch has buffered it. Drops are counted
//! by reason. The same address in two VLANs is two hosts.
//!
//! # Loops
//!
//! [`Probes`] discover links, and the tree is computed from those that the cluster knows ([`Topology`](crate::Topology)). Loops are
//! possible until it knows them. This is a ring of four switches that power up together, while hosts broadcast:
//!
//! ```text
//!   0 ms  s1 gets an owner, which probes every port; s2, s3 and s4 within some 100 ms, at other nodes
//!         a port that has not been probed for HOLD_DOWN takes part in nothing: frames from it are dropped
//!  ~5 ms  each probe that meets a switch with an owner comes in there: its port floods nothing
//!         for PENDING_TIMEOUT, unless the cluster's tree takes it in before
//! 500 ms  both ends of each link are ready: LinkSeen. s1 floods to its hosts
//! ~540 ms the log has the links; all nodes compute the same tree, and s1 floods along it
//! ```
//!
//! If lost probes or a slow log hide a link, the [`LoopGuard`] drops floods that return. A node that takes over probed ports skips the
//! hold-down, except for ports that came up recently. An owner records once in the log that it has probed, and the log keeps this, like
//! the switch's links, until no node has a session with the switch. A migration's source also tells the target directly. An owner whose
//! session restarts probes all ports again, because the switch may have restarted.
//!
//! # Forged links
//!
//! A discovery frame needs a node's recent signature. If the key is still unknown, the last frame of each port is checked again at
//! every tick until it expires. Key exchange thus delays no link at start-up, and a host can displace only frames of its own port.
//!
//! # Stale addresses
//!
//! This concerns switches that learn addresses themselves. The reverse path of a frame leads to its sender under any tree, as long as
//! its cables exist, so a new link changes no address and loses no frame. When a link is lost, every switch flushes the addresses
//! behind it, and relearns them from floods along the new tree. Frames in flight still follow the old tree, so newly learnt addresses
//! are flushed a few more times (`FLUSH_AGAIN`).
//!
//! Level-1 nodes drop frames from cables outside the tree. While the cluster has one, every change of the tree flushes addresses.
//!
//! An unplugged host may reappear anywhere without sending. All switches forget the hosts of a port that goes down (`Unplugged`).
//!
//! # Stale flows
//!
//! Flows must agree with the address table, so they are deleted when it changes. They match the ingress port, so a host that moves
//! raises a packet-in. An earlier owner's flows are unknown; until they have timed out, learning an address deletes the flows to it.

mod addresses;
mod advertisements;
mod answered;
mod calls;
mod changes;
mod discovery;
mod flows;
mod gateway;
mod learning;
mod liveness;
mod logical;
mod loop_guard;
mod path_mtu;
mod paths;
mod plan;
pub(crate) mod probes;
mod proxy_arp;
mod recent;
mod screening;
mod sections;
mod sent;
mod snooping;
mod spares;
mod switched;
mod tags;
mod term;
pub mod trace;
mod unicast;
mod view;

use crate::declared::Setup;
use crate::discovery::broadcast::{ECHO_REPLY, ECHO_REQUEST};
use crate::hosts::flapping::FlapDetector;
use crate::hosts::state::State;
use crate::hosts::table::Hosts;
use crate::packet::ethernet::{EXPERIMENTAL, Header, LLDP};
use crate::packet::frames::USUAL_MTU;
use crate::packet::ip::Datagram;
use crate::packet::resolution::ArpMessage;
use crate::pipeline::Stage;
use crate::stats::{DropReason, Stats};
use crate::{
    App, AppEvent, Choice, Context, Egress, GATEWAY_MAC, ImportError, Loop, Out, PortEntry, Route,
    Station, TokenBucket, Vlans,
};
use addresses::AddressChecks;
use answered::Answered;
use flows::{delete_flows_of, packet_out, pair};
use gateway::Unresolved;
use loop_guard::LoopGuard;
use openflow::{
    Action, Answer, BufferId, Dpid, FlowMod, FlowStats, Message, PacketIn, PortNo, PortStatus, Xid,
};
use paths::Paths;
use plan::Pipeline;
use probes::Probes;
use screening::Screening;
use sent::SentFlows;
use snooping::Snooping;
use std::collections::BTreeMap;
use std::time::Duration;
use tables::miss;
use tags::with_own_tag;
use term::Term;
use view::View;

pub use liveness::LINK_TIMEOUT;

/// Bridges one switch.
#[derive(Debug)]
pub struct Forwarding {
    seed: u64,
    hosts: Hosts,
    probes: Probes,
    guard: LoopGuard,
    screening: Screening,
    term: Option<Term>,
    /// When this node was first handed the switch with unprobed ports, until they are probed. It outlasts terms, which may all be shorter than that takes.
    probing_since: Option<Duration>,
    /// The last owner's state, kept until a call supplies the time and the ports.
    inherited: Option<State>,
    /// Whether the packet-in at hand is replayed.
    is_replay: bool,
    /// Until when there may be flows that an earlier owner has left.
    stale_flows_until: Duration,
    now: Duration,
    aged_at: Duration,
    view: View,
    vlans: Vlans,
    /// The last change of VLANs that this node has seen through as the owner.
    vlans_followed: Option<Duration>,
    /// Shortest paths to other switches, if unicast uses them.
    paths: Paths,
    moves: FlapDetector,
    /// Requests that were passed to one host; `None` if all are flooded.
    answered: Option<Answered>,
    /// When a topology change last flushed addresses, and how often the flush was repeated.
    flush: Option<(Duration, usize)>,
    floods: TokenBucket,
    /// Limits the log of each rule, by its index, at a switch without meters.
    denials: BTreeMap<usize, TokenBucket>,
    /// Floods beyond that limit for the packet-ins that were last held back.
    spare_floods: usize,
    /// Ports that are blocked for a loop, as last reported.
    loops: Vec<Loop>,
    stats: Stats,
    sent: SentFlows,
    pipeline: Box<Pipeline>,
    snooping: Snooping,
    unresolved: Unresolved,
    mtus: path_mtu::PathMtus,
    addresses: AddressChecks,
    logical: logical::LogicalPorts,
    calls: calls::Calls,
    advertisements: advertisements::Advertisements,
}

impl Forwarding {
    /// Returns the application of one session; `seed` must be secret from hosts.
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            hosts: Hosts::new(seed),
            probes: Probes::default(),
            guard: LoopGuard::new(seed),
            screening: Screening::default(),
            term: None,
            probing_since: None,
            inherited: None,
            is_replay: false,
            stale_flows_until: Duration::ZERO,
            now: Duration::ZERO,
            aged_at: Duration::ZERO,
            view: View::default(),
            vlans: Vlans::default(),
            vlans_followed: None,
            paths: Paths::default(),
            moves: FlapDetector::default(),
            answered: Some(Answered::new(seed)),
            flush: None,
            floods: TokenBucket::new(FLOODS_PER_SECOND, FLOOD_BURST),
            denials: BTreeMap::new(),
            spare_floods: 0,
            loops: Vec::new(),
            stats: Stats::default(),
            sent: SentFlows::default(),
            pipeline: Box::default(),
            snooping: Snooping::default(),
            unresolved: Unresolved::default(),
            mtus: path_mtu::PathMtus::default(),
            addresses: AddressChecks::default(),
            logical: logical::LogicalPorts::default(),
            calls: calls::Calls::default(),
            advertisements: advertisements::Advertisements::default(),
        }
    }

    /// Suspects a link once it has carried nothing for this long; never if that is zero.
    #[must_use]
    pub fn with_link_timeout(mut self, timeout: Duration) -> Self {
        self.probes.liveness = liveness::Liveness::new(timeout);
        self
    }

    /// Floods every ARP and neighbour request.
    #[must_use]
    pub fn without_answers(self) -> Self {
        Self { answered: None, ..self }
    }
}

impl App for Forwarding {
    fn owned(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.pipeline.forget_switch();
        self.snooping.start_over();
        self.refresh(cx, out);
        if !self.pipeline.is_switched() {
            out.send(&Message::FlowMod(miss()));
        }
        self.probes.announce_anew();
        self.announce(cx, out);
    }

    fn packet_in(&mut self, cx: &Context<'_>, packet: &PacketIn, out: &mut dyn Out) {
        self.answer(cx, packet, Choice { is_replay: false, egress: &mut |_, it| it.into() }, out);
    }

    fn replay(&mut self, cx: &Context<'_>, packet: &PacketIn, out: &mut dyn Out) {
        self.answer(cx, packet, Choice { is_replay: true, egress: &mut |_, it| it.into() }, out);
    }

    fn answer(&mut self, cx: &Context<'_>, packet: &PacketIn, by: Choice<'_>, out: &mut dyn Out) {
        self.refresh(cx, out);
        self.stats.packet_ins += 1;
        self.is_replay = by.is_replay;
        if let Err(reason) = self.handle_frame(cx, packet, by.egress, out) {
            self.stats.drop(reason);
        }
    }

    fn route(&self, cx: &Context<'_>, packet: &PacketIn) -> Route {
        let route = || {
            let (mut header, in_port) = (Header::of(&packet.data)?, packet.in_port()?);
            header.vlan = self.vlan_of(cx, &header, in_port)?;
            Some(self.route_of(cx, &header, in_port))
        };
        route().unwrap_or_default()
    }

    fn floods_by(&self, cx: &Context<'_>, port: PortNo) -> bool {
        cx.ports
            .find_up(port)
            .is_none_or(|(entry, up_since)| self.is_loop_free(cx, entry, up_since))
    }

    fn port_status(&mut self, cx: &Context<'_>, status: &PortStatus, out: &mut dyn Out) {
        self.refresh(cx, out);
        self.follow_logical_ports(cx, out);
        self.greet_movers(cx, out);
        self.judge_cables(cx, out);
        let port = status.port.port_no;
        let is_up = cx.ports.up_since(port).is_some();
        let entry = cx.ports.get(port).filter(|_| is_up);
        if entry.is_some_and(|entry| entry.may_link()) {
            self.announce(cx, out);
            return;
        }
        self.probes.forget_port(cx, port, out);
        if entry.is_some_and(|entry| entry.sends() && entry.receives()) {
            return;
        }
        self.unplug(cx, port, out);
    }

    fn unplugged(&mut self, cx: &Context<'_>, stations: &[Station], out: &mut dyn Out) {
        self.refresh(cx, out);
        if self.view.has_paths {
            return self.forget_elsewhere(cx, stations, out);
        }
        let has_stale_flows = self.now < self.stale_flows_until;
        for station in stations {
            // A host at an edge port has already reappeared here.
            let place = cx.directory.and_then(|directory| directory.place_of(*station));
            // A switch that forwards by itself does not see the host's frames on its links.
            let has_left =
                self.pipeline.is_switched() && place.is_some_and(|it| it.dpid != cx.dpid);
            let is_here =
                |port| !self.view.is_link(port) && !has_left && !self.is_forgotten(cx, *station);
            let is_beside = |port| {
                place.is_some_and(|it| {
                    cx.topology.segment(cx.dpid, port).contains(&(it.dpid, it.port))
                })
            };
            match self.hosts.find(*station) {
                Some(port) if is_here(port) || is_beside(port) => {}
                None if !has_stale_flows => {}
                _ => {
                    self.hosts.forget(*station);
                    delete_flows_of(*station, out);
                }
            }
        }
    }

    fn tick(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.refresh(cx, out);
        self.announce(cx, out);
        for found in self.probes.check_again(cx) {
            self.count(found);
        }
        self.report_links(cx, out);
        self.guard.tick(self.now);
        self.flush_again(out);
        self.repeat_probes(cx, out);
        self.ask_for_echoes(cx, out);
        self.term.iter_mut().for_each(|term| term.end_round(out));
        self.judge_cables(cx, out);
        self.greet_movers(cx, out);
        if !self.snooping.is_calm(self.now) {
            self.snooping.expire(self.now);
        }
        if self.now >= self.aged_at + AGE_EVERY {
            self.age(cx, out);
        }
    }

    fn reply(&mut self, xid: Xid, message: &Message, now: Duration) -> bool {
        let has_flows = self.pipeline.is_in_place();
        self.term.as_mut().is_some_and(|term| term.confirm(xid, message, has_flows))
            || self.probes.liveness.count(xid, message, now)
    }

    fn plan(&mut self, cx: &Context<'_>, installed: &mut tables::Pipeline, out: &mut dyn Out) {
        self.refresh(cx, out);
        self.plan_pipeline(cx, installed, out);
    }

    fn observe(&mut self, installed: &tables::Pipeline, flows: &[FlowStats]) {
        self.pipeline.observe(installed, flows);
    }

    fn advance(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.refresh(cx, out);
        // Nobody reports a port while its owner has no lease, or is handing the switch over.
        for port in self.probes.ports_gone(cx) {
            self.probes.forget_port(cx, port, out);
            self.unplug(cx, port, out);
        }
        // A switch that keeps moving may leave before the next tick.
        let is_overdue = self.probes.liveness.take_overdue(self.now);
        if is_overdue || self.probing_since.is_some() {
            self.announce(cx, out);
            self.report_links(cx, out);
            self.probing_since = self.probing_since.filter(|_| !self.has_probed());
        }
        if is_overdue {
            self.ask_for_echoes(cx, out);
            self.judge_cables(cx, out);
        }
        if !self.unresolved.is_empty() {
            self.resolve(cx, out);
        }
    }

    fn is_preparing(&self, setup: &Setup, dpid: Dpid) -> bool {
        setup.has_pipeline
            && setup.policy.list_of(dpid).is_some()
            && !self.pipeline.has_rules_of(setup)
    }

    fn is_calm(&self) -> bool {
        let has_discovered = self.has_probed() && self.probes.is_calm() && self.guard.is_calm();
        let has_planned = self.pipeline.is_calm()
            && self.snooping.is_calm(self.now)
            && self.unresolved.is_empty()
            && self.mtus.is_calm()
            && self.logical.awaiting.is_empty();
        has_discovered && has_planned && self.flush.is_none()
    }

    fn export(&self) -> Vec<u8> {
        self.state().write()
    }

    fn export_changes(&self, copy: &[u8]) -> Vec<u8> {
        State::read(copy)
            .map_or_else(|_| self.export(), |copy| self.state().changes_since(&copy).write())
    }

    fn import_changes(&mut self, bytes: &[u8]) -> Result<(), ImportError> {
        let changes = State::read(bytes)?;
        self.inherited = self.inherited.take().map(|copy| copy.with_changes(changes));
        Ok(())
    }

    fn import(&mut self, bytes: &[u8]) -> Result<(), ImportError> {
        self.inherited = Some(State::read(bytes)?);
        Ok(())
    }

    fn disowned(&mut self) {
        let (floods, stats, vlans_followed) =
            (self.floods.clone(), self.stats, self.vlans_followed);
        let answered = self.answered.as_ref().map(|_| Answered::new(self.seed));
        let liveness = match self.term {
            Some(term) => self.probes.liveness.for_next_term(self.now.saturating_sub(term.since)),
            // This node has lost a race.
            None => std::mem::take(&mut self.probes.liveness),
        };
        let probing_since = self.probing_since.filter(|_| !self.has_probed());
        let probes = probing_since.map(|_| std::mem::take(&mut self.probes)).unwrap_or_default();
        *self = Self {
            floods,
            stats,
            answered,
            vlans_followed,
            probing_since,
            probes,
            ..Self::new(self.seed)
        };
        self.probes.liveness = liveness;
    }

    fn expect_held(&mut self, packets: usize) {
        self.spare_floods = self.spare_floods.max(packets);
    }

    /// Covers the ports that were up at take-over, whichever owner probed them.
    fn has_probed(&self) -> bool {
        self.term.is_some_and(|term| term.has_settled(Duration::ZERO, self.now))
    }

    #[inline]
    fn is_probing(&self, up_since: Option<Duration>) -> bool {
        let served = self.term.map_or(Duration::ZERO, |term| term.served);
        !self.is_settled(
            up_since.map_or(served, |since| if since <= served { since } else { Duration::ZERO }),
        )
    }

    fn stats(&self) -> Stats {
        self.stats
    }

    fn has_installed(&self, setup: &Setup) -> bool {
        self.pipeline.has_rules_of(setup)
    }
}

impl Forwarding {
    /// Returns the counters of the whole session, across changes of ownership.
    pub fn stats(&self) -> Stats {
        self.stats
    }

    /// Does what is due once a second.
    fn age(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.aged_at = self.now;
        let silent = self.hosts.expire(self.now);
        silent.iter().for_each(|station| delete_flows_of(*station, out));
        self.report_silent(cx, silent, out);
        if self.moves.expire(self.now) {
            self.report_flaps(out);
        }
        self.probes.expire(cx, out);
        self.screening.expire(self.now);
        self.mtus.expire(self.now);
        self.report_loops(cx, out);
        self.check_addresses(cx, out);
        self.report_switching(out);
        if self.pipeline.is_switched() {
            self.snooping.expire(self.now);
            self.query_members(cx, out);
            self.seek(cx, out);
            let ports = self.host_ports(cx);
            self.advertisements.send(cx, ports, out);
            self.teach_bridges(cx, out);
        }
    }

    /// Catches up with the clock, the setup, the topology and the VLANs.
    #[inline(always)]
    fn refresh(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.now = cx.now;
        if self.term.is_none() {
            self.begin(cx, out);
        }
        if !self.pipeline.follows(cx.setup) {
            self.follow_setup(cx, out);
        }
        if self.view.digest != cx.topology.digest() {
            self.follow_topology(cx, out);
        }
        if self.vlans.digest() != cx.vlans.digest() {
            self.follow_vlans(cx, out);
        }
    }

    /// Forgets the hosts of a port that passes no frames.
    fn unplug(&mut self, cx: &Context<'_>, port: PortNo, out: &mut dyn Out) {
        self.guard.forget_port(port);
        self.snooping.forget_port(port);
        let unplugged = self.forget_port(port, out);
        // Hosts behind a cable belong to other switches, and the link's loss is reported separately.
        if !cx.topology.is_cable(cx.dpid, port) && !unplugged.is_empty() {
            out.tell(AppEvent::Unplugged(unplugged));
        }
    }

    #[inline(always)]
    fn handle_frame(
        &mut self,
        cx: &Context<'_>,
        packet: &PacketIn,
        choose: &mut dyn FnMut(PortNo, Route) -> Egress,
        out: &mut dyn Out,
    ) -> Result<(), DropReason> {
        let mut header = Header::of(&packet.data).ok_or(DropReason::Malformed)?;
        let in_port = packet.in_port().ok_or(DropReason::Malformed)?;
        let Some((entry, up_since)) = cx.ports.find_up(in_port) else {
            return self.handle_chained(cx, &header, packet, out);
        };
        if header.ethertype == LLDP {
            let found = self.probes.lldp(cx, in_port, &packet.data)?;
            return self.discovered(cx, found, out);
        }
        if header.is_link_local() {
            self.log_if_denied(cx, packet, out);
            return Err(DropReason::Reserved);
        }
        if header.ethertype == EXPERIMENTAL {
            if [ECHO_REQUEST, ECHO_REPLY].contains(&header.dst) {
                return self.probes.echo(cx, in_port, &packet.data);
            }
            let found = self.probes.broadcast_probe(cx, in_port, &packet.data)?;
            self.probe_if_screened(cx, in_port, out);
            return self.discovered(cx, found, out);
        }
        if header.src.is_multicast() {
            return Err(DropReason::Malformed);
        }
        if packet.is_truncated() {
            return Err(DropReason::Truncated);
        }
        if !self.is_settled(up_since) && !self.logical.awaiting.contains(&in_port) {
            return Err(DropReason::NotSettled);
        }
        if !self.accepts_from(entry) {
            return Err(DropReason::Blocked);
        }
        header.vlan = self.vlan_of(cx, &header, in_port).ok_or(DropReason::OtherVlan)?;
        if self.pipeline.is_unchecked(packet, self.now) {
            return Err(DropReason::Unchecked);
        }
        if self.is_screened(in_port) {
            self.screen(cx, &header, (packet, in_port), out)?;
        }
        let is_copy = Stage::of(packet.cookie) == Some(Stage::Copy)
            || cx.setup.flows.mirrors.contains(&packet.cookie);
        if packet.data.len() > USUAL_MTU.into()
            && !is_copy
            && let Some(parts) = Self::fragments_of(cx, &header, packet)
        {
            return self.handle_fragments(cx, &parts, choose, out);
        }
        self.forget_if_misled(header.to(), in_port);
        let egress = choose(in_port, self.route_of(cx, &header, in_port));
        if is_copy || self.pipeline.is_switched() || header.dst == GATEWAY_MAC {
            return self.answer_without_flow(
                cx,
                &header,
                (packet, in_port),
                (egress, is_copy),
                out,
            );
        }
        let has_returned = match egress {
            Egress::Flow(_) | Egress::Drop => false,
            Egress::Once(_) => self.guard.has_passed(in_port, &packet.data, self.now),
            Egress::Flood => !self.guard.may_flood(
                cx.dpid,
                in_port,
                &with_own_tag(&header, &packet.data),
                self.now,
            ),
        };
        if has_returned {
            // Do not learn from it: its sender is behind the first ingress port.
            return Err(DropReason::Returned);
        }
        let arp = cx.directory.and_then(|_| ArpMessage::parse(&header, &packet.data));
        self.learn(cx, &header, in_port, arp, out);
        match egress {
            Egress::Flow(port) if port == in_port => Err(DropReason::Hairpin),
            // Without a flow, the host's next frame tells where it is.
            Egress::Flow(port) if self.is_outdated(cx, &header, in_port) => {
                self.forward_once(cx, &header, packet, in_port, port, out)
            }
            Egress::Flow(port) => self.forward(cx, &header, packet, in_port, port, out),
            Egress::Once(port) => self.forward_once(cx, &header, packet, in_port, port, out),
            Egress::Flood if self.resolves(cx, &header, packet, in_port, arp, out) => Ok(()),
            Egress::Flood => self.flood(cx, &header, packet, in_port, out),
            Egress::Drop => Err(DropReason::Nowhere),
        }
    }

    fn state(&self) -> State {
        // The switch may migrate again before any event has arrived.
        let own = || State::new(self.has_probed(), self.view.digest, &self.hosts, self.now);
        self.inherited.clone().unwrap_or_else(own)
    }

    #[inline(always)]
    fn forward(
        &mut self,
        cx: &Context<'_>,
        header: &Header,
        packet: &PacketIn,
        in_port: PortNo,
        port: PortNo,
        out: &mut dyn Out,
    ) -> Result<(), DropReason> {
        if cx.vlans.is_empty() {
            self.send_flow(header, packet, [in_port, port], &[], out);
        } else {
            let retag = self.retag(cx, header, port).ok_or(DropReason::OtherVlan)?;
            self.send_flow(header, packet, [in_port, port], &retag, out);
        }
        Ok(())
    }

    #[inline(always)]
    fn send_flow(
        &mut self,
        header: &Header,
        packet: &PacketIn,
        [in_port, port]: [PortNo; 2],
        retag: &[Action],
        out: &mut dyn Out,
    ) {
        self.stats.forwarded += 1;
        let pair = pair(header, in_port, port, packet.buffer_id);
        let is_news = self.sent.insert(&pair, self.now, self.hosts.revision());
        if is_news && retag.is_empty() {
            out.answer(Answer::Flow(&pair));
        } else if is_news {
            let actions = retag.iter().cloned().chain([Action::output(port)]);
            out.send(&Message::FlowMod(FlowMod::from(&pair).with_actions(actions)));
        }
        // The flow-mod releases a buffered packet.
        if !is_news || packet.buffer_id == BufferId::NO_BUFFER {
            send_packet(packet, in_port, retag, port, out);
        }
    }

    fn forward_once(
        &mut self,
        cx: &Context<'_>,
        header: &Header,
        packet: &PacketIn,
        in_port: PortNo,
        port: PortNo,
        out: &mut dyn Out,
    ) -> Result<(), DropReason> {
        if port == in_port {
            return Err(DropReason::Hairpin);
        }
        let retag = self.retag(cx, header, port).ok_or(DropReason::OtherVlan)?;
        self.stats.forwarded += 1;
        send_packet(packet, in_port, &retag, port, out);
        Ok(())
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
            self.spare_floods = self.spare_floods.checked_sub(1).ok_or(DropReason::OverBudget)?;
        }
        let snooped =
            self.pipeline.is_switched().then(|| Datagram::of(header, &packet.data)).flatten();
        let ports = cx.ports.up().filter(|(entry, up_since)| {
            let port = entry.port.port_no;
            port != in_port
                && entry.floods()
                && self.is_loop_free(cx, entry, *up_since)
                && (self.view.is_link(port)
                    || snooped.is_none_or(|it| self.wants(cx, port, header.vlan, &it)))
        });
        let actions = self.outputs(cx, header, ports.map(|(entry, _)| entry.port.port_no));
        if actions.is_empty() {
            return Err(DropReason::Nowhere);
        }
        self.stats.flooded += 1;
        out.send(&packet_out(packet, in_port, actions));
        Ok(())
    }

    #[inline]
    fn is_loop_free(&self, cx: &Context<'_>, entry: &PortEntry, up_since: Duration) -> bool {
        let port = entry.port.port_no;
        self.is_settled(up_since)
            && !self.guard.blocks(port)
            && !self.logical.idle.contains(&port)
            && if self.view.is_link(port) {
                !self.view.silent.contains(&port)
            } else {
                !self.probes.holds_back(cx, entry)
            }
    }

    /// Returns whether a port that has been up since then has been probed for long enough.
    #[inline(always)]
    fn is_settled(&self, up_since: Duration) -> bool {
        self.term.is_some_and(|term| term.has_settled(up_since, self.now))
    }

    /// Keeps the recursion out of [`Self::handle_frame`], so that can be inlined.
    #[cold]
    #[inline(never)]
    fn handle_fragments(
        &mut self,
        cx: &Context<'_>,
        parts: &[PacketIn],
        choose: &mut dyn FnMut(PortNo, Route) -> Egress,
        out: &mut dyn Out,
    ) -> Result<(), DropReason> {
        parts.iter().try_for_each(|part| self.handle_frame(cx, part, choose, out))
    }

    /// Returns whether a port accepts host traffic, and may have known hosts behind it.
    #[inline(always)]
    fn accepts_from(&self, entry: &PortEntry) -> bool {
        let port = entry.port.port_no;
        if !self.logical.idle.is_empty() && self.logical.idle.contains(&port) {
            false
        } else if self.view.is_link(port) {
            !self.view.closed.contains(&port)
        } else {
            entry.receives() && !self.probes.refuses(entry)
        }
    }
}

#[inline(always)]
fn send_packet(
    packet: &PacketIn,
    in_port: PortNo,
    retag: &[Action],
    out_port: PortNo,
    out: &mut dyn Out,
) {
    if retag.is_empty() {
        out.answer(Answer::Forward { packet, in_port, out_port });
    } else {
        out.send(&packet_out(
            packet,
            in_port,
            retag.iter().cloned().chain([Action::output(out_port)]),
        ));
    }
}

/// Time from an owner's death until another serves, including an election. Ports that come up meanwhile are not probed.
pub(super) const FAILOVER: Duration = Duration::from_millis(1_500);
/// Time between ageing passes.
const AGE_EVERY: Duration = Duration::from_secs(1);
/// Average flood rate limit of one switch.
const FLOODS_PER_SECOND: u32 = 20_000;
/// Flood burst limit of one switch.
pub(super) const FLOOD_BURST: u32 = 4_000;
