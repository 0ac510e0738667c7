//! The experiments with many switches, each in a short form.

use super::common::*;
use testbed::bench::fleet::{Common, drain, idle, pool, race, ranking};

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: judges timing"]
    async fn idle_nodes_wake_about_as_often_as_those_of_the_last_release() {
        let options = idle::Options {
            switches: 0,
            seconds: 3,
            against: released::LAST.to_owned(),
            common: Common::default(),
        };
        let costs = idle::run(&options).await.unwrap();
        assert!(costs.now.wake_ups_per_s < 1.25 * costs.released.wake_ups_per_s, "{costs:?}");
    }

    /// `figures.sh times` has the pool of 32 nodes and 2,000 switches, which needs an optimised build.
    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: judges timing"]
    async fn a_pool_of_7_nodes_and_20_switches_stays_healthy() {
        let options = pool::Options {
            nodes: 7,
            switches: 20,
            controllers: 3,
            seconds: 1,
            long_leases: true,
            common: Common::default(),
        };
        let outcome = pool::run(&options).await.unwrap();
        assert!(outcome.is_good(), "{outcome:?}");
    }

    /// The simulator's tests judge what these two measure.
    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn the_benchmarks_of_drains_and_rankings_run() {
        let common = Common::default;
        let options =
            drain::Options { switches: vec![30], rate: 30, parallel: 64, common: common() };
        let drained = &drain::run(&options).await.unwrap()[0];
        assert!(drained.moved > 0 && drained.report.lost == 0, "{drained:?}");
        let options = ranking::Options {
            nodes: 3,
            candidates: 1,
            migrations: 4,
            lead_seconds: 0,
            seed: 1,
            common: common(),
        };
        let waited = ranking::run(&options).await.unwrap();
        assert!(waited.ranked_us.mean > 0.0 && waited.random_us.mean > 0.0, "{waited:?}");
    }

    /// The short form is `races.rs` of the crate `worlds`.
    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: judges timing on three clusters"]
    async fn a_far_frozen_or_overloaded_loser_delays_no_race() {
        let options = race::Options {
            nodes: vec![3, 5, 9],
            migrations: 15,
            rule: Default::default(),
            common: Common::default(),
        };
        let rows = race::run(&options).await.unwrap();
        assert!(rows.len() == 15 && rows.iter().all(race::Row::holds), "{rows:?}");
    }
}
