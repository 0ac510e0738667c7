//! Requests that change nothing.

use super::declared::Scripted;
use super::json::{self, Filter};
use super::questions::{of_switch, question, refusal, shown};
use super::{Ofctl, Refusal, Switch, Taken};
use crate::operations::Asked;
use axum::extract::Request;
use baton_proto::admin::admin_server::Admin;
use baton_proto::admin::{ListSwitchesRequest, ShowSwitchRequest};
use openflow::{Dpid, FlowStats, MultipartReplyBody, MultipartRequestBody};
use serde_json::{Value, json};

impl Ofctl {
    /// Answers a GET, or a POST with a filter.
    pub(super) async fn read(self, request: Request) -> Result<Option<Value>, Refusal> {
        let taken = Taken::read(request).await;
        let what = taken.path.first().cloned().unwrap_or_default();
        if what == "switches" && taken.path.len() == 1 {
            return self.switches(&taken).await.map(Some);
        }
        self.permit(&taken, "DumpSwitch", Asked::default())?;
        let dpid = taken.part(1).ok_or_else(|| refusal(&what))?;
        let switch = self.switch(&taken, &dpid).await?;
        let answer = match (what.as_str(), question(&taken, switch)?) {
            (_, Some(question)) => {
                let parts = self.ask(switch.dpid, question).await?;
                let is_desc = what == "desc" && parts.is_empty();
                if is_desc { json!({}) } else { shown(switch.version, &parts) }
            }
            ("flow" | "flowdesc", _) => {
                let flows = self.flows(&taken, switch).await?;
                flows.iter().map(|flow| json::flow(switch.version, flow)).collect()
            }
            ("aggregateflow", _) => {
                json!([json::aggregate(self.flows(&taken, switch).await?.iter())])
            }
            ("role", _) => self.role(&taken, switch).await?,
            _ => return Err(refusal(&what)),
        };
        Ok(Some(of_switch(switch, answer)))
    }

    /// Returns the numbers of the switches that some node has a session with.
    async fn switches(&self, taken: &Taken) -> Result<Value, Refusal> {
        self.permit(taken, "ListSwitches", Asked::default())?;
        let asked = taken.request(ListSwitchesRequest::default());
        let switches = self.service.list_switches(asked).await?.into_inner().switches;
        let connected = switches.iter().filter(|switch| !switch.connected.is_empty());
        let dpids = connected.filter_map(|switch| switch.dpid.parse::<Dpid>().ok());
        Ok(dpids.map(|dpid| Value::from(dpid.0)).collect())
    }

    /// Returns the flows that somebody wants to see; those of scripts with the cookies that the scripts gave them.
    async fn flows(&self, taken: &Taken, switch: Switch) -> Result<Vec<FlowStats>, Refusal> {
        let filter: Filter = json::read_filter(switch.version, &taken.body.clone()?)?;
        let question = MultipartRequestBody::Flow(filter.request.clone());
        let parts = self.ask(switch.dpid, question).await?.into_iter();
        let scripted = Scripted::of(&self.service.0.node, switch.dpid);
        let flows = parts.flat_map(|part| match part {
            MultipartReplyBody::Flow(flows) => flows,
            _ => vec![],
        });
        let flows = flows.map(|flow| scripted.as_asked(flow));
        Ok(flows.filter(|flow| filter.takes(flow)).collect())
    }

    /// Returns the role that the switch's owner has there.
    async fn role(&self, taken: &Taken, switch: Switch) -> Result<Value, Refusal> {
        let asked =
            taken.request(ShowSwitchRequest { dpid: switch.dpid.to_string(), linearizable: false });
        let shown = self.service.show_switch(asked).await?.into_inner();
        let owner = shown.switch.and_then(|switch| switch.owner);
        let seat = shown.seats.into_iter().find(|seat| Some(seat.node) == owner);
        let nobody = || Refusal::not_found(format!("nobody owns switch {} now", switch.dpid.0));
        let session = seat.and_then(|seat| seat.session).ok_or_else(nobody)?;
        let generation_id = session.generation_id.unwrap_or(u64::MAX);
        Ok(json!([{ "generation_id": generation_id, "role": session.role.to_uppercase() }]))
    }
}
