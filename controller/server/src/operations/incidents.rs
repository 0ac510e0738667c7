//! The latest failovers and alarms, which the page shows among the migrations.

use super::Operations;
use crate::convert::{alarm_of, change_of};
use baton_proto::admin::{AlarmPeriod, Failover, ListIncidentsReply};
use state::{Cause, Ownership};
use std::cmp::Reverse;

impl Operations {
    pub(crate) fn list_incidents(&self) -> ListIncidentsReply {
        let cleared = self.node.chronicle.cleared_alarms();
        self.node.consensus.read(|state| {
            let raised = state
                .alarms()
                .iter()
                .map(|alarm| AlarmPeriod { alarm: Some(alarm_of(alarm)), cleared_at_ms: None });
            ListIncidentsReply {
                failovers: failovers(state),
                alarms: raised.chain(cleared).collect(),
            }
        })
    }
}

fn failovers(state: &Ownership) -> Vec<Failover> {
    let mut changes: Vec<_> = state
        .switches()
        .iter()
        .flat_map(|(dpid, switch)| switch.history.iter().map(move |change| (dpid, change)))
        .filter(|(_, change)| match change.cause {
            Cause::OwnerDied | Cause::OwnerLeft | Cause::ChannelLost | Cause::RolledBack(_) => true,
            Cause::Assigned | Cause::Migrated(_) => false,
        })
        .collect();
    changes.sort_by_key(|(_, change)| Reverse(change.at_ms));
    let latest = changes.into_iter().take(MAX_FAILOVERS);
    latest
        .map(|(dpid, change)| Failover { dpid: dpid.to_string(), change: Some(change_of(change)) })
        .collect()
}

const MAX_FAILOVERS: usize = 100;
