//! The default application, one switch at a time; whole networks of it are in `networks`.

mod directory;
mod floods;
mod hand_over;
mod liveness;
mod network;
mod networks;
mod paths;
mod vlans;

use super::*;
use crate::discovery::keyring::tests::Plain;
use crate::discovery::keyring::{self, Reach};
use crate::discovery::{broadcast::BroadcastProbe, lldp};
use crate::forwarding::FAILOVER;
use crate::forwarding::probes::{HOLD_DOWN, LINK_AGE};
use crate::hosts::table::HOST_AGE;
use crate::packet::ethernet::{self, EXPERIMENTAL};
use bytes::Bytes;
use openflow::{
    Action, BufferId, Dpid, FlowMod, FlowModCommand, Instruction, MacAddr, Match, Message,
    PacketIn, PacketOut, Port, PortConfig, PortNo, PortReason, PortState, PortStatus, Text, key,
};
use std::time::Duration;

/// What an application has done.
#[derive(Clone, Debug, PartialEq)]
enum Command {
    Send(Message),
    Tell(AppEvent),
}

impl Out for Vec<Command> {
    fn send(&mut self, message: &Message) {
        self.push(Command::Send(message.clone()));
    }

    fn request(&mut self, message: &Message) -> Option<openflow::Xid> {
        self.send(message);
        Some(openflow::Xid(1))
    }

    fn tell(&mut self, event: AppEvent) {
        self.push(Command::Tell(event));
    }
}

/// Returns a port, up or without a link.
pub(super) fn port(number: u32, up: bool) -> Port {
    Port {
        port_no: PortNo(number),
        hw_addr: MacAddr([2, 0xff, 0, 0, 0, number as u8]),
        name: Text::default(),
        config: PortConfig::empty(),
        state: if up { PortState::LIVE } else { PortState::LINK_DOWN },
        properties: Vec::new(),
    }
}

/// Returns the link from a port of one switch to a port of another.
pub(super) fn link(from: u64, from_port: u32, to: u64, to_port: u32) -> Link {
    let (from_port, to_port) = (PortNo(from_port), PortNo(to_port));
    Link { from: Dpid(from), from_port, to: Dpid(to), to_port }
}

pub(super) fn counters(rx_packets: u64) -> openflow::PortStats {
    openflow::PortStats {
        port_no: PortNo(1),
        duration_sec: 0,
        duration_nsec: 0,
        rx_packets,
        tx_packets: 0,
        rx_bytes: 0,
        tx_bytes: 0,
        rx_dropped: 0,
        tx_dropped: 0,
        rx_errors: 0,
        tx_errors: 0,
        properties: Vec::new(),
    }
}

/// Returns a flow as a switch reports it, without timeouts and counts.
pub(super) fn stats_of(flow: &FlowMod) -> openflow::FlowStats {
    let FlowMod { table_id, priority, cookie, flags, fields, instructions, .. } = flow.clone();
    openflow::FlowStats {
        table_id,
        priority,
        cookie,
        flags,
        fields,
        instructions,
        duration_sec: 0,
        duration_nsec: 0,
        idle_timeout: 0,
        hard_timeout: 0,
        importance: 0,
        packet_count: 0,
        byte_count: 0,
        other_stats: Vec::new(),
    }
}

pub(super) fn host(number: u8) -> MacAddr {
    MacAddr([2, 0, 0, 0, 0, number])
}

pub(super) fn frame(dst: MacAddr, src: MacAddr, ethertype: u16, payload: &[u8]) -> Bytes {
    [&dst.0[..], &src.0, &ethertype.to_be_bytes(), payload].concat().into()
}

pub(super) fn packet_in(in_port: u32, data: Bytes) -> PacketIn {
    PacketIn::miss(PortNo(in_port), data)
}

/// Returns the key of a node.
pub(super) fn key(node: u64) -> Key {
    Key::new(node, Plain(node.to_be_bytes().to_vec()))
}

/// Switch 1 with four ports, the clock in milliseconds.
struct Bench {
    app: Forwarding,
    ports: PortTable,
    topology: Topology,
    directory: Option<Directory>,
    /// Whether the log says that an owner has probed the ports.
    probed: bool,
    now: Duration,
    keys: Keyring,
    vlans: Vlans,
    setup: declared::Setup,
}

