//! `testbed bench ranking`: migrations to candidates that the cluster ranks, and to random ones, while one node has bursts.
//!
//! A burst takes the processor from the node: it is frozen meanwhile, so that the other nodes of this machine feel nothing.

use super::{Common, start};
use crate::bench::stats::Summary;
use crate::harness::{Context, Failure, LONG_LEASES, Lab, Process};
use serde::Serialize;
use std::convert::Infallible;
use std::time::Duration;
use tokio::time::sleep;
use worlds::seeded::Seeded;

/// What is measured.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Controller nodes
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(3..=9))]
    pub nodes: u64,
    /// Candidates of each migration
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=8))]
    pub candidates: u8,
    /// Migrations of each kind
    #[arg(long, default_value_t = 1_000)]
    pub migrations: u32,
    /// Seconds of bursts before the first migration
    #[arg(long, default_value_t = 16)]
    pub lead_seconds: u64,
    /// Decides the random candidates and the bursts
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// The rest.
    #[command(flatten)]
    pub common: Common,
}

/// From the request to the outcome, in microseconds.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Outcome {
    /// With `--auto`.
    pub ranked_us: Summary,
    /// With random candidates.
    pub random_us: Summary,
}

/// Measures each kind on a cluster of its own: a cluster would learn from the random migrations too.
///
/// The clusters take turns, so that a change of the machine's speed affects both alike.
pub async fn run(options: &Options) -> Result<Outcome, Failure> {
    let mut rng = Seeded::new(options.seed);
    let (ranked, random) = (Subject::start(options).await?, Subject::start(options).await?);
    let [first, second] =
        [ranked.bursty, random.bursty].map(|node| bursts(node, BURST, rng.fork(1)));
    let moves = async {
        sleep(Duration::from_secs(options.lead_seconds)).await;
        let mut waited = [Vec::new(), Vec::new()];
        for _ in 0..options.migrations {
            waited[0].push(ranked.migrate(&format!("--auto={}", options.candidates)).await?);
            let drawn = random.draw(options.candidates, &mut rng);
            waited[1].push(random.migrate(&format!("--candidates={drawn}")).await?);
        }
        Ok::<_, Failure>(waited.map(Summary::of))
    };
    let [ranked_us, random_us] = tokio::select! {
        waited = moves => waited?,
        never = first => match never {},
        never = second => match never {},
    };
    let (ranked, random) = (ranked_us.p99 as f64 / 1e3, random_us.p99 as f64 / 1e3);
    options
        .common
        .output
        .say(format!("p99: {ranked:.1} ms ranked, {random:.1} ms random: {:.2}", ranked / random));
    Ok(Outcome { ranked_us, random_us })
}

/// A cluster with one switch under traffic.
struct Subject {
    lab: Lab,
    leader: u64,
    /// The node that has the bursts.
    bursty: Process,
}

impl Subject {
    async fn start(options: &Options) -> Result<Self, Failure> {
        let lab = start(options.common.baton.clone(), options.nodes, 1, LONG_LEASES).await?;
        let leader = lab.cluster.leader().await?;
        // The lowest number but the leader's: among equal nodes, the ranking prefers it.
        let bursty = lab.cluster.process(if leader == 1 { 2 } else { 1 })?;
        lab.set_rate(RATE);
        Ok(Self { lab, leader, bursty })
    }

    /// Returns random candidates, with commas between them.
    fn draw(&self, count: u8, rng: &mut Seeded) -> String {
        let master = self.lab.switches[0].master();
        let mut others: Vec<_> = self.lab.cluster.ids().filter(|id| master != Some(*id)).collect();
        rng.shuffle(&mut others);
        Vec::from_iter(others.iter().take(count.into()).map(u64::to_string)).join(",")
    }

    /// Moves the switch, and returns the microseconds that this took.
    async fn migrate(&self, how: &str) -> Result<u64, Failure> {
        let result =
            self.lab.cluster.baton_at(self.leader, &["migrate", "s1", how]).await?.done()?;
        result["waited_us"].as_u64().ok_or("it has no waited_us").context("the result of a move")
    }
}

/// Freezes a node for `length` at random times. It may be frozen when this is dropped.
pub(crate) async fn bursts(node: Process, length: Duration, mut rng: Seeded) -> Infallible {
    loop {
        sleep(Duration::from_millis(rng.around(PAUSE_MS))).await;
        node.freeze();
        sleep(length).await;
        node.thaw();
    }
}

const BURST: Duration = Duration::from_millis(40);
/// Mean time between two bursts.
const PAUSE_MS: u64 = 60;
/// Packet-ins a second.
const RATE: u64 = 200;
