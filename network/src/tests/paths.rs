//! Networks whose nodes know where hosts are: unicast takes the shortest paths, uses all of them, and goes around what fails.

use super::network::{BRIDGE, End, Network};
use super::*;
use vswitch::seeded::Seeded;

const MS: fn(u64) -> Duration = Duration::from_millis;

/// Switches, and the cables between them.
type Plan = (u64, Vec<(u64, u64)>);

fn ring(length: u64) -> Plan {
    (length, (1..=length).map(|n| (n, n % length + 1)).collect())
}

fn mesh(switches: u64) -> Plan {
    let pairs = (1..=switches).flat_map(|a| (a + 1..=switches).map(move |b| (a, b)));
    (switches, pairs.collect())
}

fn torus() -> Plan {
    let at = |x: u64, y: u64| 1 + x % 4 + 4 * (y % 4);
    let both = |(x, y)| [(at(x, y), at(x + 1, y)), (at(x, y), at(x, y + 1))];
    (16, (0..4).flat_map(|x| (0..4).map(move |y| (x, y))).flat_map(both).collect())
}

/// Cores 1 to 4; each of four pods has two switches above, from 5, and two below, from 13.
fn fat_tree() -> Plan {
    let mut cables = Vec::new();
    for pod in 0..4 {
        for above in 0..2 {
            let dpid = 5 + 2 * pod + above;
            cables.extend([1, 2].map(|core| (core + 2 * above, dpid)));
            cables.extend([0, 1].map(|below| (dpid, 13 + 2 * pod + below)));
        }
    }
    (20, cables)
}

/// Two hosts at each of the lower switches.
fn fat_tree_hosts() -> Vec<(End, u8)> {
    let places = (13..21).flat_map(|dpid| [(dpid, 10), (dpid, 11)]);
    places.zip(1..).collect()
}

fn network((switches, cables): &Plan) -> Network {
    let network = Network::new(*switches, cables);
    if *switches == 20 { network.with_hosts(&fat_tree_hosts()) } else { network }
}

/// Returns a network in which every host is known.
fn with_known_hosts(plan: &Plan) -> Network {
    let mut network = network(plan).settled();
    network.introduce(1_000_000);
    network
}

#[test]
fn every_host_reaches_every_other_exactly_once() {
    let line = (4, vec![(1, 2), (2, 3), (3, 4)]);
    let double = (2, vec![(1, 2), (1, 2)]);
    let tree = (7, vec![(1, 2), (1, 3), (2, 4), (2, 5), (3, 6), (3, 7)]);
    let loops = [double, ring(4), ring(5), mesh(4), mesh(5), torus(), fat_tree()];
    for plan in [(1, vec![]), line, tree].into_iter().chain(loops) {
        network(&plan).settled().assert_pingall(0);
    }
}

#[test]
fn a_frame_takes_no_more_cables_than_it_must() {
    for (plan, from, to, cables) in
        [(ring(6), 3, 5, 2), (mesh(5), 2, 5, 1), (torus(), 1, 11, 4), (fat_tree(), 1, 16, 4)]
    {
        let mut network = with_known_hosts(&plan);
        for number in 0..5 {
            let before = network.hops;
            network.send(from, Some(to), number);
            network.run(MS(10));
            assert_eq!((network.receivers(number), network.hops - before), (vec![(to, 1)], cables));
        }
    }
}

#[test]
fn conversations_use_every_cable_and_settle_into_flows() {
    let mut network = with_known_hosts(&fat_tree());
    let pairs = (1..=16).flat_map(|a| (1..=16).map(move |b| (a, b))).filter(|(a, b)| a != b);
    let pairs: Vec<(u8, u8)> = pairs.collect();
    assert_eq!(network.ping(&pairs, MS(10)), [0; 240]);
    assert_eq!(network.path.len(), 64, "each cable, in both directions");
    let before = network.packet_ins();
    assert_eq!(network.ping(&pairs, MS(50)), [0; 240]);
    assert_eq!(network.packet_ins(), before);
}