const SELF: u64 = 1;
/// The probes of one round: an LLDP frame and a broadcast probe by each port.
const ROUND: usize = 8;

impl Bench {
    /// Returns a switch that has just got its first owner.
    fn new() -> Self {
        let ports = PortTable::new((1..5).map(|number| port(number, true)), Duration::ZERO);
        let (app, topology) = (Forwarding::new(0), Topology::default());
        let keys = Keyring::new(Signer(1), key(1));
        let (directory, now, vlans) = (None, Duration::ZERO, Vlans::default());
        let (probed, setup) = Default::default();
        let mut bench = Self { app, ports, topology, directory, probed, now, keys, vlans, setup };
        bench.call(|app, cx, out| app.owned(cx, out));
        bench
    }

    /// Returns a switch that this node is about to take over, after it has watched its ports for some time.
    fn standby(probed: bool, watched: Duration) -> Self {
        Self { app: Forwarding::new(0), probed, now: watched, ..Self::new() }
    }

    /// Returns a switch whose ports have been probed, at a time when it has probed again.
    fn settled() -> Self {
        let mut bench = Self::new();
        bench.pass(HOLD_DOWN);
        bench.tick();
        bench
    }

    fn call(
        &mut self,
        what: impl FnOnce(&mut Forwarding, &Context<'_>, &mut dyn Out),
    ) -> Vec<Command> {
        let Self { ports, topology, directory, probed, now, keys, vlans, setup, .. } = self;
        let (dpid, now, probed) = (Dpid(SELF), *now, *probed);
        let directory = directory.as_ref();
        let cx = Context { dpid, now, ports, probed, topology, directory, vlans, setup, keys };
        let mut out = Vec::new();
        what(&mut self.app, &cx, &mut out);
        out
    }

    fn export(&self) -> Vec<u8> {
        self.app.export(self.now)
    }

    fn import(&mut self, state: &[u8]) {
        self.app.import(state, self.now).expect("it was just exported");
    }

    fn pass(&mut self, time: Duration) {
        self.now += time;
    }

    fn tick(&mut self) -> Vec<Command> {
        self.call(|app, cx, out| app.tick(cx, out))
    }

    fn tick_reports(&mut self, link: Link) -> bool {
        self.tick().contains(&Command::Tell(AppEvent::LinkSeen(link)))
    }

    fn receive(&mut self, packet: &PacketIn) -> Vec<Command> {
        self.call(|app, cx, out| app.packet_in(cx, packet, out))
    }

    /// A frame without much in it comes in; returns what is done about it.
    fn send(&mut self, in_port: u32, src: MacAddr, dst: MacAddr) -> Vec<Command> {
        self.receive(&packet_in(in_port, frame(dst, src, 0x0800, b"data")))
    }

    fn broadcast(&mut self, in_port: u32, src: u8) -> Vec<Command> {
        self.send(in_port, host(src), MacAddr::BROADCAST)
    }

    /// A discovery frame comes in.
    fn probe(&mut self, link: Link) -> Vec<Command> {
        let frame = self.probe_by(&self.keys, link);
        self.receive(&frame)
    }

    /// Returns the discovery frame by which a node with these keys would find `link` now.
    fn probe_by(&self, keys: &Keyring, link: Link) -> PacketIn {
        let data = lldp::encode(
            &keys.sign(link.from, link.from_port, Reach::Cable, self.now),
            host(99),
            9,
        );
        packet_in(link.to_port.0, data.into())
    }

    /// A broadcast probe comes in, of a port that takes part in flooding.
    fn broadcast_probe(&mut self, path: Link) -> Vec<Command> {
        let signed = self.keys.sign(path.from, path.from_port, Reach::Segment, self.now);
        let data = BroadcastProbe { ready: true, signed }.encode();
        self.receive(&packet_in(path.to_port.0, data.into()))
    }

    fn set_port(&mut self, number: u32, up: bool) -> Vec<Command> {
        self.change_port(port(number, up))
    }

    fn change_port(&mut self, port: Port) -> Vec<Command> {
        let status = PortStatus { reason: PortReason::MODIFY, port };
        self.ports.update(&status, self.now);
        self.call(|app, cx, out| app.port_status(cx, &status, out))
    }

    fn dropped(&self, reason: DropReason) -> u64 {
        self.app.stats().dropped(reason)
    }
}

fn flow_mods(commands: &[Command]) -> Vec<&FlowMod> {
    let flow_mod = |command| match command {
        &Command::Send(Message::FlowMod(ref flow)) => Some(flow),
        _ => None,
    };
    commands.iter().filter_map(flow_mod).collect()
}

fn packet_outs(commands: &[Command]) -> Vec<&PacketOut> {
    let packet_out = |command| match command {
        &Command::Send(Message::PacketOut(ref packet)) => Some(packet),
        _ => None,
    };
    commands.iter().filter_map(packet_out).collect()
}

fn output_ports(actions: &[Action]) -> Vec<u32> {
    let port = |action| match action {
        &Action::Output { port, .. } => port.0,
        other => panic!("only outputs are expected: {other:?}"),
    };
    actions.iter().map(port).collect()
}

/// Returns the actions of the only packet-out.
fn actions(commands: &[Command]) -> Vec<Action> {
    let [packet] = packet_outs(commands)[..] else { panic!("not one packet-out: {commands:?}") };
    packet.actions.to_vec()
}

/// Returns the ports that it goes to.
fn answered(commands: &[Command]) -> Vec<u32> {
    output_ports(&actions(commands))
}

#[test]
fn an_owner_asks_for_misses_and_probes_every_port() {
    let mut bench = Bench::new();
    let commands = bench.call(|app, cx, out| app.owned(cx, out));
    let [miss] = flow_mods(&commands)[..] else { panic!("{commands:?}") };
    assert_eq!((miss.command, miss.priority), (FlowModCommand::Add, 0));
    let asks = vec![Action::Output { port: PortNo::CONTROLLER, max_len: Action::WHOLE_PACKET }];
    assert_eq!(miss.instructions[..], [Instruction::apply_actions(asks)]);
    assert!(miss.fields.fields().is_empty());
    let probes = packet_outs(&commands);
    assert_eq!(
        probes.len(),
        ROUND,
        "again, though it has just probed: the switch may be a new one"
    );
    for (probe, number) in probes.into_iter().step_by(2).zip(1..) {
        assert_eq!(output_ports(&probe.actions), [number]);
        let lldp::Lldp::Ours(signed) = lldp::decode(&probe.data) else { panic!("{probe:?}") };
        assert_eq!((signed.origin.dpid, signed.origin.port), (Dpid(SELF), PortNo(number)));
        assert_eq!(bench.keys.check(&signed, Reach::Cable, bench.now), Ok(()));
    }
}

#[test]
fn a_port_takes_part_once_it_has_been_probed_for_long_enough() {
    let mut bench = Bench::new();
    bench.pass(HOLD_DOWN - Duration::from_millis(1));
    assert_eq!(bench.broadcast(1, 1), []);
    assert_eq!(bench.dropped(DropReason::NotSettled), 1);
    bench.pass(Duration::from_millis(1));
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3, 4]);
    bench.set_port(4, false);
    bench.set_port(4, true);
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3], "a port that came up is probed anew");
}

