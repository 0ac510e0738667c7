//! The balancer: which switches to move now, in which order, and why.

use crate::descent::{Descent, Step};
use crate::unit::Unit;
use crate::{Input, NodeId, NodeState, Placement};
use openflow::Dpid;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What to move, in this order, and what comes of it.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Plan {
    /// The moves. After each of them all rules hold for the switches that have moved.
    pub moves: Vec<Move>,
    /// Why there are none.
    pub idle: Option<Idle>,
    /// Loads now.
    pub before: Loads,
    /// Loads after the last move, if switches go on as they do.
    pub after: Loads,
    /// What no move can balance.
    pub oversized: Vec<Oversized>,
    /// Whether loads stay uneven only because the budget allows no more moves. The next input has to say so.
    pub unfinished: bool,
}

/// One move.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Move {
    /// The switch.
    pub dpid: Dpid,
    /// Its owner before, if it had one.
    pub from: Option<NodeId>,
    /// Its owner after.
    pub to: NodeId,
    /// Why, for people.
    pub reason: String,
}

/// Why nothing moves.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Idle {
    /// Nothing moves at this time of the day.
    QuietHours,
    /// There is too little load to care.
    LittleLoad,
    /// What could move would gain too little.
    Balanced,
}

/// Load by node: those that serve switches and take more.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Loads {
    /// Each node's sum.
    pub nodes: BTreeMap<NodeId, u64>,
    /// The largest minus the smallest.
    pub spread: u64,
}

/// A switch, or switches that rules keep together, with more load than one node's fair share.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Oversized {
    /// The switches.
    pub switches: Vec<Dpid>,
    /// Their node.
    pub node: NodeId,
    /// Their load.
    pub load: u64,
    /// What each node would have if all had the same.
    pub share: u64,
}

/// Distance from the mean within which a node is not worth a second plan.
const EVEN_PERCENT: u64 = 3;

impl Plan {
    /// Plans one round of the balancer.
    pub fn balance(input: &Input) -> Self {
        let mut descent = Descent::new(Placement::new(input));
        let mut plan = Self {
            before: Loads::of(&descent.placement),
            oversized: oversized(&descent),
            ..Self::default()
        };
        plan.idle = plan.descend(input, &mut descent);
        plan.after = Loads::of(&descent.placement);
        plan
    }

    fn descend(&mut self, input: &Input, descent: &mut Descent<'_>) -> Option<Idle> {
        let settings = &input.settings;
        if settings.is_quiet(input.now_ms) {
            return Some(Idle::QuietHours);
        }
        if descent.share < settings.idle_load {
            return Some(Idle::LittleLoad);
        }
        let least = square_of(settings.step_percent, descent.share);
        let start =
            if input.unfinished { 0 } else { square_of(settings.start_percent, descent.share) };
        let now = descent.placement.clone();
        let mut gain = 0_u128;
        while let Some(step) = descent.next(settings.budget - self.moves.len(), least) {
            gain = gain.saturating_add(step.gain);
            self.moves.extend(moves(descent, &step));
            descent.take(&step);
        }
        if self.moves.is_empty() || gain < start {
            self.moves.clear();
            descent.placement = now;
            return Some(Idle::Balanced);
        }
        self.unfinished = !is_even(descent) && descent.next(usize::MAX, least).is_some();
        None
    }
}

impl Loads {
    pub(crate) fn of(placement: &Placement<'_>) -> Self {
        let nodes = placement.input.nodes.iter().filter(|(_, node)| node.state == NodeState::Up);
        let nodes: BTreeMap<NodeId, u64> =
            nodes.map(|(&node, _)| (node, placement.load_of(node))).collect();
        let (least, most) = (nodes.values().min(), nodes.values().max());
        let spread = most.copied().unwrap_or_default() - least.copied().unwrap_or_default();
        Self { nodes, spread }
    }
}

fn is_even(descent: &Descent<'_>) -> bool {
    let tolerance = descent.share.saturating_mul(EVEN_PERCENT) / 100;
    let loads = Loads::of(&descent.placement).nodes;
    loads.values().all(|load| load.abs_diff(descent.share) <= tolerance)
}

fn oversized(descent: &Descent<'_>) -> Vec<Oversized> {
    // In an idle cluster, a single packet-in is more than a share.
    let is_idle = descent.share < descent.placement.input.settings.idle_load;
    let units = descent.units.iter().filter(|unit| !is_idle && descent.is_oversized(unit));
    let report = |unit: &Unit| Oversized {
        switches: unit.members.clone(),
        node: unit.at,
        load: unit.load,
        share: descent.share,
    };
    units.map(report).collect()
}

/// Returns the moves of a step that is still to be taken.
fn moves(descent: &Descent<'_>, step: &Step) -> Vec<Move> {
    let from = descent.units[step.unit].at;
    let one = |from: NodeId, to: NodeId, reason: String| {
        move |&dpid: &Dpid| Move { dpid, from: Some(from), to, reason: reason.clone() }
    };
    let there = &descent.units[step.unit].members;
    let mut moves: Vec<Move> =
        there.iter().map(one(from, step.to, imbalance(descent, from, step.to))).collect();
    if let Some(back) = step.back {
        let reason = format!("in exchange for switch {}", there[0]);
        moves.extend(descent.units[back].members.iter().map(one(step.to, from, reason)));
    }
    moves
}

/// Says how far two nodes are from the mean.
fn imbalance(descent: &Descent<'_>, from: NodeId, to: NodeId) -> String {
    let distance = |node: NodeId| {
        let (load, mean) = (descent.placement.load_of(node), descent.share.max(1));
        let percent = u128::from(load.abs_diff(mean)) * 100 / u128::from(mean);
        let word = if load < mean { "less" } else { "more" };
        format!("node {node} has {percent} % {word} than the mean")
    };
    format!("{}, {}", distance(from), distance(to))
}

/// Returns the square of some percent of a load: what levelling two nodes that far above and below the mean gains.
fn square_of(percent: u64, load: u64) -> u128 {
    let part = u128::from(load).saturating_mul(percent.into()) / 100;
    part.saturating_mul(part)
}
