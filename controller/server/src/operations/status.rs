//! The state of the cluster, as one node sees it.

use super::Operations;
use super::balance::balancer_of;
use super::migrations::records;
use super::remedies;
use super::unready::unready;
use super::written::takes_all;
use crate::convert::alarm_of;
use baton_node::config::Named;
use baton_node::health::{Health, Problem, Verdict, judge, unconnected};
use baton_pki::utc::unix_ms;
use baton_proto::admin::{StatusReply, StatusRequest};
use migration::NodeId;
use migration::ownership::{Alarm, Details, NodeState, Ownership, Subject};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use tonic::Status;

impl Operations {
    /// Returns the cluster's status, as this node sees it.
    pub(crate) async fn status(&self, request: StatusRequest) -> Result<StatusReply, Status> {
        let StatusRequest { digest, ask_down, brief, bridges, try_commit } = request;
        let commit_failures = if try_commit { self.commit_failures().await } else { Vec::new() };
        let health = Health::of(&self.node.consensus);
        let minimal = StatusReply {
            answered_by: self.node.id.0,
            quorum: health.lease_valid,
            leader: health.leader.map(|leader| leader.0),
            timing: Some(self.timing()),
            serves_apply: true,
            commit_failures,
            nodes_needed: self.node.registry.busy.nodes_needed(),
            ..StatusReply::default()
        };
        if brief {
            return Ok(minimal);
        }
        let (guests, guest_notes) = self.guests().await;
        let why = if ask_down { self.why_down().await } else { BTreeMap::new() };
        let bridges = if bridges { self.node.registry.databases.report() } else { Vec::new() };
        let reply = self.node.consensus.read_applied(|state, applied| {
            let alarms = self.alarms(state);
            let (verdict, problems) = self.judge(&health, state, &alarms);
            let risks = self.risks(&health, state);
            let risk_notes = risks.iter().map(|it| format!("{}; {}", it.what, it.next)).collect();
            StatusReply {
                applied,
                digest: if digest {
                    format!("{:016x}", consensus::digest(state))
                } else {
                    String::new()
                },
                verdict: verdict.name().to_owned(),
                problems: problems.iter().map(|problem| explained(problem, &why)).collect(),
                term: health.term,
                committed: health.committed,
                nodes: self.nodes(state),
                switches: state.switches().len() as u64,
                orphans: state.orphans().map(|(dpid, _)| dpid.to_string()).collect(),
                unreachable: unconnected(state)
                    .filter(|dpid| !self.node.registry.waits_for_app(*dpid))
                    .map(|dpid| dpid.to_string())
                    .collect(),
                migrations: records(state, |_, migration| !migration.state.is_final()),
                level: state.level().0,
                alarms: alarms.iter().map(alarm_of).collect(),
                at_ms: unix_ms(),
                disk_free_bytes: Some(self.node.consensus.free_bytes()),
                notes: [self.notes(state), guest_notes, risk_notes].concat(),
                remedies: problems.iter().filter_map(remedies::of).chain(risks).collect(),
                balancer: balancer_of(state),
                guests,
                bridges,
                demands: self.node.registry.busy.demands(),
                ..minimal
            }
        });
        Ok(reply)
    }

    /// Tries a commit, and returns what went wrong.
    async fn commit_failures(&self) -> Vec<String> {
        let lacks = |node| {
            format!(
                "node {node} did not store a trial entry of the log: look at its disk and its link"
            )
        };
        match self.node.consensus.try_commit(unix_ms()).await {
            Ok(behind) => behind.into_iter().map(lacks).collect(),
            Err(_) => vec!["a trial entry of the log did not commit".to_owned()],
        }
    }

