//! Answered heartbeats, which prove that this node still led when it sent them.
//!
//! openraft also takes answers on the pipelined log stream as such proof, and matches those to requests by log position. A
//! heartbeat has its own answer, so reads and transfers of the leadership do not depend on that matching.

use crate::clock::Instant;
use crate::types::LeaderId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::sync::watch;

/// For each node, the leadership that it has last accepted, and when that heartbeat was sent; a cheap handle.
#[derive(Clone, Debug, Default)]
pub(crate) struct Confirmations(watch::Sender<BTreeMap<u64, (LeaderId, Instant)>>);

impl Confirmations {
    /// Records that `node` has accepted a heartbeat of `leader`.
    pub(super) fn record(&self, node: u64, leader: LeaderId, sent: Instant) {
        self.0.send_modify(|all| {
            // A heartbeat of an earlier leadership may be answered last.
            let known = all.entry(node).or_insert((leader, sent));
            *known = (leader, sent).max(*known);
        });
    }

    /// Returns whether `node` has accepted a heartbeat that was sent `within` this time.
    pub(crate) fn has_answered(&self, node: u64, within: Duration) -> bool {
        self.0.borrow().get(&node).is_some_and(|(_, sent)| sent.elapsed() < within)
    }

    /// Waits until a majority of each set of voters has accepted a heartbeat that `leader` sent at `since` or later.
    pub(crate) async fn wait(&self, leader: LeaderId, since: Instant, configs: &[BTreeSet<u64>]) {
        let is_confirmed = |all: &BTreeMap<u64, (LeaderId, Instant)>| {
            let confirms = |node: &&u64| {
                **node == leader.node_id
                    || all.get(node).is_some_and(|&(of, sent)| of == leader && sent >= since)
            };
            configs.iter().all(|voters| voters.iter().filter(confirms).count() > voters.len() / 2)
        };
        // This handle keeps the channel open.
        let _ = self.0.subscribe().wait_for(is_confirmed).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::pin::pin;
    use std::task::{Context, Waker};

    #[test]
    fn only_later_heartbeats_of_the_same_leadership_confirm_it() {
        let [earlier, leader] = [4, 5].map(|term| LeaderId { term, node_id: 1 });
        let (before, confirmations) = (Instant::now(), Confirmations::default());
        let since = before + Duration::from_millis(1);
        let joint = [BTreeSet::from([1, 2, 3]), BTreeSet::from([1, 4, 5])];
        let mut wait = pin!(confirmations.wait(leader, since, &joint));
        for (node, of, sent, is_confirmed) in [
            (4, leader, since, false),
            (4, earlier, since, false),
            (2, leader, before, false),
            (3, earlier, since, false),
            (2, leader, since, true),
        ] {
            confirmations.record(node, of, sent);
            let polled = wait.as_mut().poll(&mut Context::from_waker(Waker::noop()));
            assert_eq!(polled.is_ready(), is_confirmed, "node {node}");
        }
    }
}
