//! A leader that has just been wrong about one node must not leave itself as the only one with a switch's packet-ins.

use crate::engine::{self, MachineId};
use crate::journal::violate;
use migration::NodeId;
use state::{NodeState, Ownership};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// What the newest entry of the log has left.
#[derive(Default)]
pub(crate) struct Verdicts {
    index: u64,
    /// The machine of each node that is up.
    up: BTreeMap<NodeId, MachineId>,
    /// The owner and the standbys of each switch.
    holders: Vec<BTreeSet<NodeId>>,
    /// The last verdict: its leader, its time, and the nodes that it has declared dead.
    last: Option<(MachineId, Duration, BTreeSet<NodeId>)>,
}

/// The manual's time for which a leader doubts its own link.
const DOUBT_FOR: Duration = Duration::from_secs(2);

impl Verdicts {
    /// Takes in a state that some node has applied. The leader is the first.
    pub(crate) fn follow(&mut self, state: &Ownership, index: u64) {
        if index <= self.index {
            return;
        }
        let is_down =
            |id: &NodeId| state.nodes().get(id).is_some_and(|it| it.state() == NodeState::Down);
        let dead = BTreeSet::from_iter(self.up.keys().copied().filter(is_down));
        if !dead.is_empty() {
            self.judge(dead);
        }
        let up = state.nodes().iter().filter(|(_, node)| node.is_up());
        self.up = up
            .filter_map(|(id, node)| Some((*id, MachineId::at(node.addresses.peer.parse().ok()?))))
            .collect();
        let holders = state
            .switches()
            .iter()
            .map(|(dpid, it)| state.standbys_of(*dpid).iter().copied().chain(it.owner).collect());
        (self.holders, self.index) = (holders.collect(), index);
    }

    fn judge(&mut self, dead: BTreeSet<NodeId>) {
        let (leader, now) = (MachineId::current(), engine::now());
        let is_other = |id| self.up.get(id) != Some(&leader);
        let is_left_alone = self
            .holders
            .iter()
            .any(|all| !all.is_disjoint(&dead) && !all.difference(&dead).any(is_other));
        if let Some((by, at, earlier)) = self.last.replace((leader, now, dead))
            && (by == leader && now < at + DOUBT_FOR && is_left_alone)
            && earlier.iter().any(|id| self.up.contains_key(id))
        {
            violate(
                "verdict",
                format!(
                    "{leader} was wrong at {at:.3?}, and declares the last other node of a switch dead at {now:.3?}"
                ),
            );
        }
    }
}