#[test]
fn ports_that_may_hide_a_loop_are_probed_often_and_others_now_and_then() {
    let mut bench = Bench::new();
    let mut probes = Vec::new();
    for _ in 0..80 {
        bench.pass(Duration::from_millis(100));
        probes.push(packet_outs(&bench.tick()).len());
    }
    assert_eq!(probes[..4], [ROUND; 4]);
    assert_eq!(probes[4], ROUND, "they take part from now on");
    assert_eq!(probes[5..].iter().sum::<usize>(), 2 * ROUND, "every 3 s");
    assert_eq!(packet_outs(&bench.set_port(2, false)), Vec::<&PacketOut>::new());
    assert_eq!(packet_outs(&bench.set_port(2, true)).len(), 2, "at once when it comes up");
}

#[test]
fn a_frame_to_a_known_address_gets_a_flow_and_goes_out_once() {
    let mut bench = Bench::settled();
    bench.broadcast(1, 1);
    let commands = bench.send(2, host(2), host(1));
    assert_eq!(answered(&commands), [1]);
    let flows = flow_mods(&commands);
    let flow = flows.last().expect("a flow is added");
    let fields = Match::any()
        .with(key::IN_PORT, PortNo(2))
        .with(key::ETH_DST, host(1))
        .with(key::ETH_SRC, host(2))
        .with(key::VLAN_VID, 0);
    assert_eq!((flow.command, &flow.fields), (FlowModCommand::Add, &fields));
    assert!(flow.idle_timeout > 0 && flow.hard_timeout > 0 && flow.cookie != 0);
    let place = |wanted: fn(&Message) -> bool| {
        commands.iter().position(|c| matches!(c, Command::Send(message) if wanted(message)))
    };
    let out = place(|message| matches!(message, Message::PacketOut(_)));
    assert_eq!(out, Some(commands.len() - 1), "after the flow, so that the next frame meets it");
}

