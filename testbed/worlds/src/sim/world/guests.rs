//! The workload of guests: what `docs/guests.md` promises, seen from the switch and from the log.

use super::{Event, World};
use crate::sim::declared::is_declared;
use crate::sim::event_queue::Micros;
use crate::sim::faults::Fault;
use crate::sim::guest::{self, FLOW_EVERY, IN_USE};
use crate::sim::switch::Switch;
use crate::sim::workload::{Activity, Workload};
use migration::NodeId;
use migration::ownership::Op;
use openflow::{FlowMod, FlowModCommand};
use std::collections::{BTreeMap, BTreeSet};
use vswitch::Flow;

/// What is known of the guests' work at one switch.
#[derive(Debug, Default)]
pub(in crate::sim) struct GuestWatch {
    /// The nodes whose guests were given each packet-in to answer.
    given: BTreeMap<u64, Vec<NodeId>>,
    /// The packet-ins that had no answer when a move was committed or finished.
    moved: BTreeSet<u64>,
    /// The flows after the last flow-mod.
    pub(super) flows: Summary,
}

/// What must not get lost at a switch.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Summary {
    has_miss: bool,
    has_declared: bool,
    /// The cookie of the flow that takes the numbered packets.
    in_use: Option<u64>,
    /// Flows of guests.
    count: usize,
}

/// Time in which a node must have left the switches of a guest that has failed: the guest's timeout, a tick, and the log.
const LEAVES_WITHIN: Micros = 1_200_000;

impl World {
    /// A node's guest dies or hangs, and is back at `until`.
    pub(super) fn fail_guest(&mut self, node: NodeId, until: Micros) {
        let hangs_until = self.rng.one_in(2).then_some(until);
        let record = self.node_mut(node);
        record.guest_away_until = record.guest_away_until.max(until);
        self.queue.after(0, Event::FailGuest { node, hangs_until });
        // Any other fault may keep the log from hearing of it.
        if self.scenario.only == Some(Fault::ChannelLost) && self.now() + LEAVES_WITHIN < until {
            self.queue.after(LEAVES_WITHIN, Event::CheckGuestless(node));
        }
    }

    pub(super) fn end_guest(&mut self, node: NodeId, hangs_until: Option<Micros>) {
        for by in self.connections_where(|connection| connection.node == node) {
            self.with_session(by, |session, io| session.fail_guest(io, hangs_until));
        }
    }

    /// Checks that the log gives no switch to a node whose guest has been away for long. One that is `EQUAL`, or has lost its
    /// connection too, first waits for its last writes.
    pub(super) fn check_guestless(&mut self, node: NodeId) {
        for switch in 0..self.switches.len() {
            let dpid = self.switches[switch].dpid();
            if self.node(node).is_in_grace(dpid, self.now()) {
                continue;
            }
            if self.log.truth.can_serve(node, dpid) {
                self.violate(format!(
                    "G5: node {node} may serve switch {} without a guest",
                    switch + 1
                ));
            } else {
                self.count(Activity::GuestReplaced);
            }
        }
    }

    /// Records that the guest of `node` was given a packet-in to answer.
    pub(super) fn book_given(&mut self, switch: usize, node: NodeId, number: u64) {
        self.trace.say(self.queue.now(), || {
            format!("node {node}: its guest gets packet-in {number} of switch {}", switch + 1)
        });
        self.switches[switch].guests.given.entry(number).or_default().push(node);
    }

    /// Records the packet-ins that an entry of the log leaves to the guest of a former owner.
    pub(super) fn book_move(&mut self, op: &Op) {
        let (Op::Commit { id, .. } | Op::Finish { id, .. } | Op::FinishWithBacklog { id, .. }) = op
        else {
            return;
        };
        let migration = self.log.truth.migrations().get(id);
        if let Some(migration) = migration.filter(|_| self.scenario.workload == Workload::Guest) {
            let switch = self.switch_of(migration.dpid);
            let Switch { ledger, guests, .. } = &mut self.switches[switch];
            guests.moved.extend(ledger.unanswered());
        }
    }

