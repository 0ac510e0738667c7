//! The lock that lets one apply at a time change the cluster.
//!
//! It is a key in the state of applications, written with compare-and-set. The holder writes it again while it works. A key
//! that stays the same for [`EXPIRY`] belongs to a node that has failed. The log refuses the steps of a holder that has lost the
//! lock ([`Fenced`]). The value names the holder's process, so the lock is free as soon as the log knows that this process has ended.

use super::POLL_INTERVAL;
use crate::operations::Operations;
use baton_node::cluster::proposal::{Requester, refused, unavailable};
use baton_pki::utc::unix_ms;
use migration::NodeId;
use state::{AppWrite, Command, Done, Fenced, Op, Ownership, Refusal};
use std::error::Error;
use std::sync::Weak;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use tonic::Status;

pub(super) struct Lock<'a> {
    operations: &'a Operations,
    seen: &'a mut Seen,
}

/// What a node knows of the key. It outlasts an apply, so that short waits add up.
pub(in crate::operations) struct Seen {
    /// The revision of the key, 0 if it is absent, and when this node first saw that.
    revision: u64,
    since: Instant,
    /// The revision that this node has written last.
    own: u64,
}

impl Default for Seen {
    fn default() -> Self {
        Self { revision: 0, since: Instant::now(), own: 0 }
    }
}

