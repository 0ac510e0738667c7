//! The workload of the pipeline: rules change during migrations, and each flow-mod must leave a whole list in force.

use super::{Event, World};
use crate::sim::log::Proposer;
use crate::sim::pipeline::{self, LISTS};
use crate::sim::switch::Switch;
use crate::sim::workload::{Activity, Workload};
use migration::NodeId;
use network::pipeline::Stage;
use state::Op;

/// What is known of the pipeline at one switch, since it has started.
#[derive(Debug, Default)]
pub(in crate::sim) struct RulesWatch {
    /// The list that is in force.
    list: Option<usize>,
    /// The node that has changed the pipeline last, if it has left flows of a list that is not in force.
    unfinished_by: Option<NodeId>,
}

impl World {
    /// Returns the commands that give all switches one of the lists.
    pub(super) fn draw_rules(&mut self) -> Vec<Op> {
        let list = pipeline::list(self.rng.below(LISTS));
        let change = pipeline::switched(self.switches.iter().map(Switch::dpid), list);
        Op::set_policy(&change, 0, self.log.truth.policy().revision, String::new(), String::new())
    }

    /// A migration has opened: the rules change at about the same time.
    pub(super) fn plan_rules(&mut self) {
        if self.scenario.workload == Workload::Pipeline {
            let delay = self.rng.around(5_000);
            self.queue.after(delay, Event::ChangeRules);
        }
    }

    pub(super) fn change_rules(&mut self) {
        if let Some(asked) = self.pick_node().filter(|_| self.done_at.is_none()) {
            for op in self.draw_rules() {
                self.propose(asked, op, Proposer::Operator);
            }
        }
    }

    /// Looks at a switch that has just carried out a flow-mod of `node`.
    pub(super) fn watch_rules(&mut self, switch: usize, node: NodeId, cookie: u64) {
        let Switch { inner, rules, .. } = &mut self.switches[switch];
        let (flows, installations) = (inner.flows(), pipeline::installations(switch));
        let list = installations.iter().position(|list| list.is_in_force(flows));
        let before = std::mem::replace(&mut rules.list, list);
        let is_open = list.is_none() && pipeline::forwards(flows);
        // Each list has one flow of priority 0 among its rules.
        let lists = flows
            .iter()
            .filter(|flow| Stage::of(flow.cookie) == Some(Stage::Rules) && flow.priority == 0);
        let unfinished_by = (lists.count() != usize::from(list.is_some())).then_some(node);
        if Stage::of(cookie).is_some()
            && std::mem::replace(&mut rules.unfinished_by, unfinished_by)
                .is_some_and(|other| other != node)
        {
            self.count(Activity::InstallationResumed);
        }
        match (before, list) {
            (None, Some(_)) => self.count(Activity::RulesInstalled),
            (Some(before), Some(list)) if before != list => self.count(Activity::RulesReplaced),
            _ => {}
        }
        if is_open {
            self.violate(format!(
                "R1: node {node} leaves switch {} forwarding without a whole list of rules",
                switch + 1
            ));
        }
    }

    /// Returns how the pipeline at a switch differs from that of the log's rules.
    pub(super) fn amiss_in_pipeline(&self, switch: usize) -> Option<String> {
        let inner = &self.switches[switch].inner;
        let rules = &self.log.truth.policy().list_of(inner.dpid())?.list;
        let list = (0..LISTS).find(|list| pipeline::list(*list) == **rules)?;
        if self.switches[switch].rules.list != Some(list) {
            return Some(format!("R2: switch {} does not enforce list {list}", switch + 1));
        }
        let (wanted, found) =
            (&pipeline::installations(switch)[list].objects, pipeline::dump(inner));
        let object = wanted.symmetric_difference(&found).next()?;
        let verb = if wanted.contains(object) { "lacks" } else { "still has" };
        Some(format!("R2: switch {} {verb} {object}", switch + 1))
    }
}
