//! Completes what is declared for a switch with its setup, as a node's session does.

use network::declared::{Setup, Target, UserFlows};
use network::pipeline::flat;
use openflow::Version;
use state::Ownership;
use std::sync::Arc;

/// The target that a session has built last.
#[derive(Debug, Default)]
pub(super) struct Builder {
    /// Whether the switch has described itself as Open vSwitch.
    pub(super) is_open_vswitch: bool,
    declared: Arc<Target>,
    target: Arc<Target>,
}

impl Builder {
    /// Returns all that the switch should have. It is the last target, unless something has changed.
    pub(super) fn build(
        &mut self,
        declared: &Arc<Target>,
        log: &Ownership,
        version: Version,
        has_guest: bool,
    ) -> Arc<Target> {
        let (known, is_open_vswitch) = (&self.target.setup, self.is_open_vswitch);
        let is_same = known.revision > 0
            && (known.policy.revision, known.is_open_vswitch)
                == (log.policy().revision, is_open_vswitch);
        if is_same && Arc::ptr_eq(declared, &self.declared) {
            return Arc::clone(&self.target);
        }
        let flows = UserFlows::of(&declared.flows);
        let setup = match is_same && flows == known.flows {
            true => Arc::clone(known),
            false => Arc::new(Setup {
                revision: known.revision + 1,
                policy: Arc::clone(log.policy()),
                is_open_vswitch,
                has_pipeline: flat::Switch::has_pipeline(is_open_vswitch, version, has_guest),
                has_standard_copy: version >= Version::V1_5,

                flows,
                ..Setup::default()
            }),
        };
        let ports_revision = self.target.ports_revision + 1;
        self.target = Arc::new(Target { ports_revision, setup, ..Target::clone(declared) });
        self.declared = Arc::clone(declared);
        Arc::clone(&self.target)
    }
}
