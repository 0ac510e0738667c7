//! Prepares and measures single hand-overs.

use super::bridge::Bridge;
use super::cell::{Cell, Conditions};
use super::draw::Draw;
use super::floor::{Commits, Floor};
use super::plan::Batch;
use super::preparation::{Preparation, Roles};
use super::run::Request;
use super::sample::{Anomalies, Sample};
use super::study::is_sound;
use crate::harness::cluster::Network;
use crate::harness::oracle::Tally;
use crate::harness::proxy::Delay;
use crate::harness::{Failure, Lab, Migrated, Tls, VirtualSwitch, cluster};
use hdrhistogram::Histogram;
use openflow::Role;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Measures the hand-overs of one batch on a lab.
#[derive(Debug)]
pub(super) struct Runner {
    /// Open vSwitch, in place of the virtual switch. Only times are measured with it.
    pub(super) bridge: Option<Bridge>,
    pub(super) lab: Lab,
    network: Network,
    seed: u64,
    hosts: u64,
    announced: Option<Instant>,
    owner: Option<u64>,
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

impl Runner {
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
        let lab = Lab::start(options, u64::from(!request.ovs)).await?;
        let mut bridge = None;
        if request.ovs {
            let folder = lab.cluster.pki().ok().map(|pki| pki.folder("switch-lab"));
            bridge = Some(Bridge::start(&lab.cluster.controllers(), folder.as_deref()).await?);
        }
        let owner = lab.cluster.connected(DPID).await?.owner;
        let (seed, hosts, counted) = (request.seed, batch.hosts, Tally::default());
        Ok(Self { bridge, lab, network, seed, hosts, announced: None, owner, counted })
    }

    /// Waits until the cluster is settled, as far as the switch can tell.
    pub(super) async fn settled(&mut self) -> Result<(), Failure> {
        self.lab.settled().await?;
        self.owner = self.lab.cluster.connected(DPID).await?.owner;
        Ok(())
    }

    /// Makes one hand-over of a cell, and measures it.
    pub(super) async fn measure(&mut self, cell: &Cell, number: u64) -> TurnResult {
        let sample = self.hand_over(cell, number).await;
        if sample.is_err() {
            self.owner = None;
        }
        let copies = self.counted.copies;
        let trouble = self.count_anomalies(cell).await;
        let copies = self.counted.copies - copies;
        let sample = sample.map(|sample| Sample { copies, trouble, ..sample });
        TurnResult { sample, trouble }
    }

    /// Keeps the cluster's logs, and returns a description of the anomalies with the logs' path.
    pub(super) fn describe(&mut self, trouble: &Anomalies) -> String {
        let at = self.lab.cluster.keep().map(|path| format!("; logs in {}", path.display()));
        let missing: String = self.lab.switches.iter().map(VirtualSwitch::missing).collect();
        let Anomalies { lost, twice, reordered } = trouble;
        let at = at.unwrap_or_default();
        format!("{lost} LOST, {twice} TWICE, {reordered} OUT OF ORDER{missing}{at}")
    }

    async fn hand_over(&mut self, cell: &Cell, number: u64) -> Result<Sample, Failure> {
        let at = &cell.conditions;
        self.network.raft().set(delay_of(at.raft_delay_us, at, 1.0, false));
        self.learn_hosts().await?;
        let (owner, draw) = self.prepare(cell, number).await?;
        self.set_delays(at, owner, &draw);
        self.set_rate(at.rate);
        self.answers(lead(at.rate), at.rate).await?;
        let before = self.before(cell).await?;
        let migrated = self.move_to(&draw.candidates, cell.protocol.name(), &at.rule).await?;
        self.owner = migrated.winner;
        let floor = self.floor(before).await?;
        self.answers(lead(at.rate), at.rate).await?;
        let sample = Sample::of(&migrated, &draw).map(|sample| Sample { floor, ..sample });
        sample.ok_or_else(|| Failure(format!("migration {} has no times", migrated.id)))
    }

    /// Measures the switch's round trips that a protocol waits for, where they can be, and looks at the commits.
    async fn before(&self, cell: &Cell) -> Result<Option<(u64, Commits)>, Failure> {
        let Some(bridge) = &self.bridge else { return Ok(None) };
        let took = bridge.round_trips(cell.protocol.cost().hops.switch).await?;
        let took_us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        Ok(Some((took_us, Commits::counted(&self.lab.cluster).await?)))
    }

