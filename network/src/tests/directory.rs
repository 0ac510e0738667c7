//! How one switch reports its hosts, and uses the directory.

use super::*;
use crate::packet::resolution::tests::request;
use std::net::IpAddr;

/// Host `number` has this address.
fn ip(number: u8) -> [u8; 4] {
    [10, 0, 0, number]
}

/// Returns a switch whose node knows where hosts are, with a cable from port 4 to switch 2.
fn bench() -> Bench {
    let mut bench = Bench::settled();
    bench.topology = Topology::with_segments([link(SELF, 4, 2, 4)], []);
    bench.directory = Some(Directory::default());
    bench.tick();
    bench.pass(Duration::from_secs(1));
    bench
}

impl Bench {
    fn directory(&mut self) -> &mut Directory {
        self.directory.as_mut().expect("the node has one")
    }

    /// Applies the application's events to the directory.
    fn told(&mut self, commands: &[Command]) {
        let (now, now_s) = (self.now, self.now.as_secs());
        for command in commands {
            match command {
                Command::Tell(AppEvent::HostSeen(seen)) => {
                    self.directory().observe(Dpid(SELF), seen, now_s, now);
                }
                Command::Tell(AppEvent::HostsSilent(stations)) => {
                    for station in stations {
                        self.directory().depart(Dpid(SELF), *station, now_s);
                    }
                }
                _ => {}
            }
        }
    }

    /// A host broadcasts an ARP request.
    fn ask(&mut self, in_port: u32, from: u8, target: [u8; 4]) -> Vec<Command> {
        let frame = request(host(from), ip(from), target);
        let commands = self.receive(&packet_in(in_port, frame.into()));
        self.told(&commands);
        commands
    }

    /// A host appears at another switch.
    fn elsewhere(&mut self, number: u8, dpid: u64, address: Option<IpAddr>) {
        let station = Station { vlan: 0, address: host(number) };
        let seen = Sighting { station, port: PortNo(1), address, is_router: false };
        let (now, now_s) = (self.now, self.now.as_secs());
        self.directory().observe(Dpid(dpid), &seen, now_s, now);
        self.pass(Duration::from_secs(1));
    }
}

fn seen(commands: &[Command]) -> Vec<(u8, u32)> {
    let place = |command: &Command| match command {
        Command::Tell(AppEvent::HostSeen(seen)) => Some((seen.station.address.0[5], seen.port.0)),
        _ => None,
    };
    commands.iter().filter_map(place).collect()
}

#[test]
fn a_host_is_reported_when_its_record_changes() {
    let mut bench = bench();
    let first = bench.broadcast(1, 1);
    assert_eq!(seen(&first), [(1, 1)]);
    bench.told(&first);
    assert_eq!(seen(&bench.broadcast(1, 1)), []);
    assert_eq!(seen(&bench.ask(1, 1, ip(9))), [(1, 1)], "it has an address");
    assert_eq!(seen(&bench.ask(1, 1, ip(9))), []);
    assert_eq!(seen(&bench.broadcast(4, 2)), [], "it is for the other switch to tell");
    bench.pass(Duration::from_secs(70));
    assert_eq!(seen(&bench.broadcast(1, 1)), [(1, 1)], "it is still there");
    bench.pass(HOST_AGE + Duration::from_secs(1));
    let silent = AppEvent::HostsSilent(vec![Station { vlan: 0, address: host(1) }]);
    assert!(bench.tick().contains(&Command::Tell(silent)));
}

#[test]
fn a_frame_to_a_host_at_another_switch_goes_there_and_one_to_an_unknown_host_everywhere() {
    let mut bench = bench();
    bench.elsewhere(7, 2, None);
    let commands = bench.send(1, host(1), host(7));
    assert_eq!((answered(&commands), flow_mods(&commands).len()), (vec![4], 2));
    assert_eq!(answered(&bench.send(1, host(1), host(8))), [2, 3, 4]);
    bench.elsewhere(8, 9, None);
    assert_eq!(answered(&bench.send(1, host(1), host(8))), [2, 3, 4], "no link leads to 9");
    // The host comes to this switch, and leaves it again.
    bench.broadcast(3, 7);
    assert_eq!(answered(&bench.send(1, host(1), host(7))), [3]);
    bench.elsewhere(7, 2, None);
    let gone = [Station { vlan: 0, address: host(7) }];
    let commands = bench.call(|app, cx, out| app.unplugged(cx, &gone, out));
    assert_eq!(flow_mods(&commands).len(), 2, "flows to it and from it go");
    assert_eq!(answered(&bench.send(1, host(1), host(7))), [4]);
}

