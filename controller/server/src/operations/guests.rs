//! The guests of all nodes. Only a node that has a guest asks the others about theirs.

use super::Operations;
use super::seats::seats;
use baton_node::cluster::query::{Peer, ask_each};
use baton_proto::admin::{Guest, Seat};
use baton_proto::peer::{GuestReply, GuestRequest};
use migration::NodeId;
use openflow::Dpid;
use std::future::ready;
use tonic::Status;

impl Operations {
    /// Returns the guest of every node that is up and answers, and a note on each that has none.
    pub(super) async fn guests(&self) -> (Vec<Guest>, Vec<String>) {
        let node = &self.node;
        let own = || ready(Ok(GuestReply { guest: node.registry.own_guest(node.id) }));
        let ask = |mut peer: Peer| async move { peer.show_guest(GuestRequest {}).await };
        let (mut guests, mut notes) = (Vec::new(), Vec::new());
        for (other, answer) in
            ask_each(node.id, &node.security, self.possible_hosts(), own, ask).await
        {
            match answer.map(|reply| reply.guest) {
                Ok(Some(guest)) => guests.push(guest),
                Ok(None) => notes.push(format!(
                    "node {other} has no guest, so built-in forwarding serves its switches; give every node a guest"
                )),
                Err(_) => {}
            }
        }
        (guests, notes)
    }

    /// Returns the sessions with a switch that the log does not know of, because their guests are not ready.
    pub(super) async fn unready_seats(&self, dpid: Dpid) -> Vec<Seat> {
        let mut nodes = self.possible_hosts();
        self.node.consensus.read(|state| nodes.retain(|(node, _)| !state.can_serve(*node, dpid)));
        let mut seats = seats(&self.node, dpid, nodes).await;
        seats.retain(|seat| seat.session.is_some());
        seats
    }

    /// Refuses to move a switch to a node whose guest is not ready. The log would only say that the node has no session.
    pub(super) async fn check_guests(
        &self,
        dpid: Dpid,
        candidates: &[NodeId],
    ) -> Result<(), Status> {
        // Other nodes may be slow to answer.
        if self
            .node
            .consensus
            .read(|state| candidates.iter().all(|node| state.can_serve(*node, dpid)))
        {
            return Ok(());
        }
        let seats = self.unready_seats(dpid).await.into_iter();
        let mut guests = seats.filter_map(|seat| seat.session?.guest);
        let unready = guests.find(|it| it.connected == 0 && candidates.contains(&NodeId(it.node)));
        let Some(Guest { node, address, state, .. }) = unready else { return Ok(()) };
        Err(Status::failed_precondition(format!(
            "the guest of node {node} at {address} is {state}; choose another node, or wait until baton status shows it connected"
        )))
    }

    /// Returns the nodes that are up, with their peer addresses; none if this node has no guest.
    fn possible_hosts(&self) -> Vec<(NodeId, String)> {
        if !self.node.registry.has_guest() {
            return Vec::new();
        }
        self.node.consensus.read(|state| {
            let up = state.nodes().iter().filter(|(_, it)| it.is_up());
            up.map(|(&id, it)| (id, it.addresses.peer.clone())).collect()
        })
    }
}
