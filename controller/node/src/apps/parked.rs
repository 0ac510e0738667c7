//! Keeps the applications' state across an orderly restart of a cluster's only node, which has no standby to hold it.
//!
//! The file is read once. After a later crash it would be out of date, and so it would in a cluster that has grown.

use baton_metrics::clock::unix_ms;
use baton_registry::Registry;
use consensus::Consensus;
use openflow::Dpid;
use seat::apps::replica::{Piece, Replica};
use std::collections::BTreeMap;
use std::path::Path;

/// The id of the cluster, and the state of each switch.
type Parked = (u64, BTreeMap<Dpid, Vec<Piece>>);

const FILE: &str = "app-state";

/// Writes the state. The log must have stopped, so that no further event takes effect.
pub(crate) async fn save(dir: &Path, consensus: &Consensus, registry: &Registry) {
    if !registry.apps.is_on() || consensus.status().members.len() > 1 {
        return;
    }
    let mut copies = BTreeMap::new();
    for asked in registry.ask_for_app_states() {
        copies.extend(asked.await.map(|held| (held.dpid, held.replica.copy(None))));
    }
    registry.apps.left.for_each(|dpid, replica| drop(copies.insert(dpid, replica.copy(None))));
    copies.retain(|_, copy| !copy.is_empty());
    if let Err(error) = consensus::write_record(dir, FILE, &(consensus.cluster(), copies)) {
        tracing::error!(%error, "the applications' state is not kept");
    }
}

/// Leaves that state to the next sessions.
pub(crate) fn load(dir: &Path, consensus: &Consensus, registry: &Registry) {
    let parked = consensus::take_record::<Parked>(dir, FILE).unwrap_or_else(|error| {
        // The whole error advises on a node that does not start.
        let error = match error {
            consensus::StoreError::Damaged(damage) => damage.to_string(),
            other => other.to_string(),
        };
        tracing::error!(error, "the applications' state is lost");
        None
    });
    let own = parked.filter(|(cluster, _)| *cluster == consensus.cluster());
    for (dpid, copy) in own.into_iter().flat_map(|(_, copies)| copies) {
        if let Some(replica) = Replica::resume(copy, 1_000 * unix_ms()) {
            registry.apps.left.keep(dpid, replica);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_of_form_12_is_read_once() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(FILE), include_bytes!("app-state-12")).unwrap();
        let take = || consensus::take_record::<Parked>(dir.path(), FILE).unwrap();
        let replica = Replica::resume(take().unwrap().1.remove(&Dpid(1)).unwrap(), 0).unwrap();
        assert_eq!(replica.state("numbering").unwrap().iter().len(), 1);
        assert!(take().is_none());
    }
}
