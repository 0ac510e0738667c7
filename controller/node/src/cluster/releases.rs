//! Which release each node runs, and when the cluster's level can rise.
//!
//! ```text
//!  node 1 (0.6)     node 2 (0.7)     node 3 (0.7, leads)
//!     |                 |==== stream for hand-overs: "0.7, level 7" ===>|
//!     |==== "0.6, level 6" ============================================>|   the cluster stays at 6
//!     x (restarts as 0.7)                                               |
//!     |==== "0.7, level 7" ============================================>|   all members support 7: Op::Raise(7)
//! ```
//!
//! A node announces its release on each new stream. The announcement expires with the stream, since the node may be downgraded.
//! The leader needs a current announcement from every member, so a member that is down blocks the raise. A member that has
//! never run has no data to go back to, and blocks it only for a moment.
//!
//! This concerns only the step from the last release. `consensus` raises a new cluster, and one from an earlier release.

use baton_log::Log;
use baton_metrics::clock::next_round;
use baton_proto::peer;
use migration::NodeId;
use network::{Mode, PolicyChange};
use parking_lot::Mutex;
use state::{Level, Op, Ownership};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::Notify;
use tonic::Status;

/// A release, as announced to other nodes.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Release {
    /// Its number.
    pub version: String,
    /// The highest cluster level that it supports.
    pub supports: Level,
}

impl Release {
    /// Returns the release of this program.
    pub fn own() -> Self {
        Self { version: env!("CARGO_PKG_VERSION").to_owned(), supports: Level::NEWEST }
    }

    /// Returns the first release, which sends no announcement.
    pub(crate) fn first() -> Self {
        Self { version: "0.1.0".to_owned(), supports: Level::FIRST }
    }

    /// Refuses a `node` of this release that would join a cluster at `level`, if it is too old.
    pub(crate) fn check_joins(&self, node: impl Display, level: Level) -> Result<(), Status> {
        if self.supports >= level {
            return Ok(());
        }
        Err(Status::failed_precondition(format!(
            "the cluster is at level {level}, and Baton {}, which node {node} runs, supports levels up to {}: nothing has \
             changed; next: start it with Baton {} or later",
            self.version,
            self.supports,
            Self::own().version
        )))
    }

    /// Decodes an announcement, or its absence.
    pub(crate) fn from_wire(release: Option<&peer::Release>) -> Self {
        let Some(peer::Release { version, supports }) = release else { return Self::first() };
        let version =
            version.chars().filter(|char| char.is_ascii_graphic()).take(MAX_VERSION).collect();
        Self { version, supports: Level((*supports).max(Level::FIRST.0)) }
    }
}

impl From<Release> for peer::Release {
    fn from(Release { version, supports }: Release) -> Self {
        Self { version, supports: supports.0 }
    }
}

/// A cheap handle to the releases that other nodes have announced.
#[derive(Clone, Debug, Default)]
pub struct Releases(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    announced: Mutex<Announcements>,
    streams: AtomicU64,
    /// Whether this node has founded a cluster that is to begin in switched mode.
    starts_switched: AtomicBool,
    changed: Notify,
}

/// Each node's last release, with the id of the stream that announced it while that is open.
type Announcements = BTreeMap<NodeId, (Option<u64>, Release)>;

/// An inbound stream. Dropping it withdraws its announcements.
#[derive(Debug)]
pub(crate) struct Stream {
    releases: Releases,
    id: u64,
}

impl Releases {
    /// Returns what `node` runs, if it has a stream to this one.
    pub fn of(&self, node: NodeId) -> Option<Release> {
        let (stream, release) = self.0.announced.lock().get(&node).cloned()?;
        stream.map(|_| release)
    }

    /// Returns whether the level is about to rise: none of the `others` is known to be too old, or down.
    pub fn is_raise_due(
        &self,
        state: &Ownership,
        mut others: impl Iterator<Item = NodeId>,
    ) -> bool {
        let blocks = |node| {
            let is_down = state.nodes().get(&node).is_some_and(|record| !record.is_up());
            match self.0.announced.lock().get(&node) {
                Some((_, release)) if release.supports <= state.level() => true,
                Some((Some(_), _)) => false,
                Some((None, _)) | None => is_down,
            }
        };
        state.level() < Level::NEWEST && !others.any(blocks) || self.is_mode_due(state)
    }

    /// Records that this node founds a new cluster, which is to forward in this mode.
    pub(crate) fn start_in(&self, mode: Mode) {
        self.0.starts_switched.store(mode == Mode::Switched, Ordering::Relaxed);
    }

    fn is_mode_due(&self, state: &Ownership) -> bool {
        self.0.starts_switched.load(Ordering::Relaxed) && state.policy().revision == 0
    }

    /// Registers an inbound stream.
    pub(crate) fn stream(&self) -> Stream {
        Stream { releases: self.clone(), id: self.0.streams.fetch_add(1, Ordering::Relaxed) }
    }
}

