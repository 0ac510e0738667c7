//! Turns what was observed into the rows of an experiment's CSV files.

use super::run::{Ending, Observed};
use super::{Experiment, Run};
use crate::stats::{Summary, median_interval, quantile_of};
use crate::topology::{Network, Place};
use crate::virtual_time::{self, Medium};
use baton_proto::admin::Migration;
use migration::NodeId;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;

/// The results of one run.
#[derive(Debug)]
pub(super) struct Results {
    pub(super) run: RunRow,
    pub(super) migrations: Vec<MigrationRow>,
    pub(super) timeline: Vec<PeriodRow>,
    pub(super) faults: Vec<FaultRow>,
}

/// A row of `runs.csv`.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct RunRow {
    pub(super) case: String,
    pub(super) repetition: u32,
    pub(super) complete: bool,
    pub(super) length_s: f64,
    packet_ins: u64,
    lost: u64,
    repeated: u64,
    response_p50_ms: Option<f64>,
    response_p99_ms: Option<f64>,
    response_max_ms: Option<f64>,
    migrations: usize,
    aborted: usize,
    pub(super) refused: usize,
    pub(super) first_refusal: Option<String>,
    pub(super) load_lag_ms: f64,
}

/// A row of `migrations.csv`.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct MigrationRow {
    case: String,
    repetition: u32,
    id: u64,
    pub(super) time_s: f64,
    switch: String,
    label: String,
    source: u64,
    pub(super) winner: Option<u64>,
    candidates: usize,
    protocol: String,
    outcome: String,
    pub(super) total_us: Option<u64>,
    pub(super) pause_us: Option<u64>,
    invite_us: Option<u64>,
    drain_us: Option<u64>,
    commit_us: Option<u64>,
    take_over_us: Option<u64>,
    predicted_us: Option<u64>,
    held_packet_ins: u64,
    messages: u64,
    reason: String,
    aborted_because: Option<String>,
}

/// A row of `timeline.csv`: the packet-ins that were raised in a period, and that one node has answered, or none.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct PeriodRow {
    case: String,
    repetition: u32,
    pub(super) time_s: f64,
    period_s: f64,
    pub(super) node: Option<u64>,
    pub(super) packet_ins_per_s: f64,
    response_p50_ms: Option<f64>,
    pub(super) response_p99_ms: Option<f64>,
    pub(super) lost: u64,
    pub(super) repeated: u64,
}

/// A row of `faults.csv`.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct FaultRow {
    case: String,
    repetition: u32,
    pub(super) time_s: f64,
    pub(super) event: String,
}

/// A row of `summary.csv`: all runs of one case. The intervals have a confidence of 95 %.
#[derive(Clone, Debug, Default, Serialize)]
#[allow(missing_docs, reason = "docs/experiments.md describes the columns")]
pub struct CaseSummary {
    pub case: String,
    pub runs: usize,
    pub migrations: usize,
    pub aborted: usize,
    pub refused: usize,
    pub total: Times,
    pub pause: Times,
    pub predicted_p50_ms: Option<f64>,
    pub response_p99_ms: Option<f64>,
    pub packet_ins: u64,
    pub lost: u64,
    pub repeated: u64,
}

/// The distribution of a time; empty without samples.
#[derive(Clone, Debug, Default, Serialize)]
#[allow(missing_docs, reason = "the names say it")]
pub struct Times {
    pub p50_ms: Option<f64>,
    pub p50_low_ms: Option<f64>,
    pub p50_high_ms: Option<f64>,
    pub p95_ms: Option<f64>,
    pub p99_ms: Option<f64>,
    pub mean_ms: Option<f64>,
    pub mean_ci95_ms: Option<f64>,
}

#[derive(Default)]
struct Period {
    responses_us: Vec<u64>,
    lost: u64,
    repeated: u64,
}

/// Periods of a timeline, at most.
const PERIODS: u64 = 120;
const SHORTEST_PERIOD_US: u64 = 250_000;
/// In an interrupted run, a packet-in of this last time may still have got its answer, and does not count.
const UNDECIDED: Duration = Duration::from_secs(2);

