//! Which nodes keep the copies of a switch's packet-ins, and the state of its applications.
//!
//! ```text
//!   connected ──the log chooses it, or a move names it──> catching up ──Op::InStep──> standby ──replaced──> connected
//! ```
//!
//! A standby is replaced only after its successor is in step. In a cluster that has no more nodes than an owner and its standbys,
//! there is nothing to choose: a node is a standby as soon as it connects.
//!
//! One standby is outside the owner's region, if a node there is connected. That comes before the rules of placement and the load:
//! a switch at the wrong node is moved back, but nothing restores the packet-ins that a whole region has lost.

use super::apply::{Entry, Outcome};
use super::regions::Regions;
use super::{Done, Level, Node, NodeId, Op, Ownership, Refusal, Switch, Token};
use balance::Placement;
use migration::protocol::{UnknownName, find};
use openflow::Dpid;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

/// How many standbys a switch has at most.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum StandbyLimit {
    /// Enough for the crash of an owner.
    One,
    /// Enough for the crashes of two nodes at once.
    #[default]
    Two,
    /// Every connected node.
    All,
}

/// What the state holds besides [`Switch::standbys`].
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(super) struct Standbys {
    pub(super) limit: StandbyLimit,
    /// The nodes that become standbys once they are in step. Each then replaces the last standby, if there are too many.
    pub(super) next: BTreeMap<Dpid, Vec<NodeId>>,
}

/// The switches whose standbys are chosen again after an entry.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Scope {
    /// Those that the entry has changed.
    Changed,
    /// Also those with a standby that receives many more switches than another node.
    Uneven,
    /// All of them.
    All,
}

/// Chooses standbys, one switch after the other.
struct Chooser {
    limit: usize,
    /// How many switches each node owns, or is to be a standby of.
    counts: BTreeMap<NodeId, usize>,
    /// The nodes that take switches.
    willing: BTreeSet<NodeId>,
    placement: Option<Placement<'static>>,
    regions: Regions,
}

/// A standby is replaced if it has more switches than another node by over this fraction. Each replacement copies state.
const TOLERANCE_DIVISOR: usize = 8;
/// The sources of older moves have long got in step.
const RECENT_MOVES: usize = 128;

impl StandbyLimit {
    /// All limits, the lowest first.
    pub const ALL: [Self; 3] = [Self::One, Self::Two, Self::All];

    /// Returns the name that commands use.
    pub fn name(self) -> &'static str {
        match self {
            Self::One => "1",
            Self::Two => "2",
            Self::All => "all",
        }
    }

    /// Returns the greatest number of standbys that it allows.
    pub fn count(self) -> usize {
        match self {
            Self::One => 1,
            Self::Two => 2,
            Self::All => usize::MAX,
        }
    }
}

impl fmt::Display for StandbyLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for StandbyLimit {
    type Err = UnknownName;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        find("number of standbys", name, &Self::ALL, Self::name)
    }
}

impl Ownership {
    /// Returns how many standbys a switch has at most. Older releases know no limit.
    pub fn standby_limit(&self) -> StandbyLimit {
        if self.level() < Level::FOURTH { StandbyLimit::All } else { self.later.standbys.limit }
    }

    /// Returns the standbys of a switch, without the further nodes that are in step for a running move.
    pub fn standbys_of(&self, dpid: Dpid) -> &[NodeId] {
        let Some(Switch { standbys, owner, .. }) = self.switches.get(&dpid) else { return &[] };
        let limit = owner.map_or(usize::MAX, |_| self.standby_limit().count());
        &standbys[..standbys.len().min(limit)]
    }

    /// Returns the nodes that become standbys of a switch once they are in step.
    pub fn next_standbys_of(&self, dpid: Dpid) -> &[NodeId] {
        self.later.standbys.next.get(&dpid).map_or(&[], Vec::as_slice)
    }

    /// Returns whether `node` is to be `EQUAL` at a switch. No master fences such a node.
    pub fn is_equal(&self, node: NodeId, dpid: Dpid) -> bool {
        self.switches.get(&dpid).is_some_and(|switch| switch.equals.contains(&node))
    }

