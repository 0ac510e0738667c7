//! Requests that change something.

use super::declared::Scripted;
use super::entries::{self, Entry};
use super::questions::refusal;
use super::{Ofctl, Refusal, Switch, Taken};
use crate::operations::Asked;
use axum::extract::Request;
use axum::http::HeaderMap;
use axum::http::header::ORIGIN;
use baton_proto::admin::admin_server::Admin;
use baton_proto::admin::{Declaration, DeclareRequest};
use openflow::{Dpid, Version};
use serde_json::{Value, json};
use tonic::{Code, Status};

impl Ofctl {
    /// Answers a POST that is no filter, or a DELETE; the answer is empty.
    pub(super) async fn change(self, request: Request) -> Result<Option<Value>, Refusal> {
        let taken = Taken::read(request).await;
        if is_from_a_page(&taken.parts.headers) {
            let why = "a page in a browser has asked for this: nothing was changed";
            return Err(Status::permission_denied(why).into());
        }
        let body = taken.body.as_ref().ok();
        let dpid = body.and_then(|body| body.get("dpid").cloned()).or_else(|| taken.part(2));
        self.permit(&taken, "Declare", asked(&taken, dpid.as_ref()))?;
        let (what, command) = command_in(&taken.path)?;
        let body = taken.body.clone()?;
        let dpid =
            dpid.ok_or_else(|| Refusal::invalid("the body: the field \"dpid\" is missing"))?;
        let switch = self.switch(&taken, &dpid).await?;
        let entry = entry(switch, what, command, &body)?;
        self.declare(&taken, switch, &entry).await?;
        Ok(None)
    }

    /// Declares what a script wants, and waits for the switch.
    async fn declare(&self, taken: &Taken, switch: Switch, entry: &Entry) -> Result<(), Refusal> {
        let operations = &self.service.0;
        // Another node may have taken the last change.
        operations.catch_up().await?;
        loop {
            let scripted = Scripted::of(&operations.node, switch.dpid);
            let changes = entry.changes(switch.version, &scripted);
            if changes.is_empty() {
                return Ok(());
            }
            let asked = taken.request(DeclareRequest {
                dpid: switch.dpid.to_string(),
                expects: expects(&changes, &scripted),
                changes: changes.clone(),
                actor: ACTOR.to_owned(),
                reason: reason(taken),
                dry_run: false,
            });
            match self.service.declare(asked).await {
                Err(status) if is_late(&status) => {
                    operations.catch_up().await?;
                    let now = Scripted::of(&operations.node, switch.dpid).revision;
                    if now == scripted.revision {
                        return Err(status.into());
                    }
                }
                done => {
                    done?;
                    self.settle(taken, switch, &changes, &scripted).await;
                    return Ok(());
                }
            }
        }
    }
}

/// Returns what a path is about, and what is to become of it.
fn command_in(path: &[String]) -> Result<(&str, &str), Refusal> {
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    match path[..] {
        ["flowentry", "clear", _] => Ok(("flowentry", "clear")),
        [what @ ("flowentry" | "groupentry" | "meterentry"), command] => Ok((what, command)),
        ["portdesc", _] => Err(Refusal::unsupported("Baton does not change the settings of ports")),
        _ => Err(refusal(path.first().unwrap_or(&""))),
    }
}

fn entry(switch: Switch, what: &str, command: &str, body: &Value) -> Result<Entry, Refusal> {
    if command == "clear" {
        return Ok(Entry::clear());
    }
    if switch.version == Version::V1_0 && what != "flowentry" {
        let why = format!("switch {} speaks OpenFlow 1.0, which has no {what}", switch.dpid.0);
        return Err(Refusal::unsupported(why));
    }
    let unknown = || Refusal::not_found(format!("there is no /stats/{what}/{command}"));
    entries::read(switch.version, what, command, body)?.ok_or_else(unknown)
}

/// Returns the revision that has to be the present one if the changes depend on what was declared before.
fn expects(changes: &[Declaration], scripted: &Scripted) -> Option<u64> {
    let is_known = |change: &Declaration| scripted.objects.iter().any(|it| it.name == change.name);
    changes.iter().any(is_known).then_some(scripted.revision)
}

/// Returns whether somebody else may have declared something in the meantime.
fn is_late(status: &Status) -> bool {
    [Code::FailedPrecondition, Code::NotFound].contains(&status.code())
}

/// Returns whether a browser has sent this for a page: only browsers say where a request comes from, and no page needs these paths.
fn is_from_a_page(headers: &HeaderMap) -> bool {
    headers.contains_key(ORIGIN) || headers.contains_key("sec-fetch-site")
}

/// Returns what the audit trail tells of a request that is refused.
fn asked(taken: &Taken, dpid: Option<&Value>) -> Asked {
    let dpid = super::json::read_number("dpid", dpid.unwrap_or(&json!(null)));
    let object = dpid.map(|dpid| format!("switch {}", Dpid(dpid))).unwrap_or_default();
    Asked { object, reason: reason(taken), is_dry_run: false }
}

fn reason(taken: &Taken) -> String {
    format!("{} {}", taken.parts.method, taken.parts.uri.path())
}

/// Who asks, where no certificate says it.
const ACTOR: &str = "ofctl_rest";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_browsers_are_turned_away() {
        for (name, is_a_page) in
            [("accept", false), ("host", false), ("origin", true), ("sec-fetch-site", true)]
        {
            let headers = [(name.parse().unwrap(), "x".parse().unwrap())];
            assert_eq!(is_from_a_page(&headers.into_iter().collect()), is_a_page, "{name}");
        }
    }
}
