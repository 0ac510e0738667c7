//! What happens to nodes: faults at given times, and starts and stops by the load.

use super::Setting;
use super::file::{node_number, within};
use super::values::{Time, Word, normal};
use crate::scaler::Scaler;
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
pub(super) enum Kind {
    Kill,
    Freeze,
    Isolate,
}

/// What happens to a node.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Change {
    Struck(Kind),
    Back(Kind),
    Started,
    Stopped,
}

/// A change, with its time and its node.
pub(super) type Event = (Duration, u64, Change);

/// Decides the changes of one run. A real or a simulated cluster carries them out.
#[derive(Debug)]
pub(super) struct Schedule {
    planned: Vec<Fault>,
    running: Vec<(Fault, u64)>,
    scaler: Scaler,
    size: u64,
    pub(super) events: Vec<Event>,
}

/// The number of nodes without a fault that a pool should have.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Need {
    /// What the cluster says, which is followed with a delay.
    pub(super) measured: u64,
    /// What the policy has last asked for. It is followed at once.
    pub(super) wanted: Option<u64>,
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
            &format!("{key}: the node is leader, or one that always runs, and so"),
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

impl Schedule {
    pub(super) fn new(setting: &Setting) -> Self {
        let size = setting.min_nodes as u64;
        let scaler = Scaler::new(size..=*setting.nodes().end());
        Self {
            planned: setting.faults.clone(),
            running: Vec::new(),
            scaler,
            size,
            events: Vec::new(),
        }
    }

    /// Returns the times at which faults begin or end.
    pub(super) fn times(&self) -> impl Iterator<Item = Duration> {
        self.planned.iter().flat_map(|it| [it.at, it.until]).filter(|it| *it < Duration::MAX)
    }

    pub(super) fn fault_of(&self, node: u64) -> Option<Kind> {
        self.running.iter().find(|(_, at)| *at == node).map(|(fault, _)| fault.kind)
    }

    /// Returns a change that is due. A fault for the leader waits until a node without one leads. Without a `need`, the pool stays.
    pub(super) fn next(
        &mut self,
        now: Duration,
        leader: u64,
        need: Option<Need>,
    ) -> Option<(u64, Change)> {
        let (node, change) = self.next_fault(now, leader).or_else(|| self.next_size(now, need?))?;
        self.events.push((now, node, change));
        Some((node, change))
    }

    fn next_fault(&mut self, now: Duration, leader: u64) -> Option<(u64, Change)> {
        if let Some(place) = self.running.iter().position(|(fault, _)| fault.until <= now) {
            let (fault, node) = self.running.remove(place);
            return Some((node, Change::Back(fault.kind)));
        }
        let is_due =
            |it: &Fault| it.at <= now && self.fault_of(it.node.unwrap_or(leader)).is_none();
        let fault = self.planned.remove(self.planned.iter().position(is_due)?);
        self.running.push((fault, fault.node.unwrap_or(leader)));
        Some((fault.node.unwrap_or(leader), Change::Struck(fault.kind)))
    }

    fn next_size(&mut self, now: Duration, need: Need) -> Option<(u64, Change)> {
        let struck = self.running.len() as u64;
        let next = match need.wanted {
            Some(wanted) => self.scaler.bounded(wanted.saturating_add(struck)),
            None => self.scaler.next_size(self.size, need.measured + struck, now),
        };
        if next > self.size {
            self.size += 1;
            Some((self.size, Change::Started))
        } else if next < self.size && self.running.is_empty() {
            self.size -= 1;
            Some((self.size + 1, Change::Stopped))
        } else {
            None
        }
    }
}

impl Change {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Struck(Kind::Kill) => "killed",
            Self::Struck(Kind::Freeze) => "frozen",
            Self::Struck(Kind::Isolate) => "isolated",
            Self::Back(_) => "back",
            Self::Started => "started",
            Self::Stopped => "stopped",
        }
    }
}
