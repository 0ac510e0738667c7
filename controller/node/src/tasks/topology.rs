//! Computes the switch graph from the log, outside the task that applies entries, and shares it with all sessions.

use crate::cluster::feed::Feed;
use crate::registry::Registry;
use consensus::{Consensus, StateChange};
use migration::ownership::{Level, Ownership};
use network::Topology;
use std::sync::Arc;
use tokio::sync::watch;

/// Keeps `topology` up to date, until the log ends.
pub(crate) async fn run(
    consensus: Consensus,
    registry: Arc<Registry>,
    mut feed: Feed,
    topology: watch::Sender<Arc<Topology>>,
) {
    while let Some(change) = feed.next().await {
        if matches!(&change, StateChange::Applied(changes) if !changes.links) {
            continue;
        }
        let ((links, paths), unattended) =
            consensus.read(|state| (links(state), state.unattended()));
        // Releases without segments compute another tree, so all nodes use that one until the level rises.
        let next = match paths {
            Some(paths) => Topology::with_segments(links, paths),
            None => Topology::new(links),
        };
        let next = next.with_unattended(unattended).after(&topology.borrow());
        topology.send_replace(Arc::new(next));
        registry.nudge_all();
    }
}

type Links = Vec<network::Link>;

/// Returns the cables, and the links that only beacons cross, if all nodes know of those.
fn links(state: &Ownership) -> (Links, Option<Links>) {
    let knows_segments = state.level() >= Level::SECOND;
    let paths = || state.paths().iter().copied().collect();
    (state.links().iter().copied().collect(), knows_segments.then(paths))
}
