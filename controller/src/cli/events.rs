//! `baton events`: what happens in the cluster, as it happens.

use super::args::Common;
use super::exit::{Exit, Failure};
use super::{Api, bridge_names, migration, out};
use baton_proto::admin::{Alarm, DeclaredChange, Link, Node, Switch, WatchReply, WatchRequest};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt::Write;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use tokio_stream::StreamExt;
use tonic::Code;

/// Prints everything that happens, until interrupted; a node that goes away is replaced by another.
pub(super) async fn events(common: &Common, since: Option<u64>) -> Result<(), Failure> {
    tokio::select! {
        end = follow(common, since) => end,
        _ = tokio::signal::ctrl_c() => Ok(()),
    }
}

async fn follow(common: &Common, since: Option<u64>) -> Result<(), Failure> {
    let (mut since, mut known) = (since, Known::default());
    let mut lost: Option<Instant> = None;
    loop {
        let Err(failure) = stream_events(common, &mut since, &mut known, &mut lost).await;
        let since_lost = lost.get_or_insert_with(Instant::now).elapsed();
        if failure.exit != Exit::Unhealthy || since.is_none() || since_lost > RECONNECT_TIMEOUT {
            return Err(failure);
        }
        sleep(RETRY).await;
    }
}

/// Prints the events from one node until the connection fails.
async fn stream_events(
    common: &Common,
    since: &mut Option<u64>,
    known: &mut Known,
    lost: &mut Option<Instant>,
) -> Result<Infallible, Failure> {
    let failed = |status: tonic::Status| {
        let failure = Failure::from_status("the events cannot be followed", &status);
        let is_gap = status.code() == Code::OutOfRange;
        if is_gap { failure.hint("see all that there is now: baton status") } else { failure }
    };
    let mut api = Api::connect(common).await?;
    bridge_names::ask(&mut api).await;
    let asked = WatchRequest { since: *since, declared: true, ..WatchRequest::default() };
    let mut events = api.client.watch(asked).await.map_err(failed)?.into_inner();
    *lost = None;
    while let Some(event) = events.next().await {
        let event = event.map_err(failed)?;
        let is_new = since.is_none_or(|since| event.revision > since);
        *since = Some(event.revision);
        let text = known.apply(&event);
        if !event.is_present && is_new {
            out::show(common.output, &event, |_| text)?;
        }
    }
    Err(Failure::new(Exit::Unhealthy, "the events cannot be followed", "the node has gone away"))
}

/// The last known state, to detect changes.
#[derive(Debug, Default)]
struct Known {
    nodes: BTreeMap<u64, Node>,
    switches: BTreeMap<String, Switch>,
}

impl Known {
    /// Applies an event, and returns one line for each change.
    fn apply(&mut self, event: &WatchReply) -> String {
        let mut lines: Vec<String> = Vec::new();
        for node in &event.nodes {
            lines.extend(node_change(self.nodes.insert(node.id, node.clone()).as_ref(), node));
        }
        for id in &event.gone_nodes {
            self.nodes.remove(id);
            lines.push(format!("node {id} was removed"));
        }
        for switch in &event.switches {
            let before = self.switches.insert(switch.dpid.clone(), switch.clone());
            lines.extend(switch_changes(before.as_ref(), switch));
        }
        for dpid in &event.gone_switches {
            self.switches.remove(dpid);
            lines.push(format!("switch {} was forgotten", out::named(dpid)));
        }
        lines.extend(event.migrations.iter().map(|it| migration::line(it).trim_end().to_owned()));
        let alarm =
            |what: &str, it: &Alarm| format!("{what} ({}, {}): {}", it.kind, it.subject, it.text);
        lines.extend(event.raised.iter().map(|it| alarm("alarm", it)));
        lines.extend(event.cleared.iter().map(|it| alarm("alarm is over", it)));
        for (what, links) in [("is up", &event.new_links), ("is down", &event.gone_links)] {
            // Most links are reported twice, once for each direction.
            let (there, back): (Vec<_>, Vec<_>) = links.iter().partition(|it| it.from <= it.to);
            let alone =
                back.into_iter().filter(|it| !there.iter().any(|there| is_reverse(there, it)));
            lines.extend(there.iter().copied().chain(alone).map(|it| {
                let (from, to) = (out::named(&it.from), out::named(&it.to));
                format!(
                    "the link from {from}, port {}, to {to}, port {}, {what}",
                    it.from_port, it.to_port
                )
            }));
        }
        lines.extend(event.declared.iter().flat_map(declared_changes));
        let mut text = String::new();
        for line in lines {
            let _ = writeln!(text, "{}  {:>6}  {line}", out::moment(event.at_ms), event.revision);
        }
        text
    }
}