impl<'a> Lock<'a> {
    /// Waits until no other apply runs. It gives up with its `caller`, whose file could otherwise replace a later one.
    pub(super) async fn take(
        operations: &'a Operations,
        seen: &'a mut Seen,
        caller: &Weak<()>,
        deadline: Instant,
    ) -> Result<Self, Status> {
        let mut lock = Self { operations, seen };
        loop {
            let token = lock.read().await?;
            if caller.strong_count() == 0 {
                return Err(Status::cancelled("its caller left while another apply ran"));
            }
            if token.is_none_or(|token| lock.is_abandoned(&token)) && lock.claim().await? {
                return Ok(lock);
            }
            if Instant::now() >= deadline {
                return Err(busy());
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Keeps the lock from expiring, and fails if it has.
    pub(super) async fn renew(&mut self) -> Result<(), Status> {
        if self.seen.since.elapsed() < EXPIRY / 4 || self.claim().await? {
            return Ok(());
        }
        Err(Status::failed_precondition(LOST))
    }

    /// Proposes a step that takes effect only while this lock is held.
    pub(super) async fn propose(&self, requester: Requester, step: Op) -> Result<Done, Status> {
        // A piece changes nothing before the step that ends its upload.
        let is_fenced = self.has_fence() && !matches!(step, Op::Stage(_));
        let op = if is_fenced { Op::Fenced(Fenced::new(self.seen.revision, &step)) } else { step };
        self.operations.propose(requester, op).await.map_err(|status| {
            match status.source().and_then(|source| source.downcast_ref()) {
                Some(Refusal::AppKeyChanged { .. }) => Status::failed_precondition(LOST),
                _ => status,
            }
        })
    }

    /// Makes the log refuse a step that is still on its way. Returns whether that worked, and the lock is still held.
    pub(super) async fn fence(&mut self) -> bool {
        self.has_fence() && self.claim().await.unwrap_or(false)
    }

    /// Gives the lock back. If that fails, it expires.
    pub(super) async fn release(self) {
        let _ = self.write(None).await;
    }

    fn has_fence(&self) -> bool {
        self.seen.revision > 0
    }

    fn is_abandoned(&self, token: &str) -> bool {
        let runs = |state: &Ownership| {
            state
                .nodes()
                .keys()
                .filter_map(|id| process(state, *id))
                .any(|it| token.starts_with(&it))
        };
        let names_process = token.len() == TOKEN_DIGITS && token.starts_with(MARK);
        self.seen.revision == self.seen.own
            || self.seen.since.elapsed() > EXPIRY
            || (self.has_fence() && names_process && !self.operations.node.consensus.read(runs))
    }

    /// Returns false if another apply has written the key.
    async fn claim(&mut self) -> Result<bool, Status> {
        let (node, random) = (&self.operations.node, self.operations.upload_id());
        let token = match node.consensus.read(|state| process(state, node.id)) {
            Some(process) => format!("{process}{:010}", random % 10_000_000_000),
            None => random.to_string(),
        };
        match self.write(Some(token.clone())).await? {
            // A repeated write is refused if the first one was committed.
            Ok(()) | Err(Refusal::AppKeyChanged { .. }) => {
                let is_held = self.read().await? == Some(token);
                if is_held {
                    self.seen.own = self.seen.revision;
                } else {
                    // The revision is that of another holder, whose lock this one must not release.
                    self.seen.revision = 0;
                }
                Ok(is_held)
            }
            Err(refusal) => Err(refused(&refusal)),
        }
    }

    async fn read(&mut self) -> Result<Option<String>, Status> {
        self.operations.catch_up().await?;
        let item = self.operations.node.consensus.read(|it| it.apps().get(APP)?.get(KEY).cloned());
        let revision = item.as_ref().map_or(0, |item| item.revision);
        if revision != self.seen.revision {
            (self.seen.revision, self.seen.since) = (revision, Instant::now());
        }
        Ok(item.map(|item| item.value))
    }

    async fn write(&self, value: Option<String>) -> Result<Result<(), Refusal>, Status> {
        let (app, key, expects) = (APP.to_owned(), KEY.to_owned(), Some(self.seen.revision));
        let op = Op::SetApp { write: AppWrite { app, key, value, expects }, reason: String::new() };
        let consensus = &self.operations.node.consensus;
        // Without an origin, the audit trail has no record of it.
        let command = Command { actor: APP.to_owned(), at_ms: unix_ms(), origin: None, op };
        let mut reply = consensus.propose(command.clone()).await;
        if reply.as_ref().is_err_and(|error| error.outcome_unknown()) {
            // The leader may have failed. The read waits for the next one, and a compare-and-set is safe to repeat.
            self.operations.catch_up().await?;
            reply = consensus.propose(command).await;
        }
        Ok(reply.map_err(unavailable)?.result.map(drop))
    }
}

/// Returns the error of an apply whose turn has not come in time.
pub(super) fn busy() -> Status {
    Status::unavailable(
        "another apply is still running; nothing has changed; next: apply it again, or with a longer --timeout",
    )
}

/// Returns the first ten digits of the tokens of a node's process, if that is up. A collision only delays a waiter.
fn process(state: &Ownership, id: NodeId) -> Option<String> {
    let boot = state.nodes().get(&id).filter(|node| node.is_up())?.boot;
    Some(format!("{MARK}{:09}", (boot ^ id.0.rotate_left(32)) % 1_000_000_000))
}

/// The length and first digit of a token that names a process. Other tokens are a `u64`, which is always smaller.
const TOKEN_DIGITS: usize = 20;
const MARK: char = '9';
const APP: &str = Fenced::APP;
const KEY: &str = Fenced::KEY;
const LOST: &str = "this node was too slow, and another apply has begun";
const EXPIRY: Duration = Duration::from_secs(20);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::Bench;
    use std::sync::Arc;

    #[tokio::test]
    async fn waits_add_up_and_a_node_does_not_wait_for_its_own_lock() {
        let (bench, caller) = (Bench::with_switch().await, Arc::new(()));
        let operations = Operations::new(bench.node.clone());
        let takes = async |seen: &mut Seen| {
            Lock::take(&operations, seen, &Arc::downgrade(&caller), Instant::now()).await.is_ok()
        };
        let (mut holder, mut waiter) = (Seen::default(), Seen::default());
        assert!(takes(&mut holder).await);
        assert!(takes(&mut holder).await, "it was not released");
        let before = holder.revision;
        assert!(Lock { operations: &operations, seen: &mut holder }.fence().await);
        assert_ne!(holder.revision, before);
        assert!(!takes(&mut waiter).await);
        waiter.since -= EXPIRY;
        assert!(takes(&mut waiter).await);
        assert!(!Lock { operations: &operations, seen: &mut holder }.fence().await);
    }
}
