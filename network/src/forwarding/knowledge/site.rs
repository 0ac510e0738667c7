//! One switch with all that surrounds it: its neighbours, its hosts and the log. Nothing takes time, except that the log is a tick late.
//!
//! ```text
//!   s2 ──1┐        ┌4── router       7 and 8 have a loop that discovery frames do not take
//!   │     s5 ──────┼5── host 1       9 and 10 are a bond
//!   s3 ──2┘└3      └6── host 2
//!          a segment with s7
//! ```

use crate::declared::{Reconciler, Sender, Setup, Target};
use crate::discovery::broadcast::{BroadcastProbe, ECHO_REPLY, ECHO_REQUEST, source_address};
use crate::discovery::keyring::Reach;
use crate::discovery::lldp;
use crate::packet::ethernet::{ARP, Header, IPV4};
use crate::packet::ip::Outgoing;
use crate::packet::resolution::Request;
use crate::tests::{counters, frame, host, key, link, packet_in, port, stats_of};
use crate::*;
use openflow::{
    Action, AggregateStats, Dpid, FlowMod, FlowModCommand, FlowStats, MacAddr, Message,
    MultipartReply, MultipartReplyBody, MultipartRequestBody, PacketOut, PortNo, PortReason,
    PortStatus, TableId, Version, Xid,
};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tables::{Needs, Owner, PipelineUse};

/// A failure, a repair, or a frame of a host.
#[derive(Clone, Copy, Debug)]
pub(super) enum Event {
    /// The link at this port stops or begins to carry frames, while the port stays up.
    Mute(u32),
    Unplug(u32),
    /// This host stops or begins to answer.
    Silence(u8),
    /// This host asks for the address of another, at this port.
    Ask(u8, u8, u32),
    Loop,
    Join(bool),
    /// Host 1 sends a packet of this length through the router.
    Route(u16),
    /// The hosts take jumbo frames from now on.
    Jumbo,
    /// The gateway stops or begins to advertise a network.
    Advertise,
    Storm,
}

pub(super) struct Site {
    pub(super) app: Forwarding,
    reconciler: Reconciler,
    /// The time on the owner's clock.
    pub(super) now: Duration,
    ticks: u32,
    ports: PortTable,
    /// The tick at which each port that is up came up.
    up: BTreeMap<u32, u32>,
    muted: BTreeSet<u32>,
    silent: BTreeSet<u8>,
    has_loop: bool,
    longest_frame: usize,
    received: BTreeMap<u32, u64>,
    flows: BTreeMap<u64, FlowMod>,
    links: BTreeSet<Link>,
    paths: BTreeSet<Link>,
    closed: [BTreeSet<Link>; 2],
    spares: BTreeSet<PortNo>,
    topology: Topology,
    directory: Directory,
    setup: Arc<Setup>,
    keys: Keyring,
    wire: Wire,
    /// What the network and the log have got since the last look.
    seen: Vec<String>,
    /// The alarms so far. Each owner raises its own, so only the first report counts.
    alarms: BTreeSet<String>,
}

/// What the owner has sent, in order.
#[derive(Default)]
struct Wire {
    xid: u32,
    sent: VecDeque<Result<(Xid, Message), AppEvent>>,
}

pub(super) const TICK: Duration = Duration::from_millis(100);
pub(super) const ROUTER: u8 = 3;
const SELF: u64 = 5;
const SEGMENT: u32 = 3;
/// The ports that lead to other switches, each with its other end.
const NEIGHBOURS: [(u32, u64, u32); 3] = [(1, 2, 1), (2, 3, 1), (SEGMENT, 7, 1)];
const PLACES: [(u8, u32); 3] = [(1, 5), (2, 6), (ROUTER, 4)];