    /// Returns a note for each switch where a declared flow takes every packet, and for what else is no problem of the cluster.
    fn notes(&self, state: &Ownership) -> Vec<String> {
        let note = |dpid| {
            format!(
                "switch {}: a declared flow takes every packet, so Baton forwards nothing there and finds no links",
                Named(dpid)
            )
        };
        let all = state.declared().iter();
        let gone =
            unconnected(state).find(|dpid| !self.node.registry.waits_for_app(*dpid)).map(|_| {
                "if the unreachable switches are gone for good: baton switch forget --gone"
                    .to_owned()
            });
        all.filter(|(dpid, it)| takes_all(it, self.node.flow_tables.of(**dpid)))
            .map(|(dpid, _)| note(*dpid))
            .chain(gone)
            .chain(self.node.chronicle.history_failure())
            .collect()
    }

    /// Returns the verdict and the problems that this node sees, the worst first.
    pub(crate) fn judge(
        &self,
        health: &Health,
        state: &Ownership,
        alarms: &BTreeMap<Alarm, Details>,
    ) -> (Verdict, Vec<Problem>) {
        let texts = alarms.iter().map(|(alarm, it)| (alarm.subject.clone(), it.text.clone()));
        let (_, mut problems) = judge(self.node.id, health, state, texts);
        for problem in &mut problems {
            if let Problem::Unconnected(dpid) = *problem
                && self.node.registry.waits_for_app(dpid)
            {
                *problem = Problem::Alarm(
                    Subject::Switch(dpid),
                    "it waits for a node whose applications run; next: baton app list".to_owned(),
                );
            }
        }
        problems.extend(self.obstacles(health, state));
        problems.extend(self.node.monitor.reconnecting(state));
        problems.sort_by_key(|problem| Reverse(problem.verdict()));
        (Verdict::of(&problems), problems)
    }

    /// Returns why this node is not ready, although it has a leader and a lease.
    pub(crate) fn obstacles(&self, health: &Health, state: &Ownership) -> Vec<Problem> {
        if health.leader.is_none() || !health.lease_valid {
            return vec![];
        }
        let others = health.members.iter().copied().filter(|&member| member != self.node.id);
        let is_due = self.node.releases.is_raise_due(state, others);
        let rises = is_due.then(|| Problem::LevelRises(state.level()));
        let stalled = self.node.monitor.stalled(self.node.id, health.applied);
        [self.node.monitor.outdated(state), stalled, rises].into_iter().flatten().collect()
    }

    /// Returns the alarms in the log, and this node's that are not there yet.
    pub(crate) fn alarms(&self, state: &Ownership) -> BTreeMap<Alarm, Details> {
        let node = self.node.id;
        let own = self.node.alarms.raised().into_iter();
        let mut alarms: BTreeMap<Alarm, Details> = own
            .map(|(subject, kind, text)| {
                (Alarm { node, subject, kind }, Details { text, at_ms: 0 })
            })
            .collect();
        let logged = state.alarms().iter().map(|(alarm, details)| (alarm.clone(), details.clone()));
        alarms.extend(logged);
        alarms
    }

    /// Asks all nodes that are down for the reason, concurrently. Most do not answer.
    async fn why_down(&self) -> BTreeMap<NodeId, String> {
        let down = self.node.consensus.read(|state| {
            let down = state.nodes().iter().filter(|(_, record)| record.state() == NodeState::Down);
            down.map(|(&id, record)| (id, record.addresses.http.clone())).collect::<Vec<_>>()
        });
        let round_trip = self.node.consensus.worst_delays().round_trip;
        let queries =
            down.into_iter().map(|(id, http)| (id, tokio::spawn(unready(http, round_trip))));
        let mut why = BTreeMap::new();
        for (id, query) in queries.collect::<Vec<_>>() {
            why.extend(query.await.ok().flatten().map(|why| (id, why)));
        }
        why
    }
}

fn explained(problem: &Problem, why: &BTreeMap<NodeId, String>) -> String {
    match problem {
        Problem::NodeDown(node) => {
            let why = why.get(node).map(|why| format!(": {why}"));
            format!("{problem}{}", why.unwrap_or_default())
        }
        problem => problem.to_string(),
    }
}
