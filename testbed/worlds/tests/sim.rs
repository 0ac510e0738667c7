//! Runs of the simulator: declared state, the pipeline, applications and guests survive faults, and planted errors are found.

// A release build has no marks.
#[cfg(debug_assertions)]
mod rare;

use clap::ValueEnum;
use migration::Protocol;
use migration::delivery::Delivery;
use worlds::sim::{self, Activity, Fault, Mutant, Scenario, Tally, Workload};

#[test]
#[ignore = "test-all: slow"]
fn what_is_broken_on_purpose_is_detected() {
    // Copies would make up for most of these.
    let delivery = Delivery::BestEffort;
    for &mutant in Mutant::value_variants() {
        // Only a guest's writes come at any time, so that the fence alone stops them.
        let (workload, delivery) = match mutant {
            Mutant::NoFence => (Workload::Guest, Delivery::default()),
            Mutant::CheckpointLacksChanges => (Workload::Apps, Delivery::default()),
            Mutant::CopiesNotWanted
            | Mutant::CopiesNotOffered
            | Mutant::CheckpointConfirmsNothing
            | Mutant::CheckpointConfirmsTooMuch => (Workload::Answers, Delivery::default()),
            _ => (Workload::Answers, delivery),
        };
        // This one does harm only to a winner that an earlier move has left EQUAL.
        let is_rare = mutant == Mutant::CommitMakesAnHeir;
        let migrations = if is_rare { 60 } else { Scenario::default().migrations };
        let only = match mutant {
            Mutant::NoFence => Some(Fault::Pause),
            Mutant::CopiesNotOffered => Some(Fault::ChannelLost),
            Mutant::SlowSourceGivenUp => Some(Fault::BarrierLate),
            Mutant::RefusedBarrierIgnored => Some(Fault::BarrierRefused),
            _ => None,
        };
        let mixes = if only.is_some() {
            &[(1, false), (2, false)][..]
        } else {
            &[(0, false), (2, false), (2, true)]
        };
        // The mixes take turns, because many mutants do no harm without a fault.
        let mut cases = (1..=1_000).flat_map(|seed| mixes.iter().map(move |&mix| (seed, mix)));
        let found = cases.find_map(|(seed, (faults, everyday))| {
            let mutant = Some(mutant);
            let scenario = Scenario {
                seed,
                migrations,
                faults,
                everyday,
                only,
                mutant,
                workload,
                delivery,
                ..Scenario::default()
            };
            let violation = sim::run(&scenario).violations.into_iter().next()?;
            let without = sim::run(&Scenario { mutant: None, ..scenario });
            without
                .violations
                .is_empty()
                .then(|| format!("seed {seed}, at most {faults} faults: {violation}"))
        });
        let found = found.unwrap_or_else(|| panic!("{mutant:?} goes unnoticed"));
        println!("{mutant:?}: {found}");
    }
}

/// Makes a test for CI and a long one from each function, which takes a factor for its numbers of
/// seeds. With `+ short`, `make test` gets one too.
macro_rules! scaled {
    ($($test:ident $(+ $short:ident)?,)*) => {$(
        mod $test {
            $(
                #[test]
                fn $short() { super::$test(1) }
            )?

            #[test]
            #[ignore = "test-all: slow"]
            fn full() { super::$test(4) }

            #[test]
            #[ignore = "long: twice the runs"]
            fn long() { super::$test(8) }
        }
    )*};
}

scaled! {
    a_backlog_moves_with_its_switch + short,
    a_switch_with_hardly_any_packet_ins_moves + short,
    the_pipeline_never_forwards_without_rules_and_ends_as_wanted,
    moves_neither_lose_nor_double_the_state_of_applications + short,
    with_copies_crashes_neither_lose_nor_double_the_state_of_applications,
    a_move_gives_each_packet_in_to_one_guest_and_changes_no_flow + short,
    failures_of_nodes_and_guests_leave_the_flows_in_use,
    two_standbys_among_many_nodes_lose_nothing,
    the_state_outlasts_a_restart_of_the_switch_among_many_nodes + short,
}

fn a_switch_with_hardly_any_packet_ins_moves(scale: u64) {
    let sparse = Scenario { sparse: true, migrations: 20, ..Scenario::default() };
    for (protocol, faults) in [(Some(Protocol::ErcCheckpoint), 0), (None, 0), (None, 2)] {
        campaign(&Scenario { protocol, faults, ..sparse.clone() }, 3 * scale);
    }
}