impl Site {
    pub(super) fn new(mode: Mode) -> Self {
        let routing = Routing {
            gateways: vec![Gateway::read("10.0.0.254/24", 0).unwrap()],
            routes: vec![StaticRoute::read("default", &address(ROUTER).to_string()).unwrap()],
        };
        let bonds = [(Dpid(SELF), vec![vec!["9".to_owned(), "10".to_owned()]])].into();
        let interfaces = Interfaces { bonds, ..Interfaces::default() };
        let policy = Arc::new(Policy { mode, routing, interfaces, ..Policy::default() });
        let now = Duration::from_secs(1_000);
        let mut site = Self {
            app: Forwarding::new(0),
            reconciler: Reconciler::new(Version::V1_3, TableId(0)),
            now,
            ticks: 0,
            ports: PortTable::new((1..=10).map(|number| port(number, true)), now),
            up: (1..=10).map(|number| (number, 0)).collect(),
            muted: BTreeSet::new(),
            silent: BTreeSet::new(),
            has_loop: false,
            longest_frame: 1_514,
            received: BTreeMap::new(),
            flows: BTreeMap::new(),
            links: [link(2, 2, 3, 2), link(3, 2, 2, 2)].into(),
            paths: BTreeSet::new(),
            closed: Default::default(),
            spares: BTreeSet::new(),
            topology: Topology::default(),
            directory: Directory::default(),
            setup: Arc::new(Setup {
                policy,
                has_pipeline: true,
                is_upgraded: true,
                ..Setup::default()
            }),
            keys: Keyring::new(Signer(1), key(1)),
            wire: Wire::default(),
            seen: Vec::new(),
            alarms: BTreeSet::new(),
        };
        site.call(|app, cx, out| app.owned(cx, out));
        site
    }

    /// Hands the switch to a node whose clock shows `now`, and which has watched the ports from the start.
    pub(super) fn hand_over(&mut self, now: Duration) {
        let state = self.app.export(self.now);
        (self.app, self.now) = (Forwarding::new(now.as_secs()), now);
        self.app.import(&state, now).unwrap();
        self.reconciler = Reconciler::new(Version::V1_3, TableId(0));
        let at = |tick: u32| now - TICK * (self.ticks - tick);
        self.ports = PortTable::new((1..=10).map(|number| port(number, false)), at(0));
        for (&number, &tick) in &self.up {
            self.ports.update(
                &PortStatus { reason: PortReason::MODIFY, port: port(number, true) },
                at(tick),
            );
        }
    }

    /// Lets a tick pass, in which the `events` happen; returns what the network and the log have got.
    pub(super) fn tick(&mut self, events: &[Event]) -> Vec<String> {
        self.follow_log();
        (self.ticks, self.now) = (self.ticks + 1, self.now + TICK);
        events.iter().for_each(|event| self.happen(*event));
        self.hear_neighbours();
        self.call(|app, cx, out| app.advance(cx, out));
        self.seen.push(format!("the last tick was {:?} ago", self.app.since_tick()));
        self.call(|app, cx, out| app.tick(cx, out));
        let shedding = self.app.shedding().unwrap();
        shedding.over_for += TICK;
        self.seen.push(format!("{shedding:?}"));
        self.seen.sort();
        std::mem::take(&mut self.seen)
    }

    /// Lets the owner read what the log has got.
    pub(super) fn follow_log(&mut self) {
        let [cables, segments] = self.closed.clone();
        let is_switched = self.setup.is_switched();
        let spares = is_switched.then(|| (Dpid(SELF), self.spares.clone()));
        let topology = Topology::with_segments(self.links.clone(), self.paths.clone());
        self.topology = topology
            .with_closed(cables, segments)
            .with_spares(spares.into_iter().collect())
            .after(&self.topology);
        self.call(|app, cx, out| app.advance(cx, out));
    }

