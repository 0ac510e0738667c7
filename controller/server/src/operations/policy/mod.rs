//! Requests on the policy of the network.

mod checks;
mod counters;
mod wire;

use super::request::Attributed;
use super::{Operations, offload};
use baton_node::cluster::proposal::{self, Requester, refused};
use baton_node::config::Named;
use baton_proto::admin as proto;
use migration::ownership::{Done, Level, Op, Refusal};
use network::{NoPolicy, Policy, PolicyChange};
use openflow::Dpid;
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use tonic::Status;

/// Parts that an audit record names.
const MAX_NAMED: usize = 8;

impl Operations {
    /// Returns the policy.
    pub(crate) async fn show_policy(
        &self,
        request: proto::ShowPolicyRequest,
    ) -> Result<proto::ShowPolicyReply, Status> {
        self.catch_up_if(request.linearizable).await?;
        let ((policy, level), (answered_by, applied)) = (self.policy(), self.progress());
        let (revision, needs_upgrade) = (policy.revision, level < Level::THIRD);
        Ok(proto::ShowPolicyReply {
            answered_by,
            applied,
            revision,
            policy: Some(wire::policy_of(&policy)),
            needs_upgrade,
        })
    }

    /// Replaces parts of the policy. A tenant learns nothing of other tenants' hosts from the reply.
    pub(crate) async fn set_policy(
        &self,
        call: Attributed<proto::SetPolicyRequest>,
        is_tenant: bool,
    ) -> Result<proto::SetPolicyReply, Status> {
        self.audited(&call, self.change_policy(&call, is_tenant)).await
    }

    pub(super) fn policy(&self) -> (Arc<Policy>, Level) {
        self.node.consensus.read(|state| (Arc::clone(state.policy()), state.level()))
    }

    async fn change_policy(
        &self,
        call: &Attributed<proto::SetPolicyRequest>,
        is_tenant: bool,
    ) -> Result<proto::SetPolicyReply, Status> {
        let (requester, request) = (self.requester(call)?, call.request.clone());
        let change = wire::read_change(&request)?;
        self.catch_up().await?;
        let (before, level) = self.policy();
        if level < Level::THIRD {
            return Err(refused(&Refusal::NeedsLevel { needs: Level::THIRD, level }));
        }
        if let Some(asked) = request.expects.filter(|asked| *asked != before.revision) {
            return Err(refused(&Refusal::PolicyChanged { now: before.revision, asked }));
        }
        let (operations, next) = (self.clone(), change.clone());
        let checked = offload(move || {
            let listed: BTreeSet<Dpid> =
                next.lists.iter().flat_map(|(switches, _)| switches).copied().collect();
            let after = before.after(next);
            after.check().map_err(|why| match why {
                NoPolicy::RoutingNeedsSwitched => Status::failed_precondition(why.to_string()),
                _ => Status::invalid_argument(why.to_string()),
            })?;
            let changed = differences(&before, &after, &listed);
            let mut reply =
                proto::SetPolicyReply { revision: before.revision, changed, ..Default::default() };
            operations
                .check_policy([&before, &after], &listed, &request, is_tenant, &mut reply)
                .map(|()| reply)
        });
        let mut reply = checked.await??;
        if !call.request.dry_run && !reply.changed.is_empty() {
            reply.revision = self.propose_policy(requester, &change, &reply).await?;
        }
        Ok(reply)
    }

    /// Puts a change that was checked into the log; returns the revision after it.
    async fn propose_policy(
        &self,
        requester: Requester,
        change: &PolicyChange,
        checked: &proto::SetPolicyReply,
    ) -> Result<u64, Status> {
        let mut summary =
            checked.changed.iter().take(MAX_NAMED).cloned().collect::<Vec<_>>().join(", ");
        summary.extend(
            checked
                .changed
                .len()
                .checked_sub(MAX_NAMED + 1)
                .map(|more| format!(" and {} more", more + 1)),
        );
        let upload = RandomState::new().hash_one(self.node.id);
        let mut done = Done::Applied;
        for op in
            Op::set_policy(change, upload, checked.revision, summary, requester.reason.clone())
        {
            done = match op {
                // The audit trail has one record for the whole change.
                Op::Stage(_) => {
                    proposal::propose(
                        &self.node.consensus,
                        Requester { origin: None, ..requester.clone() },
                        op,
                    )
                    .await?
                }
                _ => self.propose(requester.clone(), op).await?,
            };
        }
        match done {
            Done::Declared { revision } => Ok(revision),
            done => Err(Status::internal(format!("an unexpected answer: {done:?}"))),
        }
    }
}

/// Names the parts that differ. Only the switches in `listed` may have another list.
fn differences(before: &Policy, after: &Policy, listed: &BTreeSet<Dpid>) -> Vec<String> {
    let parts = [
        ("forwarding", before.mode != after.mode),
        ("sets", before.sets != after.sets),
        ("gateways", before.routing.gateways != after.routing.gateways),
        ("routes", before.routing.routes != after.routing.routes),
        ("expect", before.expectations != after.expectations),
    ];
    let has_new_list = |dpid: &&Dpid| {
        before.list_of(**dpid).map(|it| &it.list) != after.list_of(**dpid).map(|it| &it.list)
    };
    let lists =
        listed.iter().filter(has_new_list).map(|dpid| format!("rules of switch {}", Named(*dpid)));
    parts
        .into_iter()
        .filter(|(_, differs)| *differs)
        .map(|(name, _)| name.to_owned())
        .chain(lists)
        .collect()
}