impl Results {
    pub(super) fn of(experiment: &Experiment, run: Run<'_>, observed: &Observed) -> Self {
        let (case, repetition, complete) =
            (&run.case.name, run.repetition, observed.ending == Ending::Complete);
        let length =
            if complete { observed.length } else { observed.length.saturating_sub(UNDECIDED) };
        let period_us =
            (experiment.duration.as_micros() as u64 / PERIODS).next_multiple_of(SHORTEST_PERIOD_US);
        let mut periods =
            periods(observed, experiment.network.nodes.len() as u64, period_us, length, complete);
        let timeline = periods.iter_mut().map(|(&(start_us, node), period)| {
            period.responses_us.sort_unstable();
            let period_s = period_us.min(length.as_micros() as u64 - start_us) as f64 / 1e6;
            PeriodRow {
                case: case.clone(),
                repetition,
                time_s: start_us as f64 / 1e6,
                period_s,
                node,
                packet_ins_per_s: ((period.responses_us.len() as u64 + period.lost) as f64
                    / period_s
                    * 10.0)
                    .round()
                    / 10.0,
                response_p50_ms: quantile_ms(&period.responses_us, 0.5),
                response_p99_ms: quantile_ms(&period.responses_us, 0.99),
                lost: period.lost,
                repeated: period.repeated,
            }
        });
        let timeline: Vec<_> = timeline.collect();
        let responses = sorted(periods.into_values().flat_map(|period| period.responses_us));
        let began =
            observed.started_at_ms..observed.started_at_ms + observed.length.as_millis() as u64;
        let migrations = observed.migrations.iter().filter(|it| began.contains(&it.started_at_ms));
        let migrations: Vec<_> =
            migrations.map(|it| MigrationRow::of(it, &experiment.network, run, observed)).collect();
        let (lost, done) = (
            timeline.iter().map(|it| it.lost).sum(),
            migrations.iter().filter(|it| it.outcome == "done").count(),
        );
        let fault = |(at, event): &(Duration, String)| FaultRow {
            case: case.clone(),
            repetition,
            time_s: seconds(*at),
            event: event.clone(),
        };
        let run = RunRow {
            case: case.clone(),
            repetition,
            complete,
            length_s: seconds(length),
            packet_ins: responses.len() as u64 + lost,
            lost,
            repeated: timeline.iter().map(|it| it.repeated).sum(),
            response_p50_ms: quantile_ms(&responses, 0.5),
            response_p99_ms: quantile_ms(&responses, 0.99),
            response_max_ms: quantile_ms(&responses, 1.0),
            migrations: done,
            aborted: migrations.len() - done,
            refused: observed.refusals.len(),
            first_refusal: observed.refusals.first().map(ToString::to_string),
            load_lag_ms: ms(observed.lag.as_micros() as u64),
        };
        Self { run, migrations, timeline, faults: observed.faults.iter().map(fault).collect() }
    }
}

/// Sorts the packet-ins by the start of their period, and by the node that answered.
fn periods(
    observed: &Observed,
    nodes: u64,
    period_us: u64,
    length: Duration,
    complete: bool,
) -> BTreeMap<(u64, Option<u64>), Period> {
    let length_us = length.as_micros() as u64;
    let starts = (0..length_us).step_by(period_us as usize);
    let keys =
        starts.flat_map(|start| (1..=nodes).map(Some).chain([None]).map(move |node| (start, node)));
    let mut periods: BTreeMap<_, Period> = keys.map(|key| (key, Period::default())).collect();
    for (ledger, offset) in &observed.ledgers {
        for (raised_us, first, answers) in ledger.packet_ins() {
            let at_us = raised_us.saturating_sub(offset.as_micros() as u64);
            if at_us >= length_us && !complete {
                break;
            }
            // The last packet-ins may be raised a moment after the end.
            let start_us = at_us.min(length_us - 1) / period_us * period_us;
            let period =
                periods.entry((start_us, first.map(|it| it.by).filter(|by| *by > 0))).or_default();
            period.responses_us.extend(first.map(|it| it.at.saturating_sub(raised_us)));
            period.lost += u64::from(answers == 0);
            period.repeated += u64::from(answers > 1);
        }
    }
    periods
}