#[test]
#[ignore = "test-all: slow"]
fn a_cut_cable_is_gone_around_within_300_ms_and_a_mended_one_costs_nothing() {
    // Spines 1 to 4, and leaves 5 to 8.
    let clos = (8, (1..=4).flat_map(|spine| (5..=8).map(move |leaf| (spine, leaf))).collect());
    let usual = [(1, 4), (2, 6), (5, 3), (6, 1)];
    for (plan, pairs, most_lost) in [
        (ring(6), usual, 30),
        (torus(), usual, 30),
        (fat_tree(), usual, 30),
        (clos, [(5, 8), (7, 6), (1, 8), (6, 2)], 15),
    ] {
        let mut network = with_known_hosts(&plan);
        for round in 0..20 {
            network.path.clear();
            assert_eq!(network.ping(&pairs, MS(50)), [0; 4], "before round {round}");
            let ways: Vec<End> = network.path.iter().copied().collect();
            let end = ways[round * 7 % ways.len()];
            network.set_cable(end, false);
            let lost = network.ping(&pairs, MS(1_000));
            assert!(lost.iter().all(|lost| *lost <= most_lost), "{lost:?} after cut {round}");
            assert_eq!(network.ping(&pairs, MS(100)), [0; 4], "after cut {round}");
            network.set_cable(end, true);
            assert_eq!(network.ping(&pairs, MS(1_500)), [0; 4], "after mend {round}");
        }
        assert!(network.most_copies() == 1 && network.most_crossings() == 1);
    }
}

/// Cuts and mends cables at random while hosts talk; each node hears of it at another time.
fn disturb(plan: &Plan, seed: u64) {
    let mut random = Seeded::new(seed);
    let mut below = |bound: usize| (random.bits() % bound as u64) as usize;
    let delays: Vec<Duration> = (0..4).map(|_| MS(5 + below(200) as u64)).collect();
    let mut network = network(plan).with_nodes(&delays);
    for dpid in 1..=plan.0 {
        network.own_from(dpid, MS(below(100) as u64));
    }
    let mut network = network.settled();
    network.introduce(1_000_000);
    network.forget_frames();
    let hosts = network.hosts().len();
    let ends = network.cable_ends();
    let (mut cut, mut number) = (Vec::new(), 0);
    for _ in 0..300 {
        for _ in 0..4 {
            let (from, to) = (below(hosts), below(hosts));
            if from != to {
                number += 1;
                network.send(from as u8 + 1, Some(to as u8 + 1), number);
            }
        }
        if below(8) == 0 {
            let end = ends[below(ends.len())];
            if !cut.contains(&end) {
                network.set_cable(end, false);
                cut.push(end);
            }
        }
        if !cut.is_empty() && below(8) == 0 {
            network.set_cable(cut.swap_remove(below(cut.len())), true);
        }
        network.run(MS(below(20) as u64));
    }
    let copies = (network.most_copies(), network.most_crossings());
    assert!(copies.0 == 1 && copies.1 <= 2, "seed {seed}: {copies:?}");
    cut.into_iter().for_each(|end| network.set_cable(end, true));
    network.run(MS(2_500));
    let pairs: Vec<_> = (1..hosts as u8).map(|host| (host, host + 1)).collect();
    let lost = network.ping(&pairs, MS(100));
    assert!(lost.iter().all(|lost| *lost == 0), "seed {seed}: {lost:?}");
}

#[test]
#[ignore = "test-all: slow"]
fn while_nodes_disagree_about_cables_no_frame_arrives_twice_or_loops() {
    for seed in 0..8 {
        for plan in [ring(5), mesh(5), torus(), fat_tree()] {
            disturb(&plan, seed);
        }
    }
}

#[test]
fn a_host_that_moves_is_followed_by_flows_that_led_to_it() {
    for (from, to) in [(4, 1), (1, 4), (4, 2), (2, 5)] {
        let mut network = with_known_hosts(&ring(6));
        assert_eq!(network.ping(&[(3, from as u8), (6, from as u8)], MS(500)), [0; 2]);
        network.move_host(from as u8, from, to);
        network.send(from as u8, None, 1);
        let lost = network.ping(&[(3, from as u8), (6, from as u8)], MS(1_000));
        assert_eq!(lost, [0; 2], "{from} to {to}");
        assert_eq!(network.flaps, []);
        network.assert_pingall(1);
    }
}

#[test]
fn switches_joined_by_foreign_bridges_use_the_tree() {
    // Two rings, with a bridge that joins them and one that is beside the cables of the first.
    let mut cables = vec![(1, 2), (2, 3), (3, 1), (4, 5), (5, 6), (6, 4)];
    cables.extend([(1, BRIDGE), (4, BRIDGE), (2, BRIDGE + 1), (3, BRIDGE + 1)]);
    let network = Network::new(6, &cables).with_host_at(BRIDGE, 9);
    let mut network = network.with_host_at(BRIDGE + 1, 8).settled();
    network.run(MS(2_000));
    network.assert_pingall(0);
    // Without the joint they do not.
    cables.truncate(6);
    cables.extend([(2, BRIDGE + 1), (3, BRIDGE + 1)]);
    let network = Network::new(6, &cables).with_host_at(BRIDGE + 1, 8);
    let mut network = network.settled();
    network.run(MS(2_000));
    network.introduce(0);
    assert_eq!(network.ping(&[(1, 8), (8, 3), (3, 2)], MS(300)), [0; 3]);
}
