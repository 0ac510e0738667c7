//! Whether all is well in the end: once nothing fails any more, the world must come to rest, and answer.

use super::inject::CONVALESCENCE;
use super::{Event, Workload, World};
use crate::sim::declared::is_declared;
use crate::sim::event_queue::Micros;
use migration::delivery::Delivery;
use network::declared::cookie;
use openflow::Role;
use state::Op;
use vswitch::ConnectionId;
use vswitch::oracle::{Case, Mode, Promise};

/// Time that the world may take to come to rest.
const REST_LIMIT: Micros = 40_000_000;
/// Packet-ins of a trial.
const TRIAL: usize = 5;
const TRIAL_TIME: Micros = 1_000_000;
/// The same with applications. `docs/application-reference.md`: "The source of a move keeps its copy for up to 5 s".
const STATE_TIME: Micros = 5_000_000;
const LOOK_EVERY: Micros = 100_000;

impl World {
    /// All operators are done: looks whether the world has come to rest, and whether it answers.
    pub(super) fn settle(&mut self) {
        let now = self.now();
        if let Some((firsts, due)) = self.trial.clone() {
            if now < due {
                return self.queue.at(due, Event::Settle);
            }
            if self.is_retiming() && now < due + REST_LIMIT {
                return self.queue.after(LOOK_EVERY, Event::Settle);
            }
            return self.end_trial(&firsts);
        }
        match self.unrest() {
            None if now < super::BEGINNING + 2 * self.overload() => {
                self.queue.after(LOOK_EVERY, Event::Settle)
            }
            None => self.begin_trial(),
            Some(what) => {
                let returns = self.switches.iter().map(|switch| switch.away_until);
                let since = returns.fold(self.done_at.unwrap_or(now), Micros::max).min(now);
                if now - since > REST_LIMIT + self.log.outage {
                    self.violate(format!("P6/P7: the world does not come to rest: {what}"));
                    self.over = true;
                }
                self.queue.after(LOOK_EVERY, Event::Settle);
            }
        }
    }

    /// Returns whether a change of the timing is on its way to a node, which may happen at rest too.
    fn is_retiming(&self) -> bool {
        let entries = &self.log.entries;
        entries.last().is_some_and(|last| matches!(last.op, Op::Retime(_)))
            && self.nodes.iter().any(|node| node.applied < entries.len())
    }

    fn begin_trial(&mut self) {
        let firsts = self.switches.iter().map(|switch| switch.ledger.raised()).collect();
        for switch in 0..self.switches.len() {
            self.switches[switch].raises = false;
            for _ in 0..TRIAL {
                self.raise(switch);
            }
        }
        let due = self.now()
            + if self.scenario.workload == Workload::Apps { STATE_TIME } else { TRIAL_TIME };
        self.trial = Some((firsts, due));
        self.queue.at(due, Event::Settle);
    }

    fn end_trial(&mut self, firsts: &[u64]) {
        self.over = true;
        for (switch, &first) in firsts.iter().enumerate() {
            let ledger = &self.switches[switch].ledger;
            let raised = ledger.raised() - first;
            let amiss = ledger.first_amiss_from(first);
            match self.scenario.workload {
                // No packet gets through a pipeline that the switch does not run.
                Workload::Pipeline => continue,
                Workload::Apps => self.judge_state(switch, first),
                Workload::Guest if self.is_faultless() => self.judge_guests(switch),
                Workload::Guest | Workload::Answers => {}
            }
            if raised != TRIAL as u64 {
                self.violate(format!("P6: switch {} asks nobody", switch + 1));
            } else if let Some((number, answers)) = amiss {
                self.violate(format!(
                    "P6: at rest, packet-in {number} of switch {} was answered {answers} times",
                    switch + 1
                ));
            }
        }
        let (trail, opened) = (self.log.truth.trail(), self.log.truth.migrations().len());
        match trail.verify() {
            Ok(head) if head.sequence >= opened as u64 => {}
            Ok(_) => self.violate(format!("not all of {opened} migrations are in the audit trail")),
            Err(broken) => self.violate(format!("the audit trail does not hold: {broken}")),
        }
        if let Some(what) = self.unrest() {
            self.violate(format!("P6/P7: the world does not stay at rest: {what}"));
        }
    }

    /// Returns what is not yet as it should be in the end.
    pub(super) fn unrest(&self) -> Option<String> {
        let now = self.now();
        if !self.can_commit() {
            return Some("the log stands still".to_owned());
        }
        for node in &self.nodes {
            if !node.reaches_log(now) || node.applied < self.log.entries.len() {
                return Some(format!("node {} is behind", node.id));
            }
            if node.view != self.log.truth {
                return Some(format!("node {} has another state than the log", node.id));
            }
            if node.lease_until <= now {
                return Some(format!("node {} has no lease", node.id));
            }
            if node.guest_away_until > now {
                return Some(format!("the guest of node {} is away", node.id));
            }
            if node.places.taken() > 0 {
                return Some(format!("node {} has given away a place", node.id));
            }
            if let Some(what) = node.sessions.values().find_map(|session| session.residue()) {
                return Some(format!("node {}: {what}", node.id));
            }
        }
        // Without checkpoints, only the next changes show a standby that it has lost some.
        let is_broken = self.streams.values().any(|stream| stream.broken_until > now);
        if is_broken && self.scenario.workload == Workload::Apps {
            return Some("a stream between two nodes is broken".to_owned());
        }
        (0..self.switches.len()).find_map(|switch| self.amiss_at(switch))
    }

