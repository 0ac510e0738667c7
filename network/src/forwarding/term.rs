//! The period for which a node owns a switch, and which ports have been probed for long enough.
//!
//! A slow switch may not have sent a single probe when [`HOLD_DOWN`] is over. While a port is held down, a barrier therefore follows each
//! round of probes, and the time of the hold-down advances only with its replies.

use super::flows::HARD_TIMEOUT_S;
use super::probes::{HOLD_DOWN, LINK_AGE};
use super::{FAILOVER, Forwarding, Paths, Screening, View};
use crate::{Context, Out};
use openflow::{Message, Xid};
use std::time::Duration;

#[derive(Clone, Copy, Debug)]
pub(super) struct Term {
    pub(super) since: Duration,
    /// An earlier owner probed the ports that were up by this time.
    pub(super) probed: Option<Duration>,
    /// A failed owner may have served the ports that were up by this time.
    pub(super) served: Duration,
    /// No hold-down ends later than this; the maximum while no port is held down.
    limit: Duration,
    barrier: Option<Xid>,
}

/// What a reply adds to the limit. It exceeds a tick, so a quick switch never reaches the limit.
const STEP: Duration = Duration::from_millis(160);
/// Time from a planned hand-over to the first queries for members of groups.
const FIRST_QUERY_AFTER: Duration = Duration::from_secs(10);

impl Term {
    pub(super) fn new(since: Duration, probed: Option<Duration>, served: Duration) -> Self {
        Self { since, probed, served, limit: Duration::MAX, barrier: None }
    }

    /// Returns whether a port that has been up since then has been probed for long enough.
    #[inline(always)]
    pub(super) fn has_settled(self, up_since: Duration, now: Duration) -> bool {
        self.probed.is_some_and(|probed| up_since <= probed)
            || self.since.max(up_since) + HOLD_DOWN <= now.min(self.limit)
    }

    /// Returns whether the switch still works on the last round of probes.
    pub(super) fn is_waiting(self) -> bool {
        self.barrier.is_some()
    }

    /// Notes whether a port is held down. Only a switch with the pipeline can flood without the controller.
    pub(super) fn follow_ports(&mut self, cx: &Context<'_>) {
        if !cx.setup.has_pipeline || cx.ports.up().all(|(_, since)| self.has_settled(since, cx.now))
        {
            self.limit = Duration::MAX;
        } else {
            self.limit = self.limit.min(cx.now + STEP);
        }
    }

    /// Ends a round of probes.
    pub(super) fn end_round(&mut self, out: &mut dyn Out) {
        if self.limit != Duration::MAX && self.barrier.is_none() {
            self.barrier = out.request(&Message::BarrierRequest);
        }
    }

    /// Returns whether a message answers the barrier. The round counts only if the switch `has_flows` that receive probes.
    pub(super) fn confirm(&mut self, xid: Xid, message: &Message, has_flows: bool) -> bool {
        let is_reply = matches!(message, Message::BarrierReply | Message::Error(_))
            && self.barrier.take_if(|asked| *asked == xid).is_some();
        if is_reply && has_flows {
            self.limit = self.limit.saturating_add(STEP);
        }
        is_reply
    }
}

impl Forwarding {
    pub(super) fn begin(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        self.stale_flows_until = self.now + Duration::from_secs(HARD_TIMEOUT_S.into());
        self.view = View::of(cx, false);
        self.screening = Screening::of(cx);
        self.vlans = cx.vlans.clone();
        self.probes.follow_topology(cx, true, out);
        self.paths = Paths::new(cx.topology.routes(cx.dpid));
        let (mut probed, mut gap) = (cx.probed, FAILOVER);
        let inherited = self.inherited.take();
        let last_topology = inherited.as_ref().map(|state| state.topology);
        if let Some(state) = inherited {
            for (station, host) in state.hosts(self.now) {
                self.hosts.inherit(station, host);
            }
            self.view.ways = Some(cx.topology.ways(cx.dpid));
            // They may have been learnt along an earlier tree.
            self.view.is_mixed = true;
            // A source that has just restarted holds down what the log knows to be probed.
            probed |= state.settled;
            gap = Duration::ZERO;
            self.snooping.be_quiet_until(self.now + FIRST_QUERY_AFTER);
        }
        let lately = self.now.saturating_sub(gap + HOLD_DOWN);
        // Ports that were up when the session began have an unknown age.
        let probed = probed.then(|| lately.max(cx.ports.since()));
        let earlier = self.probing_since.filter(|since| self.now < *since + LINK_AGE);
        self.probing_since =
            (gap.is_zero() && probed.is_none()).then(|| earlier.unwrap_or(self.now));
        let served = cx.ports.up().map(|(_, since)| since).max().filter(|_| !gap.is_zero());
        self.term = Some(Term::new(
            self.probing_since.unwrap_or(self.now),
            probed,
            served.unwrap_or_default(),
        ));
        let is_same = last_topology == Some(cx.topology.digest());
        if !is_same && (self.view.has_paths || last_topology.is_some()) {
            // The topology may have changed during the hand-over, and the paths of earlier flows are unknown.
            for port in self.view.links.clone() {
                self.forget_port(port, out);
            }
            self.paths.mark_unsteady(self.now);
        }
        if self.view.has_paths {
            // A node that followed the tree learnt addresses there.
            for port in self.view.cables.clone() {
                self.hosts.forget_port(port);
            }
        }
        self.share_hosts(cx, out);
        self.forget_earlier_vlans(cx, out);
    }
}
