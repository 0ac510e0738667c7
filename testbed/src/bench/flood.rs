//! One switch floods its controller: what the others notice, what is answered in all, and what a migration takes.
//!
//! ```text
//!   processor P      node 1, which owns every emulated switch
//!   processor P + 1  the generator, the virtual switch that is moved to and fro, the other nodes
//!
//!   a round:  capacity   the others send as much as they can, in equal parts     C packet-ins a second
//!             calm       all of them ask for a little
//!             flood      the same, and one sends 10 times its share, 10 C / N
//! ```
//!
//! All parts of a round are of the same processes, one after the other; rounds are repeated. What is compared are
//! parts of one round, and the median of the rounds counts.

use crate::bench::environment::Environment;
use crate::bench::load::paced::{FULL, Measurement, Pace, PacedSwitches};
use crate::bench::load::{Mode, Plan, Shape, Version};
use crate::harness::{Cluster, Context, Failure, LONG, VirtualSwitch, cluster, switches};
use serde::Serialize;
use std::path::PathBuf;
use std::time::Duration;

/// The parameters.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    /// Emulated switches, of which one floods.
    pub switches: usize,
    /// Packet-ins a second that each raises otherwise.
    pub pace: u64,
    /// How many times its share one asks for in a flood.
    pub times: f64,
    /// Rounds.
    pub rounds: usize,
    /// Seconds of each part of a round.
    pub seconds: u64,
    /// Migrations in each part of a round.
    pub migrations: usize,
    /// Processor of the node; the generator has the next. Nothing is pinned without.
    pub processor: Option<usize>,
    /// TOML to append to every node's configuration.
    pub extra: String,
    /// The `baton` executable; the one beside this executable if not given.
    pub baton: Option<PathBuf>,
}

/// The result.
#[derive(Clone, Debug, Serialize)]
pub struct Outcome {
    /// The machine and the build.
    pub environment: Environment,
    /// Emulated switches, of which one flooded.
    pub switches: usize,
    /// Packet-ins a second that each raised otherwise.
    pub pace: u64,
    /// The others' 99th percentile in a flood, in terms of that without: the median of all rounds.
    pub p99_ratio: f64,
    /// The same of the median time.
    pub p50_ratio: f64,
    /// What is answered in all in a flood, in terms of the capacity.
    pub goodput_ratio: f64,
    /// The time of a migration in a flood, in terms of that without: of the medians of all rounds.
    pub migration_ratio: f64,
    /// Packet-ins that were shed, all in all.
    pub shed: u64,
    /// Packet-ins of others than the flooder that had no answer at the end of a part.
    pub unanswered: u64,
    /// Every round.
    pub samples: Vec<Round>,
}

/// The parts of one round.
#[derive(Clone, Debug, Serialize)]
pub struct Round {
    /// Answers a second while the others send as much as they can.
    pub capacity: f64,
    /// All ask for a little.
    pub calm: Part,
    /// One floods.
    pub flood: Part,
}

/// What was seen in a part of a round.
#[derive(Clone, Debug, Serialize)]
pub struct Part {
    /// Time to an answer of the others, in nanoseconds: the median and the 99th percentile.
    pub p50_ns: u64,
    /// See above.
    pub p99_ns: u64,
    /// Answers a second to the others, all together.
    pub others: f64,
    /// Answers a second to the one.
    pub flooder: f64,
    /// Packet-ins a second that it raised.
    pub offered: f64,
    /// Packet-ins that were shed.
    pub shed: u64,
    /// Times of migrations, in microseconds.
    pub migrations_us: Vec<u64>,
    #[serde(skip)]
    unanswered: u64,
}

impl Outcome {
    /// Returns whether only the flooding switch lost packet-ins.
    pub fn is_good(&self) -> bool {
        // What was raised in the last moment is on its way.
        let raised = self.pace * self.switches as u64 * self.samples.len() as u64;
        self.unanswered <= raised / 10 + 10
    }
}

