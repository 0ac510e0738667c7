//! Traces of an earlier cluster, which keep an empty node from founding a new one until an operator has decided.

use crate::backup;
use baton_config::{ByName, Config};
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

/// Records beside the configuration that its founders have a cluster. That outlasts the data directory.
pub(super) fn note_founding(by_name: &ByName) {
    let text = "The founders in this configuration have a cluster, and start no second one while this file exists.\n";
    if let Some(file) = by_name.founded.as_ref().filter(|file| !file.exists())
        && let Err(error) = std::fs::write(file, text)
    {
        let file = file.display();
        tracing::warn!(%file, %error, "the bootstrap stays on; next: delete cluster.founders");
    }
}

/// Returns what an empty node asks its operator, if it finds that record.
pub(super) fn former_founding(by_name: &ByName) -> Option<String> {
    let file = by_name.founded.as_ref().filter(|file| file.exists())?.display();
    Some(format!(
        "an operator: these founders have had a cluster, so no new one is founded. To bring it back, start one of its other \
         nodes, or recover a snapshot. To begin with an empty one, delete {file} and restart"
    ))
}
