//! Measures single hand-overs on the experiments' runner, each with delays of its own.

use super::cell::{Cell, Conditions};
use super::draw::Draw;
use super::floor::{Commits, Floor};
use super::plan::Batch;
use super::run::Request;
use super::sample::{Anomalies, Sample};
use super::study::is_sound;
use crate::harness::cluster::Network;
use crate::harness::oracle::Tally;
use crate::harness::proxy::Delay;
use crate::harness::{Cluster, Failure, LONG, Migrated, Tls, VirtualSwitch, cluster};
use baton_lab::runner::{Admin, Runner, Switches};
use hdrhistogram::Histogram;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Measures the hand-overs of one batch.
#[derive(Debug)]
pub(super) struct Bench {
    pub(super) runner: Runner,
    admin: Admin,
    network: Network,
    seed: u64,
    hosts: u64,
    announced: Option<Instant>,
    /// Counts up to the last hand-over's end.
    pub(super) counted: Tally,
}

/// The result of one turn.
#[derive(Debug)]
pub(super) struct TurnResult {
    /// The sample, or why there is none.
    pub(super) sample: Result<Sample, Failure>,
    /// What the oracle counted, with or without a sample.
    pub(super) trouble: Anomalies,
}

impl Bench {
    pub(super) async fn start(batch: &Batch, request: &Request) -> Result<Self, Failure> {
        let network = Network::new(batch.nodes, request.seed);
        let delayed = request.cells.iter().any(|cell| cell.conditions.is_delayed());
        let unsound = request.cells.iter().any(|cell| cell.protocol.name() == "naive");
        let extra = if unsound { "[lab]\nunsafe_protocols = true\n" } else { "" };
        let options = cluster::Options {
            nodes: batch.nodes,
            network: delayed.then(|| network.clone()),
            tls: if batch.tls { Tls::Everywhere } else { Tls::Off },
            place: request.place.clone(),
            baton: request.baton.clone(),
            extra: extra.to_owned(),
            ..cluster::Options::default()
        };
        let cluster = Cluster::start(options).await?;
        let controllers = vec![cluster.controllers()];
        let mut runner = Runner::start(cluster, controllers, request.ovs).await?;
        runner.await_switches(|_, it| it.owner.is_some(), || Ok(())).await?;
        let admin = runner.admin(LONG);
        let (seed, hosts, counted) = (request.seed, batch.hosts, Tally::default());
        let bench = Self { runner, admin, network, seed, hosts, announced: None, counted };
        bench.settled().await?;
        // A node answers nothing before it has probed the ports.
        bench.judge().map(VirtualSwitch::reset_ledger);
        Ok(bench)
    }

    /// Returns the virtual switch. With Open vSwitch, only times are measured.
    fn judge(&self) -> Option<&VirtualSwitch> {
        let Switches::Virtual(switches) = &self.runner.switches else { return None };
        switches.first()
    }

    /// Waits until the switch has all nodes, gets answers, and agrees with the log about its owner.
    pub(super) async fn settled(&self) -> Result<(), Failure> {
        let cluster = &self.runner.cluster;
        let Some(switch) = self.judge() else { return cluster.connected(DPID).await.map(drop) };
        cluster.settled(switch).await?;
        cluster
            .wait_for_switch(DPID, "at its owner", LONG, |it| it.check_owner(switch).is_ok())
            .await
            .map(drop)
    }

    pub(super) fn tally(&self) -> Tally {
        self.judge().map(VirtualSwitch::tally).unwrap_or_default()
    }

    /// Makes one hand-over of a cell, and measures it.
    pub(super) async fn measure(&mut self, cell: &Cell, number: u64) -> TurnResult {
        let sample = self.hand_over(cell, number).await;
        let copies = self.counted.copies;
        let trouble = self.count_anomalies(cell).await;
        let copies = self.counted.copies - copies;
        let sample = sample.map(|sample| Sample { copies, trouble, ..sample });
        TurnResult { sample, trouble }
    }

    /// Keeps the cluster's logs, and returns a description of the anomalies with the logs' path.
    pub(super) fn describe(&mut self, trouble: &Anomalies) -> String {
        let at = self.runner.cluster.keep().map(|path| format!("; logs in {}", path.display()));
        let missing = self.judge().map(VirtualSwitch::missing).unwrap_or_default();
        let Anomalies { lost, twice, reordered } = trouble;
        let at = at.unwrap_or_default();
        format!("{lost} LOST, {twice} TWICE, {reordered} OUT OF ORDER{missing}{at}")
    }

    async fn hand_over(&mut self, cell: &Cell, number: u64) -> Result<Sample, Failure> {
        let at = &cell.conditions;
        self.network.raft().set(delay_of(at.raft_delay_us, at, 1.0, false));
        self.learn_hosts().await?;
        let roles = self.admin.prepare(0, cell.protocol, at.candidates).await?;
        let draw = Draw::of(self.seed, number, at, &roles.targets(cell.protocol.name()));
        if draw.candidates.is_empty() {
            return Err(Failure(format!("nowhere to move the switch: {roles:?}")));
        }
        // A former source asks for its role after its move has ended.
        self.await_switch(ROLES_LIMIT, |it| {
            roles.by_node.iter().all(|(node, role)| it.role(*node) == Some(*role))
        })
        .await;
        self.set_delays(at, roles.owner, &draw);
        self.runner.switches.set_rate(at.rate);
        self.answers(lead(at.rate), at.rate).await?;
        let before = self.before(cell).await?;
        let migrated = self.move_to(&draw.candidates, cell.protocol.name(), &at.rule).await?;
        let floor = self.floor(before).await?;
        self.answers(lead(at.rate), at.rate).await?;
        let sample = Sample::of(&migrated, &draw).map(|sample| Sample { floor, ..sample });
        sample.ok_or_else(|| Failure(format!("migration {} has no times", migrated.id)))
    }

