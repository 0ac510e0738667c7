//! Former names of public items.

use migration::NodeId;

#[doc(hidden)]
pub use crate::{Authenticator as Vouch, StateChange as News};

#[doc(hidden)]
impl crate::Consensus {
    pub fn condemn(&self, nodes: &[NodeId]) -> Vec<NodeId> {
        self.deny_leases(nodes)
    }

    pub fn pardon(&self) {
        self.resume_leases();
    }
}
