//! Removes flows that other programs installed.

use super::dump::PEER_TIMEOUT;
use super::owners::FOREIGN;
use super::request::Attributed;
use super::{Operations, batches, offload, parse};
use baton_node::cluster::query::connect;
use baton_proto::admin as proto;
use baton_proto::peer::FlowRemoval;
use baton_registry::{encode_deletions, remove};
use network::declared::Spec;
use openflow::{Dpid, FlowStats, MultipartRequestBody};
use std::collections::BTreeMap;
use tonic::{Code, Status};

impl Operations {
    /// Deletes undeclared flows from a switch.
    pub(crate) async fn remove_flows(
        &self,
        call: &Attributed<proto::RemoveFlowsRequest>,
    ) -> Result<proto::RemoveFlowsReply, Status> {
        self.requester(call)?;
        let request = &call.request;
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
            self.delete(dpid, &flows).await?;
            let unconfirmed = |status: Status| {
                let why = status.message();
                Status::unavailable(format!(
                    "the deletions were sent, but not confirmed ({why}); next: baton flow diff {dpid}"
                ))
            };
            let left = self.foreign_flows(dpid).await.map_err(unconfirmed)?;
            let kept: Vec<_> =
                request.names.iter().filter(|name| left.contains_key(*name)).collect();
            if let Some(name) = kept.first() {
                let why = format!(
                    "switch {dpid} still has {name:?}: it refuses to delete it, or somebody puts it back"
                );
                let removed = flows.len() - kept.len();
                return Err(batches::failure(
                    Status::failed_precondition(why),
                    removed,
                    flows.len(),
                ));
            }
        }
        if !request.dry_run {
            self.audit_success(call, &format!("{} flows removed", request.names.len()));
        }
        Ok(proto::RemoveFlowsReply { dpid: dpid.to_string(), names: request.names.clone() })
    }

    /// Returns the flows of other programs, by the names that they would have if they were declared.
    async fn foreign_flows(&self, dpid: Dpid) -> Result<BTreeMap<String, FlowStats>, Status> {
        let flows = self.flows(dpid).await?;
        let owners = self.owners_at(dpid, Vec::from_iter(&flows)).await;
        let named = |flow: FlowStats| (Spec::reported(&flow).usual_name(), flow);
        offload(move || {
            flows.into_iter().filter(|flow| owners.whose(flow) == FOREIGN).map(named).collect()
        })
        .await
    }

    /// Deletes flows through the owner of a switch.
    async fn delete(&self, dpid: Dpid, flows: &[FlowStats]) -> Result<(), Status> {
        let no_owner = || Status::unavailable(format!("no node owns switch {dpid} now"));
        let owner = self.owner_of(dpid).await?.ok_or_else(no_owner)?;
        let mut done = 0;
        for batch in flows.chunks(MAX_DELETIONS) {
            let deleted = async {
                let flows = encode_deletions(batch);
                if owner.0 == self.node.id {
                    remove(&self.node.registry, dpid, flows).await?;
                } else {
                    let mut peer = connect(&self.node.security, &owner, PEER_TIMEOUT).await?;
                    peer.remove_flows(FlowRemoval { dpid: dpid.to_string(), flows }).await?;
                }
                // The switch answers this after the barrier that follows the deletions. A refusal is an answer too.
                match self.ask_through(&owner, dpid, MultipartRequestBody::Desc).await {
                    Err(status) if status.code() != Code::FailedPrecondition => Err(status),
                    Ok(_) | Err(_) => Ok(()),
                }
            };
            deleted.await.map_err(|status| batches::failure(status, done, flows.len()))?;
            done += batch.len();
        }
        Ok(())
    }
}

/// Deletions that a switch gets at once. With the longest matches they still fit a message between nodes.
const MAX_DELETIONS: usize = 500;