#[test]
fn group_addresses_and_unknown_ones_are_flooded_without_a_flow() {
    let mut bench = Bench::settled();
    bench.pass(Duration::from_secs(400));
    for dst in [MacAddr::BROADCAST, MacAddr([1, 0, 0x5e, 0, 0, 1]), host(9)] {
        let commands = bench.send(3, host(3), dst);
        assert_eq!(answered(&commands), [1, 2, 4]);
        assert_eq!(flow_mods(&commands), Vec::<&FlowMod>::new());
    }
}

#[test]
fn a_buffered_frame_is_sent_from_the_buffer() {
    let mut bench = Bench::settled();
    let data = frame(MacAddr::BROADCAST, host(1), 0x0800, b"");
    let mut packet = packet_in(1, data);
    packet.total_len = 1_500;
    assert_eq!(bench.receive(&packet), [], "the rest of it is nowhere");
    assert_eq!(bench.dropped(DropReason::Truncated), 1);
    packet.buffer_id = BufferId(7);
    let commands = bench.receive(&packet);
    let [out] = packet_outs(&commands)[..] else { panic!("{commands:?}") };
    assert_eq!((out.buffer_id, out.data.len(), out.in_port), (BufferId(7), 0, PortNo(1)));
}

#[test]
fn what_must_not_be_forwarded_is_dropped_and_counted() {
    let mut bench = Bench::settled();
    bench.broadcast(1, 1);
    let reserved = MacAddr([0x01, 0x80, 0xc2, 0, 0, 0]);
    let foreign = [0x02, 0x02, 7, b'x', 0x04, 0x02, 7, b'1', 0x06, 0x02, 0, 9, 0, 0];
    let cases = [
        (DropReason::Malformed, packet_in(1, Bytes::from_static(b"short"))),
        (DropReason::Malformed, packet_in(1, frame(host(1), MacAddr::BROADCAST, 0x0800, b""))),
        (DropReason::Malformed, packet_in(1, frame(reserved, host(1), 0x88cc, b"\x02"))),
        (DropReason::Reserved, packet_in(1, frame(reserved, host(1), 0x88cc, &foreign))),
        (DropReason::Reserved, packet_in(1, frame(reserved, host(1), 0x0026, b""))),
        (DropReason::Reserved, packet_in(1, frame(host(9), host(1), EXPERIMENTAL, b"BATON\0"))),
        (DropReason::NoPort, packet_in(9, frame(host(9), host(1), 0x0800, b""))),
        (DropReason::NoPort, packet_in(PortNo::LOCAL.0, frame(host(9), host(1), 0x0800, b""))),
        (DropReason::Hairpin, packet_in(1, frame(host(1), host(2), 0x0800, b""))),
    ];
    for (reason, packet) in cases {
        let before = bench.dropped(reason);
        assert_eq!(packet_outs(&bench.receive(&packet)), Vec::<&PacketOut>::new(), "{reason:?}");
        assert_eq!(bench.dropped(reason), before + 1, "{reason:?}");
    }
    for number in 2..5 {
        bench.set_port(number, false);
    }
    assert_eq!(packet_outs(&bench.broadcast(1, 1)), Vec::<&PacketOut>::new());
    assert_eq!(bench.dropped(DropReason::Nowhere), 1);
}

