//! Injects faults.

use super::{Activity, Event, Workload, World};
use crate::sim::event_queue::Micros;
use crate::sim::faults::{Boundary, Fault, Plan, Victim};
use crate::sim::switch::{BarrierFault, Switch};
use migration::NodeId;
use std::time::Duration;
use vswitch::ConnectionId;
use vswitch::oracle::{self, Harm, Span};

/// Time that a node has, after a fault, to be its old self again.
pub(super) const CONVALESCENCE: Micros = 3_000_000;
/// How many times longer than a lost connection a guest or an application is away: up to 3 s.
const PROGRAM_OUTAGE: u64 = 6;

impl World {
    /// A node is at a boundary; returns whether its process is dead now.
    pub(super) fn cross(
        &mut self,
        node: NodeId,
        switch: Option<usize>,
        boundary: Boundary,
        after: bool,
    ) -> bool {
        let (now, run) = (self.now(), self.node(node).run);
        if let Some(switch) = switch.filter(|_| boundary != Boundary::Answer) {
            self.switches[switch].stir(now);
        }
        if !after {
            self.trace.mix(&[now, node.0, boundary as u64]);
            if boundary != Boundary::Answer {
                self.trace.say(now, || {
                    let place = switch.map_or(String::new(), |s| format!(" of switch {}", s + 1));
                    format!("node {node}: {boundary:?}{place}")
                });
            }
        }
        if let Some(plan) = self.faults.cross(boundary, after) {
            let word = if after { "after" } else { "before" };
            self.trace.say(now, || {
                format!(
                    "FAULT {:?} ({:?}) {word} {boundary:?} at node {node}",
                    plan.fault, plan.victim
                )
            });
            self.strike(plan, node, switch);
        }
        !self.is_run(node, run)
    }

    fn strike(&mut self, plan: Plan, here: NodeId, switch: Option<usize>) {
        let switch =
            switch.unwrap_or_else(|| self.rng.number_below(self.switches.len() as u64) as usize);
        let others = self.node_ids().into_iter().filter(|&node| node != here);
        let other = self.rng.pick(&others.collect::<Vec<_>>()).unwrap_or(here);
        let victim = if plan.victim == Victim::Here { here } else { other };
        let (now, until) = (self.now(), self.now() + plan.lasts);
        for switch in &mut self.switches {
            switch.stir(now);
            let dpid = switch.dpid();
            let holders = self.nodes.iter().filter(|it| self.log.truth.follows(it.id, dpid));
            let follows =
                |node: NodeId| oracle::Fault { harm: Harm::Follows(node.0), span: Span::at(now) };
            switch.ledger.faults.extend(holders.map(|it| follows(it.id)));
        }
        self.tally.faults += 1;
        self.book_pause(plan);
        match plan.fault {
            Fault::Kill | Fault::PowerCut => self.kill(victim, until, plan.fault),
            Fault::Pause => {
                // A shorter pause would let new events overtake those that wait for the end of a longer one.
                let node = self.node_mut(victim);
                node.paused_until = node.paused_until.max(until);
                self.harm(victim, until);
            }
            Fault::CutOff => {
                let node = self.node_mut(victim);
                node.cut_off_until = node.cut_off_until.max(until);
                self.harm(victim, until);
            }
            Fault::ChannelLost if self.hits_program(victim) => {
                self.fail_program(victim, now + plan.lasts * PROGRAM_OUTAGE);
            }
            Fault::ChannelLost => self.lose_channel(switch, victim),
            Fault::PeerStreamLost => self.lose_streams(here, other, until),
            Fault::SwitchRestart => self.restart_switch(switch),
            Fault::LeaderLost => {
                if let Some(leader) = self.log.leader {
                    self.node_mut(leader).tenure = None;
                }
                self.lose_leader();
            }
            Fault::QuorumLost => self.log.quorum_lost_until = self.log.quorum_lost_until.max(until),
            Fault::Usurper => self.add_foreign_master(switch, until),
            Fault::SwitchAway => {
                self.switches[switch].away_until = self.switches[switch].away_until.max(until);
                self.restart_switch(switch);
            }
            Fault::BarrierLate => {
                self.switches[switch].barrier = Some(BarrierFault::Late(plan.lasts));
            }
            Fault::BarrierRefused => self.switches[switch].barrier = Some(BarrierFault::Refused),
        }
    }

