//! The graph of switches, as the log has it now: computed beside the task that applies the log, and shared with all sessions.

use crate::cluster::feed::Feed;
use crate::registry::Registry;
use consensus::{Consensus, News};
use migration::ownership::{Level, Ownership};
use network::Topology;
use std::sync::Arc;
use tokio::sync::watch;

/// Keeps `topology` up to date, until the log ends.
pub(crate) async fn keep(
    consensus: Consensus,
    registry: Arc<Registry>,
    mut feed: Feed,
    topology: watch::Sender<Arc<Topology>>,
) {
    while let Some(news) = feed.next().await {
        if matches!(&news, News::Applied(changes) if !changes.links) {
            continue;
        }
        let (links, paths) = consensus.read(links);
        // Nodes that know of no segments have another tree: until none is left, all have theirs.
        let next = match paths {
            Some(paths) => Topology::with_segments(links, paths),
            None => Topology::new(links),
        };
        let next = next.after(&topology.borrow());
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