    /// Returns the packet-ins that a take-over should have replayed. No node keeps a copy of those that a move has left behind.
    pub(super) fn lost_by_guests(&self, switch: usize) -> Vec<u64> {
        let Switch { ledger, guests, .. } = &self.switches[switch];
        ledger.unanswered().filter(|number| !guests.moved.contains(number)).collect()
    }

    /// Looks at a switch that has just carried out a flow-mod. A guest that `is_direct` may start anew.
    pub(super) fn watch_guests(&mut self, switch: usize, change: &FlowMod, is_direct: bool) {
        let (is_faultless, dpid) = (self.is_faultless(), self.switches[switch].dpid());
        // The winner of a move repeats the source's refused writes.
        let is_direct = is_direct
            || guest::origin(change.cookie).is_some_and(|(node, _)| {
                self.node(node)
                    .sessions
                    .values()
                    .any(|it| it.dpid() == Some(dpid) && it.is_direct())
            });
        let Switch { inner, guests, .. } = &mut self.switches[switch];
        let in_use = inner
            .flows()
            .iter()
            .find(|flow| guest::is_guests(flow.cookie) && flow.priority == IN_USE);
        let now = Summary {
            has_miss: inner.flows().iter().any(Flow::is_table_miss),
            has_declared: inner.flows().iter().any(is_declared),
            in_use: in_use.map(|flow| flow.cookie),
            count: inner.flows().iter().filter(|flow| guest::is_guests(flow.cookie)).count(),
        };
        let before = std::mem::replace(&mut guests.flows, now);
        let was_given =
            |(node, number)| guests.given.get(&number).is_some_and(|nodes| nodes.contains(&node));
        let is_addition = change.command == FlowModCommand::Add && guest::is_guests(change.cookie);
        let origin = guest::origin(change.cookie).filter(|_| is_addition);
        let answers_copy = origin.is_some_and(|origin| !was_given(origin));
        let displaces = before.in_use.is_some()
            && before.in_use != now.in_use
            && in_use.is_some_and(|flow| flow.packets > 0);
        let what = if before.has_declared && !now.has_declared {
            "G4: the declared flow is deleted"
        } else if is_direct && !is_faultless {
            return;
        } else if before.has_miss && !now.has_miss {
            "G3: the table-miss flow is deleted"
        } else if answers_copy && displaces {
            "G3: a flow in use is replaced by a standby's choice"
        } else if is_faultless && answers_copy {
            "G2: a standby's choice arrives"
        } else if is_faultless
            && (now.count < before.count || (is_addition && origin.is_none() && before.has_miss))
        {
            "G2: a guest's flow is deleted, or its configuration is sent again"
        } else {
            return;
        };
        self.violate_if_exact(format!(
            "{what} at switch {}, by a flow-mod with the cookie {:#x}",
            switch + 1,
            change.cookie
        ));
    }

    /// Judges a run without faults: one guest has answered each packet-in, and its flow is at the switch.
    pub(super) fn judge_guests(&mut self, switch: usize) {
        let Switch { inner, guests, ledger, .. } = &self.switches[switch];
        let unused = inner.flows().iter().filter(|flow| flow.priority != IN_USE);
        let origins: BTreeSet<_> = unused.filter_map(|flow| guest::origin(flow.cookie)).collect();
        let wrong = (0..ledger.raised()).find_map(|number| {
            match guests.given.get(&number).map_or(&[][..], Vec::as_slice) {
                [node]
                    if !number.is_multiple_of(FLOW_EVERY) || origins.contains(&(*node, number)) =>
                {
                    None
                }
                [node] => {
                    Some(format!("the flow of node {node} for packet-in {number} is missing"))
                }
                nodes => Some(format!("packet-in {number} was given to the guests of {nodes:?}")),
            }
        });
        if let Some(what) = wrong {
            self.violate_if_exact(format!("G1: switch {}: {what}", switch + 1));
        }
    }
}
