//! Queries a switch over this node's session or another node's.

use super::{Incoming, Ofctl, Refusal, Switch};
use crate::tenancy::Scope;
use baton_proto::admin::ShowSwitchRequest;
use baton_proto::admin::admin_server::Admin;
use openflow::{Dpid, MultipartReplyBody, MultipartRequestBody};
use serde_json::Value;
use tonic::Code;

impl Ofctl {
    /// Finds a connected switch by its datapath id in Ryu's notation.
    pub(super) async fn switch(
        &self,
        incoming: &Incoming,
        dpid: &Value,
    ) -> Result<Switch, Refusal> {
        let dpid = Dpid(super::json::read_number("dpid", dpid)?);
        Scope::of(&incoming.request(()), &self.service.0.node).check(&dpid.to_string())?;
        if let Some(session) = self.service.0.node.registry.session(dpid) {
            return Ok(Switch { dpid, version: session.version });
        }
        let query =
            incoming.request(ShowSwitchRequest { dpid: dpid.to_string(), linearizable: false });
        let shown = self.service.show_switch(query).await?.into_inner();
        let version =
            shown.seats.iter().find_map(|seat| seat.session.as_ref()?.version.parse().ok());
        let version = version.ok_or_else(|| {
            Refusal::not_found(format!("no node has a session with switch {}", dpid.0))
        })?;
        Ok(Switch { dpid, version })
    }

    /// Queries a switch. A refusal gives an empty reply, as with Ryu.
    pub(super) async fn ask(
        &self,
        dpid: Dpid,
        body: MultipartRequestBody,
    ) -> Result<Vec<MultipartReplyBody>, Refusal> {
        let answer = self.service.0.ask_switch(dpid, body).await;
        match answer {
            Err(status) if status.code() == Code::FailedPrecondition => Ok(vec![]),
            answer => Ok(answer?),
        }
    }
}