    /// Measures the switch's round trips that a protocol waits for, where they can be, and looks at the commits.
    async fn before(&self, cell: &Cell) -> Result<Option<(u64, Commits)>, Failure> {
        let Switches::Real(bridge) = &self.runner.switches else { return Ok(None) };
        let took = bridge.round_trips(cell.protocol.cost().hops.switch).await?;
        let took_us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        Ok(Some((took_us, Commits::counted(&self.runner.cluster).await?)))
    }

    async fn floor(&self, before: Option<(u64, Commits)>) -> Result<Option<Floor>, Failure> {
        let Some((switch, before)) = before else { return Ok(None) };
        let commit = Commits::counted(&self.runner.cluster).await?.mean_us_since(before);
        Ok(commit.map(|commit| Floor { switch, commit }))
    }

    /// Moves the switch to one of `candidates`; an empty rule is the default of `baton`.
    pub(super) async fn move_to(
        &self,
        candidates: &[u64],
        protocol: &str,
        rule: &str,
    ) -> Result<Migrated, Failure> {
        let candidates: Vec<_> = candidates.iter().map(ToString::to_string).collect();
        let candidates = candidates.join(",");
        let mut how = vec!["--candidates", candidates.as_str(), "--protocol", protocol];
        if !rule.is_empty() {
            how.extend(["--rule", rule]);
        }
        self.runner.cluster.migrate_by(DPID, &how).await
    }

    /// Stops the load, waits for its end, and returns what went wrong since the last time.
    pub(super) async fn count_anomalies(&mut self, cell: &Cell) -> Anomalies {
        self.runner.switches.set_rate(0);
        self.clear_delays();
        self.await_switch(DRAIN_LIMIT, |it| it.waiting() <= self.counted.waiting).await;
        if !is_sound(cell.protocol) {
            // Late duplicates must count for this hand-over.
            sleep(DUPLICATE_WAIT).await;
        }
        let before = self.counted;
        self.counted = self.tally();
        Anomalies::between(&before, &self.counted)
    }

    async fn learn_hosts(&mut self) -> Result<(), Failure> {
        if self.hosts > 0 && self.announced.is_none_or(|at| at.elapsed() > HOSTS_LAST) {
            self.runner.switches.announce(self.hosts).await?;
            self.announced = Some(Instant::now());
        }
        Ok(())
    }

    /// Waits until this many more packet-ins are answered; where none are counted, as long as they take to raise.
    pub(super) async fn answers(&self, more: u64, rate: u64) -> Result<(), Failure> {
        let Some(switch) = self.judge() else {
            sleep(Duration::from_secs_f64(more as f64 / rate.max(1) as f64)).await;
            return Ok(());
        };
        let until = switch.answered() + more;
        self.await_switch(FLOW_LIMIT, |it| it.answered() >= until).await;
        match switch.answered() {
            answered if answered >= until => Ok(()),
            answered => {
                Err(Failure(format!("{answered} answers of {until}, {} wait", switch.waiting())))
            }
        }
    }

    /// Waits until the virtual switch `is_ready`, but no longer than `limit`.
    async fn await_switch(&self, limit: Duration, is_ready: impl Fn(&VirtualSwitch) -> bool) {
        let began = Instant::now();
        while !self.judge().is_none_or(&is_ready) && began.elapsed() < limit {
            sleep(BETWEEN).await;
        }
    }

    /// Sets the delays of one hand-over.
    fn set_delays(&self, at: &Conditions, owner: u64, draw: &Draw) {
        let delays = at.delays;
        self.network.switch().set(delay_of(delays.switch_us, at, 1.0, false));
        if let Some(source) = self.network.node(owner) {
            source.set(delay_of(delays.source_us, at, 1.0, false));
        }
        for drawn in &draw.pool {
            let factor = if drawn.is_slow { at.glitch.factor } else { 1.0 };
            if let Some(target) = self.network.node(drawn.node) {
                target.set(delay_of(delays.target_us, at, factor, drawn.stalls));
            }
        }
    }

    /// Takes all delays away but Raft's.
    pub(super) fn clear_delays(&self) {
        self.network.switch().set(Delay::default());
        self.network.nodes().values().for_each(|node| node.set(Delay::default()));
    }

    /// Returns by how many microseconds arrivals missed their delays.
    pub(super) fn errors_us(&self) -> Histogram<u64> {
        self.network
            .nodes()
            .values()
            .fold(self.network.switch().errors_us(), |all, node| all + node.errors_us())
    }
}

fn delay_of(mean_us: u64, at: &Conditions, factor: f64, stalls: bool) -> Delay {
    Delay {
        mean: Duration::from_micros(mean_us).mul_f64(factor),
        distribution: at.distribution,
        stall: Duration::from_micros(if stalls { at.stall.length_us } else { 0 }),
    }
}

/// Returns how many packet-ins are answered before and after a hand-over: enough to see that they flow.
fn lead(rate: u64) -> u64 {
    if rate == 0 { 0 } else { (rate / 50).clamp(2, 60) }
}

pub(super) const DPID: openflow::Dpid = openflow::Dpid(1);
const BETWEEN: Duration = Duration::from_millis(1);
const ROLES_LIMIT: Duration = Duration::from_millis(300);
const FLOW_LIMIT: Duration = Duration::from_secs(10);
/// A packet-in that waits longer counts as lost.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);
const DUPLICATE_WAIT: Duration = Duration::from_millis(50);
/// Hosts are announced again before they would be forgotten.
const HOSTS_LAST: Duration = Duration::from_secs(120);