    fn happen(&mut self, event: Event) {
        match event {
            Event::Mute(number) => toggle(&mut self.muted, number),
            Event::Silence(number) => toggle(&mut self.silent, number),
            Event::Loop => self.has_loop = !self.has_loop,
            Event::Jumbo => self.longest_frame = 9_014,
            Event::Unplug(number) => {
                let is_up = self.up.remove(&number).is_none();
                self.up.extend(is_up.then_some((number, self.ticks)));
                let status = PortStatus { reason: PortReason::MODIFY, port: port(number, is_up) };
                self.ports.update(&status, self.now);
                self.call(|app, cx, out| app.port_status(cx, &status, out));
            }
            Event::Ask(from, to, at) => {
                self.arrive(
                    at,
                    Request::new(address(from), address(to)).frame(
                        host(from),
                        MacAddr::BROADCAST,
                        None,
                    ),
                );
            }
            Event::Join(joins) => {
                let message = vec![if joins { 0x16 } else { 0x17 }, 0, 0, 0, 239, 1, 1, 1];
                self.send(MacAddr([1, 0, 0x5e, 1, 1, 1]), [239, 1, 1, 1], true, message);
            }
            Event::Route(length) => {
                self.send(GATEWAY_MAC, [192, 0, 2, 1], false, vec![8; length.into()])
            }
            Event::Advertise => {
                let setup = Arc::make_mut(&mut self.setup);
                let advertised = &mut Arc::make_mut(&mut setup.policy)
                    .interfaces
                    .vlans
                    .entry(0)
                    .or_default()
                    .advertised;
                toggle(advertised, "fd00::1/64".parse().unwrap());
                setup.revision += 1;
            }
            Event::Storm => {
                let (before, mut wire) = (self.app.stats().flooded, Wire::default());
                self.with_context(|app, cx, _, _| {
                    for number in 0..3_500_u32 {
                        let frame =
                            frame(MacAddr::BROADCAST, host(2), 0x9999, &number.to_be_bytes());
                        app.packet_in(cx, &packet_in(6, frame), &mut wire);
                    }
                });
                self.wire.sent.extend(wire.sent.into_iter().filter(Result::is_err));
                self.seen.push(format!(
                    "floods {} frames of a storm",
                    self.app.stats().flooded - before
                ));
            }
        }
    }

    /// Sends a packet of host 1.
    fn send(&mut self, dst: MacAddr, to: [u8; 4], is_membership: bool, message: Vec<u8>) {
        let packet = Outgoing {
            source: address(1),
            destination: to.into(),
            hop_limit: 9,
            is_membership,
            message,
        };
        self.arrive(5, Header::new(dst, host(1), None, IPV4).frame(&packet.encode().1));
    }

    /// Neighbours probe every 3 s, and with each tick after their port has come up.
    fn hear_neighbours(&mut self) {
        for (number, dpid, from) in NEIGHBOURS {
            let age = self.up.get(&number).map(|tick| self.ticks - tick);
            if age.is_some_and(|age| age <= 5 || age % 30 == 0) {
                let reach = if number == SEGMENT { Reach::Segment } else { Reach::Cable };
                let signed = self.keys.sign(Dpid(dpid), PortNo(from), reach, self.now);
                let beacon = BroadcastProbe { ready: age >= Some(5), signed }.encode();
                self.arrive(
                    number,
                    if number == SEGMENT { beacon } else { lldp::encode(&signed, host(99), 9) },
                );
            }
        }
    }

    fn arrive(&mut self, number: u32, frame: Vec<u8>) {
        if self.up.contains_key(&number) && !self.muted.contains(&number) {
            *self.received.entry(number).or_default() += 1;
            self.call(|app, cx, out| app.packet_in(cx, &packet_in(number, frame.into()), out));
        }
    }

