//! Notifies tasks of what log entries have changed, so that each rereads only what concerns it.

use consensus::StateChange;
use tokio::sync::broadcast::error::{RecvError, TryRecvError};
use tokio::sync::broadcast::{self, Receiver};

/// One task's subscription to state changes. A clone starts as a new subscriber.
#[derive(Debug)]
pub struct Feed {
    changes: Receiver<StateChange>,
    is_new: bool,
}

impl Clone for Feed {
    fn clone(&self) -> Self {
        Self { changes: self.changes.resubscribe(), is_new: true }
    }
}

/// Returns a feed, and the function that publishes to all its clones.
pub fn start() -> (impl Fn(StateChange) + Send + Sync + 'static, Feed) {
    let (sender, changes) = broadcast::channel(MAX_UNREAD);
    // There may be no subscriber.
    let publish = move |changes| drop(sender.send(changes));
    (publish, Feed { changes, is_new: true })
}

impl Feed {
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

    /// Waits for a change that `concerns` the task, and skips all others.
    pub async fn next_that(
        &mut self,
        concerns: impl Fn(&StateChange) -> bool,
    ) -> Option<StateChange> {
        loop {
            let changes = self.next().await?;
            if concerns(&changes) {
                return Some(changes);
            }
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
    use migration::ownership::Changes;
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

    #[test]
    fn a_lagging_subscriber_reads_everything() {
        let (publish, mut feed) = start();
        feed.take();
        (0..=MAX_UNREAD as u64).for_each(|n| publish(changes([n])));
        assert_eq!((feed.take(), feed.take()), (Some(StateChange::Anything), None));
    }
}