impl MigrationRow {
    fn of(migration: &Migration, network: &Network, run: Run<'_>, observed: &Observed) -> Self {
        let at = Duration::from_millis(migration.started_at_ms - observed.started_at_ms);
        let dpid = usize::from_str_radix(&migration.dpid, 16).unwrap_or(1);
        let leader = observed
            .leaders
            .iter()
            .rfind(|(since, _)| *since <= at)
            .map_or(1, |(_, leader)| *leader);
        let phases = migration.phases.filter(|_| migration.state == "done");
        Self {
            case: run.case.name.clone(),
            repetition: run.repetition,
            id: migration.id,
            time_s: seconds(at),
            switch: format!("s{dpid}"),
            label: network
                .topology
                .switches
                .get(dpid - 1)
                .map(|it| it.label.clone())
                .unwrap_or_default(),
            source: migration.source,
            winner: migration.winner,
            candidates: migration.candidates.len(),
            protocol: migration.protocol.clone(),
            outcome: migration.state.clone(),
            total_us: phases.map(|it| it.total_us),
            pause_us: phases.map(|it| it.window_us),
            invite_us: phases.map(|it| it.invite_us),
            drain_us: phases.map(|it| it.drain_us),
            commit_us: phases.map(|it| it.commit_us),
            take_over_us: phases.map(|it| it.take_over_us),
            predicted_us: phases
                .and_then(|_| Hops { network, switch: dpid - 1, leader }.predict(migration)),
            held_packet_ins: migration.buffered,
            messages: migration.messages.values().sum(),
            reason: migration.reason.clone(),
            aborted_because: migration.aborted_because.clone(),
        }
    }
}

/// The delays that one migration meets.
struct Hops<'a> {
    network: &'a Network,
    switch: usize,
    leader: u64,
}

impl Hops<'_> {
    /// Returns the time that its hops and its commit take, without processing, disks, queues and slow-downs.
    fn predict(mut self, migration: &Migration) -> Option<u64> {
        let candidates: Vec<_> = migration.candidates.iter().map(|it| NodeId(it.node)).collect();
        let source = NodeId(migration.source);
        let (report, winner) =
            virtual_time::run(migration.protocol.parse().ok()?, source, &candidates, &mut self)?;
        Some(report.phases(source, winner).total_us)
    }
}

impl Medium for Hops<'_> {
    fn arrival_us(
        &mut self,
        from: virtual_time::Place,
        to: virtual_time::Place,
        now_us: u64,
    ) -> u64 {
        let [from, to] = [from, to].map(|place| match place {
            virtual_time::Place::Node(node) => Place::Node(node.0),
            virtual_time::Place::Switch => Place::Switch(self.switch),
        });
        now_us + self.network.delay(from, to).as_micros() as u64
    }

    fn commit_us(&self, by: NodeId) -> u64 {
        self.network.commit_time(by.0, self.leader).as_micros() as u64
    }
}

impl CaseSummary {
    pub(super) fn of(case: &str, all: &[Results]) -> Self {
        let runs = || all.iter().filter(|it| it.run.case == case);
        let times = |of| times_us(case, all, of);
        let tails =
            sorted(runs().filter_map(|it| Some((it.run.response_p99_ms? * 1e3).round() as u64)));
        Self {
            case: case.to_owned(),
            runs: runs().count(),
            migrations: runs().map(|it| it.run.migrations).sum(),
            aborted: runs().map(|it| it.run.aborted).sum(),
            refused: runs().map(|it| it.run.refused).sum(),
            total: Times::of(&times(|it| it.total_us)),
            pause: Times::of(&times(|it| it.pause_us)),
            predicted_p50_ms: quantile_ms(&times(|it| it.predicted_us), 0.5),
            response_p99_ms: quantile_ms(&tails, 0.5),
            packet_ins: runs().map(|it| it.run.packet_ins).sum(),
            lost: runs().map(|it| it.run.lost).sum(),
            repeated: runs().map(|it| it.run.repeated).sum(),
        }
    }
}

/// Returns one time of all migrations of a case, sorted.
pub(super) fn times_us(
    case: &str,
    all: &[Results],
    of: fn(&MigrationRow) -> Option<u64>,
) -> Vec<u64> {
    sorted(all.iter().filter(|it| it.run.case == case).flat_map(|it| &it.migrations).filter_map(of))
}

