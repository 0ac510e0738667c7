//! What a switch's next owner knows, after a hand-over and without one.

use super::*;

#[test]
fn the_next_owner_knows_what_the_last_one_knew_and_holds_nothing_down() {
    let mut source = Bench::settled();
    source.broadcast(1, 1);
    let state = source.export();
    // The target's clock has nothing to do with the source's.
    let mut target = Bench { app: Forwarding::new(0), ..Bench::new() };
    target.import(&state);
    assert_eq!(answered(&target.send(2, host(2), host(1))), [1]);
    assert_eq!(answered(&target.broadcast(2, 2)), [1, 3, 4]);
    target.pass(Duration::from_secs(2));
    assert_eq!(packet_outs(&target.tick()).len(), 0);
    target.pass(Duration::from_secs(1));
    assert_eq!(packet_outs(&target.tick()).len(), ROUND, "3 s after the last round of the source");
}

#[test]
fn a_switch_that_moves_on_before_anything_happened_takes_all_along() {
    let mut source = Bench::settled();
    source.broadcast(1, 1);
    let mut between = Forwarding::new(0);
    between.import(&source.export(), Duration::ZERO).expect("it was just exported");
    let mut target = Bench { app: Forwarding::new(0), ..Bench::new() };
    target.import(&between.export(Duration::ZERO));
    assert_eq!(answered(&target.send(2, host(2), host(1))), [1]);
    assert_eq!(answered(&target.broadcast(2, 2)), [1, 3, 4]);
}

#[test]
fn addresses_that_were_learnt_by_links_in_another_topology_are_not_taken_over() {
    let mut source = Bench::settled();
    source.topology = Topology::new([link(SELF, 1, 2, 1), link(SELF, 3, 3, 1)]);
    source.broadcast(1, 9);
    source.broadcast(2, 8);
    let state = source.export();
    let mut target = Bench { app: Forwarding::new(0), ..Bench::new() };
    target.topology = Topology::new([link(SELF, 1, 2, 1), link(2, 2, 3, 2)]);
    target.import(&state);
    assert_eq!(answered(&target.send(4, host(4), host(9))), [1, 2, 3], "9 may be elsewhere");
    assert_eq!(answered(&target.send(4, host(4), host(8))), [2], "8 is at a port of its own");
}

#[test]
fn flows_to_a_link_that_has_failed_between_two_owners_are_deleted() {
    let cable = link(2, 1, SELF, 1);
    let mut source = Bench::settled();
    source.topology = Topology::new([cable, cable.reversed()]);
    source.tick();
    for state in [Some(source.export()), None] {
        let mut next = Bench::standby(true, Duration::ZERO);
        next.topology = Topology::new([]).with_closed([cable].into(), [].into());
        state.iter().for_each(|state| next.import(state));
        let commands = next.tick();
        assert!(flow_mods(&commands).iter().any(|it| it.out_port == PortNo(1)), "{commands:?}");
    }
}

#[test]
fn a_switch_that_moves_while_it_is_held_down_stays_held_down() {
    let state = Bench::new().export();
    let mut target = Bench { app: Forwarding::new(0), ..Bench::new() };
    target.import(&state);
    assert_eq!(target.broadcast(1, 1), []);
}

#[test]
fn a_standby_that_is_handed_a_switch_by_a_fresh_owner_trusts_the_log() {
    let state = Bench::new().export();
    let mut standby = Bench::standby(true, Duration::ZERO);
    standby.import(&state);
    assert_eq!(answered(&standby.broadcast(1, 1)), [2, 3, 4]);
}

#[test]
fn a_newcomer_that_takes_over_holds_nothing_down_that_an_owner_had_probed() {
    let mut newcomer = Bench::standby(true, Duration::from_millis(5));
    newcomer.call(|app, cx, out| app.owned(cx, out));
    assert_eq!(answered(&newcomer.broadcast(1, 1)), [2, 3, 4]);
    assert!(newcomer.app.has_probed());
}

#[test]
fn a_standby_holds_down_what_no_owner_had_probed_however_long_it_has_watched() {
    let mut standby = Bench::standby(false, Duration::from_secs(60));
    standby.topology = Topology::new([link(SELF, 4, 2, 1)]);
    standby.call(|app, cx, out| app.owned(cx, out));
    assert_eq!(standby.broadcast(1, 1), []);
    assert_eq!(standby.dropped(DropReason::NotSettled), 1);
    assert!(!standby.app.has_probed());
    standby.pass(HOLD_DOWN);
    assert_eq!(answered(&standby.broadcast(1, 1)), [2, 3, 4]);
    assert!(standby.app.has_probed());
}

#[test]
fn a_new_owner_holds_down_ports_that_came_up_too_late_to_be_probed() {
    let state = Bench::settled().export();
    for (state, long_enough) in [(None, HOLD_DOWN + FAILOVER), (Some(state), HOLD_DOWN)] {
        let take_over = |up_for: Duration| {
            let mut standby = Bench::standby(true, Duration::from_secs(60));
            let status = PortStatus { reason: PortReason::ADD, port: port(5, true) };
            standby.ports.update(&status, standby.now);
            standby.pass(up_for);
            if let Some(state) = &state {
                standby.import(state);
            }
            answered(&standby.broadcast(1, 1))
        };
        assert_eq!(take_over(long_enough - Duration::from_millis(1)), [2, 3, 4]);
        assert_eq!(take_over(long_enough), [2, 3, 4, 5]);
    }
}

#[test]
fn a_former_owner_forgets_the_switch() {
    let mut bench = Bench::settled();
    bench.broadcast(1, 1);
    let before = bench.app.stats();
    bench.app.disowned();
    assert_eq!(bench.app.stats(), before, "but not what it did");
    assert!(!bench.app.has_probed());
    bench.probed = true;
    assert_eq!(answered(&bench.send(2, host(2), host(1))), [1, 3, 4]);
}
