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
//! [`Probes`](probes::Probes) discover links, and the tree is computed from those that the cluster knows ([`Topology`](crate::Topology)). Loops are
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
//! If lost probes or a slow log hide a link, the [`LoopGuard`] drops floods that return. A hand-over continues the probing
//! (`knowledge`). After a failover, the new owner skips the hold-down, except for ports that came up recently. An owner records once in the
//! log that it has probed, and the log keeps this, like the switch's links, until no node has a session with the switch. An owner whose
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
//! An unplugged host may reappear anywhere without sending. All switches forget the hosts of a port that goes down (`Unplugged`).
//!
//! # Stale flows
//!
//! Flows must agree with the address table, so they are deleted when it changes. They match the ingress port, so a host that moves
//! raises a packet-in. A failed owner's flows are unknown; until they have timed out, learning an address deletes the flows to it.

mod addresses;
mod advertisements;
mod answered;
mod calls;
mod changes;
mod discovery;
mod flows;
mod gateway;
mod hand_over;
mod hold_down;
mod knowledge;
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
mod reported;
mod screening;
mod sections;
mod sent;
mod snooping;
mod spares;
mod switched;
mod tags;

pub mod trace;
mod unicast;
mod view;

use crate::declared::Setup;
use crate::discovery::broadcast::{ECHO_REPLY, ECHO_REQUEST};
use crate::hosts::state::State;
use crate::hosts::table::Hosts;
use crate::packet::ethernet::{EXPERIMENTAL, Header, LLDP};
use crate::packet::frames::USUAL_MTU;
use crate::packet::ip::{Datagram, is_later_fragment};
use crate::packet::resolution::ArpMessage;
use crate::pipeline::Stage;
use crate::policy::rules::digest;
use crate::stats::{DropReason, Stats};
use crate::time::{Clock, Time};
use crate::{
    App, Choice, Context, Egress, GATEWAY_MAC, ImportError, Out, PortEntry, Route, Shedding,
    Station, Vlans,
};

use flows::{delete_flows_of, packet_out, pair};
use hold_down::Term;
use knowledge::Knowledge;
use loop_guard::LoopGuard;
use openflow::{
    Action, Answer, BufferId, Dpid, FlowMod, FlowStats, Message, PacketIn, PortNo, PortStatus, Xid,
    key,
};
use paths::Paths;
use plan::Pipeline;
use reported::{Reported, report_unplugged};
use sent::SentFlows;
use std::collections::BTreeSet;
use std::time::Duration;
use tables::miss;
use tags::with_own_tag;

use view::View;

pub use liveness::LINK_TIMEOUT;

/// Bridges one switch.
#[derive(Debug)]
pub struct Forwarding {
    seed: u64,
    link_timeout: Duration,
    /// Whether a request for a known address goes to its host alone.
    answers_requests: bool,
    stats: Stats,
    /// What follows the switch from owner to owner, and the clock of its times.
    known: Knowledge,
    clock: Clock,
    hosts: Hosts,
    /// The last owner's hosts, kept until a call supplies the ports, and whether its knowledge has come with them.
    inherited: Option<State>,
    is_continued: bool,
    term: Option<Term>,
    /// The time of the call at hand, on the node's clock and on the switch's.
    now: Duration,
    time: Time,
    /// Whether the packet-in at hand may show its sender at a wrong place.
    is_doubtful: bool,
    view: View,
    vlans: Vlans,
    /// Shortest paths to other switches, if unicast uses them.
    paths: Paths,
    pipeline: Box<Pipeline>,
    sent: SentFlows,
    reported: Reported,
    /// Floods beyond the limit for the packet-ins that were last held back.
    spare_floods: usize,
    /// The revisions of the directory, the hosts and the links that the checks of addresses agree with.
    checked_hosts: Option<[u64; 3]>,
    /// The VLANs whose hosts are asked for their groups, and the revisions that they were read from.
    queried_vlans: (Option<(u64, Option<u64>)>, BTreeSet<u16>),
}

