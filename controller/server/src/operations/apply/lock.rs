//! The lock that lets one apply at a time change the cluster.
//!
//! It is a key in the state of applications, written with compare-and-set, so every release of level 3 can store it. The
//! holder writes it again while it works. A key that stays the same for [`EXPIRY`] belongs to a node that has failed.

use super::POLL_INTERVAL;
use crate::operations::Operations;
use baton_node::cluster::proposal::unavailable;
use baton_pki::utc::unix_ms;
use migration::ownership::{AppWrite, Command, Op, Refusal};
use std::sync::Weak;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use tonic::Status;

pub(super) struct Lock<'a> {
    operations: &'a Operations,
    /// The revision of the key, 0 if it is absent, and when this node first saw that.
    revision: u64,
    since: Instant,
}

impl<'a> Lock<'a> {
    /// Waits until no other apply runs. It gives up with its `caller`, whose file could otherwise replace a later one.
    pub(super) async fn take(
        operations: &'a Operations,
        caller: &Weak<()>,
    ) -> Result<Self, Status> {
        let mut lock = Self { operations, revision: 0, since: Instant::now() };
        loop {
            lock.read().await?;
            if caller.strong_count() == 0 {
                return Err(Status::cancelled("its caller left while another apply ran"));
            }
            if (lock.revision == 0 || lock.since.elapsed() > EXPIRY) && lock.claim().await? {
                return Ok(lock);
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Keeps the lock from expiring, and fails if it has.
    pub(super) async fn renew(&mut self) -> Result<(), Status> {
        if self.since.elapsed() < EXPIRY / 4 || self.claim().await? {
            return Ok(());
        }
        Err(Status::failed_precondition("this node was too slow, and another apply has begun"))
    }

    /// Gives the lock back. If that fails, it expires.
    pub(super) async fn release(self) {
        let _ = self.write(None).await;
    }

    /// Returns false if another apply has written the key.
    async fn claim(&mut self) -> Result<bool, Status> {
        let token = self.operations.upload_id().to_string();
        match self.write(Some(token.clone())).await? {
            Ok(()) => Ok(self.read().await? == Some(token)),
            Err(Refusal::AppKeyChanged { .. }) => Ok(false),
            // The level is below 3, or the state of applications is full. A file must still be able to empty it.
            Err(_) => {
                self.since = Instant::now();
                Ok(true)
            }
        }
    }

    async fn read(&mut self) -> Result<Option<String>, Status> {
        self.operations.catch_up().await?;
        let item = self.operations.node.consensus.read(|it| it.apps().get(APP)?.get(KEY).cloned());
        let revision = item.as_ref().map_or(0, |item| item.revision);
        if revision != self.revision {
            (self.revision, self.since) = (revision, Instant::now());
        }
        Ok(item.map(|item| item.value))
    }

    async fn write(&self, value: Option<String>) -> Result<Result<(), Refusal>, Status> {
        let (app, key, expects) = (APP.to_owned(), KEY.to_owned(), Some(self.revision));
        let op = Op::SetApp { write: AppWrite { app, key, value, expects }, reason: String::new() };
        let consensus = &self.operations.node.consensus;
        if let Err(refusal) = consensus.read(|state| state.check_level(&op)) {
            return Ok(Err(refusal));
        }
        // Without an origin, the audit trail has no record of it.
        let command = Command { actor: APP.to_owned(), at_ms: unix_ms(), origin: None, op };
        Ok(consensus.propose(command).await.map_err(unavailable)?.result.map(drop))
    }
}

const APP: &str = "baton-apply";
const KEY: &str = "lock";
const EXPIRY: Duration = Duration::from_secs(20);
