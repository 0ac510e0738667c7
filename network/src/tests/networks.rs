//! Whole networks of applications: everything arrives, once, and nothing loops.

use super::network::{BRIDGE, Network};
use super::*;
use std::collections::BTreeMap;

const MS: fn(u64) -> Duration = Duration::from_millis;
const LINE: &[(u64, u64)] = &[(1, 2), (2, 3), (3, 4)];
const RING: &[(u64, u64)] = &[(1, 2), (2, 3), (3, 4), (4, 1)];
const MESH: &[(u64, u64)] = &[(1, 2), (1, 3), (1, 4), (2, 3), (2, 4), (3, 4)];

/// Hosts broadcast every 10 ms for a while; returns how many frames they sent, with numbers from 1.
fn broadcast(network: &mut Network, switches: u8, time: Duration) -> u32 {
    network.forget_frames();
    let mut number = 0;
    for _ in 0..time.as_millis() / 10 {
        for host in 1..=switches {
            number += 1;
            network.send(host, None, number);
        }
        network.run(MS(10));
    }
    number
}

#[test]
fn a_ring_or_mesh_that_powers_up_at_once_carries_no_frame_twice() {
    for cables in [RING, MESH] {
        let mut network = Network::new(4, cables);
        let sent = broadcast(&mut network, 4, MS(2_000));
        assert_eq!(network.most_copies(), 1);
        assert!(network.hops <= u64::from(sent) * 3, "three hops at most, along a tree");
        assert_eq!(network.receivers(sent).len(), 3, "and it does carry frames");
        network.assert_pingall(sent);
    }
}

#[test]
fn switches_that_get_their_owners_one_after_the_other_carry_no_frame_twice() {
    for (last, order) in [(1, [2, 3, 4, 1]), (4, [1, 2, 3, 4]), (3, [1, 2, 4, 3])] {
        let mut network = Network::new(4, RING);
        for (dpid, at) in order.into_iter().zip([0, 150, 700, 1_600]) {
            network.own_from(dpid, MS(at));
        }
        let sent = broadcast(&mut network, 4, MS(3_000));
        assert_eq!(network.most_copies(), 1, "the last one is {last}");
        network.assert_pingall(sent);
    }
}

#[test]
fn a_ring_whose_first_probes_are_lost_carries_no_frame_twice() {
    let mut network = Network::new(4, RING).with_probes_lost_until(MS(350));
    let sent = broadcast(&mut network, 4, MS(2_000));
    assert_eq!(network.most_copies(), 1);
    network.assert_pingall(sent);
}

#[test]
fn a_log_that_is_slower_than_ports_are_blocked_lets_no_frame_loop() {
    let mut network = Network::new(3, &[(1, 2), (2, 3), (3, 1)]).with_nodes(&[MS(1_300); 2]);
    network.run(MS(1_600));
    let before = network.hops;
    network.send(1, None, 0);
    network.run(MS(100));
    assert!(network.hops > before + 2, "the loop is there, or this test shows nothing");
    assert_eq!(network.receivers(0), [(2, 1), (3, 1)]);
    assert!(network.hops <= before + 4, "each switch floods it once");
    network.run(MS(2_000));
    network.assert_pingall(1);
}

#[test]
fn a_switch_that_migrates_takes_its_addresses_along() {
    let mut network = Network::new(4, LINE).settled();
    network.assert_pingall(0);
    for dpid in 1..5 {
        network.migrate(dpid);
        network.send(1, None, 1_000 + dpid as u32);
        network.run(MS(20));
        assert_eq!(network.receivers(1_000 + dpid as u32), [(2, 1), (3, 1), (4, 1)]);
    }
    let before = network.hops;
    network.send(1, Some(4), 2_000);
    network.run(MS(20));
    assert_eq!((network.receivers(2_000), network.hops - before), (vec![(4, 1)], 3), "no flood");
    network.assert_pingall(3_000);
}

#[test]
fn a_failover_costs_no_frame_and_makes_none_twice() {
    let mut network = Network::new(4, RING).settled();
    network.assert_pingall(0);
    network.fail_over(1);
    network.fail_over(3);
    network.assert_pingall(1_000);
}

#[test]
fn a_ring_whose_owners_die_before_they_have_probed_it_carries_no_frame_twice() {
    for died_at in [2, 20, 100, 450] {
        let mut network = Network::new(4, RING);
        network.run(MS(died_at));
        for dpid in 1..5 {
            network.fail_over(dpid);
        }
        let held = broadcast(&mut network, 4, HOLD_DOWN - MS(10));
        assert_eq!((network.hops, network.most_copies()), (0, 0), "{held} frames");
        let sent = broadcast(&mut network, 4, MS(1_000));
        assert_eq!(network.most_copies(), 1);
        network.assert_pingall(held + sent);
    }
}

