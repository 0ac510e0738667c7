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
        self.probes.follow_topology(cx, false, out);
        self.follow_screening(cx, out);
        self.follow_logical_ports(cx, out);
        self.guard.reset();
        self.pipeline.follow_tree(cx, &before, &self.view);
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
            return self.share_hosts(cx, out);
        }
        let stale = self.view.stale_since(&before);
        if self.view.has_loss_since(&before) {
            self.flush = Some((self.now, 0));
        }
        for port in stale {
            self.forget_port(port, out);
        }
    }

    /// Flushes addresses learnt on links since the last link loss: frames in flight follow the old tree.
    pub(super) fn flush_again(&mut self, out: &mut dyn Out) {
        let Some((since, times)) = self.flush else { return };
        if self.now < since + FLUSH_AGAIN[times] {
            return;
        }
        self.flush = (times + 1 < FLUSH_AGAIN.len()).then_some((since, times + 1));
        for port in &self.hosts.ports_since(since) & &self.view.links {
            self.forget_port(port, out);
        }
    }

    /// Flushes and returns the addresses behind `port`. Deletes flows to it, and flows from it, which would prevent relearning.
    pub(super) fn forget_port(&mut self, port: PortNo, out: &mut dyn Out) -> Vec<Station> {
        let stations = self.hosts.forget_port(port);
        let is_between = self.view.has_paths && self.view.is_cable(port);
        if !stations.is_empty() || is_between || self.now < self.stale_flows_until {
            delete_flows(Match::any(), port, out);
            delete_flows_from(port, out);
        }
        stations
    }
}
