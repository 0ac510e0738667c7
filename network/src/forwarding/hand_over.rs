//! What an owner gives to the next one and to its standbys, and how the next one begins.

use super::flows::{delete_flows, delete_flows_from};
use super::hold_down::Term;
use super::knowledge::Knowledge;
use super::paths::CONVERGENCE;
use super::probes::HOLD_DOWN;
use super::{FAILOVER, Forwarding, Paths, View};
use crate::hosts::state::State;
use crate::time::Clock;
use crate::{App, Context, ImportError, Out};
use openflow::Match;
use std::time::Duration;

impl Forwarding {
    /// Returns the hosts for the next owner.
    pub(super) fn state(&self, now: Duration) -> State {
        // The switch may migrate again before any event has arrived.
        let own = || State::new(self.has_probed(), self.view.digest, &self.hosts, now);
        self.inherited.clone().unwrap_or_else(own)
    }

    /// Returns the bytes of `state`, followed by the knowledge unless that is only a hint.
    pub(super) fn write(&self, state: &State, now: Duration) -> Vec<u8> {
        match self.term.is_some() || self.is_continued {
            true => self.known.write(self.clock.at(now), state.write()),
            false => state.write(),
        }
    }

    /// Takes in what a source has handed over. Its early copy has no `knowledge`, and neither has the state of release 0.6.
    pub(super) fn inherit(
        &mut self,
        state: Option<State>,
        knowledge: &[u8],
        now: Duration,
    ) -> Result<(), ImportError> {
        if self.term.is_some() {
            return Ok(());
        }
        (self.inherited, self.is_continued) = (state, false);
        if !knowledge.is_empty() {
            self.adopt_knowledge(knowledge, now)?;
            self.is_continued = self.inherited.is_some();
        }
        Ok(())
    }

    pub(super) fn adopt_knowledge(
        &mut self,
        bytes: &[u8],
        now: Duration,
    ) -> Result<(), ImportError> {
        let (time, known) = Knowledge::read(bytes)?;
        (self.clock, self.known) = (Clock::showing(time, now), known);
        Ok(())
    }

    /// Begins this node's term as the owner.
    #[cold]
    pub(super) fn begin(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        let (inherited, is_continued) =
            (self.inherited.take(), std::mem::take(&mut self.is_continued));
        let is_settled = inherited.as_ref().is_some_and(|state| state.settled);
        let gap = if inherited.is_some() { Duration::ZERO } else { FAILOVER };
        let probed = (cx.probed || is_settled).then_some(self.time - (gap + HOLD_DOWN));
        let served = cx.ports.up().map(|(_, since)| since).max().filter(|_| !gap.is_zero());
        self.term = Some(Term::new(cx, served.unwrap_or_default()));
        self.paths = Paths::new(cx.topology.routes(cx.dpid));
        self.vlans = cx.vlans.clone();
        self.known.probes.liveness.set_timeout(self.link_timeout);

        let last_topology = inherited.as_ref().map(|state| state.topology);
        let is_same = last_topology == Some(cx.topology.digest());
        if !(is_continued && is_same) {
            // Inherited addresses may have been learnt along an earlier tree.
            let flows = &mut self.known.flows;
            (flows.has_link_hosts, flows.is_mixed) = (inherited.is_some(), inherited.is_some());
        }
        self.view = View::of(cx, self.known.flows.has_link_hosts);
        if !is_continued {
            self.known.start_over(probed, self.time);
            self.known.screening.follow(cx);
            self.known.spares.start_over(&self.view);
        } else if !is_settled {
            // A source that has just restarted holds down what the log knows to be probed.
            self.known.hold_down.probed = self.known.hold_down.probed.max(probed);
        }
        if let Some(state) = inherited {
            let came_at = self.clock.local(self.known.flows.host_came_at);
            for (station, host) in state.hosts(self.now, came_at) {
                self.hosts.inherit(station, host);
            }
        }
        if !is_same {
            self.delete_flows_to_lost_links(cx, out);
        }
        self.known.probes.follow_topology(cx, !is_continued, self.time, out);
        if is_continued && !is_same {
            self.follow_links(cx, out);
        }
        if !is_same && (self.view.has_paths || last_topology.is_some()) {
            // The topology may have changed during the hand-over, and the paths of earlier flows are unknown.
            for port in self.view.links.clone() {
                self.forget_port(port, out);
            }
            self.known.flows.paths_changed_at = self.time;
        }
        if self.time < self.known.flows.paths_changed_at + CONVERGENCE {
            self.paths.mark_unsteady(self.clock.local(self.known.flows.paths_changed_at));
        }
        if self.view.has_paths {
            // A node that followed the tree learnt addresses there.
            for port in self.view.cables.clone() {
                self.hosts.forget_port(port);
            }
        }
        if !(is_continued && is_same) {
            self.adopt_hosts(cx);
        }
        self.share_hosts(cx, out);
        if std::mem::replace(&mut self.known.flows.vlans, cx.vlans.digest()) != cx.vlans.digest() {
            // An empty match would delete the table-miss flow too.
            cx.ports.iter().for_each(|it| delete_flows_from(it.port.port_no, out));
        }
        self.forget_other_vlans(cx, out);
        self.follow_hold_down(cx);
    }

    /// The last owner may not have seen the end of a link.
    fn delete_flows_to_lost_links(&self, cx: &Context<'_>, out: &mut dyn Out) {
        for port in cx.ports.iter().map(|it| it.port.port_no) {
            let was_link = self.known.probes.liveness.watched(port).is_some()
                || cx.topology.is_closed(cx.dpid, port);
            if was_link && !self.view.is_link(port) {
                delete_flows(Match::any(), port, out);
            }
        }
    }
}
