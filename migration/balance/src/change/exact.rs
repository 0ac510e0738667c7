//! A change as an integer program: *x* is 1 where a switch goes to a node, and 0 elsewhere.

use super::{MAX_VARIABLES, Options};
use crate::{NodeId, Placement, Rule};
use good_lp::{
    Constraint, Expression, ProblemVariables, SolverModel, Variable, constraint, variable,
};
use microlp::{Error, Solution, SolveOptions};
use openflow::Dpid;
use std::collections::{BTreeMap, BTreeSet};

/// Branches that the solver tries: some programs would take it hours. A number, since a time would make results differ.
const MAX_BRANCHES: u64 = 500;

/// What the solver says.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Answer {
    /// The node of each switch.
    Found(BTreeMap<Dpid, NodeId>),
    /// There is no solution.
    Impossible,
    /// The program is too large or too hard.
    Unknown,
}

/// Finds the fewest moves that keep some of the rules. `others` has all switches that stay.
pub(super) fn solve(others: &Placement<'_>, options: &Options, rules: &[&Rule]) -> Answer {
    if options.values().map(Vec::len).sum::<usize>() > MAX_VARIABLES {
        return Answer::Unknown;
    }
    let mut variables = ProblemVariables::new();
    let program = Program::new(others, options, &mut variables);
    let mut problem = variables.minimise(program.moves()).using(good_lp::microlp);
    let asked = rules.iter().flat_map(|rule| program.rule(rule));
    for constraint in program.one_node_each().chain(asked) {
        problem.add_constraint(constraint);
    }
    let mut limits = SolveOptions::default();
    limits.node_limit = Some(MAX_BRANCHES);
    match problem.as_inner().solve_with(limits).map(|outcome| outcome.into_solution()) {
        Ok(Ok(solution)) => Answer::Found(program.read(&solution)),
        Err(Error::Infeasible) => Answer::Impossible,
        Ok(Err(_)) | Err(_) => Answer::Unknown,
    }
}

struct Program<'a> {
    others: &'a Placement<'a>,
    options: &'a Options,
    x: BTreeMap<(Dpid, NodeId), Variable>,
}

impl<'a> Program<'a> {
    fn new(others: &'a Placement<'a>, options: &'a Options, all: &mut ProblemVariables) -> Self {
        let pairs =
            options.iter().flat_map(|(&dpid, nodes)| nodes.iter().map(move |&it| (dpid, it)));
        let x = pairs.map(|pair| (pair, all.add(variable().binary()))).collect();
        Self { others, options, x }
    }

    /// Counts the switches that leave a node which could keep them.
    fn moves(&self) -> Expression {
        let owner = |dpid: &Dpid| self.others.input.switches[dpid].owner;
        let leaves = |(dpid, node): &(Dpid, NodeId)| {
            owner(dpid).is_some_and(|owner| owner != *node && self.x.contains_key(&(*dpid, owner)))
        };
        self.x.iter().filter(|(pair, _)| leaves(pair)).map(|(_, &x)| x).sum()
    }

    fn one_node_each(&self) -> impl Iterator<Item = Constraint> {
        let sum = |(&dpid, nodes): (&Dpid, &Vec<NodeId>)| {
            let places: Expression = nodes.iter().map(|&node| self.x[&(dpid, node)]).sum();
            constraint!(places == 1)
        };
        self.options.iter().map(sum)
    }

    /// Returns what a rule asks of the switches of this change. What the others break does not count against them.
    fn rule(&self, rule: &Rule) -> Vec<Constraint> {
        match rule {
            Rule::Pin { dpid, node } => self.only(&BTreeSet::from([*dpid]), |it| it == *node),
            Rule::Capacity { node, load } => {
                self.capacity(*node, load.saturating_sub(self.others.load_of(*node)))
            }
            Rule::Region { switches, regions } => {
                let nodes = &self.others.input.nodes;
                self.only(switches, |node| regions.contains(&nodes[&node].region))
            }
            Rule::Room { node, most } => {
                let left = most.saturating_sub(self.others.count_of(*node)) as f64;
                let there = self.x.iter().filter(|((_, it), _)| it == node).map(|(_, x)| x);
                vec![constraint!(there.sum::<Expression>() <= left)]
            }
            Rule::Together { switches } => self.together(switches),
            Rule::Apart { switches } => self.at_most(switches, 1),
            Rule::Spread { tenant, most } => self.at_most(&self.others.input.tenant(tenant), *most),
        }
    }

