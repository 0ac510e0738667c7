//! Traces of an earlier cluster, which keep an empty node from founding a new one until an operator has decided.

use crate::backup;
use baton_config::Config;
use std::collections::BTreeSet;

/// Returns what an empty node asks its operator, if it finds backups or data of a cluster that is not abandoned.
pub(super) fn objection(config: &Config) -> Option<String> {
    let mut traces = consensus::set_aside_in(&config.data_dir);
    traces.extend(backup::found_in(&consensus::KeptState::Deleted.folder(&config.data_dir)));
    traces.extend(backup::found_in(&config.backup.beside(&config.data_dir).dir));
    let (path, cluster) = traces.iter().rfind(|(_, id)| !config.abandoned.contains(id))?;
    let all = BTreeSet::from_iter(traces.iter().map(|(_, id)| format!("{id:x}")));
    let (path, all) = (path.display(), Vec::from_iter(all));
    Some(format!(
        "an operator: {path} is of cluster {cluster:x}, so no new cluster is founded. To bring that one back, run on one machine: \
         baton snapshot recover {path} --config FILE. To begin with an empty one, restart with cluster.abandoned = {all:?}"
    ))
}