#[test]
fn a_link_is_reported_until_the_cluster_knows_it_and_blocks_its_port_meanwhile() {
    let mut bench = Bench::settled();
    let found = link(2, 1, SELF, 3);
    assert_eq!(bench.probe(found), [], "the other end takes part in nothing yet");
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 4]);
    bench.pass(HOLD_DOWN);
    assert!(bench.tick_reports(found));
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 4]);
    bench.pass(Duration::from_secs(1));
    assert!(!bench.tick_reports(found), "not at every look");
    bench.pass(Duration::from_secs(2));
    assert!(bench.tick_reports(found), "again, as the log does not know it");
    bench.topology = Topology::new([found]);
    assert!(!bench.probe(found).contains(&Command::Tell(AppEvent::LinkSeen(found))));
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3, 4], "it is in the tree");
    assert_eq!(bench.app.stats().discovered, 2);
}

#[test]
fn a_link_that_the_cluster_does_not_take_blocks_its_port_only_for_so_long() {
    let mut bench = Bench::settled();
    bench.probe(link(2, 1, SELF, 3));
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 4]);
    bench.pass(HOLD_DOWN + Duration::from_secs(1));
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3, 4]);
}

#[test]
fn nothing_is_flooded_by_a_cable_outside_the_tree() {
    let mut bench = Bench::settled();
    bench.topology = Topology::new([link(2, 1, SELF, 3), link(2, 2, SELF, 4)]);
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3]);
    assert_eq!(answered(&bench.broadcast(4, 9)), [1, 2, 3], "its sender has another topology");
}

#[test]
fn a_link_that_falls_silent_is_reported_lost() {
    let mut bench = Bench::settled();
    let (heard, inherited) = (link(2, 1, SELF, 3), link(3, 1, SELF, 4));
    bench.topology = Topology::new([heard, inherited]);
    bench.tick();
    bench.pass(LINK_AGE);
    bench.probe(heard);
    bench.pass(Duration::from_secs(2));
    bench.probe(heard);
    let lost = |commands: Vec<Command>| -> Vec<_> {
        commands.into_iter().filter(|c| matches!(c, Command::Tell(AppEvent::LinkLost(_)))).collect()
    };
    assert_eq!(lost(bench.tick()), [Command::Tell(AppEvent::LinkLost(inherited))]);
    bench.pass(LINK_AGE + Duration::from_secs(1));
    assert_eq!(lost(bench.tick()), [Command::Tell(AppEvent::LinkLost(heard))]);
}

#[test]
fn a_port_that_goes_down_takes_its_links_and_addresses_along() {
    let mut bench = Bench::settled();
    let there = link(SELF, 3, 2, 1);
    bench.topology = Topology::new([there, there.reversed()]);
    bench.broadcast(3, 9);
    let commands = bench.set_port(3, false);
    let [to, from] = flow_mods(&commands)[..] else { panic!("{commands:?}") };
    assert_eq!((to.command, to.out_port), (FlowModCommand::Delete, PortNo(3)));
    assert_eq!((from.command, from.fields.in_port()), (FlowModCommand::Delete, Some(PortNo(3))));
    assert!(commands.contains(&Command::Tell(AppEvent::LinkLost(there))));
    assert!(commands.contains(&Command::Tell(AppEvent::LinkLost(there.reversed()))));
    assert_eq!(answered(&bench.send(1, host(1), host(9))), [2, 4], "9 is not known");
}