    fn only(&self, switches: &BTreeSet<Dpid>, fits: impl Fn(NodeId) -> bool) -> Vec<Constraint> {
        let wrong =
            self.x.iter().filter(|((dpid, node), _)| switches.contains(dpid) && !fits(*node));
        wrong.map(|(_, &x)| constraint!(x == 0)).collect()
    }

    fn together(&self, switches: &BTreeSet<Dpid>) -> Vec<Constraint> {
        let known = |dpid: &&Dpid| {
            self.options.contains_key(*dpid) || self.others.node_of(**dpid).is_some()
        };
        let known: Vec<Dpid> = switches.iter().filter(known).copied().collect();
        let is_ours = |dpid: &Dpid| self.options.contains_key(dpid);
        // Each switch of the change has the node of every other one; all the others together may be apart already.
        let ours = known.iter().filter(|dpid| is_ours(dpid));
        let pairs = ours.flat_map(|&one| known.iter().map(move |&other| (one, other)));
        let pairs = pairs.filter(|(one, other)| one < other || !is_ours(other));
        let same = |(one, other): (Dpid, Dpid)| {
            let nodes = self.nodes().into_iter().chain(self.others.node_of(other));
            nodes.map(move |node| constraint!(self.at(one, node) == self.at(other, node)))
        };
        pairs.flat_map(same).collect()
    }

    fn at_most(&self, switches: &BTreeSet<Dpid>, most: usize) -> Vec<Constraint> {
        let limit = |node: NodeId| {
            let fixed = switches.iter().filter(|&&it| self.others.node_of(it) == Some(node));
            let left = most.saturating_sub(fixed.count()) as f64;
            let there = switches.iter().filter_map(|&dpid| self.x.get(&(dpid, node)));
            constraint!(there.sum::<Expression>() <= left)
        };
        self.nodes().into_iter().map(limit).collect()
    }

    /// Returns whether a switch is at a node, as 0, 1 or a variable.
    fn at(&self, dpid: Dpid, node: NodeId) -> Expression {
        let is_there = self.others.node_of(dpid) == Some(node);
        self.x.get(&(dpid, node)).map_or(f64::from(is_there).into(), |&x| x.into())
    }

    fn capacity(&self, node: NodeId, left: u64) -> Vec<Constraint> {
        let there = self.x.iter().filter(|((_, it), _)| *it == node);
        let there = there.map(|((dpid, _), &x)| (self.others.weight(*dpid), x));
        let (fit, too_large): (Vec<_>, Vec<_>) = there.partition(|(load, _)| *load <= left);
        let alone = too_large.into_iter().map(|(_, x)| constraint!(x == 0));
        // Numbers of very different sizes confuse the solver, and a trifle does not matter to it.
        let part = |load: u64| load as f64 / left.max(1) as f64;
        let parts = fit.iter().map(|&(load, x)| (part(load), x)).filter(|(part, _)| *part > 1e-6);
        let load: Expression = parts.map(|(part, x)| part * x).sum();
        // Follows from the loads, and spares the solver to try each set of switches that are too many.
        let count: Expression = fit.iter().map(|&(_, x)| x).sum();
        let most = most_that_fit(fit.iter().map(|(load, _)| *load).collect(), left);
        alone.chain([constraint!(load <= 1), constraint!(count <= most as f64)]).collect()
    }

    fn nodes(&self) -> BTreeSet<NodeId> {
        self.x.keys().map(|(_, node)| *node).collect()
    }

    fn read(&self, solution: &Solution) -> BTreeMap<Dpid, NodeId> {
        // The solver keeps variables in the order in which they were made.
        let values = self.x.keys().zip(solution.iter());
        values.filter(|(_, (_, value))| *value > 0.5).map(|(&pair, _)| pair).collect()
    }
}

fn most_that_fit(mut loads: Vec<u64>, mut left: u64) -> usize {
    loads.sort();
    let fits = |load: &&u64| left.checked_sub(**load).map(|rest| left = rest).is_some();
    loads.iter().take_while(fits).count()
}
