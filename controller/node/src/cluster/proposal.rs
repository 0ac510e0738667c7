//! Proposes a client's change to the log, and converts the reply to a gRPC status.

use baton_log::audit::Principal;
use baton_metrics::clock::unix_ms;
use consensus::{Consensus, ProposeError};
use migration::NodeId;
use state::{Command, Done, Kind, Op, Origin, Refusal, Reply};
use std::error::Error;
use std::sync::Arc;
use tonic::Status;

/// The author of a change, and its reason.
#[derive(Clone, Debug, Default)]
pub struct Requester {
    /// The name in the audit trail.
    pub actor: String,
    /// The reason that the client gave.
    pub reason: String,
    /// The request's origin, for the audit trail.
    pub origin: Option<Origin>,
    /// The client whose audit quota is charged; `None` for follow-up commands.
    pub who: Option<Principal>,
}

impl Requester {
    /// Returns the author of a request to `node`.
    pub fn of(who: &Principal, node: NodeId, reason: impl Into<String>) -> Self {
        let (actor, reason) = (who.actor.clone(), reason.into());
        Self { actor, reason, origin: Some(who.origin(node)), who: Some(who.clone()) }
    }
}

/// Proposes `op` on a client's behalf.
pub async fn propose(consensus: &Consensus, requester: Requester, op: Op) -> Result<Done, Status> {
    let Requester { actor, origin, .. } = requester;
    submit(consensus, Command { actor, at_ms: unix_ms(), origin, op }).await
}

/// Proposes a client's command.
pub async fn submit(consensus: &Consensus, command: Command) -> Result<Done, Status> {
    // This node may lag behind the one that the client has seen healthy. The proposal reports what is still wrong.
    if consensus.read(|state| state.check_level(&command.op).is_err()) {
        let _ = consensus.read_linearizable().await;
    }
    let reply = consensus.propose(command).await;
    reply.map_err(unavailable).and_then(done)
}

/// Converts the log's reply.
pub fn done(reply: Reply) -> Result<Done, Status> {
    reply.result.map_err(|refusal| {
        let mut status = refused(&refusal);
        status.set_source(Arc::new(refusal));
        status
    })
}

/// Returns whether the log itself refused, in which case the refusal is already audited.
pub fn is_audited(status: &Status) -> bool {
    status.source().is_some_and(|source| source.is::<Refusal>())
}

/// Converts a refusal of the log.
pub fn refused(refusal: &Refusal) -> Status {
    match refusal.kind() {
        Kind::NotFound => Status::not_found(refusal.to_string()),
        Kind::Guard => Status::failed_precondition(refusal.to_string()),
    }
}

/// Converts a failed proposal.
pub fn unavailable(error: ProposeError) -> Status {
    Status::unavailable(error.to_string())
}
