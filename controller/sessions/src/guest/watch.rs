//! Sums up how the guest serves the node's switches, as metrics and an alarm.

use baton_log::alarms::Alarms;
use baton_metrics::Metrics;
use baton_registry::Registry;
use guest::{State, TICK_EVERY};
use migration::NodeId;
use state::{AlarmKind, Subject};
use std::net::SocketAddr;
use std::sync::Arc;

/// Updates both for the life of the process. Only a node with a guest runs it.
pub async fn run(
    node: NodeId,
    address: SocketAddr,
    registry: Arc<Registry>,
    metrics: Metrics,
    alarms: Alarms,
) {
    loop {
        tokio::time::sleep(TICK_EVERY).await;
        let views = registry.guests();
        let behind = views.iter().map(|view| view.behind).max().unwrap_or_default();
        metrics.guests().show(views.iter().map(|view| view.state), behind);
        let away = || views.iter().filter(|view| view.state >= State::Behind);
        let Some(worst) = away().max_by_key(|view| view.state) else {
            alarms.clear(&Subject::Node(node), AlarmKind::GuestAway);
            continue;
        };
        let which = if away().count() == views.len() { "any switch" } else { "some switches" };
        let text = format!(
            "its guest at {address} is {} ({}), so the node cannot take {which}; check that the guest runs, and read its log",
            worst.state.name(),
            worst.why,
        );
        alarms.raise(Subject::Node(node), AlarmKind::GuestAway, text);
    }
}
