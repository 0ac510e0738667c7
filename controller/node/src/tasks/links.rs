//! Tells the log which links between switches were found or lost: batched, and only on change.

use crate::cluster::log::Log;
use crate::log_target;
use migration::ownership::{Link, LinkChange, Op, Ownership};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;

/// Links found and lost that the log does not know of yet.
#[derive(Debug, Default)]
pub(crate) struct Links {
    pending: Mutex<BTreeMap<(Kind, Link), bool>>,
    news: Notify,
}

/// By what a link was found. Paths come first: one that takes the place of a cable is known before that is gone.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Kind {
    /// By a beacon only: other bridges are on the way. Known from the second level of the cluster on.
    Path,
    /// By an LLDP frame.
    Cable,
}

/// Time for more links to be found, so that they share one entry of the log.
const GATHER: Duration = Duration::from_millis(20);
const RETRY_AFTER: Duration = Duration::from_millis(200);
/// Changes that may wait; a port that sends made-up discovery frames costs no more than this.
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
        let mut pending = self.pending.lock().unwrap_or_else(PoisonError::into_inner);
        if pending.len() < MAX_PENDING || pending.contains_key(&(kind, link)) {
            pending.insert((kind, link), up);
            self.news.notify_one();
        }
    }

    fn take(&self) -> BTreeMap<(Kind, Link), bool> {
        std::mem::take(&mut *self.pending.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn put_back(&self, kind: Kind, links: &[(Link, bool)]) {
        let mut pending = self.pending.lock().unwrap_or_else(PoisonError::into_inner);
        for &(link, up) in links {
            pending.entry((kind, link)).or_insert(up);
        }
        self.news.notify_one();
    }
}

impl Kind {
    fn is_known(self, state: &Ownership, link: &Link) -> bool {
        match self {
            Self::Path => state.paths().contains(link),
            Self::Cable => state.links().contains(link),
        }
    }

    fn op(self, change: LinkChange) -> Op {
        match self {
            Self::Path => Op::Paths(change),
            Self::Cable => Op::Links(change),
        }
    }
}

/// Proposes what is pending, for the life of the process.
pub(crate) async fn keep(log: Log, links: Arc<Links>) {
    loop {
        links.news.notified().await;
        tokio::time::sleep(GATHER).await;
        let mut changes = links.take();
        log.consensus.read(|state| {
            changes.retain(|(kind, link), up| kind.is_known(state, link) != *up);
        });
        for kind in [Kind::Path, Kind::Cable] {
            let of_kind = changes.iter().filter(|((it, _), _)| *it == kind);
            let of_kind: Vec<(Link, bool)> = of_kind.map(|((_, link), up)| (*link, *up)).collect();
            for batch in of_kind.chunks(MAX_BATCH) {
                if !propose(&log, kind, batch).await {
                    links.put_back(kind, batch);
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
                tracing::warn!(target: log_target::LINKS, %refusal, "links not recorded");
            }
            true
        }
        Err(error) => {
            tracing::debug!(target: log_target::LINKS, %error, "links not told to the log yet");
            tokio::time::sleep(RETRY_AFTER).await;
            false
        }
    }
}
