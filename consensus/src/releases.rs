//! Keeps this node apart from releases before the last one.
//!
//! Each request names its sender's release, and this node refuses those of an earlier one. Such a node would still answer
//! requests. So while the log is below the last release's level, a pre-vote counts only if its voter is known to be recent: by
//! its answer, or by a request of its own, because the last release names itself only there. Otherwise one upgraded node could
//! be elected, raise the level, and so end all others.

use migration::NodeId;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The release that each node has last named in a request.
#[derive(Debug, Default)]
pub(crate) struct Releases(Mutex<BTreeMap<NodeId, String>>);

/// This node's release.
pub(crate) const OWN: &str = env!("CARGO_PKG_VERSION");
/// The major and the minor number of the last release.
const OLDEST: [u64; 2] = [0, 6];
/// Nodes whose releases are kept.
const MAX_NODES: usize = 4_096;
/// Characters of a release.
const MAX_RELEASE: usize = 32;

impl Releases {
    /// Records the `release` of a request from `node`; fails with the next step if it is too old.
    pub(crate) fn check(&self, node: NodeId, release: &str) -> Result<(), String> {
        let release = &release[..release.floor_char_boundary(MAX_RELEASE)];
        let refusal = (!is_recent(release)).then(|| refusal(node, release));
        let mut known = self.known();
        if known.get(&node).is_none_or(|known| known != release) {
            if known.len() == MAX_NODES {
                known.pop_first();
            }
            known.insert(node, release.to_owned());
            refusal.iter().for_each(|refusal| tracing::warn!("{refusal}"));
        }
        refusal.map_or(Ok(()), Err)
    }

    /// Returns whether `node`, whose answer names the release `answered` or none, is known to be recent.
    pub(crate) fn is_recent(&self, node: NodeId, answered: &str) -> bool {
        if is_recent(answered) {
            return self.check(node, answered).is_ok();
        }
        self.known().get(&node).is_some_and(|release| is_recent(release))
    }

    /// Returns the refusal of a node that is too old, if there is one.
    pub(crate) fn obstacle(&self) -> Option<String> {
        let known = self.known();
        let (node, release) = known.iter().find(|(_, release)| !is_recent(release))?;
        Some(refusal(*node, release))
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<NodeId, String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn is_recent(release: &str) -> bool {
    release.split('.').map(|number| number.parse().unwrap_or(0)).ge(OLDEST)
}

fn refusal(node: NodeId, release: &str) -> String {
    // The first release does not name itself.
    let release = if release.is_empty() { "0.1" } else { release }.escape_debug();
    let [major, minor] = OLDEST;
    format!(
        "node {node} runs Baton {release}, and Baton {OWN} works only beside {major}.{minor} or later; nothing was changed. Next: \
         upgrade all nodes to {major}.{minor} first, or stop all nodes and start Baton {OWN} on their data"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(2);

    #[test]
    fn only_the_last_release_and_later_ones_pass() {
        let passes = |release| Releases::default().check(NODE, release).is_ok();
        assert_eq!(["0.6.0", "0.6.3", OWN, "0.10.0", "1.0.0-rc.1"].map(passes), [true; 5]);
        assert_eq!(["", "0.2.0", "0.5.9", "0", "six"].map(passes), [false; 5]);
    }

    #[test]
    fn a_voter_counts_once_it_has_named_a_recent_release() {
        let releases = Releases::default();
        assert!(!releases.is_recent(NODE, ""));
        let refusal = releases.check(NODE, "0.5.0").unwrap_err();
        assert!(refusal.starts_with("node 2 runs Baton 0.5.0,"), "{refusal}");
        assert_eq!((releases.is_recent(NODE, ""), releases.obstacle()), (false, Some(refusal)));
        assert_eq!((releases.is_recent(NODE, OWN), releases.obstacle()), (true, None));
        releases.check(NodeId(3), "0.6.0").unwrap();
        assert!(releases.is_recent(NodeId(3), ""));
    }
}
