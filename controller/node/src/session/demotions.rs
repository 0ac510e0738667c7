//! Notices that another controller takes a switch from its owner again and again.

use super::driver::Driver;
use migration::ownership::{AlarmKind, Subject};
use openflow::Role;
use std::time::{Duration, Instant};

/// When this node has lost the role `MASTER` outside of hand-overs, since the log gave it the switch.
#[derive(Debug, Default)]
pub(super) struct Demotions {
    is_master: bool,
    recent: Vec<Instant>,
}

impl Driver<'_> {
    /// Follows the role that the switch reports, and raises the alarm.
    pub(super) fn count_demotions(&mut self, role: Role) {
        let Demotions { is_master, recent } = &mut self.state.demotions;
        let was_master = std::mem::replace(is_master, role == Role::Master);
        if !was_master || role != Role::Slave || self.state.is_party {
            return;
        }
        recent.retain(|at| at.elapsed() < WINDOW);
        recent.push(Instant::now());
        if recent.len() >= TOO_OFTEN {
            recent.remove(0);
            let switch = Subject::Switch(self.state.dpid);
            self.io.node.alarms.raise_for(switch, AlarmKind::OtherCluster, TEXT.to_owned(), WINDOW);
        }
    }
}

const TEXT: &str = "another cluster or controller takes the role MASTER again and again; \
    next: list the switch's controllers with ovs-vsctl get-controller BRIDGE, and stop or remove those that baton node list lacks";
const TOO_OFTEN: usize = 3;
const WINDOW: Duration = Duration::from_secs(20);
