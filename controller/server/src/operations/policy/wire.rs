//! The policy as messages of the API, and back.

use crate::operations::{clip, parse};
use baton_proto::admin as proto;
use migration::ownership::MAX_SWITCHES;
use network::rules::{Rule, RuleList, Sets, Verdict};
use network::{Gateway, NoRouting, Policy, PolicyChange, StaticRoute};
use openflow::Dpid;
use std::collections::BTreeSet;
use tonic::Status;

const PARTS: [&str; 4] = ["sets", "gateways", "routes", "expect"];

pub(super) fn policy_of(policy: &Policy) -> proto::Policy {
    let lists = policy.lists.iter().filter(|assigned| !assigned.list.is_empty()).map(|assigned| {
        proto::RuleList {
            switches: assigned.switches.keys().map(Dpid::to_string).collect(),
            rules: assigned.list.rules.iter().cloned().map(rule_of).collect(),
            default_deny: assigned.list.denies_by_default,
        }
    });
    let gateway =
        |it: &Gateway| proto::Gateway { address: it.address.to_string(), vlan: it.vlan.into() };
    let route =
        |it: &StaticRoute| proto::StaticRoute { to: it.to.to_string(), via: it.via.to_string() };
    proto::Policy {
        forwarding: policy.mode.to_string(),
        sets: policy
            .sets
            .clone()
            .into_iter()
            .map(|(name, members)| proto::HostSet { name, members })
            .collect(),
        lists: lists.collect(),
        gateways: policy.routing.gateways.iter().map(gateway).collect(),
        routes: policy.routing.routes.iter().map(route).collect(),
        expect: policy.expectations.iter().cloned().map(rule_of).collect(),
    }
}

pub(super) fn rule_of(rule: Rule) -> proto::Rule {
    let verdict = if rule.verdict.allows() { "allow" } else { "deny" }.to_owned();
    proto::Rule { verdict, packets: rule.text, stateful: rule.verdict == Verdict::AllowStateful }
}

pub(in crate::operations) fn read_change(
    policy: &proto::Policy,
    replaces: &[String],
) -> Result<PolicyChange, Status> {
    if let Some(unknown) = replaces.iter().find(|part| !PARTS.contains(&part.as_str())) {
        return Err(Status::invalid_argument(format!(
            "{:?} is not a part of the policy; expected {}",
            clip(unknown),
            PARTS.join(", ")
        )));
    }
    let proto::Policy { forwarding, sets, lists, gateways, routes, expect } = policy.clone();
    let is_given = |part: &str, count: usize| count > 0 || replaces.iter().any(|it| it == part);
    let invalid = |why: NoRouting| Status::invalid_argument(why.to_string());
    let gateway = |it: &proto::Gateway| Gateway::read(clip(&it.address), it.vlan).map_err(invalid);
    let route =
        |it: &proto::StaticRoute| StaticRoute::read(clip(&it.to), clip(&it.via)).map_err(invalid);
    Ok(PolicyChange {
        mode: (!forwarding.is_empty()).then(|| parse(&forwarding)).transpose()?,
        sets: is_given("sets", sets.len()).then(|| read_sets(sets)).transpose()?,
        lists: read_lists(lists)?,
        gateways: is_given("gateways", gateways.len())
            .then(|| gateways.iter().map(gateway).collect())
            .transpose()?,
        routes: is_given("routes", routes.len())
            .then(|| routes.iter().map(route).collect())
            .transpose()?,
        expectations: is_given("expect", expect.len())
            .then(|| expect.into_iter().map(read_rule).collect())
            .transpose()?,
    })
}

fn read_sets(sets: Vec<proto::HostSet>) -> Result<Sets, Status> {
    let mut all = Sets::new();
    for proto::HostSet { name, members } in sets {
        if all.insert(name.to_ascii_lowercase(), members).is_some() {
            return Err(Status::invalid_argument(format!("set {:?} is listed twice", clip(&name))));
        }
    }
    Ok(all)
}

fn read_lists(lists: Vec<proto::RuleList>) -> Result<Vec<(BTreeSet<Dpid>, RuleList)>, Status> {
    let mut seen = BTreeSet::new();
    let read = |proto::RuleList { switches, rules, default_deny }| {
        let switches: BTreeSet<Dpid> =
            switches.iter().map(|it| parse(it)).collect::<Result<_, _>>()?;
        if let Some(twice) = switches.iter().find(|dpid| !seen.insert(**dpid)) {
            return Err(Status::invalid_argument(format!("switch {twice} has two lists")));
        }
        if switches.is_empty() || seen.len() > MAX_SWITCHES {
            return Err(Status::invalid_argument(format!(
                "lists need 1 to {MAX_SWITCHES} switches"
            )));
        }
        let rules = rules.into_iter().map(read_rule).collect::<Result<_, _>>()?;
        Ok((switches, RuleList { rules, denies_by_default: default_deny }))
    };
    lists.into_iter().map(read).collect()
}

fn read_rule(rule: proto::Rule) -> Result<Rule, Status> {
    let verdict = match (rule.verdict.to_ascii_lowercase().as_str(), rule.stateful) {
        ("allow", false) => Verdict::Allow,
        ("allow", true) => Verdict::AllowStateful,
        ("deny", false) => Verdict::Deny,
        ("deny", true) => {
            return Err(Status::invalid_argument("only a rule that allows can be stateful"));
        }
        (other, _) => {
            return Err(Status::invalid_argument(format!(
                "{:?} is not a verdict; expected allow or deny",
                clip(other)
            )));
        }
    };
    Ok(Rule { verdict, text: rule.packets.split_whitespace().collect::<Vec<_>>().join(" ") })
}