    /// Calls the owner as a seat does, and delivers all that follows in its order.
    fn call(&mut self, what: impl FnOnce(&mut Forwarding, &Context<'_>, &mut Wire)) {
        self.with_context(|app, cx, wire, _| what(app, cx, wire));
        loop {
            self.with_context(|app, cx, wire, tables| app.plan(cx, tables.pipeline_mut(), wire));
            self.reconciler.declare(
                &Arc::new(Target { setup: Arc::clone(&self.setup), ..Target::default() }),
                self.now,
            );
            self.reconciler.need(Needs { pipeline: PipelineUse::Keep, ..Needs::default() });
            if !self.reconciler.is_owner() {
                self.reconciler.owned(self.now);
            }
            self.reconciler.tick(self.now, &mut self.wire);
            if self.wire.sent.is_empty() {
                return;
            }
            while let Some(sent) = self.wire.sent.pop_front() {
                match sent {
                    Ok((xid, message)) => self.handle(xid, message),
                    Err(event) => self.record(event),
                }
            }
        }
    }

    fn with_context(
        &mut self,
        what: impl FnOnce(&mut Forwarding, &Context<'_>, &mut Wire, &mut Reconciler),
    ) {
        let cx = Context {
            dpid: Dpid(SELF),
            now: self.now,
            ports: &self.ports,
            probed: false,
            topology: &self.topology,
            directory: Some(&self.directory),
            vlans: Vlans::none(),
            setup: &self.setup,
            keys: &self.keys,
        };
        what(&mut self.app, &cx, &mut self.wire, &mut self.reconciler);
    }

    /// Acts as the switch.
    fn handle(&mut self, xid: Xid, message: Message) {
        let body = match message {
            Message::PacketOut(packet) => return self.emit(&packet),
            Message::FlowMod(flow) => return self.change(flow),
            Message::BarrierRequest => return self.reply(xid, &Message::BarrierReply, &[]),
            Message::MultipartRequest(request) => request.body,
            other => panic!("the switch does not expect {other:?}"),
        };
        let flows = Vec::from_iter(
            self.flows
                .values()
                .filter(|_| matches!(body, MultipartRequestBody::Flow(_)))
                .map(stats_of),
        );
        let body = match body {
            MultipartRequestBody::Flow(_) => MultipartReplyBody::Flow(flows.clone()),
            MultipartRequestBody::MeterFeatures => {
                MultipartReplyBody::MeterFeatures(Default::default())
            }
            MultipartRequestBody::MeterConfig(_) => MultipartReplyBody::MeterConfig(Vec::new()),
            MultipartRequestBody::Aggregate(_) => MultipartReplyBody::Aggregate(AggregateStats {
                flow_count: self.flows.len() as u32,
                packet_count: 0,
                byte_count: 0,
                other_stats: Vec::new(),
            }),
            MultipartRequestBody::PortStats(number) => {
                let received = self.received.get(&number.0).copied().unwrap_or(0);
                MultipartReplyBody::PortStats(vec![counters(received)])
            }
            other => panic!("the switch does not expect {other:?}"),
        };
        self.reply(xid, &Message::MultipartReply(MultipartReply::new(body)), &flows);
    }

    fn reply(&mut self, xid: Xid, message: &Message, flows: &[FlowStats]) {
        if !self.app.reply(xid, message, self.now) {
            assert!(self.reconciler.handle(xid, message, self.now), "nobody expects {message:?}");
            self.app.observe(self.reconciler.pipeline(), flows);
        }
    }

    fn change(&mut self, flow: FlowMod) {
        if let Owner::Pipeline(stage) = Owner::of(flow.cookie) {
            let fields = &self.flows.get(&flow.cookie).unwrap_or(&flow).fields;
            self.seen
                .push(format!("gets {:?} {:x} in {stage:?}: {fields}", flow.command, flow.cookie));
        }
        match (Owner::of(flow.cookie), flow.command) {
            (Owner::Pipeline(_), FlowModCommand::Add) => drop(self.flows.insert(flow.cookie, flow)),
            (Owner::Pipeline(_), _) => drop(self.flows.remove(&flow.cookie)),
            (_, FlowModCommand::Add) => {}
            _ => self.seen.push(format!("deletes {} to {}", flow.fields, flow.out_port)),
        }
    }

    /// Lets the neighbours and the hosts answer a frame.
    fn emit(&mut self, packet: &PacketOut) {
        let (frame, header) = (&packet.data[..], Header::of(&packet.data).unwrap());
        let output = |action: &Action| {
            if let Action::Output { port, .. } = action { Some(port.0) } else { None }
        };
        let ports = Vec::from_iter(packet.actions.iter().filter_map(output));
        self.seen.push(format!("sends {} bytes of {header:?} by {ports:?}", frame.len()));
        if let Some((number, dpid, from)) =
            NEIGHBOURS.into_iter().find(|it| ports == [it.0] && header.dst == ECHO_REQUEST)
        {
            self.arrive(
                number,
                [&ECHO_REPLY.0, &source_address(Dpid(dpid), PortNo(from)).0, &frame[12..]].concat(),
            );
        }
        if header.ethertype != ARP {
            return;
        }
        if self.has_loop && ports.contains(&7) && header.src != GATEWAY_MAC {
            self.arrive(8, frame.to_vec());
        }
        for (number, at) in PLACES {
            // A frame without outputs passes the pipeline.
            let hears = (ports.is_empty() || ports.contains(&at))
                && frame.len() <= self.longest_frame
                && !self.silent.contains(&number);
            if hears && frame[21] == 1 && frame[38..42] == [10, 0, 0, number] {
                let to = MacAddr(frame[22..28].try_into().unwrap());
                self.arrive(
                    at,
                    Request::new(address(254), address(number)).reply(host(number), to, None),
                );
            }
        }
    }

    /// Acts as the log, and as the owners of the other switches.
    fn record(&mut self, mut event: AppEvent) {
        // Each node's table of hosts has an order of its own.
        if let AppEvent::Unplugged(hosts) = &mut event {
            hosts.sort();
        }
        let (text, dpid) = (format!("{event:?}"), Dpid(SELF));
        let both = |link: Link| [link, link.reversed()];
        match event {
            AppEvent::LinkSeen(link)
            | AppEvent::PathSeen(link)
            | AppEvent::LinkLost(link)
            | AppEvent::PathLost(link)
            | AppEvent::LinkSuspected(link)
            | AppEvent::LinkFailed(link) => {
                let is_segment =
                    both(link).iter().any(|it| it.to == dpid && it.to_port.0 == SEGMENT);
                let all = if is_segment { &mut self.paths } else { &mut self.links };
                let closed = &mut self.closed[usize::from(is_segment)];
                both(link).iter().for_each(|way| _ = (all.remove(way), closed.remove(way)));
                match event {
                    AppEvent::LinkSeen(_) | AppEvent::PathSeen(_) => all.extend(both(link)),
                    AppEvent::LinkSuspected(_) | AppEvent::LinkFailed(_) => {
                        closed.extend(both(link))
                    }
                    _ => {}
                }
            }
            AppEvent::Spares(ports) => self.spares = ports,
            // Each node renews hosts by its own clock.
            AppEvent::HostSeen(seen) => {
                return drop(self.directory.observe(dpid, &seen, 0, Duration::ZERO));
            }
            AppEvent::Unplugged(hosts) | AppEvent::HostsSilent(hosts) => {
                hosts.into_iter().for_each(|station| drop(self.directory.depart(dpid, station, 0)));
            }
            AppEvent::AddressGone(station, address) => {
                drop(self.directory.give_up(station, &[address]))
            }
            _ if text.ends_with("([])") || !self.alarms.insert(text.clone()) => return,
            _ => {}
        }
        self.seen.push(format!("reports {text}"));
    }
}

impl Out for Wire {
    fn send(&mut self, message: &Message) {
        self.request(message);
    }

    fn request(&mut self, message: &Message) -> Option<Xid> {
        self.xid += 1;
        self.sent.push_back(Ok((Xid(self.xid), message.clone())));
        Some(Xid(self.xid))
    }

    fn tell(&mut self, event: AppEvent) {
        self.sent.push_back(Err(event));
    }
}

impl Sender for Wire {
    fn send(&mut self, message: &Message) -> Option<Xid> {
        self.request(message)
    }
}

fn address(number: u8) -> IpAddr {
    [10, 0, 0, number].into()
}

fn toggle<T: Ord>(all: &mut BTreeSet<T>, one: T) {
    if !all.remove(&one) {
        all.insert(one);
    }
}