    /// Returns whether a node loses its guest or an application, in place of its connection with the switch.
    fn hits_program(&mut self, node: NodeId) -> bool {
        matches!(self.scenario.workload, Workload::Apps | Workload::Guest)
            && self.node(node).up
            && self.rng.one_in(2)
    }

    fn fail_program(&mut self, node: NodeId, until: Micros) {
        self.trace
            .say(self.queue.now(), || format!("node {node} loses its guest or an application"));
        self.count(Activity::ProgramFailed);
        self.harm(node, until);
        match self.scenario.workload {
            Workload::Guest => self.fail_guest(node, until),
            _ => self.kill_app(node, until),
        }
    }

    /// A node does not work from now until `until`.
    fn harm(&mut self, node: NodeId, until: Micros) {
        self.book_fault(Harm::Silences(node.0), until);
        // It is no standby until the log has it back. The switch does not show that, because its guest still hears everything.
        if self.scenario.workload == Workload::Guest {
            self.book_fault(Harm::Dismisses(node.0), until + CONVALESCENCE);
        }
        self.release_from_debts(node, until);
    }

    fn release_from_debts(&mut self, node: NodeId, until: Micros) {
        let node = self.node_mut(node);
        node.sound_since = node.sound_since.max(until + CONVALESCENCE);
    }

    /// Tells the oracle of every switch about a fault that begins now.
    pub(super) fn book_fault(&mut self, harm: Harm, until: Micros) {
        let fault = oracle::Fault { harm, span: Span { from: self.now(), until } };
        self.switches.iter_mut().for_each(|switch| switch.ledger.faults.push(fault));
    }

    /// Tells the oracle that a node loses what it has got on a connection, and all that the switch still sends there.
    fn book_lost_connection(&mut self, by: ConnectionId) {
        let (span, connection) = (Span::at(self.now()), &mut self.connections[by.0 as usize]);
        let faults = &mut self.switches[connection.switch].ledger.faults;
        connection.fault.get_or_insert(faults.len());
        faults.push(oracle::Fault { harm: Harm::Forgets(connection.node.0), span });
    }

    fn kill(&mut self, node: NodeId, until: Micros, fault: Fault) {
        if !self.node(node).up {
            return;
        }
        self.harm(node, until);
        let connections = self.connections_where(|c| c.node == node);
        let run = self.node(node).run;
        self.node_mut(node).die();
        for by in connections {
            if self.connection(by).run != run {
                continue;
            }
            self.book_lost_connection(by);
            if fault == Fault::PowerCut {
                // What is on the way is lost, and the switch waits for an answer to its probe.
                self.connection_mut(by).open_at_node = false;
                self.lose_what_is_on_the_way(by);
            } else {
                self.end_at_node(by);
            }
        }
        let lost = if fault == Fault::PowerCut { 1 } else { 2 };
        for other in self.node_ids() {
            let down = until + self.rng.between(0, 300_000);
            for pair in [(node, other), (other, node)] {
                let outbound = pair.0 == node;
                let Some(stream) = self.streams.get_mut(&pair) else { continue };
                stream.broken_until = stream.broken_until.max(down);
                if !outbound || self.rng.one_in(lost) {
                    stream.epoch += 1;
                }
            }
        }
        if self.log.leader == Some(node) {
            self.lose_leader();
        }
        self.queue.at(until, Event::Start(node));
    }

    /// What the node has written and the switch not read is no more; the switch notices late.
    fn lose_what_is_on_the_way(&mut self, by: ConnectionId) {
        let late = self.rng.between(2_000_000, 6_000_000);
        self.connection_mut(by).deaf = true;
        self.queue.after(late, Event::EndAtSwitch(by));
    }