/// Runs it.
pub(crate) async fn run(request: &Request, tell: impl Fn(String)) -> Result<Outcome, Failure> {
    let (extra, baton) = (request.extra.clone(), request.baton.clone());
    let options = cluster::Options { extra, baton, ..Default::default() };
    let cluster = Cluster::start_pinned(options, request.processor).await?;
    let moving = VirtualSwitch::start(switches::Options::new(MOVING, cluster.controllers()));
    moving.ready(LONG).await?;
    moving.set_rate(MOVING_PACE);
    let plan = plan(request, &cluster);
    let paced = blocking(move || PacedSwitches::start(&plan)).await??;
    let paced = std::sync::Arc::new(paced);
    let mut samples = vec![];
    for number in 0..request.rounds {
        let round = round(request, &cluster, &paced, &moving).await?;
        tell(summary(number + 1, request, &round));
        samples.push(round);
    }
    if paced.is_broken() {
        return Err(Failure("a connection has ended".to_owned()));
    }
    Ok(outcome(request, samples))
}

fn plan(request: &Request, cluster: &Cluster) -> Plan {
    Plan {
        controllers: vec![cluster.openflow(MEASURED)],
        mode: Mode::Latency,
        version: Version::V1_3,
        switches: request.switches,
        shape: Shape { hosts: HOSTS, ..Shape::default() },
        seconds: request.seconds,
        threads: 1,
        processor: request.processor.map(|first| first + 1),
        tls: None,
    }
}

async fn round(
    request: &Request,
    cluster: &Cluster,
    paced: &std::sync::Arc<PacedSwitches>,
    moving: &VirtualSwitch,
) -> Result<Round, Failure> {
    let usual = Pace { flooder: request.pace, others: request.pace };
    paced.go(Pace { flooder: 0, others: FULL });
    tokio::time::sleep(SETTLE).await;
    let watching = paced.clone();
    let all = blocking(move || watching.watch(CAPACITY)).await?;
    paced.go(Pace { flooder: 0, others: 0 });
    tokio::time::sleep(SETTLE).await;
    let calm = part(request, cluster, paced, moving, usual).await?;
    let share = all.others / request.switches as f64;
    let flooder = (share * request.times) as u64;
    let flood = part(request, cluster, paced, moving, Pace { flooder, ..usual }).await?;
    paced.go(usual);
    tokio::time::sleep(SETTLE).await;
    Ok(Round { capacity: all.others, calm, flood })
}

/// Sets the rates, then measures the other switches' latency and the time of migrations.
async fn part(
    request: &Request,
    cluster: &Cluster,
    paced: &std::sync::Arc<PacedSwitches>,
    moving: &VirtualSwitch,
    pace: Pace,
) -> Result<Part, Failure> {
    paced.go(pace);
    tokio::time::sleep(SETTLE).await;
    let before = shed(cluster).await?;
    let (watching, time) = (paced.clone(), Duration::from_secs(request.seconds));
    let Measurement { latency_ns, others, unanswered, flooder, offered } =
        blocking(move || watching.watch(time)).await?;
    let mut migrations_us = vec![];
    for _ in 0..request.migrations {
        let owner = cluster.switch(moving.dpid()).await?.owner;
        let target = if owner == Some(MEASURED) { MEASURED + 1 } else { MEASURED };
        let moved = cluster.migrate(moving.dpid(), target).await?;
        migrations_us.extend(moved.phases.map(|phases| phases.total_us));
    }
    let shed = shed(cluster).await? - before;
    let (p50_ns, p99_ns) = (latency_ns.p50, latency_ns.p99);
    Ok(Part { p50_ns, p99_ns, others, flooder, offered, shed, migrations_us, unanswered })
}

