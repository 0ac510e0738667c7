//! Switches, cables and hosts in memory: each switch has an application of its own, at one of two nodes or more, which
//! share the log and tell each other of hosts. A frame takes a millisecond along a cable; all else takes no time.
//!
//! Foreign bridges are among the switches, with numbers from [`BRIDGE`]: they learn addresses, forward no LLDP
//! frames, and no node knows of them.

use super::*;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Switches with flow tables, the cables between them, and hosts.
#[derive(Default)]
pub(super) struct Network {
    pub(super) now: Duration,
    switches: BTreeMap<u64, Switch>,
    cables: BTreeMap<End, End>,
    hosts: BTreeMap<End, u8>,
    /// Frames in flight, by when they arrive.
    wire: BTreeMap<(Duration, u64), (End, Bytes)>,
    sent: u64,
    /// What the log says of links, and of those that only broadcast probes cross.
    links: BTreeSet<Link>,
    paths: BTreeSet<Link>,

    /// Ports of bridges that are none of ours, and what these have learnt.
    bridges: BTreeMap<u64, BTreeSet<u32>>,
    learnt: BTreeMap<(u64, u16, MacAddr), u32>,
    /// Reports of unplugged hosts, in flight to each node.
    unplugged: BTreeMap<(Duration, u64), (usize, Vec<Station>)>,
    /// Ports that are blocked for a loop, as last reported.
    pub(super) loops: BTreeMap<u64, Vec<Loop>>,
    /// From when on cables lose every LLDP frame.
    lldp_lost_from: Duration,
    /// Cables that pings went along recently.
    pub(super) path: BTreeSet<(u64, u32)>,
    /// How long each node takes to learn what the log says.
    log_delay: Vec<Duration>,
    /// Topologies in flight to each node, by arrival time.
    updates: BTreeMap<(Duration, u64), (usize, Topology)>,
    topologies: Vec<Topology>,
    /// Where hosts are, as each node knows.
    directories: Vec<Directory>,
    /// Host records in flight to each node.
    records: BTreeMap<(Duration, u64), (usize, Arc<HostRecord>)>,
    /// Flapping addresses.
    pub(super) flaps: Vec<MacFlap>,
    /// The nodes know each other's.
    keys: Vec<Keyring>,
    /// Until when cables lose every frame of the switches themselves.
    probes_lost_until: Duration,
    next_ping: u32,
    /// How often each host got each frame.
    got: BTreeMap<(u8, u32), u32>,
    /// Frames of hosts that went from switch to switch.
    pub(super) hops: u64,
    /// How often each frame left by a port for another switch.
    crossings: BTreeMap<(End, u32), u32>,
}

pub(super) type End = (u64, u32);

struct Switch {
    node: usize,
    app: Forwarding,
    ports: PortTable,
    /// What the log says of its ports.
    probed: bool,
    flows: Vec<FlowMod>,
    owned_from: Duration,
    ticks_at: Duration,
}

/// The first foreign bridge.
pub(super) const BRIDGE: u64 = 1_000;
/// Numbers of frames that are answered, by the same number and [`ANSWER`].
const PING: u32 = 1 << 24;
const ANSWER: u32 = 1 << 25;
const CABLE: Duration = Duration::from_millis(1);
/// How long the other nodes take to hear of a host that was unplugged, and every session to look.
const TOLD_WITHIN: Duration = Duration::from_millis(105);
/// The same for a new host, multiplied by the node's number, from 1.
const HOST_TOLD_WITHIN: Duration = Duration::from_micros(700);
const TICK: Duration = Duration::from_millis(100);
const ETHERTYPE: u16 = 0x0800;
/// Port of each switch that its host is at; host n is at switch n.
const HOST_PORT: u32 = 10;