    /// Returns what at a switch is not as the log says.
    pub(super) fn amiss_at(&self, switch: usize) -> Option<String> {
        let (number, inner) = (switch + 1, &self.switches[switch].inner);
        let Some(record) = self.log.truth.switches().get(&inner.dpid()) else {
            return Some(format!("the log does not know switch {number}"));
        };
        if let Some(id) = record.migration {
            return Some(format!("migration {id} of switch {number} is not over"));
        }
        let (standbys, next) = (&record.standbys, self.log.truth.next_standbys_of(inner.dpid()));
        if standbys.len() != 2 || !next.is_empty() {
            return Some(format!(
                "switch {number} has the standbys {standbys:?}, and awaits {next:?}"
            ));
        }
        let connections = self.connections_where(|c| c.switch == switch && c.open_at_switch);
        for node in &self.nodes {
            let of = |by| self.connection(by).node == node.id;
            let whole = |by: ConnectionId| !self.connection(by).deaf;
            let Some(&by) = connections.iter().find(|&&by| of(by) && whole(by)) else {
                return Some(format!("node {} has no connection with switch {number}", node.id));
            };
            if !record.connected.contains_key(&node.id) {
                return Some(format!(
                    "the log knows no session of node {} with switch {number}",
                    node.id
                ));
            }
            let wanted = if record.equals.contains(&node.id) {
                Role::Equal
            } else if record.owner == Some(node.id) {
                Role::Master
            } else {
                Role::Slave
            };
            let role = inner.role(by);
            if role != Some(wanted) {
                return Some(format!(
                    "node {} is {role:?} at switch {number}, and should be {wanted:?}",
                    node.id
                ));
            }
        }
        if !inner.flows().iter().any(|flow| flow.is_table_miss()) {
            return Some(format!("switch {number} has no flow that asks"));
        }
        if !inner.flows().iter().any(is_declared) {
            return Some(format!("P8: switch {number} has no declared flow"));
        }
        let has_apps_flow = inner.flows().iter().any(|flow| cookie::is_apps(flow.cookie));
        if self.scenario.workload == Workload::Apps && !has_apps_flow {
            return Some(format!("switch {number} lacks the flow of an application"));
        }
        let stray = self.switches[switch].stray_flow();
        let stray =
            stray.map(|flow| format!("switch {number} has a flow with cookie {:#x}", flow.cookie));
        stray.or_else(|| self.amiss_in_pipeline(switch))
    }

    /// Records a violation that only an exact protocol can be blamed for.
    pub(super) fn violate_if_exact(&mut self, what: String) {
        if self.scenario.protocol.is_none_or(migration::Protocol::is_exact) {
            self.violate(what);
        }
    }

    /// Adds up what the switches have in their ledgers.
    pub(super) fn sum_up(&mut self) {
        for switch in 0..self.switches.len() {
            let ledger = &self.switches[switch].ledger;
            let tally = &mut self.tally;
            tally.raised += ledger.raised();
            tally.lost += ledger.lost();
            tally.twice += ledger.twice;
            tally.reordered += ledger.reordered;
            tally.gaps += ledger.gaps;
            tally.unheard += ledger.unheard;
            tally.longest_gap_us = tally.longest_gap_us.max(ledger.longest);
            self.judge(switch);
            self.judge_delivery(switch);
        }
        self.tally.hash = self.trace.hash();
    }

    /// Returns what the oracle knows of a switch.
    pub(super) fn case(&self, switch: usize) -> Case {
        let mode = match self.scenario.delivery {
            Delivery::BestEffort => Mode::BestEffort,
            Delivery::ExactlyOnce if self.scenario.workload != Workload::Guest => Mode::ExactlyOnce,
            Delivery::AtLeastOnce | Delivery::ExactlyOnce => Mode::AtLeastOnce,
        };
        let (held_limit, ledger) = (self.limit.packets as u64, &self.switches[switch].ledger);
        let promise = Promise { mode, standbys: 2, held_limit, recovery_us: CONVALESCENCE };
        Case { promise, faults: ledger.faults.clone(), reports: ledger.reports.clone() }
            .of_holders(&ledger.history)
    }

    fn judge_delivery(&mut self, switch: usize) {
        let (case, history) = (self.case(switch), &self.switches[switch].ledger.history);
        let violations = match self.scenario.workload {
            Workload::Guest => {
                let faults = self.switches[switch].ledger.faults.clone();
                self.switches[switch].guests.delivery.judge(&Case { faults, ..case }, history)
            }
            _ => case.judge(history),
        };
        for violation in violations {
            self.violate_if_exact(format!("P2/P3: switch {}: {violation}", switch + 1));
        }
    }

    fn judge(&mut self, switch: usize) {
        let (number, case, ledger) = (switch + 1, self.case(switch), &self.switches[switch].ledger);
        let mut owed = ledger.owed(|node, at| self.node(node).sound_since < at);
        owed.retain(|(packet, _)| {
            !case.exceeds_limit(&ledger.history, ledger.history.life(*packet))
        });
        if let Some((first, by)) = owed.first() {
            self.violate_if_exact(format!(
                "P2: packet-in {first} of switch {number}, which sound nodes {by:?} heard, has no answer ({} such)",
                owed.len()
            ));
        }
        if let Some((packet, wait, bound)) = self.overdue(switch) {
            self.violate_if_exact(format!("P4: packet-in {packet} of switch {number} waited {} ms, and the faults permit {} ms", wait / 1_000, bound / 1_000));
        }
    }
}
