//! Changes that people ask of the log, and how each gets into the audit trail.
//!
//! ```text
//!                                   within their share          beyond it, or the command has no place for the reason
//!  Command with its origin ──> entry, in one step with its effect    Command without ──> effect, then Audit ──> entry
//! ```

use super::Operations;
use baton_node::audit::Who;
use baton_node::cluster::asker::{self, Asker, unavailable};
use baton_pki::utc::unix_ms;
use migration::ownership::{Command, Deed, Done, Op, Verdict};
use tonic::Status;

impl Operations {
    /// Puts `op` into the log in somebody's name, and sees to it that the audit trail tells of it.
    pub(super) async fn propose(&self, asker: Asker, op: Op) -> Result<Done, Status> {
        let Asker { actor, reason, origin, who } = asker.clone();
        let command = Command { actor, at_ms: unix_ms(), origin, op };
        let (Some(who), Some(deed)) = (who, command.deed()) else {
            return asker::propose(&self.node.consensus, asker, command.op).await;
        };
        let has_room = self.node.audit.may_add(&who);
        if has_room && deed.reason == reason {
            return asker::propose(&self.node.consensus, asker, command.op).await;
        }
        let deed = Deed { reason, ..deed };
        let reply = self.node.consensus.propose(Command { origin: None, ..command }).await;
        let outcome: Verdict = match &reply {
            Ok(reply) => (&reply.result).into(),
            Err(error) if error.outcome_unknown() => Verdict::Done(error.to_string()),
            // Nothing was done, and nobody has refused it.
            Err(_) => return reply.map_err(unavailable).and_then(asker::done),
        };
        self.tell(&who, Deed { outcome, ..deed }, has_room);
        reply.map_err(unavailable).and_then(asker::done)
    }

    fn tell(&self, who: &Who, deed: Deed, has_room: bool) {
        if has_room {
            return self.node.audit.tell(deed);
        }
        let Deed { actor, origin, action, object, reason, outcome, .. } = &deed;
        // The trail has only their number: the log of this node tells each.
        tracing::info!(
            target: "audit",
            actor, certified = origin.certified, address = origin.address, action, object, reason,
            refused = outcome.is_refused(), outcome = outcome.text(),
            "gathered: they have filled their share of the trail"
        );
        self.node.audit.gather(who, deed);
    }
}
