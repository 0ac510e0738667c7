//! A member that returns at another address: it tells the cluster where it is.
//!
//! ```text
//!  node 3, moved                    any member                        leader
//!     |  hears no leader, and the log has another address for it
//!     |---- Join(3, new address, proof) ->|
//!     |<--- Standing, at the new address -|   it is node 3 that answers there
//!     |                                   |---- another address ------->|   unless node 3 is in contact at the old one
//!     |<---------------------------------------------- the log ---------|
//! ```
//!
//! Nobody else may take a member's address away. In TLS only the certificate of node 3 asks for node 3, and is shown at the new
//! address. In plain text, where nobody can be told from another for certain, a stranger is kept out by what only the member's
//! data tell: the mark of its cluster, and its last run. And a member that the leader reaches where the log has it stays there:
//! whoever asks from elsewhere is a copy of it, and ends.

use crate::clock::next_round;
use crate::cluster::joining::{self, Proof};
use crate::cluster::member::Member;
use crate::log_target;
use crate::transport::security::Security;
use baton_proto::peer::JoinRequest;
use consensus::{Consensus, Newcomer};
use migration::NodeId;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

/// Tells the cluster of this node's address whenever that is needed, for the life of the process.
///
/// Returns only if the cluster says for good that this node is not the member, and says why.
pub(crate) async fn keep(node: Member) -> String {
    let mut refused_since = None;
    loop {
        next_round(LOOK_EVERY).await;
        let Some(here) = node.log.consensus.status().moved_to else {
            if refused_since.take().is_some() {
                node.log.consensus.wait_for(None);
            }
            continue;
        };
        let Err(why) = tell(&node, &here).await else { continue };
        let since = *refused_since.get_or_insert_with(Instant::now);
        let id = node.log.id;
        let is_copy = why.code() == Code::FailedPrecondition && why.message().contains(COPY);
        if is_copy && since.elapsed() >= REFUSED_FOR_GOOD {
            return why.message().to_owned();
        }
        let why = why.message();
        node.log.consensus.wait_for(Some(format!(
            "waiting for the log: it listens at {here}, and the cluster knows another address ({why}); type at a member: baton \
             node add {id} {here}"
        )));
    }
}

/// Asks the members one after the other, until one has done it.
async fn tell(node: &Member, here: &str) -> Result<(), Status> {
    let last_boot =
        node.log.consensus.read(|state| state.nodes().get(&node.log.id).map(|it| it.boot));
    let proof =
        Proof { cluster: node.log.consensus.cluster(), last_boot: last_boot.unwrap_or_default() };
    if node.log.consensus.status().leader.is_me {
        let newcomer = Newcomer {
            node: node.log.id,
            address: here.to_owned(),
            replaces: None,
            remembers: Some(true),
            dry_run: false,
        };
        let told = node.log.consensus.add_node(newcomer).await;
        return told.map(drop).map_err(|error| Status::unavailable(error.to_string()));
    }
    // What a member answers tells more than that another address is silent.
    let mut refusal = Status::unavailable("no other member is known");
    for (_, address) in joining::others(node) {
        match joining::tell_address(node, &address, here, proof).await {
            Ok(()) => {
                tracing::info!(target: log_target::MOVING, %address, %here, "the cluster knows the new address of this node");
                return Ok(());
            }
            Err(status) if refusal.code() == Code::Unavailable => {
                refusal = Status::new(status.code(), format!("{address}: {}", status.message()));
            }
            Err(_) => {}
        }
    }
    Err(refusal)
}

/// Refuses to give a voter another address, unless it is that member that asks, and answers there.
pub(crate) async fn check(
    consensus: &Consensus,
    security: &Security,
    is_certified: bool,
    request: &JoinRequest,
) -> Result<(), Status> {
    let node = NodeId(request.node);
    let members = consensus.status().members;
    let Some(member) = members.get(&node).filter(|it| it.voter && it.address != request.address)
    else {
        return Ok(());
    };
    let (known, address) = (&member.address, &request.address);
    let last_boot = consensus.read(|state| state.nodes().get(&node).map(|it| it.boot));
    let has_data = request.cluster == consensus.cluster() && Some(request.last_boot) == last_boot;
    if !is_certified && !has_data {
        return Err(Status::permission_denied(format!(
            "node {node} is known at {known}, and who asks from {address} does not show its data; nothing has changed. If that \
             is node {node}: baton node add {node} {address}"
        )));
    }
    let answered = joining::standing(security, node, node, address).await;
    match answered {
        Ok(standing) if standing.answered_by == node.0 => Ok(()),
        Ok(_) => Err(Status::unavailable(format!("another node answers at {address}"))),
        Err(status) => {
            let why = status.message();
            Err(Status::unavailable(format!("node {node} cannot be reached at {address}: {why}")))
        }
    }
}

/// What a leader of any build says of a member that it reaches at the old address.
const COPY: &str = "is a member already, in contact at";
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// The last run of this node may have ended a moment ago, and its silence has to be noticed first.
const REFUSED_FOR_GOOD: Duration = Duration::from_secs(5);
