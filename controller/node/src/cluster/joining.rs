//! A node that joins a running cluster: it asks any member, again and again, until it votes.
//!
//! ```text
//!  newcomer                       any member                      leader
//!     |---- Join, its disk is empty ->|---- has it ever voted? ----->|
//!     |<--- it may -------------------|<-----------------------------|
//!     |---- Join(node, address) ----->|---- add, as a learner ------>|
//!     |<------------- the log, or a snapshot and the rest of it ----|
//!     |<--- behind by 1,200 entries --|<-----------------------------|
//!     |---- Join ... ---------------->|---- caught up: a voter ------>|
//! ```
//!
//! Whatever was done before the newcomer or a leader died is not done twice, so that it simply asks again. An empty disk
//! may be that of a node which lost what it voted for. So a newcomer takes nothing from anybody before it was told
//! that its number has never voted; from then on its own disk holds everything that it votes for.

use crate::cluster::log::Log;
use crate::cluster::member::Member;
use crate::cluster::releases::Release;
use crate::log_target;
use crate::transport::security::Security;
use baton_proto::connector;
use baton_proto::peer::peer_client::PeerClient;
use baton_proto::peer::{JoinRequest, StandingReply, StandingRequest};
use migration::NodeId;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::task::JoinSet;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

/// Where a cluster is found, and whose place is taken in it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Join {
    /// Peer addresses of members, tried in turn.
    pub members: Vec<String>,
    /// The dead node that this one replaces.
    pub replaces: Option<NodeId>,
}

