//! Removes flows that other programs installed.

use super::dump::{FOREIGN, whose};
use super::request::Attributed;
use super::{Operations, parse};
use baton_node::cluster::query::{Peer, ask_each, peer_of};
use baton_node::registry::{encode_deletions, remove};
use baton_proto::admin as proto;
use baton_proto::peer::{Ack, FlowRemoval};
use migration::ownership::Refusal;
use network::declared::Spec;
use openflow::{Dpid, FlowStats};
use std::collections::BTreeMap;
use tonic::Status;

impl Operations {
    /// Deletes undeclared flows from a switch.
    pub(crate) async fn remove_flows(
        &self,
        call: Attributed<proto::RemoveFlowsRequest>,
    ) -> Result<proto::RemoveFlowsReply, Status> {
        let reply = self.audited(&call, self.remove_foreign(&call.request)).await?;
        if !call.request.dry_run {
            self.audit_success(&call, &format!("{} flows removed", reply.names.len()));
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
            self.delete(dpid, encode_deletions(&flows)).await?;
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
        let flows = self.flows(dpid).await?.into_iter();
        let named = |flow: FlowStats| (Spec::reported(&flow).usual_name(), flow);
        Ok(flows.filter(|flow| whose(flow) == FOREIGN).map(named).collect())
    }

    /// Deletes flows through the owner of a switch.
    async fn delete(&self, dpid: Dpid, flows: Vec<Vec<u8>>) -> Result<(), Status> {
        let owner = self.lookup(|state| {
            let switch = state.switches().get(&dpid).ok_or(Refusal::UnknownSwitch(dpid))?;
            Ok(switch.owner.and_then(|owner| peer_of(state, owner)))
        });
        let no_owner = || Status::unavailable(format!("no node owns switch {dpid} now"));
        let owner = owner.await?.ok_or_else(no_owner)?;
        let own =
            || async { remove(&self.node.registry, dpid, flows.clone()).await.map(|()| Ack {}) };
        let others = flows.clone();
        let ask = move |mut peer: Peer| {
            let (dpid, flows) = (dpid.to_string(), others.clone());
            async move { peer.remove_flows(FlowRemoval { dpid, flows }).await }
        };
        let mut answers = ask_each(self.node.id, &self.node.security, vec![owner], own, ask).await;
        answers.pop().map_or_else(|| Err(no_owner()), |(_, answer)| answer.map(|_| ()))
    }
}
