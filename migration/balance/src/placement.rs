//! Which switch is where, and whether a change would break a rule.

use crate::{Input, NodeId, NodeState, Rule};
use openflow::Dpid;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// Which node has which switch. It begins as the input says; what is moved here counts in all later answers.
#[derive(Clone, Debug)]
pub struct Placement<'a> {
    pub(crate) input: Cow<'a, Input>,
    rules: Vec<Known>,
    /// By switch, the rules that name it.
    about: BTreeMap<Dpid, Vec<usize>>,
    /// By node, the rules that limit what it carries.
    limits: BTreeMap<NodeId, Vec<usize>>,
    at: BTreeMap<Dpid, NodeId>,
    loads: BTreeMap<NodeId, u64>,
    counts: BTreeMap<NodeId, usize>,
    given: BTreeMap<NodeId, u32>,
}

/// A rule, and the switches that it names.
#[derive(Clone, Debug)]
struct Known {
    rule: Rule,
    switches: BTreeSet<Dpid>,
}

impl<'a> Placement<'a> {
    /// Returns the placement of this moment.
    pub fn new(input: &'a Input) -> Self {
        Self::of(Cow::Borrowed(input))
    }

    /// Returns the same for whoever keeps it longer than the input.
    pub fn owning(input: Input) -> Self {
        Self::of(Cow::Owned(input))
    }

    fn of(input: Cow<'a, Input>) -> Self {
        let owned = input.switches.iter().filter_map(|(&dpid, switch)| Some((dpid, switch.owner?)));
        let owned: Vec<_> = owned.collect();
        let mut placement = Self {
            rules: Vec::new(),
            about: BTreeMap::new(),
            limits: BTreeMap::new(),
            at: BTreeMap::new(),
            loads: input.nodes.keys().map(|&node| (node, 0)).collect(),
            counts: BTreeMap::new(),
            given: BTreeMap::new(),
            input,
        };
        Rule::all(&placement.input).into_iter().for_each(|rule| placement.learn(rule));
        owned.into_iter().for_each(|(dpid, owner)| placement.put(dpid, owner));
        placement
    }

    fn learn(&mut self, rule: Rule) {
        let (index, switches) = (self.rules.len(), rule.switches(&self.input));
        if let Rule::Capacity { node, .. } | Rule::Room { node, .. } = rule {
            self.limits.entry(node).or_default().push(index);
        } else {
            switches.iter().for_each(|&dpid| self.about.entry(dpid).or_default().push(index));
        }
        self.rules.push(Known { rule, switches });
    }

    /// Returns the node that has a switch.
    pub(crate) fn node_of(&self, dpid: Dpid) -> Option<NodeId> {
        self.at.get(&dpid).copied()
    }

    /// Returns the load of a node's switches.
    pub(crate) fn load_of(&self, node: NodeId) -> u64 {
        self.loads.get(&node).copied().unwrap_or_default()
    }

    /// Returns how many switches a node has.
    pub(crate) fn count_of(&self, node: NodeId) -> usize {
        self.counts.get(&node).copied().unwrap_or_default()
    }

    /// Returns the rules that a switch would break at a node, with those that have no node and must follow it.
    ///
    /// Replicas place the switches of a dead node by it, so that all builds must compute the same.
    pub fn breaks(&self, dpid: Dpid, to: NodeId) -> BTreeSet<Rule> {
        let about = self.about.get(&dpid).into_iter().flatten().map(|&index| &self.rules[index]);
        let bound =
            about.filter(|it| matches!(it.rule, Rule::Together { .. })).flat_map(|it| &it.switches);
        let waits = |it: &Dpid| self.node_of(*it).is_none() && self.input.switches.contains_key(it);
        let moving: BTreeSet<Dpid> = bound.copied().filter(waits).chain([dpid]).collect();
        self.broken(&Vec::from_iter(moving), to).cloned().collect()
    }

    /// Returns the rules that do not hold now.
    pub fn broken_now(&self) -> impl Iterator<Item = &Rule> {
        let is_broken = |known: &&Known| self.offenders(known).next().is_some();
        self.rules.iter().filter(is_broken).map(|known| &known.rule)
    }

    /// Returns the switches that break a rule where they are.
    pub(crate) fn misplaced(&self) -> BTreeSet<Dpid> {
        self.rules.iter().flat_map(|known| self.offenders(known)).collect()
    }