impl Stream {
    /// Records the release that `node` announced on this stream. Returns whether the stream is new.
    pub(crate) fn record(&self, node: NodeId, release: Release) -> bool {
        let mut announced = self.releases.0.announced.lock();
        let is_new = announced.get(&node).is_none_or(|(stream, _)| *stream != Some(self.id));
        if announced.len() < MAX_NODES || announced.contains_key(&node) {
            announced.insert(node, (Some(self.id), release));
        }
        self.releases.0.changed.notify_one();
        is_new
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        for (stream, _) in self.releases.0.announced.lock().values_mut() {
            stream.take_if(|stream| *stream == self.id);
        }
    }
}

/// As the leader, raises the cluster's level once every member supports more.
pub(crate) async fn run(log: Log, releases: Releases) {
    let (mut leader, mut feed) = (log.consensus.leader(), log.feed.clone());
    loop {
        let is_starting = releases.0.starts_switched.load(Ordering::Relaxed);
        tokio::select! {
            Some(_) = feed.next(), if is_starting => {}
            Ok(()) = leader.changed() => {}
            () = releases.0.changed.notified() => {}
            () = next_round(CHECK_INTERVAL) => {}
        }
        if is_starting {
            choose_first_mode(&log, &releases).await;
        }
        let status = log.consensus.status();
        if !status.leader.is_me {
            continue;
        }
        let has_waited = status.leader_for.is_some_and(|time| time >= LATE_MEMBER_TIMEOUT);
        let has_run = |member| log.consensus.read(|state| state.nodes().contains_key(member));
        let supported = status.members.keys().map(|member| match releases.of(*member) {
            Some(release) => Some(release.supports),
            None if *member == log.id || has_waited && !has_run(member) => Some(Level::NEWEST),
            None => None,
        });
        let level = log.consensus.read(Ownership::level);
        let next = common(supported).unwrap_or_default().max(Level::OLDEST_LIVE);
        if next <= level {
            continue;
        }
        match log.decide(Op::Raise(next)).await.map(|reply| reply.result) {
            Ok(Ok(_)) => {
                tracing::info!(cluster_level = %next, "all members support it: the cluster's level is raised")
            }
            Ok(Err(refusal)) => {
                tracing::warn!(%refusal, "the cluster's level is not raised")
            }
            Err(error) => {
                tracing::debug!(%error, "the cluster's level is not raised yet")
            }
        }
    }
}

/// Puts a new cluster into switched mode once its level allows that.
async fn choose_first_mode(log: &Log, releases: &Releases) {
    if log.consensus.read(|state| state.policy().revision > 0) {
        return releases.start_in(Mode::Reactive);
    }
    if log.consensus.read(|state| releases.is_mode_due(state)) {
        let change = PolicyChange { mode: Some(Mode::Switched), ..PolicyChange::default() };
        for op in Op::set_policy(&change, 0, 0, String::new(), String::new()) {
            // Another founder may be first, and a failure is tried again in the next round.
            drop(log.propose(op).await);
        }
    }
}

/// Returns the highest level that all members support, if all have announced theirs.
fn common(supported: impl Iterator<Item = Option<Level>>) -> Option<Level> {
    let supported = supported.collect::<Option<Vec<Level>>>()?;
    supported.into_iter().min()
}

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a leader waits for the announcement of a member that has never registered.
const LATE_MEMBER_TIMEOUT: Duration = Duration::from_secs(3);
/// Nodes whose releases are kept.
const MAX_NODES: usize = 4_096;
/// Characters of a version.
const MAX_VERSION: usize = 32;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_that_is_silent_or_old_holds_the_level_back() {
        let of = |levels: &[Option<u32>]| common(levels.iter().map(|level| level.map(Level)));
        assert_eq!(of(&[Some(2), Some(3), Some(2)]), Some(Level(2)));
        assert_eq!(of(&[Some(2), Some(1)]), Some(Level(1)));
        assert_eq!(of(&[Some(2), None]), None);
        assert_eq!(of(&[]), None);
    }

    #[test]
    fn an_announcement_expires_only_with_its_own_stream() {
        let releases = Releases::default();
        let (old, new) = (releases.stream(), releases.stream());
        old.record(NodeId(2), Release::own());
        new.record(NodeId(2), Release::first());
        drop(old);
        assert_eq!(releases.of(NodeId(2)), Some(Release::first()));
        drop(new);
        assert_eq!(releases.of(NodeId(2)), None);
    }

    #[test]
    fn no_raise_is_due_while_an_old_member_restarts() {
        let (releases, state) = (Releases::default(), Ownership::default());
        let is_due = || releases.is_raise_due(&state, [NodeId(2)].into_iter());
        assert!(is_due());
        releases.stream().record(NodeId(2), Release::first());
        assert!(!is_due());
        releases.stream().record(NodeId(2), Release::own());
        assert!(is_due());
    }

    #[test]
    fn no_announcement_means_the_first_release() {
        assert_eq!(Release::from_wire(None), Release::first());
        let announced = peer::Release { version: "1.0\u{1b}[31m\n".to_owned(), supports: 0 };
        assert_eq!(
            Release::from_wire(Some(&announced)),
            Release { version: "1.0[31m".to_owned(), supports: Level::FIRST }
        );
    }
}
