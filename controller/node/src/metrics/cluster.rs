//! Cluster health, as one node sees it at a scrape.

use super::{ByState, Reason, at_zero};
use crate::health::{Problem, Verdict, unconnected};
use migration::ownership::Ownership;
use parking_lot::Mutex;
use prometheus_client::encoding::{EncodeLabelSet, EncodeMetric, MetricEncoder};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};
use std::fmt;
use std::sync::Arc;

#[derive(Debug, Default)]
pub(super) struct Cluster {
    verdict: Family<ByVerdict, Gauge>,
    problems: Family<Reason, Gauge>,
    switches: Family<ByState, Gauge>,
    pub(super) certificates: Certificates,
}

impl Cluster {
    pub(super) fn register(registry: &mut Registry) -> Self {
        let cluster = Self::default();
        let help = "Whether the cluster is healthy, degraded or unhealthy, as this node sees it";
        registry.register("cluster_verdict", help, cluster.verdict.clone());
        let help = "What is wrong in the cluster, as this node sees it";
        registry.register("cluster_problems", help, cluster.problems.clone());
        let help = "Switches that the cluster knows, as this node sees them";
        registry.register("switches", help, cluster.switches.clone());
        let help = "Time until a certificate in use ends";
        let certificates = cluster.certificates.clone();
        registry.register_with_unit("certificate_remaining", help, Unit::Seconds, certificates);
        at_zero(&cluster.verdict, VERDICTS.map(|it| ByVerdict { verdict: it.name() }));
        at_zero(&cluster.problems, REASONS.map(|reason| Reason { reason }));
        at_zero(
            &cluster.switches,
            ["served", "orphaned", "unreachable"].map(|state| ByState { state }),
        );
        cluster
    }

    pub(super) fn show(&self, verdict: Verdict, problems: &[Problem], state: &Ownership) {
        for one in VERDICTS {
            let is_it = one == verdict;
            self.verdict.get_or_create(&ByVerdict { verdict: one.name() }).set(is_it.into());
        }
        for reason in REASONS {
            let count = problems.iter().filter(|problem| name(problem) == reason).count();
            self.problems.get_or_create(&Reason { reason }).set(gauge(count));
        }
        let (orphaned, unreachable) = (state.orphans().count(), unconnected(state).count());
        let served = state.switches().len().saturating_sub(orphaned + unreachable);
        for (what, count) in
            [("served", served), ("orphaned", orphaned), ("unreachable", unreachable)]
        {
            self.switches.get_or_create(&ByState { state: what }).set(gauge(count));
        }
    }
}

const VERDICTS: [Verdict; 3] = [Verdict::Healthy, Verdict::Degraded, Verdict::Unhealthy];

/// Every value that [`name`] returns.
const REASONS: [&str; 16] = [
    "waiting",
    "no-answer",
    "no-leader",
    "no-lease",
    "switch-orphaned",
    "switch-unreachable",
    "node-down",
    "node-left",
    "node-half-removed",
    "node-learning",
    "node-never-registered",
    "broken-rule",
    "alarm",
    "switches-reconnecting",
    "writes-stall",
    "level-rises",
];

fn name(problem: &Problem) -> &'static str {
    match problem {
        Problem::Waits { .. } => "waiting",
        Problem::NoAnswer { .. } => "no-answer",
        Problem::NoLeader(_) => "no-leader",
        Problem::NoLease(_) => "no-lease",
        Problem::Orphan(_) => "switch-orphaned",
        Problem::Unconnected(_) => "switch-unreachable",
        Problem::NodeDown(_) => "node-down",
        Problem::NodeLeft(_) => "node-left",
        Problem::HalfRemoved(_) => "node-half-removed",
        Problem::Learner(_) => "node-learning",
        Problem::NeverRegistered(_) => "node-never-registered",
        Problem::BrokenRule(_) => "broken-rule",
        Problem::Alarm(..) => "alarm",
        Problem::Reconnecting { .. } => "switches-reconnecting",
        Problem::WritesStall { .. } => "writes-stall",
        Problem::LevelRises(_) => "level-rises",
    }
}

fn gauge(count: usize) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

/// The node's current certificates; replaced ones disappear at the next scrape.
#[derive(Clone, Debug, Default)]
pub(super) struct Certificates(Arc<Mutex<Vec<(Certificate, i64)>>>);

impl Certificates {
    pub(super) fn show(&self, left: impl IntoIterator<Item = (String, i64)>) {
        let left = left.into_iter().map(|(certificate, left)| (Certificate { certificate }, left));
        *self.0.lock() = left.collect();
    }
}

impl EncodeMetric for Certificates {
    fn encode(&self, mut encoder: MetricEncoder<'_>) -> Result<(), fmt::Error> {
        let shown = self.0.lock();
        shown.iter().try_for_each(|(label, left)| encoder.encode_family(label)?.encode_gauge(left))
    }

    fn metric_type(&self) -> MetricType {
        MetricType::Gauge
    }

    fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }
}

#[derive(Clone, Debug, EncodeLabelSet, Eq, Hash, PartialEq)]
struct ByVerdict {
    verdict: &'static str,
}

#[derive(Clone, Debug, EncodeLabelSet, Eq, Hash, PartialEq)]
struct Certificate {
    certificate: String,
}