/// Returns whether a link is the other direction of one.
pub(super) fn is_reverse(there: &Link, back: &Link) -> bool {
    (&there.from, there.from_port) == (&back.to, back.to_port)
        && (&there.to, there.to_port) == (&back.from, back.from_port)
}

fn declared_changes(change: &DeclaredChange) -> impl Iterator<Item = String> {
    let switch = out::named(&change.dpid);
    let now = change
        .objects
        .iter()
        .map(|it| format!("declared: {} {}", it.kind, it.spec.replace('\n', " ")));
    let gone = change.gone.iter().map(|it| format!("no longer declared: {} {}", it.kind, it.name));
    now.chain(gone).map(move |what| format!("switch {switch}: {what}"))
}

fn node_change(before: Option<&Node>, now: &Node) -> Option<String> {
    let has_changed = before.is_none_or(|it| it.state != now.state || it.boot != now.boot);
    let verb = if now.state == "left" { "has" } else { "is" };
    has_changed.then(|| format!("node {} {verb} {}", now.id, now.state))
}

fn switch_changes(before: Option<&Switch>, now: &Switch) -> Vec<String> {
    let name = out::named(&now.dpid);
    let mut changes = Vec::new();
    let was = before.map(|before| &before.connected[..]).unwrap_or_default();
    let missing = |from: &[u64], all: &[u64]| {
        all.iter().copied().filter(|node| !from.contains(node)).collect::<Vec<_>>()
    };
    for node in missing(was, &now.connected) {
        changes.push(format!("switch {name} is connected to node {node}"));
    }
    for node in missing(&now.connected, was) {
        changes.push(format!("switch {name} is disconnected from node {node}"));
    }
    let owner = before.and_then(|before| before.owner);
    match (owner, now.owner) {
        (before, Some(now)) if before != Some(now) => {
            let before = before.map(|node| format!(", after node {node}")).unwrap_or_default();
            changes.push(format!("switch {name} is owned by node {now}{before}"));
        }
        (Some(before), None) => {
            changes.push(format!("switch {name} has lost its owner, node {before}"))
        }
        _ => {}
    }
    changes
}

const RETRY: Duration = Duration::from_millis(200);
/// Time limit for reconnecting.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(30);

#[cfg(test)]
mod tests {
    use super::*;

    fn switch(owner: Option<u64>, connected: &[u64]) -> Switch {
        let dpid = "0000000000000001".to_owned();
        Switch { dpid, owner, connected: connected.to_vec(), ..Default::default() }
    }

    #[test]
    fn only_changes_are_printed() {
        let mut known = Known::default();
        let event =
            |switch| WatchReply { revision: 9, switches: vec![switch], ..Default::default() };
        known.apply(&event(switch(Some(1), &[1, 2])));
        let text = known.apply(&event(switch(Some(2), &[2, 3])));
        let printed: Vec<&str> = text.lines().map(|line| &line[34..]).collect();
        assert_eq!(
            printed,
            [
                "switch 0000000000000001 (s1) is connected to node 3",
                "switch 0000000000000001 (s1) is disconnected from node 1",
                "switch 0000000000000001 (s1) is owned by node 2, after node 1",
            ]
        );
        assert_eq!(known.apply(&event(switch(Some(2), &[2, 3]))), "");
    }
}