#[test]
fn a_host_that_moves_takes_its_flows_along() {
    let mut bench = Bench::settled();
    bench.pass(Duration::from_secs(301));
    bench.broadcast(1, 1);
    bench.pass(Duration::from_secs(1));
    let commands = bench.broadcast(2, 1);
    let matches: Vec<_> = flow_mods(&commands)
        .into_iter()
        .map(|delete| (delete.command, delete.fields.clone()))
        .collect();
    let deletion = |fields| (FlowModCommand::Delete, fields);
    assert_eq!(
        matches,
        [
            deletion(Match::any().with(key::ETH_DST, host(1))),
            deletion(Match::any().with(key::ETH_SRC, host(1))),
        ]
    );
    assert_eq!(bench.app.stats().moved, 1);
    assert_eq!(answered(&bench.send(3, host(3), host(1))), [2]);
}

#[test]
fn an_address_that_falls_silent_is_forgotten_with_its_flows() {
    let mut bench = Bench::settled();
    bench.broadcast(1, 1);
    bench.pass(HOST_AGE + Duration::from_secs(1));
    let commands = bench.tick();
    let [to, from] = flow_mods(&commands)[..] else { panic!("{commands:?}") };
    assert_eq!(to.fields, Match::any().with(key::ETH_DST, host(1)));
    assert_eq!(from.fields, Match::any().with(key::ETH_SRC, host(1)));
    assert_eq!(answered(&bench.send(2, host(2), host(1))), [1, 3, 4]);
}

#[test]
fn while_an_earlier_owners_flows_may_live_a_new_address_drops_them() {
    let mut bench = Bench::settled();
    assert_eq!(flow_mods(&bench.broadcast(1, 1)).len(), 1);
    assert_eq!(flow_mods(&bench.broadcast(1, 1)).len(), 0, "once");
    bench.pass(Duration::from_secs(301));
    assert_eq!(flow_mods(&bench.broadcast(1, 2)).len(), 0, "they have timed out");
}

#[test]
fn an_address_behind_a_switch_that_is_now_elsewhere_is_forgotten() {
    let mut bench = Bench::settled();
    // 3 is first behind 2, then at a port of its own; 2 stays where it is, as does what only joins.
    bench.topology = Topology::new([link(SELF, 1, 2, 1), link(2, 2, 3, 1)]);
    bench.broadcast(1, 9);
    bench.topology = Topology::new([link(SELF, 1, 2, 1), link(2, 2, 3, 1), link(3, 9, 4, 1)]);
    assert_eq!(answered(&bench.send(2, host(2), host(9))), [1], "nothing has moved");
    bench.topology =
        Topology::new([link(SELF, 1, 2, 1), link(SELF, 3, 3, 1)]).after(&bench.topology);
    let commands = bench.send(2, host(2), host(9));
    assert_eq!(answered(&commands), [1, 3, 4]);
    assert!(flow_mods(&commands).iter().any(|delete| delete.out_port == PortNo(1)));
}

#[test]
fn identical_frames_reach_a_new_host_where_there_is_no_loop() {
    let cable = link(2, 1, SELF, 3);
    for (cables, expected) in [(vec![cable], 5), (vec![cable, link(2, 2, SELF, 4)], 1)] {
        let mut bench = Bench {
            topology: Topology::new(cables),
            directory: Some(Directory::default()),
            ..Bench::standby(true, HOLD_DOWN)
        };
        bench.tick();
        bench.pass(Duration::from_secs(1));
        bench.broadcast(1, 1);
        assert_eq!(
            (0..5).map(|_| packet_outs(&bench.send(3, host(3), host(1))).len()).sum::<usize>(),
            expected
        );
    }
}

#[test]
fn a_link_of_another_node_is_found_as_soon_as_its_key_has_come() {
    let mut bench = Bench::new();
    let found = link(2, 1, SELF, 3);
    let frame = bench.probe_by(&Keyring::new(Signer(2), key(2)), found);
    assert_eq!(bench.receive(&frame), [], "nobody knows whose it is");
    bench.pass(Duration::from_millis(100));
    assert!(!bench.tick_reports(found));
    assert!(bench.keys.hear(Signer(2), key(2), 100, bench.now));
    bench.tick();
    bench.pass(HOLD_DOWN);
    assert!(bench.tick_reports(found), "without another frame");
    assert!(!bench.tick_reports(found), "once");
    assert!(DropReason::FALSE_DISCOVERY.iter().all(|reason| bench.dropped(*reason) == 0));
}

