//! Faults of nodes at given times.

use super::file::{node_number, within};
use super::values::{Time, Word, normal};
use crate::harness::proxy::Mode;
use crate::harness::{Cluster, Failure};
use serde::Deserialize;
use std::time::Duration;

/// An entry of `faults`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Entry {
    at: Time,
    kill: Option<Word>,
    freeze: Option<Word>,
    isolate: Option<Word>,
    r#for: Option<Time>,
}

/// A fault, checked.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fault {
    at: Duration,
    until: Duration,
    kind: Kind,
    /// The leader at that time, if none is given.
    node: Option<u64>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Kind {
    Kill,
    Freeze,
    Isolate,
}

/// The faults of one run.
#[derive(Debug)]
pub(super) struct Injector {
    planned: Vec<Fault>,
    running: Vec<(Fault, u64)>,
    /// What it has done, and when.
    pub(super) events: Vec<(Duration, String)>,
}

pub(super) fn check(
    entries: &[Entry],
    nodes: usize,
    duration: Duration,
) -> Result<Vec<Fault>, String> {
    let mut faults: Vec<Fault> = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        let key = format!("faults[{index}]");
        let kinds = [
            (Kind::Kill, &entry.kill),
            (Kind::Freeze, &entry.freeze),
            (Kind::Isolate, &entry.isolate),
        ];
        let named: Vec<_> =
            kinds.into_iter().filter_map(|(kind, node)| Some((kind, &node.as_ref()?.0))).collect();
        let [(kind, word)] = named[..] else {
            return Err(format!("{key} must have one of kill, freeze and isolate"));
        };
        let node = (normal(word) != "leader").then(|| node_number(word).unwrap_or_default());
        within(
            &format!("{key}: the node, unless it is leader,"),
            node.unwrap_or(1),
            1..=nodes as u64,
        )?;
        let Time(at) = entry.at;
        within(&format!("{key}.at"), at, Duration::ZERO..=duration)?;
        let until = entry.r#for.map_or(Duration::MAX, |it| at + it.0);
        if node.is_some()
            && faults.iter().any(|it| it.node == node && it.at < until && at < it.until)
        {
            return Err(format!(
                "{key}: the node still has another fault then; end that with `for`"
            ));
        }
        faults.push(Fault { at, until, kind, node });
    }
    Ok(faults)
}

impl Injector {
    pub(super) fn new(faults: &[Fault]) -> Self {
        Self { planned: faults.to_vec(), running: Vec::new(), events: Vec::new() }
    }

    /// Returns the nodes that have a fault now.
    pub(super) fn struck(&self) -> impl Iterator<Item = u64> {
        self.running.iter().map(|(_, node)| *node)
    }

    /// Ends and begins the faults that are due. One for the leader waits until a node without a fault leads.
    pub(super) async fn advance(
        &mut self,
        cluster: &mut Cluster,
        now: Duration,
        leader: Option<u64>,
    ) -> Result<(), Failure> {
        while let Some(place) = self.running.iter().position(|(fault, _)| fault.until <= now) {
            let (fault, node) = self.running.remove(place);
            match fault.kind {
                Kind::Kill => cluster.run(node)?,
                Kind::Freeze => cluster.resume(node)?,
                Kind::Isolate => self.reconnect(cluster, node)?,
            }
            self.events.push((now, format!("node {node} is back")));
        }
        for fault in std::mem::take(&mut self.planned) {
            let node = fault
                .node
                .or(leader)
                .filter(|node| fault.at <= now && self.struck().all(|it| it != *node));
            let Some(node) = node else {
                self.planned.push(fault);
                continue;
            };
            let done = match fault.kind {
                Kind::Kill => cluster.kill(node).await.map(|()| "killed"),
                Kind::Freeze => cluster.pause(node).map(|()| "frozen"),
                Kind::Isolate => cluster.isolate(node).map(|()| "isolated"),
            };
            self.events.push((now, format!("node {node} is {}", done?)));
            self.running.push((fault, node));
        }
        Ok(())
    }

    fn reconnect(&self, cluster: &Cluster, node: u64) -> Result<(), Failure> {
        let is_isolated = |other: &u64| {
            self.running.iter().any(|(it, at)| (it.kind, at) == (Kind::Isolate, other))
        };
        let mut others = cluster.ids().filter(|other| !is_isolated(other));
        others.try_for_each(|other| {
            cluster.link(node, other, Mode::Forward).and(cluster.link(other, node, Mode::Forward))
        })
    }
}
