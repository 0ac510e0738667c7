//! The simulator itself: that a seed decides everything, that nothing goes wrong, and that it would be noticed.
//!
//! A run that goes wrong prints the command that does it again.

#![allow(clippy::unwrap_used)]

use migration::Protocol;
use migration::delivery::Delivery;

use testbed::verbs::sim::{Outcome, campaign};
use worlds::sim::{self, Fault, Scenario};

/// Makes a short test and a ten times longer one from each of these functions.
macro_rules! short_and_full {
    ($($(#[$tier:meta])? $test:ident,)*) => {$(
        mod $test {
            #[test]
            $(#[$tier])?
            fn short() { super::$test(1) }

            #[test]
            #[ignore = "long: ten times the runs"]
            fn long() { super::$test(10) }
        }
    )*};
}

short_and_full! {
    #[ignore = "test-all: slow"]
    one_broken_connection_or_kill_loses_nothing,
    what_a_low_limit_loses_is_reported,
    a_seed_decides_everything,
    without_a_fault_each_packet_in_is_answered_once_and_in_order,
    #[ignore = "test-all: slow"]
    with_faults_everything_ends_and_no_node_drops_what_it_received,
    a_barrier_that_is_late_or_refused_doubles_nothing,
    #[ignore = "test-all: slow"]
    more_faults_at_once_lose_only_what_no_node_has,
    naive_loses_under_load_and_the_simulator_sees_it,
    a_changing_timing_never_allows_two_writers,
    #[ignore = "test-all: slow"]
    with_copies_a_crash_loses_nothing_and_with_bundles_repeats_nothing,
}

fn run(runs: u64, first: Scenario) -> Outcome {
    campaign(&first, runs, |_, _| {})
}

fn assert_faultless(outcome: &Outcome) {
    let told = outcome.failures.iter().take(5).map(|failure| format!("{failure:#?}"));
    let told: Vec<String> = told.collect();
    assert!(told.is_empty(), "{} runs went wrong:\n{}", outcome.failures.len(), told.join("\n"));
}

fn a_seed_decides_everything(scale: u64) {
    for seed in 1..=2 * scale {
        let scenario = Scenario { seed, ..Scenario::default() };
        let first = sim::run(&scenario);
        let second = sim::run(&Scenario { trace: true, ..scenario.clone() });
        assert_eq!(first.tally, second.tally, "seed {seed}");
        assert!(first.trace.lines().is_empty() && !second.trace.lines().is_empty());
        let other = sim::run(&Scenario { seed: seed + 1_000, ..scenario });
        assert_ne!(first.tally.hash, other.tally.hash);
    }
}

#[test]
fn the_seed_after_the_highest_is_zero() {
    let first = Scenario { seed: u64::MAX, migrations: 1, ..Scenario::default() };
    let outcome = campaign(&first, 2, |scenario, _| assert!(matches!(scenario.seed, u64::MAX | 0)));
    assert_faultless(&outcome);
}

fn without_a_fault_each_packet_in_is_answered_once_and_in_order(scale: u64) {
    let outcome = run(70 * scale, Scenario { faults: 0, ..Scenario::default() });
    assert_faultless(&outcome);
    let tally = &outcome.tally;
    assert_eq!(
        (tally.migrations, tally.lost, tally.twice, tally.reordered),
        (420 * scale, 0, 0, 0)
    );
    assert!(tally.raised > 5_000 * scale, "there was hardly any traffic: {tally:?}");
    let exact = Protocol::ALL.into_iter().filter(|protocol| protocol.is_exact());
    for protocol in exact {
        let done = tally.protocols.get(protocol.name()).map_or(0, |ends| ends.done);
        assert!(done > 5 * scale, "{protocol} was hardly tried: {done}");
    }
}

fn with_faults_everything_ends_and_no_node_drops_what_it_received(scale: u64) {
    let (runs, scenario) = (50 * scale, Scenario { everyday: true, ..Scenario::default() });
    assert_faultless(&run(runs, Scenario { delivery: Delivery::BestEffort, ..scenario.clone() }));
    let outcome = run(runs, scenario);
    assert_faultless(&outcome);
    assert!(outcome.tally.faults > 100 * scale, "hardly anything failed: {:?}", outcome.struck);
    let unseen: Vec<_> = outcome.struck.iter().filter(|(_, count)| **count == 0).collect();
    assert!(unseen.iter().all(|(fault, _)| *fault == "PowerCut"), "never struck: {unseen:?}");
}

fn with_copies_a_crash_loses_nothing_and_with_bundles_repeats_nothing(scale: u64) {
    let (runs, scenario) =
        (20 * scale, Scenario { seed: 21, power_cuts: true, ..Scenario::default() });
    let without = run(runs, Scenario { delivery: Delivery::BestEffort, ..scenario.clone() }).tally;
    assert!(without.lost > 0 && without.twice > 0, "{without:?}");
    for delivery in [Delivery::AtLeastOnce, Delivery::ExactlyOnce] {
        let outcome = run(runs, Scenario { delivery, ..scenario.clone() });
        assert_faultless(&outcome);
        let tally = outcome.tally;
        assert!(tally.replayed > 0 && tally.gaps * 5 < tally.faults, "{tally:?}");
        assert_faultless(&run(runs, Scenario { delivery, faults: 0, ..scenario.clone() }));
    }
}

fn only(fault: Fault) -> Scenario {
    Scenario { faults: 1, only: Some(fault), ..Scenario::default() }
}

fn one_broken_connection_or_kill_loses_nothing(scale: u64) {
    for fault in [Fault::ChannelLost, Fault::Kill] {
        for delivery in [Delivery::AtLeastOnce, Delivery::ExactlyOnce] {
            let (runs, protocol) = (30 * scale, Some(Protocol::Erc));
            let outcome = run(runs, Scenario { migrations: 1, protocol, delivery, ..only(fault) });
            assert_faultless(&outcome);
            let tally = outcome.tally;
            assert!(tally.replayed > 0 && (tally.lost, tally.gaps) == (0, 0), "{tally:?}");
        }
    }
}

fn what_a_low_limit_loses_is_reported(scale: u64) {
    for (delivery, limit) in [(Delivery::BestEffort, 12), (Delivery::AtLeastOnce, 44)] {
        let held_packets = Some(limit);
        let outcome = run(8 * scale, Scenario { held_packets, delivery, ..Scenario::default() });
        assert_faultless(&outcome);
        assert!(outcome.tally.lost > 0, "{:?}", outcome.tally);
    }
}

fn a_barrier_that_is_late_or_refused_doubles_nothing(scale: u64) {
    for fault in [Fault::BarrierLate, Fault::BarrierRefused] {
        let outcome = run(10 * scale, only(fault));
        assert_faultless(&outcome);
        assert!(outcome.tally.faults > 5 * scale, "{:?}", outcome.tally);
        assert_eq!((outcome.tally.twice, outcome.tally.reordered), (0, 0), "{fault:?}");
    }
}

fn more_faults_at_once_lose_only_what_no_node_has(scale: u64) {
    let outcome = run(30 * scale, Scenario { seed: 500_000, faults: 3, ..Scenario::default() });
    assert_faultless(&outcome);
    assert!(outcome.tally.faults > 100 * scale, "hardly anything failed: {:?}", outcome.struck);
}

fn naive_loses_under_load_and_the_simulator_sees_it(scale: u64) {
    let (protocol, delivery) = (Some(Protocol::Naive), Delivery::BestEffort);
    let outcome = run(5 * scale, Scenario { faults: 0, protocol, delivery, ..Scenario::default() });
    assert_faultless(&outcome);
    assert!(outcome.tally.lost > 5 * scale, "{:?}", outcome.tally);
}

fn a_changing_timing_never_allows_two_writers(scale: u64) {
    let outcome = run(10 * scale, Scenario { distance: true, ..Scenario::default() });
    assert_faultless(&outcome);
    assert!(outcome.tally.retimed > 10 * scale, "the timing hardly changed: {:?}", outcome.tally);
}

mod long {
    use super::*;

    /// The first release did, and so does a cluster with a member that runs it.
    #[test]
    #[ignore = "long: many runs; the model checker has the short form"]
    fn what_others_do_to_a_switch_ends_no_migration_badly() {
        for fault in [Fault::Usurper, Fault::SwitchAway, Fault::ChannelLost] {
            assert_faultless(&run(100, only(fault)));
        }
    }
}
