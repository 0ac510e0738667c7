//! Questions to a switch, over this node's session with it or over that of another node.

use super::{Ofctl, Refusal, Switch, Taken};
use crate::tenancy::Scope;
use baton_proto::admin::ShowSwitchRequest;
use baton_proto::admin::admin_server::Admin;
use openflow::{Dpid, MultipartReplyBody, MultipartRequestBody};
use serde_json::Value;
use tonic::Code;

impl Ofctl {
    /// Returns a switch that some node has a session with, by its number as Ryu writes it.
    pub(super) async fn switch(&self, taken: &Taken, dpid: &Value) -> Result<Switch, Refusal> {
        let dpid = Dpid(super::json::read_number("dpid", dpid)?);
        Scope::of(&taken.request(()), &self.service.0.node).check(&dpid.to_string())?;
        if let Some(session) = self.service.0.node.registry.session(dpid) {
            return Ok(Switch { dpid, version: session.version });
        }
        let asked =
            taken.request(ShowSwitchRequest { dpid: dpid.to_string(), linearizable: false });
        let shown = self.service.show_switch(asked).await?.into_inner();
        let version =
            shown.seats.iter().find_map(|seat| seat.session.as_ref()?.version.parse().ok());
        let version = version.ok_or_else(|| {
            Refusal::not_found(format!("no node has a session with switch {}", dpid.0))
        })?;
        Ok(Switch { dpid, version })
    }

    /// Asks a switch; one that refuses the question has nothing to say, as with Ryu.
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
