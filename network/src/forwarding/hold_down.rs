//! Which ports have been probed for long enough to carry hosts' frames.
//!
//! A slow switch may not have sent a single probe when [`HOLD_DOWN`] is over. While a port is held down, a barrier therefore follows each
//! round of probes, and the time of the hold-down advances only with its replies.

use super::Forwarding;
use super::probes::HOLD_DOWN;
use crate::time::Time;
use crate::{Context, Out};
use openflow::{Message, Xid};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// How far the probing of a switch's ports has come.
#[derive(Clone, Copy, Debug, Default, Deserialize, Hash, Serialize)]
pub(super) struct HoldDown {
    /// Since when the ports have been probed without a gap.
    since: Time,
    /// An owner before that gap has probed the ports that were up by this time.
    pub(super) probed: Option<Time>,
    /// No hold-down ends later than this. There is no limit while no port is held down.
    limit: Option<Time>,
    /// Whether the switch has flows that receive probes.
    pub(super) has_flows: bool,
    /// Whether an owner has taken over what the switch's flows imply.
    pub(super) has_adopted: bool,
}

/// The period for which this node owns the switch. Its times are those of the node's clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Term {
    /// When the session began. The ports that were up by then have an unknown age.
    session_since: Duration,
    /// A failed owner may have served the ports that were up by this time.
    pub(super) served: Duration,
    /// The ports that were up by this time have settled. It spares each packet-in the full check.
    settled_by: Option<Duration>,
    barrier: Option<Xid>,
}

/// What a reply adds to the limit. It exceeds a tick, so a quick switch never reaches the limit.
const STEP: Duration = Duration::from_millis(160);

impl HoldDown {
    pub(super) fn new(since: Time, probed: Option<Time>) -> Self {
        Self { since, probed, ..Self::default() }
    }

    fn has_settled(self, up_since: Time, now: Time) -> bool {
        self.probed.is_some_and(|probed| up_since <= probed)
            || self.since.max(up_since) + HOLD_DOWN <= self.limit.map_or(now, |it| it.min(now))
    }
}

impl Term {
    pub(super) fn new(cx: &Context<'_>, served: Duration) -> Self {
        Self { session_since: cx.ports.since(), served, settled_by: None, barrier: None }
    }

    /// Returns whether the switch still works on the last round of probes.
    pub(super) fn is_waiting(self) -> bool {
        self.barrier.is_some()
    }
}

impl Forwarding {
    /// Returns whether a port that has been up since then has been probed for long enough.
    #[inline(always)]
    pub(super) fn is_settled(&self, up_since: Duration) -> bool {
        self.term.as_ref().is_some_and(|term| Some(up_since) <= term.settled_by)
            || self.has_settled(up_since)
    }

    #[inline(never)]
    fn has_settled(&self, up_since: Duration) -> bool {
        self.settled_ports()(up_since)
    }

    /// Returns [`Self::is_settled`] as of now, for callers that change this value meanwhile.
    pub(super) fn settled_ports(&self) -> impl Fn(Duration) -> bool + use<> {
        let (term, hold_down, clock, now) =
            (self.term, self.known.hold_down, self.clock, self.time);
        move |up_since| {
            term.is_some_and(|term| {
                let since = (up_since > term.session_since).then(|| clock.at(up_since));
                hold_down.has_settled(since.unwrap_or_default(), now)
            })
        }
    }

    /// Notes whether a port is held down. Only a switch with the pipeline can flood without the controller.
    pub(super) fn follow_hold_down(&mut self, cx: &Context<'_>) {
        let ages = || cx.ports.up().map(|(_, since)| since);
        let settled_by = ages().filter(|since| self.is_settled(*since)).max();
        let is_held = cx.setup.has_pipeline && ages().max() > settled_by;
        self.term.iter_mut().for_each(|term| term.settled_by = settled_by);
        let (limit, latest) = (&mut self.known.hold_down.limit, self.time + STEP);
        *limit = is_held.then(|| limit.map_or(latest, |limit| limit.min(latest)));
    }

    /// Ends a round of probes.
    pub(super) fn end_round(&mut self, out: &mut dyn Out) {
        if let Some(term) = self.term.as_mut().filter(|term| !term.is_waiting())
            && self.known.hold_down.limit.is_some()
        {
            term.barrier = out.request(&Message::BarrierRequest);
        }
    }

    /// Returns whether a message answers the barrier. The round counts only if the switch has flows that receive probes.
    pub(super) fn confirm_round(&mut self, xid: Xid, message: &Message) -> bool {
        let is_reply = matches!(message, Message::BarrierReply | Message::Error(_))
            && self
                .term
                .as_mut()
                .and_then(|it| it.barrier.take_if(|asked| *asked == xid))
                .is_some();
        let hold_down = &mut self.known.hold_down;
        hold_down.has_flows |= self.pipeline.is_in_place();
        if is_reply && hold_down.has_flows {
            hold_down.limit = hold_down.limit.map(|limit| limit + STEP);
        }
        is_reply
    }
}
