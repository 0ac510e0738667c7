//! The leader's alarm about the routers of static routes that do not answer.

use baton_log::Log;
use baton_log::alarms::Alarms;
use baton_registry::Registry;
use network::{Directory, Routing};
use state::{AlarmKind, Subject};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

const ROUND_INTERVAL: Duration = Duration::from_secs(1);
/// Rounds in which a router must be down. The switches need one or two to find the router of a new route.
const ROUNDS: u32 = 4;

/// Keeps the alarm up to date, until the log ends.
pub(crate) async fn run(log: Log, registry: Arc<Registry>, alarms: Alarms) {
    let mut feed = log.feed.only(|changes| changes.policy);
    let mut rounds = BTreeMap::new();
    loop {
        let policy = log.consensus.read(|state| Arc::clone(state.policy()));
        rounds = next_round(&rounds, &policy.routing, &registry.hosts.directory());
        let down: Vec<_> =
            rounds.iter().filter(|(_, n)| **n >= ROUNDS).map(|(via, _)| &**via).collect();
        if down.is_empty() || !log.consensus.leader().borrow().is_me {
            alarms.clear(&Subject::Node(log.id), AlarmKind::RouterDown);
        } else {
            let text =
                format!("these routers do not answer: {}; next: baton route list", down.join(", "));
            alarms.raise(Subject::Node(log.id), AlarmKind::RouterDown, text);
        }
        if !policy.routing.routes.is_empty() {
            sleep(ROUND_INTERVAL).await;
        } else if feed.next().await.is_none() {
            return;
        }
    }
}

/// Returns for how many rounds each router has been down. The only router of a network counts once it has answered, because a file may
/// name it before it exists.
fn next_round(
    before: &BTreeMap<String, u32>,
    routing: &Routing,
    directory: &Directory,
) -> BTreeMap<String, u32> {
    let routers: Vec<_> = routing.routers(directory).collect();
    let mut rounds = BTreeMap::new();
    for network in routers.chunk_by(|(one, _), (next, _)| one.to == next.to) {
        for (route, host) in network {
            let via = route.hop_text();
            let so_far = before.get(&via).copied().or((network.len() > 1).then_some(0));
            rounds.extend(
                host.map(|_| 0).or(so_far.map(|count| count + 1)).map(|count| (via, count)),
            );
        }
    }
    rounds
}