fn the_pipeline_never_forwards_without_rules_and_ends_as_wanted(scale: u64) {
    let pipeline = Scenario { workload: Workload::Pipeline, ..Scenario::default() };
    let moves = campaign(&Scenario { faults: 0, ..pipeline.clone() }, 2 * scale);
    assert_exercised(&moves, &[(Activity::RulesReplaced, 4 * scale)]);
    let faults = campaign(
        &Scenario { faults: 3, power_cuts: true, everyday: true, ..pipeline.clone() },
        5 * scale,
    );
    assert!(faults.faults > 10 * scale, "{faults:?}");
    assert_exercised(&faults, &[(Activity::RulesReplaced, 10 * scale)]);
    let restarts = campaign(&Scenario { only: Some(Fault::SwitchRestart), ..pipeline }, 2 * scale);
    assert_exercised(&restarts, &[(Activity::RulesInstalled, 6 * scale)]);
    let mut all = moves;
    all.add(&faults);
    all.add(&restarts);
    assert_exercised(&all, &[(Activity::InstallationResumed, scale)]);
}

fn moves_neither_lose_nor_double_the_state_of_applications(scale: u64) {
    for delivery in [Delivery::BestEffort, Delivery::AtLeastOnce, Delivery::ExactlyOnce] {
        // With `direct` the switch refuses the source's last answers, and the checkpoints with their changes.
        for (protocol, runs) in [(None, 4), (Some(Protocol::Direct), 4)] {
            let scenario = Scenario {
                workload: Workload::Apps,
                faults: 0,
                delivery,
                protocol,
                ..Scenario::default()
            };
            let tally = campaign(&scenario, runs * scale);
            let stale = tally.activities.get(&Activity::StateStale).copied().unwrap_or_default();
            assert_eq!(stale, 0, "{delivery}, {protocol:?}: {tally:?}");
            assert_exercised(
                &tally,
                &[(Activity::StateLoaded, 20 * scale), (Activity::StateChecked, 400 * scale)],
            );
        }
    }
}

fn with_copies_crashes_neither_lose_nor_double_the_state_of_applications(scale: u64) {
    let apps = Scenario { workload: Workload::Apps, power_cuts: true, ..Scenario::default() };
    for delivery in [Delivery::AtLeastOnce, Delivery::ExactlyOnce] {
        let tally = campaign(&Scenario { delivery, ..apps.clone() }, 12 * scale);
        assert!(tally.faults > 15 * scale && tally.replayed > 100 * scale, "{tally:?}");
        // The state is not checked for the time before more nodes failed than the standbys cover.
        assert_exercised(
            &tally,
            &[(Activity::StateChecked, tally.raised / 2), (Activity::ProgramFailed, 1)],
        );
    }
    let without =
        campaign(&Scenario { everyday: true, delivery: Delivery::BestEffort, ..apps }, 2 * scale);
    assert!(without.faults > 2 * scale, "{without:?}");
}

fn a_move_gives_each_packet_in_to_one_guest_and_changes_no_flow(scale: u64) {
    for delivery in [Delivery::BestEffort, Delivery::AtLeastOnce] {
        let scenario =
            Scenario { workload: Workload::Guest, faults: 0, delivery, ..Scenario::default() };
        let tally = campaign(&scenario, 8 * scale);
        assert_exercised(
            &tally,
            &[
                (Activity::GuestCopied, 2_000 * scale),
                (Activity::GuestSuppressed, 2_000 * scale),
                (Activity::GuestForwarded, 20 * scale),
                (Activity::GuestRead, 50 * scale),
            ],
        );
    }
}

fn failures_of_nodes_and_guests_leave_the_flows_in_use(scale: u64) {
    let guests = Scenario {
        workload: Workload::Guest,
        delivery: Delivery::AtLeastOnce,
        ..Scenario::default()
    };
    let tally = campaign(&Scenario { power_cuts: true, ..guests.clone() }, 12 * scale);
    assert!(tally.faults > 20 * scale && tally.replayed > 100 * scale, "{tally:?}");
    assert_exercised(&tally, &[(Activity::GuestReplayed, 10 * scale)]);
    let tally = campaign(&Scenario { only: Some(Fault::ChannelLost), ..guests.clone() }, 6 * scale);
    assert_exercised(&tally, &[(Activity::GuestReplaced, 2 * scale)]);
    let tally = campaign(&Scenario { everyday: true, ..guests }, 2 * scale);
    assert!(tally.faults > 2 * scale, "{tally:?}");
}

