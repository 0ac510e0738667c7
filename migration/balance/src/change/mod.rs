//! Places some switches anew: to drain a node, after a failure, or because a rule has come or gone.
//!
//! All other switches stay where they are. Up to [`MAX_VARIABLES`] the answer is exact: an integer program with one variable for each
//! switch and each node that could have it finds the fewest moves that keep all rules. Beyond that, switches are placed one by one, the
//! hardest first, and moved again while they break a rule. Either way, those that move are then levelled over the nodes.

mod conflict;
mod exact;
mod level;
mod search;

use crate::plan::{Loads, Move};
use crate::{Idle, Input, NodeId, NodeState, Placement, Plan, Rule};
use exact::Answer;
use openflow::Dpid;
use std::collections::{BTreeMap, BTreeSet};

/// Switches times nodes up to which a change is solved exactly.
pub(crate) const MAX_VARIABLES: usize = 60;

/// The nodes that each switch of a change may have.
type Options = BTreeMap<Dpid, Vec<NodeId>>;

/// Why switches cannot be placed; nothing moves then.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Refusal {
    /// The input has no such switch.
    #[error("there is no switch {0}")]
    UnknownSwitch(Dpid),
    /// No node that takes switches has a session with it.
    #[error("no node that takes switches is connected to switch {0}")]
    NoNode(Dpid),
    /// These rules cannot hold at the same time, while fewer of them can.
    #[error("these rules cannot all hold: {}", .0.iter().map(Rule::to_string).collect::<Vec<_>>().join("; "))]
    Conflict(Vec<Rule>),
    /// The change is too large or too hard to be solved exactly, and the search has found nothing. There may be a solution.
    #[error("no place was found that keeps all rules; place fewer than {0} switches at once")]
    NotFound(usize),
}

impl Plan {
    /// Plans where these switches should be, so that they keep all rules; each may stay where it is, unless its node gives it away.
    pub fn change(input: &Input, switches: &BTreeSet<Dpid>) -> Result<Self, Refusal> {
        let now = Placement::new(input);
        let options = options(&now, switches)?;
        let mut others = now.clone();
        switches.iter().for_each(|&dpid| others.lift(dpid));
        let places = solve(&others, &options)?;
        Ok(carry_out(now, &places))
    }
}

fn options(now: &Placement<'_>, switches: &BTreeSet<Dpid>) -> Result<Options, Refusal> {
    let one = |&dpid: &Dpid| {
        let switch = now.input.switches.get(&dpid).ok_or(Refusal::UnknownSwitch(dpid))?;
        let able = |&node: &NodeId| now.can_serve(node, dpid) || may_stay(now, dpid, node);
        let nodes: Vec<NodeId> = switch.connected.iter().copied().filter(able).collect();
        if nodes.is_empty() { Err(Refusal::NoNode(dpid)) } else { Ok((dpid, nodes)) }
    };
    switches.iter().map(one).collect()
}

/// Returns whether a switch may stay at its node, which may take no others.
fn may_stay(now: &Placement<'_>, dpid: Dpid, node: NodeId) -> bool {
    let is_cordoned = now.input.nodes.get(&node).is_some_and(|it| it.state == NodeState::Cordoned);
    is_cordoned && now.node_of(dpid) == Some(node)
}

fn solve(others: &Placement<'_>, options: &Options) -> Result<BTreeMap<Dpid, NodeId>, Refusal> {
    let rules = Rule::all(&others.input);
    let rules: Vec<&Rule> = rules.iter().collect();
    // The solver rounds: what it says counts only if the rules agree.
    let exact = match exact::solve(others, options, &rules) {
        Answer::Found(places) => Some(places).filter(|it| search::keeps_rules(others, it)),
        Answer::Impossible | Answer::Unknown => None,
    };
    if let Some(places) = exact.or_else(|| search::search(others, options)) {
        return Ok(level::level(others, options, places));
    }
    match conflict::smallest(others, options, &rules) {
        Some(rules) => Err(Refusal::Conflict(rules)),
        None => Err(Refusal::NotFound(options.len())),
    }
}

/// Returns the moves to these places: first those that break no rule on the way, as far as there are any.
fn carry_out(mut now: Placement<'_>, places: &BTreeMap<Dpid, NodeId>) -> Plan {
    let before = Loads::of(&now);
    let goes = |(dpid, node): &(Dpid, NodeId)| now.node_of(*dpid) != Some(*node);
    let mut rest: Vec<(Dpid, NodeId)> =
        places.iter().map(|(&dpid, &node)| (dpid, node)).filter(goes).collect();
    let mut moves = Vec::with_capacity(rest.len());
    while !rest.is_empty() {
        let next = rest.iter().position(|(dpid, to)| now.allows(&[*dpid], *to));
        let (dpid, to) = rest.remove(next.unwrap_or_default());
        moves.push(Move { dpid, from: now.node_of(dpid), to, reason: reason(&now, dpid) });
        now.give(dpid, to);
    }
    let idle = moves.is_empty().then_some(Idle::Balanced);
    Plan { moves, idle, before, after: Loads::of(&now), ..Plan::default() }
}

/// Says why a switch cannot stay where it is.
fn reason(now: &Placement<'_>, dpid: Dpid) -> String {
    let Some(from) = now.node_of(dpid) else { return "it has no node".to_owned() };
    let state = now.input.nodes.get(&from).map_or(NodeState::Down, |node| node.state);
    let is_connected = now.input.switches[&dpid].connected.contains(&from);
    match now.broken(&[dpid], from).next() {
        _ if state == NodeState::Down => format!("node {from} is down"),
        _ if state == NodeState::Draining => format!("node {from} gives its switches away"),
        _ if !is_connected => format!("node {from} has no session with it"),
        Some(rule) => rule.to_string(),
        None => "it makes room for another switch".to_owned(),
    }
}

#[cfg(test)]
mod tests;