#[test]
fn a_request_whose_end_is_in_a_buffer_is_flooded_from_there() {
    let mut bench = bench();
    bench.ask(2, 2, ip(9));
    let mut packet = packet_in(1, request(host(1), ip(1), ip(2)).into());
    (packet.buffer_id, packet.total_len) = (BufferId(7), 1_500);
    let commands = bench.receive(&packet);
    let [flood] = packet_outs(&commands)[..] else { panic!("{commands:?}") };
    assert_eq!((flood.buffer_id, output_ports(&flood.actions)), (BufferId(7), vec![2, 3, 4]));
}

#[test]
fn a_request_for_a_known_address_goes_to_its_host_and_others_reach_everybody() {
    let mut bench = bench();
    bench.ask(2, 2, ip(9));
    let everybody = vec![2, 3, 4];
    let commands = bench.ask(1, 1, ip(2));
    let [relayed] = packet_outs(&commands)[..] else { panic!("{commands:?}") };
    assert_eq!(output_ports(&relayed.actions), [2]);
    assert_eq!((&relayed.data[..6], &relayed.data[38..42]), (&host(2).0[..], &ip(2)[..]));
    assert_eq!(bench.app.stats().resolved, 1);
    bench.pass(Duration::from_secs(1));
    assert_eq!(answered(&bench.ask(1, 1, ip(2))), everybody, "the host has not answered");
    assert_eq!(answered(&bench.ask(1, 1, ip(9))), everybody, "nobody has it");
    assert_eq!(answered(&bench.ask(1, 1, ip(1))), everybody, "it says that it has it");
    let probe = request(host(3), [0; 4], ip(2));
    assert_eq!(answered(&bench.receive(&packet_in(3, probe.into()))), [1, 2, 4], "is it taken?");
    bench.elsewhere(5, 2, Some(ip(2).into()));
    assert_eq!(answered(&bench.ask(3, 3, ip(2))), [4], "the newest claim wins");
}

#[test]
fn proxy_arp_skips_hosts_on_the_same_port_and_can_be_turned_off() {
    let mut bench = bench();
    bench.ask(1, 2, ip(9));
    assert_eq!(answered(&bench.ask(1, 1, ip(2))), [2, 3, 4]);
    bench.app = Forwarding::new(0).without_answers();
    bench.probed = true;
    assert_eq!(answered(&bench.ask(3, 3, ip(2))), [1, 2, 4]);
    bench.app.disowned();
    bench.pass(Duration::from_secs(1));
    assert_eq!(answered(&bench.ask(3, 3, ip(2))), [1, 2, 4], "for good");
}

#[test]
fn a_flapping_address_is_reported_and_one_that_moves_is_not() {
    let flaps = |commands: Vec<Command>| {
        commands.into_iter().find_map(|command| match command {
            Command::Tell(AppEvent::Thefts(flaps)) => Some(flaps),
            _ => None,
        })
    };
    let mut bench = bench();
    let mut speak = |port| {
        // The same frame at two ports at once would count as a loop.
        bench.pass(Duration::from_secs(1));
        flaps(bench.broadcast(port, 1)).is_some()
    };
    assert!([1, 2, 1, 1].into_iter().all(|port| !speak(port)));
    assert_eq!((0..20).filter(|turn| speak(2 - turn % 2)).count(), 1);
    let (here, there) = ((Dpid(SELF), PortNo(2)), (Dpid(2), PortNo(1)));
    let mut told = Vec::new();
    for _ in 0..5 {
        bench.elsewhere(2, 2, None);
        let gone = [Station { vlan: 0, address: host(2) }];
        bench.call(|app, cx, out| app.unplugged(cx, &gone, out));
        let commands = bench.broadcast(2, 2);
        bench.told(&commands);
        told.extend(flaps(commands));
    }
    let station = Station { vlan: 0, address: host(2) };
    let [now] = &told[..] else { panic!("{told:?}") };
    assert!(now.len() == 2 && now.contains(&MacFlap { station, here, there }), "{now:?}");
    bench.pass(Duration::from_secs(59));
    assert!(flaps(bench.tick()).is_some_and(|now| now.len() == 1), "only the first has rested");
    bench.pass(Duration::from_secs(1));
    assert_eq!(flaps(bench.tick()), Some(vec![]), "both have stayed for a minute");
}

#[test]
fn a_new_owner_without_state_adopts_the_hosts_of_the_directory() {
    let mut first = bench();
    let commands = first.broadcast(2, 7);
    first.told(&commands);
    let mut successor = Bench { app: Forwarding::new(0), probed: true, ..first };
    successor.pass(Duration::from_secs(1));
    assert_eq!(seen(&successor.tick()), []);
    assert_eq!(answered(&successor.send(1, host(1), host(7))), [2]);
    // The new owner reports what the last one could not.
    let state = successor.export();
    let mut next = Bench { app: Forwarding::new(0), ..successor };
    next.directory = Some(Directory::default());
    next.import(&state);
    let mut told = seen(&next.tick());
    told.sort_unstable();
    assert_eq!(told, [(1, 1), (7, 2)]);
}