impl Forwarding {
    /// Returns the application of one session; `seed` must be secret from hosts.
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            link_timeout: LINK_TIMEOUT,
            answers_requests: true,
            stats: Stats::default(),
            known: Knowledge::new(seed),
            clock: Clock::default(),
            hosts: Hosts::new(seed),
            inherited: None,
            is_continued: false,
            term: None,
            now: Duration::ZERO,
            time: Time::default(),
            is_doubtful: false,
            view: View::default(),
            vlans: Vlans::default(),
            paths: Paths::default(),
            pipeline: Box::default(),
            sent: SentFlows::default(),
            reported: Reported::default(),
            spare_floods: 0,
            checked_hosts: None,
            queried_vlans: Default::default(),
        }
    }

    /// Suspects a link once it has carried nothing for this long. With zero, it asks for no echoes.
    #[must_use]
    pub fn with_link_timeout(self, link_timeout: Duration) -> Self {
        Self { link_timeout, ..self }
    }

    /// Floods every ARP and neighbour request.
    #[must_use]
    pub fn without_answers(self) -> Self {
        Self { answers_requests: false, ..self }
    }
}

impl App for Forwarding {
    fn owned(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.pipeline.forget_switch();
        self.known.snooping.start_over();
        (self.is_continued, self.known.hold_down.has_flows) = (false, false);
        self.refresh(cx, out);
        if !self.pipeline.is_switched() {
            out.send(&Message::FlowMod(miss()));
        }
        self.known.probes.announce_anew();
        self.announce(cx, out);
    }

    fn packet_in(&mut self, cx: &Context<'_>, packet: &PacketIn, out: &mut dyn Out) {
        self.answer(cx, packet, Choice { is_replay: false, egress: &mut |_, it| it.into() }, out);
    }

