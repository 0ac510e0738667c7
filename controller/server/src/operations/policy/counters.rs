//! Finds the rule that a flow of a switch belongs to, and counts by rule.

use super::wire::rule_of;
use crate::operations::declared::{ask_owners, by_object};
use crate::operations::{Operations, offload, parse};
use baton_metrics::RuleCounts;
use baton_proto::admin as proto;
use network::declared::{Setup, cookie};
use network::pipeline::{Stage, Tallies, flat, rule_at};
use network::{EVERY_SWITCH, Policy};
use openflow::{Dpid, FlowStats, TableId, Version};
use state::ObjectKind;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio_stream::StreamExt;
use tonic::{Code, Status};

impl Operations {
    /// Returns the rules of one switch or of all, with their counters.
    pub(crate) async fn list_rules(
        &self,
        request: proto::ListRulesRequest,
    ) -> Result<proto::ListRulesReply, Status> {
        self.catch_up_if(request.linearizable).await?;
        let (policy, wanted) =
            (self.policy(), request.dpid.as_deref().map(parse::<Dpid>).transpose()?);
        let known =
            self.node.consensus.read(|state| Vec::from_iter(state.switches().keys().copied()));
        let listed = policy
            .lists
            .iter()
            .flat_map(|it| it.switches.keys().copied())
            .filter(|it| *it != EVERY_SWITCH);
        let lists =
            listed.chain(known).filter_map(|dpid| Some((dpid, &policy.list_of(dpid)?.list)));
        let lists: BTreeMap<_, _> = lists
            .filter(|(dpid, list)| wanted.is_none_or(|it| it == *dpid) && !list.is_empty())
            .collect();
        let mut rules = Vec::new();
        let owners = ask_owners(&self.node);
        let mut answers = owners.states(lists.keys().copied().collect(), |_| Default::default());
        for (dpid, list) in lists {
            let mut reported = by_object(answers.next().await.flatten());
            let unreported = if reported.is_empty() { "" } else { "pending" };
            let state = reported.remove(&(ObjectKind::Flow.to_string(), flat::state_name(&policy)));
            let state = state.map_or(unreported.to_owned(), |(state, _)| state);
            // A switch that does not answer has no counters, which the reply shows.
            let counts = self.rule_counts(dpid, &policy).await.ok();
            for (index, rule) in list.with_default().enumerate() {
                let count =
                    counts.as_ref().map(|counts| counts.get(&index).copied().unwrap_or_default());
                let (packets, bytes, number) =
                    (count.map(|it| it[0]), count.map(|it| it[1]), index as u32 + 1);
                rules.push(proto::CountedRule {
                    dpid: dpid.to_string(),
                    number,
                    rule: Some(rule_of(rule)),
                    state: state.clone(),
                    packets,
                    bytes,
                });
            }
        }
        let (answered_by, applied) = self.progress();
        Ok(proto::ListRulesReply { answered_by, applied, rules })
    }

    /// Returns the counters of a switch's rules for a scrape, unless that would read all its flows.
    pub(crate) async fn counts_by_name(
        &self,
        dpid: Dpid,
        policy: &Arc<Policy>,
    ) -> Option<RuleCounts> {
        self.setup_of(dpid, policy)
            .filter(|(_, setup)| setup.has_pipeline && policy.unprepared(dpid) == 0)?;
        Tallies::of(policy, dpid)?;
        let (counts, mut all) = (self.rule_counts(dpid, policy).await.ok()?, RuleCounts::new());
        for (index, rule) in policy.list_of(dpid)?.list.with_default().enumerate() {
            let sums = all
                .entry((rule.name().unwrap_or_default().to_owned(), dpid, rule.verdict.allows()))
                .or_default();
            sums.iter_mut()
                .zip(counts.get(&index).into_iter().flatten())
                .for_each(|(sum, count)| *sum = sum.saturating_add(*count));
        }
        Some(all)
    }

    /// Returns the packets and bytes of a switch's rules, by their indexes.
    async fn rule_counts(
        &self,
        dpid: Dpid,
        policy: &Arc<Policy>,
    ) -> Result<BTreeMap<usize, [u64; 2]>, Status> {
        let (shared, is_flat) = (
            Arc::clone(policy),
            self.setup_of(dpid, policy).is_some_and(|(_, setup)| !setup.has_pipeline),
        );
        if !is_flat && let Some(tallies) = offload(move || Tallies::of(&shared, dpid)).await? {
            match self.some_flows(dpid, Tallies::request()).await {
                Ok(flows) if !flows.is_empty() || self.node.registry.session(dpid).is_some() => {
                    return Ok(count(&flows, |flow| tallies.counted_by(flow)));
                }
                Err(status) if status.code() != Code::FailedPrecondition => return Err(status),
                // Only a node with a session knows whether the switch has the pipeline.
                _ => {}
            }
        }
        Ok(count(&self.flows(dpid).await?, self.rule_finder(dpid, policy)))
    }

    /// Returns a function that gives the index of the rule that a flow of this switch belongs to.
    pub(in crate::operations) fn rule_finder(
        &self,
        dpid: Dpid,
        policy: &Arc<Policy>,
    ) -> impl Fn(&FlowStats) -> Option<usize> + use<> {
        let unknown = || (Version::V1_3, Setup { policy: Arc::clone(policy), ..Setup::default() });
        let (version, setup) = self.setup_of(dpid, policy).unwrap_or_else(unknown);
        let switch = flat::Switch { dpid, version, setup: &setup, vlans: &self.vlans_of(dpid) };
        let flat = if setup.has_pipeline { BTreeMap::new() } else { switch.rules_by_priority() };
        let tallies = Tallies::of(policy, dpid);
        move |flow| match Stage::of(flow.cookie) {
            Some(Stage::Rules) if let Some(tallies) = &tallies => tallies.rule_at(flow.priority),
            Some(Stage::Rules) => rule_at(flow.priority),
            None if cookie::is_declared(flow.cookie) && flow.table_id == TableId(0) => {
                flat.get(&flow.priority).copied()
            }
            _ => None,
        }
    }
}

/// Returns packets and bytes by rule.
fn count(
    flows: &[FlowStats],
    rule_of: impl Fn(&FlowStats) -> Option<usize>,
) -> BTreeMap<usize, [u64; 2]> {
    let mut counts = BTreeMap::<usize, [u64; 2]>::new();
    for (index, flow) in flows.iter().filter_map(|flow| Some((rule_of(flow)?, flow))) {
        let [packets, bytes] = counts.entry(index).or_default();
        (*packets, *bytes) =
            (packets.saturating_add(flow.packet_count), bytes.saturating_add(flow.byte_count));
    }
    counts
}