#[test]
fn a_host_that_is_forgotten_during_a_move_stays_forgotten() {
    let mut source = bench();
    let commands = source.broadcast(1, 1);
    source.told(&commands);
    source.pass(Duration::from_secs(1));
    let state = source.export();
    let mut target = Bench { app: Forwarding::new(0), ..source };
    let station = Station { vlan: 0, address: host(1) };
    assert!(target.directory().depart(Dpid(SELF), station, 1).is_some());
    target.import(&state);
    assert_eq!(seen(&target.tick()), []);
}

#[test]
fn a_host_that_has_gone_to_another_switch_during_a_move_is_not_taken_back() {
    let mut source = bench();
    let commands = source.broadcast(1, 1);
    source.told(&commands);
    let state = source.export();
    let mut target = Bench { app: Forwarding::new(0), ..source };
    target.pass(Duration::from_secs(1));
    target.elsewhere(1, 2, None);
    target.app = Forwarding::new(0);
    target.import(&state);
    assert_eq!(seen(&target.tick()), []);
}

#[test]
fn a_replayed_frame_is_forwarded_and_does_not_move_its_sender_back() {
    let mut bench = bench();
    bench.ask(1, 1, ip(9));
    bench.pass(Duration::from_secs(1));
    bench.elsewhere(2, 2, None);
    let old = packet_in(2, frame(host(1), host(2), 0x0800, b"data"));
    let by = Choice { is_replay: true, egress: &mut |_, route| route.into() };
    let replayed = bench.call(|app, cx, out| app.answer(cx, &old, by, out));
    assert!(matches!(replayed[..], [Command::Send(Message::PacketOut(_))]), "{replayed:?}");
    let is_seen = |command: &Command| matches!(command, Command::Tell(AppEvent::HostSeen(_)));
    assert!(bench.receive(&old).iter().any(is_seen), "a new frame moves it");
}

#[test]
fn only_the_first_fragment_moves_its_sender_at_a_switch_that_tracks_connections() {
    let (mut bench, mut stateful) = (bench(), Assigned::default());
    stateful.list = rules::tests::list(&["stateful tcp=22"]).into();
    stateful.switches.insert(Dpid(SELF), 1);
    std::sync::Arc::make_mut(&mut bench.setup.policy).lists.push(stateful);
    bench.setup.revision += 1;
    bench.ask(1, 1, ip(9));
    let is_seen = |command: &Command| matches!(command, Command::Tell(AppEvent::HostSeen(_)));
    let moves = [1, 0].map(|offset| {
        let header = [[0x45, 0, 0, 20], [0, 1, 0x20, offset], [64, 17, 0, 0], ip(1), ip(2)];
        let fragment = packet_in(2, frame(host(2), host(1), 0x0800, header.as_flattened()));
        bench.receive(&fragment).iter().any(is_seen)
    });
    assert_eq!(moves, [false, true]);
}

#[test]
fn packet_ins_that_wait_together_get_one_flow_mod_for_each_flow() {
    let mut bench = Bench::settled();
    (1..=200).for_each(|number| drop(bench.broadcast(1 + u32::from(number % 2), number)));
    let round = |bench: &mut Bench| {
        let sent: Vec<_> = (1..=199)
            .flat_map(|it| bench.send(1 + u32::from(it % 2), host(it), host(it + 1)))
            .collect();
        let flows =
            sent.iter().filter(|it| matches!(it, Command::Send(Message::FlowMod(_)))).count();
        (flows, sent.len() - flows)
    };
    assert_eq!([round(&mut bench), round(&mut bench)], [(199, 199), (0, 199)]);
    bench.pass(Duration::from_millis(1));
    assert_eq!(round(&mut bench), (199, 199), "these flows are missing");
}

#[test]
fn the_hosts_of_a_failed_segment_are_given_up_also_after_a_flush() {
    let mut bench = bench();
    bench.ask(1, 1, ip(9));
    bench.ask(2, 2, ip(9));
    let segment = link(2, 7, SELF, 1);
    // The switch flushes the port when the segment becomes its way to switch 2.
    bench.topology = Topology::with_segments([], [segment, segment.reversed()]);
    bench.tick();
    bench.topology = Topology::with_segments([], []).with_closed([].into(), [segment].into());
    let unplugged = AppEvent::Unplugged(vec![Station { vlan: 0, address: host(1) }]);
    assert!(bench.tick().contains(&Command::Tell(unplugged)));
}