/// Asks until this node votes; fails only with what asking again would not change.
pub(crate) async fn join(node: &Member, wish: &Join) -> Result<(), String> {
    let mut told = String::new();
    let mut replaced = wish.replaces.is_none() || votes(&node.log);
    while !(replaced && votes(&node.log)) {
        for address in &wish.members {
            let asks_for_leave = node.log.consensus.is_held_back();
            let news = match ask(node, wish, address).await {
                Ok(_) if asks_for_leave => {
                    node.log.consensus.let_in();
                    break;
                }
                Ok(None) => {
                    replaced = true;
                    tracing::info!(target: log_target::JOINING, %address, "the cluster has let this node in");
                    break;
                }
                Ok(Some(behind)) => format!("{address}: {behind} entries of the log are missing"),
                Err(status) if is_final(&status) => {
                    return Err(format!("{address}: {}", status.message()));
                }
                Err(status) => format!("{address}: {}", status.message()),
            };
            if news != told {
                node.log.consensus.wait_for(Some(format!("joining: {news}")));
                told = news;
            }
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
    node.log.consensus.wait_for(None);
    Ok(())
}

/// Waits until somebody lets this node in, which nobody has told whom to ask.
pub(crate) async fn be_let_in(node: &Member) {
    let (id, address) = (node.log.id, &node.address);
    node.log.consensus.wait_for(Some(format!(
        "waiting to be let in: type at a member: baton node add {id} {address}; or, for a new cluster of this node alone, add to its configuration: [cluster] members = {{ {id} = \"{address}\" }}"
    )));
    while !votes(&node.log) {
        tokio::time::sleep(ASK_EVERY).await;
    }
    node.log.consensus.wait_for(None);
}

/// Returns whether this node votes, as far as its own log says.
pub(crate) fn votes(log: &Log) -> bool {
    log.consensus.status().members.get(&log.id).is_some_and(|member| member.voter)
}

/// Returns whether another node says that this one was removed for ever: a removed node hears of no leader, and so
/// cannot learn it from the log.
pub(crate) async fn was_removed(node: &Member) -> bool {
    let mut asked = JoinSet::new();
    for (other, address) in others(node) {
        let (security, id) = (node.security.clone(), node.log.id);
        asked.spawn(async move { standing(&security, id, other, &address).await });
    }
    while let Some(answer) = asked.join_next().await {
        if matches!(answer, Ok(Ok(standing)) if standing.removed) {
            return true;
        }
    }
    false
}

/// Returns where other nodes of the cluster may be: as the log has it, and as this node's own configuration does.
pub(crate) fn others(node: &Member) -> BTreeSet<(NodeId, String)> {
    let members = node.log.consensus.status().members.into_iter();
    let known = members.map(|(id, member)| (id, member.address));
    let configured = node.founders.iter().map(|(&id, address)| (id, address.clone()));
    known.chain(configured).filter(|(id, _)| *id != node.log.id).collect()
}

/// Asks node `other`, at `address`, what it knows of node `node`.
pub(crate) async fn standing(
    security: &Security,
    node: NodeId,
    other: NodeId,
    address: &str,
) -> Result<StandingReply, Status> {
    let mut peer = dial(security, Some(other), address, CONNECT_WITHIN).await?;
    Ok(peer.standing(StandingRequest { node: node.0 }).await?.into_inner())
}

/// Returns whether the member at `address`, of a build that does not say so itself, belongs to a cluster that would take this
/// node, which has no data, as a newcomer.
pub(crate) async fn could_join(node: &Member, address: &str) -> bool {
    let request = JoinRequest {
        node: node.log.id.0,
        address: node.address.clone(),
        release: Some(Release::own().into()),
        ..JoinRequest::default()
    };
    match dial(&node.security, None, address, CONNECT_WITHIN).await {
        Ok(mut peer) => peer.join(request).await.is_ok(),
        Err(_) => false,
    }
}

/// Returns the command that was typed to start this process, with `--join MEMBER`.
pub(crate) fn command(typed: impl Iterator<Item = String>, member: &str) -> String {
    let joined = ["--join".to_owned(), member.to_owned()];
    let words: Vec<String> = typed.chain(joined).map(|word| quoted(&word)).collect();
    words.join(" ")
}

/// Returns a word as a shell has to be given it.
fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-:=,@%+".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// What shows that a node has a member's data, where nobody has a certificate.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Proof {
    /// Mark of the cluster.
    pub(crate) cluster: u64,
    /// The last run of the node that its data know of.
    pub(crate) last_boot: u64,
}

/// Asks the member at `address` to have the cluster know this node at another address, `here`.
pub(crate) async fn tell_address(
    node: &Member,
    address: &str,
    here: &str,
    proof: Proof,
) -> Result<(), Status> {
    let Proof { cluster, last_boot } = proof;
    let (node_id, address_here) = (node.log.id.0, here.to_owned());
    let request = JoinRequest {
        node: node_id,
        address: address_here,
        replaces: None,
        remembers: true,
        cluster,
        last_boot,
        release: Some(Release::own().into()),
    };
    let mut peer = dial(&node.security, None, address, ANSWER_WITHIN).await?;
    peer.join(request).await.map(drop)
}

/// Asks one member; returns how many entries are missing until this node can vote.
async fn ask(node: &Member, wish: &Join, address: &str) -> Result<Option<u64>, Status> {
    let request = JoinRequest {
        node: node.log.id.0,
        address: node.address.clone(),
        replaces: wish.replaces.map(|replaced| replaced.0),
        remembers: !node.log.consensus.is_held_back(),
        release: Some(Release::own().into()),
        ..JoinRequest::default()
    };
    let mut peer = dial(&node.security, None, address, ANSWER_WITHIN).await?;
    let reply = peer.join(request).await?.into_inner();
    Ok(Some(reply.behind).filter(|behind| *behind > 0))
}

/// Connects to the node at `address`, whose number may not be known.
pub(crate) async fn dial(
    security: &Security,
    node: Option<NodeId>,
    address: &str,
    answer_within: Duration,
) -> Result<PeerClient<Channel>, Status> {
    let unreachable = |error| Status::unavailable(connector::why(&error));
    let endpoint = Endpoint::from_shared(format!("http://{address}")).map_err(unreachable)?;
    let endpoint =
        endpoint.connect_timeout(CONNECT_WITHIN.min(answer_within)).timeout(answer_within);
    let security = security.clone();
    let channel = connector::connect(&endpoint, move || security.dial(node)).await;
    Ok(PeerClient::new(channel.map_err(unreachable)?))
}

fn is_final(status: &Status) -> bool {
    use Code::{FailedPrecondition, InvalidArgument, NotFound, PermissionDenied};
    [FailedPrecondition, InvalidArgument, NotFound, PermissionDenied].contains(&status.code())
}

const ASK_EVERY: Duration = Duration::from_millis(100);
const CONNECT_WITHIN: Duration = Duration::from_secs(1);
const ANSWER_WITHIN: Duration = Duration::from_secs(8);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_to_join_can_be_typed() {
        let typed = ["/usr/bin/baton", "run", "--config", "/my nodes/it's.toml"];
        let command = command(typed.map(str::to_owned).into_iter(), "10.0.0.1:6654");
        let expected = r"/usr/bin/baton run --config '/my nodes/it'\''s.toml' --join 10.0.0.1:6654";
        assert_eq!(command, expected);
    }
}
