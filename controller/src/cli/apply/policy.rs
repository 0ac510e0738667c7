//! The part of `baton apply` that changes the policy: the mode, rules, gateways and expectations.

use super::file::File;
use super::{Difference, Pass, compare};
use crate::cli::actor;
use crate::cli::args::{ChangeOptions, View};
use crate::cli::exit::{Exit, Failure};
use crate::cli::policy::{describe_rule, set, show};
use baton_proto::MAX_BULK_REQUEST;
use baton_proto::admin::{Planned, Policy, RuleList, SetPolicyRequest, ShowPolicyReply};
use prost::Message;

impl Pass<'_> {
    /// Returns the cluster's policy, or `None` if it keeps rules as flows.
    pub(super) async fn known_policy(
        &mut self,
        file: &File,
    ) -> Result<Option<ShowPolicyReply>, Failure> {
        let known = show(&mut self.client, self.common, View::default())
            .await?
            .filter(|it| !it.needs_upgrade);
        let mode =
            Some("forwarding").filter(|_| file.policy.forwarding == network::Mode::Switched.name());
        match file.replaces.first().map(String::as_str).or(mode) {
            Some(section) if known.is_none() => {
                let failure = Failure::new(
                    Exit::Refused,
                    format!("the section {section} cannot be used yet"),
                    "some members run an older release",
                );
                Err(failure
                    .hint("nothing has changed")
                    .hint("next: finish the upgrade, see baton node list"))
            }
            _ => Ok(known),
        }
    }

    /// Changes the policy, if the expectations hold with it and with the `planned` objects.
    pub(super) async fn policy(
        &mut self,
        file: &File,
        known: &ShowPolicyReply,
    ) -> Result<Option<Difference>, Failure> {
        let (mut policy, before) = (file.policy.clone(), known.policy.clone().unwrap_or_default());
        if self.prune {
            let switches = file.switches.keys().map(ToString::to_string);
            let switches: Vec<_> = switches
                .filter(|it| list_of(&file.policy, it).is_none() && list_of(&before, it).is_some())
                .collect();
            policy.lists.extend(
                (!switches.is_empty()).then(|| RuleList { switches, ..RuleList::default() }),
            );
        } else if file.replaces.iter().any(|part| part == "sets") {
            policy.sets.extend(
                before
                    .sets
                    .into_iter()
                    .filter(|set| file.policy.sets.iter().all(|it| it.name != set.name)),
            );
        }
        let sections = file.replaces.len() + usize::from(!policy.forwarding.is_empty());
        if sections == 0 && policy.lists.is_empty() && self.planned.is_empty() {
            return Ok(None);
        }
        let ChangeOptions { reason, dry_run } = self.options.clone();
        let asked = SetPolicyRequest {
            policy: Some(policy),
            replaces: file.replaces.clone(),
            expects: Some(known.revision).filter(|_| !dry_run && !file.policy.sets.is_empty()),
            planned: within_one_request(self.planned.clone()),
            access: self.shows_access,
            actor: actor(),
            reason,
            dry_run,
        };
        let mut reply = set(&mut self.client, self.common, asked).await?;
        self.has_changed |= !dry_run && !reply.changed.is_empty();
        // Each switch shows its own rules.
        reply.changed.retain(|part| !part.starts_with("rules"));
        let (same, changed, access) =
            (sections.saturating_sub(reply.changed.len()), reply.changed, reply.access);
        Ok((sections > 0 || !access.is_empty()).then(|| Difference {
            section: "policy",
            changed,
            same,
            access,
            ..Difference::default()
        }))
    }
}

pub(super) fn list_of<'a>(policy: &'a Policy, dpid: &str) -> Option<&'a RuleList> {
    policy.lists.iter().find(|list| list.switches.iter().any(|it| it == dpid))
}

/// Adds to a switch's difference how its list changes.
pub(super) fn add_rules(
    difference: &mut Difference,
    wanted: Option<&RuleList>,
    known: Option<&RuleList>,
) {
    let lines = |list: Option<&RuleList>| -> Vec<String> {
        let rules = list
            .into_iter()
            .flat_map(|it| &it.rules)
            .map(|rule| format!("rule {}", describe_rule(rule)));
        rules.chain(list.filter(|it| it.default_deny).map(|_| "default deny".to_owned())).collect()
    };
    let (wanted, known) = (lines(wanted), lines(known));
    let (rules, changes) = compare(
        wanted.iter().map(|it| (it, ())),
        known.iter().map(|it| (it, ())).collect(),
        true,
        |it| String::clone(it),
    );
    difference
        .changed
        .extend((changes.is_empty() && wanted != known).then(|| "order of the rules".to_owned()));
    if wanted == known {
        difference.same += wanted.len();
        return;
    }
    difference.added.extend(rules.added);
    difference.removed.extend(rules.removed);
    difference.same += rules.same;
}

/// Leaves out the flows if a request cannot carry them.
fn within_one_request(mut planned: Vec<Planned>) -> Vec<Planned> {
    if planned.iter().map(Message::encoded_len).sum::<usize>() > MAX_BULK_REQUEST / 2 {
        crate::cli::out::warn_once(&[
            "the file changes too many flows to check them against expectations".to_owned(),
        ]);
        planned.iter_mut().for_each(|switch| switch.changes.retain(|it| it.kind == "port"));
    }
    planned
}
