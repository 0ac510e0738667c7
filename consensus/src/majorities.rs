//! Whose votes the log needs.

use crate::Consensus;
use migration::NodeId;

impl Consensus {
    /// Returns the sets of voters of which a majority may be needed. They differ until a change of the voters is committed.
    pub fn voter_sets(&self) -> Vec<Vec<NodeId>> {
        let server = self.core.server();
        let memberships = [&server.committed_membership_config, &server.membership_config];
        let sets = memberships.into_iter().flat_map(|membership| membership.get_joint_config());
        sets.map(|voters| voters.iter().copied().map(NodeId).collect()).collect()
    }
}
