//! Finds cables that carry nothing although their ports are up, such as a tunnel to a dead machine.
//!
//! ```text
//!   owner                          its switch              the neighbour
//!     |── echo request, each second ──>|───────────────────────>|   a flow returns it, also without a controller
//!     |<─────────── packet-in ─────────|<─────────x─────────────|
//!     |── the same, with each tick ───>|                        |
//!     |<─ the port's received packets ─|                        |   the count stands still: the cable has failed
//! ```
//!
//! A missing echo only raises a doubt, because a full link, a busy node and a hand-over can all lose or delay it. The port's counter
//! decides. Each owner so judges the direction towards its own switch, and either verdict takes the whole cable out of use.
//!
//! The way through a segment to one other port is watched like a cable. Hosts keep the counter going there, so the echoes decide.

use super::probes::echo_request;
use crate::discovery::keyring::Reach;
use crate::{AppEvent, Context, Link, Out};
use openflow::{
    Message, MultipartReplyBody, MultipartRequest, MultipartRequestBody, PortNo, PortState, Xid,
};
use std::collections::BTreeMap;
use std::time::Duration;

/// The cables of one switch, during one term of its owner.
#[derive(Clone, Debug, Default)]
pub(super) struct Liveness {
    cables: BTreeMap<PortNo, Cable>,
    /// Whether the switch has marked a port as live. Open vSwitch clears that mark when BFD or CFM finds a fault.
    shows_live: bool,
    /// The doubts of this node's last term. A switch that keeps moving would otherwise never be watched for long enough.
    former: BTreeMap<PortNo, Doubt>,
}

#[derive(Clone, Copy, Debug)]
struct Cable {
    /// The direction towards this switch.
    link: Link,
    reach: Reach,
    /// Whether the log has it as failed.
    is_closed: bool,
    /// Whether it is known only from before this term.
    is_inherited: bool,
    /// When the last discovery frame came.
    heard_at: Duration,
    /// When the last echo request left, and whether its echo has come.
    asked_at: Option<Duration>,
    has_echo: bool,
    doubt: Option<Doubt>,
    reported_at: Option<Duration>,
}

/// What the port's counter has shown since an echo was missed.
#[derive(Clone, Copy, Debug, Default)]
struct Doubt {
    request: Option<(Xid, Duration)>,
    /// The last count of received packets, and its time.
    count: Option<(u64, Duration)>,
    /// For how long it has been watched without a packet, and without a discovery frame.
    idle: Duration,
    unheard: Duration,
}

/// A little less than the time between the ticks of a calm switch.
const ASK_EVERY: Duration = Duration::from_millis(900);
/// Time without any packet after which a cable has failed.
const MAX_IDLE: Duration = Duration::from_secs(1);
/// Time without an echo after which a cable to a switch without a controller has failed. Nobody reads the counter there.
const MAX_UNHEARD: Duration = Duration::from_millis(1_300);
/// A neighbour in reactive mode returns no echo. Its discovery frames are overdue after this time, and its cable may then be idle for so long.
const MAX_QUIET: Duration = Duration::from_millis(4_100);
const MAX_IDLE_REACTIVE: Duration = Duration::from_secs(3);
/// The most that one reading adds to these times: this node or its switch may have stood still.
const MAX_STEP: Duration = Duration::from_millis(250);
const REPEAT_AFTER: Duration = Duration::from_secs(2);

impl Liveness {
    /// Adopts the cables of the topology. They are inherited at the beginning of a term.
    pub(super) fn follow(&mut self, cx: &Context<'_>, is_inherited: bool) {
        let before = std::mem::take(&mut self.cables);
        let (topology, dpid) = (cx.topology, cx.dpid);
        // A port that has lost only a part of its segment watches the rest.
        let all = (topology.screened(dpid).map(|it| (it, Reach::Segment, true)))
            .chain(topology.bridged(dpid).map(|it| (it, Reach::Segment, false)))
            .chain(topology.cables(dpid).map(|it| (it, Reach::Cable, false)))
            .chain(topology.closed(dpid).map(|it| (it, Reach::Cable, true)));
        for ((to_port, (from, from_port)), reach, is_closed) in all {
            let link = Link { from, from_port, to: cx.dpid, to_port };
            let new = Cable {
                link,
                reach,
                is_closed,
                is_inherited,
                heard_at: cx.now,
                asked_at: None,
                has_echo: true,
                doubt: None,
                reported_at: None,
            };
            let known = before
                .get(&to_port)
                .filter(|it| (it.link, it.reach, it.is_closed) == (link, reach, is_closed));
            self.cables.insert(to_port, known.copied().unwrap_or(new));
        }
    }

    /// Returns what the next term of this node begins with.
    pub(super) fn for_next_term(&self) -> Self {
        let kept = |(port, cable): (&PortNo, &Cable)| {
            Some((
                *port,
                Doubt {
                    request: None,
                    unheard: Duration::ZERO,
                    ..cable.doubt.filter(|it| it.idle < MAX_IDLE)?
                },
            ))
        };
        Self { former: self.cables.iter().filter_map(kept).collect(), ..Self::default() }
    }

    #[inline]
    pub(super) fn is_closed(&self, port: PortNo) -> bool {
        !self.cables.is_empty()
            && self.cables.get(&port).is_some_and(|it| it.is_closed && it.reach == Reach::Cable)
    }

    /// Returns whether a port is not known to have a fault.
    pub(super) fn is_live(&self, cx: &Context<'_>, port: PortNo) -> bool {
        !self.shows_live || is_marked_live(cx, port)
    }