    pub(super) fn start(&mut self, node: NodeId) {
        let now = self.now();
        self.trace.say(now, || format!("node {node} starts again"));
        // The log's own state machine may come up behind where it was.
        let behind = self.rng.number_below(4) as usize;
        let entries = self.node(node).applied.saturating_sub(behind);
        let mut view = state::Ownership::default();
        for command in &self.log.entries[..entries] {
            view.apply(command.clone());
        }
        let record = self.node_mut(node);
        (record.view, record.applied) = (view, entries);
        record.start(now);
        let run = record.run;
        self.start_rounds(node);
        self.book_restart(node);
        for missing in entries..self.log.entries.len() {
            let delay = 1_000 * (missing - entries + 1) as Micros;
            self.queue.after(delay, Event::Apply { node, run });
        }
    }

    fn lose_channel(&mut self, switch: usize, node: NodeId) {
        self.release_from_debts(node, self.now());
        for by in self.connections_where(|c| (c.switch, c.node) == (switch, node)) {
            self.book_lost_connection(by);
            if self.rng.one_in(2) {
                // Reset: what is on the way is lost in both directions.
                self.connection_mut(by).deaf = true;
                let (one, other) = (self.rng.between(0, 50_000), self.rng.between(0, 50_000));
                self.queue.after(one, Event::EndAtSwitch(by));
                self.queue.after(other, Event::EndAtNode(by));
            } else {
                self.end_at_switch(by);
            }
        }
    }

    /// Most breaks only delay messages, and permit nothing. The longest ones stand for those in which a sender gives up.
    fn lose_streams(&mut self, one: NodeId, other: NodeId, until: Micros) {
        let is_lost = until - self.now() > 400_000;
        for (node, peer) in [(one, other), (other, one)] {
            if let Some(stream) = self.streams.get_mut(&(node, peer)) {
                stream.broken_until = stream.broken_until.max(until);
                stream.epoch += u32::from(is_lost);
            }
            if is_lost {
                self.book_fault(Harm::Silences(node.0), until);
                self.queue.at(until, Event::PeerLost { node, peer });
            }
        }
    }

    /// A controller that is none of ours connects, and becomes master by an election that nobody has heard of.
    fn add_foreign_master(&mut self, switch: usize, until: Micros) {
        let now = self.now();
        for node in self.node_ids() {
            // What it had answered the switch may refuse, and what it was to be sent another is sent.
            self.release_from_debts(node, now);
        }
        if let Some(master) =
            self.switches[switch].inner.master().filter(|by| *by != vswitch::FOREIGN_MASTER)
        {
            self.book_fault(Harm::Silences(self.connection(master).node.0), now);
        }
        let mut out = Vec::new();
        self.switches[switch].foreign_master_at = Some(now);
        self.switches[switch].inner.connect_foreign_master(Duration::from_micros(now), &mut out);
        self.emit(switch, out);
        self.queue.at(until, Event::ForeignMasterLeaves(switch));
    }

    fn restart_switch(&mut self, switch: usize) {
        let until = self.now();
        for node in self.node_ids() {
            self.release_from_debts(node, until);
            let Switch { ledger, away_until, .. } = &mut self.switches[switch];
            let span = Span { from: until, until: until.max(*away_until) };
            ledger.faults.push(oracle::Fault { harm: Harm::Forgets(node.0), span });
            // A new session is no standby until it has the state, or its guest serves.
            if matches!(self.scenario.workload, Workload::Apps | Workload::Guest) {
                let span = Span { until: span.until + CONVALESCENCE, ..span };
                ledger.faults.push(oracle::Fault { harm: Harm::Dismisses(node.0), span });
            }
        }
        let restarted = &mut self.switches[switch];
        restarted.inner.restart();
        (restarted.rules, restarted.guests.flows) = Default::default();
        for by in self.connections_where(|c| c.switch == switch) {
            self.end_at_switch(by);
        }
    }
}
