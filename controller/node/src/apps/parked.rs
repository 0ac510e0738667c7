//! Keeps the applications' state across an orderly restart of a node. It cannot know whether all other holders stop too.
//!
//! They may also go on and change the state, so a node that gets the switch first asks all nodes for a newer one. The file is read
//! once, because after a later crash it would be out of date.

use baton_metrics::clock::unix_ms;
use baton_registry::Registry;
use consensus::Consensus;
use openflow::Dpid;
use seat::apps::replica::{Piece, Replica};
use std::collections::BTreeMap;
use std::path::Path;

/// The id of the cluster, and the state of each switch, which may be empty.
type Parked = (u64, BTreeMap<Dpid, Vec<Piece>>);

const FILE: &str = "app-state";
const DAMAGED: &str = "app-state.damaged";

/// Writes the state. The log must have stopped, so that no further event takes effect.
pub(crate) async fn save(dir: &Path, consensus: &Consensus, registry: &Registry) {
    if !registry.apps.is_on() {
        return;
    }
    // A node without the state of a switch must look for it too.
    let mut copies = consensus
        .read(|state| BTreeMap::from_iter(state.switches().keys().map(|dpid| (*dpid, Vec::new()))));
    for asked in registry.ask_for_app_states() {
        copies.extend(asked.await.map(|held| (held.dpid, held.replica.copy(None))));
    }
    registry.apps.left.for_each(|dpid, replica| drop(copies.insert(dpid, replica.copy(None))));
    if let Err(error) = consensus::write_record(dir, FILE, &(consensus.cluster(), copies)) {
        tracing::error!(%error, "the applications' state is not kept");
    }
}

/// Leaves that state to the next sessions.
pub(crate) fn load(dir: &Path, consensus: &Consensus, registry: &Registry) {
    let own = take(dir).filter(|(cluster, _)| *cluster == consensus.cluster());
    for (dpid, copy) in own.into_iter().flat_map(|(_, copies)| copies) {
        registry.apps.left.keep(dpid, Replica::unpark(copy, 1_000 * unix_ms()));
    }
}

/// Reads the file and removes it, or sets it aside if that fails.
fn take(dir: &Path) -> Option<Parked> {
    consensus::take_record(dir, FILE).unwrap_or_else(|error| {
        // The whole error advises on a node that does not start.
        let error = match error {
            consensus::StoreError::Damaged(damage) => damage.to_string(),
            other => other.to_string(),
        };
        let file = match std::fs::rename(dir.join(FILE), dir.join(DAMAGED)) {
            Ok(()) => format!("is kept as {DAMAGED}"),
            Err(error) => format!("could not be set aside: {error}"),
        };
        tracing::error!(error, "this node has lost the applications' state; the file {file}");
        None
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_of_form_12_is_read_once() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(FILE), include_bytes!("app-state-12")).unwrap();
        let take = || take(dir.path());
        let replica = Replica::resume(take().unwrap().1.remove(&Dpid(1)).unwrap(), 0).unwrap();
        assert_eq!(replica.state("numbering").unwrap().iter().len(), 1);
        assert!(take().is_none() && !dir.path().join(DAMAGED).exists());
    }

    #[test]
    fn a_damaged_file_is_set_aside() {
        let (dir, mut bytes) = (tempfile::tempdir().unwrap(), *include_bytes!("app-state-12"));
        bytes[bytes.len() - 1] ^= 1;
        std::fs::write(dir.path().join(FILE), bytes).unwrap();
        assert!(take(dir.path()).is_none() && !dir.path().join(FILE).exists());
        assert_eq!(std::fs::read(dir.path().join(DAMAGED)).unwrap(), bytes);
    }
}
