//! What has happened lately, by entry of the log, for clients that watch.
//!
//! All nodes apply the same entries, and so keep the same events under the same revisions: a client that loses its node goes on
//! at another, and misses nothing.

use super::operations::Teller;
use baton_node::cluster::feed::{self, Feed};
use baton_proto::admin::WatchReply;
use consensus::{News, Revision};
use migration::ownership::Ownership;
use prost::Message;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::watch;

/// The events of the last entries, and who waits for more.
#[derive(Debug)]
pub struct Chronicle {
    kept: Mutex<Kept>,
    /// Revision of the newest event.
    newest: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct Kept {
    /// The revision after which nothing is missing.
    after: u64,
    events: VecDeque<Arc<WatchReply>>,
    /// What they take, encoded.
    bytes: usize,
    teller: Teller,
}

/// Returns what is to be told of each change, in the order of the log, and those who then know: the tasks of this node, and clients
/// that watch.
pub fn witnesses() -> (impl Fn(&Ownership, News, Revision) + Send + Sync, Feed, Arc<Chronicle>) {
    let ((tell, feed), chronicle) = (feed::start(), Arc::<Chronicle>::default());
    let clients = Arc::clone(&chronicle);
    let witness = move |state: &Ownership, news: News, revision| {
        clients.note(state, &news, revision);
        tell(news);
    };
    (witness, feed, chronicle)
}

/// Events were asked for that are kept no more.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct TooOld {
    /// The revision after which all are kept.
    pub after: u64,
}

/// Entries whose events are kept; the oldest is forgotten first.
const MAX_KEPT: usize = 10_000;
/// What they may take together, encoded: one that declares flows has up to 64 KiB.
const MAX_BYTES: usize = 64 << 20;

impl Default for Chronicle {
    fn default() -> Self {
        Self { kept: Mutex::default(), newest: watch::Sender::new(0) }
    }
}

impl Chronicle {
    /// Writes down what an entry of the log has changed.
    pub fn note(&self, state: &Ownership, news: &News, revision: Revision) {
        let mut kept = self.kept.lock().unwrap_or_else(PoisonError::into_inner);
        let News::Applied(changes) = news else {
            *kept = Kept { after: revision.index, teller: Teller::new(state), ..Kept::default() };
            drop(kept);
            self.newest.send_replace(revision.index);
            return;
        };
        let Some(event) = kept.teller.tell(state, changes, revision) else { return };
        kept.bytes += event.encoded_len();
        kept.events.push_back(Arc::new(event));
        while kept.events.len() > MAX_KEPT || kept.bytes > MAX_BYTES {
            let Some(oldest) = kept.events.pop_front() else { break };
            kept.bytes -= oldest.encoded_len();
            kept.after = oldest.revision;
        }
        drop(kept);
        self.newest.send_replace(revision.index);
    }

    /// Returns the events after a revision, the oldest first.
    ///
    /// # Errors
    /// Returns from where on events are kept, if some of these are not.
    pub fn since(&self, revision: u64) -> Result<Vec<Arc<WatchReply>>, TooOld> {
        let kept = self.kept.lock().unwrap_or_else(PoisonError::into_inner);
        if revision < kept.after {
            return Err(TooOld { after: kept.after });
        }
        let first = kept.events.partition_point(|event| event.revision <= revision);
        Ok(kept.events.range(first..).cloned().collect())
    }

    /// Returns what changes with each event.
    pub fn newest(&self) -> watch::Receiver<u64> {
        self.newest.subscribe()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use migration::NodeId;
    use migration::ownership::{Addresses, Command, Op};

    fn register(state: &mut Ownership, index: u64, chronicle: &Chronicle) {
        let op = Op::Register { node: NodeId(index), boot: 1, addresses: Addresses::default() };
        let command = Command { actor: String::new(), at_ms: 5, origin: None, op };
        let changes = state.apply(command).changes;
        chronicle.note(state, &News::Applied(changes), Revision { index, at_ms: 5 });
    }

    fn revisions(events: &[Arc<WatchReply>]) -> Vec<u64> {
        events.iter().map(|event| event.revision).collect()
    }

    #[test]
    fn a_client_goes_on_after_any_revision_that_is_kept() {
        let (mut state, chronicle) = (Ownership::default(), Chronicle::default());
        for index in [3, 4, 7] {
            register(&mut state, index, &chronicle);
        }
        for (since, left) in
            [(0, vec![3, 4, 7]), (3, vec![4, 7]), (5, vec![7]), (7, vec![]), (9, vec![])]
        {
            assert_eq!(revisions(&chronicle.since(since).unwrap()), left, "{since}");
        }
        assert_eq!(*chronicle.newest().borrow(), 7);
    }

    #[test]
    fn a_snapshot_leaves_a_gap_that_clients_are_told_of() {
        let (mut state, chronicle) = (Ownership::default(), Chronicle::default());
        register(&mut state, 3, &chronicle);
        chronicle.note(&state, &News::Anything, Revision { index: 9, at_ms: 0 });
        register(&mut state, 10, &chronicle);
        assert_eq!(chronicle.since(3), Err(TooOld { after: 9 }));
        assert_eq!(revisions(&chronicle.since(9).unwrap()), [10]);
    }

    #[test]
    fn the_oldest_events_go_first() {
        let (mut state, chronicle) = (Ownership::default(), Chronicle::default());
        for index in 1..=MAX_KEPT as u64 + 2 {
            register(&mut state, index, &chronicle);
        }
        assert_eq!(chronicle.since(1), Err(TooOld { after: 2 }));
        assert_eq!(chronicle.since(2).unwrap().len(), MAX_KEPT);
    }
}