    /// Returns whether `node` follows the packet-ins of a switch, and the state of its applications and guests.
    pub fn follows(&self, node: NodeId, dpid: Dpid) -> bool {
        let has_part = |switch: &Switch| {
            switch.owner == Some(node)
                || switch.standbys.contains(&node)
                || switch.equals.contains(&node)
        };
        !self.chooses_standbys()
            || self.switches.get(&dpid).is_some_and(has_part)
            || self.is_wanted(node, dpid)
    }

    /// Returns whether the log waits for `node` to report that it is in step.
    pub fn is_catching_up(&self, node: NodeId, dpid: Dpid) -> bool {
        self.is_wanted(node, dpid)
            && self.can_serve(node, dpid)
            && self.owner_of(dpid) != Some(node)
            && !self.stands_by(node, dpid)
    }

    /// Returns whether a switch has fewer standbys than it may have.
    pub fn lacks_standby(&self, dpid: Dpid) -> bool {
        self.standbys_of(dpid).len() < self.standby_limit().count()
    }

    /// Returns whether a standby of a switch is dismissed once the next ones are in step.
    pub fn replaces_standby(&self, dpid: Dpid) -> bool {
        self.standbys_of(dpid).len() + self.next_standbys_of(dpid).len()
            > self.standby_limit().count()
    }

    /// Returns whether the cluster has more nodes than an owner and its standbys.
    pub fn chooses_standbys(&self) -> bool {
        self.nodes.len().saturating_sub(1) > self.standby_limit().count()
    }

    /// Returns whether `node` could take a switch over without a loss, as far as the log knows.
    pub(super) fn stands_by(&self, node: NodeId, dpid: Dpid) -> bool {
        self.switches.get(&dpid).is_some_and(|switch| switch.standbys.contains(&node))
    }

    /// Returns the nodes among which a switch's next owner is chosen: those that have missed the least.
    pub(super) fn heirs(&self, dpid: Dpid) -> Vec<NodeId> {
        let Some(switch) = self.switches.get(&dpid) else { return Vec::new() };
        let lists = [&switch.standbys, self.next_standbys_of(dpid)];
        let serves = |node: &NodeId| self.can_serve(*node, dpid);
        let best = lists.into_iter().find(|list| list.iter().any(serves));
        let best = best.filter(|_| switch.owner.is_some() && self.level() >= Level::FOURTH);
        let connected = switch.connected.keys().copied();
        connected.filter(|node| best.is_none_or(|list| list.contains(node))).collect()
    }

    /// Returns the source of a recent move in which the switch may have refused its answers. It needs the owner to get in step again.
    pub(super) fn lately_deposed(&self, dpid: Dpid) -> Option<NodeId> {
        let last = self
            .migrations
            .values()
            .rev()
            .take(RECENT_MOVES)
            .find(|it| it.dpid == dpid && it.winner.is_some())?;
        let is_abrupt = last.protocol.table().needs_role_status();
        (is_abrupt && self.level() >= Level::FOURTH && last.winner == self.owner_of(dpid))
            .then_some(last.source)
    }

    fn is_wanted(&self, node: NodeId, dpid: Dpid) -> bool {
        self.next_standbys_of(dpid).contains(&node)
            || self.migration_of(dpid).is_some_and(|migration| {
                migration.source == node || migration.candidates.contains(&node)
            })
    }

    /// Returns the standbys that a switch has once all next ones are in step.
    pub(super) fn planned<'a>(
        &'a self,
        dpid: Dpid,
        switch: &'a Switch,
    ) -> impl Iterator<Item = NodeId> + 'a {
        let next = self.next_standbys_of(dpid).iter().filter(|node| {
            switch.connected.contains_key(node)
                && switch.owner != Some(**node)
                && !switch.standbys.contains(node)
        });
        next.chain(&switch.standbys).copied().take(self.standby_limit().count())
    }
}

impl Scope {
    pub(super) fn of(op: &Op) -> Self {
        match op {
            Op::Connected { .. } | Op::Assign { .. } | Op::AssignAll(_) | Op::Suspect(_) => {
                Self::Changed
            }
            Op::Raise(_)
            | Op::Set { .. }
            | Op::Constrain { .. }
            | Op::Cordon { .. }
            | Op::Uncordon { .. }
            | Op::Drain { .. } => Self::All,
            _ => Self::Uneven,
        }
    }
}

