//! The lock that lets one apply at a time change the cluster.
//!
//! It is a key in the state of applications, written with compare-and-set, so every release of level 3 can store it. The
//! holder writes it again while it works. A key that stays the same for [`EXPIRY`] belongs to a node that has failed.
//! From level 5 on, the log refuses the steps of a holder that has lost the lock ([`Fenced`]).

use super::POLL_INTERVAL;
use crate::operations::Operations;
use baton_node::cluster::proposal::{Requester, unavailable};
use baton_pki::utc::unix_ms;
use migration::ownership::{AppWrite, Command, Done, Fenced, Level, Op, Refusal};
use std::error::Error;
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
        Err(Status::failed_precondition(LOST))
    }

    /// Proposes a step that takes effect only while this lock is held.
    pub(super) async fn propose(&self, requester: Requester, step: Op) -> Result<Done, Status> {
        let level = self.operations.node.consensus.read(|state| state.level());
        // A piece changes nothing before the step that ends its upload.
        let is_fenced = level >= Level::FIFTH && self.revision > 0 && !matches!(step, Op::Stage(_));
        let op = if is_fenced { Op::Fenced(Fenced::new(self.revision, &step)) } else { step };
        self.operations.propose(requester, op).await.map_err(|status| {
            match status.source().and_then(|source| source.downcast_ref()) {
                Some(Refusal::AppKeyChanged { .. }) => Status::failed_precondition(LOST),
                _ => status,
            }
        })
    }

    /// Gives the lock back. If that fails, it expires.
    pub(super) async fn release(self) {
        let _ = self.write(None).await;
    }

    /// Returns false if another apply has written the key.
    async fn claim(&mut self) -> Result<bool, Status> {
        let token = self.operations.upload_id().to_string();
        match self.write(Some(token.clone())).await? {
            Ok(()) if self.read().await? == Some(token) => Ok(true),
            Ok(()) => {
                // The revision is that of another holder, whose lock this one must not release.
                self.revision = 0;
                Ok(false)
            }
            Err(Refusal::AppKeyChanged { .. }) => Ok(false),
            // Below level 3, the log has no place for a lock.
            Err(Refusal::NeedsLevel { .. }) => {
                self.since = Instant::now();
                Ok(true)
            }
            Err(refusal) => Err(Status::failed_precondition(format!(
                "its lock has no room until the upgrade is finished: {refusal}"
            ))),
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

const APP: &str = Fenced::APP;
const KEY: &str = Fenced::KEY;
const LOST: &str = "this node was too slow, and another apply has begun";
const EXPIRY: Duration = Duration::from_secs(20);
