//! Puts into the log what somebody asked for, and turns the log's answer into a gRPC status.

use crate::audit::Who;
use crate::clock::unix_ms;
use consensus::{Consensus, ProposeError};
use migration::NodeId;
use migration::ownership::{Command, Done, Kind, Op, Origin, Refusal, Reply};
use std::error::Error;
use std::sync::Arc;
use tonic::Status;

/// Who asks for a change, and why.
#[derive(Clone, Debug, Default)]
pub struct Asker {
    pub actor: String,
    pub reason: String,
    /// From where, for the audit trail.
    pub origin: Option<Origin>,
    /// Whose share of the trail it takes; nobody's for what follows from a request.
    pub who: Option<Who>,
}

impl Asker {
    /// Returns somebody who asked `node`, and said why.
    pub fn of(who: &Who, node: NodeId, reason: impl Into<String>) -> Self {
        let (actor, reason) = (who.actor.clone(), reason.into());
        Self { actor, reason, origin: Some(who.origin(node)), who: Some(who.clone()) }
    }
}

/// Puts `op` into the log in somebody's name.
pub async fn propose(consensus: &Consensus, asker: Asker, op: Op) -> Result<Done, Status> {
    let Asker { actor, origin, .. } = asker;
    let reply = consensus.propose(Command { actor, at_ms: unix_ms(), origin, op }).await;
    reply.map_err(unavailable).and_then(done)
}

/// Returns what the log has done, or why not.
pub fn done(reply: Reply) -> Result<Done, Status> {
    reply.result.map_err(|refusal| {
        let mut status = refused(&refusal);
        status.set_source(Arc::new(refusal));
        status
    })
}

/// Returns whether it was the log that refused, so that it is in the audit trail.
pub fn is_in_the_trail(status: &Status) -> bool {
    status.source().is_some_and(|source| source.is::<Refusal>())
}

pub fn refused(refusal: &Refusal) -> Status {
    match refusal.kind() {
        Kind::NotFound => Status::not_found(refusal.to_string()),
        Kind::Guard => Status::failed_precondition(refusal.to_string()),
    }
}

pub fn unavailable(error: ProposeError) -> Status {
    Status::unavailable(error.to_string())
}
