//! Hand-overs that the switch interrupts.

use super::common::*;
use testbed::harness::switches::Barriers;

/// How long a winner waits before it reminds its source.
const WAITS_US: u64 = 5_000_000;

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: slow"]
    async fn a_barrier_that_is_refused_delays_nothing_and_doubles_nothing() {
        let lab = start(1).await;
        let switch = &lab.switches[0];
        switch.set_barriers(Barriers::Refused);
        switch.set_rate(300);
        for _ in 0..4 {
            switch.answers(50).await.unwrap();
            let target = lab.another(lab.owner(switch).await.unwrap());
            let moved = lab.cluster.migrate(switch.dpid(), target).await.unwrap();
            let phases = moved.phases.unwrap();
            assert!(phases.total_us < WAITS_US, "it waited for the source: {phases:?}");
        }
        switch.answers(50).await.unwrap();
        exactly_once(&lab).await;
    }
}