impl Network {
    /// Returns switches 1 to `switches`, odd ones at one node and even ones at the other, with a host each;
    /// the cables are given by the switches that they connect, and each takes the next free port.
    pub(super) fn new(switches: u64, cables: &[(u64, u64)]) -> Self {
        let mut network =
            Self { lldp_lost_from: Duration::MAX, next_ping: PING, ..Self::default() };
        let mut next_port = BTreeMap::new();
        let mut free_port = |dpid: u64| {
            let port = next_port.entry(dpid).or_insert(0);
            *port += 1;
            (dpid, *port)
        };
        for &(a, b) in cables {
            let (a, b) = (free_port(a), free_port(b));
            network.cables.extend([(a, b), (b, a)]);
            for (dpid, port) in [a, b].into_iter().filter(|end| end.0 >= BRIDGE) {
                network.bridges.entry(dpid).or_default().insert(port);
            }
        }
        for dpid in 1..=switches {
            network.hosts.insert((dpid, HOST_PORT), dpid as u8);
            let linked = network.cables.keys().filter(|end| end.0 == dpid).map(|end| end.1);
            let ports = linked.chain([HOST_PORT]).map(|number| port(number, true));
            let switch = Switch {
                node: 0,
                app: Forwarding::new(0),
                ports: PortTable::new(ports, Duration::ZERO),
                probed: false,
                flows: Vec::new(),
                owned_from: Duration::ZERO,
                ticks_at: Duration::ZERO,
            };
            network.switches.insert(dpid, switch);
        }
        network.with_nodes(&[10, 40].map(Duration::from_millis))
    }

    /// Assigns the switches round-robin to nodes with these log delays.
    pub(super) fn with_nodes(mut self, log_delay: &[Duration]) -> Self {
        let nodes = log_delay.len();
        self.log_delay = log_delay.to_vec();
        self.topologies = vec![Topology::default(); nodes];
        self.directories = vec![Directory::default(); nodes];
        self.keys = (0..nodes).map(|node| keyring(node, nodes)).collect();
        for (&dpid, switch) in &mut self.switches {
            switch.node = dpid as usize % nodes;
        }
        self
    }

    /// Replaces the hosts.
    pub(super) fn with_hosts(mut self, hosts: &[(End, u8)]) -> Self {
        self.hosts = hosts.iter().copied().collect();
        for &((dpid, number), _) in hosts {
            let switch = self.switches.get_mut(&dpid).expect("the switch exists");
            let status = PortStatus { reason: PortReason::ADD, port: port(number, true) };
            switch.ports.update(&status, Duration::ZERO);
        }
        self
    }

    /// Adds a host to a foreign bridge.
    pub(super) fn with_host_at(mut self, bridge: u64, number: u8) -> Self {
        self.bridges.entry(bridge).or_default().insert(HOST_PORT);
        self.hosts.insert((bridge, HOST_PORT), number);
        self
    }

    /// Drops all LLDP frames from now on.
    pub(super) fn filter_lldp(&mut self) {
        self.lldp_lost_from = self.now;
    }

    pub(super) fn with_probes_lost_until(mut self, time: Duration) -> Self {
        self.probes_lost_until = time;
        self
    }

    /// Delays a switch's first owner until `time`.
    pub(super) fn own_from(&mut self, dpid: u64, time: Duration) {
        let switch = self.switches.get_mut(&dpid).expect("the switch exists");
        (switch.owned_from, switch.ticks_at) = (time, time);
    }

    /// Returns the network after every link was found and every port has settled, when nothing is forgotten any more.
    pub(super) fn settled(mut self) -> Self {
        self.run(Duration::from_secs(2));
        self
    }

    /// Lets time pass.
    pub(super) fn run(&mut self, time: Duration) {
        let end = self.now + time;
        loop {
            let frame = self.wire.first_key_value().map(|(key, _)| key.0);
            let updates = self.updates.first_key_value().map(|(key, _)| key.0);
            let unplugged = self.unplugged.first_key_value().map(|(key, _)| key.0);
            let record = self.records.first_key_value().map(|(key, _)| key.0);
            let tick = self.switches.iter().map(|(&dpid, switch)| (switch.ticks_at, dpid)).min();
            let next = [frame, updates, unplugged, record, tick.map(|tick| tick.0)]
                .into_iter()
                .flatten()
                .min();
            let Some(next) = next.filter(|&next| next < end) else { break };
            self.now = next;
            if updates == Some(next) {
                let (_, (node, topology)) = self.updates.pop_first().expect("it was looked at");
                self.topologies[node] = topology.after(&self.topologies[node]);
            } else if record == Some(next) {
                let (_, (node, record)) = self.records.pop_first().expect("it was looked at");
                let merged = self.directories[node].merge(&record, next);
                self.note_displaced(node, merged, record.station);
            } else if unplugged == Some(next) {
                let (_, (node, stations)) = self.unplugged.pop_first().expect("it was looked at");
                let there = self.switches.iter().filter(|(_, switch)| switch.node == node);
                for dpid in there.map(|(dpid, _)| *dpid).collect::<Vec<_>>() {
                    self.call(dpid, |app, cx, out| app.unplugged(cx, &stations, out));
                }
            } else if frame == Some(next) {
                let (_, (to, data)) = self.wire.pop_first().expect("it was looked at");
                self.arrive(to, data);
            } else if let Some((_, dpid)) = tick {
                self.tick(dpid);
            }
        }
        self.now = end;
    }