impl Times {
    fn of(sorted_us: &[u64]) -> Self {
        let (summary, interval) =
            (Summary::of(sorted_us.iter().copied()), median_interval(sorted_us));
        Self {
            p50_ms: quantile_ms(sorted_us, 0.5),
            p50_low_ms: interval.map(|[low, _]| ms(low)),
            p50_high_ms: interval.map(|[_, high]| ms(high)),
            p95_ms: quantile_ms(sorted_us, 0.95),
            p99_ms: quantile_ms(sorted_us, 0.99),
            mean_ms: (summary.n > 0).then(|| ms(summary.mean as u64)),
            mean_ci95_ms: interval.map(|_| ms(summary.ci95 as u64)),
        }
    }
}

fn sorted(values: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut values: Vec<_> = values.collect();
    values.sort_unstable();
    values
}

fn quantile_ms(sorted_us: &[u64], quantile: f64) -> Option<f64> {
    (!sorted_us.is_empty()).then(|| ms(quantile_of(sorted_us, quantile)))
}

fn ms(us: u64) -> f64 {
    us as f64 / 1e3
}

fn seconds(time: Duration) -> f64 {
    time.as_millis() as f64 / 1e3
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::Ledger;
    use baton_proto::admin::{Candidate, Phases};
    use std::path::Path;

    fn results(ending: Ending) -> Results {
        let text = "topology: linear,1\nduration: 3s\ndelays: [{delay: 10ms}, {from: nodes, to: nodes, delay: 20ms}]";
        let (experiment, mut ledger) =
            (Experiment::read(text, Path::new(".")).unwrap(), Ledger::default());
        // The run begins at 5 s on the ledger's clock.
        for (raised_ms, answers) in
            [(5_000, &[1][..]), (5_100, &[2, 1]), (5_300, &[]), (7_900, &[])]
        {
            let number = ledger.raise(raised_ms * 1_000);
            answers
                .iter()
                .for_each(|by| ledger.answered(number, (raised_ms + 20 * by) * 1_000, *by));
        }
        let migration = Migration {
            dpid: "1".to_owned(),
            protocol: "erc".to_owned(),
            state: "done".to_owned(),
            source: 2,
            candidates: vec![Candidate { node: 3, probe_us: None }],
            phases: Some(Phases::default()),
            started_at_ms: 1_500,
            ..Migration::default()
        };
        let observed = Observed {
            ending,
            started_at_ms: 1_000,
            length: experiment.duration,
            ledgers: vec![(ledger, Duration::from_secs(5))],
            migrations: vec![Migration { started_at_ms: 999, ..migration.clone() }, migration],
            refusals: Vec::new(),
            faults: Vec::new(),
            leaders: vec![(Duration::ZERO, 1)],
            lag: Duration::ZERO,
        };
        Results::of(&experiment, experiment.runs()[0], &observed)
    }

    #[test]
    fn each_packet_in_counts_once_in_its_period_and_at_its_node() {
        let Results { run, timeline, .. } = results(Ending::Complete);
        assert_eq!(
            (run.packet_ins, run.lost, run.repeated, run.response_max_ms),
            (4, 2, 1, Some(40.0))
        );
        let busy = timeline
            .iter()
            .filter(|it| it.packet_ins_per_s > 0.0)
            .map(|it| (it.time_s, it.node, it.lost, it.repeated));
        assert_eq!(
            Vec::from_iter(busy),
            [(0.0, Some(1), 0, 0), (0.0, Some(2), 0, 1), (0.25, None, 1, 0), (2.75, None, 1, 0)]
        );
        assert_eq!(
            results(Ending::Interrupted).run.lost,
            1,
            "the last one may have been on its way"
        );
    }

    #[test]
    fn the_prediction_is_the_sum_of_hops_and_the_commit() {
        // Two hops between nodes, four at the switch, and a commit of four hops, which hides the barrier.
        let predicted = results(Ending::Complete)
            .migrations
            .iter()
            .map(|it| it.predicted_us)
            .collect::<Vec<_>>();
        assert_eq!(predicted, [Some((2 * 20 + 4 * 10 + 4 * 20) * 1_000)]);
    }
}
