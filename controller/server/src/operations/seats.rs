//! The session of every connected node with a switch: each is asked over the peer port.

use crate::Node;
use baton_node::cluster::query::{Peer, ask_each, peer_of};
use baton_proto::admin::{Seat, Session};
use baton_proto::peer::SessionRequest;
use baton_registry::checked_session;
use migration::NodeId;
use openflow::{Dpid, Version};
use seat::Guarantee;
use tonic::Status;

/// Asks every one of `nodes` at its peer address, all at once.
pub(super) async fn seats(node: &Node, dpid: Dpid, nodes: Vec<(NodeId, String)>) -> Vec<Seat> {
    let own = || checked_session(node.id, &node.registry, dpid);
    let ask = move |mut peer: Peer| async move {
        peer.show_session(SessionRequest { dpid: dpid.to_string() }).await
    };
    let answers = ask_each(node.id, &node.security, nodes, own, ask).await.into_iter();
    let seat = |(node, answer): (NodeId, Result<Session, Status>)| {
        let (session, error) = match answer {
            Ok(session) => (Some(session), None),
            Err(status) => (None, Some(status.message().to_owned())),
        };
        Seat { node: node.0, session, error }
    };
    answers.map(seat).collect()
}

/// Refuses `direct` for a switch that may not send ROLE_STATUS to its old owner. The owner's session knows whether it does.
///
/// If the owner does not answer, it will refuse by itself.
pub(super) async fn check_role_status(node: &Node, dpid: Dpid) -> Result<(), Status> {
    let owner = node.consensus.read(|state| peer_of(state, state.switches().get(&dpid)?.owner?));
    let seats = seats(node, dpid, owner.into_iter().collect()).await;
    let lack = Guarantee::RoleStatus.name();
    let session = seats.into_iter().find_map(|seat| seat.session);
    if !session.as_ref().is_some_and(|session| session.lacks.iter().any(|name| name == lack)) {
        return Ok(());
    }
    let is_old = session.is_some_and(|session| session.version == Version::V1_0.to_string());
    let why = if is_old {
        "a switch of OpenFlow 1.0 tells nobody that a role is lost".to_owned()
    } else {
        format!(
            "switch {dpid} has not shown that it tells a controller of a lost role (ROLE_STATUS)"
        )
    };
    let what = "and direct waits for that; take another protocol, such as erc";
    Err(Status::failed_precondition(format!("{why}, {what}")))
}