    fn tick(&mut self, dpid: u64) {
        let switch = self.switches.get_mut(&dpid).expect("it ticked");
        let first = switch.ticks_at == switch.owned_from;
        switch.ticks_at += TICK;
        if first {
            self.call(dpid, |app, cx, out| app.owned(cx, out));
        }
        self.call(dpid, |app, cx, out| app.tick(cx, out));
    }

    fn call(&mut self, dpid: u64, what: impl FnOnce(&mut Forwarding, &Context<'_>, &mut dyn Out)) {
        let switch = self.switches.get_mut(&dpid).expect("the switch exists");
        let (ports, topology) = (&switch.ports, &self.topologies[switch.node]);
        let mut out = Vec::new();
        let probed = switch.probed;
        let (now, keys) = (self.now, &self.keys[switch.node]);
        let (directory, vlans) = (Some(&self.directories[switch.node]), Vlans::none());
        let cx = Context {
            dpid: Dpid(dpid),
            now,
            ports,
            probed,
            topology,
            directory,
            vlans,
            setup: &declared::Setup::default(),
            keys,
        };
        what(&mut switch.app, &cx, &mut out);
        switch.probed |= switch.app.has_probed();
        for command in out {
            match command {
                Command::Send(Message::FlowMod(change)) => {
                    let flows = &mut self.switches.get_mut(&dpid).expect("it exists").flows;
                    change_flows(flows, change);
                }
                Command::Send(Message::PacketOut(packet)) => {
                    for port in output_ports(&packet.actions) {
                        assert_ne!(PortNo(port), packet.in_port, "a switch would not send it back");
                        self.emit((dpid, port), packet.data.clone());
                    }
                }
                Command::Send(other) => panic!("not expected: {other:?}"),
                Command::Tell(AppEvent::LinkSeen(link)) => self.log(|it| it.links.insert(link)),
                Command::Tell(AppEvent::LinkLost(link)) => self.log(|it| it.links.remove(&link)),
                Command::Tell(AppEvent::PathSeen(path)) => self.log(|it| it.paths.insert(path)),
                Command::Tell(AppEvent::PathLost(path)) => self.log(|it| it.paths.remove(&path)),
                Command::Tell(AppEvent::Unplugged(stations)) => {
                    for node in 0..self.topologies.len() {
                        self.tell_unplugged(node, stations.clone());
                    }
                    self.depart(dpid, &stations);
                }
                Command::Tell(AppEvent::HostsSilent(stations)) => self.depart(dpid, &stations),
                Command::Tell(AppEvent::HostSeen(seen)) => {
                    let (node, now_s) = (self.switches[&dpid].node, self.now.as_secs());
                    let (merged, record) =
                        self.directories[node].observe(Dpid(dpid), &seen, now_s, self.now);
                    self.note_displaced(node, merged, seen.station);
                    self.spread_record(node, record);
                }
                Command::Tell(AppEvent::Thefts(flaps)) => self.flaps.extend(flaps),
                Command::Tell(AppEvent::Loops(loops)) => {
                    self.loops.insert(dpid, loops);
                }
                Command::Tell(event) => {
                    panic!("these switches have no pipeline, and check no addresses: {event:?}")
                }
            }
        }
    }

    fn tell_unplugged(&mut self, node: usize, stations: Vec<Station>) {
        self.sent += 1;
        self.unplugged.insert((self.now + TOLD_WITHIN, self.sent), (node, stations));
    }

    /// Notifies the switches of a node if a host has moved.
    fn note_displaced(&mut self, node: usize, merged: Merged, station: Station) {
        if merged == Merged::Displaced {
            self.tell_unplugged(node, vec![station]);
        }
    }

    fn depart(&mut self, dpid: u64, stations: &[Station]) {
        let (node, now_s) = (self.switches[&dpid].node, self.now.as_secs());
        for station in stations {
            let record = self.directories[node].depart(Dpid(dpid), *station, now_s);
            self.spread_record(node, record);
        }
    }

    /// Sends a host's record to the other nodes.
    fn spread_record(&mut self, from: usize, record: Option<Arc<HostRecord>>) {
        for node in (0..self.topologies.len()).filter(|node| *node != from) {
            self.sent += 1;
            let at = (self.now + HOST_TOLD_WITHIN * (1 + node as u32), self.sent);
            self.records.extend(record.clone().map(|record| (at, (node, record))));
        }
    }

    fn log(&mut self, change: impl FnOnce(&mut Self) -> bool) {
        if change(self) {
            self.spread();
        }
    }

    /// Tells each node what the log says now.
    fn spread(&mut self) {
        for (node, delay) in self.log_delay.clone().into_iter().enumerate() {
            self.sent += 1;
            let (links, paths) = (self.links.iter().copied(), self.paths.iter().copied());
            let topology = Topology::with_segments(links, paths);
            self.updates.insert((self.now + delay, self.sent), (node, topology));
        }
    }

    /// A frame leaves a switch by a port.
    fn emit(&mut self, from: End, data: Bytes) {
        let switch = self.switches.get(&from.0);
        if switch.is_some_and(|switch| switch.ports.up_since(PortNo(from.1)).is_none()) {
            return;
        }
        if let Some(&host) = self.hosts.get(&from) {
            if let Some(number) = number_of(&data) {
                self.receive(from, host, number, &data);
            }
        } else if let Some(&to) = self.cables.get(&from) {
            let number = number_of(&data);
            self.hops += u64::from(number.is_some());
            if let Some(number) = number {
                *self.crossings.entry((from, number)).or_default() += 1;
            }
            if number.is_some_and(|number| number >= PING) {
                self.path.insert(from);
            }
            let is_filtered = data[12..14] == [0x88, 0xcc] && self.now >= self.lldp_lost_from;
            if number.is_some() || (self.now >= self.probes_lost_until && !is_filtered) {
                self.put(to, data);
            }
        }
    }

    /// Delivers a frame to a host, which replies to pings.
    fn receive(&mut self, at: End, number: u8, frame_number: u32, data: &Bytes) {
        let head = ethernet::Header::of(data).expect("hosts send whole frames");
        *self.got.entry((number, frame_number)).or_default() += 1;
        if (PING..ANSWER).contains(&frame_number) && head.dst == host(number) {
            let payload = (frame_number + ANSWER).to_be_bytes();
            self.put(at, frame(head.src, head.dst, ETHERTYPE, &payload));
        }
    }

    fn put(&mut self, to: End, data: Bytes) {
        self.sent += 1;
        self.wire.insert((self.now + CABLE, self.sent), (to, data));
    }

    /// A frame comes to a switch.
    fn arrive(&mut self, at: End, data: Bytes) {
        let (dpid, port) = at;
        let Some(switch) = self.switches.get(&dpid) else { return self.bridge(at, &data) };
        let packet = packet_in(port, data);
        if switch.ports.up_since(PortNo(port)).is_none() {
            return;
        }
        let taken = switch.flows.iter().filter(|flow| takes(flow, &packet));
        let Some(flow) = taken.max_by_key(|flow| flow.priority) else { return };
        for out in flow_outputs(flow) {
            if PortNo(out) == PortNo::CONTROLLER {
                self.call(dpid, |app, cx, out| app.packet_in(cx, &packet, out));
            } else {
                self.emit((dpid, out), packet.data.clone());
            }
        }
    }

    /// A frame comes to a foreign bridge.
    fn bridge(&mut self, at: End, data: &Bytes) {
        let (bridge, port) = at;
        let head = ethernet::Header::of(data).expect("all send whole frames");
        if head.is_link_local() {
            return;
        }
        self.learnt.insert((bridge, head.from().vlan, head.src), port);
        let known = self.learnt.get(&(bridge, head.to().vlan, head.dst)).copied();
        let ports = self.bridges[&bridge].iter().copied().filter(|to| *to != port);
        for to in ports.filter(|to| known.is_none_or(|known| known == *to)).collect::<Vec<_>>() {
            self.emit((bridge, to), data.clone());
        }
    }

    /// Returns where a host is.
    fn place_of(&self, number: u8) -> End {
        let found = self.hosts.iter().find(|(_, host)| **host == number);
        *found.expect("the host is somewhere").0
    }

    /// A host sends a frame with a number, to another host or to all.
    pub(super) fn send(&mut self, from: u8, to: Option<u8>, number: u32) {
        let dst = to.map_or(MacAddr::BROADCAST, host);
        let data = frame(dst, host(from), ETHERTYPE, &number.to_be_bytes());
        self.put(self.place_of(from), data);
    }

    /// Pings between each pair every 10 ms for `time`; returns how many of each pair's pings got no reply within 50 ms.
    pub(super) fn ping(&mut self, pairs: &[(u8, u8)], time: Duration) -> Vec<u32> {
        let first = self.next_ping;
        for _ in 0..time.as_millis() / 10 {
            for &(from, to) in pairs {
                self.send(from, Some(to), self.next_ping);
                self.next_ping += 1;
            }
            self.run(Duration::from_millis(10));
        }
        let last = self.next_ping;
        self.run(Duration::from_millis(50));
        let lost = |index: usize| {
            let numbers = (first..last).skip(index).step_by(pairs.len());
            let requester = pairs[index].0;
            numbers.filter(|number| !self.got.contains_key(&(requester, number + ANSWER))).count()
        };
        (0..pairs.len()).map(|index| lost(index) as u32).collect()
    }

    /// Returns all hosts by their numbers, in order.
    pub(super) fn hosts(&self) -> Vec<u8> {
        let hosts: BTreeSet<u8> = self.hosts.values().copied().collect();
        hosts.into_iter().collect()
    }

    /// Returns one end of each cable.
    pub(super) fn cable_ends(&self) -> Vec<End> {
        self.cables.iter().filter(|(one, other)| one < other).map(|(one, _)| *one).collect()
    }

    /// Every host broadcasts one numbered frame.
    pub(super) fn introduce(&mut self, numbers_from: u32) {
        for (host, number) in self.hosts().into_iter().zip(numbers_from..) {
            self.send(host, None, number);
            self.run(Duration::from_millis(20));
        }
        self.run(Duration::from_millis(200));
    }

    /// Allows frame numbers to be reused.
    pub(super) fn forget_frames(&mut self) {
        self.got.clear();
        self.crossings.clear();
    }

    /// Returns how often the same frame left a switch by the same port, at most.
    pub(super) fn most_crossings(&self) -> u32 {
        self.crossings.values().copied().max().unwrap_or(0)
    }

    /// Returns how often each host has got the frame with a number.
    pub(super) fn receivers(&self, number: u32) -> Vec<(u8, u32)> {
        let got = self.got.iter().filter(|((_, of), _)| *of == number);
        got.map(|((host, _), times)| (*host, *times)).collect()
    }

    /// Returns the highest number of times that a host has got the same frame.
    pub(super) fn most_copies(&self) -> u32 {
        self.got.values().copied().max().unwrap_or(0)
    }

    /// Every host asks for every other with a broadcast, is answered, and goes on talking.
    pub(super) fn assert_pingall(&mut self, numbers_from: u32) {
        let hosts = self.hosts();
        let pairs = hosts.iter().flat_map(|a| hosts.iter().map(move |b| (*a, *b)));
        let mut number = numbers_from;
        for (a, b) in pairs.filter(|(a, b)| a != b) {
            for (from, to) in [(a, None), (b, Some(a)), (a, Some(b)), (b, Some(a))] {
                number += 1;
                self.send(from, to, number);
                self.run(Duration::from_millis(20));
                let all = hosts.iter().copied().filter(|host| *host != from);
                let wanted: Vec<_> = match to {
                    Some(to) => vec![(to, 1)],
                    None => all.map(|host| (host, 1)).collect(),
                };
                assert_eq!(self.receivers(number), wanted, "{from} to {to:?}");
            }
        }
    }

    /// Returns how many packet-ins there have been, discovery not counted.
    pub(super) fn packet_ins(&self) -> u64 {
        let stats = self.switches.values().map(|switch| switch.app.stats());
        stats.map(|stats| stats.packet_ins - stats.discovered).sum()
    }

    /// Moves a switch to the other node, as a migration does.
    pub(super) fn migrate(&mut self, dpid: u64) {
        let switch = self.switches.get_mut(&dpid).expect("the switch exists");
        let mut target = Forwarding::new(0);
        target.import(&switch.app.export(self.now), self.now).expect("it was just exported");
        switch.app = target;
        switch.node = (switch.node + 1) % self.topologies.len();
    }

    /// Fails a switch over to the next node, which has just connected.
    pub(super) fn fail_over(&mut self, dpid: u64) {
        let switch = self.switches.get_mut(&dpid).expect("the switch exists");
        switch.app = Forwarding::new(0);
        let ports: Vec<Port> = switch.ports.iter().map(|watched| watched.port.clone()).collect();
        switch.ports = PortTable::new(ports, self.now);
        switch.node = (switch.node + 1) % self.topologies.len();
        self.call(dpid, |app, cx, out| app.owned(cx, out));
    }

    /// Unplugs the host of one switch and plugs it into another switch's port 11.
    pub(super) fn move_host(&mut self, number: u8, from: u64, to: u64) {
        self.hosts.remove(&(from, HOST_PORT));
        self.set_port(from, HOST_PORT, false);
        self.hosts.insert((to, HOST_PORT + 1), number);
        self.set_port(to, HOST_PORT + 1, true);
        self.run(HOLD_DOWN + Duration::from_millis(1));
    }

    /// Cuts or mends the cable at a port.
    pub(super) fn set_cable(&mut self, end: End, up: bool) {
        let other = self.cables[&end];
        for (dpid, port) in [end, other].into_iter().filter(|end| end.0 < BRIDGE) {
            self.set_port(dpid, port, up);
        }
    }

    fn set_port(&mut self, dpid: u64, number: u32, up: bool) {
        let status = PortStatus { reason: PortReason::MODIFY, port: port(number, up) };
        let now = self.now;
        self.switches.get_mut(&dpid).expect("it exists").ports.update(&status, now);
        self.call(dpid, |app, cx, out| app.port_status(cx, &status, out));
    }
}

fn keyring(me: usize, nodes: usize) -> Keyring {
    let mut keys = Keyring::new(Signer(me as u64), key(me as u64));
    for other in (0..nodes as u64).filter(|other| *other != me as u64) {
        assert!(keys.hear(Signer(other), key(other), 0, Duration::ZERO));
    }
    keys
}

fn number_of(data: &Bytes) -> Option<u32> {
    let (head, number) = data.split_at_checked(data.len().checked_sub(4)?)?;
    // Discovery frames are longer.
    let is_ours = head.len() == 14 && head.ends_with(&ETHERTYPE.to_be_bytes());
    is_ours.then_some(u32::from_be_bytes(number.try_into().ok()?))
}

fn takes(flow: &FlowMod, packet: &PacketIn) -> bool {
    let head = ethernet::Header::of(&packet.data).expect("hosts send whole frames");
    flow.fields.get(key::IN_PORT).is_none_or(|port| Some(port) == packet.in_port())
        && flow.fields.get(key::ETH_DST).is_none_or(|dst| dst == head.dst)
        && flow.fields.get(key::ETH_SRC).is_none_or(|src| src == head.src)
        && flow.fields.get(key::VLAN_VID).is_none_or(|vid| vid == head.vlan_vid())
}

fn flow_outputs(flow: &FlowMod) -> Vec<u32> {
    match &flow.instructions[..] {
        [Instruction::ApplyActions(actions)] => output_ports(actions),
        others => panic!("one list of actions is expected: {others:?}"),
    }
}

fn change_flows(flows: &mut Vec<FlowMod>, change: FlowMod) {
    match change.command {
        FlowModCommand::Add => {
            flows.retain(|flow| (flow.priority, &flow.fields) != (change.priority, &change.fields));
            flows.push(change);
        }
        FlowModCommand::Delete => flows.retain(|flow| {
            let included = change.fields.fields().iter().all(|f| flow.fields.fields().contains(f));
            let to_port =
                change.out_port == PortNo::ANY || flow_outputs(flow).contains(&change.out_port.0);
            let cookie = (flow.cookie ^ change.cookie) & change.cookie_mask == 0;
            !(included && to_port && cookie)
        }),
        other => panic!("not expected: {other:?}"),
    }
}
