//! Declared state under hand-overs and faults: each run ends only once every switch has what is declared for it.

use worlds::sim::{self, Scenario};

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
