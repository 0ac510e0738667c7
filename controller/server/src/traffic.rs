//! Counters of the switches that this node owns, asked of them when somebody scrapes.

use super::Node;
use baton_node::metrics::Counts;
use baton_node::registry::{Registry, ask_own};
use openflow::{Dpid, MultipartReplyBody, MultipartRequestBody, PortNo};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Returns what each switch has counted, of those that answer soon.
pub(super) async fn counts(node: &Node) -> Vec<(Dpid, Counts)> {
    let owned: Vec<Dpid> = node.consensus.read(|state| {
        let owned = state.switches().iter().filter(|(_, switch)| switch.owner == Some(node.id));
        owned.map(|(dpid, _)| *dpid).collect()
    });
    let mut asked = JoinSet::new();
    for dpid in owned {
        asked.spawn(timeout(ANSWER_WITHIN, ask(Arc::clone(&node.registry), dpid)));
    }
    asked.join_all().await.into_iter().filter_map(Result::ok).flatten().collect()
}

async fn ask(registry: Arc<Registry>, dpid: Dpid) -> Option<(Dpid, Counts)> {
    let ports = ask_own(&registry, dpid, MultipartRequestBody::PortStats(PortNo::ANY));
    let tables = ask_own(&registry, dpid, MultipartRequestBody::Table);
    let (ports, tables) = tokio::join!(ports, tables);
    let mut counts = Counts::default();
    // What a switch refuses to tell is left out.
    for part in [ports.unwrap_or_default(), tables.unwrap_or_default()].into_iter().flatten() {
        match part {
            MultipartReplyBody::PortStats(ports) => counts.ports.extend(ports),
            MultipartReplyBody::Table(tables) => counts.tables.extend(tables),
            _ => {}
        }
    }
    (!counts.ports.is_empty() || !counts.tables.is_empty()).then_some((dpid, counts))
}

/// Scrapers wait for 10 s as a rule, and other metrics shall not be late for a switch that is silent.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);