fn two_standbys_among_many_nodes_lose_nothing(scale: u64) {
    for (workload, delivery) in [
        (Workload::Answers, Delivery::ExactlyOnce),
        (Workload::Apps, Delivery::ExactlyOnce),
        (Workload::Guest, Delivery::AtLeastOnce),
    ] {
        let pool = Scenario { more_nodes: 2, workload, delivery, ..Scenario::default() };
        let moves = campaign(&Scenario { faults: 0, ..pool.clone() }, scale);
        assert_eq!((moves.lost, moves.gaps), (0, 0), "{moves:?}");
        // Only a restart of the switch, or several faults at once, may cause a gap.
        let faults = campaign(&pool, (3 * scale).max(6));
        assert!(faults.replayed > 0 && faults.gaps * 5 <= faults.faults, "{faults:?}");
    }
}

fn the_state_outlasts_a_restart_of_the_switch_among_many_nodes(scale: u64) {
    let (workload, only) = (Workload::Apps, Some(Fault::SwitchRestart));
    let scenario = Scenario { more_nodes: 2, workload, only, faults: 1, ..Scenario::default() };
    let tally = campaign(&Scenario { delivery: Delivery::AtLeastOnce, ..scenario }, 4 * scale);
    assert_exercised(&tally, &[(Activity::StateStale, scale)]);
    assert_eq!(tally.activities.get(&Activity::StateLost), None);
}

fn a_backlog_moves_with_its_switch(scale: u64) {
    let mut all = Tally::default();
    for workload in [Workload::Answers, Workload::Apps, Workload::Guest] {
        let mut sum = Tally::default();
        let scenario = Scenario { workload, overload: true, ..Scenario::default() };
        for (delivery, faults) in
            [(Delivery::BestEffort, 0), (Delivery::ExactlyOnce, 0), (Delivery::AtLeastOnce, 2)]
        {
            sum.add(&campaign(&Scenario { delivery, faults, ..scenario.clone() }, 2 * scale));
        }
        assert_exercised(&sum, &[(Activity::BacklogMoved, 20 * scale)]);
        all.add(&sum);
    }
    assert_exercised(&all, &[(Activity::BacklogFinished, scale)]);
}

/// Runs a scenario with the first seeds, of which none may go wrong; returns what all have counted.
fn campaign(scenario: &Scenario, runs: u64) -> Tally {
    let mut tally = Tally::default();
    for seed in 1..=runs {
        tally.add(&assert_passes(&Scenario { seed, ..scenario.clone() }));
    }
    tally
}

fn assert_passes(scenario: &Scenario) -> Tally {
    let outcome = sim::run(scenario);
    assert_eq!(outcome.violations, [""; 0], "replay: {}", scenario.command());
    outcome.tally
}

fn assert_exercised(tally: &Tally, least: &[(Activity, u64)]) {
    for (activity, least) in least {
        let count = tally.activities.get(activity).copied().unwrap_or_default();
        assert!(count >= *least, "{activity:?} was hardly tried: {tally:?}");
    }
}

fn compare_histories(seeds: u64) {
    let all = Vec::from_iter(
        (1..=seeds).map(|seed| (seed, sim::histories::compare(seed, Delivery::ExactlyOnce))),
    );
    let wrong = all.iter().filter(|(_, it)| !it.differences.is_empty());
    let wrong = Vec::from_iter(
        wrong.map(|(seed, it)| format!("seed {seed}: {}", it.differences.join("\n    "))),
    );
    assert!(
        wrong.is_empty(),
        "{} differ:\n{}",
        wrong.len(),
        wrong[..wrong.len().min(12)].join("\n")
    );
    let (moves, crashes) =
        all.iter().fold((0, 0), |sum, (_, it)| (sum.0 + it.moves, sum.1 + it.crashes));
    assert!(moves > 4 * all.len() && crashes > all.len(), "{moves} moves, {crashes} crashes");
    for kind in ["stream", "removed", "remote", "durable", "timer", "result", "error", "ticket"] {
        assert!(
            all[0].1.parts.iter().any(|part| part.starts_with(kind)),
            "no frame of the kind {kind}"
        );
    }
}

#[test]
#[ignore = "test-all: slow"]
fn no_move_or_crash_shows_in_a_history() {
    compare_histories(100);
    let shows = |seed| !sim::histories::compare(seed, Delivery::BestEffort).differences.is_empty();
    assert!((1..=10).any(shows), "the comparison misses lost events");
}

mod long {
    use super::*;

    #[test]
    #[ignore = "long: 10,000 histories"]
    fn no_move_or_crash_shows_in_many_histories() {
        compare_histories(10_000);
    }
}
