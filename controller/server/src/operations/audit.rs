//! The audit trail: who asks for a change, and what becomes of it.

use super::convert::audit_of;
use super::request::{ChangeRequest, Vouched};
use super::{MAX_ACTOR, Operations, text};
use baton_node::cluster::asker::{Asker, is_in_the_trail};
use baton_proto::admin as proto;
use migration::ownership::Ownership;
use tonic::{Code, Status};

impl Operations {
    /// Returns the audit trail.
    pub(crate) async fn list_audit(
        &self,
        request: proto::ListAuditRequest,
    ) -> Result<proto::ListAuditReply, Status> {
        self.catch_up_if(request.linearizable).await?;
        let node = self.node.id;
        let read =
            |state: &Ownership, applied| audit_of(node, applied, state.trail(), request.since);
        Ok(self.node.consensus.read_applied(read))
    }

    /// Returns who asks, if that and why could be told in a log.
    pub(super) fn asker<T: ChangeRequest>(&self, asked: &Vouched<T>) -> Result<Asker, Status> {
        let asker = asked.asker(self.node.id);
        text("actor", &asker.actor, MAX_ACTOR)?;
        text("reason", &asker.reason, MAX_REASON)?;
        Ok(asker)
    }

    /// Sees to it that a refusal is in the audit trail, with the words that the caller is told.
    pub(super) async fn audited<T: ChangeRequest, R>(
        &self,
        asked: &Vouched<T>,
        outcome: impl Future<Output = Result<R, Status>>,
    ) -> Result<R, Status> {
        let outcome = outcome.await;
        let Vouched { who, request } = asked;
        if let Err(status) = &outcome
            && is_refusal(status)
            && !is_in_the_trail(status)
            && !request.is_dry_run()
        {
            let (object, reason) = (request.object(), request.reason());
            self.node.audit.refused_because(who, T::ACTION, object, reason, status.message());
        }
        outcome
    }

    /// Tells the audit trail what was done without a command of the log.
    pub(super) fn told_done<T: ChangeRequest>(&self, asked: &Vouched<T>, outcome: &str) {
        let Vouched { who, request } = asked;
        self.node.audit.done(who, T::ACTION, request.object(), request.reason(), outcome);
    }
}

/// Returns whether a request was refused for good, and not only answered by nobody.
fn is_refusal(status: &Status) -> bool {
    matches!(
        status.code(),
        Code::InvalidArgument | Code::NotFound | Code::FailedPrecondition | Code::PermissionDenied
    )
}

/// Bytes of a reason.
pub(super) const MAX_REASON: usize = 1 << 10;
