//! Computes the switch graph from the log, outside the task that applies entries, and shares it with all sessions.

use crate::cluster::feed::Feed;
use crate::registry::Registry;
use consensus::{Consensus, StateChange};
use migration::ownership::Level;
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
        let (links, paths, level, unattended, spares) = consensus.read(|state| {
            let links = Vec::from_iter(state.links().iter().copied());
            let paths = Vec::from_iter(state.paths().iter().copied());
            (links, paths, state.level(), state.unattended(), state.spares())
        });
        // Releases without segments compute another tree, so all nodes use that one until the level rises.
        let next = match level >= Level::SECOND {
            true => Topology::with_segments(links, paths),
            false => Topology::new(links),
        };
        let next = next.with_unattended(unattended).with_spares(spares).after(&topology.borrow());
        topology.send_replace(Arc::new(next));
        registry.nudge_all();
    }
}
