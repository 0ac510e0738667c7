//! Notifies tasks of what log entries have changed, so that each rereads only what concerns it.

use consensus::StateChange;
use parking_lot::Mutex;
use state::Changes;
use std::sync::{Arc, Weak};
use tokio::sync::broadcast::error::{RecvError, TryRecvError};
use tokio::sync::broadcast::{self, Receiver, Sender};

/// One task's subscription to state changes. A clone starts as a new subscriber.
#[derive(Debug)]
pub struct Feed {
    changes: Receiver<StateChange>,
    is_new: bool,
    topics: Weak<Mutex<Vec<Topic>>>,
}

/// The subscribers to some changes.
struct Topic {
    concerns: fn(&Changes) -> bool,
    sender: Sender<StateChange>,
}

impl Clone for Feed {
    fn clone(&self) -> Self {
        Self { changes: self.changes.resubscribe(), is_new: true, topics: self.topics.clone() }
    }
}

/// Returns a feed, and the function that publishes to all its clones.
pub fn start() -> (impl Fn(StateChange) + Send + Sync + 'static, Feed) {
    let (sender, changes) = broadcast::channel(MAX_UNREAD);
    let topics = Arc::new(Mutex::new(Vec::<Topic>::new()));
    let feed = Feed { changes, is_new: true, topics: Arc::downgrade(&topics) };
    let publish = move |change: StateChange| {
        topics.lock().retain(|topic| match &change {
            StateChange::Applied(changes) if !(topic.concerns)(changes) => true,
            _ => topic.sender.send(change.clone()).is_ok(),
        });
        // There may be no subscriber.
        drop(sender.send(change));
    };
    (publish, feed)
}

impl Feed {
    /// Returns a new subscription to what `concerns` a task. Other entries do not wake the task, because that would delay a move.
    #[must_use]
    pub fn only(&self, concerns: fn(&Changes) -> bool) -> Self {
        let (sender, changes) = broadcast::channel(MAX_UNREAD);
        if let Some(topics) = self.topics.upgrade() {
            topics.lock().push(Topic { concerns, sender });
        }
        Self { changes, is_new: true, topics: self.topics.clone() }
    }

    /// Waits for the next change; returns `None` once the log has stopped.
    ///
    /// A new or lagging subscriber receives `Anything`.
    pub async fn next(&mut self) -> Option<StateChange> {
        if let Some(changes) = self.take() {
            return Some(changes);
        }
        match self.changes.recv().await {
            Ok(changes) => Some(changes),
            Err(RecvError::Lagged(_)) => Some(StateChange::Anything),
            Err(RecvError::Closed) => None,
        }
    }

    /// Returns all changes since the last call, merged.
    pub fn take(&mut self) -> Option<StateChange> {
        let mut all = std::mem::take(&mut self.is_new).then_some(StateChange::Anything);
        loop {
            let changes = match self.changes.try_recv() {
                Ok(changes) => changes,
                Err(TryRecvError::Lagged(_)) => StateChange::Anything,
                Err(TryRecvError::Empty | TryRecvError::Closed) => return all,
            };
            match &mut all {
                Some(all) => all.add(changes),
                None => all = Some(changes),
            }
        }
    }
}

/// Unread entries after which a slow task must reread the whole state.
const MAX_UNREAD: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;
    use openflow::Dpid;

    fn changes(dpids: impl IntoIterator<Item = u64>) -> StateChange {
        let switches = dpids.into_iter().map(Dpid).collect();
        StateChange::Applied(Changes { switches, ..Changes::default() })
    }

    #[tokio::test]
    async fn changes_are_merged_and_a_new_subscriber_reads_everything() {
        let (publish, mut feed) = start();
        publish(changes([1]));
        assert_eq!((feed.next().await, feed.take()), (Some(StateChange::Anything), None));
        publish(changes([2]));
        publish(changes([3]));
        assert_eq!(feed.clone().take(), Some(StateChange::Anything));
        assert_eq!(feed.next().await, Some(changes([2, 3])));
        drop(publish);
        assert_eq!(feed.next().await, None);
    }

    #[tokio::test]
    async fn a_topic_gets_its_changes_and_snapshots_and_ends_with_the_log() {
        let (publish, all) = start();
        let mut feed = all.only(|it| it.switches.contains(&Dpid(7)));
        assert_eq!(feed.take(), Some(StateChange::Anything));
        (0..2 * MAX_UNREAD as u64).for_each(|n| publish(changes([n])));
        assert_eq!(feed.take(), Some(changes([7])));
        publish(StateChange::Anything);
        drop(publish);
        assert_eq!((feed.next().await, feed.next().await), (Some(StateChange::Anything), None));
    }

    #[test]
    fn a_lagging_subscriber_reads_everything() {
        let (publish, mut feed) = start();
        feed.take();
        (0..=MAX_UNREAD as u64).for_each(|n| publish(changes([n])));
        assert_eq!((feed.take(), feed.take()), (Some(StateChange::Anything), None));
    }
}