    fn offenders<'s>(&'s self, known: &'s Known) -> impl Iterator<Item = Dpid> {
        let concerns = |at: &NodeId| match known.rule {
            Rule::Capacity { node, .. } | Rule::Room { node, .. } => node == *at,
            _ => true,
        };
        let nodes = self.counts.keys().copied().filter(concerns);
        let wrong: Vec<NodeId> = nodes.filter(|&node| !self.keeps(known, &[], node)).collect();
        let is_wrong = move |dpid: &Dpid| self.node_of(*dpid).is_some_and(|it| wrong.contains(&it));
        known.switches.iter().copied().filter(is_wrong)
    }

    /// Gives a switch to a node, whatever the rules say.
    pub fn give(&mut self, dpid: Dpid, node: NodeId) {
        self.put(dpid, node);
        let given = self.given.entry(node).or_default();
        *given = given.saturating_add(1);
    }

    /// Returns how many switches are on their way to a node, those that were given to it here included.
    pub(crate) fn outstanding(&self, node: NodeId) -> u64 {
        let before = self.input.nodes.get(&node).map_or(0, |it| it.outstanding);
        u64::from(before) + u64::from(self.given.get(&node).copied().unwrap_or_default())
    }

    /// Has a switch be at a node, without it counting as given.
    pub(crate) fn put(&mut self, dpid: Dpid, node: NodeId) {
        self.lift(dpid);
        self.at.insert(dpid, node);
        *self.counts.entry(node).or_default() += 1;
        *self.loads.entry(node).or_default() += self.weight(dpid);
    }

    /// Takes a switch from its node.
    pub fn lift(&mut self, dpid: Dpid) {
        let Some(node) = self.at.remove(&dpid) else { return };
        *self.loads.entry(node).or_default() -= self.weight(dpid);
        *self.counts.entry(node).or_default() -= 1;
    }

    pub(crate) fn weight(&self, dpid: Dpid) -> u64 {
        self.input.switches.get(&dpid).map_or(0, |switch| switch.load())
    }

    /// Returns whether a node could serve a switch at all: it takes more switches and has a session with this one.
    pub(crate) fn can_serve(&self, node: NodeId, dpid: Dpid) -> bool {
        let takes = self.input.nodes.get(&node).is_some_and(|it| it.state == NodeState::Up);
        takes && self.input.switches.get(&dpid).is_some_and(|it| it.connected.contains(&node))
    }

    /// Returns whether these switches could go to a node together, and keep every rule there.
    pub(crate) fn allows(&self, moving: &[Dpid], to: NodeId) -> bool {
        moving.iter().all(|&dpid| self.can_serve(to, dpid))
            && self.broken(moving, to).next().is_none()
    }

    /// Returns the rules that these switches would break at a node.
    ///
    /// Rules about other switches do not matter: one that is broken already must not stop what has nothing to do with it.
    pub(crate) fn broken<'s>(
        &'s self,
        moving: &'s [Dpid],
        to: NodeId,
    ) -> impl Iterator<Item = &'s Rule> {
        let about = moving.iter().filter_map(|dpid| self.about.get(dpid)).flatten();
        let about = about.collect::<BTreeSet<_>>().into_iter();
        let limits = self.limits.get(&to).into_iter().flatten();
        let known = about.chain(limits).map(|&index| &self.rules[index]);
        known.filter(move |known| !self.keeps(known, moving, to)).map(|known| &known.rule)
    }

    fn keeps(&self, known: &Known, moving: &[Dpid], to: NodeId) -> bool {
        let after =
            |dpid: &Dpid| if moving.contains(dpid) { Some(to) } else { self.node_of(*dpid) };
        let there = || known.switches.iter().filter(|dpid| after(dpid) == Some(to)).count();
        match &known.rule {
            Rule::Pin { node, .. } => *node == to,
            Rule::Capacity { load, .. } => self.load_with(moving, to) <= *load,
            Rule::Room { most, .. } => {
                let new = moving.iter().filter(|&&dpid| self.node_of(dpid) != Some(to));
                self.count_of(to) + new.count() <= *most
            }
            Rule::Region { regions, .. } => {
                self.input.nodes.get(&to).is_some_and(|node| regions.contains(&node.region))
            }
            Rule::Together { switches } => switches.iter().filter_map(after).all(|node| node == to),
            Rule::Apart { .. } => there() <= 1,
            Rule::Spread { most, .. } => there() <= *most,
        }
    }

    fn load_with(&self, moving: &[Dpid], to: NodeId) -> u64 {
        let new = moving.iter().filter(|&&dpid| self.node_of(dpid) != Some(to));
        self.load_of(to) + new.map(|&dpid| self.weight(dpid)).sum::<u64>()
    }
}
