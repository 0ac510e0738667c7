use super::common::*;
use migration::Protocol;
use testbed::bench::environment::Environment;
use testbed::bench::handover::{Cell, Conditions, Delays, Outcome, Request, figure, run, table};
use testbed::bench::load::{self, Mode, Plan, Shape, Version};

/// A dozen moves, a half of them without delays, under 500 packet-ins a second. One more needs other roles first.
fn request() -> Request {
    let cell = |delays| {
        let conditions = Conditions { delays, rate: 500, ..Conditions::default() };
        Cell { study: "own", protocol: Protocol::Erc, conditions }
    };
    Request {
        cells: vec![
            cell(DELAYS),
            cell(Delays::default()),
            Cell { protocol: Protocol::ErcE2sS2e, ..cell(Delays::default()) },
        ],
        migrations: vec![6, 6, 1],
        seed: 1,
        baton: None,
        place: None,
        ovs: false,
        virtual_time: false,
        crashes: 0,
        environment: Environment::here("disk", "virtual switch"),
    }
}

const DELAYS: Delays = Delays { source_us: 3_000, target_us: 5_000, switch_us: 2_000 };

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: judges timing"]
    async fn a_tiny_bench_loses_nothing_and_no_hop_escapes_its_delay() {
        let outcome: Outcome = run(&request(), |_| ()).await.unwrap();
        assert!(outcome.is_good(), "{}", table::verdict(&outcome));
        assert_eq!((outcome.migrations, outcome.failed), (13, 0));
        assert!(outcome.answered > 100, "{}", outcome.answered);

        let [delayed, rest, _] = &outcome.cells[..] else { panic!("three cells were asked for") };
        // 2 dS + 3 dT + 3 dW, the hops of the table: none can be faster than its delay.
        let least = *delayed.totals_us.iter().min().unwrap();
        assert!(least >= 27_000, "a message was not delayed: {least} us");
        let probe = *delayed.probes_us.iter().min().unwrap();
        assert!(probe >= 10_000, "the probe takes each delay once: {probe} us");
        assert_eq!((delayed.probes_us.len(), rest.totals_us.len()), (6, 6));
        assert_eq!(delayed.beyond.map(|beyond| beyond.computed_us), Some(27_000.0));
        assert!(figure::figures(&outcome).iter().any(|figure| figure.name == "own-phases"));
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: starts real nodes"]
    async fn the_generator_keeps_standbys_in_step() {
        let cluster = start_cluster(long_leases()).await;
        let plan = Plan {
            controllers: cluster.controllers(),
            mode: Mode::Latency,
            version: Version::V1_3,
            switches: 2,
            shape: Shape { hosts: 100, ..Shape::default() },
            seconds: 1,
            threads: 1,
            processor: None,
            tls: None,
        };
        let outcome = tokio::task::spawn_blocking(move || load::run(&plan)).await.unwrap().unwrap();
        // An owner sends a checkpoint for every 32 answers only if its first one has returned.
        let packet_ins = outcome.copies / 2;
        assert!(packet_ins >= 200 && outcome.checkpoints >= packet_ins / 64, "{outcome:?}");
        assert_eq!(cluster.total("baton_delivery_gaps_total").await.unwrap(), 0.0);
    }
}
