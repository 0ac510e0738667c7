//! Counters of the switches that this node owns, queried at each scrape.

use super::Node;
use crate::operations::Operations;
use baton_metrics::{Counts, RuleCounts};
use baton_registry::{Registry, query_switch};
use openflow::{Dpid, MultipartReplyBody, MultipartRequestBody, PortNo};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Returns the counters of each switch that replies in time.
pub(super) async fn counts(node: &Node) -> Vec<(Dpid, Counts)> {
    let mut queries = JoinSet::new();
    for dpid in owned(node) {
        queries.spawn(timeout(TIMEOUT, query(Arc::clone(&node.registry), dpid)));
    }
    queries.join_all().await.into_iter().filter_map(Result::ok).flatten().collect()
}

/// Returns the same for their rules.
pub(super) async fn rule_counts(node: &Node) -> RuleCounts {
    let (policy, mut queries) =
        (node.consensus.read(|state| Arc::clone(state.policy())), JoinSet::new());
    for dpid in owned(node)
        .into_iter()
        .filter(|dpid| policy.list_of(*dpid).is_some_and(|it| !it.list.is_empty()))
    {
        let (operations, policy) = (Operations::new(node.clone()), Arc::clone(&policy));
        queries
            .spawn(timeout(TIMEOUT, async move { operations.counts_by_name(dpid, &policy).await }));
    }
    queries.join_all().await.into_iter().flatten().flatten().flatten().collect()
}

fn owned(node: &Node) -> Vec<Dpid> {
    node.consensus.read(|state| {
        let owned = state.switches().iter().filter(|(_, switch)| switch.owner == Some(node.id));
        owned.map(|(dpid, _)| *dpid).collect()
    })
}

async fn query(registry: Arc<Registry>, dpid: Dpid) -> Option<(Dpid, Counts)> {
    let ports = query_switch(&registry, dpid, MultipartRequestBody::PortStats(PortNo::ANY));
    let tables = query_switch(&registry, dpid, MultipartRequestBody::Table);
    let (ports, tables) = tokio::join!(ports, tables);
    let mut counts = Counts::default();
    // Refused requests are left out.
    for part in [ports.unwrap_or_default(), tables.unwrap_or_default()].into_iter().flatten() {
        match part {
            MultipartReplyBody::PortStats(ports) => counts.ports.extend(ports),
            MultipartReplyBody::Table(tables) => counts.tables.extend(tables),
            _ => {}
        }
    }
    (!counts.ports.is_empty() || !counts.tables.is_empty()).then_some((dpid, counts))
}

/// Scrapers usually wait 10 s, and a silent switch must not delay the other metrics.
const TIMEOUT: Duration = Duration::from_secs(1);