    fn answer(&mut self, cx: &Context<'_>, packet: &PacketIn, by: Choice<'_>, out: &mut dyn Out) {
        self.refresh(cx, out);
        self.stats.packet_ins += 1;
        // Open vSwitch in user space keeps a later fragment that it cannot reassemble, and then lets it in at any port.
        self.is_doubtful =
            by.is_replay || self.pipeline.tracks() && is_later_fragment(&packet.data);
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
        cx.ports.find_up(port).is_none_or(|(entry, up_since)| self.is_loop_free(entry, up_since))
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
        self.known.probes.forget_port(cx, port, out);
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
        let has_stale_flows = self.time < self.known.flows.stale_until;
        for station in stations {
            // A host at an edge port has already reappeared here.
            let place = cx.place_of(*station);
            // A switch that forwards by itself does not see the host's frames on its links.
            let has_left = self.pipeline.is_switched() && place.is_some_and(|it| it.0 != cx.dpid);
            let is_here =
                |port| !self.view.is_link(port) && !has_left && !self.is_forgotten(cx, *station);
            let is_beside =
                |port| place.is_some_and(|it| cx.topology.segment(cx.dpid, port).contains(&it));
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
        self.known.ticked_at = self.time;
        self.announce(cx, out);
        for found in self.known.probes.check_again(cx, self.time) {
            self.count(found);
        }
        self.report_links(cx, out);
        self.known.guard.tick(self.time);
        self.flush_again(out);
        self.repeat_probes(cx, out);
        self.ask_for_echoes(cx, out);
        self.end_round(out);
        self.judge_cables(cx, out);
        self.greet_movers(cx, out);
        if !self.known.snooping.is_calm(self.time) {
            self.known.snooping.expire(self.time);
        }
        if self.time >= self.known.aged_at + AGE_EVERY {
            self.age(cx, out);
        }
    }

    fn reply(&mut self, xid: Xid, message: &Message, now: Duration) -> bool {
        self.confirm_round(xid, message)
            || self.term.is_some()
                && self.known.probes.liveness.count(xid, message, self.clock.at(now))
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
        for port in self.known.probes.ports_gone(cx) {
            self.known.probes.forget_port(cx, port, out);
            self.unplug(cx, port, out);
        }
        if !self.known.unresolved.is_empty() {
            self.resolve(cx, out);
        }
    }

    fn is_preparing(&self, setup: &Setup, dpid: Dpid) -> bool {
        setup.has_pipeline
            && setup.policy.list_of(dpid).is_some()
            && !self.pipeline.has_rules_of(setup)
    }

    fn is_calm(&self) -> bool {
        let has_discovered =
            self.has_probed() && self.known.probes.is_calm() && self.known.guard.is_calm();
        let has_planned = !self.pipeline.is_due()
            && self.known.spares.is_calm()
            && self.known.waits.is_empty()
            && self.known.snooping.is_calm(self.time)
            && self.known.unresolved.is_empty()
            && self.known.mtus.is_calm()
            && self.known.logical.awaiting.is_empty();
        has_discovered && has_planned && self.known.flows.flush.is_none()
    }

    fn since_tick(&self) -> Duration {
        self.time.since(self.known.ticked_at)
    }

    fn export(&self, now: Duration) -> Vec<u8> {
        self.write(&self.state(now), now)
    }

    fn import(&mut self, bytes: &[u8], now: Duration) -> Result<(), ImportError> {
        let (state, knowledge) = State::read(bytes)?;
        self.inherit(Some(state), knowledge, now)
    }

    fn export_copy(&self, now: Duration) -> Vec<u8> {
        self.state(now).write()
    }

    fn export_changes(&self, copy: &[u8], now: Duration) -> Vec<u8> {
        match State::read(copy) {
            Ok((copy, _)) => self.write(&self.state(now).changes_since(&copy), now),
            Err(_) => self.export(now),
        }
    }

    fn import_changes(&mut self, bytes: &[u8], now: Duration) -> Result<(), ImportError> {
        let (changes, knowledge) = State::read(bytes)?;
        let state = self.inherited.take().map(|copy| copy.with_changes(changes));
        self.inherit(state, knowledge, now)
    }

    fn knowledge(&self, now: Duration) -> Vec<u8> {
        self.known.write(self.clock.at(now), Vec::new())
    }

    fn knowledge_digest(&self) -> Option<u64> {
        (self.known.aged_at == self.known.ticked_at).then(|| digest(&self.known))
    }

    fn import_knowledge(&mut self, bytes: &[u8], now: Duration) -> Result<(), ImportError> {
        self.inherit(None, bytes, now)
    }

    fn shedding(&mut self) -> Option<&mut Shedding> {
        Some(&mut self.known.shedding)
    }

    fn disowned(&mut self) {
        let Self { link_timeout, answers_requests, stats, known, clock, .. } =
            std::mem::replace(self, Self::new(self.seed));
        (self.link_timeout, self.answers_requests, self.stats) =
            (link_timeout, answers_requests, stats);
        (self.known, self.clock) = (known, clock);
    }

    fn expect_held(&mut self, packets: usize) {
        self.spare_floods = self.spare_floods.max(packets);
    }

    /// Covers the ports that were up at take-over, whichever owner probed them.
    fn has_probed(&self) -> bool {
        self.is_settled(Duration::ZERO)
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
    /// Does what is due once a second.
    fn age(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.known.aged_at = self.time;
        let silent = self.hosts.expire(self.now);
        silent.iter().for_each(|station| delete_flows_of(*station, out));
        self.report_silent(cx, silent, out);
        self.known.moves.expire(self.time);
        self.report_flaps(out);
        self.known.probes.expire(cx, self.time, out);
        self.known.screening.expire(self.time);
        self.known.mtus.expire(self.time);
        self.known.answered.expire(self.time);
        self.report_loops(cx, out);
        self.check_addresses(cx, out);
        self.report_switching(out);
        if self.pipeline.is_switched() {
            self.known.snooping.expire(self.time);
            self.query_members(cx, out);
            self.seek(cx, out);
            let ports = self.host_ports(cx);
            self.known.advertisements.send(cx, ports, self.time, out);
            self.teach_bridges(cx, out);
        }
    }

    /// Catches up with the clock, the setup, the topology and the VLANs.
    #[inline(always)]
    fn refresh(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        (self.now, self.time) = (cx.now, self.clock.at(cx.now));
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
        self.known.guard.forget_port(port);
        self.known.snooping.forget_port(port);
        let unplugged = self.forget_port(port, out);
        // Hosts behind a cable belong to other switches, and the link's loss is reported separately.
        if !cx.topology.is_cable(cx.dpid, port) {
            report_unplugged(unplugged, out);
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
            let found = self.known.probes.lldp(cx, in_port, &packet.data, self.time)?;
            return self.discovered(cx, found, out);
        }
        if header.is_link_local() {
            self.log_if_denied(cx, packet, out);
            return Err(DropReason::Reserved);
        }
        if header.ethertype == EXPERIMENTAL {
            if [ECHO_REQUEST, ECHO_REPLY].contains(&header.dst) {
                return self.known.probes.echo(cx, in_port, &packet.data, self.time);
            }
            let found = self.known.probes.broadcast_probe(cx, in_port, &packet.data, self.time)?;
            self.probe_if_screened(cx, in_port, out);
            return self.discovered(cx, found, out);
        }
        if header.src.is_multicast() {
            return Err(DropReason::Malformed);
        }
        if packet.is_truncated() {
            return Err(DropReason::Truncated);
        }
        if !self.is_settled(up_since) && !self.known.logical.awaiting.contains(&in_port) {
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
            Egress::Once(_) => self.has_passed(cx, in_port, &packet.data),
            Egress::Flood => !self.known.guard.may_flood(
                cx.dpid,
                in_port,
                &with_own_tag(&header, &packet.data),
                self.time,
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
            self.send_flow(header, packet, [in_port, port], None, out);
        } else {
            let retag = self.retag(cx, header, port).ok_or(DropReason::OtherVlan)?;
            self.send_flow(header, packet, [in_port, port], Some(&retag), out);
        }
        Ok(())
    }

    #[inline(always)]
    fn send_flow(
        &mut self,
        header: &Header,
        packet: &PacketIn,
        [in_port, port]: [PortNo; 2],
        retag: Option<&[Action]>,
        out: &mut dyn Out,
    ) {
        // Between VLANs, the flow of a frame whose tag names none must not take frames with a second tag.
        let is_typed = retag.is_some() && header.tag == Some(0);
        let retag = retag.unwrap_or_default();
        let pair = pair(header, in_port, port, packet.buffer_id);
        let is_news = self.sent.insert(&pair, self.now, self.hosts.revision());
        if is_news && retag.is_empty() && !is_typed {
            out.answer(Answer::Flow(&pair));
        } else if is_news {
            let actions = retag.iter().cloned().chain([Action::output(port)]);
            let mut flow = FlowMod::from(&pair).with_actions(actions);
            if is_typed {
                flow.fields.set(key::ETH_TYPE, header.ethertype);
            }
            out.send(&Message::FlowMod(flow));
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
        if !self.known.limits.floods.spend(self.time.elapsed()) {
            self.spare_floods = self.spare_floods.checked_sub(1).ok_or(DropReason::OverBudget)?;
        }
        let snooped =
            self.pipeline.is_switched().then(|| Datagram::of(header, &packet.data)).flatten();
        let ports = cx.ports.up().filter(|(entry, up_since)| {
            let port = entry.port.port_no;
            port != in_port
                && entry.floods()
                && self.is_loop_free(entry, *up_since)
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
    fn is_loop_free(&self, entry: &PortEntry, up_since: Duration) -> bool {
        let port = entry.port.port_no;
        self.is_settled(up_since)
            && !self.known.guard.blocks(port)
            && !self.known.logical.idle.contains(&port)
            && if self.view.is_link(port) {
                !self.view.silent.contains(&port)
            } else {
                !self.known.probes.holds_back(entry, self.time)
            }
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
        if !self.known.logical.idle.is_empty() && self.known.logical.idle.contains(&port) {
            false
        } else if self.view.is_link(port) {
            !self.view.closed.contains(&port)
        } else {
            entry.receives() && !self.known.probes.refuses(entry)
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
