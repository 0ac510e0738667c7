//! `baton forwarding` and `baton rule`: the policy of the network.

use super::args::{ChangeOptions, Common, Forwarding, RuleVerb, View};
use super::exit::{Exit, Failure};
use super::out::{self, or_dash};
use super::{actor, declared, read_failure, request, table_request};
use baton_proto::admin::{
    CountedRule, ListRulesRequest, Policy, Rule, SetPolicyReply, SetPolicyRequest,
    ShowPolicyRequest,
};
use baton_proto::client::Client;
use baton_server::file::rules_among;
use serde_json::json;
use state::ObjectKind;

/// Shows the forwarding mode, or changes it.
pub(super) async fn forwarding(
    mut client: Client,
    common: &Common,
    args: Forwarding,
) -> Result<(), Failure> {
    let ChangeOptions { reason, dry_run } = args.options;
    let Some(mode) = args.mode else {
        let mode = show(&mut client, common, View::default()).await?.forwarding;
        if mode.is_empty() {
            return Err(Failure::new(
                Exit::NotAuthorised,
                "the mode could not be read",
                "it concerns the whole cluster",
            )
            .hint("see a switch's mode: baton switch show"));
        }
        return out::show(common.output, &json!({ "forwarding": mode }), |_| format!("{mode}\n"));
    };
    let policy = Some(Policy { forwarding: mode.to_string(), ..Policy::default() });
    let asked =
        SetPolicyRequest { policy, actor: actor(), reason, dry_run, ..SetPolicyRequest::default() };
    let reply = set(&mut client, common, asked).await?;
    out::show(common.output, &reply, |reply| match reply.changed.is_empty() {
        true => format!("forwarding is {mode} already\n"),
        false => declared::outcome(["forwarding", "forwarding would be"], dry_run, mode.name()),
    })
}

pub(super) async fn rules(
    mut client: Client,
    common: &Common,
    verb: RuleVerb,
) -> Result<(), Failure> {
    let RuleVerb::List { dpid, view } = verb;
    let dpid = dpid.map(|it| it.dpid.to_string());
    let asked = table_request(
        common,
        ListRulesRequest { dpid: dpid.clone(), linearizable: view.is_linearizable() },
    );
    let failed = |status| read_failure("the rules could not be listed", view, &status);
    let reply = client.list_rules(asked).await.map_err(failed)?.into_inner();
    let switches =
        declared::list(&mut client, common, Some(ObjectKind::Flow), dpid, view, false).await?;
    for switch in switches.iter().filter(|it| !rules_among(&it.objects, it.table).0.is_empty()) {
        let name = out::named(&switch.dpid);
        out::notice(format!(
            "warning: switch {name} has rules that an older release declared as flows, see baton flow list; next: apply their file again"
        ));
    }
    out::show_list(common.output, &reply, &reply.rules, |reply| {
        let row = |it: &CountedRule| {
            let (state, rule) =
                (Some(&it.state).filter(|it| !it.is_empty()), it.rule.as_ref().map(describe_rule));
            [
                out::named(&it.dpid),
                it.number.to_string(),
                or_dash(state),
                or_dash(it.packets),
                or_dash(it.bytes),
                or_dash(rule),
            ]
        };
        out::table(
            ["SWITCH", "NUMBER", "STATE", "PACKETS", "BYTES", "RULE"],
            reply.rules.iter().map(row),
        )
    })
}

fn describe_rule(rule: &Rule) -> String {
    format!("{} {}{}", rule.verdict, rule.packets, if rule.stateful { " (stateful)" } else { "" })
}

/// Returns the policy.
pub(super) async fn show(
    client: &mut Client,
    common: &Common,
    view: View,
) -> Result<Policy, Failure> {
    let asked = request(common, ShowPolicyRequest { linearizable: view.is_linearizable() });
    let failed = |status| read_failure("the policy could not be read", view, &status);
    Ok(client.show_policy(asked).await.map_err(failed)?.into_inner().policy.unwrap_or_default())
}

/// Asks for a change of the policy, and prints its warnings.
async fn set(
    client: &mut Client,
    common: &Common,
    asked: SetPolicyRequest,
) -> Result<SetPolicyReply, Failure> {
    let failed = |status| Failure::from_status("the change was not made", &status);
    let reply = client.set_policy(table_request(common, asked)).await.map_err(failed)?.into_inner();
    out::warn_once(&reply.warnings);
    Ok(reply)
}
