//! The workload of guests: what `docs/guest-reference.md` promises, seen from the switch and from the log.

use super::guest_delivery::{GuestDelivery, Move};
use super::{Event, World};
use crate::sim::declared::is_declared;
use crate::sim::event_queue::Micros;
use crate::sim::faults::Fault;
use crate::sim::guest::{self, FLOW_EVERY, GuestEvent, IN_USE};
use crate::sim::switch::Switch;
use crate::sim::workload::Activity;
use migration::{NodeId, Protocol};
use openflow::{FlowMod, FlowModCommand};
use std::collections::{BTreeMap, BTreeSet};
use vswitch::Flow;
use vswitch::oracle::Span;

/// What is known of the guests' work at one switch.
#[derive(Debug, Default)]
pub(in crate::sim) struct GuestWatch {
    /// The nodes whose guests were given each packet-in to answer.
    given: BTreeMap<u64, Vec<NodeId>>,
    /// The packet-ins that an owner gave to its guest before it had told the log that it can serve.
    early: BTreeSet<u64>,
    /// When each node's guest has last connected.
    connected_at: BTreeMap<NodeId, Micros>,
    /// When guests have not served after a fault.
    failures: Vec<(NodeId, Span)>,
    pub(super) delivery: GuestDelivery,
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
/// Time in which a guest that is back serves again: a second of timely answers, and a tick.
const SERVES_WITHIN: Micros = 1_200_000;

impl World {
    /// A node's guest dies or hangs, and is back at `until`.
    pub(super) fn fail_guest(&mut self, node: NodeId, until: Micros) {
        let hangs_until = self.rng.one_in(2).then_some(until);
        let span = Span { from: self.now(), until: until + SERVES_WITHIN };
        self.switches.iter_mut().for_each(|switch| switch.guests.failures.push((node, span)));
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

    /// Records what happens to the guest of `node`.
    pub(super) fn book_guest(&mut self, switch: usize, node: NodeId, event: GuestEvent) {
        let serves = self.log.truth.can_serve(node, self.switches[switch].dpid());
        let (now, guests) = (self.queue.now(), &mut self.switches[switch].guests);
        match event {
            GuestEvent::Connected => _ = guests.connected_at.insert(node, now),
            GuestEvent::Queued(number) => {
                guests.delivery.queued.entry(number).or_default().push((node, now))
            }
            GuestEvent::Given(number) => {
                guests.given.entry(number).or_default().push(node);
                guests.early.extend((!serves).then_some(number));
            }
        }
        self.trace.say(now, || {
            let what = match event {
                GuestEvent::Connected => "connects to".to_owned(),
                GuestEvent::Queued(number) => format!("is to get packet-in {number} of"),
                GuestEvent::Given(number) => format!("gets packet-in {number} of"),
            };
            format!("node {node}: its guest {what} switch {}", switch + 1)
        });
    }

    /// Records the moves that the last entry of the log has committed or ended.
    pub(super) fn book_moves(&mut self) {
        let (now, log) = (self.queue.now(), &self.log.truth);
        for switch in &mut self.switches {
            let Some(record) = log.switches().get(&switch.dpid()) else { continue };
            let moves = &mut switch.guests.delivery.moves;
            for (_, ended) in moves.iter_mut().filter(|(id, _)| Some(**id) != record.migration) {
                ended.span.until = ended.span.until.min(now);
            }
            let (Some(id), Some(winner)) = (record.migration, record.owner) else { continue };
            if let Some(migration) = log.migrations().get(&id).filter(|open| open.source != winner)
            {
                let (source, candidates) = (migration.source, migration.candidates.clone());
                let span = Span { from: now, until: Micros::MAX };
                moves.entry(id).or_insert(Move {
                    source,
                    candidates,
                    owners: BTreeMap::new(),
                    span,
                });
            }
            if let Some(running) = moves.get_mut(&id) {
                running.owners.entry(winner).or_insert(now);
            }
        }
    }

    /// Records that a switch has granted `node` a role.
    pub(super) fn book_role(&mut self, switch: usize, node: NodeId) {
        self.switches[switch].guests.delivery.roles.push((node, self.queue.now()));
    }

    /// Returns the source of a running `direct` move to `winner`, which sends that node's refused writes again.
    fn deposed_by(&self, switch: usize, winner: NodeId) -> Option<NodeId> {
        let log = &self.log.truth;
        let id = log.switches().get(&self.switches[switch].dpid())?.migration?;
        let migration = log.migrations().get(&id)?;
        (migration.protocol == Protocol::Direct && migration.winner == Some(winner))
            .then_some(migration.source)
    }

    /// Returns whether the guest of `node` may start anew. If "no guest served the switch when its guest connected", a node sends
    /// "all that its guest has written, as if it were connected directly". That ends with another guest's first answer.
    /// A guest that has hung, or has just connected, answers before it serves.
    fn is_direct(&self, switch: usize, node: NodeId) -> bool {
        let Switch { ledger, guests, .. } = &self.switches[switch];
        let is_answered =
            |number| ledger.history.get(number).is_some_and(|packet| packet.first.is_some());
        guests.connected_at.get(&node).is_some_and(|&at| {
            let serves = |other: &NodeId| {
                *other != node
                    && !guests
                        .failures
                        .iter()
                        .any(|(failed, span)| failed == other && span.overlaps(Span::at(at)))
            };
            let mut since = guests.given.range(ledger.history.first_after(at)..);
            !since.any(|(&number, nodes)| {
                nodes.iter().all(serves) && is_answered(number) && !guests.early.contains(&number)
            })
        })
    }

    /// Looks at a switch that has just carried out a flow-mod from `sender`.
    pub(super) fn watch_guests(&mut self, switch: usize, sender: NodeId, change: &FlowMod) {
        let authors = match guest::origin(change.cookie) {
            Some((node, _)) => [Some(node), None],
            None => [Some(sender), self.deposed_by(switch, sender)],
        };
        let is_direct = authors.into_iter().flatten().any(|node| self.is_direct(switch, node));
        let is_faultless = self.is_faultless();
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
        let wrong =
            wrong.or_else(|| (!ledger.reports.is_empty()).then(|| "a gap is reported".to_owned()));
        if let Some(what) = wrong {
            self.violate_if_exact(format!("G1: switch {}: {what}", switch + 1));
        }
    }
}
