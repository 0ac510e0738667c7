//! Keeps a node that has started from an old copy of its disk from electing a leader that lacks committed entries.
//!
//! Such a node cannot know what it has forgotten until it has had a leader. So a candidate whose majority needs a freshly started
//! node first hears all members that answer, also those without a vote. [`crate::divergence`] handles what none of them knows.

use crate::core::Core;
use crate::proto::{Delays, Knowledge};
use crate::types::LogId;
use crate::votes::Voters;
use std::collections::BTreeMap;

/// The answers to one round of pre-votes, with the candidate's own.
pub(crate) struct Poll {
    pub(crate) candidate: u64,
    pub(crate) configs: Vec<Voters>,
    pub(crate) answers: BTreeMap<u64, PreVote>,
}

/// One member's answer.
pub(crate) struct PreVote {
    pub(crate) is_granted: bool,
    pub(crate) last: Option<LogId>,
    pub(crate) knowledge: Option<Knowledge>,
}

impl Poll {
    pub(crate) fn is_won(&self) -> bool {
        self.is_won_by(|_, _| true)
    }

    /// Returns whether the majority needs a node that has had no leader since its start.
    pub(crate) fn needs_fresh_node(&self) -> bool {
        !self.is_won_by(|_, answer| !answer.is_fresh())
    }

    /// Returns what the candidate must wait for, if its election could lose a committed entry.
    pub(crate) fn objection(&self) -> Option<String> {
        let own = self.answers.get(&self.candidate)?.last;
        let end = own.map_or((0, 0), |id| (id.leader_id.term, id.index));
        if let Some((node, _)) =
            self.knowledge().find(|(_, known)| (known.applied_term, known.applied_index) > end)
        {
            return Some(format!(
                "waiting for a leader with the acknowledged changes that node {node} has: a voter has started from an old copy of its data"
            ));
        }
        let has_no_more = |voter| self.answers.get(voter).is_some_and(|answer| answer.last <= own);
        if self.configs.iter().flatten().all(has_no_more)
            || self.is_won_by(|node, answer| !self.is_set_back(node, answer))
        {
            return None;
        }
        let (node, _) =
            self.answers.iter().find(|(node, answer)| self.is_set_back(**node, answer))?;
        Some(format!(
            "waiting for another voter: node {node} has started from an old copy of its data, and may have forgotten acknowledged changes"
        ))
    }

    fn is_set_back(&self, node: u64, answer: &PreVote) -> bool {
        let stored = self.knowledge().filter_map(|(_, known)| known.stored.get(&node)).max();
        answer.is_fresh()
            && stored.is_some_and(|&stored| answer.last.map_or(0, |id| id.index) < stored)
    }

    fn knowledge(&self) -> impl Iterator<Item = (u64, &Knowledge)> {
        self.answers.iter().filter_map(|(&node, answer)| Some((node, answer.knowledge.as_ref()?)))
    }

    fn is_won_by(&self, counts: impl Fn(u64, &PreVote) -> bool) -> bool {
        let grants = |node: &&u64| {
            self.answers.get(node).is_some_and(|answer| answer.is_granted && counts(**node, answer))
        };
        self.configs.iter().all(|voters| voters.iter().filter(grants).count() > voters.len() / 2)
    }
}

impl PreVote {
    fn is_fresh(&self) -> bool {
        self.knowledge.as_ref().is_some_and(|known| !known.has_had_leader)
    }
}

impl Core {
    /// Returns what this node adds to a pre-vote.
    pub(crate) fn knowledge(&self) -> Knowledge {
        let applied = self.state.read().upto;
        let (applied_term, applied_index) =
            applied.map_or((0, 0), |id| (id.leader_id.term, id.index));
        let progress = self.progress();
        Knowledge {
            has_had_leader: progress.committed.is_some() || self.metrics.elections_won.count() > 0,
            applied_term,
            applied_index,
            stored: progress.stored.iter().map(|(&node, &index)| (node, index)).collect(),
        }
    }

    /// Takes in a leader's report. Entries beyond `committed` do not count, because a later leader may replace them.
    pub(crate) fn note_stored(&self, reports: &[Delays], committed: Option<u64>) {
        let members = self.server().membership_config;
        let stored = &mut self.progress().stored;
        for report in reports {
            let known = stored.entry(report.node).or_default();
            *known = report.stored.min(committed).unwrap_or_default().max(*known);
        }
        stored.retain(|node, _| members.get_node(node).is_some());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::LeaderId;

    /// Returns the objection to node 1 among three voters. Each answer is (node, end of its log, what node 2 had stored).
    fn objection(answers: &[(u64, u64, u64)]) -> String {
        let answer = |&(node, index, stored): &(u64, u64, u64)| {
            let knowledge = Knowledge {
                has_had_leader: node != 2,
                applied_term: 1,
                applied_index: index,
                stored: [(2, stored)].into(),
            };
            let last = Some(LogId::new(LeaderId { term: 1, node_id: 3 }, index));
            (node, PreVote { is_granted: node < 3, last, knowledge: Some(knowledge) })
        };
        let poll = Poll {
            candidate: 1,
            configs: vec![[1, 2, 3].into()],
            answers: answers.iter().map(answer).collect(),
        };
        assert!(poll.is_won() && poll.needs_fresh_node());
        poll.objection().unwrap_or_default()
    }

    #[test]
    fn any_member_that_knows_of_forgotten_entries_stops_the_election() {
        assert_eq!(objection(&[(1, 9, 5), (2, 5, 0)]), "", "node 2 only lags");
        assert!(objection(&[(1, 9, 6), (2, 5, 0)]).contains("node 2 has started from an old"));
        assert!(objection(&[(1, 9, 0), (2, 5, 0), (4, 9, 6)]).contains("node 2 has started"));
        assert!(objection(&[(1, 9, 0), (2, 5, 0), (4, 10, 0)]).contains("that node 4 has"));
        assert_eq!(objection(&[(1, 9, 6), (2, 5, 0), (3, 9, 0)]), "", "no voter has more");
    }
}