    async fn floor(&self, before: Option<(u64, Commits)>) -> Result<Option<Floor>, Failure> {
        let Some((switch, before)) = before else { return Ok(None) };
        let commit = Commits::counted(&self.lab.cluster).await?.mean_us_since(before);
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
        self.lab.cluster.migrate_by(DPID, &how).await
    }

    /// Stops the load, waits for its end, and returns what went wrong since the last time.
    pub(super) async fn count_anomalies(&mut self, cell: &Cell) -> Anomalies {
        self.set_rate(0);
        self.clear_delays();
        self.drained(self.counted.waiting).await;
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
            self.announce(self.hosts).await?;
            self.announced = Some(Instant::now());
        }
        Ok(())
    }

    /// Brings the roles about that a protocol needs; returns the owner, and where the switch can move.
    async fn prepare(&mut self, cell: &Cell, number: u64) -> Result<(u64, Draw), Failure> {
        let protocol = cell.protocol.name();
        for _ in 0..MOST_PREPARATIONS {
            let (roles, step) = self.roles_for(protocol, cell.conditions.candidates).await?;
            let Some(Preparation { protocol, target }) = step else {
                let draw = Draw::of(self.seed, number, &cell.conditions, &roles.targets(protocol));
                if draw.candidates.is_empty() {
                    return Err(Failure(format!("nowhere to move the switch: {roles:?}")));
                }
                return Ok((roles.owner, draw));
            };
            let moved = self.move_to(&[target], protocol, "").await?;
            self.owner = moved.winner;
        }
        Err(Failure(format!("{protocol} finds no fitting roles at the switch")))
    }

    /// Returns the roles, and what must be done first; roles on their way get some time to arrive.
    async fn roles_for(
        &mut self,
        protocol: &str,
        targets: usize,
    ) -> Result<(Roles, Option<Preparation>), Failure> {
        let end = Instant::now() + ROLES_LAST;
        loop {
            let roles = self.roles().await?;
            let step = roles.preparation(protocol, targets);
            let owned = matches!(roles.by_node.get(&roles.owner), Some(Role::Master | Role::Equal));
            let ready = owned && step.is_none() && !roles.targets(protocol).is_empty();
            if (ready && self.agrees(&roles).await?) || Instant::now() > end {
                return Ok((roles, step));
            }
            sleep(BETWEEN).await;
        }
    }

    /// Returns whether every node that is `EQUAL` at the switch is also `EQUAL` in the log.
    async fn agrees(&self, roles: &Roles) -> Result<bool, Failure> {
        let peers = roles.by_node.iter().filter(|(node, _)| **node != roles.owner);
        let equals: Vec<u64> =
            peers.filter(|(_, role)| **role == Role::Equal).map(|(node, _)| *node).collect();
        if equals.is_empty() {
            return Ok(true);
        }
        let wanted = self.lab.cluster.switch(DPID).await?.equals;
        Ok(equals.iter().all(|node| wanted.contains(node)))
    }

    async fn roles(&mut self) -> Result<Roles, Failure> {
        let owner = match self.owner {
            Some(owner) => owner,
            None => {
                let seen = self.lab.cluster.switch(DPID).await?;
                seen.owner.ok_or_else(|| Failure("the switch has no owner".to_owned()))?
            }
        };
        self.owner = Some(owner);
        let by_node = match self.roles_at_switch(self.lab.cluster.ids().count() as u64) {
            Some(roles) => roles,
            None => self.roles_at_nodes().await?,
        };
        Ok(Roles { owner, by_node })
    }

    /// Asks the nodes for their roles.
    async fn roles_at_nodes(&self) -> Result<BTreeMap<u64, Role>, Failure> {
        let dpid = DPID.to_string();
        let shown = self.lab.cluster.call(&["switch", "show", &dpid]).await?;
        let seats = shown["seats"].as_array().cloned().unwrap_or_default();
        let role = |seat: &serde_json::Value| {
            let role = match seat["session"]["role"].as_str()? {
                "master" => Role::Master,
                "slave" => Role::Slave,
                "equal" => Role::Equal,
                _ => return None,
            };
            Some((seat["node"].as_u64()?, role))
        };
        Ok(seats.iter().filter_map(role).collect())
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
const MOST_PREPARATIONS: usize = 6;
const BETWEEN: Duration = Duration::from_millis(2);
const ROLES_LAST: Duration = Duration::from_millis(300);
const DUPLICATE_WAIT: Duration = Duration::from_millis(50);
/// Hosts are announced again before they would be forgotten.
const HOSTS_LAST: Duration = Duration::from_secs(120);
