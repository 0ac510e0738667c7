//! Which nodes to invite to a migration: by how they have answered of late, how busy they are, and what is on its way to them.

use super::{NodeId, Ownership, Protocol};
use balance::{Feedback, Placement};
use openflow::Dpid;
use std::collections::BTreeMap;

impl Ownership {
    /// Returns the nodes that could take `dpid` by `protocol` and keep the rules, the best first. `busy` has the tenths of a
    /// processor that nodes spend on packet-ins.
    pub fn candidates(
        &self,
        dpid: Dpid,
        protocol: Protocol,
        now_ms: u64,
        busy: &BTreeMap<NodeId, u32>,
    ) -> Vec<NodeId> {
        let times = self.answer_times(now_ms);
        let usual_us = times.values().copied().min().unwrap_or_default().max(LEAST_US);
        let mut input = self.outlook();
        for (id, node) in &mut input.nodes {
            // Small differences are chance: among such nodes, the one with the fewest switches is first.
            let slow_us =
                times.get(id).copied().filter(|us| *us > usual_us.saturating_mul(NOTABLY));
            let queue = busy.get(id).copied().unwrap_or_default().into();
            node.feedback = Some(Feedback {
                response_us: slow_us.unwrap_or(usual_us),
                service_us: usual_us,
                queue,
            });
        }
        let placement = Placement::new(&input);
        let broken: Vec<_> = placement.broken_now().collect();
        let ranked = placement.rank(dpid).into_iter();
        let allowed = ranked.filter(|it| it.breaks.iter().all(|rule| broken.contains(&rule)));
        let could = |node: &NodeId| self.check_open(dpid, &[*node], protocol).is_ok();
        allowed.map(|it| it.node).filter(could).collect()
    }

    /// Returns how long each node took to answer its last invitations, on average, in microseconds.
    fn answer_times(&self, now_ms: u64) -> BTreeMap<NodeId, u64> {
        let mut times = BTreeMap::<NodeId, Vec<u64>>::new();
        let newest = self.migrations.values().rev();
        for migration in newest.take_while(|it| it.started_at_ms.abs_diff(now_ms) < REMEMBERED_MS) {
            let (Some(report), Some(winner)) = (&migration.report, migration.winner) else {
                continue;
            };
            let has_run = |node: &&NodeId| {
                **node == winner || migration.protocol.table().has_let_run(report, **node)
            };
            for &node in migration.candidates.iter().filter(has_run) {
                let times = times.entry(node).or_default();
                // A node that had not answered when the race ended took at least that long.
                let race_us = || report.phases(migration.source, winner).hand_over_us();
                if times.len() < ANSWERS {
                    times.push(report.probe_us(migration.source, node).unwrap_or_else(race_us));
                }
            }
        }
        let mean = |times: Vec<u64>| times.iter().map(|us| us / times.len() as u64).sum();
        times.into_iter().map(|(node, times)| (node, mean(times))).collect()
    }
}

/// Answers of one node that count.
const ANSWERS: usize = 8;
/// How long they count: a slow node is not invited, and would never get another chance.
const REMEMBERED_MS: u64 = 60_000;
/// A node is slow if it takes more than so many times as long as the fastest.
const NOTABLY: u64 = 3;
/// Answers count as no faster than this.
const LEAST_US: u64 = 1_000;
