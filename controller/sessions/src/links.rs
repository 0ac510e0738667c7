//! Reports found and lost links to the log: batched, and only on change.

use baton_log::Log;
use parking_lot::Mutex;
use state::{Link, LinkChange, Op, Ownership};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

/// Links found and lost that the log does not know of yet.
#[derive(Debug, Default)]
pub struct Links {
    pending: Mutex<BTreeMap<(Kind, Link), bool>>,
    changed: Notify,
}

/// How a link was found. Paths sort first, so that a path is recorded before the cable that it replaces is removed.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Kind {
    /// By a beacon only, across other bridges.
    Path,
    /// By an LLDP frame.
    Cable,
    /// A link that has failed while its ports are up.
    Failure,
    /// One that may have done so.
    Suspicion,
}

/// Delay that batches links into one log entry.
const BATCH_DELAY: Duration = Duration::from_millis(20);
const RETRY_AFTER: Duration = Duration::from_millis(200);
/// Bounds the memory that forged discovery frames can take.
const MAX_PENDING: usize = 10_000;
/// Changes in one entry of the log, whose size is bounded.
const MAX_BATCH: usize = 256;

impl Links {
    /// A discovery frame has crossed `link`.
    pub(crate) fn seen(&self, kind: Kind, link: Link) {
        self.note(kind, link, true);
    }

    /// Nothing has crossed `link` for long, or an end of it is down.
    pub(crate) fn lost(&self, kind: Kind, link: Link) {
        self.note(kind, link, false);
    }

    fn note(&self, kind: Kind, link: Link, up: bool) {
        let mut pending = self.pending.lock();
        if pending.len() < MAX_PENDING || pending.contains_key(&(kind, link)) {
            pending.insert((kind, link), up);
            self.changed.notify_one();
        }
    }

    fn take(&self) -> BTreeMap<(Kind, Link), bool> {
        std::mem::take(&mut *self.pending.lock())
    }

    fn requeue(&self, kind: Kind, links: &[(Link, bool)]) {
        let mut pending = self.pending.lock();
        for &(link, up) in links {
            pending.entry((kind, link)).or_insert(up);
        }
        self.changed.notify_one();
    }
}

impl Kind {
    fn is_known(self, state: &Ownership, link: &Link, is_up: bool) -> bool {
        match self {
            Self::Path => state.paths().contains(link) == is_up,
            Self::Cable => state.knows_link(*link, is_up),
            Self::Failure => state.outages().contains_key(&link.cable()),
            Self::Suspicion => state.knows_suspicion(*link),
        }
    }

    fn op(self, change: LinkChange) -> Op {
        match self {
            Self::Path => Op::Paths(change),
            Self::Cable => Op::Links(change),
            Self::Failure => Op::FailLinks(change.down),
            Self::Suspicion => Op::SuspectLinks(change.down),
        }
    }
}

/// Proposes what is pending.
pub async fn run(log: Log, links: Arc<Links>) {
    loop {
        links.changed.notified().await;
        tokio::time::sleep(BATCH_DELAY).await;
        let mut changes = links.take();
        log.consensus.read(|state| {
            changes.retain(|(kind, link), up| !kind.is_known(state, link, *up));
        });
        for kind in [Kind::Path, Kind::Cable, Kind::Failure, Kind::Suspicion] {
            let of_kind = changes.iter().filter(|((it, _), _)| *it == kind);
            let of_kind: Vec<(Link, bool)> = of_kind.map(|((_, link), up)| (*link, *up)).collect();
            for batch in of_kind.chunks(MAX_BATCH) {
                if !propose(&log, kind, batch).await {
                    links.requeue(kind, batch);
                }
            }
        }
    }
}

/// Returns whether the log has taken the changes, or will never take them.
async fn propose(log: &Log, kind: Kind, changes: &[(Link, bool)]) -> bool {
    let with = |wanted| changes.iter().filter(move |(_, up)| *up == wanted).map(|(link, _)| *link);
    let change = LinkChange { up: with(true).collect(), down: with(false).collect() };
    match log.propose(kind.op(change)).await {
        Ok(reply) => {
            if let Err(refusal) = reply.result {
                tracing::warn!(%refusal, "links not recorded");
            }
            true
        }
        Err(error) => {
            tracing::debug!(%error, "links are not in the log yet");
            tokio::time::sleep(RETRY_AFTER).await;
            false
        }
    }
}
