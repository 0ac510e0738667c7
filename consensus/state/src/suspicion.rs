//! Take-overs that do not wait for the owner's lease. The switch fences an owner that is still alive:
//!
//! - It makes the old master a slave, and refuses its claims, because they have an older token.
//! - It forgets the token when it restarts, but then every session is new. A node uses its lease in a new session only after it has
//!   applied all that the log held when the session began ([`Io::has_lease`](seat::Io::has_lease)).
//!
//! No switch fences a node that is `EQUAL`, as the parties of a migration may be. Such switches wait for the lease.

use super::apply::{Entry, Outcome};
use super::{Cause, Done, NodeId, Ownership, Token};
use openflow::Dpid;
use serde::{Deserialize, Serialize};

/// A node's report that other nodes refuse connections.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Suspicion {
    /// The suspects.
    pub nodes: Vec<NodeId>,
    /// Those of their switches that the reporter has seen to keep roles and generation ids.
    pub switches: Vec<(Dpid, Token)>,
    /// Nodes that get switches last.
    pub stalling: Vec<NodeId>,
}

impl Ownership {
    /// Returns whether one of `suspects` owns a switch as its master, and a standby could take it at once.
    pub fn may_take_over(&self, dpid: Dpid, suspects: &[NodeId]) -> bool {
        let Some(switch) = self.switches.get(&dpid) else { return false };
        let is_heir = |node: &NodeId| !suspects.contains(node) && self.can_serve(*node, dpid);
        switch.owner.is_some_and(|it| suspects.contains(&it) && !switch.equals.contains(&it))
            && switch.migration.is_none()
            && switch.standbys.iter().any(is_heir)
    }
}

impl Entry<'_> {
    /// Ends the suspects' sessions with the switches. A suspect that is alive reports them again, and becomes a standby.
    pub(super) fn suspect(
        &mut self,
        Suspicion { nodes, switches, stalling }: Suspicion,
    ) -> Outcome {
        self.stalling = stalling;
        for (dpid, token) in switches {
            let is_current = self.state.switches.get(&dpid).is_some_and(|it| it.token == token);
            if is_current && self.state.may_take_over(dpid, &nodes) {
                nodes.iter().for_each(|&node| self.session_down(node, dpid));
                self.give_to_best(dpid, Cause::OwnerDied);
            }
        }
        Ok(Done::Applied)
    }
}