#[test]
fn a_frame_that_nothing_proves_makes_no_link_and_blocks_no_port() {
    let mut bench = Bench::settled();
    let wanted = link(2, 1, SELF, 3);
    let genuine = bench.probe_by(&bench.keys, wanted);
    let changed = |at: usize| {
        let mut data = genuine.data.to_vec();
        data[at] ^= 1;
        packet_in(3, data.into())
    };
    // Behind 43 bytes of other fields come OUI and subtype, the port 9 to 12 bytes after it, and the tag last but one.
    let (subtype, port, tag) = (14 + 27 + 2 + 3, 14 + 27 + 2 + 4 + 11, genuine.data.len() - 3);
    for (reason, forged) in [
        (DropReason::Unsigned, changed(subtype)),
        (DropReason::Forged, changed(port)),
        (DropReason::Forged, changed(tag)),
        (
            DropReason::Forged,
            bench.probe_by(&Keyring::new(Signer(1), Key::new(1, Plain(b"guess".to_vec()))), wanted),
        ),
    ] {
        let before = bench.dropped(reason);
        assert_eq!(bench.receive(&forged), [], "{reason:?}");
        assert_eq!(bench.dropped(reason), before + 1, "{reason:?}");
    }
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3, 4], "the host's port is one like others");
    bench.pass(keyring::WINDOW + Duration::from_millis(1));
    assert_eq!(bench.receive(&genuine), [], "kept, and sent again");
    assert_eq!(bench.dropped(DropReason::Stale), 1);
    assert_eq!(bench.app.stats().discovered, 0);
}

#[test]
fn a_key_that_never_comes_is_counted_once_a_port_and_window() {
    let mut bench = Bench::settled();
    let stranger = Keyring::new(Signer(9), key(9));
    for _ in 0..=keyring::WINDOW.as_millis() / 100 {
        // Repeating the frame does not extend the wait.
        let frame = bench.probe_by(&stranger, link(2, 1, SELF, 3));
        bench.receive(&frame);
        bench.tick();
        bench.pass(Duration::from_millis(100));
    }
    assert_eq!(bench.dropped(DropReason::UnknownKey), 1);
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3, 4]);
}

#[test]
fn the_bridge_s_own_port_sends_and_receives_like_any_other() {
    let mut bench = Bench::settled();
    let local = PortNo::LOCAL.0;
    bench.set_port(local, true);
    bench.pass(HOLD_DOWN);
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3, 4, local]);
    assert_eq!(answered(&bench.send(local, host(9), host(1))), [1]);
    assert_eq!(answered(&bench.send(1, host(1), host(9))), [local]);
}

#[test]
fn an_address_has_a_place_and_flows_in_each_vlan() {
    let mut bench = Bench::settled();
    let tagged = |vlan: u8, dst, src| frame(dst, src, 0x8100, &[0, vlan, 8, 0, b'x']);
    for (port, vlan) in [(1, 10), (2, 20)] {
        bench.receive(&packet_in(port, tagged(vlan, MacAddr::BROADCAST, host(1))));
    }
    for (port, vlan) in [(1, 10), (2, 20)] {
        let commands = bench.receive(&packet_in(3, tagged(vlan, host(1), host(3))));
        assert_eq!(answered(&commands), [port]);
        let flow = flow_mods(&commands).last().expect("a flow is added").fields.clone();
        assert_eq!(flow.get(key::VLAN_VID), Some(key::VLAN_PRESENT | u16::from(vlan)));
    }
    assert_eq!(answered(&bench.send(3, host(3), host(1))), [1, 2, 4], "nowhere without a VLAN");
}

