//! Addresses and flows when links change.

use super::Forwarding;
use super::flows::{delete_flows, delete_flows_from};
use super::paths::Paths;
use super::view::View;
use crate::{Context, Out, Station};
use openflow::{Match, PortNo};
use std::time::Duration;

/// When the flush after a link loss is repeated: frames follow the old tree until the log has reached every node.
pub(super) const FLUSH_AGAIN: [Duration; 3] =
    [Duration::from_millis(100), Duration::from_millis(300), Duration::from_millis(700)];

impl Forwarding {
    /// Adopts the cluster's topology, and flushes addresses that it may have made stale.
    pub(super) fn follow_topology(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        let view = View::of(cx, self.view.ways.is_some());
        let before = std::mem::replace(&mut self.view, view);
        self.known.probes.follow_topology(cx, false, self.time, out);
        self.follow_links(cx, out);
        let routes = cx.topology.routes(cx.dpid);
        if self.view.has_paths && before.has_paths {
            for port in self.paths.follow(routes, self.now) {
                delete_flows(Match::any(), port, out);
            }
            for port in self.view.taken_since(&before) {
                let stations = self.forget_port(port, out);
                self.report_silent(cx, stations, out);
            }
            return;
        }
        self.paths = Paths::new(routes);
        if self.view.has_paths || before.has_paths {
            for port in self.view.links.clone() {
                self.forget_port(port, out);
            }
            self.paths.mark_unsteady(self.now);
            self.adopt_hosts(cx);
            return self.share_hosts(cx, out);
        }
        let stale = self.view.stale_since(&before, &mut self.known.flows.is_mixed);
        if self.view.has_loss_since(&before) {
            self.known.flows.flush = Some((self.time, 0));
        }
        for port in stale {
            self.forget_port(port, out);
        }
    }

    /// Brings the knowledge up to date with other links than it has seen so far.
    pub(super) fn follow_links(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.follow_screening(cx, out);
        self.follow_logical_ports(cx, out);
        self.known.guard.reset();
        self.known.spares.follow_tree(cx, &self.view, self.time);
        self.known.flows.paths_changed_at = self.time;
    }

    /// Flushes addresses learnt on links since the last link loss: frames in flight follow the old tree.
    pub(super) fn flush_again(&mut self, out: &mut dyn Out) {
        let Some((since, times)) = self.known.flows.flush else { return };
        if self.time < since + FLUSH_AGAIN[times] {
            return;
        }
        self.known.flows.flush = (times + 1 < FLUSH_AGAIN.len()).then_some((since, times + 1));
        for port in &self.hosts.ports_since(self.clock.local(since)) & &self.view.links {
            self.forget_port(port, out);
        }
    }

    /// Flushes and returns the addresses behind `port`. Deletes flows to it, and flows from it, which would prevent relearning.
    pub(super) fn forget_port(&mut self, port: PortNo, out: &mut dyn Out) -> Vec<Station> {
        let stations = self.hosts.forget_port(port);
        let is_between = self.view.has_paths && self.view.is_cable(port);
        if !stations.is_empty() || is_between || self.time < self.known.flows.stale_until {
            delete_flows(Match::any(), port, out);
            delete_flows_from(port, out);
        }
        stations
    }
}