impl Entry<'_> {
    /// Makes a standby of a node that has caught up. Under an older token, it may have stopped following since.
    pub(super) fn in_step(&mut self, dpid: Dpid, token: Token, node: NodeId) -> Outcome {
        let is_awaited = self.state.is_catching_up(node, dpid);
        let is_next = self.state.next_standbys_of(dpid).contains(&node);
        let switch = self.state.switches.get_mut(&dpid).ok_or(Refusal::UnknownSwitch(dpid))?;
        if switch.token != token {
            return Err(Refusal::StaleToken { dpid, now: switch.token, asked: token });
        }
        if is_awaited {
            switch.standbys.insert(if is_next { 0 } else { switch.standbys.len() }, node);
            self.changes.switches.insert(dpid);
        }
        Ok(Done::Applied)
    }

    /// Drops surplus standbys, and names successors for lost or unsuitable ones. `chose` is
    /// [`Ownership::chooses_standbys`] before the entry.
    pub(super) fn review_standbys(&mut self, scope: Scope, chose: bool) {
        let (state, changed) = (&mut *self.state, &mut self.changes.switches);
        if chose != state.chooses_standbys() {
            changed.extend(state.switches.keys());
        } else if (!chose && state.later.standbys.next.is_empty())
            || (changed.is_empty() && scope != Scope::All)
        {
            return;
        }
        let limit = state.standby_limit().count();
        let has_choice = |switch: &Switch| {
            switch.connected.keys().filter(|node| switch.owner != Some(**node)).count() > limit
        };
        let mut switches = changed.iter().filter_map(|dpid| state.switches.get(dpid));
        let mut chooser = Chooser::new(state);
        if scope == Scope::All || switches.any(has_choice) {
            chooser.counts = state.tally(changed);
        }
        let others = match scope {
            Scope::Changed => Vec::new(),
            Scope::Uneven => chooser.uneven(state),
            Scope::All => state.switches.keys().copied().collect(),
        };
        for dpid in Vec::from_iter(changed.iter().copied().chain(others)) {
            if chooser.review(state, dpid) {
                changed.insert(dpid);
            }
        }
    }
}

impl Chooser {
    fn new(state: &Ownership) -> Self {
        let takes = |(id, node): (&NodeId, &Node)| node.takes_switches().then_some(*id);
        let (counts, willing) = (BTreeMap::new(), state.nodes.iter().filter_map(takes).collect());
        Self {
            limit: state.standby_limit().count(),
            counts,
            willing,
            placement: state.placement(),
            regions: Regions::of(state),
        }
    }

    /// Chooses the standbys of one switch; returns whether anything has changed.
    fn review(&mut self, state: &mut Ownership, dpid: Dpid) -> bool {
        let Some(switch) = state.switches.get(&dpid) else { return false };
        let mut chosen: Vec<NodeId> = state.planned(dpid, switch).collect();
        if switch.owner.is_some() || !state.chooses_standbys() {
            chosen = self.choose(dpid, switch, &chosen);
        }
        let mut standbys = switch.standbys.clone();
        standbys.sort_by_key(|node| !chosen.contains(node));
        if standbys.len() > self.limit && !self.regions.is_empty() {
            // Until all successors are in step, keep a standby where the rules want the switch, and one outside the region.
            standbys.sort_by_key(|node| (!chosen.contains(node)).then(|| self.breaks(dpid, *node)));
            self.spread(switch, &mut standbys, |_| true);
        }
        // The parties of a move stay in step until it is over.
        if switch.migration.is_none() {
            standbys.truncate(self.limit);
        }
        chosen.retain(|node| !standbys.contains(node));
        chosen.sort();
        if standbys == switch.standbys && chosen == state.next_standbys_of(dpid) {
            return false;
        }
        state.switches.entry(dpid).and_modify(|switch| switch.standbys = standbys);
        if chosen.is_empty() {
            state.later.standbys.next.remove(&dpid);
        } else {
            state.later.standbys.next.insert(dpid, chosen);
        }
        true
    }

