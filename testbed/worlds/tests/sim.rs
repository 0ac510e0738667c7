//! Long runs of the simulator: declared state survives faults, and planted errors are found.

use clap::ValueEnum;
use worlds::sim::{self, Mutant, Scenario};

#[test]
#[ignore = "test-all: slow"]
fn every_owner_keeps_its_switch_as_declared() {
    for seed in 1..=60 {
        let everyday = seed % 2 == 0;
        let scenario = Scenario { seed, everyday, ..Scenario::default() };
        let outcome = sim::run(&scenario);
        assert_eq!(outcome.violations, [""; 0], "seed {seed}");
        assert!(outcome.tally.migrations > 0, "seed {seed}");
    }
}

#[test]
#[ignore = "test-all: slow"]
fn what_is_broken_on_purpose_is_detected() {
    // The fence is a second line: gate and lease stop everything before it does.
    let second_lines = [Mutant::NoFence];
    for &mutant in Mutant::value_variants().iter().filter(|mutant| !second_lines.contains(mutant)) {
        // This one does harm only to a winner that an earlier move has left EQUAL.
        let is_rare = mutant == Mutant::CommitMakesAnHeir;
        let migrations = if is_rare { 60 } else { Scenario::default().migrations };
        let found =
            [(0, false), (2, false), (2, true)].into_iter().find_map(|(faults, everyday)| {
                let mutant = Some(mutant);
                let scenario = |seed| Scenario {
                    seed,
                    migrations,
                    faults,
                    everyday,
                    mutant,
                    ..Scenario::default()
                };
                (1..=1_000).find_map(|seed| {
                    let violation = sim::run(&scenario(seed)).violations.into_iter().next()?;
                    let without = sim::run(&Scenario { mutant: None, ..scenario(seed) });
                    without
                        .violations
                        .is_empty()
                        .then(|| format!("seed {seed}, at most {faults} faults: {violation}"))
                })
            });
        let found = found.unwrap_or_else(|| panic!("{mutant:?} goes unnoticed"));
        println!("{mutant:?}: {found}");
    }
}

/// In this run a race loses its source, and then the heir that a backup has given its packet-ins to.
#[test]
fn a_backup_that_inherits_still_has_what_it_sent_to_the_first_heir() {
    let outcome =
        sim::run(&Scenario { seed: 500_008, faults: 3, trace: true, ..Scenario::default() });
    assert_eq!(outcome.violations, [""; 0]);
    assert!(
        outcome.trace.lines().iter().any(|line| line.contains("Earlier")),
        "another seed is needed"
    );
}

/// In this run the source's log is two migrations behind when a marker comes.
#[test]
#[ignore = "test-all: slow"]
fn a_migration_whose_marker_the_source_has_passed_ends_at_once() {
    let scenario = Scenario { seed: 43, migrations: 60, faults: 0, ..Scenario::default() };
    let outcome = sim::run(&Scenario { trace: true, ..scenario });
    assert_eq!(outcome.violations, [""; 0]);
    let is_abort = |line: &String| line.contains("the marker came before");
    assert!(outcome.trace.lines().iter().any(is_abort), "another seed is needed");
}