/// Returns how many packet-ins the measured node has shed.
async fn shed(cluster: &Cluster) -> Result<u64, Failure> {
    Ok(cluster.metric(MEASURED, "baton_packet_ins_shed_total").await? as u64)
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Failure> {
    tokio::task::spawn_blocking(work).await.context("the generator")
}

fn summary(number: usize, request: &Request, round: &Round) -> String {
    let Round { capacity, calm, flood } = round;
    let us = |ns: u64| ns as f64 / 1_000.0;
    format!(
        "{number}/{}: capacity {capacity:.0}; others' p50 {:.0} and p99 {:.0} us, in a flood {:.0} and {:.0}; \
         {:.0} offered, {:.0} answered, {} shed; a migration {} us, in a flood {}",
        request.rounds,
        us(calm.p50_ns),
        us(calm.p99_ns),
        us(flood.p50_ns),
        us(flood.p99_ns),
        flood.offered,
        flood.flooder,
        flood.shed,
        median(calm.migrations_us.iter().map(|us| *us as f64)),
        median(flood.migrations_us.iter().map(|us| *us as f64)),
    )
}

fn outcome(request: &Request, samples: Vec<Round>) -> Outcome {
    let ratio = |of: fn(&Part) -> f64| {
        median(samples.iter().map(|round| of(&round.flood) / of(&round.calm).max(1.0)))
    };
    let answered = |part: &Part| part.others + part.flooder;
    let goodput = samples.iter().map(|round| answered(&round.flood) / round.capacity.max(1.0));
    let times = |of: fn(&Round) -> &Part| {
        median(samples.iter().flat_map(|round| &of(round).migrations_us).map(|us| *us as f64))
    };
    let parts = || samples.iter().flat_map(|round| [&round.calm, &round.flood]);
    Outcome {
        environment: Environment::here("disk", "emulated"),
        switches: request.switches,
        pace: request.pace,
        p99_ratio: ratio(|part| part.p99_ns as f64),
        p50_ratio: ratio(|part| part.p50_ns as f64),
        goodput_ratio: median(goodput),
        migration_ratio: times(|round| &round.flood) / times(|round| &round.calm).max(1.0),
        shed: parts().map(|part| part.shed).sum(),
        unanswered: parts().map(|part| part.unanswered).sum(),
        samples,
    }
}

/// Returns the median, 0 of nothing.
fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or_default()
}

/// The node that is measured.
const MEASURED: u64 = 1;
/// The switch that is moved, and packet-ins a second that it raises.
const MOVING: u64 = 0xb0_0000;
const MOVING_PACE: u64 = 200;
const HOSTS: usize = 100;
/// How long a pace lasts before it is looked at.
const SETTLE: Duration = Duration::from_millis(1_500);
const CAPACITY: Duration = Duration::from_secs(2);

#[cfg(test)]
mod tests {
    use super::*;

    fn part(p99_ns: u64, flooder: f64, migrations_us: &[u64]) -> Part {
        Part {
            p50_ns: 100,
            p99_ns,
            others: 10.0,
            flooder,
            offered: 1_000.0,
            shed: 7,
            migrations_us: migrations_us.to_vec(),
            unanswered: 0,
        }
    }

    #[test]
    fn ratios_are_medians_of_rounds() {
        let round = |p99_ns| Round {
            capacity: 200.0,
            calm: part(1_000, 1.0, &[100, 300, 200]),
            flood: part(p99_ns, 180.0, &[300, 100, 500]),
        };
        let request = Request {
            switches: 16,
            pace: 1_000,
            times: 10.0,
            rounds: 3,
            seconds: 1,
            migrations: 3,
            processor: None,
            extra: String::new(),
            baton: None,
        };
        let outcome = outcome(&request, [1_100, 9_000, 1_000].map(round).to_vec());
        assert_eq!((outcome.p99_ratio, outcome.p50_ratio), (1.1, 1.0));
        assert_eq!((outcome.goodput_ratio, outcome.migration_ratio), (0.95, 1.5));
        assert_eq!((outcome.shed, outcome.is_good()), (42, true));
    }
}