    /// Returns the best standbys: those that take switches, break the fewest rules as owners, and receive the fewest other switches.
    fn choose(&mut self, dpid: Dpid, switch: &Switch, planned: &[NodeId]) -> Vec<NodeId> {
        for &node in planned {
            self.counts.entry(node).and_modify(|count| *count = count.saturating_sub(1));
        }
        let others = switch.connected.keys().filter(|node| switch.owner != Some(**node));
        let mut nodes: Vec<NodeId> = others.copied().collect();
        nodes.sort_by_cached_key(|&node| {
            let (is_new, count) = (!planned.contains(&node), self.count(node));
            (
                is_new && switch.migration.is_some(),
                !self.willing.contains(&node),
                self.breaks(dpid, node),
                if is_new { count } else { with_tolerance(count) },
                is_new,
                !switch.standbys.contains(&node),
                shuffle(dpid, node),
            )
        });
        // The source of a move out of its region is in step already.
        self.spread(switch, &mut nodes, |node| {
            switch.migration.is_none() || planned.contains(node) || switch.standbys.contains(node)
        });
        nodes.truncate(self.limit);
        nodes.iter().for_each(|node| *self.counts.entry(*node).or_default() += 1);
        nodes
    }

    /// Gives the last place within the limit to a node outside the owner's region, unless such a node has a place.
    fn spread(
        &self,
        switch: &Switch,
        nodes: &mut [NodeId],
        is_preferred: impl Fn(&NodeId) -> bool,
    ) {
        let Some(owner) = switch.owner else { return };
        let outside =
            nodes.iter().enumerate().filter(|(_, node)| self.regions.differ(owner, **node));
        let best = outside.min_by_key(|(place, node)| (*place >= self.limit, !is_preferred(node)));
        if let Some((place, _)) = best.filter(|(place, _)| *place >= self.limit) {
            nodes[self.limit - 1..=place].rotate_right(1);
        }
    }

    fn breaks(&self, dpid: Dpid, node: NodeId) -> usize {
        self.placement.as_ref().map_or(0, |placement| placement.breaks(dpid, node).len())
    }

    /// Returns the switches with a standby that a node with fewer switches could replace.
    ///
    /// The nodes of a small region stay crowded, and their switches must not be chosen again after every entry.
    fn uneven(&self, state: &Ownership) -> Vec<Dpid> {
        let crowded = self.crowded(|_| true);
        if crowded.is_empty() {
            return Vec::new();
        }
        // For each owner: the nodes outside its region, and those that are crowded among them.
        let around = |&owner: &NodeId| {
            let is_outside = |node: &NodeId| self.regions.differ(owner, *node);
            let outside = Vec::from_iter(state.nodes.keys().copied().filter(is_outside));
            (owner, (outside, self.crowded(is_outside)))
        };
        let by_owner: BTreeMap<_, _> = state.nodes.keys().map(around).collect();
        let is_uneven = |(_, Switch { owner, standbys, .. }): &(&Dpid, &Switch)| {
            standbys.iter().filter(|node| crowded.contains(node)).any(|node| {
                owner.and_then(|owner| by_owner.get(&owner)).is_none_or(|(outside, crowded)| {
                    // Only another node outside the region can replace the only standby there.
                    let is_only =
                        standbys.iter().filter(|other| outside.contains(other)).eq([node]);
                    !is_only || crowded.contains(node)
                })
            })
        };
        state.switches.iter().filter(is_uneven).map(|(dpid, _)| *dpid).collect()
    }

    /// Returns the nodes that would give up a switch to the eligible node with the fewest.
    fn crowded(&self, is_eligible: impl Fn(&NodeId) -> bool) -> Vec<NodeId> {
        let eligible = self.willing.iter().copied().filter(is_eligible);
        let least = eligible.map(|node| self.count(node)).min().unwrap_or(usize::MAX);
        let is_crowded =
            |node: &NodeId| with_tolerance(self.count(*node).saturating_sub(1)) > least;
        self.counts.keys().copied().filter(is_crowded).collect()
    }

    fn count(&self, node: NodeId) -> usize {
        self.counts.get(&node).copied().unwrap_or_default()
    }
}

fn with_tolerance(count: usize) -> usize {
    count - count / TOLERANCE_DIVISOR
}

/// Orders nodes differently for each switch, so that the switches of one owner fail over to many nodes.
fn shuffle(dpid: Dpid, node: NodeId) -> u64 {
    let mix = |value: u64| value.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(32);
    mix(mix(mix(dpid.0) ^ node.0))
}
