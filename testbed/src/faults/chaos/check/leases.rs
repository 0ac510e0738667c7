//! No node holds a lease after it was declared dead.
//!
//! Its switches have other owners from then on. A switch refuses the writes of a former master, so `writers` cannot see a lease
//! that lasts too long: this check asks the nodes.

use std::collections::BTreeMap;

/// What one node answered.
#[derive(Clone, Debug)]
pub(crate) struct Report {
    /// The node, which held a lease when it answered.
    pub node: u64,
    /// When it was asked, in microseconds of the history.
    pub called_us: u64,
    /// When its answer came.
    pub returned_us: u64,
    /// Its own run, if it takes itself for up.
    pub boot: Option<u64>,
    /// The nodes and runs that its log has declared dead.
    pub dead: Vec<(u64, u64)>,
}

/// When each run of a node was first known to be dead.
#[derive(Debug, Default)]
pub(crate) struct Deaths(BTreeMap<(u64, u64), u64>);

impl Deaths {
    /// Takes in a report, and returns what it contradicts.
    pub(crate) fn check(&mut self, report: &Report) -> Option<String> {
        let &Report { node, called_us, returned_us, boot, .. } = report;
        for &run in &report.dead {
            self.0.entry(run).or_insert(returned_us);
        }
        let dead_us = *self.0.get(&(node, boot?)).filter(|&&dead_us| dead_us < called_us)?;
        let late_ms = (called_us - dead_us) / 1_000;
        Some(format!(
            "two writers: node {node} holds a lease {late_ms} ms after it was declared dead"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_after_the_declaration_is_found() {
        let report = |node, called_us, boot, dead| {
            let returned_us = called_us + 10;
            Report { node, called_us, returned_us, boot, dead }
        };
        let mut deaths = Deaths::default();
        assert_eq!(deaths.check(&report(1, 100, Some(5), vec![(2, 7)])), None);
        assert_eq!(deaths.check(&report(2, 105, Some(7), vec![])), None, "it was asked before");
        assert!(deaths.check(&report(2, 111, Some(7), vec![])).is_some());
        assert_eq!(deaths.check(&report(2, 200, None, vec![(2, 7)])), None, "it knows");
        assert_eq!(deaths.check(&report(2, 300, Some(8), vec![])), None, "it has registered again");
    }
}