#[test]
fn a_port_does_no_more_than_an_administrator_lets_it() {
    let mut bench = Bench::settled();
    let with = |config, state| Port { config, state, ..port(2, true) };
    let (all, live) = (PortConfig::empty(), PortState::LIVE);
    let learn = |bench: &mut Bench| {
        bench.pass(HOLD_DOWN);
        bench.broadcast(2, 2);
    };
    learn(&mut bench);
    // Nothing is flooded to it, and what is sent to it alone arrives.
    bench.change_port(with(PortConfig::NO_FLOOD, live));
    assert_eq!(answered(&bench.broadcast(1, 1)), [3, 4]);
    assert_eq!(answered(&bench.send(1, host(1), host(2))), [2]);
    // Nothing is sent to it at all.
    bench.change_port(with(PortConfig::NO_FWD, live));
    assert_eq!(answered(&bench.send(1, host(1), host(2))), [3, 4]);
    assert_eq!(answered(&bench.broadcast(2, 2)), [1, 3, 4], "but it may send");
    // Nothing is taken from it.
    bench.change_port(with(PortConfig::NO_RECV, live));
    assert_eq!(packet_outs(&bench.broadcast(2, 2)), Vec::<&PacketOut>::new());
    // The switch's own spanning tree blocks it.
    bench.change_port(with(all, PortState::BLOCKED));
    assert_eq!(answered(&bench.broadcast(1, 1)), [3, 4]);
    bench.change_port(with(all, live));
    learn(&mut bench);
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3, 4]);
}

#[test]
fn a_port_that_is_restricted_is_no_link_and_takes_nothing_from_the_switch_behind_it() {
    for config in
        [PortConfig::NO_FLOOD, PortConfig::NO_FWD, PortConfig::NO_RECV, PortConfig::NO_PACKET_IN]
    {
        let mut bench = Bench::settled();
        let found = link(2, 1, SELF, 3);
        bench.topology = Topology::new([found]);
        bench.tick();
        let commands = bench.change_port(Port { config, ..port(3, true) });
        assert!(commands.contains(&Command::Tell(AppEvent::LinkLost(found))), "{config:?}");
        bench.topology = Topology::new([]);
        bench.probe(found);
        bench.pass(Duration::from_secs(4));
        let probed: Vec<_> = packet_outs(&bench.tick())
            .into_iter()
            .flat_map(|probe| output_ports(&probe.actions))
            .collect();
        assert_eq!(probed, [1, 1, 2, 2, 4, 4], "{config:?}");
        assert_eq!(packet_outs(&bench.broadcast(3, 9)), Vec::<&PacketOut>::new(), "{config:?}");
        assert_eq!(answered(&bench.broadcast(1, 1)), [2, 4], "{config:?}");
    }
}

#[test]
fn what_was_behind_a_port_that_goes_down_is_reported_to_all() {
    let mut bench = Bench::settled();
    bench.broadcast(2, 7);
    let gone = vec![Station { vlan: 0, address: host(7) }];
    assert!(bench.set_port(2, false).contains(&Command::Tell(AppEvent::Unplugged(gone.clone()))));
    bench.set_port(2, true);
    assert!(
        !bench
            .set_port(2, false)
            .iter()
            .any(|it| matches!(it, Command::Tell(AppEvent::Unplugged(_))))
    );
    // Another switch hears of it: what is behind a link goes, and what is here stays.
    for (is_link, expected) in [(true, vec![1, 2, 4]), (false, vec![2])] {
        let mut other = Bench::settled();
        if is_link {
            other.topology = Topology::new([link(2, 1, SELF, 2)]);
        }
        other.broadcast(2, 7);
        other.call(|app, cx, out| app.unplugged(cx, &gone, out));
        let out = answered(&other.send(3, host(3), host(7)));
        assert_eq!(out, expected, "behind a link: {is_link}");
    }
}

#[test]
fn a_broadcast_probe_finds_a_path_through_a_segment() {
    let path = link(2, 1, SELF, 3);
    let mut bench = Bench::settled();
    assert_eq!(bench.broadcast_probe(path), [Command::Tell(AppEvent::PathSeen(path))]);
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 4], "until the cluster knows it");
    bench.topology = Topology::with_segments([], [path]);
    assert_eq!(answered(&bench.broadcast(1, 1)), [2, 3, 4], "the segment joins the two");
    bench.pass(Duration::from_secs(3));
    assert_eq!(packet_outs(&bench.tick()).len(), ROUND);
    bench.pass(LINK_AGE);
    assert!(bench.tick().contains(&Command::Tell(AppEvent::PathLost(path))));
}
