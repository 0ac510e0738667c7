//! Counts discovery frames, and reports links and loops to the cluster.

use super::probes::Found;
use super::{Forwarding, LoopGuard, View};
use crate::{AppEvent, Context, DropReason, Loop, LoopCause, Out, PortEntry};

impl Forwarding {
    pub(super) fn discovered(
        &mut self,
        cx: &Context<'_>,
        found: Found,
        out: &mut dyn Out,
    ) -> Result<(), DropReason> {
        self.count(Ok(found));
        self.report_links(cx, out);
        Ok(())
    }

    pub(super) fn count(&mut self, found: Result<Found, DropReason>) {
        match found {
            Ok(Found::Later) => {}
            Ok(Found::Link) => self.stats.discovered += 1,
            Ok(Found::NoRoom) => {
                self.stats.discovered += 1;
                self.stats.refused += 1;
            }
            Err(reason) => self.stats.drop(reason),
        }
    }

    pub(super) fn announce(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        let Some(term) = &mut self.term else { return };
        term.follow_ports(cx);
        if !term.is_waiting() {
            let is_settled = |since| term.has_settled(since, self.now);
            self.probes.announce(cx, &self.logical.idle, is_settled, out);
        }
    }

    pub(super) fn ask_for_echoes(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        if self.term.is_some_and(|term| term.is_waiting()) {
            return;
        }
        let is_new = |entry: &PortEntry| {
            let is_settled =
                |since| self.term.is_some_and(|term| term.has_settled(since, self.now));
            let is_probed = entry.up_since.is_some_and(is_settled)
                && !self.pipeline.is_unprobed(entry.port.port_no);
            self.pipeline.is_switched() && !is_probed
        };
        self.probes.ask_for_echoes(cx, is_new, out);
        self.probes.liveness.ask(cx, out);
    }

    pub(super) fn judge_cables(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        // Only its flows show whether a switch without an earlier owner has restarted.
        let is_new = self.term.is_some_and(|term| term.probed.is_none());
        let is_certain = !is_new || !cx.setup.has_pipeline || self.pipeline.has_adopted();
        if is_certain {
            self.probes.liveness.judge(cx, is_new, out);
        }
    }

    pub(super) fn report_links(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        let is_settled = |since| self.term.is_some_and(|term| term.has_settled(since, self.now));
        self.probes.report_links(cx, is_settled, out);
    }

    /// Reports the ports that are blocked for a loop, if they have changed.
    pub(super) fn report_loops(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        let loops = blocked_ports(cx, &self.view, &self.guard);
        if loops != self.loops {
            self.loops.clone_from(&loops);
            out.tell(AppEvent::Loops(loops));
        }
    }
}

/// Returns the blocked ports of a switch, by number. Cables outside the tree are known spares, and are left out.
fn blocked_ports(cx: &Context<'_>, view: &View, guard: &LoopGuard) -> Vec<Loop> {
    let closed = view.closed.iter().filter_map(|&port| {
        let segment = cx.topology.segment(cx.dpid, port);
        let answers = segment.iter().find(|(dpid, port)| cx.topology.floods(*dpid, *port));
        let behind = match answers {
            _ if cx.topology.is_looped(cx.dpid, port) => LoopCause::Itself,
            Some(&(dpid, port)) => LoopCause::Segment(dpid, port),
            None => return None,
        };
        Some(Loop { port, behind })
    });
    let returned = guard.blocked().filter(|port| !view.closed.contains(port));
    let returned = returned.map(|port| Loop { port, behind: LoopCause::Unknown });
    let mut all: Vec<Loop> = closed.chain(returned).collect();
    all.sort_unstable_by_key(|it| it.port);
    all
}