#[test]
fn a_cable_that_is_cut_is_gone_around_and_one_that_is_mended_makes_no_loop() {
    for end in [(1, 1), (2, 2), (3, 2), (4, 2)] {
        let mut network = Network::new(4, RING).settled();
        network.assert_pingall(0);
        network.set_cable(end, false);
        network.run(MS(1_000));
        network.assert_pingall(1_000);
        network.set_cable(end, true);
        let sent = broadcast(&mut network, 4, MS(2_000));
        assert!(sent > 0 && network.most_copies() == 1);
        network.assert_pingall(10_000);
    }
}

#[test]
fn flows_of_a_cut_cable_do_not_outlive_it() {
    let mut network = Network::new(4, RING).settled();
    network.assert_pingall(0);
    network.set_cable((1, 1), false);
    network.run(MS(200));
    // No host has spoken since: what was learnt must not lead into the cut, nor away from it.
    for (number, (from, to)) in (1_000..).zip([(2, 1), (3, 1), (1, 2), (4, 2), (3, 2)]) {
        network.send(from, Some(to), number);
        network.run(MS(20));
        assert!(network.receivers(number).contains(&(to, 1)), "{from} to {to}");
    }
}

#[test]
fn a_plain_bridge_between_two_switches_makes_no_loop_and_its_hosts_are_served() {
    // s1 - s2 - s3, and a foreign bridge from s3 back to s1.
    let cables = &[(1, 2), (2, 3), (1, BRIDGE), (3, BRIDGE)];
    let mut network = Network::new(3, cables).with_host_at(BRIDGE, 9).settled();
    let sent = broadcast(&mut network, 3, MS(3_000));
    assert_eq!(network.most_copies(), 1);
    assert!(network.hops <= u64::from(sent) * 6, "{} hops", network.hops);
    network.run(MS(1_000));
    network.assert_pingall(sent);
}

#[test]
fn of_the_ports_at_a_plain_bridge_the_lowest_serves_it_and_the_others_are_reported() {
    let cables = &[(1, 2), (2, 3), (1, BRIDGE), (3, BRIDGE)];
    let mut network = Network::new(3, cables).settled();
    network.run(MS(2_000));
    let blocked = Loop { port: PortNo(2), behind: LoopCause::Segment(Dpid(1), PortNo(2)) };
    assert_eq!(network.loops, BTreeMap::from([(3, vec![blocked])]));
    // Without the bridge there is no loop.
    network.set_cable((3, 2), false);
    network.run(MS(1_100));
    assert_eq!(network.loops[&3], []);
}

#[test]
fn switches_that_only_a_plain_bridge_joins_reach_each_other() {
    let mut network =
        Network::new(3, &[(1, BRIDGE), (2, BRIDGE), (3, BRIDGE)]).with_host_at(BRIDGE, 9).settled();
    network.run(MS(1_000));
    network.assert_pingall(0);
    assert!(network.loops.values().all(Vec::is_empty), "nothing is blocked");
}

#[test]
fn a_plain_bridge_that_is_a_loop_in_itself_is_cut_off() {
    // Two bridges with two cables between them, behind s2.
    let cables = &[(1, 2), (2, BRIDGE), (BRIDGE, BRIDGE + 1), (BRIDGE, BRIDGE + 1)];
    let mut network = Network::new(2, cables).settled();
    network.run(MS(1_100));
    let blocked = Loop { port: PortNo(2), behind: LoopCause::Itself };
    assert_eq!(network.loops[&2], [blocked]);
}

#[test]
fn a_ring_that_loses_lldp_frames_after_its_links_are_known_carries_no_frame_twice() {
    for cables in [RING, MESH] {
        let mut network = Network::new(4, cables).settled();
        network.filter_lldp();
        // By then every link that LLDP frames keep alive is dead.
        network.run(MS(12_000));
        let sent = broadcast(&mut network, 4, MS(3_000));
        assert_eq!(network.most_copies(), 1);
        network.run(MS(1_000));
        network.assert_pingall(sent);
    }
}

#[test]
fn a_silent_host_that_moves_to_another_switch_is_reached_there() {
    for (from, to) in [(4, 1), (1, 4), (4, 2), (2, 4)] {
        let mut network = Network::new(4, LINE).settled();
        network.assert_pingall(0);
        let other = if from == 3 || to == 3 { 2 } else { 3 };
        network.move_host(from as u8, from, to);
        assert_eq!(network.ping(&[(other, from as u8)], MS(200)), [0], "{from} to {to}");
    }
}
