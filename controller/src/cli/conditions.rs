//! The conditions in the status of a node of any release.

use baton_metrics::health::Problem;
use baton_metrics::health::conditions::{WARNING, of_alarm, of_problem};
use baton_proto::admin::{Condition, Remedy, StatusReply};
use migration::NodeId;

/// Returns what needs attention, the worst first.
pub(super) fn listed(status: &StatusReply) -> Vec<Condition> {
    if status.tolerance.is_some() {
        return status.conditions.clone();
    }
    // Releases before 0.5 send only texts.
    let risks = status.remedies.iter().filter(|remedy| !status.problems.contains(&remedy.what));
    let warnings = risks.cloned().map(|Remedy { what, next }| Condition {
        kind: String::new(),
        severity: WARNING.to_owned(),
        what,
        next,
    });
    status.problems.iter().map(|text| recognise(text, status)).chain(warnings).collect()
}

fn recognise(text: &str, status: &StatusReply) -> Condition {
    let mut alarms = status.alarms.iter();
    if let Some(alarm) = alarms.find(|alarm| text == format!("{}: {}", alarm.subject, alarm.text)) {
        return of_alarm(alarm);
    }
    let of_nodes = [
        Problem::NodeDown,
        Problem::NodeLeft,
        Problem::HalfRemoved,
        Problem::Learner,
        Problem::NeverRegistered,
    ];
    let nodes =
        status.nodes.iter().flat_map(|node| of_nodes.map(|problem| problem(NodeId(node.id))));
    let dpid = text.split(' ').nth(1).and_then(|word| word.parse().ok());
    let mut known = nodes.chain(dpid.map(Problem::Orphan)).chain(dpid.map(Problem::Unconnected));
    let known = known.find(|problem| text.starts_with(&problem.to_string()));
    let usual =
        of_problem(&known.unwrap_or(Problem::NoLeader(NodeId(status.answered_by))), status.quorum);
    let remedy = status.remedies.iter().find(|remedy| remedy.what == text);
    let next = remedy.map_or(&usual.next, |remedy| &remedy.next);
    let (what, next) = text.split_once("; next: ").unwrap_or((text, next));
    Condition { what: what.to_owned(), next: next.to_owned(), ..usual }
}
