//! Keeps this node apart from releases before the last one.
//!
//! Each request names its sender's release, and this node refuses those of an earlier one. Such a node would still answer
//! requests. So while the log is below the last release's level, a pre-vote counts only if its voter is known to be recent: by
//! its answer, or by a request of its own, because the last release names itself only there. Otherwise one upgraded node could
//! be elected, and all others would lose their leases.

use migration::NodeId;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The release that each node has last named in a request.
#[derive(Debug, Default)]
pub(crate) struct Releases(Mutex<BTreeMap<NodeId, String>>);

/// A node whose release is too old to work beside this one.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("node {node} runs Baton {release}, and Baton {OWN} works only beside 0.6 or later")]
pub struct OldPeer {
    node: NodeId,
    release: String,
}

impl OldPeer {
    /// What an operator does about it.
    pub const NEXT: &str =
        "upgrade all nodes to 0.6 first, or stop all nodes and start 0.7 on their data";

    /// Returns `node` if its `release` is too old. The first release does not name itself.
    pub fn of(node: NodeId, release: &str) -> Option<Self> {
        let name = if release.is_empty() { "0.1" } else { release };
        (!is_recent(release)).then(|| Self { node, release: name.escape_debug().to_string() })
    }
}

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
        let refusal = OldPeer::of(node, release)
            .map(|old| format!("{old}; nothing was changed. Next: {}", OldPeer::NEXT));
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

    /// Returns a node that is too old, if there is one.
    pub(crate) fn old_peer(&self) -> Option<OldPeer> {
        self.known().iter().find_map(|(node, release)| OldPeer::of(*node, release))
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<NodeId, String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn is_recent(release: &str) -> bool {
    release.split('.').map(|number| number.parse().unwrap_or(0)).ge(OLDEST)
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
        let old = OldPeer { node: NODE, release: "0.5.0".to_owned() };
        assert_eq!(refusal, format!("{old}; nothing was changed. Next: {}", OldPeer::NEXT));
        assert_eq!((releases.is_recent(NODE, ""), releases.old_peer()), (false, Some(old)));
        assert_eq!((releases.is_recent(NODE, OWN), releases.old_peer()), (true, None));
        releases.check(NodeId(3), "0.6.0").unwrap();
        assert!(releases.is_recent(NodeId(3), ""));
    }
}