    pub(super) fn is_calm(&self) -> bool {
        self.cables.values().all(|cable| cable.has_echo && cable.doubt.is_none())
    }

    /// Returns the link that is watched at a port.
    pub(super) fn watched(&self, port: PortNo) -> Option<(Link, Reach)> {
        self.cables.get(&port).map(|cable| (cable.link, cable.reach))
    }

    /// Records that a discovery frame has crossed `link`. For an echo, `asked_ms` is the time of its request.
    pub(super) fn hear(&mut self, link: Link, asked_ms: Option<u64>, now: Duration) {
        if let Some(cable) = self.cables.get_mut(&link.to_port).filter(|it| it.link == link) {
            (cable.heard_at, cable.is_inherited) = (now, false);
            cable.doubt.iter_mut().for_each(|it| (it.idle, it.unheard) = Default::default());
            // After a late echo the requests go on, so a growing queue causes no long gap.
            cable.has_echo |= asked_ms.map(u128::from) == cable.asked_at.map(|at| at.as_millis());
        }
    }

    /// Sends the requests that are due.
    pub(super) fn ask(&mut self, cx: &Context<'_>, out: &mut dyn Out) {
        for (&port, cable) in &mut self.cables {
            let has_echoes = cable.has_echoes(cx);
            let is_missed =
                if has_echoes { !cable.has_echo } else { cx.now > cable.heard_at + MAX_QUIET };
            let is_in_doubt = is_missed && !cable.is_closed;
            if has_echoes
                && (is_in_doubt || cable.asked_at.is_none_or(|at| cx.now >= at + ASK_EVERY))
            {
                out.send(&echo_request(cx, port));
                (cable.asked_at, cable.has_echo) = (Some(cx.now), cable.is_closed);
            }
            cable.has_echo |= !has_echoes;
            cable.doubt = is_in_doubt
                .then(|| cable.doubt.or_else(|| self.former.remove(&port)).unwrap_or_default());
            if let Some(doubt) = &mut cable.doubt
                && doubt.request.is_none_or(|(_, at)| cx.now >= at + REPEAT_AFTER)
            {
                let request = MultipartRequest::new(MultipartRequestBody::PortStats(port));
                doubt.request =
                    out.request(&Message::MultipartRequest(request)).map(|xid| (xid, cx.now));
            }
        }
    }

    /// Takes in a message of the switch; returns whether it answers a request for a counter.
    pub(super) fn count(&mut self, xid: Xid, message: &Message, now: Duration) -> bool {
        let mut doubts = self.cables.values_mut().filter_map(|cable| cable.doubt.as_mut());
        let Some(doubt) = doubts.find(|it| it.request.is_some_and(|(asked, _)| asked == xid))
        else {
            return false;
        };
        let Message::MultipartReply(reply) = message else {
            return matches!(message, Message::Error(_));
        };
        if let MultipartReplyBody::PortStats(ports) = &reply.body
            && let [port] = &ports[..]
        {
            doubt.request = None;
            if let Some((count, at)) = doubt.count.replace((port.rx_packets, now)) {
                let step = now.saturating_sub(at).min(MAX_STEP);
                doubt.idle =
                    if count == port.rx_packets { doubt.idle + step } else { Duration::ZERO };
                doubt.unheard += step;
            }
        }
        true
    }

    /// Reports the cables that have failed, and the closed ports that may open. A switch that `is_new` may have other cables than the log knows.
    pub(super) fn judge(&mut self, cx: &Context<'_>, is_new: bool, out: &mut dyn Out) {
        for (&port, cable) in &mut self.cables {
            let (link, is_live) = (cable.link, is_marked_live(cx, port));
            self.shows_live |= is_live && cx.setup.has_pipeline;
            let (is_up, is_stale) =
                (cx.ports.up_since(port).is_some(), is_new && cable.is_inherited);
            let is_due = match cable.is_closed {
                true => !is_up || is_stale,
                false => is_up && (self.shows_live && !is_live || cable.is_silent(cx)),
            };
            if !is_due || cable.reported_at.is_some_and(|at| cx.now < at + REPEAT_AFTER) {
                continue;
            }
            cable.reported_at = Some(cx.now);
            match (cable.is_closed, is_stale) {
                (true, _) => out.tell(AppEvent::LinkLost(link)),
                (false, true) => [link, link.reversed()].into_iter().for_each(|it| {
                    out.tell(match cable.reach {
                        Reach::Cable => AppEvent::LinkLost(it),
                        Reach::Segment => AppEvent::PathLost(it),
                    })
                }),
                (false, false) => out.tell(AppEvent::LinkFailed(link)),
            }
        }
    }
}

impl Cable {
    /// Returns whether both of its switches forward by themselves.
    fn has_echoes(&self, cx: &Context<'_>) -> bool {
        cx.setup.is_switched() && cx.topology.spares(self.link.from).is_some()
    }

    fn is_silent(&self, cx: &Context<'_>) -> bool {
        let (has_echoes, is_bridged) = (self.has_echoes(cx), self.reach == Reach::Segment);
        let limit = if has_echoes { MAX_IDLE } else { MAX_IDLE_REACTIVE };
        let is_unattended = has_echoes && cx.topology.unattended().contains(&self.link.from);
        self.doubt.is_some_and(|it| {
            it.idle >= limit
                || is_bridged && it.unheard >= limit
                || is_unattended && it.unheard >= MAX_UNHEARD
        })
    }
}

fn is_marked_live(cx: &Context<'_>, port: PortNo) -> bool {
    cx.ports.get(port).is_some_and(|entry| entry.port.state.contains(PortState::LIVE))
}
