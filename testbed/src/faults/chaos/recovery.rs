//! The state that a cluster must reach by itself once all faults have ended.
//!
//! Every node is ready and follows the same leader; every switch is owned by a live node, which is its master with the
//! log's token (P6); every other node is `SLAVE` (P7); no migration is under way (P5); all nodes have the same state.

use super::check::replicas::{self, View};
use super::history::History;
use super::operator::Operator;
use crate::harness::{Failure, Lab, SwitchState, ensure, wait_until};
use baton_proto::admin::{Change, StatusReply};
use openflow::Dpid;
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// The state of a recovered cluster.
#[derive(Debug)]
pub(super) struct Recovered {
    /// Changes of ownership of each switch, as all nodes tell them.
    pub(super) histories: BTreeMap<Dpid, Vec<Change>>,
    /// All that was acknowledged before, in microseconds of the history, is part of this.
    pub(super) as_of_us: u64,
    /// Where nodes differ; empty if all is well.
    pub(super) wrong: Vec<String>,
}

/// Waits until the cluster has recovered.
pub(super) async fn wait(
    lab: &mut Lab,
    operator: &Operator,
    history: &History,
    limit: Duration,
) -> Result<Recovered, Failure> {
    wait_until("recovery", limit, async || {
        // A process that has ended by itself does not come back.
        if let Err(failure) = lab.cluster.check_alive() {
            return Ok(Err(failure));
        }
        Ok(Ok(check(lab, operator, history).await?))
    })
    .await?
}

async fn check(lab: &Lab, operator: &Operator, history: &History) -> Result<Recovered, String> {
    let as_of_us = history.now_us();
    let mut leaders = BTreeMap::new();
    for node in lab.cluster.ids() {
        let status = operator.status(node).await.map_err(|e| format!("node {node}: {e}"))?;
        check_status(node, &status)?;
        leaders.insert(status.leader, node);
    }
    if leaders.len() > 1 {
        return Err(format!("several leaders: {leaders:?}"));
    }
    agree(lab, operator).await?;
    let mut views = BTreeMap::new();
    let mut histories = BTreeMap::new();
    for node in lab.cluster.ids() {
        let (view, reported) = view(node, lab, operator).await?;
        views.insert(node, view);
        histories = reported;
    }
    if !replicas::are_level(&views) {
        return Err("nodes have not applied the same entries yet".to_owned());
    }
    Ok(Recovered { histories, as_of_us, wrong: replicas::check(&views) })
}

fn check_status(node: u64, status: &StatusReply) -> Result<(), String> {
    match (&status.problems[..], &status.migrations[..]) {
        ([], []) if status.quorum => Ok(()),
        (problems, migrations) => {
            let running: Vec<_> = migrations.iter().map(|it| (it.id, &it.state)).collect();
            Err(format!("node {node}: problems {problems:?}, migrations under way {running:?}"))
        }
    }
}

/// Returns whether log and switches agree about every node's role.
async fn agree(lab: &Lab, operator: &Operator) -> Result<(), String> {
    let nodes = lab.cluster.ids().count();
    let asked = lab.cluster.ids().next().unwrap_or(1);
    let reply = operator.switches(asked, true).await.map_err(|e| format!("a read: {e}"))?;
    for switch in &lab.switches {
        let dpid = switch.dpid();
        let seen = reply.switches.iter().find(|seen| seen.dpid == dpid.to_string());
        let seen = seen.ok_or_else(|| format!("switch {dpid} is not known"))?;
        ensure(seen.connected.len() == nodes && seen.equals.is_empty(), seen)?;
        let (owner, token) = (seen.owner, seen.token);
        let state = SwitchState { dpid, owner, token, connected: vec![], equals: vec![] };
        state.check_owner(switch)?;
        lab.cluster.ids().try_for_each(|node| state.check_role(switch, node))?;
    }
    Ok(())
}

/// Returns what one node tells, all of it as of one entry of the log.
async fn view(
    node: u64,
    lab: &Lab,
    operator: &Operator,
) -> Result<(View, BTreeMap<Dpid, Vec<Change>>), String> {
    let failed = |status| format!("node {node}: {status}");
    let first = operator.status(node).await.map_err(failed)?.applied;
    let mut parts = BTreeMap::new();
    let listed = operator.switches(node, false).await.map_err(failed)?;
    parts.insert("switches".to_owned(), json(&listed.switches));
    let listed = operator.migrations(node).await.map_err(failed)?;
    parts.insert("migrations".to_owned(), json(&listed.migrations));
    let mut histories = BTreeMap::new();
    for switch in &lab.switches {
        let dpid = switch.dpid();
        let changes = operator.history(node, dpid).await.map_err(failed)?;
        parts.insert(format!("history of {dpid}"), json(&changes));
        histories.insert(dpid, changes);
    }
    let StatusReply { applied, digest, .. } = operator.digest(node).await.map_err(failed)?;
    if applied != first {
        return Err(format!("node {node} applies entries still"));
    }
    Ok((View { applied, digest, parts }, histories))
}

fn json(part: &impl Serialize) -> Value {
    serde_json::to_value(part).unwrap_or_default()
}
