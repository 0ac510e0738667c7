//! Flows of other programs, which their users want to be rid of.

use super::dump::foreign;
use super::request::Vouched;
use super::{Operations, parse};
use baton_node::cluster::query::{Peer, ask_each, peer_of};
use baton_node::registry::{deletions, remove};
use baton_proto::admin as proto;
use baton_proto::peer::{Ack, FlowRemoval};
use migration::ownership::Refusal;
use network::declared::Spec;
use openflow::{Dpid, FlowStats, FlowStatsRequest, MultipartRequestBody};
use std::collections::BTreeMap;
use tonic::Status;

impl Operations {
    /// Deletes flows that nobody has declared from a switch.
    pub(crate) async fn remove_flows(
        &self,
        asked: Vouched<proto::RemoveFlowsRequest>,
    ) -> Result<proto::RemoveFlowsReply, Status> {
        let reply = self.audited(&asked, self.remove_foreign(&asked.request)).await?;
        if !asked.request.dry_run {
            self.told_done(&asked, &format!("{} flows removed", reply.names.len()));
        }
        Ok(reply)
    }

    async fn remove_foreign(
        &self,
        request: &proto::RemoveFlowsRequest,
    ) -> Result<proto::RemoveFlowsReply, Status> {
        let dpid: Dpid = parse(&request.dpid)?;
        let mut foreign = self.foreign_flows(dpid).await?;
        let find = |name: &String| {
            let known = foreign.remove(name);
            known.ok_or_else(|| {
                let next = format!("next: baton flow diff {dpid}");
                Status::not_found(format!("{dpid} has no flow {name:?} of another program; {next}"))
            })
        };
        let flows = request.names.iter().map(find).collect::<Result<Vec<_>, Status>>()?;
        if !request.dry_run && !flows.is_empty() {
            self.delete(dpid, deletions(&flows)).await?;
            let left = self.foreign_flows(dpid).await?;
            if let Some(name) = request.names.iter().find(|name| left.contains_key(*name)) {
                let why = format!(
                    "switch {dpid} still has {name:?}: it refuses to delete it, or somebody puts it back"
                );
                return Err(Status::failed_precondition(why));
            }
        }
        Ok(proto::RemoveFlowsReply { dpid: dpid.to_string(), names: request.names.clone() })
    }

    /// Returns the flows of other programs, by the names that they would have if they were declared.
    async fn foreign_flows(&self, dpid: Dpid) -> Result<BTreeMap<String, FlowStats>, Status> {
        let flows = MultipartRequestBody::Flow(FlowStatsRequest::all());
        let parts = self.ask_switch(dpid, flows).await?;
        let named = |flow: FlowStats| (Spec::reported(&flow).usual_name(), flow);
        Ok(parts.into_iter().flat_map(foreign).map(named).collect())
    }

    /// Has the owner of a switch delete flows.
    async fn delete(&self, dpid: Dpid, flows: Vec<Vec<u8>>) -> Result<(), Status> {
        let owner = self.look(|state| {
            let switch = state.switches().get(&dpid).ok_or(Refusal::UnknownSwitch(dpid))?;
            Ok(switch.owner.and_then(|owner| peer_of(state, owner)))
        });
        let nobody = || Status::unavailable(format!("no node owns switch {dpid} now"));
        let owner = owner.await?.ok_or_else(nobody)?;
        let own =
            || async { remove(&self.node.registry, dpid, flows.clone()).await.map(|()| Ack {}) };
        let others = flows.clone();
        let ask = move |mut peer: Peer| {
            let (dpid, flows) = (dpid.to_string(), others.clone());
            async move { peer.remove_flows(FlowRemoval { dpid, flows }).await }
        };
        let mut answers = ask_each(self.node.id, &self.node.security, vec![owner], own, ask).await;
        answers.pop().map_or_else(|| Err(nobody()), |(_, answer)| answer.map(|_| ()))
    }
}
